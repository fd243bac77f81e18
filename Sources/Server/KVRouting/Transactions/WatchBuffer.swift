// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine

/// Owns the events of a ``MergedWatch`` that wait until a transaction's changes have arrived from all of its groups.
struct WatchBuffer {
    private(set) var byteCount: Int = 0
    /// When the oldest event arrived, in milliseconds; nil if none waits.
    private(set) var since: UInt64?
    private var events: [ChangeEvent] = []
    /// The log index at which each stream began. The dictionaries are only looked up.
    private let starts: [GroupNumber: UInt64]
    /// The groups whose part of a transaction has not ended yet.
    private var missing: [TransactionID: [GroupNumber]] = [:]
    /// For each group, the transaction whose begin marker has arrived, but not yet its end marker.
    private var current: [GroupNumber: TransactionID] = [:]
    /// The incomplete transactions that have events here.
    private var awaited: Set<TransactionID> = []

    init(starts: [GroupNumber: UInt64]) { self.starts = starts }

    /// True if the events wait for more from this group.
    func awaits(_ group: GroupNumber) -> Bool {
        awaited.contains { missing[$0]?.contains(group) == true }
    }

    mutating func begin(_ marker: TransactionMarker, in group: GroupNumber) {
        // Do not wait for a transaction that was open when a stream began, because that stream may have missed its
        // part.
        guard marker.groups.contains(group),
            zip(marker.groups, marker.starts).allSatisfy({ $1 > starts[$0] ?? 0 })
        else { return }
        // A directory that has only the databases 1 to 15 has no stream.
        missing[marker.id] =
            missing[marker.id] ?? marker.groups.filter { $0 != .directory || starts[$0] != nil }
        current[group] = marker.id
    }

    mutating func end(in group: GroupNumber) {
        guard let id = current.removeValue(forKey: group) else { return }
        missing[id]?.removeAll { $0 == group }
        guard missing[id]?.isEmpty == true else { return }
        missing[id] = nil
        awaited.remove(id)
    }

    mutating func add(_ event: ChangeEvent, from group: GroupNumber, at now: UInt64) {
        if let id = current[group] { awaited.insert(id) }
        events.append(event)
        (byteCount, since) = (byteCount + event.byteCount, since ?? now)
    }

    /// Removes and returns all events. Returns none while they include only a part of some transaction.
    mutating func takeComplete() -> [ChangeEvent] {
        guard awaited.isEmpty else { return [] }
        (byteCount, since) = (0, nil)
        return exchange(&events, with: [])
    }
}
