// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Estimates when a key was written from its revision, so that the keys of different groups can be compared.
///
/// It is not part of the replicated state. All times are cluster time in milliseconds.
package struct WriteTimes {
    /// The revisions after the previous period, up to `revision`.
    private struct Period {
        let start: Int64
        var end: Int64
        var revision: UInt64
    }

    /// When the group was created. Revisions from before the first record are spread evenly since then.
    package var origin: Int64?
    private var periods: [Period] = []
    /// The arrival time of the slots of each epoch, whose keys have another group's revisions. It is never iterated in
    /// order.
    private var arrivals: [UInt32: Int64] = [:]
    private var openMove: UInt32?

    /// Merging leaves fewer than 900 periods for any span of time.
    private static var maximumPeriods: Int { 1024 }
    /// Periods are merged only while the result's length is at most its age divided by this number.
    private static var precision: Int64 { 16 }
    private static var defaultAge: Int64 { 3_600_000 }

    package init() {}

    /// Call it after every entry, and with `isNext` false after a snapshot.
    package mutating func record(_ store: borrowing KVStore, isNext: Bool) {
        let time: Int64 = store.now
        record(revision: store.index.rawValue, at: time, isNext: isNext)
        guard let incoming = store.sharding?.slots.incoming else { return }
        if incoming.stage == .owned, incoming.id == openMove, let owners = store.slots?.owners {
            let epochs: Set<UInt32> = Set((owners.runs + owners.databaseRuns).map(\.epoch))
            arrivals = arrivals.filter { epochs.contains($0.key) }  // unordered: a filter
            arrivals[incoming.id] = time
        }
        openMove = incoming.isOpen ? incoming.id : nil
    }

    mutating func record(revision: UInt64, at time: Int64, isNext: Bool) {
        guard let last = periods.last, revision >= last.revision, time >= last.end else {
            return periods = [Period(start: time, end: time, revision: revision)]
        }
        guard revision > last.revision else { return }
        periods.append(Period(start: isNext ? time : last.end, end: time, revision: revision))
        guard periods.count >= Self.maximumPeriods else { return }
        var merged: [Period] = Array(periods.prefix(2))
        for period in periods.dropFirst(2) {
            let index: Int = merged.count - 1
            if period.end - merged[index].start <= (time - period.end) / Self.precision {
                (merged[index].end, merged[index].revision) = (period.end, period.revision)
            } else {
                merged.append(period)
            }
        }
        periods = merged
    }

    /// When a key was written, or arrived in a move; nil if its entry is still being applied.
    /// - Parameter epoch: The epoch of the key's slot.
    func time(of revision: UInt64, epoch: UInt32) -> Int64? {
        let low: Int = partitionPoint(count: periods.count) { periods[$0].revision < revision }
        guard low < periods.count else { return nil }
        let period: Period = periods[low]
        let start: Int64 =
            low > 0 ? period.start : min(period.end, origin ?? period.end - Self.defaultAge)
        let count: UInt64 = max(1, period.revision - (low > 0 ? periods[low - 1].revision : 0))
        let later: Double = Double(period.revision - revision) / Double(count)
        return max(period.end - Int64(later * Double(period.end - start)), arrivals[epoch] ?? .min)
    }
}
