// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP
package import Raft

/// A validated command that gets exactly one reply. The back end starts the requests of a connection in order.
package struct Request {
    /// The number of the reply in the connection's ``ReplyQueue``.
    package let reply: UInt32
    package let version: ProtocolVersion
    package var route: SlotRoute = .none
    /// The range of the request's bytes in the payload.
    package var bytes: Range<Int>
    package let body: Body
    /// The bytes of the arrays in its ``RequestDetails``.
    var ownedBytes = 0
    /// When the back end began to keep it waiting.
    var deferredAt: MonotonicTime = MonotonicTime(nanoseconds: .max)

    package init(
        reply: UInt32, version: ProtocolVersion, route: SlotRoute = .none, bytes: Range<Int>,
        body: Body, ownedBytes: Int = 0
    ) {
        self.reply = reply
        self.version = version
        self.route = route
        self.bytes = bytes
        self.body = body
        self.ownedBytes = ownedBytes
    }

    /// The memory that the request takes while it waits.
    var byteCount: Int { bytes.count + ownedBytes + MemoryLayout<Request>.stride }

    /// The kind of a request, which determines how the back end runs it.
    package enum Body {
        /// A read behind no unanswered log command. The bytes are its arguments.
        case read(CommandID, ReadConsistency)
        /// A write, or a read that may have to follow one through the log. The bytes are the whole command.
        case log(LogCommand)
        /// See ``RequestDetails/other(_:)``.
        case other

        @inline(__always)
        package var commandID: CommandID? {
            switch self {
            case .read(let id, _): id
            case .log(let command): command.id
            case .other: nil
            }
        }
    }
}

/// A command as it will stand in the log, with what admission has to know about it.
package struct LogCommand {
    package let id: CommandID
    /// For a read: its consistency if it can bypass the log after all. nil for a command that must go through the log.
    package var readConsistency: ReadConsistency?
    package var makesDataGrow: Bool
    /// True if it may add far more bytes than it has.
    package var expands: Bool
    package var hasScripts: Bool
    /// How many elements the reply may have; nil if the reply is always short.
    package var answerElements: Int?

    package init(
        id: CommandID, readConsistency: ReadConsistency? = nil, makesDataGrow: Bool, expands: Bool,
        hasScripts: Bool, answerElements: Int? = nil
    ) {
        self.id = id
        self.readConsistency = readConsistency
        self.makesDataGrow = makesDataGrow
        self.expands = expands
        self.hasScripts = hasScripts
        self.answerElements = answerElements
    }

    /// The bytes before a command's arguments in the log.
    package static var headerBytes: Int { 2 }
}

extension LogCommand {
    @inline(__always)
    init(
        _ id: CommandID, _ answer: CommandSpec.AnswerSize, readConsistency: ReadConsistency?,
        makesDataGrow: Bool
    ) {
        self.init(
            id: id, readConsistency: readConsistency, makesDataGrow: makesDataGrow,
            expands: id.expands, hasScripts: id.isScripting && answer.elementCount != nil,
            answerElements: answer.elementCount)
    }
}

/// The parts of a ``Request`` that own memory. Few requests have any, and without them a request is cheap to copy.
///
/// The large cases of the enums within are indirect, so that the small ones need no allocation.
package enum RequestDetails {
    case log(LogDetails)
    case other(OtherRequest)
}

/// The additional data of a ``LogCommand`` that can be retried or is a transaction.
package final class LogDetails {
    package let identity: CommandIdentity
    /// For a transaction: its commands that reply with values.
    package let reads: [TransactionRead]
    /// For a transaction: bytes of replies that the front end will insert.
    package let insertedBytes: Int
    /// The command, if it is not in the payload. It is empty until a request from another node has its parts.
    package var large: LargeRequest?

    package init(_ identity: CommandIdentity, reads: [TransactionRead], insertedBytes: Int) {
        self.identity = identity
        self.reads = reads
        self.insertedBytes = insertedBytes
    }

    /// The details of a single command; nil if it has no identity.
    @inline(__always)
    static func of(_ identity: CommandIdentity) -> LogDetails? {
        if case .none = identity { nil } else { LogDetails(identity, reads: [], insertedBytes: 0) }
    }
}

/// A command inside a transaction whose reply may be as long as a value.
package struct TransactionRead {
    package let command: CommandID
    /// The range of its arguments in the transaction's arguments.
    package let arguments: Range<Int>
    package let elements: Int
    /// The length of the longest earlier command of the transaction, which may have written the value.
    package let minimumBytes: Int

    package init(command: CommandID, arguments: Range<Int>, elements: Int, minimumBytes: Int) {
        self.command = command
        self.arguments = arguments
        self.elements = elements
        self.minimumBytes = minimumBytes
    }
}

