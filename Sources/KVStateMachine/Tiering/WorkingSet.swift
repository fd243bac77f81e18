// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Recognizes a log entry that waits for one value after the other, as a script in a loop over keys does, or a long command.
///
/// Each pause costs far more than a read from the page cache. Without a cache, each command would also evict the
/// collections that the next one changes again. So such an entry gets a small cache, and reads cached values without a pause.
///
/// It also recognizes an entry that loads and writes the same data again and again: the runs of a collection that it
/// changes in random order, or a large string that it changes many times.
struct WorkingSet {
    private var entry: LogIndex = .zero
    private var pauseCount: Int = 0
    /// The bytes that have been read since the last pause.
    private var readBytes: Int = 0

    /// True once the current entry has paused often.
    var isActive: Bool { pauseCount >= 64 }

    /// The memory that cached values may take even if the allowance is lower.
    private(set) var minimumBytes: Int = 0
    /// The bytes that the entry's evictions have written.
    private var spilledBytes: Int = 0
    /// The bytes of the runs that the entry has loaded.
    private var loadedBytes: Int = 0
    /// The size of the largest collection that the entry has changed.
    private var changedBytes: Int = 0

    @inline(__always)
    mutating func follow(_ index: LogIndex) {
        guard index != entry else { return }
        (entry, pauseCount, minimumBytes) = (index, 0, 0)
        (spilledBytes, loadedBytes, changedBytes) = (0, 0, 0)
    }

    mutating func notePause() {
        (pauseCount, readBytes) = (pauseCount + 1, 0)
        // This cache is small, because all groups of a node may use it at once.
        if isActive { minimumBytes = max(minimumBytes, 128 << 10) }
    }

    mutating func noteChange(ofCollection byteCount: Int) {
        changedBytes = max(changedBytes, byteCount)
    }

    mutating func noteLoad(ofRun byteCount: Int) { loadedBytes += byteCount }

    /// Makes space for a large string if the entry has already written as much. Each command needs all of it anyway.
    mutating func noteLoad(ofValue byteCount: Int) {
        guard byteCount > 64 << 10, spilledBytes >= byteCount else { return }
        // A string that grows gets up to a quarter more memory, or up to 1 MiB.
        minimumBytes = max(minimumBytes, byteCount + byteCount / 4 + 2 << 20)
    }

    /// Makes space for the changed collection once the entry has both loaded and written more than its size.
    ///
    /// A single pass does not, even if its loads evict other changed values.
    /// - Parameter limit: The most memory for that.
    mutating func noteSpill(of byteCount: Int, limit: Int) {
        spilledBytes += byteCount
        let memoryBytes: Int = changedBytes / 2 * 3
        guard min(spilledBytes, loadedBytes) > changedBytes, memoryBytes <= limit else { return }
        minimumBytes = max(minimumBytes, memoryBytes)
    }

    /// Whether a value may be read without a pause. The event loop runs again after 64 values or 1 MiB.
    mutating func admits(_ address: ValueAddress) -> Bool {
        readBytes += max(Int(address.length), 16 << 10)
        return readBytes <= 1 << 20
    }
}

extension ValueCache {
    /// Loads the values that `body` accesses, as far as they are in the operating system's page cache.
    func loadCached(_ body: () -> Void) {
        guard !probing(body) else { return }
        defer { probe.clear() }
        for item in probe.wanted where item.isCold && item.pendingLoad == nil {
            guard let address = item.address, workingSet.admits(address),
                let bytes = files.readIfCached(address)
            else { return }
            item.install(bytes)
            item.slot = CacheSlot(index: item.slot.index, heat: 0, awaitsFirstUse: true)
        }
    }
}
