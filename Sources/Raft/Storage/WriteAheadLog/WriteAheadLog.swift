// SPDX-License-Identifier: Apache-2.0

/// Stores a member's term, vote and log entries durably, in one sequence of segment files.
///
/// One thread at a time writes the log, from the end that
/// ``recover(in:founding:salt:options:)`` has found. Each job becomes one batch of records (see ``BatchHeader``), and
/// all batches of one call share one sync. Each batch records the sync watermark, which is the end of the last
/// completed sync. With it, recovery can distinguish a torn write from damage to data that was durable.
///
/// After an error, the contents of the disk are unknown, because `fsync` reports an error only once and leaves the
/// pages marked clean ("Can Applications Recover from fsync Failures?", ATC '20). So the log is fenced: every later
/// call throws the same error, and only recovery at the next start can tell what survived.
///
/// Lack of space is the exception. It leaves the log as it was before the call, and the call may be repeated.
package struct WriteAheadLog: Sendable {
    /// The sizes of the log's segments and buffers. The defaults suit a member that serves clients.
    package struct Options: Sendable {
        /// The size of a segment in bytes. A segment is made larger if a single write needs more.
        package var segmentBytes = 64 << 20
        /// The size of the segment that each start creates. It is small, because the start waits until it is
        /// zero-filled.
        package var firstSegmentBytes = 4 << 20
        /// How many bytes of the newest entries recovery returns.
        package var windowBytes = 16 << 20
        /// The number of bytes of batches between two file positions in the log's sparse index, the ``LogMap``.
        package var placementInterval = 64 << 10
        /// The number of bytes that are buffered for one write.
        package var writeBytes = 1 << 20
        /// Creates the defaults.
        package init() {}
    }

    let fileSystem: any FileSystem
    let identity: Identity
    let salt: UInt64
    let options: Options
    var segment: Segment
    /// The state of the log after the last batch.
    var state: LogState
    /// The end of the last completed sync.
    var lastSync: LogMark
    /// Whether ``lastSync`` is recorded in the files as the sync watermark.
    var isMarked = true
    var hasSpare = false
    /// True if the next (spare) segment must be preallocated at once, because the member has started with little free
    /// space. The attempt shows whether the disk is full.
    var isSpareUrgent: Bool = false
    /// The number of bytes that the last call to `perform` has written.
    private(set) var lastWriteBytes = 0
    /// A moving average of the bytes written per call to `perform`, in which one very large write counts little.
    private(set) var averageWriteBytes: Int = 0
    /// True after a failed sync. The current segment's contents after ``lastSync`` are then unknown, so the write is
    /// retried in a new segment.
    var isSegmentSpent = false
    /// The error after which the log refuses all writes, if any.
    package private(set) var failure: FileError?
    private var terms: TermIndex
    private var rule: PlacementRule
    private var lastJob: UInt64?
    private var scratch = ByteWriter()
    /// The byte arrays that the next vectored write puts before the bytes in `scratch`: long entries, which are not
    /// copied, and the bytes that were buffered before each.
    private var pieces: [[UInt8]] = []
    private var pieceBytes: Int = 0
    /// The offset in the segment at which the buffered bytes will be written.
    private var scratchStart: Int
    private var isClosed = false

    init(
        fileSystem: any FileSystem, identity: Identity, salt: UInt64, options: Options,
        segment: Segment, replay: LogReplay
    ) {
        self.fileSystem = fileSystem
        self.identity = identity
        self.salt = salt
        self.options = options
        self.segment = segment
        state = replay.state
        terms = replay.terms
        rule = replay.rule
        lastSync = segment.end
        scratchStart = segment.end.position.offset
    }

    /// Makes jobs durable, all of them with one sync, in their order.
    /// - Parameter jobs: At least one job. The jobs must continue the log: entries have no gaps, terms never
    ///   decrease, each term has at most one vote, no committed entry is truncated, and sequence numbers increase. A
    ///   violation is a bug in the caller that would lose data, so it traps.
    /// - Throws: `noSpace` if the disk is full. The same jobs, or a prefix of them, may then be retried. After any
    ///   other error the log is fenced, and it is unknown how many of the jobs are durable.
    /// - Complexity: O(bytes) and one or few writes; no allocation per record.
    package mutating func perform(_ jobs: [LogJob]) throws(FileError) -> LogJobsDone {
        precondition(!jobs.isEmpty, "no job to perform")
        if let failure { throw failure }
        var placements: [LogPlacement] = []
        var bytes = 0
        for job in jobs { bytes += BatchHeader.batchLength(payload: job.payloadLength) }
        let start = (state, terms, rule, lastJob)
        do throws(FileError) {
            try makeRoom(for: bytes)
            for job in jobs {
                if let placement = try append(job) { placements.append(placement) }
                if pieceBytes + scratch.bytes.count >= options.writeBytes { try flush() }
            }
            try flush()
            try sync()
        } catch {
            (state, terms, rule, lastJob) = start
            throw giveUp(error)
        }
        isMarked = false
        lastWriteBytes = bytes
        averageWriteBytes += (min(bytes, 1 << 20) - averageWriteBytes) / 16
        if hasBulkWrites { segment.evict(keeping: 2 << 20, in: fileSystem) }
        return LogJobsDone(through: jobs[jobs.count - 1].sequence, placements: placements)
    }

    /// Writes the sync watermark in an empty batch, unless the last sync is already recorded.
    ///
    /// Call this when the log has been idle for 50 ms, and before closing it. Otherwise damage to the data of the
    /// last sync could be mistaken for a torn write.
    /// - Throws: As ``perform(_:)`` does.
    package mutating func mark() throws(FileError) {
        if let failure { throw failure }
        guard !isMarked else { return }
        let start = state
        do throws(FileError) {
            try makeRoom(for: BatchHeader.batchLength(payload: 0))
            // If a new segment was started, its header already records the sync watermark.
            guard !isMarked else { return }
            try appendBatch(truncateFrom: nil, entries: [])
            try flush()
            try sync()
        } catch {
            state = start
            throw giveUp(error)
        }
        isMarked = true
    }

    private mutating func sync() throws(FileError) {
        isSegmentSpent = true
        try fileSystem.sync(segment.file)
        isSegmentSpent = false
        lastSync = segment.end
    }

    /// Makes the log refuse all further writes after an error. For lack of space, it only discards the unsynced
    /// batches.
    private mutating func giveUp(_ error: FileError) -> FileError {
        if error.reason == .noSpace {
            (pieces, pieceBytes) = ([], 0)
            scratch.bytes.removeAll(keepingCapacity: true)
            segment.end = lastSync
        } else {
            failure = error
        }
        return error
    }

    /// Closes the log's file without syncing it. The log must not be used afterwards.
    package mutating func close() {
        guard !isClosed else { return }
        isClosed = true
        fileSystem.close(segment.file)
    }

    private mutating func makeRoom(for bytes: Int) throws(FileError) {
        if isSegmentSpent || segment.end.position.offset + bytes > segment.capacity {
            try roll(toHold: bytes)
        }
        scratchStart = segment.end.position.offset
    }

    /// Encodes a job as a batch in the write buffer, and returns its position if the log's sparse index needs it.
    private mutating func append(_ job: LogJob) throws(FileError) -> LogPlacement? {
        check(job)
        let position = segment.end.position
        if let from = job.truncateFrom { terms.truncate(from: from) }
        for entry in job.entries { terms.append(entry.term) }
        lastJob = job.sequence
        state.hardState = job.hardState
        state.lastIndex = terms.lastIndex
        state.lastTerm = terms.lastTerm
        state.commit = max(state.commit, min(job.commit, terms.lastIndex))
        try appendBatch(truncateFrom: job.truncateFrom, entries: job.entries)
        return rule.place(
            first: job.entries.first?.index, truncateFrom: job.truncateFrom, at: position,
            length: segment.end.position.offset - position.offset)
    }

    private mutating func appendBatch(
        truncateFrom: LogIndex?, entries: [LogEntry]
    ) throws(FileError) {
        var length = 0
        var checksum = segment.life.seed
        for entry in entries {
            length += entry.bytes.count
            checksum =
                entry.isLong
                ? LogEntry.checksum(of: entry.bytes, continuing: checksum)
                : CRC32C.checksum(entry.bytes, in: 0..<entry.bytes.count, continuing: checksum)
        }
        state.sequence += 1
        var header = BatchHeader(
            state: state, truncateFrom: truncateFrom, mark: lastSync,
            previousChecksum: segment.end.checksum, payloadLength: length,
            recordCount: entries.count, payloadChecksum: checksum)
        let offset = segment.end.position.offset
        header.write(to: &scratch, offset: offset, life: segment.life)
        for entry in entries {
            if entry.bytes.count >= options.writeBytes {
                // Write a very long entry separately, because a file system may copy the pieces of a gathered write.
                try write()
                try write(entry.bytes)
            } else if entry.isLong {
                pieceBytes += scratch.bytes.count + entry.bytes.count
                pieces.append(exchange(&scratch.bytes, with: []))
                pieces.append(entry.bytes)
            } else {
                scratch.write(raw: entry.bytes)
            }
        }
        let padded = BatchHeader.batchLength(payload: length)
        BatchHeader.pad(&scratch, payload: length)
        segment.end = LogMark(
            LogPosition(segment: segment.life.number, offset: offset + padded),
            checksum: header.checksum)
    }

    private mutating func flush() throws(FileError) {
        try write()
        precondition(
            scratchStart == segment.end.position.offset && scratchStart <= segment.capacity,
            "wrote up to \(scratchStart) of \(segment.capacity), expected \(segment.end)")
    }

    /// Writes all buffered batches to the segment, without syncing it.
    private mutating func write() throws(FileError) {
        if !pieces.isEmpty {
            pieces.append(scratch.bytes)
            try fileSystem.write(segment.file, at: scratchStart, pieces: pieces)
            scratchStart += pieceBytes + scratch.bytes.count
            (pieces, pieceBytes) = ([], 0)
        } else if !scratch.bytes.isEmpty {
            try write(scratch.bytes)
        }
        // Release the buffer if a job with many entries has made it very large.
        if scratch.bytes.capacity > 4 * options.writeBytes { scratch = ByteWriter() }
        scratch.bytes.removeAll(keepingCapacity: true)
    }

    private mutating func write(_ bytes: [UInt8]) throws(FileError) {
        try fileSystem.write(segment.file, at: scratchStart, bytes)
        scratchStart += bytes.count
    }

    /// Traps on a job that does not continue the log: writing it would lose or forge entries.
    private func check(_ job: LogJob) {
        if let lastJob {
            precondition(
                job.sequence > lastJob, "job \(job.sequence) comes after job \(lastJob)")
        }
        precondition(
            job.hardState.follows(state.hardState),
            "hard state \(job.hardState) after \(state.hardState)")
        if let from = job.truncateFrom {
            precondition(
                from > state.commit && from <= terms.lastIndex.next,
                "truncating from \(from); committed \(state.commit), last \(terms.lastIndex)")
        }
        var index = job.truncateFrom?.previous ?? terms.lastIndex
        guard case .term(var term) = terms.term(at: index) else {
            preconditionFailure("the log has no entry \(index) to continue")
        }
        for entry in job.entries {
            precondition(
                entry.index == index.next && entry.term >= term
                    && entry.term <= job.hardState.term,
                "entry \(entry.index) of term \(entry.term) after entry \(index) of term \(term), "
                    + "in term \(job.hardState.term)")
            index = entry.index
            term = entry.term
        }
    }
}

extension LogJob {
    /// Bytes of the job's records.
    fileprivate var payloadLength: Int { entries.reduce(0) { $0 + $1.bytes.count } }
}
