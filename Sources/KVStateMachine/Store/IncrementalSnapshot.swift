// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A snapshot that is written in slices, while commands go on changing the state.
struct IncrementalSnapshot {
    /// The bytes before the keys of each database, and last those at the end; empty once written.
    private var outline: [[UInt8]]
    /// The index of the next of them. The shards know which one they belong to (``Shards/place``).
    private var section: Int = 0
    private var shard: Int = 0
    private var cursor: Shard.CapturePlace = Shard.CapturePlace()
    /// True if nothing more is to be written. The entries that are older than the snapshot still have to be passed.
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

    /// - Returns: Whether there were enough steps for all keys of the database.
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

    /// Passes the entries that are older than a snapshot that was given up, so that the next one can begin.
    /// - Returns: Whether none is left.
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

    /// Whether a multiple of the memory that is kept only for the snapshot exceeds the limit.
    static func exceedsLimit(times factor: Int, in store: borrowing KVStore) -> Bool {
        var bytes: Int = store.databases.sum { $0.shards.captureBytes(isRemoved: false) }
        for removed in store.databases.flushed {
            bytes += removed.shards.captureBytes(isRemoved: true)
        }
        bytes *= factor
        guard let cache = store.allocator.cache else {
            // The more there is to write, the more changes meanwhile.
            return bytes > KVStore.assuredCaptureBytes && bytes > store.datasetBytes / 4
        }
        return bytes > max(4 << 20, cache.files.budget.bytes / 8)
    }
}

extension KVStore {
    /// How much memory may be kept only for a snapshot, however little data there is: 48 MiB.
    package static let assuredCaptureBytes = 48 << 20

    /// Freezes the state to be written in parts, while commands go on changing it.
    ///
    /// Call it while ``canBeginCapture`` is true. Otherwise it first clears the snapshot that was given up, without a pause.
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
    /// - Parameter steps: About how many keys, fewer if they are long: a long value is written in parts.
    /// - Returns: `overrun` if more than 48 MiB, and more than a quarter of what the data takes, are kept only for the
    ///   snapshot: values that have been replaced since, and databases that were flushed.
    public mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress
    {
        if IncrementalSnapshot.exceedsLimit(times: 1, in: self) { return .overrun }
        guard steps > 0 else { return .more }
        guard let isDone = snapshot?.write(steps, from: &databases, to: &writer) else {
            preconditionFailure("no snapshot was begun")
        }
        return isDone ? .done : .more
    }

    /// Whether the snapshot keeps more than half of the memory that would overrun it.
    public var isCaptureUrgent: Bool { IncrementalSnapshot.exceedsLimit(times: 2, in: self) }

    /// Ends the snapshot. If it is not complete, ``proceed(_:)`` clears what it leaves over.
    /// - Complexity: O(databases).
    public mutating func endCapture() {
        if snapshot?.isDone == false { snapshot?.giveUp(in: &databases) } else { snapshot = nil }
    }

    /// True unless a snapshot that was given up is still being cleared. Deferred frees never delay a snapshot.
    public var canBeginCapture: Bool { snapshot?.isGivenUp != true }

    /// Whether there is memory to free or to return to the system, an abandoned snapshot to clear, or an index to build.
    public var hasLeftovers: Bool {
        reclaimer.hasWork(in: databases, snapshot)
            || search.mayHaveWork && BackgroundIndexing.hasWork(in: self)
    }

    /// About how many bytes were removed and can be freed, but are not yet.
    package var deferredBytes: Int { Reclaimer.backlog(in: databases) }
}
