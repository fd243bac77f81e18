// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// A request that `GroupAdmin` answers. Most are subcommands of `KV.GROUP`.
package enum GroupRequest {
    /// A change of the plan.
    package enum Change {
        case add(count: Int)
        case remove(GroupNumber)
        case move(SlotRange, to: GroupNumber)
        case rebalance
        case drain(MemberID, Bool)
        case cancel

        /// Whether the plan needs the sizes of the slots. A move needs them only to check the nodes' limits.
        package func needsUsage(hasLimits: Bool) -> Bool {
            if case .move = self { hasLimits } else { balancesSlots }
        }

        package var balancesSlots: Bool {
            switch self {
            case .add, .remove, .rebalance: true
            case .move, .drain, .cancel: false
            }
        }
    }

    package struct Options {
        package var replicaCount: Int?
        package var isConfirmed: Bool = false
        package var isDryRun: Bool = false
    }

    case list, status
    case change(Change, Options)
    case pause(milliseconds: Int64)
    case snapshot(milliseconds: UInt16, nodes: [MemberID])
    case repair(RepairRequest)
    case upload(token: UInt64, offset: Int, [UInt8])
    /// Sends the reply of a command that has changed the definitions, once the change has spread.
    case publish(DefinitionScope, KVReply)
}

/// The arguments of `KV.GROUP REPAIR`.
package struct RepairRequest {
    package let group: GroupNumber
    /// Empty to use a surviving replica.
    package var parts: [RepairPlan.Part] = []
    /// True to go on although replicas have not loaded their data, or the survivor is damaged.
    package var isForced: Bool = false
    package var isConfirmed: Bool = false
    package var isDryRun: Bool = false
}

/// Who must have a change of the definitions before it is acknowledged.
package enum DefinitionScope {
    /// The reachable nodes. That is enough for a script, because a client that gets `NOSCRIPT` loads it again.
    case nodes
    /// Also the log of every group.
    case groups
}
