// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Proposes changes to the group's ``SubscriberTable``, and tracks those in flight.
///
/// It compares a goal with the table and keeps no list of changes. So the same code recovers from a lost proposal, a
/// restart, a snapshot and a restored backup.
package final class SubscriberLog {
    /// The table as of the last applied entry.
    var applied: SubscriberTable = SubscriberTable()

    private let member: MemberState
    private let writes: WriteBatcher
    /// The table after the commands in flight; nil if there are none.
    private var proposed: SubscriberTable?
    private var pendingCount: Int = 0

    private static var maximumPending: Int { 16 }

    init(_ member: MemberState, _ writes: WriteBatcher) {
        self.member = member
        self.writes = writes
    }

    package var expected: SubscriberTable { proposed ?? applied }

    var isBusy: Bool { pendingCount > 0 }

    /// False while the log takes no commands, or must keep its free space for deletes.
    var isWritable: Bool {
        member.view.supports(StoreFeature.clusterWideClients.version)
            && member.status?.leader != nil
            && !member.isStandby && !member.isHalted && !member.refusesGrowth
    }

    /// Proposes one command that brings a member's counts closer to a goal.
    /// - Parameter completion: Gets true if the command was applied.
    /// - Returns: False if nothing was proposed.
    @discardableResult
    package func propose(
        _ goal: SubscriberCounts, of owner: MemberID, completion: @escaping (Bool) -> Void
    )
        -> Bool
    {
        var table: SubscriberTable = expected
        guard isWritable, pendingCount < Self.maximumPending,
            let command = table.advance(owner, to: goal)
        else { return false }
        proposed = table
        pendingCount += 1
        writes.append(own: command) { [weak self] reply in
            guard let self else { return }
            pendingCount -= 1
            if pendingCount == 0 { proposed = nil }
            completion(reply == .ok)
        }
        return true
    }
}