/// The identity by which a retry of a command is recognized.
package enum CommandIdentity {
    /// The command has no identity. Only the member itself retries it.
    case none
    case numbered(SessionStamp)
    /// Numbered, and allowed to wait for an element before it is proposed.
    case blocking(SessionStamp)
    case named(CommandToken)

    /// The same for a sharded store, which keeps the records itself.
    package var retryIdentity: RetryIdentity {
        switch self {
        case .none: .none
        case .numbered(let stamp), .blocking(let stamp): .session(stamp)
        case .named(let token): .token(token)
        }
    }

    /// Whether a blocking command waits. With an identity a command has one outcome, and nil is an outcome.
    var mayWait: Bool {
        switch self {
        case .none, .blocking: true
        case .numbered, .named: false
        }
    }
}

/// The requests that are not plain reads or writes.
package enum OtherRequest {
    case session(SessionOperation)
    /// The bytes are the whole command.
    indirect case blocking(LogCommand, LogDetails?, BlockingRequest, isStale: Bool)
    /// The same for a command with keys in other groups too, which is not run.
    indirect case turn(LogCommand, BlockingRequest, TurnRequest)
    /// Waits in the ``LockQueue`` for the command in its bytes, which is not run. See ``KeyReservation``.
    case reserve
    /// Replies with ``Reply/revisions(_:)``.
    indirect case revisions(database: UInt8, keys: [[UInt8]], ReadConsistency)
    /// The bytes are commands. See `PipelineCost`.
    case measure(replyBytes: UInt32)
    case subscribe(Topic, [[UInt8]])
    case unsubscribe(Topic, [[UInt8]])
    indirect case watchChanges(WatchRequest)
    indirect case track(TrackingSettings)
    indirect case export(ExportOptions, ReadConsistency)
    case admin(AdminRequest)
    /// An admin request that is answered as soon as it starts. The bytes are the command's words, for the slow log.
    case batched(AdminRequest)
    /// The same, but the connection's later requests wait until it has its answer.
    case inquiry(SharedInquiry)

    /// True if it may change the replicated state. Such a request needs a leader, so it can wait for the ``PermissionFence``.
    var mayWrite: Bool {
        switch self {
        case .session: true
        case .blocking(let command, _, _, _): command.id.kind != .read
        case .admin(let request): request.mayWrite
        case .turn, .reserve, .revisions, .measure, .subscribe, .unsubscribe, .watchChanges, .track,
            .export, .batched, .inquiry:
            false
        }
    }
}

/// Asks a group to say when it is a blocked client's turn at one of the command's keys.
///
/// The reply is `OK` then, or a null array at the timeout.
package struct TurnRequest {
    package let keyIndexes: [UInt16]
    /// 0 for no timeout.
    package let milliseconds: Int64

    package init(keyIndexes: [UInt16], milliseconds: Int64) {
        self.keyIndexes = keyIndexes
        self.milliseconds = milliseconds
    }
}

/// The arguments of `KV.WATCH`.
package struct WatchRequest {
    /// The point from which a watch starts to report changes.
    package enum Start {
        /// With an initial sync of all keys.
        case beginning
        case now
        case after(ChangePosition, text: String)
    }

    package let database: UInt8
    package var prefix: [UInt8] = []
    package var start = Start.beginning

    package init(database: UInt8, prefix: [UInt8] = [], start: Start = Start.beginning) {
        self.database = database
        self.prefix = prefix
        self.start = start
    }
}

/// The subcommands of `ACL` that read the replicated users.
enum UserQuestion {
    case names, rules
    case user([UInt8])
}

/// A request about the member or the cluster rather than the data. It waits for no read or write.
package enum AdminRequest {
    case time
    /// Replies with `OK`, which shows that the back end has the connection's earlier notices.
    case confirmNotices
    case info(InfoSections, ClientView)
    case stateHash, stateAge
    case role(ClientView)
    case clusterInfo, nodeID
    case listMembers
    /// nil for this member.
    case canStop(MemberID?)
    indirect case relay(RelayedQuestion, to: MemberID)
    indirect case groups(GroupRequest)
    case changeMembers([MembershipChange])
    case transferLeadership(to: MemberID?)
    case skipCommand(CommandPosition)
    case takeSnapshot
    case startScrub, scrubStatus
    case clockStatus, correctClock
    indirect case region(RegionRequest)
    indirect case readSnapshot(LogIndex, offset: Int, count: Int)
    /// A part of a ``BackupDownload``.
    case readBackup(offset: Int, count: Int)
    case getConfig(patterns: [[UInt8]])
    case setConfig([ConfigChange])
    case operations(OperatorRequest)
    case channels(Topic, pattern: [UInt8])
    case subscriberCounts(Topic, [[UInt8]])
    case patternCount
    case refusals(count: Int)
    case resetRefusals
    case clients(ClientRequest)
    /// `CLIENT LIST` for all members. The others parse its words again.
    indirect case clientsOfCluster(ClientSurvey, words: [[UInt8]])
    case unblock(clientID: UInt64, withError: Bool)

    /// See ``OtherRequest/mayWrite``. Skipping a command and transferring leadership must work while reads do not.
    fileprivate var mayWrite: Bool {
        if case .setConfig(let changes) = self {
            return changes.contains { if case .scriptLimits = $0 { true } else { false } }
        }
        if case .changeMembers = self { return true }
        if case .region(.change) = self { return true }
        if case .groups(.change) = self { return true }
        if case .groups(.pause) = self { return true }
        return if case .groups(.repair) = self { true } else { false }
    }

    /// The bytes of the arrays that a client can make long.
    var byteCount: Int {
        if case .getConfig(let words) = self { return words.reduce(0) { $0 + $1.count } }
        if case .subscriberCounts(_, let words) = self { return words.reduce(0) { $0 + $1.count } }
        if case .channels(_, let pattern) = self { return pattern.count }
        return 0
    }

    /// True if `CONFIG GET` asks for a parameter in the log, and so has to catch up first.
    static func readsLoggedConfig(_ patterns: [[UInt8]]) -> Bool {
        patterns.contains { $0.starts(with: "script".utf8) }
    }
}

