// SPDX-License-Identifier: Apache-2.0

/// A compacted segment that is kept for a ``LogHold``. It can be read without its neighbors.
///
/// The body of its index file has these fields, with their sizes in bytes:
///
/// - the last entry's index (8)
/// - the number of skip decisions (4), and for each decision its index (8) and its command (12)
/// - for each placement, its index (8), its offset (8) and whether it truncates (1)
package struct RetainedSegment: Sendable {
    let number: UInt64
    /// The index just before the segment's first entry. The segment has the committed entries from there through
    /// `last`.
    let base: LogIndex
    let last: LogIndex
    private(set) var decisions: [SkipDecisions.Decision] = []
    var byteCount: Int = 0
    /// Where the entries are in the segment file. It is emptied once the index file has that information, so that
    /// memory does not grow with the retained bytes.
    var placements: [LogPlacement]

    /// Returns the segments before segment number `end` that hold entries.
    static func all(before end: UInt64, in map: LogMap, _ decisions: SkipDecisions)
        -> [RetainedSegment]
    {
        var (segments, start): ([RetainedSegment], Int) = ([], 0)
        for (position, next) in map.placements.enumerated() {
            let first: LogPlacement = map.placements[start]
            guard first.position.segment < end else { break }
            guard next.position.segment != first.position.segment else { continue }
            if next.index > first.index {
                segments.append(
                    RetainedSegment(
                        number: first.position.segment, base: first.index.previous,
                        last: next.index.previous,
                        decisions: decisions.all.filter { first.index..<next.index ~= $0.index },
                        placements: Array(map.placements[start..<position])))
            }
            start = position
        }
        return segments
    }

    func writeIndex(in fileSystem: any FileSystem) throws(FileError) {
        try RetentionFiles.write(RetentionFiles.indexPath(number), in: fileSystem) { writer in
            writer.write(last.rawValue)
            writer.write(UInt32(decisions.count))
            for decision in decisions {
                writer.write(decision.index.rawValue)
                writer.write(position: decision.command)
            }
            for placement in placements {
                writer.write(placement.index.rawValue)
                writer.write(UInt64(placement.position.offset))
                placement.truncates.write(to: &writer)
            }
        }
    }

    /// Reads the index file of a retained segment. Returns nil if that file is missing or damaged.
    static func readIndex(of number: UInt64, in fileSystem: any FileSystem) throws(FileError)
        -> RetainedSegment?
    {
        guard var reader = try RetentionFiles.read(RetentionFiles.indexPath(number), in: fileSystem)
        else { return nil }
        var (decisions, placements): ([SkipDecisions.Decision], [LogPlacement]) = ([], [])
        do throws(DecodingFailure) {
            let last: LogIndex = LogIndex(try reader.read())
            for _ in 0..<(try reader.read(UInt32.self)) {
                decisions.append(
                    SkipDecisions.Decision(
                        index: LogIndex(try reader.read()), command: try reader.readPosition()))
            }
            while reader.remaining > 0 {
                placements.append(
                    LogPlacement(
                        index: LogIndex(try reader.read()),
                        position: LogPosition(
                            segment: number, offset: try Snapshot.length(from: &reader)),
                        truncates: try Bool(from: &reader)))
            }
            guard let first = placements.first?.index, first > .zero else { return nil }
            return RetainedSegment(
                number: number, base: first.previous, last: last, decisions: decisions,
                placements: placements)
        } catch {
            return nil
        }
    }

    /// Reads at least one entry, and at most to the end of the segment.
    /// - Throws: `.logDamaged` if a file is damaged or missing, or `.inputOutput`.
    func entries(
        after index: LogIndex, maximumBytes: Int, in fileSystem: any FileSystem,
        of identity: Identity
    ) throws(RaftError) -> [LogEntry] {
        let stored: RetainedSegment? = try reporting { () throws(FileError) in
            try Self.readIndex(of: number, in: fileSystem)
        }
        guard
            let job = LogMap(stored?.placements ?? []).readJob(
                from: index.next, through: last, maximumBytes: maximumBytes)
        else { throw .damage(RetentionFiles.indexPath(number), at: 0, "it is not a valid index") }
        return try WriteAheadLog.read(
            job, fromSegmentAt: RetentionFiles.segmentPath(number), in: fileSystem,
            identity: identity)
    }

    /// Deletes a retained segment and its index file.
    ///
    /// The index file is deleted last, because a start after a crash needs it to tell which entries are gone.
    static func remove(_ number: UInt64, in fileSystem: any FileSystem) {
        try? fileSystem.remove(RetentionFiles.segmentPath(number))
        try? fileSystem.remove(RetentionFiles.indexPath(number))
    }
}
