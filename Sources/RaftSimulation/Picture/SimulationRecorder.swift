// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Records the data for the HTML timeline of a run, without affecting the run.
///
/// The recorder samples the members' states and log positions after every event. The simulator reports everything else
/// to it as it happens.
final class SimulationRecorder {
    typealias Recording = SimulationRecording

    private(set) var ids: [MemberID]
    let start: MonotonicTime
    let limits: Recording.Limits

    var states: Newest<Recording.StateSpan>
    var progress: Newest<Recording.Progress>
    var diskJobs: Newest<Recording.DiskJob>
    var calls: Newest<Recording.Call>
    var faults: Newest<Recording.FaultSpan>
    var notes: Newest<Recording.Note>
    var flights: Newest<Flight>

    /// For each member, the number of the span in `states` that describes its current state.
    var openStates: [Int?]
    var lastProgress: [Recording.Progress?]
    /// For each member, the number of the job in `diskJobs` that its log thread is running. `openReads` has the same
    /// for the reader thread.
    var openWrites: [Int?]
    var openReads: [Int?]
    /// For each member, the term and vote that it wrote last.
    var hardStates: [HardState?]
    /// The id of the first recorded call. It is not 0 if calls were made before the recording started.
    var firstCall: Int?
    /// The descriptions of the commands that are about to be proposed. Each command call that is recorded for the
    /// timeline takes the next one.
    var questions: [String] = []
    /// For each frame's key, the sequence numbers of its records in `flights`, oldest first. The
    /// dictionary is never iterated.
    var flightNumbers: [FlightKey: [Int]] = [:]

    /// The timeline's number for the first client that uses a session. Such clients are numbered
    /// after all other clients.
    let firstSessionClient: Int

    init(
        ids: [MemberID], clients: Int, start: MonotonicTime, limits: Recording.Limits
    ) {
        firstSessionClient = clients
        self.ids = ids
        self.start = start
        self.limits = limits
        states = Newest(limit: limits.others)
        progress = Newest(limit: limits.samples)
        diskJobs = Newest(limit: limits.diskJobs)
        calls = Newest(limit: limits.calls)
        faults = Newest(limit: limits.others)
        notes = Newest(limit: limits.others)
        flights = Newest(limit: limits.messages)
        openStates = Array(repeating: nil, count: ids.count)
        lastProgress = Array(repeating: nil, count: ids.count)
        openWrites = Array(repeating: nil, count: ids.count)
        openReads = Array(repeating: nil, count: ids.count)
        hardStates = Array(repeating: nil, count: ids.count)
    }

    func addMember(_ id: MemberID) {
        ids.append(id)
        openStates.append(nil)
        lastProgress.append(nil)
        openWrites.append(nil)
        openReads.append(nil)
        hardStates.append(nil)
    }

    func since(_ now: MonotonicTime) -> Interval { now - start }

    // MARK: Notes and faults

    func note(
        _ kind: Recording.Note.Kind, _ member: MemberID?, _ text: String, at now: MonotonicTime
    ) {
        notes.append(Recording.Note(time: since(now), member: member, kind: kind, text: text))
    }

    /// Records an injected fault.
    func strikes(_ fault: Fault, leader: MemberID, at now: MonotonicTime) {
        let extent = fault.extent(members: ids, leader: leader)
        let isInVain = extent.needsProcess && !extent.members.contains(where: isUp)
        let end = isInVain ? since(now) : extent.lasting.map { since(now + $0) }
        faults.append(
            Recording.FaultSpan(
                text: fault.description + (isInVain ? " (is down already)" : ""),
                members: extent.members, links: extent.links, begin: since(now), end: end))
    }

    private func isUp(_ id: MemberID) -> Bool {
        guard let position = ids.firstIndex(of: id), let number = openStates[position] else {
            return false
        }
        return states[number].map { $0.state != .down && $0.state != .ended } ?? false
    }

    /// Records that all faults have ended, and that the members in `core` were healed.
    func heals(_ core: [MemberID], at now: MonotonicTime) {
        endFaults(at: now) { _ in true }
        let names = core.count == ids.count ? "all" : core.map { "\($0)" }.joined(separator: ", ")
        note(.heal, nil, "heals \(names)", at: now)
    }

    /// Records that a member stays broken while the others are healed.
    func breaks(_ member: SimulatedMember, _ breakage: Breakage, at now: MonotonicTime) {
        let others = ids.filter { $0 != member.id }
        let out = others.map { Recording.FaultSpan.Link(from: member.id, to: $0) }
        let `in` = others.map { Recording.FaultSpan.Link(from: $0, to: member.id) }
        let links =
            switch breakage {
            case .down, .paused, .stalled: [Recording.FaultSpan.Link]()
            case .isolated: out + `in`
            case .deaf: `in`
            case .mute: out
            }
        faults.append(
            Recording.FaultSpan(
                text: "\(member.id) stays \(breakage)", members: links.isEmpty ? [member.id] : [],
                links: links, begin: since(now), end: nil))
    }

    /// Ends the faults that are still in effect and for which `isOver` returns true.
    func endFaults(at now: MonotonicTime, _ isOver: (Recording.FaultSpan) -> Bool) {
        let time = since(now)
        for number in faults.first..<faults.next {
            guard let fault = faults[number], fault.end.map({ $0 > time }) ?? true, isOver(fault)
            else { continue }
            faults.update(number) { $0.end = time }
        }
    }

    // MARK: Calls

    /// Stores the descriptions of the commands that are about to be proposed.
    func asks(_ commands: [some Sendable]) { questions = commands.map { Self.short("\($0)") } }

    /// Decodes a batch that is about to be proposed, and stores the descriptions of its commands.
    func asks<Command>(
        _ batch: ProposalBatch, _ read: (inout ByteReader) throws(DecodingFailure) -> Command
    ) {
        questions = batch.commands.map { bytes in
            var reader = ByteReader(Array(bytes))
            let command = try? read(&reader)
            return command.map { Self.short("\($0)") } ?? "\(bytes.count) bytes"
        }
    }

    func called(_ call: Int, _ judged: CallChecker.Call, at now: MonotonicTime) {
        if firstCall == nil { firstCall = call }
        let text =
            switch judged.kind {
            case .command: questions.isEmpty ? "command" : questions.removeFirst()
            case .linearizableRead: "read"
            case .staleRead: "stale read"
            }
        let caller: Recording.Call.Caller =
            switch judged.origin {
            case .hand, .probe: .hand
            case .client(let number): .client(number)
            case .session(let number): .client(firstSessionClient + number)
            case .server(let token, _), .operation(let token): .server(round: token)
            }
        calls.append(
            Recording.Call(
                id: CallID(rawValue: call), caller: caller, member: ids[judged.member],
                isRead: judged.kind != .command, text: text, begin: since(now), end: nil,
                outcome: .waiting, answer: nil))
    }

    func answered(_ call: Int, _ answer: String) {
        guard let firstCall else { return }
        calls.update(call - firstCall) { $0.answer = Self.short(answer) }
    }

    func ended(_ call: Int, _ outcome: CallOutcome, at now: MonotonicTime) {
        guard let firstCall else { return }
        calls.update(call - firstCall) {
            $0.end = self.since(now)
            $0.outcome = outcome
        }
    }

    private static func short(_ text: String) -> String {
        text.count <= 120 ? text : text.prefix(119) + "…"
    }
}
