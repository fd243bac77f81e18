// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The values that paused work points into, and that must not be evicted between its slices.
package enum PinnedValues {
    /// The pages of these small collections. ``Elements`` of large collections point into no value.
    case pages(Set<UInt>)
    case all

    package static var nothing: PinnedValues { .pages([]) }

    init(_ collections: some Sequence<Elements>) {
        self = .pages(Set(collections.lazy.compactMap(\.pageAddress)))
    }

    package init(_ answer: KVAnswer) {
        self =
            switch answer {
            case .reply: .nothing
            case .elements(let answer): PinnedValues([answer.elements])
            case .streams(let streams): PinnedValues(streams.lazy.map(\.entries.elements))
            case .value, .array, .later: .all
            }
    }
}

/// What the next slice of a long command waits for. At most one such command is in progress.
struct SliceGate {
    /// Set while the values of the slice are being loaded. Nothing is evicted meanwhile, so each attempt gets further.
    fileprivate var lease: ValueLease?
    /// The bytes that evictions have written since the command began.
    fileprivate var spilledBytes: Int = 0
    /// True while the work is part of other work that points into values.
    fileprivate var isAllPinned: Bool = false

    /// Random changes to a collection that is larger than the cache write a whole run each, and files are not compacted
    /// during a command. Beyond this many bytes, the command exceeds the allowance instead of filling the disk.
    fileprivate static var maximumSpilledBytes: Int { 2 * KVStore.maximumProcessedBytes }

    mutating func reset() {
        if lease != nil { lease = nil }
        spilledBytes = 0
    }
}

extension KVStore {
    /// Evicts what earlier slices have used, and has the values of the next slice loaded.
    ///
    /// Call it only between slices: a pause within one would change the steps that a script is charged.
    /// - Parameter probe: Reaches for what the slice will use. What it misses costs a blocking load.
    /// - Returns: False if the caller has to pause, and ask again.
    package func prepareSlice(keeping pinned: PinnedValues, _ probe: () -> Void) -> Bool {
        guard let cache = allocator.cache, cache.gate.mayWait else { return true }
        guard !cache.files.hasFailed else { return false }
        var lease: ValueLease? = cache.gate.slice.lease.take()
        if lease == nil, case .pages(let pages) = pinned, !cache.makeRoomForSlice(keeping: pages) {
            return false
        }
        guard cache.coldBytes > 0 else { return true }
        let counters: Lookups.Counters = lookups.counters
        defer { lookups.counters = counters }
        if cache.isReady(&lease, isUrgent: true, probe) { return true }
        cache.gate.slice.lease = lease
        cache.files.suspendApplying()
        return false
    }

    /// Whether the next slice of a read needs a value that could not be loaded. The read must then end.
    package func takeSliceFailure() -> Bool {
        guard let cache = allocator.cache, cache.gate.slice.lease?.hasFailed == true else {
            return false
        }
        cache.gate.slice.reset()
        return true
    }

    /// The same as ``prepareSlice(keeping:_:)`` for work that holds the elements of one collection.
    func prepareSlice(reading elements: Elements, _ probe: () -> Void) -> Bool {
        elements.root == nil || prepareSlice(keeping: .nothing, probe)
    }

    /// The same for work that looks its collection up in each slice, and points into no value.
    /// - Parameter probe: Called only for a large collection.
    func prepareSlice(changing key: [UInt8], _ probe: (Elements) -> Void) -> Bool {
        prepareSlice(keeping: .nothing) { probeChange(of: key, probe) }
    }

    /// Reaches for what every change of a collection uses, and lets `probe` reach for the rest.
    func probeChange(of key: [UInt8], _ probe: (Elements) -> Void) {
        let entry: Entry? = unsafe key.withUnsafeBytes { unsafe peek(Key(ByteView($0)), at: now) }
        guard let elements = entry?.tree?.elements else { return entry?.requireAll() ?? () }
        elements.probeChange()
        probe(elements)
    }

    /// Calls `body`, during which ``prepareSlice(keeping:_:)`` evicts nothing.
    func pinningAllValues(_ body: () -> Bool) -> Bool {
        allocator.cache?.gate.slice.isAllPinned = true
        defer { allocator.cache?.gate.slice.isAllPinned = false }
        return body()
    }
}

extension ValueCache {
    fileprivate func makeRoomForSlice(keeping pages: Set<UInt>) -> Bool {
        guard !gate.slice.isAllPinned, gate.slice.spilledBytes < SliceGate.maximumSpilledBytes
        else { return true }
        gate.lease = nil
        report()
        let before: Int = spilledBytes
        defer { gate.slice.spilledBytes += spilledBytes - before }
        return makeRoom(keeping: pages)
    }
}
