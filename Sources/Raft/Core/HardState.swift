// SPDX-License-Identifier: Apache-2.0

/// The state that a member must persist in addition to its log (dissertation Figure 3.1).
@_documentation(visibility: internal)
public struct HardState: Hashable, Sendable {
    /// The member's current term.
    public var term: Term
    /// The candidate that the member voted for in that term, if any.
    public var vote: MemberID?

    /// Creates a hard state. The defaults describe a new member.
    public init(term: Term = .zero, vote: MemberID? = nil) {
        self.term = term
        self.vote = vote
    }
}

extension HardState {
    /// True if this hard state may follow `earlier`: the term never decreases, and a vote never changes within a
    /// term.
    func follows(_ earlier: HardState) -> Bool {
        if term != earlier.term { return term > earlier.term }
        return earlier.vote == nil || vote == earlier.vote
    }
}
