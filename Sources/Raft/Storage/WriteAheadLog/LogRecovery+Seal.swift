// SPDX-License-Identifier: Apache-2.0

extension LogRecovery {
    /// The new segment that recovery has created.
    struct Sealed {
        let segment: Segment
        let fileSystem: any FileSystem

        /// Frees the unused end of the previous segment.
        ///
        /// The truncated bytes were either copied into the new segment or never part of the log. The new segment's
        /// header, which is already durable, records where the previous segment ends.
        func removeVoid(after end: End) throws(FileError) {
            let position = end.durable.mark.position
            guard position.segment > 0 else { return }
            let file = try fileSystem.open(Storage.segmentPath(position.segment), .update)
            defer { fileSystem.close(file) }
            guard try fileSystem.size(of: file) > position.offset else { return }
            try fileSystem.truncate(file, to: position.offset)
        }
    }

    /// Creates a new segment that begins with a copy of the recovered batches that are not known to be durable, which
    /// are those after the sync watermark.
    mutating func seal(
        _ end: End, as number: UInt64, salt: UInt64
    ) throws(RaftError) -> Sealed {
        let previous = end.durable.mark
        let life = WriteAheadLog.life(of: number, identity: identity, salt: salt)
        let (batches, sealed) = try copyBatches(from: end, into: life)
        let needed = SegmentHeader.blockLength + batches.count
        try reporting { () throws(FileError) in try removeLeftovers() }
        // Keep the new segment small, so that a member can start on a nearly full disk. The unused end of the previous
        // segment is freed afterwards.
        let fitting: Int = max(16 << 10, (fileSystem.space()?.freeBytes ?? .max) / 8192 * 4096)
        let header = SegmentHeader(
            identity: identity, life: life,
            capacity: max(min(options.firstSegmentBytes, fitting), needed),
            previous: previous, sealed: sealed, base: end.durable.state)
        let segment = try reporting { () throws(FileError) in
            try Segment.create(in: fileSystem, header: header, batches: batches)
        }
        return Sealed(segment: segment, fileSystem: fileSystem)
    }

    /// Re-encodes the batches that are not known to be durable (those after the sync watermark) for the segment that
    /// recovery creates.
    private mutating func copyBatches(
        from end: End, into life: SegmentLife
    ) throws(RaftError) -> (bytes: [UInt8], sealed: LogMark) {
        var last = life.start
        let start = end.durable.mark.position
        guard start.offset < end.offset else { return ([], last) }
        var reader = try SegmentReader.open(
            start.segment, in: fileSystem, identity: identity)
        defer { reader.close() }
        replay.forgetPlacements(from: start)
        var writer = ByteWriter(capacity: end.offset - start.offset)
        var offset = start.offset
        while offset < end.offset {
            guard let batch = try reader.batch(at: offset) else {
                throw RaftError(FileError("read", reader.path, .inputOutput))
            }
            offset = batch.end
            replay.note(batch.header, at: last.position)
            let checksum = batch.header.write(
                copying: reader.records(of: batch), to: &writer, after: last, life: life,
                mark: end.durable.mark)
            last = LogMark(
                LogPosition(
                    segment: life.number,
                    offset: SegmentHeader.blockLength + writer.bytes.count),
                checksum: checksum)
        }
        return (writer.bytes, last)
    }

    private mutating func removeLeftovers() throws(FileError) {
        let leftovers = [Storage.nextPath, Storage.sparePath]
        let names: [String] = try fileSystem.list(Storage.logDirectory)
        // After the last log hold is released, a power failure can undo the deletion of a retained file but not that of
        // `wal/holds`. The member must then review its retained files, or they would stay until the next hold.
        let segments: [UInt64] = RetentionFiles.numbers(
            among: names, of: RetentionFiles.segmentPath)
        let snapshots: [LogIndex] = try RetentionFiles.snapshots(in: fileSystem)
        if !segments.isEmpty || !snapshots.isEmpty { hasHolds = true }
        for name in names {
            let path = "\(Storage.logDirectory)/\(name)"
            if path == RetentionFiles.holdsPath { hasHolds = true }
            if leftovers.contains(path) { try fileSystem.remove(path) }
        }
    }
}

extension BatchHeader {
    /// Appends a copy of this batch with the given records, encoded for another position in the log's files.
    /// - Returns: The checksum of the copy.
    func write(
        copying records: ByteReader, to writer: inout ByteWriter, after last: LogMark,
        life: SegmentLife, mark: LogMark
    ) -> UInt32 {
        let payload = Array(records.bytes[records.position..<records.end])
        var header = self
        header.payloadLength = payload.count
        header.mark = mark
        header.previousChecksum = last.checksum
        header.payloadChecksum = CRC32C.checksum(
            payload, in: 0..<payload.count, continuing: life.seed)
        header.write(to: &writer, offset: last.position.offset, life: life)
        writer.write(raw: payload)
        BatchHeader.pad(&writer, payload: payload.count)
        return header.checksum
    }
}
