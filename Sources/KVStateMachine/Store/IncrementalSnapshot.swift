// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A snapshot that is written in slices, while commands go on changing the state.
struct IncrementalSnapshot {
    /// The encoded bytes that precede the keys of each database, and then the trailer. Each is emptied once written.
    private var outline: [[UInt8]]
    /// The index of the current section in `outline`. Each set of shards stores its own section in ``Shards/place``.
    private var section: Int = 0
    private var shard: Int = 0
    private var cursor: Shard.CapturePlace = Shard.CapturePlace()
    /// True if the snapshot was abandoned. The entries that predate it must still be visited before the next one
    /// begins.
    private(set) var isGivenUp: Bool = false

    /// Freezes the state.
    init(of store: inout KVStore) {
        let positions: [UInt8] = SnapshotCodec.positions(in: store.databases)
        for (section, position) in positions.enumerated() {
            store.databases.change(position) { keyspace in
                keyspace.withStorage { shards in
                    for shard in shards.indices { shards[shard].beginCapture() }
                    shards.place = section
                }
            }
        }
        outline = SnapshotCodec.outline(of: store, positions)
    }

    var isDone: Bool { section == outline.count - 1 }

    /// - Returns: Whether that was the last slice.
    mutating func write(_ steps: Int, from databases: inout Databases, to writer: inout ByteWriter)
        -> Bool
    {
        var left: Int = steps
        while true {
            writer.write(raw: exchange(&outline[section], with: []))
            if isDone { return true }
            let isPassed: Bool? = Self.withShards(of: section, in: &databases) {
                pass(&$0, &left, to: &writer)
            }
            guard isPassed ?? true else { return false }
            (section, shard, cursor) = (section + 1, 0, Shard.CapturePlace())
        }
    }

    /// - Returns: True if all keys of the database have been visited; false if the steps ran out first.
    private mutating func pass(
        _ shards: inout Shards, _ steps: inout Int, to writer: inout ByteWriter
    ) -> Bool {
        while shard < Shards.count {
            guard shards[shard].passOlder(&cursor, &steps, to: &writer) else { return false }
            (shard, cursor) = (shard + 1, Shard.CapturePlace())
        }
        shards.place = nil
        return true
    }

    mutating func giveUp(in databases: inout Databases) {
        for section in section..<outline.count - 1 {
            Self.withShards(of: section, in: &databases) { shards in
                for shard in shards.indices { shards[shard].isCaptured = false }
            }
        }
        isGivenUp = true
    }

    /// Visits the remaining entries of an abandoned snapshot, so that the next snapshot can begin.
    /// - Returns: True if no entry is left.
    mutating func clear(_ steps: Int, in databases: inout Databases) -> Bool {
        var discarded: ByteWriter = ByteWriter()
        return write(steps, from: &databases, to: &discarded)
    }

    /// Calls `body` with the keys of a section, which may have been swapped or flushed since.
    /// - Returns: nil if they are being freed.
    @discardableResult
    private static func withShards<Result>(
        of section: Int, in databases: inout Databases, _ body: (inout Shards) -> Result
    ) -> Result? {
        for position in databases.positions
        where databases.read(position, { $0.shards.place }) == section {
            return databases.change(position) { $0.withStorage(body) }
        }
        for removed in databases.flushed
        where removed.shards.place == section && removed.isNeeded {
            return body(&removed.shards)
        }
        return nil
    }

    /// True if the memory that is retained only for the snapshot, multiplied by `factor`, exceeds the limit.
    static func exceedsLimit(times factor: Int, in store: borrowing KVStore) -> Bool {
        var bytes: Int = store.databases.sum { $0.shards.captureBytes(isRemoved: false) }
        for removed in store.databases.flushed {
            bytes += removed.shards.captureBytes(isRemoved: true)
        }
        bytes *= factor
        guard let cache = store.allocator.cache else {
            // A larger data set takes longer to write, so more of it changes in the meantime.
            return bytes > KVStore.assuredCaptureBytes && bytes > store.datasetBytes / 4
        }
        return bytes > max(4 << 20, cache.files.budget.bytes / 8)
    }
}

extension KVStore {
    /// How much memory may be kept only for a snapshot, however little data there is: 48 MiB.
    package static let assuredCaptureBytes = 48 << 20

    /// Freezes the state for a snapshot that is written in slices while commands continue to run.
    ///
    /// Call it while ``canBeginCapture`` is true. Otherwise it first clears the abandoned snapshot, without a pause.
    /// - Complexity: O(databases).
    public mutating func beginCapture() -> Bool {
        while snapshot?.isGivenUp == true {
            if snapshot?.clear(1 << 20, in: &databases) == true { snapshot = nil }
        }
        precondition(snapshot == nil, "a snapshot is under way")
        snapshot = IncrementalSnapshot(of: &self)
        return true
    }

    /// Writes the next part of the state as it was at ``beginCapture()``.
    /// - Parameter steps: The approximate number of keys to write. A long value counts as several, and is written in
    ///   parts.
    /// - Returns: `overrun` if the memory that is retained only for the snapshot exceeds both 48 MiB and a quarter of
    ///   the data size. That memory holds the values that were replaced and the databases that were flushed since the
    ///   snapshot began.
    public mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress
    {
        if IncrementalSnapshot.exceedsLimit(times: 1, in: self) { return .overrun }
        guard steps > 0 else { return .more }
        guard let isDone = snapshot?.write(steps, from: &databases, to: &writer) else {
            preconditionFailure("no snapshot was begun")
        }
        return isDone ? .done : .more
    }

    /// True if the snapshot retains more than half of the memory at which it overruns.
    public var isCaptureUrgent: Bool { IncrementalSnapshot.exceedsLimit(times: 2, in: self) }

    /// Ends the snapshot. If it is incomplete, later calls of ``proceed(_:)`` clean up after it.
    /// - Complexity: O(databases).
    public mutating func endCapture() {
        if snapshot?.isDone == false { snapshot?.giveUp(in: &databases) } else { snapshot = nil }
    }

    /// True unless an abandoned snapshot is still being cleared. Deferred frees never delay a snapshot.
    public var canBeginCapture: Bool { snapshot?.isGivenUp != true }

    /// Whether there is memory to free or to return to the system, an abandoned snapshot to clear, or an index to build.
    public var hasLeftovers: Bool {
        reclaimer.hasWork(in: databases, snapshot)
            || search.mayHaveWork && BackgroundIndexing.hasWork(in: self)
    }

    /// The approximate size of the deferred frees in bytes.
    package var deferredBytes: Int { Reclaimer.backlog(in: databases) }
}
