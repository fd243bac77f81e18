// SPDX-License-Identifier: Apache-2.0

/// Tracks the active machine and framework versions, and decides when a leader raises them.
/// ``VersionSurvey`` explains why that is safe.
struct VersionTracker: Sendable {
    /// What a leader does next to activate newer machine or framework versions.
    enum Step {
        case ask([MemberID], VersionQuestion)
        /// The leader must append these versions, and report the entry with ``appended(at:)``.
        case raise(Versions)
    }

    /// The machine and framework versions that this program can run.
    let abilities: Abilities
    /// The machine and framework versions that are active as of the last applied entry.
    private(set) var active: Versions
    private(set) var survey: VersionSurvey = VersionSurvey()

    /// Returns the highest machine version that this member may activate as a leader. See ``Member/versionLimit``.
    var limit: (@Sendable () -> MachineVersion)?

    init(abilities: Abilities, active: Versions) {
        self.abilities = abilities
        self.active = active
    }

    /// Whether this program can run a newer machine version than the active one.
    var hasNewerMachine: Bool { active.machine < abilities.machine.upperBound }

    /// Whether this program can run newer versions, and this leader has no unapplied entry that raises them.
    @inline(__always)
    var canRise: Bool {
        abilities.newest.rises(above: active) && survey.rise == nil
            && allowed.newest.rises(above: active)
    }

    private var allowed: Abilities {
        guard let limit else { return abilities }
        let machine: ClosedRange<MachineVersion> = abilities.machine
        return Abilities(
            machine: machine.clamped(
                to: machine.lowerBound...max(machine.lowerBound, active.machine, limit())),
            framework: abilities.framework)
    }

    /// Forgets which versions the members support, when a leadership begins or ends.
    mutating func resetSurvey() { survey = VersionSurvey() }

    /// Forgets which versions a peer supports, because it may have restarted with another release.
    mutating func connectionChanged(_ peer: MemberID) { survey.askAnew(peer) }

    mutating func receive(_ answer: VersionAnswer, from peer: MemberID) {
        survey.take(answer, from: peer)
    }

    /// Decides whether a leader asks members which versions they support, or activates newer ones that all support.
    mutating func nextStep(_ core: RaftCore, at now: MonotonicTime) -> Step? {
        if !survey.isOpen(at: now, limit: core.options.electionTimeoutMaximum) {
            survey.begin(at: now)
        }
        let peers: [MemberID] = Self.peers(core)
        if let newest = survey.newestCommon(own: allowed, others: peers),
            newest.rises(above: active)
        {
            return .raise(newest)
        }
        guard now - survey.lastAsked >= Self.questionInterval(core) else { return nil }
        survey.lastAsked = now
        let question: VersionQuestion = VersionQuestion(term: core.term, number: survey.number)
        return .ask(peers.filter { !survey.hasAnswered($0) }, question)
    }

    /// When to ask the peers again which versions they support; nil if all have answered.
    @inline(__always)
    func nextQuestion(_ core: RaftCore) -> MonotonicTime? {
        guard !Self.peers(core).allSatisfy(survey.hasAnswered) else { return nil }
        return survey.lastAsked + Self.questionInterval(core)
    }

    mutating func appended(at index: LogIndex) { survey.rise = index }

    /// Activates the machine and framework versions that an applied entry names.
    mutating func applied(_ entry: LogEntry) {
        survey.rise = nil
        // Decoding the versions cannot fail here, because applying the entry has already decoded them.
        guard let risen = try? entry.versions(), risen.rises(above: active) else { return }
        active = risen
    }

    private static func peers(_ core: RaftCore) -> [MemberID] {
        core.configuration.members.map(\.id).filter { $0 != core.id }
    }

    /// The interval between queries for the members' supported versions.
    /// It deliberately differs from the heartbeat interval.
    ///
    /// If each query were sent with a heartbeat, a control queue with space for one frame would drop every query.
    private static func questionInterval(_ core: RaftCore) -> Interval {
        Interval(nanoseconds: core.options.heartbeatInterval.nanoseconds / 4 * 3)
    }
}
