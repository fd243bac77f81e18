// SPDX-License-Identifier: Apache-2.0

/// The ``HaltReport``s about crashing commands that a member has received in one term, and what a halted leader
/// concludes from them.
struct HaltSurvey: Sendable {
    /// A peer from which this member has heard in the current term, and its latest report about a crashing command.
    struct Contact: Sendable {
        let member: MemberID
        var heardAt: MonotonicTime
        /// False if the peer runs a release that does not send or understand halt reports.
        var takesReports: Bool
        var report: HaltReport?
        var reportedAt: MonotonicTime = .zero
    }

    /// A halted leader's conclusion about the command that keeps crashing it.
    struct Verdict: Sendable, Equatable {
        var resolution: Halt.Resolution
        /// The command to skip now, if any.
        var skip: CommandPosition?
    }

    let term: Term
    private(set) var contacts: [Contact] = []
    /// A silent peer counts as unreachable after this long, and a halt report as out of date.
    private let timeout: Interval

    init(term: Term, timeout: Interval) {
        self.term = term
        self.timeout = timeout
    }

    subscript(member: MemberID) -> Contact? { contacts.first { $0.member == member } }

    /// Notes a heartbeat, or a reply to one.
    mutating func heard(_ member: MemberID, takesReports: Bool, at now: MonotonicTime) {
        guard let index = contacts.firstIndex(where: { $0.member == member }) else {
            return contacts.append(
                Contact(member: member, heardAt: now, takesReports: takesReports))
        }
        (contacts[index].heardAt, contacts[index].takesReports) = (now, takesReports)
    }

    /// Stores a peer's halt report, unless a later incarnation of that peer has reported.
    mutating func take(_ report: HaltReport, from member: MemberID, at now: MonotonicTime) {
        if let known = self[member]?.report, known.stream > report.stream { return }
        heard(member, takesReports: true, at: now)
        guard let index = contacts.firstIndex(where: { $0.member == member }) else { return }
        (contacts[index].report, contacts[index].reportedAt) = (report, now)
    }

    /// Returns a member's halt report, if it is recent.
    func report(of member: MemberID, at now: MonotonicTime) -> HaltReport? {
        guard let contact = self[member], contact.takesReports, now - contact.reportedAt < timeout
        else { return nil }
        return contact.report
    }

    /// Decides from the members' halt reports how to get past the entry that keeps crashing the leader.
    /// - Parameters:
    ///   - own: What the leader knows about its own crashes.
    ///   - since: When the leader began to ask in this term.
    ///   - lastDecision: The last skip in the leader's log. A member that has not committed it may have a wrong state.
    func verdict(
        of leader: MemberID, _ own: HaltReport.Evidence, among members: ConfigurationHistory,
        since: MonotonicTime, lastDecision: LogIndex, at now: MonotonicTime
    ) -> Verdict {
        let (entry, configuration): (LogIndex, Configuration) = (
            own.position.index, members.newest.configuration
        )
        var halted: [(member: MemberID, evidence: HaltReport.Evidence)] = []
        var pending: [MemberID] = []
        var risks: Halt.Risks = Halt.Risks(hasRemovedMember: members.hasRemoval(after: entry))
        for member in configuration.members.map(\.id) {
            let report: HaltReport? = report(of: member, at: now)
            if let report, report.applied >= entry, report.commit >= lastDecision {
                return Verdict(resolution: .installingSnapshot(from: member))
            }
            // A voter that runs an older release neither halts at a crashing command nor sends halt reports. So treat
            // it as the source of a snapshot: once it is the leader, the halted members can ask it for one.
            if let contact = self[member], !contact.takesReports, now - contact.heardAt < timeout,
                configuration.hasVote(member)
            {
                return Verdict(resolution: .installingSnapshot(from: member))
            }
            if let evidence = member == leader ? own : report?.evidence,
                evidence.position.index == entry, !evidence.isMovingOn
            {
                halted.append((member, evidence))
            } else if member == leader || now - max(since, self[member]?.heardAt ?? since) < timeout
            {
                pending.append(member)
            } else {
                risks.unreachable.append(member)
            }
        }
        guard pending.isEmpty else { return Verdict(resolution: .waiting(for: pending)) }
        // An unreachable member may have executed the crashing command, and then has to rebuild its state if the
        // command is skipped. So the reachable members must be a majority.
        guard configuration.quorumSatisfies({ !risks.unreachable.contains($0) }) else {
            return Verdict(resolution: .noLeader)
        }
        // If members crash at different commands of the entry, skip the last of those commands. Each earlier one has
        // completed on a member that crashed later in the entry.
        let commands: [HaltReport.Evidence] = halted.map(\.evidence).filter(\.isSkippable)
        guard let command = commands.map(\.position).max() else {
            return Verdict(resolution: .cannotSkip)
        }
        for (member, evidence) in halted {
            if evidence.wasKilled { risks.killed.append(member) }
            if !evidence.neverCompleted || evidence.position != command || !evidence.isSkippable {
                risks.unproven.append(member)
            }
        }
        let isProven: Bool = risks == Halt.Risks()
        guard isProven || commands.contains(where: { $0.wantsSkip && $0.position == command })
        else { return Verdict(resolution: .needsOperator(risks)) }
        return Verdict(resolution: .skipping, skip: command)
    }
}
