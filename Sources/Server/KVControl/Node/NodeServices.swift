// SPDX-License-Identifier: Apache-2.0

package import KVRouting
internal import KVStateMachine
package import Raft

/// What the data directory of a new replica starts with. A member's address is the id of its node.
package enum ReplicaOrigin: Sendable {
    /// A new group.
    case initial(ClusterID, members: [Peer], time: ClusterTime, MachineVersion)
    case invited(Invitation)
}

/// What a ``Gateway`` needs from its process to take part in a sharded cluster: kvd's, or a simulated one.
///
/// All calls and callbacks are on the directory's event loop. A callback never runs inside the call that was given it.
package protocol NodeServices: AnyObject {
    /// The replicas whose data directories were complete when the process started.
    var storedReplicas: [ReplicaName] { get }

    /// True if a data directory exists now, for example because its volume has been mounted since the start.
    func hasReplica(_ name: ReplicaName) -> Bool

    /// Creates a data directory durably, in place of an incomplete one.
    func createReplica(
        _ name: ReplicaName, from origin: ReplicaOrigin, completion: @escaping (RaftError?) -> Void)
    /// Adds a tag to a data directory durably. The directory keeps its earlier tags.
    func tagReplica(
        _ name: ReplicaName, with tag: UInt64, completion: @escaping (RaftError?) -> Void)
    /// True if a data directory exists now, and has the tag.
    func hasReplica(_ name: ReplicaName, taggedWith tag: UInt64) -> Bool
    /// Runs a replica with a ``GroupServer``, whose `close(because:)` reports the end.
    func startReplica(_ launch: GroupLaunch)
    func stopReplica(_ name: ReplicaName)
    /// Deletes the data directory of a replica that is not running.
    func deleteReplica(_ name: ReplicaName, completion: @escaping (RaftError?) -> Void)

    /// Sends a packet to ``Gateway/receive(packet:from:)`` on another node. It may be lost, repeated or reordered.
    func send(packet: [UInt8], to node: MemberID)
    /// Writes an event to the log.
    func log(_ message: String, isWarning: Bool, _ fields: KeyValuePairs<String, String>)
}

/// The groups' snapshots that `kvcli snapshot restore` has left on a node. It is used like ``NodeServices``.
package protocol RestoreServices: AnyObject {
    /// Creates a data directory that holds the group's snapshot as its backup.
    func restoreReplica(_ name: ReplicaName, completion: @escaping (RaftError?) -> Void)
    func deleteRestoredSnapshots()
}

/// What the repair of a lost group needs from the process. It is used like ``NodeServices``.
package protocol RepairServices: AnyObject {
    /// Stores the next part of a group's snapshot. An empty part completes and verifies it.
    func upload(
        _ token: UInt64, at offset: Int, _ bytes: [UInt8],
        completion: @escaping (RaftError?) -> Void)

    /// Creates a data directory that holds an upload as its backup, and deletes the upload.
    func restoreReplica(
        _ name: ReplicaName, fromUpload token: UInt64, completion: @escaping (RaftError?) -> Void)

    /// Creates a data directory whose backup has everything that is readable in the directory of a stopped replica.
    /// It fails with `.logDamaged` if something is unreadable, unless `mayBeDamaged` is true.
    func recoverReplica(
        _ name: ReplicaName, from survivor: ReplicaName, mayBeDamaged: Bool,
        completion: @escaping (RaftError?) -> Void)
}

/// The settings of one node of a cluster that can be sharded.
package struct NodeOptions {
    let node: MemberID
    let seed: UInt64
    let wakeGateway: @Sendable () -> Void
    let wakeFrontEnd: @Sendable (Int) -> Void
    package var zone: String = ""
    /// The groups with which a new cluster starts. One group needs no sharding.
    package var initialGroupCount: Int = 1
    /// False if the cluster was created without groups, so that ``initialGroupCount`` comes too late.
    package var mayCreateGroups: Bool = true
    package var replicaCount: Int?
    /// nil unless the node has such snapshots.
    package var restoreServices: (any RestoreServices)?
    package weak var repairServices: (any RepairServices)?
    /// How long a node may be down before its replicas are rebuilt on others; nil for ever.
    package var replaceAfter: Interval?
    package var rebalancesAutomatically: Bool = false
    /// The path of the folder with the replicas, for the log.
    package var folder: String = "groups"

    /// - Parameters:
    ///   - node: The member id in the directory.
    ///   - seed: A random number.
    ///   - wakeGateway: Makes the directory's event loop run an iteration. It is called on any thread.
    ///   - wakeFrontEnd: The same for the thread of a front end.
    package init(
        node: MemberID, seed: UInt64, wakeGateway: @escaping @Sendable () -> Void,
        wakeFrontEnd: @escaping @Sendable (Int) -> Void
    ) {
        self.node = node
        self.seed = seed
        self.wakeGateway = wakeGateway
        self.wakeFrontEnd = wakeFrontEnd
    }
}
