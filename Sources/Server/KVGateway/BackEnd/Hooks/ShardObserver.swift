// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Follows the entries and the status of one replica, on behalf of the rest of a sharded cluster.
package protocol ShardObserver: AnyObject {
    var group: GroupNumber { get }
    /// True if another node wants the keyspace events.
    var relaysKeyEvents: Bool { get }

    /// Observes a sharded store after every entry, and after a snapshot is installed.
    func applied(_ store: borrowing KVStore, isNext: Bool, _ messages: [News.Message])
    /// Drops what refers to the state before a snapshot.
    func stateWasReplaced()
    func observe(_ status: NodeStatus)
    /// Passes Pub/Sub messages on to the other nodes.
    func relay(_ messages: [News.Message], of store: borrowing KVStore)
    func relayKeyEvents(_ changes: [UInt8], at position: KeyEventPosition)
    /// Passes a script's refusal on to the node's `ACL LOG`.
    func relay(_ refusal: Refusal, of user: [UInt8])
}

/// Copies the directory's subscriber counts into a data group's log.
package protocol SubscriberSource: AnyObject {
    /// The table of this node's member of the directory.
    var source: SubscriberTable { get }

    /// Proposes the differences, ahead of a command that can read the counts.
    func update()
}
