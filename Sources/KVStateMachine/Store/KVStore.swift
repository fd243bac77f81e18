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
/// Sixteen shards, routed by FNV-1a, each a table in the order of a keyed hash and a heap of deadlines. They keep
/// the steps small in which tables grow; they are no units of locking: the store has one owner and
/// no lock.
///
/// **Time** is that of the log. A key whose deadline is not after the cluster time does not exist,
/// for any command or query, whether or not it has been purged. Every call of ``advance(to:)``
/// purges at most ``purgeBound`` keys, in the order of (deadline, key); while more are due,
/// ``nextDeadline`` is now. What is purged when is thus a function of the log alone. The same holds
/// for the fields of hashes.
///
/// **Equality.** Members that have applied the same entries have the same ``stateHash`` and write
/// the same bytes for a capture, whatever way they came there: by the log or by a snapshot.
public struct KVStore: StateMachine, ~Copyable {
    /// What clients ask for.
    public typealias Command = KVCommand
    /// What they get back.
    public typealias Output = KVReply
    /// A store needs nothing from its process.
    public typealias Environment = Void

    /// The time of the newest entry that was applied.
    public internal(set) var clusterTime = ClusterTime.zero
    /// The newest entry with a command that was applied, plus one for each later entry that has purged fields.
    ///
    /// It includes ``revisionOffset``.
    var index = LogIndex.zero
    /// What is added to log indexes, so that revisions are above those of the keys that have arrived from other groups.
    var revisionOffset: UInt64 = 0
    /// nil unless the store is part of a sharded cluster. Only database 0 has it.
    var sharding: ShardState?
    /// What decides where keys stand in their shards.
    private(set) var secret = PlaceSecret.none
    var shards: Shards
    /// The memory of the entries and collections of all databases.
    let allocator: SlabAllocator
    /// Which database it is.
    let number: UInt8
    /// The databases other than this one, by number, as far as they were ever changed.
    var databases: [Database?] = []
    /// What is read in place of one that was never changed; nil in databases themselves.
    private(set) var vacant: Database?
    /// The newest entry that has given the store another database's keys.
    var swappedAt = LogIndex.zero
    var expiredHere = 0
    var expiredFieldsHere: Int = 0
    /// A command of which a part is carried out.
    var begun: BegunCommand?
    /// What the last command has left to do, until somebody takes it who sees to that.
    var unfinished: (any LongWork)? { didSet { hasUnfinished = unfinished != nil } }
    /// Asked after every command; to look at the work itself would take a copy of it.
    private(set) var hasUnfinished = false
    /// A capture of which a part is written, or that was given up and has left something to do.
    var captureInParts: CaptureInParts?
    /// What was removed at once and takes its time to be freed; no part of the state.
    var remains: [RemovedShards] = []
    var freeingPace = FreeingPace()
    /// The compaction pass that is under way. It is not part of the state.
    var compaction: Compaction?
    /// The scripts that clients may name; those of database 0 are for all.
    var scripts = ScriptCache()
    /// The functions that clients may call; those of database 0 are for all.
    var libraries = FunctionLibraries()
    /// Who may use the store, and what for; those of database 0 are all.
    package internal(set) var users = UserTable.empty
    /// How many bytes of data there may be; 0 for any number. That of database 0 is for all.
    package internal(set) var dataLimit = 0
    /// Each member's own limit. From machine version 9 on, ``dataLimit`` is the smallest of them.
    package internal(set) var memberLimits = MemberLimits()
    let sortLimit: SortLimit
    /// How far beyond it commands are still begun: a transaction or a script that was let in is to come to its end. The same on
    /// all members, for ever; tests have less.
    var dataMargin = 64 << 20
    /// What runs scripts, since there was one.
    var scriptMachine: ScriptMachine?
    /// Steps that the scripts of the transaction in hand have taken: together they may take no more than one alone.
    var scriptSteps: Int?
    /// The machine version in force at the newest entry with a command.
    var version = MachineVersion.first
    /// What was looked up to be read.
    package let lookups: Lookups
    /// What the answers of reads in the log may take.
    package let answerRoom: AnswerRoom
    /// Values that are being sent to clients.
    package let loans: Loans
    /// What the last entry has for this member's clients.
    package let news: News

    /// The most keys that one entry purges.
    public static let purgeBound = 1024

    /// Creates an empty store.
    public init(_: Void = ()) {
        number = 0
        allocator = SlabAllocator()
        shards = Shards(.none, in: allocator)
        lookups = Lookups()
        answerRoom = AnswerRoom()
        sortLimit = SortLimit()
        loans = Loans(allocator)
        news = News()
        vacant = Database(KVStore(beside: self))
    }

    /// Creates a database that belongs to a store.
    init(beside store: borrowing KVStore, number: UInt8 = 0) {
        self.number = number
        secret = store.secret
        allocator = store.allocator
        shards = Shards(store.secret, in: allocator)
        lookups = store.lookups
        answerRoom = store.answerRoom
        sortLimit = store.sortLimit
        loans = store.loans
        news = store.news
        clusterTime = store.clusterTime
        index = store.index
        if store.sharding != nil { shards.startSlotIndex() }
    }

    /// The machine version that knows secrets.
    package static let secretVersion: MachineVersion = 4

    /// Has places in tables depend on the secret from now on, unless an older program is among the members.
    public mutating func take(secret: UInt64, in version: MachineVersion) {
        if version >= Self.secretVersion { keep(PlaceSecret(secret)) }
    }

    /// Has a store that is empty place its keys by a secret.
    mutating func keep(_ secret: PlaceSecret) {
        precondition(index == .zero && databases.isEmpty, "a secret after entry \(index)")
        replaceSecret(by: secret)
    }

    /// The same for a store that has applied commands, none of which has left a key.
    mutating func replaceSecret(by secret: PlaceSecret) {
        databases = []
        scriptMachine = nil
        self.secret = secret
        shards = Shards(secret, in: allocator)
        vacant = Database(KVStore(beside: self))
    }

    /// The milliseconds of the cluster time.
    @inline(__always)
    var now: Int64 { clusterTime.milliseconds }

    /// What marks the keys that are changed now.
    @inline(__always)
    var revision: UInt32 { UInt32(truncatingIfNeeded: index.rawValue) }
}
