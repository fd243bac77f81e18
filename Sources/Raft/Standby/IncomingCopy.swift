// SPDX-License-Identifier: Apache-2.0

/// A snapshot of the source cluster that a standby is receiving. Its parts are stored in the standby's own log.
struct IncomingCopy: Sendable {
    /// The log entries with the first and the latest part of the source cluster's snapshot.
    private(set) var entries: ClosedRange<LogIndex>
    private(set) var byteCount: Int = 0
    private var checksum: UInt32 = 0
    /// The start of the snapshot file, which has the snapshot metadata and the header of the session table.
    private var head: [UInt8] = []

    init(first: LogIndex) { entries = first...first }

    mutating func add(_ part: [UInt8], at index: LogIndex) {
        entries = entries.lowerBound...index
        head += part.prefix(2 << 20 - head.count)
        checksum = CRC32C.checksum(part, in: part.indices, continuing: checksum)
        byteCount += part.count
    }

    /// Verifies the checksum and the headers of the source cluster's snapshot, once all its parts have arrived.
    /// - Returns: The contents of its headers, and the range of the bytes between the headers and the trailer.
    func verified() throws(DecodingFailure) -> (
        source: SourceCursor, header: SessionHeader, body: Range<Int>
    ) {
        // The running checksum includes the file's own CRC. Any data that is followed by its own CRC has the same CRC,
        // and four zero bytes are the shortest example.
        guard checksum == CRC32C.checksum([0, 0, 0, 0], in: 0..<4) else {
            throw DecodingFailure("a correct checksum", at: byteCount)
        }
        var reader: ByteReader = ByteReader(head)
        let snapshot: SnapshotHead = try SnapshotHead(from: &reader)
        guard snapshot.version == Snapshot.version else {
            throw DecodingFailure("format \(Snapshot.version)", at: 8)
        }
        let header: SessionHeader = try SessionHeader(from: &reader)
        guard
            !header.hasStandbyState
                || (try? StandbyState(reader.readCounted()))?.isStandby == false,
            reader.position <= byteCount - Snapshot.trailerLength
        else { throw DecodingFailure("the snapshot of a primary", at: reader.position) }
        let origin: Origin = snapshot.origin
        let source: SourceCursor = SourceCursor(
            index: origin.last.index, time: origin.time, versions: origin.versions,
            streams: header.streams,
            skipped: header.skipped)
        return (source, header, reader.position..<byteCount - Snapshot.trailerLength)
    }
}

/// A complete copy of the source cluster's snapshot, from which a standby builds its own snapshot.
///
/// The source's headers are replaced, and the rest is unchanged.
package struct CompletedCopy: Sendable {
    package let entries: ClosedRange<LogIndex>
    /// The headers with which the standby's snapshot begins, in place of those of the source cluster's snapshot: the
    /// session table's header and the ``StandbyState``.
    package let preamble: [UInt8]
    private let body: Range<Int>
    private var offset: Int = 0

    /// Prepares the standby's own snapshot. Returns nil unless all of the source cluster's snapshot has arrived.
    init?(_ metadata: ReplicatedMetadata) {
        var state: StandbyState = metadata.standby
        guard state.position != nil, let copy = state.copy, var found = try? copy.verified() else {
            return nil
        }
        state.install(at: found.source)
        (found.header.skipped, found.header.streams, found.header.hasStandbyState) = (
            metadata.skipped, metadata.sessions.streams, true
        )
        var writer: ByteWriter = ByteWriter()
        found.header.write(to: &writer)
        writer.write(counted: state.encoded)
        (entries, preamble, body) = (copy.entries, writer.bytes, found.body)
    }

    /// Returns the part of the source snapshot's body that a log entry holds. Call it for each of the
    /// ``entries`` in order.
    package mutating func part(in entry: LogEntry) -> [UInt8] {
        guard entry.standbyAction == .copy, let bytes = StandbyStep(entry)?.bytes else { return [] }
        defer { offset += bytes.count }
        return Array(
            bytes[(body.lowerBound - offset..<body.upperBound - offset).clamped(to: bytes.indices)])
    }

    func install(at origin: Origin, _ map: LogMap, in snapshots: inout SnapshotStore)
        throws(FileError) -> LogReader.Done
    {
        try snapshots.begin(origin)
        try snapshots.append(preamble)
        var (rest, next): (CompletedCopy, LogIndex) = (self, entries.lowerBound)
        while next <= entries.upperBound,
            let job = map.readJob(from: next, through: entries.upperBound, maximumBytes: 4 << 20)
        {
            let found: [LogEntry]
            do throws(RaftError) {
                found = try WriteAheadLog.read(
                    job, in: snapshots.fileSystem, identity: snapshots.identity)
            } catch {
                return .failed(error)
            }
            for entry in found { try snapshots.append(rest.part(in: entry)) }
            next = next + found.count
        }
        guard rest.offset == body.upperBound + Snapshot.trailerLength,
            let (snapshot, _) = try snapshots.finish()
        else {
            return .failed(
                RaftError(
                    .inputOutput,
                    "the log lacks a part of the copy that begins at entry \(entries.lowerBound)"))
        }
        return .snapshotFinished(snapshot, nil)
    }
}
