// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

extension RaftNode where Machine: ~Copyable {
    /// Transfers leadership to another member (§3.10).
    ///
    /// You can call this method on any member. Commands wait during the transfer, as in an
    /// election.
    /// - Parameters:
    ///   - successor: The new leader, or `nil` for the member that can take over soonest.
    ///   - completion: Called once on the event loop with the new leader or an error, within two
    ///     election timeouts.
    public func transferLeadership(
        to successor: MemberID? = nil,
        completion: @escaping @Sendable (Result<MemberID, TransferError>) -> Void
    ) {
        lane.request(.transfer(successor, completion))
    }

    /// Changes the group's membership using joint consensus (§4.3).
    ///
    /// You can call this method on any member. Once started, the change completes automatically,
    /// even if the leader changes: new members catch up, they become voters, and then departing
    /// members are removed and stop. ``NodeStatus/configuration`` shows the progress.
    /// - Parameters:
    ///   - changes: One or more changes, which are applied together.
    ///   - index: The expected value of ``NodeStatus/configuredAt``. Nothing is changed if the
    ///     membership has changed since that index. Pass `nil` to skip the check.
    ///   - completion: Called once on the event loop when the change is committed or has failed.
    public func changeMembers(
        _ changes: [MembershipChange], after index: LogIndex? = nil,
        completion: @escaping @Sendable (Result<MembershipOutcome, MembershipError>) -> Void
    ) {
        lane.request(.changeMembers(changes, after: index, completion))
    }

    /// Changes the group's membership and waits until the change is committed.
    ///
    /// See ``changeMembers(_:after:completion:)`` for details.
    /// - Parameters:
    ///   - changes: One or more changes, which are applied together.
    ///   - index: The expected value of ``NodeStatus/configuredAt``, or `nil` to skip that check.
    /// - Throws: ``MembershipError``.
    @discardableResult
    public func changeMembers(
        _ changes: MembershipChange..., after index: LogIndex? = nil
    ) async throws(MembershipError) -> MembershipOutcome {
        let result = await withCheckedContinuation { continuation in
            changeMembers(changes, after: index) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Transfers leadership to another member and waits until that member is the leader.
    ///
    /// See ``transferLeadership(to:completion:)`` for details.
    /// - Parameter successor: The new leader, or `nil` for the member that can take over soonest.
    /// - Throws: ``TransferError``.
    /// - Returns: The id of the new leader.
    @discardableResult
    public func transferLeadership(
        to successor: MemberID? = nil
    ) async throws(TransferError) -> MemberID {
        let result = await withCheckedContinuation { continuation in
            transferLeadership(to: successor) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }
}
