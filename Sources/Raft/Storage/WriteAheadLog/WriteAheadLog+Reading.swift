// SPDX-License-Identifier: Apache-2.0

extension WriteAheadLog {
    /// Reads entries from the segment files. It opens its own handles, so another thread may append meanwhile.
    /// - Parameters:
    ///   - job: What to read, as created by ``LogMap``. All its entries were durable at that time. If the log has
    ///     been truncated since, the result has either the old entries or their replacements.
    ///   - identity: The member that owns the log.
    /// - Returns: Entries without gaps from ``LogReadJob/from`` on: at least that one, then as many as
    ///   fit ``LogReadJob/maximumBytes``, none after ``LogReadJob/through``.
    /// - Throws: `.logDamaged` if the data is damaged, `.inputOutput`.
    package static func read(
        _ job: LogReadJob, in fileSystem: any FileSystem, identity: Identity
    ) throws(RaftError) -> [LogEntry] {
        var reading = LogReading(job: job, group: identity.group)
        var position = job.position
        while !reading.isComplete {
            // The next segment's header records where this one ends. After a restart, obsolete batches may follow
            // that end.
            let next = try header(
                of: position.segment + 1, in: fileSystem, identity: identity)
            var reader = try SegmentReader.open(
                position.segment, in: fileSystem, identity: identity)
            defer { reader.close() }
            let limit = next?.previous.position.offset ?? reader.size
            let end: Int = try reading.take(from: &reader, at: position.offset, before: limit)
            guard !reading.isComplete else { break }
            guard let next else {
                throw .damage(
                    reader.path, at: end,
                    "the log ends there without entry \(reading.next), which had been synced")
            }
            position = next.life.start.position
        }
        return reading.entries
    }

    /// Reads entries like ``read(_:in:identity:)``, but from one segment file that has been renamed to `path`.
    static func read(
        _ job: LogReadJob, fromSegmentAt path: String, in fileSystem: any FileSystem,
        identity: Identity
    ) throws(RaftError) -> [LogEntry] {
        guard
            var reader = try SegmentReader(
                segment: job.position.segment, in: fileSystem, identity: identity, at: path)
        else { throw .damage(path, at: 0, "it is missing") }
        defer { reader.close() }
        var reading: LogReading = LogReading(job: job, group: identity.group)
        _ = try reading.take(from: &reader, at: job.position.offset, before: reader.size)
        guard reading.isComplete else {
            throw .damage(path, at: reader.size, "it ends without entry \(reading.next)")
        }
        return reading.entries
    }

    private static func header(
        of number: UInt64, in fileSystem: any FileSystem, identity: Identity
    ) throws(RaftError) -> SegmentHeader? {
        let reader = try SegmentReader(segment: number, in: fileSystem, identity: identity)
        defer { reader?.close() }
        return reader?.header
    }
}

/// Collects the entries that a read job requests from consecutive batches.
private struct LogReading {
    let job: LogReadJob
    let group: GroupID
    private(set) var entries: [LogEntry] = []
    private var bytes = 0
    private var isFull = false

    init(job: LogReadJob, group: GroupID) {
        self.job = job
        self.group = group
    }

    /// The index of the next entry to collect.
    var next: LogIndex { job.from + entries.count }

    var isComplete: Bool { isFull || next > job.through }

    /// Collects the requested entries from a segment's batches, between the offsets `start` and `limit`.
    /// - Returns: The offset after the last batch that was read.
    mutating func take(from reader: inout SegmentReader, at start: Int, before limit: Int)
        throws(RaftError) -> Int
    {
        reader.chunkLength = min(max(job.maximumBytes, 64 << 10), 1 << 20)
        var offset: Int = start
        while !isComplete, offset < limit {
            guard let found = try reader.batch(at: offset) else {
                throw .damage(
                    reader.path, at: offset, "there is no valid batch where entry \(next) should be"
                )
            }
            try take(found, from: reader)
            offset = found.end
        }
        return offset
    }

    private mutating func take(
        _ found: SegmentReader.Batch, from reader: SegmentReader
    ) throws(RaftError) {
        if let from = found.header.truncateFrom { truncate(from: from) }
        // Batches that end before the next wanted entry need not be decoded.
        guard found.header.state.lastIndex >= next else { return }
        do throws(DecodingFailure) {
            var records = reader.records(of: found)
            for _ in 0..<found.header.recordCount where !isComplete {
                try add(try LogEntry(from: &records, group: group), at: records.position)
            }
        } catch {
            throw .damage(reader.path, at: found.offset, "expected \(error.expected)")
        }
    }

    private mutating func add(_ entry: LogEntry, at offset: Int) throws(DecodingFailure) {
        guard entry.index >= next else { return }
        guard entry.index == next else {
            throw DecodingFailure("entry \(next), not \(entry.index)", at: offset)
        }
        guard entries.isEmpty || bytes + entry.bytes.count <= job.maximumBytes else {
            isFull = true
            return
        }
        entries.append(entry)
        bytes += entry.bytes.count
    }

    private mutating func truncate(from index: LogIndex) {
        while let last = entries.last, last.index >= index {
            entries.removeLast()
            bytes -= last.bytes.count
        }
    }
}
