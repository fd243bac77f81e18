// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// The limits and settings of a ``Gateway``.
package struct GatewayOptions: Sendable {
    /// The maximum number of connections. Further ones are refused.
    package var maximumClients = 10_000

    /// Tells the nodes how much the clients are sent.
    package var clientTraffic: ClientTraffic?

    /// The maximum number of unanswered commands of one connection. Further ones wait unparsed.
    package var maximumPipeline = 16_384

    /// The maximum number of commands of one connection in the log that reply with a value.
    ///
    /// Their outputs are created when the log is applied, whether or not the client reads its replies.
    package var maximumLogReads = 1024

    /// The bytes of unsent replies above which the commands of a connection wait while its client reads. A single reply may
    /// be longer.
    package var maximumOutputBytes = 8 << 20

    /// The time without reading after which a client is taken to write its whole pipeline first; see ``ConnectionOverflow``.
    package var overflowMilliseconds: UInt64 = 50

    /// The time without progress after which the largest such client is evicted, if there is no memory for more input.
    package var deadlockMilliseconds: UInt64 = 10_000

    /// The bytes of unsent output above which a Pub/Sub message closes the connection (`client-output-buffer-limit
    /// pubsub`). A single message may be longer.
    package var maximumPushedBytes = 32 << 20

    /// The bytes of recent changes that are kept for watchers. A watcher that is further behind gets a full resync.
    package var historyBytes = 32 << 20

    /// The bytes of all proposed commands and pending reads above which further commands wait.
    ///
    /// With one more command it is still below the node's own limit, so the node refuses nothing as overloaded.
    package var maximumInFlightBytes = 24 << 20

    /// The bytes of all queued transactions, watched keys, keys of blocked clients and subscriptions above which further
    /// ones are refused. They cannot wait, because these may last for ever.
    package var maximumCollectedBytes = 64 << 20

    /// The bytes of waiting commands that a connection may have in each of three stages: unparsed, in the queue to the back
    /// end, and in the back end. When all are full, its socket is read only into a ``ConnectionOverflow``.
    package var maximumUnreadBytes = 64 << 10

    /// The approximate number of bytes of commands that travel to the leader together.
    package var chunkBytes = 128 << 10

    /// The budget for all memory that is held for clients (`maxmemory-clients`).
    ///
    /// When it is used up, long commands wait in the socket and long replies are created later. A single one may be longer.
    package var clientMemory = 256 << 20

    /// The bytes that every connection may use, however little of the budget is left.
    package var assuredBytes = 64 << 10

    /// The time after which a connection is closed if it uses more than ``assuredBytes`` while others wait for memory, and
    /// its client has sent or received less than a 32nd of it.
    package var maximumIdleMilliseconds: UInt64 = 30_000

    package var clientScope: ClientScope = .member
    package var proxyOrder: ProxyOrder = .connection
    package var dataset = DatasetOptions()
    package var region: RegionOptions = RegionOptions()
    package var longReads: LongReadOptions = LongReadOptions()
    package var moves = MoveLimits()
    package var parameters: ConfiguredParameters = ConfiguredParameters()

    /// The default user's password; nil if it needs none.
    package var password: PasswordHash?

    /// Another spelling of ``password`` that the default user may give, such as the one without a trailing space.
    package var passwordAlias: PasswordHash?

    package var largeValues: LargeValueOptions = LargeValueOptions()

    /// The longest argument in bytes, unless it is in a ``LargeRequest``.
    package var maximumArgumentBytes = 64 << 20

    /// The longest command in bytes, as it arrives, unless it is a ``LargeRequest``.
    package var maximumRequestBytes = 128 << 20

    /// A machine version that all members support for certain, whatever the node's status says.
    package var machineVersion = MachineVersion.first

    package var process = ProcessDescription()

    package init() {}

    /// Reduces the buffers to the share of one of a node's replicas of data groups.
    package mutating func divideBuffers(among replicaCount: Int) {
        // The front ends' own memory is counted by the directory's back end.
        guard process.residentMemory != nil else { return clientMemory /= 4 }
        let count: Int = max(2, replicaCount)
        clientMemory = max(2 << 20, clientMemory / max(4, count))
        maximumInFlightBytes = max(512 << 10, maximumInFlightBytes / count)
        historyBytes = max(256 << 10, historyBytes / count)
    }

    /// The effective limit for ``FrontEndUsage/collectedBytes`` of all front ends.
    var collectedLimit: Int { min(maximumCollectedBytes, clientMemory / 4) }

    /// The bytes of the tracking table above which its least recently read keys are invalidated.
    var trackingLimit: Int { clientMemory / 8 }
}

