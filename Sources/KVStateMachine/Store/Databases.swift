// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The keyspaces of a store: the databases of clients, and the keys that an incoming slot move has staged.
///
/// Database 0 is stored inline, and the others are created by their first write. So they cost database 0 nothing.
struct Databases: ~Copyable {
    private final class Box {
        var keyspace: Keyspace

        init(_ keyspace: consuming Keyspace) { self.keyspace = keyspace }
    }

    var first: Keyspace
    /// The keyspaces other than database 0, indexed by position. Element 0 is always nil.
    private var others: [Box?] = []
    /// An empty keyspace that reads use in place of one that has not been created.
    private var vacant: Box
    /// The keys of flushed databases, until they are freed. They are not part of the state.
    var flushed: [RemovedShards] = []
    /// The size of the keys that a ``Workspace`` has copied.
    var duplicateBytes: Int = 0

    /// The position of the staged keys, which follows those of the databases. Nothing expires there.
    static var staging: UInt8 { UInt8(KVStore.databaseCount) }
    /// The number of the staged keys in snapshots and in the state hash.
    static var stagingNumber: UInt8 { 1 }
    /// The position of the copies that a ``Workspace`` has of database 0. Those of the other databases follow. They are all
    /// empty between commands.
    static var workspace: UInt8 { staging + 1 }

    /// The maximum size of a database that a flush frees immediately. A larger one is freed in the background.
    private static var bytesFreedAtOnce: Int { 256 << 10 }

    init(first: consuming Keyspace = Keyspace()) {
        vacant = Box(Keyspace(0, beside: first))
        self.first = first
    }

    // MARK: Access

    /// The positions of all keyspaces that may have keys.
    var positions: Range<UInt8> { 0..<UInt8(max(1, others.count)) }

    /// The positions of the keyspaces that clients can use. Keys expire only in these.
    @inline(__always)
    var visible: Range<UInt8> { 0..<min(Self.staging, UInt8(max(1, others.count))) }

    /// Whether the keyspace at a position was ever changed.
    func exists(_ position: UInt8) -> Bool { position == 0 || box(at: position) != nil }

    private func box(at position: UInt8) -> Box? {
        position < others.count ? others[Int(position)] : nil
    }

    /// Calls `body` to read a keyspace.
    @inline(__always)
    func read<Result>(_ position: UInt8, _ body: (borrowing Keyspace) -> Result) -> Result {
        if position == 0 { return body(first) }
        let other: Box = box(at: position) ?? vacant
        return body(other.keyspace)
    }

    /// Calls `body` to change a keyspace.
    @inline(__always)
    mutating func change<Result, Failure>(
        _ position: UInt8, _ body: (inout Keyspace) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        if position == 0 { return try body(&first) }
        let other: Box = box(at: position) ?? create(at: position)
        return try body(&other.keyspace)
    }

    private mutating func create(at position: UInt8) -> Box {
        let isStaging: Bool = position == Self.staging
        let box: Box = Box(
            Keyspace(
                isStaging ? Self.stagingNumber : position, beside: first,
                isVisible: position < Self.staging))
        if position >= Self.workspace {
            unsafe box.keyspace.news.isWatched = true
            box.keyspace.news.hasEventListeners = { true }
        }
        while others.count <= position { others.append(nil) }
        others[Int(position)] = box
        return box
    }

    /// Adds up a figure of all keyspaces, including the staged keys.
    @inline(__always)
    func sum<Number: FixedWidthInteger>(_ figure: (borrowing Keyspace) -> Number) -> Number {
        var sum: Number = figure(first)
        for case let other? in others { sum &+= figure(other.keyspace) }
        return sum
    }

    /// The size of the keys, as counted against the limit on data.
    var datasetBytes: Int { sum { $0.shards.datasetBytes } - duplicateBytes }

    /// The number and the size of the keys that clients can see.
    var visibleData: KVStore.Statistics {
        var sum: KVStore.Statistics = KVStore.Statistics()
        for number in visible where exists(number) {
            let its: KVStore.Statistics = read(number) { $0.statistics }
            sum.keys += its.keys
            sum.keysWithDeadline += its.keysWithDeadline
            sum.payloadBytes += its.payloadBytes
        }
        return sum
    }

    // MARK: Expiry

