// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The order times of a standby's pending entries. Each entry is examined once.
struct PendingOrder {
    private var entries: Queue<EntryOrder> = Queue()
    /// The order time of the last entry that has arrived.
    private(set) var frontier: Int64 = 0

    /// - Parameter applied: The order time before the first pending entry, or less.
    mutating func update(_ state: StandbyState, after applied: Int64) {
        let pending: ArraySlice<ShippedEntry> = state.pending
        let first: LogIndex = pending.first?.entry.index ?? LogIndex(.max)
        while let oldest = entries.first, oldest.index < first { entries.removeFirst(1) }
        if entries.first?.index != first || entries.count > pending.count { entries = Queue() }
        for shipped in pending.dropFirst(entries.count) {
            entries.append(EntryOrder(shipped, after: entries.last?.time ?? applied))
        }
        frontier = state.hasEnded ? .max : entries.last?.time ?? applied
    }

    func last(before cut: Int64) -> LogIndex? {
        entries.elements.prefix { $0.time < cut }.last?.index
    }

    /// The order time of the last entry that has more than stamps; nil if there is none.
    var lastWriteTime: Int64? { entries.elements.last { !$0.isOnlyStamps }?.time }

    /// Whether all entries up to an index have only stamps.
    func hasOnlyStamps(through index: LogIndex) -> Bool {
        entries.elements.prefix { $0.index <= index }.allSatisfy(\.isOnlyStamps)
    }

    /// The first entry after which a cut may need more groups.
    var nextPlan: EntryOrder? { entries.elements.first(where: \.mayAddGroups) }
}
