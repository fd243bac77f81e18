// SPDX-License-Identifier: Apache-2.0

/// Records that this member has been removed from its cluster, until the member acts on it.
struct RemovalNotice: Sendable {
    /// The index of the configuration that no longer includes the member.
    private var index: LogIndex?

    /// Checks a configuration that the member has applied, or that its snapshot holds.
    mutating func applied(_ step: ConfigurationHistory.Step, on member: MemberID) {
        if step.configuration.hasRemoved(member) { index = step.index }
    }

    /// Accepts a peer's report of the removal, unless this member has committed a configuration that includes it and is
    /// at least as new.
    mutating func reported(
        since index: LogIndex, to member: MemberID, committed step: ConfigurationHistory.Step
    ) {
        guard index > step.index || !step.configuration.contains(member) else { return }
        self.index = index
    }

    /// Returns the index of the removal once.
    mutating func take() -> LogIndex? { index.take() }
}
