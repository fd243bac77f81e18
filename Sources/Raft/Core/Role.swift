// SPDX-License-Identifier: Apache-2.0

/// A member's current role in the Raft algorithm.
public enum Role: UInt8, Sendable, Hashable, CustomStringConvertible {
    /// The member follows a leader or is waiting for one.
    case follower
    /// The member runs a pre-vote, which tests whether it could win an election (dissertation
    /// §9.6).
    case preCandidate
    /// The member is requesting votes.
    case candidate
    /// The member is the leader.
    case leader

    /// The role's display name. A pre-candidate is shown as `candidate`.
    public var description: String {
        switch self {
        case .follower: "follower"
        case .preCandidate, .candidate: "candidate"
        case .leader: "leader"
        }
    }
}

/// A member's role, term and leader at one moment.
public struct RoleState: Sendable, Hashable {
    /// Whether the member was a follower, a pre-candidate, a candidate or the leader when this value was taken.
    public var role: Role
    /// The member's current term when this value was taken.
    public var term: Term
    /// The leader of the term, if known.
    public var leader: MemberID?

    /// Creates a role state.
    public init(role: Role, term: Term, leader: MemberID?) {
        self.role = role
        self.term = term
        self.leader = leader
    }
}
