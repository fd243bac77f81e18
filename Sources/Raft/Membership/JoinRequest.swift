// SPDX-License-Identifier: Apache-2.0

/// A request from a process to be added to the cluster. See ``Transport/acceptJoinRequests(_:)``.
public struct JoinRequest: Hashable, Sendable {
    /// A function that adds the requesting process to the cluster, and calls `reply` with the result, once, on any
    /// thread.
    public typealias Handler =
        @Sendable (
            JoinRequest, _ reply: @escaping @Sendable (Result<Invitation, MembershipError>) -> Void
        ) -> Void

    /// The transport address of the new member.
    public let address: String
    /// Whether the new member stays a learner instead of becoming a voter.
    public let isLearner: Bool

    /// Creates a request to join the cluster.
    public init(address: String, isLearner: Bool = false) {
        self.address = address
        self.isLearner = isLearner
    }
}
