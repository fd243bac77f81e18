// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVShipping
package import KVStateMachine
package import Raft
package import RaftTransport

/// Everything that a member can tell of itself and its cluster at a moment.
package struct MemberReport: Sendable {
    /// How it takes part.
    package var status: NodeStatus
    /// The members it knows, itself included, in order.
    package var members: [MemberAddresses] = []
    /// Whether the latest state can be read here; looked at only for those who ask for readiness or a backup.
    package var isReadable = false
    /// The version of the program.
    package var version = ""

    /// What it holds.
    package var store = KVStore.Statistics()
    /// The number of keys in each database that has any.
    package var databases: [(database: Int, keys: Int)] = []
    /// What its clients did.
    package var gateway = GatewayStatistics()
    /// The state of client-side caching.
    package var tracking = TrackingStatistics()
    /// How many clients there are.
    package var clients = 0
    /// Bytes held for clients, and how many may be.
    package var clientMemory = (held: 0, limit: 0)
    /// The most bytes of data; nil for any number.
    package var datasetLimit: Int?
    /// nil unless the cluster is, or has been, one of a pair of regions.
    package var region: RegionStatus?
    package var residentMemory = ResidentMemoryReport()
    /// nil without `--archive`.
    package var archive: ArchiveReport?
    /// What passed between the members.
    package var transport = TransportMetrics()
    /// When the TLS certificate or one of its issuers first expires, in seconds since the Unix epoch; nil without TLS.
    package var certificateExpiry: Int?
    /// True while the member refuses the TLS files on disk and uses older ones.
    package var isRenewalRefused: Bool = false
    /// How much room there is where the data is, as far as that is known.
    package var disk: FileSystemSpace?
    /// What the system gives the process.
    package var process = ProcessFigures()

    /// How often it has learned of another leader.
    package var leaderChanges: UInt64 = 0
    /// From when a command was handed to the member until its outcome was known.
    package var writeTimes = DurationHistogram()
    /// The same for reads beside the log.
    package var readTimes = DurationHistogram()
    /// How long it took each time to write to the log and have that on disk.
    package var logWriteTimes = DurationHistogram()
    /// How long the member's part in the group took in each turn of its loop.
    package var turnTimes = DurationHistogram()

    /// nil unless the cluster is sharded. The properties above then describe the node's replica of the directory.
    package var sharding: ShardingReport?
    /// What the node's replicas of data groups have counted.
    package var groupCounters = ReplicaCounters()
    /// True while a new cluster is creating its groups.
    package var isCreatingGroups = false
    /// True while the member accepts data commands.
    package var isServing: Bool = false
    /// The groups whose local replicas keep the node from being ready.
    package var startingGroups: [GroupNumber] = []
    /// The votes, replicas or links that the node has yet to get after its start.
    package var startupProblem: String?
    /// Without the node's replicas of data groups.
    package var indexes: IndexStatus = IndexStatus()

    /// Creates a report with nothing in it but the status.
    package init(status: NodeStatus) { self.status = status }

    /// Whether it knows who leads, its disk answers, and none of its replicas is halted.
    var isHealthy: Bool {
        status.leader != nil && !isDiskSilent && halts.isEmpty && health.problem == nil
    }

    var health: HealthSummary { HealthSummary(status, sharding?.replicas.map(\.report) ?? []) }

    var halts: [GroupHalt] { GroupHalt.all(status, sharding?.replicas.map(\.report) ?? []) }

    /// Whether its disk has owed an answer for so long that it has no part in any write.
    var isDiskSilent: Bool { diskStallNanoseconds >= 1_000_000_000 }

    /// The age of the oldest unfinished log write of any replica on the node.
    var diskStallNanoseconds: UInt64 {
        statuses.map { $0.diskSilence?.nanoseconds ?? 0 }.max() ?? 0
    }

    /// The size of the logs of all replicas on the node.
    var logBytes: Int { statuses.reduce(0) { $0 + $1.logBytes } }

    /// The latencies of all replicas on the node.
    var allWriteTimes: DurationTotals { groupCounters.writeTimes.adding(writeTimes) }
    var allReadTimes: DurationTotals { groupCounters.readTimes.adding(readTimes) }

    /// The data of all replicas on the node.
    var data: KVStore.Statistics {
        var sum: KVStore.Statistics = store
        for (report, _) in sharding?.dataReplicas ?? [] {
            sum.keys += report.statistics.keys
            sum.keysWithDeadline += report.statistics.keysWithDeadline
            sum.payloadBytes += report.statistics.payloadBytes
            sum.keyBytes += report.statistics.keyBytes
            sum.allocatedBytes += report.statistics.allocatedBytes
        }
        sum.expired += groupCounters.expiredKeys
        sum.evicted += groupCounters.evictedKeys
        return sum
    }

    var statuses: [NodeStatus] { [status] + (sharding?.dataReplicas.map(\.status) ?? []) }
}

/// Where a member can be reached, as `host:port`; nil where that is not known here.
package struct MemberAddresses: Sendable, Equatable {
    package var member: MemberID
    package var peer: String?
    package var client: String?
    package var http: String?

    /// Creates the addresses of a member.
    package init(
        _ member: MemberID, peer: String? = nil, client: String? = nil, http: String? = nil
    ) {
        self.member = member
        self.peer = peer
        self.client = client
        self.http = http
    }
}

/// What the system gives a process.
package struct ProcessFigures: Sendable {
    /// Bytes in physical memory.
    package var residentBytes = 0
    /// Nanoseconds of processors.
    package var processorNanoseconds: UInt64 = 0
    /// When it began, in milliseconds since the Unix epoch.
    package var startedAt: Int64 = 0

    /// Creates figures that are all zero.
    package init() {}
}
