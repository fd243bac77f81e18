// SPDX-License-Identifier: Apache-2.0

public import Raft

/// What kvd replicates: keys and values, and when keys expire.
///
/// ```swift
/// var store = KVStore()
/// _ = store.apply(try KVCommand("SET", "greeting", "hello"), ApplyContext(index: …, term: …, now: …))
/// store.answer(try KVCommand("GET", "greeting"))   // .bytes of "hello"
/// ```
///
/// Each database has sixteen shards, routed by FNV-1a. A shard is a table in the order of a keyed hash, and a heap of
/// deadlines. Shards keep the steps small in which tables grow. They are not units of locking: the store has one owner.
///
/// **Time** is that of the log. A key whose deadline is not after the cluster time does not exist,
/// for any command or query, whether or not it has been purged. Every call of ``advance(to:)``
/// purges at most ``purgeBound`` keys, in the order of (deadline, key); while more are due,
/// ``nextDeadline`` is now. What is purged when is thus a function of the log alone. The same holds
/// for the fields of hashes.
///
/// **Equality.** Members that have applied the same entries have the same ``stateHash`` and write
/// the same snapshot, whether they got their state from the log or from a snapshot.
public struct KVStore: StateMachine, ~Copyable {
    /// What clients ask for.
    public typealias Command = KVCommand
    /// What they get back.
    public typealias Output = KVReply
    /// A store needs nothing from its process.
    public typealias Environment = Void

    var databases: Databases
    /// What is added to log indexes, so that revisions are above those of the keys that have arrived from other groups,
    /// or from the cluster that this one has followed.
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
    /// Checked after every command. Looking at the work itself would copy it.
    private(set) var hasUnfinished: Bool = false
    /// The snapshot that is being written, or that was given up and has yet to be cleared.
    var snapshot: IncrementalSnapshot?
    var reclaimer: Reclaimer = Reclaimer()
    /// The memory that the replies of logged reads may take.
    package let answerRoom: AnswerRoom = AnswerRoom()
    /// The values that are being sent to clients.
    package let loans: Loans
    /// The counters of reads.
    package let lookups: Lookups
    /// What the last entry has for this member's clients.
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

    /// Has places in tables depend on the secret from now on, unless an older program is among the members.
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

    /// Lets time pass and purges what has expired, at most ``purgeBound`` keys and as many hash fields of each database.
    ///
    /// The order is that of (deadline, key), so that a bound that is reached leaves the same keys on every member.
    /// - Complexity: O(p log n) for p purged of n keys with a deadline.
    public mutating func advance(to now: ClusterTime) {
        clock.time = max(clock.time, clock.storeTime(at: now))
        databases.purge()
        sharding?.transactions.chains.removeExpired(at: self.now)
    }

    /// When the next key or hash field expires; now, if more were due than one call purges.
    public var nextDeadline: ClusterTime? { databases.nextDeadline.map { clock.logTime(at: $0) } }
}
