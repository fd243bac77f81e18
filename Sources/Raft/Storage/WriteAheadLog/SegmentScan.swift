// SPDX-License-Identifier: Apache-2.0

/// Iterates over the batches of a segment, and distinguishes a torn tail from damage.
///
/// Let `P` be the first position without a batch that continues the previous one. In the last segment, `P` is the end
/// of the log, unless a later batch's sync watermark or the segment's own header shows that data beyond `P` was
/// durable. In any other segment, the successor's header records the end, and a `P` before that end is damage.
/// ("Protocol-Aware Recovery", FAST '18, §3.3.)
struct SegmentScan {
    /// Where the next batch would start.
    private(set) var offset: Int
    /// The end of the last batch that is known to be durable, followed by the ends of all later batches.
    private var checkpoints: [LogRecovery.Checkpoint]
    private let header: SegmentHeader
    /// Where the segment ends, according to the next segment's header; nil for the last segment.
    private let limit: LogMark?
    private var isSealReached: Bool

    init(header: SegmentHeader, limit: LogMark?, state: LogState) {
        self.header = header
        self.limit = limit
        let start = header.life.start
        offset = start.position.offset
        checkpoints = [LogRecovery.Checkpoint(mark: start, state: state)]
        isSealReached = header.sealed == start
    }

    /// The last position that is known to be durable.
    var durable: LogRecovery.Checkpoint { checkpoints[0] }

    private var last: LogRecovery.Checkpoint { checkpoints[checkpoints.count - 1] }

    /// Reads the next batch; nil at the end of the segment, at a torn write, or at damage.
    mutating func next(_ reader: inout SegmentReader) throws(RaftError) -> SegmentReader.Batch? {
        if let limit, offset >= limit.position.offset { return nil }
        guard let batch = try reader.batch(at: offset),
            batch.header.previousChecksum == last.mark.checksum,
            batch.header.state.sequence == last.state.sequence + 1
        else { return nil }
        try adopt(batch.header.mark, foundAt: offset, path: reader.path)
        offset = batch.end
        let end = LogMark(
            LogPosition(segment: header.life.number, offset: offset),
            checksum: batch.header.checksum)
        checkpoints.append(LogRecovery.Checkpoint(mark: end, state: batch.header.state))
        if end == header.sealed {
            isSealReached = true
            checkpoints.removeFirst(checkpoints.count - 1)
        }
        return batch
    }

    /// Checks that the scan has stopped at a valid end of the segment.
    /// - Throws: `.logDamaged` if an interrupted write cannot explain where the scan has stopped.
    mutating func requireSound(_ reader: inout SegmentReader) throws(RaftError) {
        guard isSealReached else {
            throw .damage(
                reader.path, at: offset,
                "there is no valid batch, although the segment was synced up to byte "
                    + "\(header.sealed.position.offset)")
        }
        guard let limit else { return try requireTornTail(&reader) }
        guard last.mark == limit else {
            throw .damage(
                reader.path, at: min(offset, limit.position.offset),
                "the valid batches do not reach byte \(limit.position.offset), where the next segment "
                    + "says this one ends")
        }
        // The whole segment was durable before its successor was created.
        checkpoints.removeFirst(checkpoints.count - 1)
    }

    /// Skips damage, and resumes the scan after the next batch whose header is intact.
    ///
    /// That header records the state of the log, regardless of what was lost before it.
    /// - Returns: The state in that header; nil if there is no such batch.
    mutating func skipDamage(_ reader: inout SegmentReader) throws(RaftError) -> LogState? {
        let limit = limit?.position.offset ?? reader.size
        var candidate = offset
        while candidate < limit {
            if let found = try reader.batchHeader(at: candidate),
                found.state.sequence > last.state.sequence, found.payloadLength >= 0,
                found.payloadLength < limit - candidate
            {
                offset = candidate + BatchHeader.batchLength(payload: found.payloadLength)
                let position = LogPosition(segment: header.life.number, offset: offset)
                checkpoints = [
                    LogRecovery.Checkpoint(
                        mark: LogMark(position, checksum: found.checksum), state: found.state)
                ]
                isSealReached = isSealReached || position >= header.sealed.position
                return found.state
            }
            candidate += SegmentHeader.blockLength
        }
        return nil
    }

    private mutating func adopt(
        _ mark: LogMark, foundAt offset: Int, path: String
    ) throws(RaftError) {
        guard mark.position > durable.mark.position else { return }
        guard let slot = checkpoints.firstIndex(where: { $0.mark == mark }) else {
            throw .damage(
                path, at: offset,
                "the batch does not match the data before it")
        }
        checkpoints.removeFirst(slot)
    }

    private func requireTornTail(_ reader: inout SegmentReader) throws(RaftError) {
        let end = LogPosition(segment: header.life.number, offset: offset)
        var candidate = offset + SegmentHeader.blockLength
        while candidate < reader.size {
            if let later = try reader.batchHeader(at: candidate), later.mark.position > end {
                throw .damage(
                    reader.path, at: offset,
                    "there is no valid batch, although the batch at byte \(candidate) shows that the "
                        + "segment was synced up to byte \(later.mark.position.offset)")
            }
            candidate += SegmentHeader.blockLength
        }
    }
}
