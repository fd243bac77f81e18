// SPDX-License-Identifier: Apache-2.0

/// Gets a halted member past a crashing command: by a retry, another member's snapshot, or a decision to skip it.
struct HaltResolver: Sendable {
    /// What a halted member has to do next to get past the crashing command.
    enum Step: Sendable {
        case retry
        case requestSnapshot(from: MemberID)
        case appendSkip(CommandPosition)
    }

    private(set) var halt: Halt
    /// The member whose snapshot this one accepts in place of applying the crashing entry, if any.
    private(set) var source: MemberID?
    /// When the operators' pending requests to skip the crashing command time out; nil if there are none.
    var skipDeadline: MonotonicTime?
    /// The bytes of the crashing command; nil if the crashes were not in a command.
    let command: ByteReader?
    /// When this member, if it leads and the halt still needs an operator, retries the crashing command on its own. It
    /// is nil unless the only evidence against the command is two kills, which may have been chance.
    private let retryTime: MonotonicTime?
    private let suspect: CrashHistory.Suspect
    private let isSkippable: Bool
    /// The term in which this member last tried to resolve its halt, and when it first tried in that term.
    private var asking: (term: Term, since: MonotonicTime)?
    /// The leader's last index when it acknowledged this member's restart, and so stopped using the halt reports from
    /// before it. Any skip decision based on those reports is at or before this index, so a retry of the crashing
    /// command waits until the index is committed.
    private var fence: LogIndex?

    /// - Parameter label: The crashing command's name, and whether it may be skipped; nil if the crashes were not in a
    ///   command, or the command cannot be decoded safely.
    init(
        _ suspect: CrashHistory.Suspect, command: ByteReader?, label: CommandLabel?,
        at now: MonotonicTime
    ) {
        self.command = command
        retryTime = suspect.mayBeInnocent ? now + .seconds(15) : nil
        self.suspect = suspect
        isSkippable = label?.isSkippable ?? false
        halt = Halt(
            position: suspect.position, command: label?.name,
            crashCount: Int(suspect.traps + suspect.kills),
            file: command.map { _ in SavedCommands.path(suspect.position) }, resolution: .noLeader)
    }

    /// Returns what this member tells the others about the command that keeps crashing it.
    /// - Parameter isInstalling: Whether the member has received all of a snapshot.
    func evidence(isInstalling: Bool) -> HaltReport.Evidence {
        HaltReport.Evidence(
            position: suspect.position, isSkippable: isSkippable, wasKilled: suspect.kills > 0,
            neverCompleted: suspect.neverCompleted, isMovingOn: suspect.mayRetry || isInstalling,
            wantsSkip: skipDeadline != nil)
    }

    /// Decides how the halted member gets past the crashing command, and returns what it has to do now, if anything.
    mutating func resolve(
        _ core: RaftCore, _ gate: ApplyGate, _ survey: HaltSurvey, as stream: StreamID,
        isInstalling: Bool, at now: MonotonicTime
    ) -> Step? {
        if asking?.term != core.term { (asking, fence) = ((core.term, now), nil) }
        source = nil
        // Wait until an entry of this term is committed. The log then holds every skip decision of earlier leaders that
        // can ever commit.
        guard let leader = core.leader, core.hasCommittedInTerm else { return wait(.noLeader) }
        guard !gate.isDeciding(suspect.position.index, settled: core.settledIndex) else {
            return wait(.skipping)
        }
        if suspect.mayRetry {
            halt.resolution = .retrying
            return leader == core.id || passesFence(core, survey[leader], stream) ? .retry : nil
        }
        guard leader == core.id else { return follow(leader, survey, at: now) }
        let verdict: HaltSurvey.Verdict = survey.verdict(
            of: leader, evidence(isInstalling: isInstalling), among: core.configurations,
            since: asking?.since ?? now, lastDecision: gate.decisions.all.last?.index ?? .zero,
            at: now)
        if case .installingSnapshot(let member) = verdict.resolution { return fetch(from: member) }
        halt.resolution = verdict.resolution
        if verdict.resolution.needsIntervention, let retryTime, now >= retryTime { return .retry }
        guard let command = verdict.skip, core.mayAppend,
            !gate.decisions.all.contains(where: { $0.command == command })
        else { return nil }
        return .appendSkip(command)
    }

    /// True once this restarted member may retry the crashing command: no further decision to skip it can be committed
    /// that is based on the halt reports that the member sent before its restart.
    private mutating func passesFence(
        _ core: RaftCore, _ leader: HaltSurvey.Contact?, _ stream: StreamID
    ) -> Bool {
        if leader?.takesReports == false { return true }
        if fence == nil, let report = leader?.report, report.acknowledged == stream {
            fence = report.lastIndex
        }
        return fence.map { core.commitIndex >= $0 } ?? false
    }

    private mutating func follow(
        _ leader: MemberID, _ survey: HaltSurvey, at now: MonotonicTime
    ) -> Step? {
        // A leader that runs an older release sends no halt reports and never halts at a crashing command. So ask it
        // for a snapshot, which would take this member past the command.
        if survey[leader]?.takesReports == false { return fetch(from: leader) }
        let report: HaltReport? = survey.report(of: leader, at: now)
        if let report, report.applied >= suspect.position.index { return fetch(from: leader) }
        guard let report, report.evidence?.position.index == suspect.position.index else {
            return wait(.waiting(for: [leader]))
        }
        return wait(report.resolution)
    }

    private mutating func wait(_ resolution: Halt.Resolution) -> Step? {
        halt.resolution = resolution
        return nil
    }

    private mutating func fetch(from member: MemberID) -> Step {
        (source, halt.resolution) = (member, .installingSnapshot(from: member))
        return .requestSnapshot(from: member)
    }
}

extension RaftCore {
    /// The last entry that is both committed and on this member's disk.
    var settledIndex: LogIndex { min(commitIndex, durability.durableIndex) }
}