/// A change by `CONFIG SET` or `CONFIG RESETSTAT`.
package enum ConfigChange {
    case maximumMemory(Int?)
    case evictionPolicy(EvictionPolicy)
    case keyEvents(KeyEvents?)
    /// nil keeps a limit, and 0 restores its default.
    case scriptLimits(steps: Int?, memory: Int?)
    case refusalLogLength(Int)
    case maximumValueBytes(Int)
    case idleSeconds(UInt64)
    case slowMicroseconds(Int64), slowLogLength(Int)
    case latencyMilliseconds(UInt64), tracksLatency(Bool), percentiles([Double])
    /// A parameter of Redis that has no effect, and that only `CONFIG GET` shows; nil restores its default.
    case unused(ConfigParameter, Int?)
    /// Succeeds only if a parameter that cannot change has this value already.
    case keep(ConfigParameter, value: String)
    case resetStatistics

    /// True if the change is complete at once, and no front end acts on it.
    var concernsOnlyBackEnd: Bool {
        switch self {
        case .keyEvents, .refusalLogLength, .slowLogLength, .latencyMilliseconds, .tracksLatency,
            .percentiles, .unused, .keep:
            true
        case .maximumMemory, .evictionPolicy, .scriptLimits, .maximumValueBytes, .idleSeconds,
            .slowMicroseconds, .resetStatistics:
            false
        }
    }
}

/// The parameters that `CONFIG GET` shows, under the names of Redis if it has them.
package enum ConfigParameter: String, CaseIterable {
    case aclLogLength = "acllog-max-len"
    case appendOnly = "appendonly"
    case appendSync = "appendfsync"
    case save, databases
    case maximumClients = "maxclients"
    case maximumMemory = "maxmemory"
    case clientScope = "client-scope"
    case clientMemory = "maxmemory-clients"
    case evictionPolicy = "maxmemory-policy"
    case evictionSamples = "maxmemory-samples"
    case evictionTenacity = "maxmemory-eviction-tenacity"
    case lfuLogFactor = "lfu-log-factor"
    case lfuDecayTime = "lfu-decay-time"
    case residentMemory = "resident-memory"
    case valueCache = "value-cache"
    case scriptSteps = "script-max-steps"
    case scriptMemory = "script-max-memory"
    case keyEvents = "notify-keyspace-events"
    case port
    case maximumValue = "proto-max-bulk-len"
    case timeout
    case clusterEnabled = "cluster-enabled"
    case ioThreads = "io-threads"
    case replicaReadOnly = "replica-read-only"
    case slaveReadOnly = "slave-read-only"
    case slowThreshold = "slowlog-log-slower-than"
    case slowLogLength = "slowlog-max-len"
    case commandLogThreshold = "commandlog-execution-slower-than"
    case commandLogLength = "commandlog-slow-execution-max-len"
    case largeRequestBytes = "commandlog-request-larger-than"
    case largeReplyBytes = "commandlog-reply-larger-than"
    case latencyThreshold = "latency-monitor-threshold"
    case latencyTracking = "latency-tracking"
    case percentiles = "latency-tracking-info-percentiles"
    case hashEntries = "hash-max-listpack-entries"
    case hashValueBytes = "hash-max-listpack-value"
    case sortedSetEntries = "zset-max-listpack-entries"
    case sortedSetValueBytes = "zset-max-listpack-value"
    case integerSetEntries = "set-max-intset-entries"

    /// The parameters that match one of the patterns.
    static func matching(_ patterns: [[UInt8]]) -> [ConfigParameter] {
        if patterns.count == 1, patterns[0].count <= 64,
            let named = ConfigParameter(rawValue: String(decoding: patterns[0], as: UTF8.self))
        {
            return [named]
        }
        return allCases.filter { parameter in
            patterns.contains { GlobPattern.matches(parameter.rawValue, $0) }
        }
    }
}
