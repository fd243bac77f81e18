// SPDX-License-Identifier: Apache-2.0

/// A sparse index from log entries to positions in the segment files, with about one placement (a batch's first index
/// and its position) per 64 KiB.
///
/// An entry between two placements is found by reading on from the earlier one. The map is kept with the log's other
/// in-memory state, and receives the placements of each completed write. The reader thread needs only the jobs that
/// the map creates.
package struct LogMap: Sendable, Equatable {
    /// The indexed batches, in strictly ascending order of file position and of first index. The one exception is a
    /// truncation without entries, which may share its index with the later batch that holds that entry.
    private(set) var placements: [LogPlacement] = []

    /// Creates the map of an empty log.
    package init() {}

    /// The start of a batch at or before the one that holds an entry.
    package func position(of index: LogIndex) -> LogPosition? {
        placements.last { $0.index <= index }?.position
    }

    /// Creates a map from the batch positions that another map has recorded.
    init(_ placements: [LogPlacement]) { self.placements = placements }

    /// Records the first index and the file position of a batch.
    ///
    /// Placements must be added in batch order. One that truncates removes the placements of the discarded entries.
    package mutating func note(_ placement: LogPlacement) {
        if placement.truncates {
            while let last = placements.last, last.index >= placement.index {
                placements.removeLast()
            }
        }
        if let last = placements.last {
            precondition(
                last.index <= placement.index && last.position < placement.position,
                "entry \(placement.index) at \(placement.position) after \(last)")
        }
        placements.append(placement)
    }

    /// The file position at which to start reading to find an entry; nil if it precedes the first indexed batch.
    /// - Complexity: O(log(number of placements)).
    package func position(for index: LogIndex) -> LogPosition? {
        slot(for: index).map { placements[$0].position }
    }

    /// Creates a job that reads entries from `from` up to `through`, or as far as one job can.
    ///
    /// The job ends before the next entry that replaced others, because the replaced entries precede it in the files.
    /// The rest needs another job. All requested entries must be durable. The log may be truncated while the job
    /// runs, so the receiver must compare the terms of the result with the log's.
    /// - Parameter maximumBytes: The number of bytes of entries after which reading stops. One entry is always read.
    /// - Returns: Nil if `from` precedes the first indexed batch.
    package func readJob(
        from: LogIndex, through: LogIndex, maximumBytes: Int
    ) -> LogReadJob? {
        precondition(from <= through && from > .zero, "reading entries \(from) through \(through)")
        guard let slot = slot(for: from) else { return nil }
        var end = through
        for placement in placements[(slot + 1)...] {
            guard placement.index <= end else { break }
            guard placement.truncates else { continue }
            end = placement.index.previous
            break
        }
        return LogReadJob(
            from: from, through: end, position: placements[slot].position,
            maximumBytes: maximumBytes)
    }

    /// Forgets the indexed batches at or after a file position.
    mutating func remove(from position: LogPosition) {
        while let last = placements.last, last.position >= position { placements.removeLast() }
    }

    /// The first segment that is still needed if a snapshot covers `index`; nil if no segment can be deleted.
    /// - Returns: The segment, and the last entry before it. No later batch truncates that entry or an earlier one,
    ///   because recovery can replay a truncation only if it has read the truncated entries.
    func firstNeeded(after index: LogIndex) -> (segment: UInt64, last: LogIndex)? {
        var lowestTruncation: LogIndex?
        for place in placements.indices.reversed() where place > 0 {
            let placement = placements[place]
            if placement.truncates {
                lowestTruncation = min(lowestTruncation ?? placement.index, placement.index)
            }
            let last = placement.index.previous
            guard placements[place - 1].position.segment != placement.position.segment,
                !placement.truncates, last <= index, lowestTruncation.map({ $0 > last }) ?? true
            else { continue }
            return (placement.position.segment, last)
        }
        return nil
    }

    /// Forgets the indexed batches in all segments before `segment`.
    mutating func remove(before segment: UInt64) {
        placements.removeAll { $0.position.segment < segment }
    }

    /// The array position of the last indexed batch that starts at or before entry `index`.
    private func slot(for index: LogIndex) -> Int? {
        let low: Int = partitionPoint(count: placements.count) { placements[$0].index <= index }
        return low == 0 ? nil : low - 1
    }
}

/// Decides which batches have their file position recorded in the log's sparse index, the ``LogMap``.
///
/// These are the first batch with entries in each segment, one batch per `interval` bytes, and every batch that
/// truncates.
struct PlacementRule: Sendable {
    /// The number of bytes of batches between two batches whose positions are indexed.
    let interval: Int
    private var segment: UInt64 = 0
    private var bytesSinceLast = 0

    init(interval: Int) { self.interval = interval }

    /// Returns a batch's record for the log's sparse index; nil if the batch is not indexed.
    /// - Parameters:
    ///   - first: The batch's first entry.
    ///   - truncateFrom: The first entry that the batch discards.
    ///   - length: The batch's length in bytes.
    mutating func place(
        first: LogIndex?, truncateFrom: LogIndex?, at position: LogPosition, length: Int
    ) -> LogPlacement? {
        var placement: LogPlacement?
        if let truncateFrom {
            placement = LogPlacement(index: truncateFrom, position: position, truncates: true)
        } else if let first, position.segment != segment || bytesSinceLast >= interval {
            placement = LogPlacement(index: first, position: position, truncates: false)
        }
        if placement != nil {
            segment = position.segment
            bytesSinceLast = 0
        }
        bytesSinceLast += length
        return placement
    }
}
