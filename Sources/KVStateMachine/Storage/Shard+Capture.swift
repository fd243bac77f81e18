// SPDX-License-Identifier: Apache-2.0

internal import Raft

// How a shard is captured while it goes on changing: what is older than the capture is never changed, but gives way to
// another entry, and is kept until it is written.
extension Shard {
    /// How far a capture has come in a shard: everything before a key, in the order of (place, key), is passed.
    struct CapturePlace {
        private var place = KeyPlace(rawValue: 0)
        private var key: [UInt8] = []
        /// Bytes of the value there that are written.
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

    /// Begins to keep what there is; nothing may be older.
    mutating func beginCapture() {
        precondition(olderCount == 0, "\(olderCount) entries are older than the last capture")
        epoch.flip()
        olderCount = table.count
        isCaptured = true
        keptNodeBytes = 0
    }

    /// Frees an entry that was taken out of the table, or keeps it for the capture.
    mutating func release(_ entry: Entry, _ hash: KeyHash) {
        guard entry.epoch != epoch else { return entry.free(into: removedNodes, allocator) }
        guard isCaptured else {
            olderCount -= 1
            return entry.free(into: removedNodes, allocator)
        }
        // What the key has still is counted when it changes.
        if let tree = entry.tree, !tree.isShared { keptNodeBytes += tree.byteCount }
        if kept == nil { kept = KeyTable(table.secret) }
        kept?.moveSome()
        kept?.insert(entry, hash: hash)
        keptBytes += entry.allocatedBytes
    }

    /// Writes what is older in the order of (place, key), or only passes it if it is not captured any more.
    /// - Parameters:
    ///   - place: Where to begin; where to go on, afterwards.
    ///   - steps: After about how many to stop; how many are left, afterwards.
    /// - Returns: Whether nothing is older any more.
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
            steps -= next.entry.allocatedBytes / Self.bytesFreedPerStep
            freeKept(next.entry, at: next.place)
        }
        precondition(olderCount == 0, "\(olderCount) entries are neither in the table nor kept")
        isCaptured = false
        kept = nil
        keptNodeBytes = 0
        return true
    }

    /// Passes what is in the table before an entry that is not, or all.
    /// - Returns: Whether there were steps enough.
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

    /// Writes an entry, or as much of it as there are steps for.
    /// - Returns: Whether it is written to its end.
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
        keptBytes -= entry.allocatedBytes
        olderCount -= 1
        entry.free(into: removedNodes, allocator)
    }

    /// Stops the process if what is said of older entries is not what counting anew gives.
    func checkCapture() {
        var (count, bytes) = (0, 0)
        table.forEach { _, entry in count += entry.epoch == epoch ? 0 : 1 }
        kept?.forEach { place, entry in
            precondition(
                entry.epoch != epoch && entry.isDigestRight,
                "what is kept at \(place) has changed")
            count += 1
            bytes += entry.allocatedBytes
        }
        precondition(count == olderCount, "\(count) entries are older, not \(olderCount)")
        precondition(bytes == keptBytes, "\(bytes) bytes are kept, not \(keptBytes)")
    }
}
