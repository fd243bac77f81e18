// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// What the leader of a source has done for moves since its process started.
package struct MoveStatistics: Sendable {
    package var sentBytes: Int = 0
    package var completedCount: Int = 0
    package var abortedCount: Int = 0

    package init() {}
}

/// What a local replica of a group has last said about itself.
package struct GroupReport: Sendable {
    package let group: GroupNumber
    package var isServing: Bool = false
    package var indexes: IndexStatus = IndexStatus()
    /// The node of the leader that the replica knows.
    package var leader: MemberID?
    package var status: NodeStatus?
    package var statistics: KVStore.Statistics = KVStore.Statistics()
    /// The clients that wait in a blocking command at this replica.
    package var blockedCount: Int = 0
    package var waits: WaitCounts = WaitCounts()
    package var upkeep: StoreUpkeep = StoreUpkeep()
    /// The group's copy of the users, and the version of its definitions.
    package var users: (table: UserTable, version: UInt64, era: UInt64) = (.empty, 0, 0)
    /// What the group's back end has counted, such as keyspace hits and rounds of writes.
    package var requests: GatewayStatistics = GatewayStatistics()
    /// The bytes that this replica has sent for moves, and the moves that it has completed and aborted.
    package var moves: MoveStatistics = MoveStatistics()
    package var transactions: TransactionStatistics = TransactionStatistics()
    /// The keys that clients can read. ``statistics`` also counts those that a move has staged.
    package var keyCount: Int { databases.reduce(0) { $0 + $1.keys } }
    package var databases: [DatabaseFigures] = []
    /// The size in bytes to which `--max-memory` lets the group grow now; nil if there is no limit.
    package var datasetLimit: Int?
    package var writeTimes: DurationHistogram = DurationHistogram()
    package var readTimes: DurationHistogram = DurationHistogram()

    package init(group: GroupNumber) { self.group = group }
}

/// What one replica knows about its group's transactions across groups.
package struct TransactionStatistics: Codable, Equatable, Sendable {
    /// Those that hold locks in the group, or whose decision it still keeps.
    package var openCount: Int = 0
    package var oldestMilliseconds: Int64 = 0
    package var lockedKeyCount: Int = 0
    /// The requests that wait for locks at this replica.
    package var waitingCount: Int = 0
    // Since the replica started: the requests that have waited, those that gave up, and the transactions that it has resolved.
    package var waitCount: UInt64 = 0
    package var timeoutCount: UInt64 = 0
    package var resolvedCount: UInt64 = 0

    package init() {}
}
