// SPDX-License-Identifier: Apache-2.0

/// Finds the entries that can still be read in a log that may be damaged. Changes no file.
///
/// It collects every valid batch header in all segments. Then it replays the entries after a snapshot, up to the
/// first one that is missing or damaged. Damage outside the needed entries, such as in a segment header, loses
/// nothing.
struct LogSalvage {
    /// The entries of one batch that no later batch has truncated.
    private struct Run {
        /// The segment that holds the batch, as an index into ``headers``.
        let segment: Int
        let offset: Int
        let payloadLength: Int
        let first: LogIndex
        var last: LogIndex
        /// False if unreadable batches lie between this batch and the previous readable one, and may have replaced that
        /// batch's entries.
        let followsPrevious: Bool
    }

    private let fileSystem: any FileSystem
    private let identity: Identity
    private let migrateCommand: CommandMigration
    /// The header of each readable segment; reconstructed where the stored header is damaged.
    private var headers: [SegmentHeader] = []
    /// The entries of each readable batch, in rising order of indexes, with gaps where batches are unreadable.
    private var runs: [Run] = []
    /// The log state in the last batch header or segment header that was read.
    private var state = LogState()
    /// The index and term of the last entry in the most recently read batch that has entries.
    private var tail = LogEnd.zero
    /// Whether the entries of the last readable batch are known to be still part of the log.
    private var isTailCurrent = true

    /// Reads the headers of all segments and batches.
    init(
        _ numbers: [UInt64], in fileSystem: any FileSystem, of identity: Identity,
        commands migrateCommand: @escaping CommandMigration
    ) throws(RaftError) {
        self.fileSystem = fileSystem
        self.identity = identity
        self.migrateCommand = migrateCommand
        for number in numbers {
            let stored = try storedHeader(number)
            let found = stored == nil ? try reconstructedHeader(number) : stored
            guard let header = found else { continue }
            if let stored {
                // The member began a new log here, after a snapshot that did not match the old log.
                if stored.previous == .none, !runs.isEmpty { isTailCurrent = false }
                note(stored.base, expecting: state.sequence, keeping: stored.base.lastIndex)
            }
            let end = try storedHeader(number + 1)?.previous.position
            headers.append(header)
            try readBatchHeaders(upTo: end?.segment == number ? end?.offset : nil)
        }
    }

    /// Passes the entries that follow `start` without a gap to `body`, in order.
    /// - Returns: The last of them; `start` if there is none.
    func replay(
        after start: LogEnd, _ body: (LogEntry) throws(RaftError) -> Void
    ) throws(RaftError) -> LogEnd {
        var last = start
        // True while reading a log that has a different entry at `start`. The snapshot has superseded that log.
        var isSuperseded = false
        var reader: SegmentReader?
        defer { reader?.close() }
        for run in runs where run.last >= start.index {
            guard run.first <= last.index.next else { break }
            if isSuperseded, run.followsPrevious { continue }
            isSuperseded = false
            for entry in try entries(of: run, &reader) where entry.index >= start.index {
                if entry.index == start.index { isSuperseded = entry.term != start.term }
                if entry.index == start.index || isSuperseded { continue }
                // If unreadable batches precede this one, accept its first entry only if it follows the snapshot
                // directly or has the previous entry's term. Consecutive entries of one term come from one leader, so
                // they belong to the same log.
                guard entry.index == last.index.next, entry.term >= last.term,
                    entry.index > run.first || run.followsPrevious || last == start
                        || entry.term == last.term
                else { return last }
                let isLegacy = headers[run.segment].life.isLegacy
                try body(isLegacy ? try entry.migrated(in: identity.group, migrateCommand) : entry)
                last = LogEnd(term: entry.term, index: entry.index)
            }
        }
        return last
    }

    /// Passes every readable entry after `index` to `body`, in order, including those after a gap.
    func forEach(after index: LogIndex, _ body: (LogEntry) throws(RaftError) -> Void)
        throws(RaftError)
    {
        var reader: SegmentReader?
        defer { reader?.close() }
        for run in runs where run.last > index {
            for entry in try entries(of: run, &reader) where entry.index > index { try body(entry) }
        }
    }

