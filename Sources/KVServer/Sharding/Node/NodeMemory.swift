// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Synchronization

/// The bytes of data and of keys that all replicas of one node hold. It is thread-safe.
final class NodeMemory: Sendable {
    let data: Atomic<Int> = Atomic(0)
    let keys: Atomic<Int> = Atomic(0)

    /// Limits are logged in steps of this size, so that they do not change with every write.
    static func step(of limit: Int) -> Int { max(1, limit / 64) }
}

/// Owns one replica's part of its ``NodeMemory``. A replica may use all that the others leave free.
///
/// Keys that move are in two groups for a moment, and the other nodes learn late that the source has freed them. So they
/// do not count while they are staged, nor for a few seconds after they have arrived.
/// A replica that lags behind a move holds them for longer, and they do not count for the others while it catches up.
struct MemoryShare {
    var limits: DatasetOptions = DatasetOptions()
    var replicaCount: Int = 1
    var lag: MoveLag = MoveLag()
    /// The bytes of the store that do not count.
    private(set) var exempt: (data: Int, keys: Int) = (0, 0)

    private let node: NodeMemory
    /// The bytes of the store that are not exempt.
    private var held: (data: Int, keys: Int) = (0, 0)
    /// What has been added to ``node``.
    private var counted: (data: Int, keys: Int) = (0, 0)
    private var staged: (data: Int, keys: Int) = (0, 0)
    private var arrivals: [(data: Int, keys: Int, until: UInt64)] = []
    /// The ``proportionalShare`` holds for a second, so that a group does not evict for those that are slower.
    private var kept: (bytes: Int, until: UInt64)?

    private static var arrivalMilliseconds: UInt64 { 3000 }

    init(of node: NodeMemory) { self.node = node }

    /// The data that this node has room for in the replica; nil if there is no limit.
    var dataRoom: Int? {
        limits.maximumBytes.map { limit in
            var left: Int = limit - dataOfOthers
            if limits.evictionPolicy != .noEviction, left < limit / replicaCount {
                // A small group may overfill the node a little, which makes the large ones evict.
                left += min(limit / replicaCount - left, limit / 16)
            }
            return max(1, left, kept?.bytes ?? proportionalShare ?? 0)
        }
    }

    private var dataOfOthers: Int { max(0, node.data.load(ordering: .relaxed) - counted.data) }

    /// All groups of an overfull node evict at once, so each frees only its part of the excess. nil on other nodes.
    private var proportionalShare: Int? {
        let total: Int = held.data + dataOfOthers
        guard let limit = limits.maximumBytes, total > limit, limits.evictionPolicy != .noEviction
        else { return nil }
        return Int(Double(held.data) / Double(total) * Double(limit))
    }

    var keyRoom: Int? {
        limits.maximumKeyBytes.map { limit in
            let others: Int = max(0, node.keys.load(ordering: .relaxed) - counted.keys)
            guard limits.evictsAtKeyLimit, limits.evictionPolicy != .noEviction else {
                return max(1, limit - others)
            }
            // As for the data: a small group may overfill the node a little, and each group frees its part of the excess.
            let left: Int = limit - others
            let extra: Int = max(0, min(limit / replicaCount - left, limit / 16))
            let part: Double = Double(held.keys) / Double(max(limit, held.keys + others))
            return max(1, left + extra, Int(part * Double(limit)))
        }
    }

    /// The same for the group's log, by which the other nodes respect this one's limits.
    var loggedLimits: (data: Int?, keys: Int?) {
        func rounded(_ room: Int?, _ limit: Int) -> Int {
            let step: Int = NodeMemory.step(of: limit)
            return limit - (limit - (room ?? limit)) / step * step
        }
        // The limit on `SORT` follows from the one on keys, and must not shrink as the node fills.
        return (
            limits.maximumBytes.map { rounded(dataRoom, $0) },
            limits.maximumKeyBytes.map { max($0 / replicaCount, rounded(keyRoom, $0)) }
        )
    }

    mutating func measure(_ store: borrowing KVStore, at now: UInt64) {
        let old: (data: Int, keys: Int) = exchange(&staged, with: store.stagedBytes)
        if old.data > 0, store.slots?.incoming?.stage != .discarded, staged.data == 0 {
            arrivals.append((old.data, old.keys, now + Self.arrivalMilliseconds))
        }
        if !arrivals.isEmpty { arrivals.removeAll { $0.until <= now } }
        let size: (data: Int, keys: Int) = (store.datasetBytes, store.keyBytes)
        exempt = arrivals.reduce(staged) {
            (min(size.data, $0.data + $1.data), min(size.keys, $0.keys + $1.keys))
        }
        held = (size.data - exempt.data, size.keys - exempt.keys)
        count(lag.remaining(of: held, in: store, at: now))
        if now >= kept?.until ?? 0 { kept = proportionalShare.map { ($0, now + 1000) } }
    }

    /// Call it when the replica stops.
    mutating func withdraw() { count((0, 0)) }

    private mutating func count(_ new: (data: Int, keys: Int)) {
        guard new != counted else { return }
        node.data.add(new.data - counted.data, ordering: .relaxed)
        node.keys.add(new.keys - counted.keys, ordering: .relaxed)
        counted = new
    }
}
