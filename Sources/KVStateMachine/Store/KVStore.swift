// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The state machine that kvd replicates: keys, their values and their TTLs.
///
/// ```swift
/// var store = KVStore()
/// _ = store.apply(try KVCommand("SET", "greeting", "hello"), ApplyContext(index: …, term: …, now: …))
/// store.answer(try KVCommand("GET", "greeting"))   // .bytes of "hello"
/// ```
///
/// Each database has sixteen shards, chosen by FNV-1a. A shard is a table that is ordered by a keyed hash, and a heap
/// of expiry times. Shards keep each resize of a table small. They are not units of locking: the store has one owner.
///
/// **Time** comes from the log. A key whose expiry time is at or before the cluster time does not exist for any command
/// or query, whether or not it has been purged. Each call of ``advance(to:)`` purges at most ``purgeBound`` keys, in
/// (deadline, key) order. While more expired keys remain, ``nextDeadline`` is the current time. So the log alone
/// determines which keys are purged when. The same holds for hash fields.
///
/// **Equality.** Members that have applied the same entries have the same ``stateHash`` and write
/// the same snapshot, whether they got their state from the log or from a snapshot.
public struct KVStore: StateMachine, ~Copyable {
    /// A client's command.
    public typealias Command = KVCommand
    /// The reply to a command.
    public typealias Output = KVReply
    /// A store needs nothing from its process.
    public typealias Environment = Void

    var databases: Databases
    /// An offset that is added to log indexes to form revisions.
    ///
    /// It keeps new revisions above those of the keys that came from other groups, or from a cluster that this one
    /// followed.
    var revisionOffset: UInt64 = 0
    var scripting: ScriptEngine
    /// The ACL users.
    package internal(set) var users: UserTable = .empty
    var limits: DataLimits = DataLimits()
    var region: RegionState = RegionState()
    package internal(set) var subscribers: SubscriberTable = SubscriberTable()
    let search: SearchIndexes = SearchIndexes()

    // The rest is not part of the state.

    /// The command that has paused.
    var begun: BegunCommand?
    /// What the last command has left to do in slices, until its caller takes it.
    var unfinished: (any StoreWork)? { didSet { hasUnfinished = unfinished != nil } }
    /// True if `unfinished` is set. Every command checks this flag, because reading `unfinished` would copy it.
    private(set) var hasUnfinished: Bool = false
    /// The snapshot that is being written, or that was abandoned and has yet to be cleared.
    var snapshot: IncrementalSnapshot?
    var reclaimer: Reclaimer = Reclaimer()
    /// The memory that the replies of logged reads may take.
    package let answerRoom: AnswerRoom = AnswerRoom()
    /// The values that are being sent to clients.
    package let loans: Loans
    /// The counters of reads.
    package let lookups: Lookups
    /// The changes and messages that the last entry has produced for this member's clients.
    package let news: News

    /// How many databases there are.
    public static let databaseCount = 16
    /// The most keys that one entry purges.
    public static let purgeBound = 1024

    /// The machine versions that this program can run.
    public static var machineVersions: ClosedRange<MachineVersion> {
        StoreFeature.supportedVersions
    }

    /// Long commands pause by themselves.
    public static var applyScheduling: ApplyScheduling { .stepped }

    /// Creates an empty store.
    public init(_: Void = ()) { self.init(databases: Databases()) }

    init(databases: consuming Databases) {
        scripting = ScriptEngine(beside: databases.first)
        loans = Loans(databases.first.allocator)
        lookups = databases.first.lookups
        news = databases.first.news
        self.databases = databases
    }

    /// Adopts the secret that determines the positions of keys in the hash tables, unless the machine version predates
    /// it.
    public mutating func take(secret: UInt64, in version: MachineVersion) {
        guard Semantics(version).has(.secretPlacement) else { return }
        precondition(
            index == .zero && databases.positions.count == 1, "a secret after entry \(index)")
        replaceSecret(by: PlaceSecret(secret))
    }

    /// Replaces the secret of a store that has no keys.
    mutating func replaceSecret(by secret: PlaceSecret) {
        databases.replaceSecret(by: secret)
        scripting.replaceSecret(by: secret)
    }

    /// The time of the newest entry that was applied.
    public var clusterTime: ClusterTime { clock.logTime(at: clock.time) }

    @inline(__always) var clock: LogClock { databases.first.clock }
    @inline(__always) var now: Int64 { databases.first.now }
    @inline(__always) var index: LogIndex { databases.first.clock.index }
    @inline(__always) var version: MachineVersion { databases.first.clock.version }
    @inline(__always) var semantics: Semantics { databases.first.semantics }
    @inline(__always) var allocator: SlabAllocator { databases.first.allocator }
    /// nil unless the store is part of a sharded cluster.
    @inline(__always) var sharding: ShardState? { databases.first.sharding }

    /// Advances the clock, and purges at most ``purgeBound`` expired keys and as many hash fields of each database.
    ///
    /// Keys are purged in (deadline, key) order, so every member purges the same keys when the bound is reached.
    /// - Complexity: O(p log n) for p purged of n keys with a deadline.
    public mutating func advance(to now: ClusterTime) {
        clock.time = max(clock.time, clock.storeTime(at: now))
        databases.purge()
        sharding?.transactions.chains.removeExpired(at: self.now)
    }

    /// The time at which the next key or hash field expires; the current time if expired ones remain to be purged.
    public var nextDeadline: ClusterTime? { databases.nextDeadline.map { clock.logTime(at: $0) } }
}
