// SPDX-License-Identifier: Apache-2.0

/// Where in the files the log's entries are: one place in every 64 KiB, the rest is found by reading on.
///
/// Kept beside the log's other state and fed with the placements that each completion brings; the
/// lane that reads needs nothing but the jobs made here.
package struct LogMap: Sendable, Equatable {
    /// Rising in position, and in index too; only a truncation without entries may share its index with
    /// the batch that later has the entry.
    private(set) var placements: [LogPlacement] = []

    /// Creates the map of an empty log.
    package init() {}

    /// Where the batch with an entry starts.
    package func position(of index: LogIndex) -> LogPosition? {
        placements.last { $0.index <= index }?.position
    }

    /// Creates a map from the placements of another.
    init(_ placements: [LogPlacement]) { self.placements = placements }

    /// Takes in where a batch stands.
    ///
    /// Placements come in the order of the batches; one that truncates removes what it voids.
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

    /// Where to begin reading to find an entry; nil if nothing is known that far back.
    /// - Complexity: O(log(number of placements)).
    package func position(for index: LogIndex) -> LogPosition? {
        slot(for: index).map { placements[$0].position }
    }

    /// A request for entries from `from` on, as many of those up to `through` as one job can find.
    ///
    /// It stops short of the next entry that replaced others, because those others stand before it in
    /// the files: the rest takes another job. All of the entries must be durable. Whoever gets the
    /// answer compares the entries' terms with the log's: it may have been truncated since.
    /// - Parameter maximumBytes: Bytes of entries after which reading stops; one is always read.
    /// - Returns: Nil if nothing is known that far back.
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

    /// Forgets what stands at or after a place.
    mutating func remove(from position: LogPosition) {
        while let last = placements.last, last.position >= position { placements.removeLast() }
    }

    /// The first segment that is needed by whoever knows all entries up to `index`, if there are others before it.
    /// - Returns: The segment, and the last entry before it. No entry up to there was replaced later: a start has to
    ///   find what is truncated.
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

    /// Forgets segments before one.
    mutating func remove(before segment: UInt64) {
        placements.removeAll { $0.position.segment < segment }
    }

    /// The last placement at or before `index`.
    private func slot(for index: LogIndex) -> Int? {
        var low = 0
        var high = placements.count
        while low < high {
            let middle = (low + high) / 2
            if placements[middle].index <= index { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? nil : low - 1
    }
}

/// Decides which batches get a place in the map: a segment's first, one in so many bytes, and each that
/// truncates.
struct PlacementRule: Sendable {
    /// Bytes of batches for one placement.
    let interval: Int
    private var segment: UInt64 = 0
    private var bytesSinceLast = 0

    init(interval: Int) { self.interval = interval }

    /// The placement of a batch, if it gets one.
    /// - Parameters:
    ///   - first: The batch's first entry.
    ///   - truncateFrom: The first entry it voids.
    ///   - length: Its length in bytes.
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