    /// Purges at most ``KVStore/purgeBound`` keys and as many hash fields of each database.
    mutating func purge() {
        var hasDueFields: Bool = false
        for number in visible where expires(number) {
            change(number) { keyspace in
                keyspace.purgeKeys(atMost: KVStore.purgeBound)
                if keyspace.shards.expiringHashes.hasDue(at: keyspace.now) { hasDueFields = true }
            }
        }
        guard hasDueFields else { return }
        // The hashes need a higher revision than any that a client has seen. The store is not told the index of an entry
        // without commands, but that index is at least the next one.
        first.clock.index = first.clock.index.next
        for number in visible where expires(number) { change(number) { FieldPurge.purge(&$0) } }
    }

    /// The keys of a frozen database stay as they are, so that its copy can be compared with them.
    @inline(__always)
    private func expires(_ number: UInt8) -> Bool {
        number == 0 || exists(number) && first.sharding?.frozenDatabase != number
    }

    var nextDeadline: ClusterTime? {
        var next: ClusterTime? = first.nextDeadline
        for number in visible.dropFirst() where expires(number) {
            if let its = box(at: number)?.keyspace.nextDeadline { next = min(next ?? its, its) }
        }
        return next
    }

    // MARK: Whole databases

    /// Removes all keys of a keyspace.
    /// - Complexity: O(1). Many keys are freed later, by the ``Reclaimer``.
    mutating func flush(_ position: UInt8) {
        let held: KVStore.Statistics = read(position) { $0.statistics }
        guard held.keys > 0 else { return }
        let removed: RemovedShards = RemovedShards(first.makeShards())
        changeLayout { $0.noteFlush(of: position, removed) }
        change(position) { keyspace in
            keyspace.hook.willReplaceKeys(of: keyspace)
            keyspace.exchangeKeys(with: &removed.shards)
            keyspace.hook.didReplaceKeys(of: keyspace)
        }
        // A few keys are freed at once. Otherwise the backlog could grow faster than it is freed.
        if held.allocatedBytes > Self.bytesFreedAtOnce || removed.isNeeded
            || !removed.shards.removedNodes.isEmpty
        {
            // Force a pause, during which the earlier flushes are freed.
            if !flushed.isEmpty { first.lookups.handledBytes &+= held.allocatedBytes }
            flushed.append(removed)
        }
    }

    /// Exchanges the keys of two databases.
    mutating func swap(_ one: UInt8, _ other: UInt8) {
        guard one != other else { return }
        changeLayout { $0.noteSwap(one, other) }
        for number in [one, other] { change(number) { $0.hook.willReplaceKeys(of: $0) } }
        let higher: Box = box(at: max(one, other)) ?? create(at: max(one, other))
        change(min(one, other)) { $0.exchangeKeys(withThoseOf: &higher.keyspace) }
        for number in [one, other] {
            change(number) { keyspace in
                if number < Self.staging { keyspace.noteSwap(at: keyspace.clock.index) }
                keyspace.hook.didReplaceKeys(of: keyspace)
            }
        }
    }

    /// Makes the staged keys those of a database that has arrived.
    /// - Complexity: O(1).
    mutating func adoptStagedKeys(as number: UInt8) {
        flush(number)
        var shards: Shards = first.makeShards()
        change(Self.staging) { $0.exchangeKeys(with: &shards) }
        change(number) { keyspace in
            keyspace.hook.willReplaceKeys(of: keyspace)
            keyspace.exchangeKeys(with: &shards)
            keyspace.hook.didReplaceKeys(of: keyspace)
        }
        // A snapshot in progress may still need the old shards.
        change(Self.staging) { $0.exchangeKeys(with: &shards) }
    }

    /// Gives every keyspace an empty ``SlotIndex``.
    mutating func startSharding(_ state: ShardState) {
        for position in positions where exists(position) {
            change(position) { $0.startSharding(position < Self.staging ? state : nil) }
        }
    }

    /// Records a flush or a swap that may have to be undone.
    private func changeLayout(_ body: (inout DatabaseLayout) -> Void) {
        guard first.hook.isUndoable else { return }
        var layout: DatabaseLayout = first.hook.undo.layout.take() ?? DatabaseLayout(of: self)
        body(&layout)
        first.hook.undo.layout = layout
    }

    /// Replaces the secret of a store that has no keys.
    mutating func replaceSecret(by secret: PlaceSecret) {
        others = []
        first.replaceSecret(by: secret)
        vacant = Box(Keyspace(0, beside: first))
    }
}
