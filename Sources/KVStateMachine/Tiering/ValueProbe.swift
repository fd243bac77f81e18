// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects the cold items that code accesses during a trial run, which is called a *probe*.
struct ValueProbe {
    var isActive: Bool = false
    /// The seed that all random choices of the current read use, so that each attempt needs the same values.
    var seed: UInt64?
    /// The cold items to load. They are valid until the store changes.
    private(set) var wanted: [Evictable] = []
    /// The number of accesses to cold items.
    private(set) var missCount: Int = 0
    private var wantedBytes: Int = 0
    private var last: ValueAddress?

    /// The most bytes that one attempt loads. A command that needs more finds the rest in its next attempt.
    private var maximumBytes: Int = 0
    /// The bytes that may still be required in advance for ranges that could also be loaded slice by slice.
    var optionalBytes: Int = 0
    /// True if the last probe has left some values to be loaded slice by slice.
    var isPartial: Bool = false
    /// Whether earlier attempts have loaded so much that a plan should leave the rest to the slices, if it can.
    private(set) var hasLoadedEnough: Bool = false
    /// True while the next slice of a command is probed. A slice cannot be refused, so all of its values are loaded.
    var isForSlice: Bool = false
    /// True if a read that bypasses the log must not run its first slice yet, because that slice has not been prepared.
    var defersFirstSlice: Bool = false

    var isFull: Bool { wantedBytes >= maximumBytes }

    /// - Parameter loadedBytes: The bytes that earlier attempts have loaded. Each attempt may double them, so few are
    ///   needed.
    @inline(__always)
    mutating func begin(commandBytes: Int, loadedBytes: Int) {
        (isActive, isPartial, optionalBytes) = (true, false, commandBytes)
        hasLoadedEnough = loadedBytes >= commandBytes
        maximumBytes = max(commandBytes, min(loadedBytes, 16 << 20))
    }

    mutating func want(_ item: Evictable, at address: ValueAddress) {
        missCount += 1
        guard !isFull, address != last else { return }
        wanted.append(item)
        wantedBytes += Int(address.length)
        last = address
    }

    mutating func clear() {
        wanted.removeAll(keepingCapacity: wanted.count <= 4096)
        (missCount, wantedBytes, last) = (0, 0, nil)
    }
}

extension ValueCache {
    /// Runs `body` without touching the disk. It gets a ``Placeholder`` for each cold item, and must not change the store.
    /// - Returns: True if `body` met no cold item. Otherwise call ``loadWanted(for:)`` next.
    @inline(__always)
    func probing(after loadedBytes: Int = 0, _ body: () -> Void) -> Bool {
        probe.begin(commandBytes: commandBytes, loadedBytes: loadedBytes)
        body()
        probe.isActive = false
        return probe.missCount == 0
    }

    /// Probes, and starts to load what is missing under a lease, which is created if necessary.
    /// - Returns: Whether everything is in memory, or waiting is useless because the store has failed.
    @inline(__always)
    func isReady(_ lease: inout ValueLease?, isUrgent: Bool = false, _ body: () -> Void) -> Bool {
        if lease?.isWaiting == true { return false }
        guard !probing(after: lease?.byteCount ?? 0, body) else { return true }
        guard !files.hasFailed else {
            probe.clear()
            return true
        }
        if lease == nil { lease = ValueLease(in: leases, isUrgent: isUrgent) }
        loadWanted(for: lease)
        return false
    }
}
