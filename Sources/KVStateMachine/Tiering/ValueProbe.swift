// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects the cold items that some code reaches for while it runs on trial.
struct ValueProbe {
    var isActive: Bool = false
    /// The seed that all random choices of the current read use, so that each attempt needs the same values.
    var seed: UInt64?
    /// Valid until the store changes.
    private(set) var wanted: [Evictable] = []
    /// How often a cold item was reached.
    private(set) var missCount: Int = 0
    private var wantedBytes: Int = 0
    private var last: ValueAddress?

    /// What one attempt loads at most. A command that needs more finds the rest in its next attempt.
    private static var maximumBytes: Int { 16 << 20 }

    var isFull: Bool { wantedBytes >= Self.maximumBytes }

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
    /// - Returns: Whether it met none. Otherwise call ``loadWanted(for:)`` next.
    @inline(__always)
    func probing(_ body: () -> Void) -> Bool {
        probe.isActive = true
        body()
        probe.isActive = false
        return probe.missCount == 0
    }

    /// Probes, and starts to load what is missing under a lease, which is created if necessary.
    /// - Returns: Whether everything is in memory, or waiting is useless because the store has failed.
    @inline(__always)
    func isReady(_ lease: inout ValueLease?, isUrgent: Bool = false, _ body: () -> Void) -> Bool {
        if lease?.isWaiting == true { return false }
        guard !probing(body) else { return true }
        guard !files.hasFailed else {
            probe.clear()
            return true
        }
        if lease == nil { lease = ValueLease(in: leases, isUrgent: isUrgent) }
        loadWanted(for: lease)
        return false
    }
}

extension Elements {
    /// The most bytes of one collection that are loaded for a command in advance: as many as a reply can have.
    private static var maximumRequiredBytes: Int { KVStore.maximumReplyBytes }

    /// Calls `body` with the runs that have elements at some places, and the offset and first place of each.
    func visitRuns(
        _ places: Range<Int>, isReversed: Bool = false, _ body: (TreeNode, _ start: Int) -> Bool
    ) {
        func visit(_ node: TreeNode, start: Int) -> Bool {
            guard node.run == nil else { return body(node, start) }
            let branches: [TreeNode.Branch] = node.branches
            var edge: Int = isReversed ? start + node.extent.count : start
            for step in branches.indices {
                let index: Int = isReversed ? branches.count - 1 - step : step
                let first: Int = isReversed ? edge - branches[index].extent.count : edge
                let end: Int = first + branches[index].extent.count
                edge = isReversed ? first : end
                guard places.lowerBound < end, places.upperBound > first else { continue }
                guard visit(branches[index].node, start: first) else { return false }
            }
            return true
        }
        if let root, places.overlaps(0..<root.extent.count) { _ = visit(root, start: 0) }
    }

    /// Tells a probe that the elements at some places, and the one after them, will be needed.
    ///
    /// Of too many, only the ends are loaded. The command is then refused, or reads the rest as it goes.
    func require(_ places: Range<Int>) {
        guard root != nil else { return }
        let padded: Range<Int> = places.lowerBound..<min(places.upperBound, count) + 1
        var bytes: Int = 0
        if byteCount > Self.maximumRequiredBytes {
            visitRuns(padded) { node, _ in
                bytes += node.extent.bytes
                return bytes <= Self.maximumRequiredBytes
            }
        }
        let isTooLarge: Bool = bytes > Self.maximumRequiredBytes && places.count > 1
        for part in isTooLarge ? [padded.prefix(1), padded.suffix(2)] : [padded] {
            visitRuns(part) { node, _ in
                node.use()
                return true
            }
        }
    }

    /// The same for one element, which need not exist.
    func require(_ place: Int) {
        visitRuns(place..<place + 1) { node, _ in node.use() }
    }

    /// The same for all elements, including those of the secondary tree.
    func requireAll() {
        require(0..<count)
        if let secondary { Elements(secondary, secondary: nil).requireAll() }
    }

    /// Where the runs end that make up about so many bytes from a place on. This never needs the disk.
    func end(ofBytes limit: Int, from place: Int) -> Int {
        var (end, bytes): (Int, Int) = (count, 0)
        visitRuns(place..<count) { node, start in
            bytes += node.extent.bytes
            if bytes >= limit { end = start + node.extent.count }
            return bytes < limit
        }
        return end
    }
}

extension PackedTree {
    /// - Complexity: O(runs).
    var hasColdRuns: Bool {
        guard allocator.isTiered else { return false }
        var isCold: Bool = false
        elements.visitRuns(0..<count) { node, _ in
            isCold = node.branches.isEmpty
            return !isCold
        }
        return isCold || secondary?.hasColdRuns == true
    }
}
