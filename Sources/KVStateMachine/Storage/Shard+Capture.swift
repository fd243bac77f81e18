// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Copy-on-write snapshots of a shard. An entry that predates the snapshot is never changed in place. A write replaces
// it with a new entry, and the old one is kept until the snapshot has written it.
extension Shard {
    /// The snapshot's cursor in a shard. All entries before its key, in (place, key) order, have been visited.
    struct CapturePlace {
        private var place = KeyPlace(rawValue: 0)
        private var key: [UInt8] = []
        /// The number of bytes already written of the value at the cursor.
        fileprivate var written = 0

        fileprivate mutating func move(to entry: Entry, at place: KeyPlace) {
            self.place = place
            key.removeAll(keepingCapacity: true)
            unsafe key.append(contentsOf: entry.key.buffer)
        }

        fileprivate func withKey<Result>(_ body: (KeyPlace, ByteView) -> Result) -> Result {
            unsafe key.withUnsafeBytes { unsafe body(place, ByteView($0)) }
        }
    }

    /// Starts a snapshot of the current entries. No entry of an earlier snapshot may remain unvisited.
    mutating func beginCapture() {
        precondition(olderCount == 0, "\(olderCount) entries are older than the last capture")
        epoch.flip()
        olderCount = table.count
        isCaptured = true
        keptNodeBytes = 0
    }

    /// Frees an entry that was removed from the table, or keeps it if the snapshot has yet to write it.
    mutating func release(_ entry: Entry, _ hash: KeyHash) {
        guard entry.epoch != epoch else { return entry.free(into: removedNodes, allocator) }
        guard isCaptured else {
            olderCount -= 1
            return entry.free(into: removedNodes, allocator)
        }
        // The nodes of a shared tree are still in use by the key. They are counted later, when a write copies them.
        if let tree = entry.tree, !tree.isShared { keptNodeBytes += tree.byteCount }
        if kept == nil { kept = KeyTable(table.secret) }
        kept?.moveSome()
        kept?.insert(entry, hash: hash)
        keptBytes += entry.memoryBytes
    }

    /// Writes the entries that predate the snapshot, in (place, key) order.
    ///
    /// If the snapshot was abandoned, it visits them without writing.
    /// - Parameters:
    ///   - place: The cursor, which is advanced.
    ///   - steps: The approximate budget. On return, it holds the unused steps.
    /// - Returns: True if no such entry is left.
    mutating func passOlder(
        _ place: inout CapturePlace, _ steps: inout Int, to writer: inout ByteWriter
    ) -> Bool {
        while olderCount > 0 {
            let next = place.withKey { kept?.first(notBefore: $0, $1) }
            guard passTable(&place, before: next, &steps, to: &writer) else { return false }
            guard let next else { break }
            let isWritten = write(next.entry, &place, &steps, to: &writer)
            place.move(to: next.entry, at: next.place)
            guard isWritten else { return false }
            steps -= next.entry.memoryBytes / Self.bytesFreedPerStep
            freeKept(next.entry, at: next.place)
        }
        precondition(olderCount == 0, "\(olderCount) entries are neither in the table nor kept")
        isCaptured = false
        kept = nil
        keptNodeBytes = 0
        return true
    }

    /// Visits the entries in the table that precede the next kept entry, or all of them if `kept` is nil.
    /// - Returns: False if the steps ran out first.
    private mutating func passTable(
        _ place: inout CapturePlace, before kept: (place: KeyPlace, entry: Entry)?,
        _ steps: inout Int, to writer: inout ByteWriter
    ) -> Bool {
        var passed = 0
        var isDone = true
        let start = place.withKey { table.start(notBefore: $0, $1) }
        table.visit(from: start) { its, entry in
            if let kept, kept.place < its || kept.place == its && !(entry.key < kept.entry.key) {
                return false
            }
            if entry.epoch == epoch {
                isDone = steps > 0
                steps -= 1
            } else {
                isDone = write(entry, &place, &steps, to: &writer)
                if isDone {
                    entry.epoch = epoch
                    passed += 1
                }
            }
            if !isDone { place.move(to: entry, at: its) }
            return isDone
        }
        olderCount -= passed
        return isDone
    }

    /// Writes an entry, or as much of it as the steps allow.
    /// - Returns: True if the entry is completely written.
    private func write(
        _ entry: Entry, _ place: inout CapturePlace, _ steps: inout Int, to writer: inout ByteWriter
    ) -> Bool {
        guard steps > 0 else { return false }
        steps -= 1
        guard isCaptured else { return true }
        if let cache = allocator.cache, let manifest = cache.files.manifest {
            return ManifestEntry.write(entry, from: &place.written, &steps, manifest, to: &writer)
        }
        let bytesPerStep = CommandCall.bytesPerStep
        let length = entry.contentBytes
        let count = min(length - place.written, (min(steps, 1 << 20) + 1) * bytesPerStep)
        entry.write(place.written..<place.written + count, to: &writer)
        steps -= count / bytesPerStep
        place.written += count
        guard place.written == length else { return false }
        place.written = 0
        return true
    }

    private mutating func freeKept(_ entry: Entry, at place: KeyPlace) {
        kept?.moveSome()
        guard let position = kept?.find(entry.key, at: place) else {
            preconditionFailure("a kept entry at \(place) cannot be found")
        }
        kept?.remove(at: position, shrinks: false)
        keptBytes -= entry.memoryBytes
        olderCount -= 1
        entry.free(into: removedNodes, allocator)
    }

    /// Stops the process if the counters for entries that predate the snapshot differ from a recount.
    func checkCapture() {
        var (count, bytes) = (0, 0)
        table.forEach { _, entry in count += entry.epoch == epoch ? 0 : 1 }
        kept?.forEach { place, entry in
            precondition(
                entry.epoch != epoch && entry.isDigestRight,
                "what is kept at \(place) has changed")
            count += 1
            bytes += entry.memoryBytes
        }
        precondition(count == olderCount, "\(count) entries are older, not \(olderCount)")
        precondition(bytes == keptBytes, "\(bytes) bytes are kept, not \(keptBytes)")
    }
}
