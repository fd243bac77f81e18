// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Owns what one cluster client's connection can know about the ``LedSlots``.
struct KnownLayout {
    /// The generation at which it connected, read the topology, or was last told to.
    private var generation: UInt32
    private var hasReadTopology: Bool = false
    /// The generation from which its latest scan has to cover the node's slots.
    private var scanGeneration: UInt32?

    /// The time that a client may take to send one command to all masters.
    private static var roundMilliseconds: UInt64 { 500 }

    init(_ slots: LedSlots) { generation = slots.generation }

    mutating func noteTopology(_ slots: LedSlots) {
        (generation, hasReadTopology) = (slots.generation, true)
    }

    /// - Returns: False if the client has to read the topology again before `DBSIZE` or `KEYS`.
    mutating func admitsRead(_ slots: LedSlots, at now: UInt64) -> Bool {
        let known: UInt32 = exchange(&generation, with: slots.generation)
        return known == slots.generation
            || known >= slots.lastNewMaster && now >= slots.changedAt + Self.roundMilliseconds
    }

    /// A new connection may belong to a client with an old topology, so the first flush after a node's return fails too.
    mutating func admitsFlush(_ slots: LedSlots, at now: UInt64, _ switchboard: Switchboard) -> Bool
    {
        let isFirst: Bool =
            !hasReadTopology
            && switchboard.reportedReturn.max(slots.lastReturn, ordering: .relaxed).oldValue
                < slots.lastReturn
        return admitsRead(slots, at: now) && !isFirst
    }

    /// A scan may repeat keys, so it covers the slots that have left the node instead of failing.
    mutating func beginScan(_ slots: LedSlots, _ switchboard: Switchboard) -> Bool {
        scanGeneration = generation
        _ = switchboard.firstScan.min(Int(generation), ordering: .relaxed)
        return exchange(&generation, with: slots.generation) >= slots.lastNewMaster
    }

    /// The first slot from `start` on that a scan has to cover on this node.
    func nextSlot(
        from start: UInt16, _ slots: LedSlots, at now: UInt64, _ switchboard: Switchboard
    ) -> UInt16? {
        let oldest: UInt32 = slots.generationBeforeScans(at: now)
        guard let own = scanGeneration else { return slots.firstSlot(from: start, since: oldest) }
        // The cursor may belong to an earlier scan, which has begun on any connection.
        let first: UInt32 = UInt32(clamping: switchboard.firstScan.load(ordering: .relaxed))
        return slots.firstSlot(from: start, since: min(own, max(oldest, first)))
    }
}
