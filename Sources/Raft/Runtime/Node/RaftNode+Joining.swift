// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Adds a member to the group. Once the change is committed, returns the invitation with which that member starts.
    ///
    /// You can call this method on any member. Pass the invitation to
    /// ``NodeConfiguration/init(accepting:in:)`` in the new member's process.
    /// - Parameters:
    ///   - address: The new member's transport address. If an unreachable member has the same
    ///     address, the new member replaces it. So you can repeat a call whose outcome is unknown.
    ///   - isLearner: Whether the member stays a learner. Otherwise it becomes a voter once it has
    ///     caught up.
    /// - Throws: ``MembershipError``.
    public func addMember(
        at address: String, isLearner: Bool = false
    ) async throws(MembershipError) -> Invitation {
        let result = await withCheckedContinuation { continuation in
            admit(JoinRequest(address: address, isLearner: isLearner)) {
                continuation.resume(returning: $0)
            }
        }
        return try result.get()
    }

    func admit(
        _ request: JoinRequest,
        reply: @escaping @Sendable (Result<Invitation, MembershipError>) -> Void
    ) {
        changeMembers([.add(address: request.address, isLearner: request.isLearner)]) { result in
            reply(
                result.flatMap {
                    $0.invitations.first.map { .success($0) } ?? .failure(.outcomeUnknown)
                })
        }
    }
}
