// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftNumerics

/// Copies the keys of some slots out of a store that keeps changing, in passes. It is not part of the state.
///
/// Each pass sends what differs from the previous one. So a pass over frozen slots makes the copy exact.
///
/// The output is a sequence of ``MoveRecord``s, cut into chunks anywhere. Use the export only on the store's thread,
/// between commands.
package final class SlotExport {
    struct Location: Hashable, Comparable {
        let slot: UInt16
        let position: UInt64

        static func < (a: Location, b: Location) -> Bool {
            (a.slot, a.position) < (b.slot, b.position)
        }
    }

    /// The rest of a record that exceeds a chunk, which is written from a copy of its key.
    ///
    /// With ``StoreFeature/slicedMoves``, that happens only to keys that share their location.
    private struct LongValue {
        var head: [UInt8]
        let copy: Entry
        var written: Int
    }

    /// The wrapping sum of the digests of the keys that have been sent.
    package private(set) var digest: UInt64 = 0
    /// The bytes that the current or the last pass has produced.
    package private(set) var passBytes: Int = 0
    private let slots: SlotRange
    /// Set for a whole database, which is too large to be compared in every pass.
    private let changes: ChangedKeys?
    /// The changed keys that this pass sends; nil if it looks at all keys.
    private var changed: SlotIndex?
    private let hook: WriteHook
    /// The digests that the previous pass has sent and this one has not reached, in order.
    private var previous: ArraySlice<(location: Location, digest: UInt64)> = []
    private var current: [(location: Location, digest: UInt64)] = []
    /// Where the pass continues; nil if it has seen all slots.
    private var next: Location?
    private var isFinal: Bool = false
    private var longValues: [LongValue] = []
    private var strings: [Location: StringCopy] = [:]
    /// The string whose parts are being sent, and the digest that the pass has counted for it.
    private var patched: (copy: StringCopy, location: Location, digest: UInt64)?
    private var collections: [Location: CollectionCopy] = [:]
    /// The collection whose edits are being sent.
    private var edited: CollectionCopy?
    private var output: ByteWriter = ByteWriter()
    private var sentBytes: Int = 0
    /// Keeps the values of the next chunk in memory while some are being loaded.
    private var lease: ValueLease?
    /// True if the export cannot continue: a value could not be read or repaired in time, or the database was flushed or swapped.
    package var hasFailed: Bool { lease?.hasFailed == true || changes?.wereAllReplaced == true }
    private let allocator: SlabAllocator
    private let removedNodes: RemovedNodes
    /// The store's semantics at the start of the move, so that all passes send a key in the same way.
    private let semantics: Semantics

    /// Starts the first pass.
    package init(_ slots: SlotRange, from store: borrowing KVStore) {
        self.slots = slots
        (allocator, semantics) = (store.allocator, store.semantics)
        removedNodes = store.databases.first.shards.removedNodes
        hook = store.databases.first.hook
        changes =
            slots.database == 0
            ? nil : ChangedKeys(in: slots.database, store.databases.first.secret)
        next = Location(slot: hashSlots.lowerBound, position: 0)
        guard let changes else { return }
        hook.add(changes)
        record(.database) { $0.write(slots.database) }
    }

    deinit {
        if let changes { hook.remove(changes) }
        if patched != nil { allocator.cache?.movingAddress = 0 }
        for value in longValues { value.copy.free(into: removedNodes, allocator) }
    }

    private var hashSlots: SlotRange { slots.database == 0 ? slots : KeySlot.all }

    /// True if the pass has produced all of its chunks.
    package var isPassComplete: Bool {
        next == nil && !isWithinKey && sentBytes == output.bytes.count
    }

    /// True while a key's value needs further chunks. No other record may come in between.
    private var isWithinKey: Bool { edited != nil || !longValues.isEmpty || patched != nil }

    /// Starts another pass.
    /// - Parameter isFinal: True if the slots are frozen. The pass then ends with the retry records.
    package func beginPass(isFinal: Bool) {
        self.isFinal = isFinal
        (previous, current) = (current[...], [])
        current.reserveCapacity(previous.count)
        changed = changes?.take()
        next = Location(slot: hashSlots.lowerBound, position: 0)
        passBytes = 0
    }

    /// Continues the pass.
    /// - Parameters:
    ///   - byteCount: The most bytes to return.
    ///   - keyCount: The most keys to look at.
    /// - Returns: The next chunk, which is empty if nothing has changed among those keys.
    package func nextChunk(from store: borrowing KVStore, byteCount: Int, keyCount: Int) -> [UInt8]
    {
        if sentBytes == output.bytes.count {
            (output, sentBytes) = (ByteWriter(), 0)
            var loadedCount: Int = keyCount
            let isLoaded: Bool = store.isLoaded(lease: &lease) {
                loadedCount = store.databases.read(slots.database) {
                    probe($0, byteCount, keyCount)
                }
            }
            guard isLoaded else { return [] }
            defer { lease = nil }
            fillOutput(from: store, byteCount, loadedCount)
        }
        let end: Int = min(output.bytes.count, sentBytes + byteCount)
        defer { sentBytes = end }
        passBytes += end - sentBytes
        return Array(output.bytes[sentBytes..<end])
    }

    /// Continues a key, or else adds further keys until the chunk is full.
    private func fillOutput(from store: borrowing KVStore, _ byteCount: Int, _ keyCount: Int) {
        // If the scan finds a collection that exceeds a chunk, only its start has been loaded, so its edits have to
        // wait.
        let editableBytes: Int = edited != nil || !store.isTiered ? .max : byteCount
        var keysLeft: Int = isWithinKey ? 0 : keyCount
        repeat {
            if keysLeft > 0 {
                let limit: Int = keysLeft
                keysLeft -= store.databases.read(slots.database) {
                    scan($0, store.sharding, byteCount, limit)
                }
                if changed == nil { changes?.unsent = next }
            }
            // Comparing a string takes time even if it adds nothing to the chunk.
            guard patched == nil else {
                return store.databases.read(slots.database) { writeParts(byteCount * 7 / 8, $0) }
            }
            if !longValues.isEmpty { writeLongValue(byteCount) }
            if let edited, edited.byteCount <= editableBytes { writeEdits(byteCount * 7 / 8) }
        } while keysLeft > 0 && next != nil && !isWithinKey
            && output.bytes.count < byteCount * 7 / 8
    }

    /// Accesses the values of the next chunk, so that a probe finds the cold ones.
    /// - Returns: The number of keys that this covers.
    private func probe(_ keyspace: borrowing Keyspace, _ byteCount: Int, _ keyCount: Int) -> Int {
        edited?.requireEdits(byteCount: byteCount)
        longValues.first?.copy.requireAll()
        patched?.copy.entry(in: keyspace)?.requireAll()
        guard !isWithinKey else { return keyCount }
        var (count, bytes, sent) = (0, 0, previous)
        let isComplete: Bool = visitRest(of: keyspace.shards.slotIndex) { location in
            sent = sent.drop { $0.location < location }
            keyspace.shards.visit(location.slot, at: location.position) { entry in
                guard sent.first?.digest != entry.stateDigest(KeyHash(entry.key)) else { return }
                bytes += entry.contentBytes
                if CollectionCopy.sends(entry, semantics), entry.contentBytes > byteCount {
                    entry.elements.require(0..<1)
                } else {
                    entry.requireAll()
                }
            }
            count += 1
            return count < keyCount && bytes < byteCount
        }
        return isComplete ? keyCount : count
    }

    /// Visits the locations that the pass has yet to look at, until `body` returns false.
    /// - Returns: False if `body` did.
    private func visitRest(of index: SlotIndex?, _ body: (Location) -> Bool) -> Bool {
        guard let start = next, let index = changed ?? index else { return true }
        return (start.slot...hashSlots.upperBound).allSatisfy { slot in
            index.visit(slot, from: slot == start.slot ? start.position : 0) {
                body(Location(slot: slot, position: $0))
            }
        }
    }

    /// - Returns: The number of locations that it has looked at.
    private func scan(
        _ keyspace: borrowing Keyspace, _ state: ShardState?, _ byteCount: Int, _ keyCount: Int
    ) -> Int {
        guard next != nil else { return 0 }
        var count: Int = 0
        let isComplete: Bool = visitRest(of: keyspace.shards.slotIndex) { location in
            guard count < keyCount, output.bytes.count < byteCount * 7 / 8, !isWithinKey else {
                next = location
                return false
            }
            count += 1
            compare(location, in: keyspace, byteCount)
            return true
        }
        guard isComplete else { return count }
        guard !isWithinKey else {
            next = Location(slot: hashSlots.upperBound, position: .max)
            return count
        }
        while let gone = previous.popFirst() { remove(gone.location, gone.digest) }
        if isFinal {
            record(.retries) {
                state?.retries.write(slots, to: &$0)
                state?.transactions.ended.write(slots, to: &$0)
            }
        }
        // Use the digest of the whole database, so that the target refuses a copy that has missed a change.
        if changes != nil { digest = keyspace.shards.digest }
        next = nil
        return count
    }

    private func compare(_ location: Location, in keyspace: borrowing Keyspace, _ byteCount: Int) {
        while let gone = previous.first, gone.location < location {
            remove(gone.location, gone.digest)
            previous.removeFirst()
        }
        var (sum, count): (UInt64, Int) = (0, 0)
        var last: Entry?
        keyspace.shards.visit(location.slot, at: location.position) {
            sum &+= $0.stateDigest(KeyHash($0.key))
            (last, count) = ($0, count + 1)
        }
        if changes == nil { current.append((location, sum)) }
        // A database export keeps no digests, so treat a changed key as if it had been sent with a different digest.
        let old: UInt64? =
            previous.first?.location == location
            ? previous.removeFirst().digest : changed == nil ? nil : ~sum
        guard let entry = last else { return remove(location, old ?? 0) }
        guard old != sum else { return }
        digest &+= sum
        if count == 1, let copy = CollectionCopy(entry, semantics, freeingInto: removedNodes) {
            if let old, let earlier = collections[location], copy.follow(earlier) {
                digest &-= old
            } else {
                if let old { remove(location, old) }
                copy.start(with: entry, to: &output)
            }
            (collections[location], edited) = (copy, copy)
        } else if count == 1, semantics.has(.slicedMoves),
            let copy = StringCopy(entry, chunkBytes: byteCount)
        {
            if let old, let earlier = strings[location], copy.follow(earlier) {
                digest &-= old
            } else if let old {
                remove(location, old)
            }
            (strings[location], patched) = (copy, (copy, location, sum))
        } else {
            if let old { remove(location, old) }
            keyspace.shards.visit(location.slot, at: location.position) { write($0, byteCount) }
        }
    }

    private func writeEdits(_ byteCount: Int) {
        while let copy = edited, output.bytes.count <= byteCount {
            let mayContinue: Bool = copy.writeNext(byteCount: byteCount, to: &output)
            if copy.isSent { edited = nil } else if !mayContinue { return }
        }
    }

    private func writeParts(_ byteCount: Int, _ keyspace: borrowing Keyspace) {
        guard let string = patched.take() else { return }
        allocator.cache?.movingAddress = 0
        guard let entry = string.copy.entry(in: keyspace) else {
            // Take back what was sent. The next pass sends the key's new value, if it has one.
            if changes == nil { current.removeLast() }
            return remove(string.location, string.digest)
        }
        string.copy.writeParts(of: entry.value, byteCount: byteCount, to: &output)
        guard !string.copy.isSent else { return }
        patched = string
        allocator.cache?.movingAddress = entry.address
    }

    private func remove(_ location: Location, _ old: UInt64) {
        digest &-= old
        if !collections.isEmpty { collections[location] = nil }
        if !strings.isEmpty { strings[location] = nil }
        record(.removal) {
            $0.write(location.slot)
            $0.write(location.position)
        }
    }

    private func write(_ entry: Entry, _ byteCount: Int) {
        let length: Int = entry.contentBytes
        guard length > byteCount else { return record(.key) { entry.write(0..<length, to: &$0) } }
        var head: ByteWriter = ByteWriter()
        MoveRecord.key.write(to: &head, lacking: length - 1) { entry.write(0..<1, to: &$0) }
        let copy = Entry(entry, key: entry.key, revision: 0, canExpire: false, in: allocator)
        longValues.append(LongValue(head: head.bytes, copy: copy, written: 1))
    }

    private func writeLongValue(_ byteCount: Int) {
        let value: LongValue = longValues[0]
        let end: Int = min(value.copy.contentBytes, value.written + byteCount)
        output.write(raw: value.head)
        value.copy.write(value.written..<end, to: &output)
        (longValues[0].head, longValues[0].written) = ([], end)
        if end == value.copy.contentBytes {
            longValues.removeFirst().copy.free(into: removedNodes, allocator)
        }
    }

    private func record(_ kind: MoveRecord, _ write: (inout ByteWriter) -> Void) {
        kind.write(to: &output, write)
    }
}
