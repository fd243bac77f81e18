// SPDX-License-Identifier: Apache-2.0

import SwiftRaftObjectStore

/// A group's archive as its newest segment describes it.
struct ArchivedGroup {
    let folder: GroupFolder
    var tail: Segment
    /// Above the tail's number if the newest segments are damaged.
    let highest: Int

    init?(_ folder: GroupFolder) throws {
        guard let newest = try folder.newest() else { return nil }
        (self.folder, tail, highest) = (folder, newest.segment, newest.highest)
    }

    init(_ folder: GroupFolder, tail: Segment) {
        (self.folder, self.tail, highest) = (folder, tail, tail.sequence)
    }

    var cuts: RangeSet<Int64> { RangeSet(tail.catalog.snapshots.map(tail.cuts)) }

    /// Finds the first segment whose end may meet a condition, by binary search.
    func firstSegment(reaching condition: (LogPoint) -> Bool) throws -> Int {
        var (low, high): (Int, Int) = (tail.firstSequence, tail.sequence + 1)
        while low < high {
            let middle: Int = (low + high) / 2
            if let segment = try intactHeader(from: middle), !condition(segment.end) {
                low = segment.sequence + 1
            } else {
                high = middle
            }
        }
        return low
    }

    /// Calls `body` with the entries that have these order times, until it returns false.
    func scan(_ times: ClosedRange<Int64>, _ body: (TimedEntry) throws -> Bool) throws {
        var previous: Segment?
        let first: Int = try firstSegment { $0.time >= times.lowerBound }
        for number in stride(from: first, through: tail.sequence, by: 1) {
            let (segment, entries): (Segment, [TimedEntry]) = try folder.read(
                number, after: previous)
            for entry in entries where entry.time >= times.lowerBound {
                guard entry.time <= times.upperBound, try body(entry) else { return }
            }
            previous = segment
        }
    }

    /// Reads every object.
    /// - Parameters:
    ///   - progress: Gets the size of each read.
    ///   - report: Gets each problem, its number of objects, and whether it affects the newest state.
    /// - Returns: The catalog of what can be restored despite the problems.
    @discardableResult
    func verify(progress: (Int) throws -> Void, report: (String, Int, Bool) -> Void) throws
        -> Catalog
    {
        var intact: Catalog = tail.catalog
        let newest: Int = tail.catalog.snapshots.last?.start.sequence ?? 0
        for snapshot in tail.catalog.snapshots {
            do { try folder.read(snapshot) { try progress($0.count) } } catch ArchiveError.damaged(
                let key, let reason)
            {
                intact.snapshots.removeAll { $0 == snapshot }
                // Retention may have removed it in the meantime.
                guard
                    try currentTail().catalog.snapshots.contains(where: {
                        $0.nonce == snapshot.nonce
                    })
                else { continue }
                report("\(key) \(reason)", 1, snapshot.start.sequence >= newest)
            }
        }
        var (number, previous): (Int, Segment?) = (tail.firstSequence, nil)
        while number <= highest {
            do {
                previous = try folder.read(number, after: previous).segment
                number += 1
            } catch ArchiveError.damaged(let key, let reason) {
                var next: Int = try currentTail().firstSequence
                if next <= number {
                    let listed: Int? = try folder.sequences(after: number, limit: 16).first
                    next = max(number, min(listed ?? .max, highest + 1) - 1) + 1
                    let more: String =
                        next > number + 1 ? ", and \(next - number - 1) after it are missing" : ""
                    report("\(key) \(reason)\(more)", next - number, next > newest)
                }
                var end: LogPoint? = previous?.end
                // A restore of the last millisecond would read the next segment.
                if tail.isOnlyGroup { end?.time -= 1 }
                intact.noteLoss(of: number..<next, after: end)
                (number, previous) = (next, nil)
            }
            try progress(previous?.bodyBytes ?? 0)
        }
        return intact
    }

    /// Drops the snapshots that the store lacks, or has with another size.
    mutating func dropMissingSnapshots() throws {
        let stored: Set<ObjectEntry> = Set(
            try folder.store.listAll(prefix: folder.prefix + "snapshots/"))
        tail.catalog.snapshots.removeAll { [folder] in
            !stored.contains(ObjectEntry(key: folder.key(of: $0), size: $0.bytes))
        }
    }

    private func currentTail() throws -> Segment { try folder.newest()?.segment ?? tail }

    private func intactHeader(from number: Int) throws -> Segment? {
        if let segment = try folder.intactHeader(number) { return segment }
        for later in try folder.sequences(after: number, limit: 100) {
            if let segment = try folder.intactHeader(later) { return segment }
        }
        return nil
    }
}
