// SPDX-License-Identifier: Apache-2.0

/// Records that this member has been removed from its cluster, until the member acts on it.
struct RemovalNotice: Sendable {
    /// The index of the configuration that no longer includes the member.
    private var index: LogIndex?

    /// Records the member's removal if a configuration that it has applied, or that its snapshot holds, has removed it.
    mutating func applied(_ step: ConfigurationHistory.Step, on member: MemberID) {
        if step.configuration.hasRemoved(member) { index = step.index }
    }

    /// Accepts a peer's report that this member was removed, unless this member has committed a configuration that
    /// includes it and is at least as new.
    mutating func reported(
        since index: LogIndex, to member: MemberID, committed step: ConfigurationHistory.Step
    ) {
        guard index > step.index || !step.configuration.contains(member) else { return }
        self.index = index
    }

    /// Returns the index of the configuration that has removed this member, only once.
    mutating func take() -> LogIndex? { index.take() }
}