/// How long reads share the event loop with other commands. A step takes about a microsecond.
package struct LongReadOptions: Sendable {
    /// The steps of all long reads in one iteration. The first slices of a batch's queries get as many.
    package var iterationSteps: Int = 250
    /// The steps of one read before the next gets its turn.
    package var sliceSteps: Int = 64
    /// The most steps of a read before it counts as long.
    package var firstSteps: Int = 1024
    /// Further steps that the reads of a batch share, if they expect to finish with them. Such steps take far less than a microsecond.
    package var spareSteps: Int = 32 << 10
    /// How many reads run beside writes. Further ones wait.
    package var maximumCount: Int = 256
    /// The least time between two iterations with slices. Work takes no time in the simulator, so it sets this.
    package var pauseMilliseconds: UInt64 = 0

    /// How long a query may run for a client that has closed its side of the connection, and has probably left.
    package static var abandonedMilliseconds: UInt64 { 500 }
}

/// The limit on the data, and what happens when it is reached.
package struct DatasetOptions: Equatable, Sendable {
    /// The limit on ``KVStore/Statistics/datasetBytes`` (`maxmemory`); nil for none. The smallest limit of all members
    /// applies to the whole cluster.
    package var maximumBytes: Int?
    package var evictionPolicy = EvictionPolicy.noEviction
    /// The limit on ``KVStore/keyBytes``; nil for none. The smallest limit of all members applies to the whole cluster.
    package var maximumKeyBytes: Int?
    /// Whether ``evictionPolicy`` applies at ``maximumKeyBytes`` too.
    package var evictsAtKeyLimit: Bool = false

    package init(
        maximumBytes: Int? = nil, evictionPolicy: EvictionPolicy = EvictionPolicy.noEviction,
        maximumKeyBytes: Int? = nil, evictsAtKeyLimit: Bool = false
    ) {
        self.maximumBytes = maximumBytes
        self.evictionPolicy = evictionPolicy
        self.maximumKeyBytes = maximumKeyBytes
        self.evictsAtKeyLimit = evictsAtKeyLimit
    }
}

/// The `--resident-memory` of a process.
package struct ResidentMemory: Sendable {
    /// The limit on the whole process, in bytes.
    package let limit: Int
    /// The part of it that the stores of all groups share.
    package let budget: MemoryBudget
    /// nil if long replies stay in memory.
    package var spooler: ReplySpooler?

    package init(limit: Int, budget: MemoryBudget) {
        self.limit = limit
        self.budget = budget
    }
}

/// What a gateway tells clients about its process, and the services that it needs from it.
package struct ProcessDescription: Sendable {
    /// The version of kvd, such as `1.2.0`.
    package var version = SwiftRaft.version
    package var id: Int32 = 0
    /// The client port.
    package var port: UInt16 = 0
    /// The Sentinel port; 0 if there is none.
    package var sentinelPort: UInt16 = 0
    package var ioThreads = 0
    /// The time without a response after which the leader reports a connected follower as down.
    package var downAfter = Interval.seconds(1)
    /// 40 hexadecimal digits that identify this run of the process.
    package var runID = String(repeating: "0", count: 40)
    /// Measures the resident memory of the process.
    package var residentBytes: (@Sendable () -> Int)?
    /// nil if all data is kept in memory.
    package var residentMemory: ResidentMemory?
    /// Returns `byteCount` cryptographically secure random bytes as hexadecimal digits.
    package var randomHexadecimal: (@Sendable (_ byteCount: Int) -> String)?
    /// Reads the clock. The time of an iteration is too early for a request that arrived while the process was paused.
    package var currentTime: (@Sendable () -> MonotonicTime)?
    /// The longest step, in milliseconds, by which the time that clients see moves forward by itself.
    package var clockJumpLimit: Int64 = .max
    package var services = ProcessServices()
    package var host: HostDescription = HostDescription()

    package var peerTraffic: PeerTraffic { services.peerTraffic?() ?? PeerTraffic() }
}

/// The sizes of the steps in which slots move.
package struct MoveLimits: Sendable {
    /// The keys and bytes of one move, unless a single slot has more. They bound the pauses at the handover.
    package var keyCount: Int = 8192
    package var byteCount: Int = 8 << 20
    package var chunkBytes: Int = 256 << 10

    package init() {}
}

/// Which commands of a connection to the proxy port take effect in the order in which they were sent.
package enum ProxyOrder: String, CaseIterable, Sendable {
    /// All of them.
    case connection
    /// Those that have a key in common.
    case key
}
