// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Extends `INFO`, `CONFIG`, `SAVE`, backups and changes of members from the directory to all groups of a sharded cluster.
package protocol NodeGroups: AnyObject {
    /// nil unless the cluster is sharded.
    var map: ClusterMap? { get }

    // MARK: Figures

    /// The latest reports of this node's replicas, and of those that lead.
    var reports: [GroupReport] { get }
    var ledReports: [GroupReport] { get }
    /// The groups whose local replicas have yet to catch up after the start of this process.
    var startingGroups: [GroupNumber] { get }
    var counters: ReplicaCounters { get }
    /// The clients that wait in a blocking command at this node's replicas of data groups.
    var blockedCount: Int { get }
    /// These three are nil unless the cluster is sharded.
    var usedMemory: Int? { get }
    var ledDatabases: [DatabaseFigures]? { get }
    func statistics(ofLeadersOnly: Bool) -> KVStore.Statistics?
    func resetStatistics()
    /// True if the groups can answer ``surveyKeyspace(ofAllGroups:_:)``.
    var canSurveyKeyspace: Bool { get }
    /// Collects `INFO keyspace` from all groups, or from those that this node leads.
    func surveyKeyspace(ofAllGroups: Bool, _ completion: @escaping (InfoLines.Fields) -> Void)

    // MARK: Changes

    /// Calls `body` once this node's replicas have taken the settings of this iteration.
    func awaitLocalReplicas(then body: @escaping () -> Void)
    /// Copies the directory's definitions to the data groups, and then replies `OK`.
    func publishDefinitions(_ ticket: Ticket)
    func changeNodes(_ changes: [MembershipChange], _ ticket: Ticket)
    /// Tells the groups that a session has been closed.
    func announceClose(of session: SessionID, then body: @escaping () -> Void)

    // MARK: Snapshots

    /// True once the node knows which replicas ``saveReplicas(_:)`` has to ask.
    var canSaveReplicas: Bool { get }
    /// - Parameter completion: Gets a group whose snapshot has failed, if there is one.
    func saveReplicas(_ completion: @escaping (GroupNumber?) -> Void)
    /// Takes the snapshots of all groups at one point in time.
    /// - Parameter completion: Called later, with the number of snapshots.
    func takeSnapshots(_ completion: @escaping (Result<Int, KVError>) -> Void) -> any GroupSnapshots
    /// Answers with a part of a backup of all groups. Offset 0 takes new snapshots.
    func readBackup(_ count: Int, at offset: Int, _ ticket: Ticket)
}

/// One snapshot of each group. They stay readable for as long as this object exists.
package protocol GroupSnapshots: AnyObject {
    /// - Parameter completion: Gets fewer bytes only at the end, and nil if the snapshot cannot be read.
    func read(
        _ range: Range<Int>, ofSnapshot position: Int, completion: @escaping ([UInt8]?) -> Void)
}