    /// Reads the entries of one batch up to the first damaged one. Each entry has its own checksum.
    private func entries(
        of run: Run, _ reader: inout SegmentReader?
    ) throws(RaftError) -> [LogEntry] {
        if reader?.header.life != headers[run.segment].life {
            reader.take()?.close()
            reader = try open(headers[run.segment])
        }
        guard var records = try reader?.uncheckedRecords(at: run.offset, length: run.payloadLength)
        else { return [] }
        var entries: [LogEntry] = []
        while run.first + entries.count <= run.last,
            let entry = try? LogEntry(from: &records, group: identity.group),
            entry.index == run.first + entries.count
        {
            entries.append(entry)
        }
        return entries
    }

    /// Reads the batch headers of the segment that was added last.
    private mutating func readBatchHeaders(upTo limit: Int?) throws(RaftError) {
        var reader = try open(headers[headers.count - 1])
        defer { reader.close() }
        var offset = SegmentHeader.blockLength
        var sequence: UInt64 = 0
        while offset < min(limit ?? .max, reader.size) {
            // Skip stale batches: a write that ran out of space may have left some after the end of the log. They have
            // lower sequence numbers.
            guard let batch = try reader.batchHeader(at: offset), batch.state.sequence > sequence,
                (0..<1 << 48).contains(batch.payloadLength)
            else {
                offset += SegmentHeader.blockLength
                continue
            }
            sequence = batch.state.sequence
            note(batch.state, expecting: state.sequence + 1, keeping: batch.firstIndex.previous)
            if batch.recordCount > 0 {
                runs.append(
                    Run(
                        segment: headers.count - 1, offset: offset,
                        payloadLength: batch.payloadLength, first: batch.firstIndex,
                        last: state.lastIndex, followsPrevious: isTailCurrent))
                tail = LogEnd(term: state.lastTerm, index: state.lastIndex)
                isTailCurrent = true
            }
            offset += BatchHeader.batchLength(payload: batch.payloadLength)
        }
    }

    /// Takes over the log state from a batch header or segment header. Drops the entries that it truncates, and notes
    /// whether unreadable batches before it may have replaced entries.
    /// - Parameters:
    ///   - sequence: The batch sequence number that `next` has if no batch before it was unreadable.
    ///   - kept: Entries after this index were truncated.
    private mutating func note(
        _ next: LogState, expecting sequence: UInt64, keeping kept: LogIndex
    ) {
        if next.sequence != sequence, state.commit < state.lastIndex { isTailCurrent = false }
        if LogEnd(term: next.lastTerm, index: next.lastIndex) == tail { isTailCurrent = true }
        while let run = runs.last, run.first > kept {
            isTailCurrent = isTailCurrent && run.followsPrevious
            runs.removeLast()
        }
        if let run = runs.last, run.last > kept { runs[runs.count - 1].last = kept }
        state = next
    }

    private func open(_ header: SegmentHeader) throws(RaftError) -> SegmentReader {
        try SegmentReader.open(
            header.life.number, in: fileSystem, identity: identity, salvaging: true,
            assuming: header)
    }

    /// Reads a segment's header; nil if the segment is missing or its header is damaged.
    private func storedHeader(_ number: UInt64) throws(RaftError) -> SegmentHeader? {
        do throws(RaftError) {
            let reader = try SegmentReader.open(
                number, in: fileSystem, identity: identity, salvaging: true, acceptingLegacy: true)
            reader.close()
            return reader.header
        } catch {
            guard error.code == .logDamaged else { throw error }
            return nil
        }
    }

    /// Rebuilds enough of a damaged segment header to read the segment's batches, each of which repeats its salt.
    /// Returns nil if no valid batch is found.
    private func reconstructedHeader(_ number: UInt64) throws(RaftError) -> SegmentHeader? {
        func header(_ life: SegmentLife) -> SegmentHeader {
            SegmentHeader(
                identity: identity, life: life, capacity: 0, previous: .none, sealed: life.start,
                base: LogState())
        }
        var reader: SegmentReader
        do throws(RaftError) {
            reader = try open(header(SegmentLife(identity: identity, number: number, salt: 0)))
        } catch {
            guard error.code == .logDamaged else { throw error }
            return nil
        }
        defer { reader.close() }
        return try reader.lifeFromBatches().map(header)
    }
}
