// SPDX-License-Identifier: Apache-2.0

/// The log segment file that batches are currently appended to.
struct Segment: Sendable {
    let life: SegmentLife
    let file: FileHandle
    /// The size of the file in bytes.
    let capacity: Int
    /// The position for the next batch, and the checksum of the batch before it.
    var end: LogMark
    /// The bytes before this offset have been removed from the page cache.
    var evictedBytes: Int = 0

    /// Removes the synced bytes from the page cache, except for the newest, which log shipping may still read.
    ///
    /// The next writes then reuse those pages, which is much cheaper than using new ones.
    mutating func evict(keeping keptBytes: Int, in fileSystem: any FileSystem) {
        let (step, largestFolio): (Int, Int) = (256 << 10, 2 << 20)
        let offset: Int = (end.position.offset - keptBytes) / step * step
        guard offset > evictedBytes else { return }
        // The kernel frees only whole folios (groups of cached pages), so the range overlaps the one evicted last.
        let start: Int = evictedBytes / largestFolio * largestFolio
        (fileSystem as? any BulkFileSystem)?.evict(file, start..<offset)
        evictedBytes = offset
    }

    /// Creates a durable segment. It writes and syncs the zeros, the header and the initial batches, and then renames
    /// the file.
    ///
    /// So a crash cannot leave a segment without a valid header, and the batches up to `header.sealed` can never be
    /// torn.
    /// - Parameters:
    ///   - batches: The encoded batches that follow the header, up to `header.sealed`.
    ///   - useSpare: Whether a spare of at least the capacity has been prepared.
    static func create(
        in fileSystem: any FileSystem, header: SegmentHeader, batches: [UInt8] = [],
        useSpare: Bool = false
    ) throws(FileError) -> Segment {
        let path = useSpare ? Storage.sparePath : Storage.nextPath
        let file =
            useSpare ? try fileSystem.open(path, .update) : try fileSystem.replace(path)
        do throws(FileError) {
            if !useSpare { try fileSystem.fill(file, 0..<header.capacity) }
            try fileSystem.write(file, at: 0, header.block)
            if !batches.isEmpty {
                try fileSystem.write(file, at: SegmentHeader.blockLength, batches)
            }
            try fileSystem.sync(file)
            try fileSystem.rename(path, to: Storage.segmentPath(header.life.number))
        } catch {
            fileSystem.close(file)
            // A partial segment must not use up the remaining disk space.
            if !useSpare { try? fileSystem.remove(path) }
            throw error
        }
        do throws(FileError) { try fileSystem.syncDirectory(Storage.logDirectory) } catch {
            fileSystem.close(file)
            // Report an I/O error even if the cause was lack of space, so that the log is fenced. The new segment may
            // now exist, so nothing more may be written to the previous one.
            throw FileError(error.operation, error.path, .inputOutput)
        }
        return Segment(
            life: header.life, file: file, capacity: header.capacity, end: header.sealed)
    }
}

extension WriteAheadLog {
    /// Prepares all or part of a spare segment, so that the log need not write zeros when the current segment is
    /// full.
    ///
    /// Call this on a thread other than the log thread, one call at a time, when
    /// ``spareBytesDue`` has grown. Call ``spareIsReady()`` when the spare is complete. After an error the log works
    /// without a spare, and you can try again later.
    /// - Parameters:
    ///   - part: The range to prepare, or nil for the whole segment. Earlier calls have prepared the bytes before it.
    ///   - reserve: The number of bytes that a whole spare must leave free. It is ignored if the free space is
    ///     unknown.
    ///   - writesZeros: If false, the space is only reserved where that is possible: see ``hasBulkWrites``.
    package static func prepareSegment(
        _ part: Range<Int>? = nil, in fileSystem: any FileSystem, options: Options,
        reserve: Int = 0, writesZeros: Bool = true
    ) throws(FileError) {
        let part = part ?? 0..<options.segmentBytes
        let path = Storage.sparePath
        do throws(FileError) {
            if part.lowerBound == 0, let space = fileSystem.space(),
                space.freeBytes < options.segmentBytes + reserve
            {
                throw FileError("write", path, .noSpace)
            }
            let file =
                part.lowerBound == 0
                ? try fileSystem.replace(path) : try fileSystem.open(path, .update)
            defer { fileSystem.close(file) }
            if writesZeros
                || (fileSystem as? any BulkFileSystem)?.preallocate(file, part) != true
            {
                try fileSystem.fill(file, part, isBesideLog: true)
            }
            try fileSystem.sync(file)
        } catch {
            // A partial spare segment must not use up the remaining disk space.
            try? fileSystem.remove(path)
            throw error
        }
    }

    /// Whether recent log writes are so large that zero-filling a segment in advance costs more than the file metadata
    /// updates that it saves.
    var hasBulkWrites: Bool { averageWriteBytes >= 32 << 10 }

    /// Whether a spare segment should be prepared now, so that it is ready when the current segment is full.
    package var needsSpare: Bool {
        !hasSpare && failure == nil
            && (isSpareUrgent || segment.end.position.offset >= segment.capacity / 4)
    }

    /// How many bytes of the spare (the next segment) should be prepared by now. This grows while the middle half of
    /// the current segment is written.
    ///
    /// Preparing the spare all at once would saturate the disk for a while, and on all members at the same time.
    package var spareBytesDue: Int {
        guard needsSpare else { return 0 }
        // Prepare the whole spare at once if it is urgent, or if a few more writes as large as the last one would fill
        // the current segment before a gradually prepared spare is ready.
        guard !isSpareUrgent, lastWriteBytes < segment.capacity / 8 else {
            return options.segmentBytes
        }
        let step = max(options.segmentBytes / 128, 32 << 10)
        let steps = options.segmentBytes / step
        let way = segment.end.position.offset - segment.capacity / 4
        return min(options.segmentBytes, (1 + 2 * way * steps / segment.capacity) * step)
    }

    /// Tells the log that ``prepareSegment(_:in:options:reserve:)`` has completed a spare.
    package mutating func spareIsReady() { (hasSpare, isSpareUrgent) = (true, false) }

    /// Ends the current segment and begins one that can hold `bytes` of batches.
    ///
    /// Call this only when everything written has been synced. The end of the current segment, which the new header
    /// records, must be durable before that header exists.
    mutating func roll(toHold bytes: Int) throws(FileError) {
        precondition(
            lastSync == segment.end, "rolling at \(segment.end), synced only to \(lastSync)")
        let needed = SegmentHeader.blockLength + bytes
        let useSpare = hasSpare && needed <= options.segmentBytes
        // Without a prepared spare, all writes wait until the new segment is filled with zeros, so keep it small.
        let capacity = useSpare ? options.segmentBytes : min(options.segmentBytes, 4 << 20)
        let number = segment.life.number + 1
        let life = Self.life(of: number, identity: identity, salt: salt)
        let header = SegmentHeader(
            identity: identity, life: life, capacity: max(capacity, needed),
            previous: lastSync, sealed: life.start, base: state)
        let next = try Segment.create(in: fileSystem, header: header, useSpare: useSpare)
        if useSpare { hasSpare = false }
        if hasBulkWrites { segment.evict(keeping: 0, in: fileSystem) }
        let ended = segment
        segment = next
        lastSync = next.end
        isMarked = true
        isSegmentSpent = false
        defer { fileSystem.close(ended.file) }
        do throws(FileError) {
            // Truncate the finished segment. A segment that is shorter than its capacity proves that a successor
            // existed, so recovery notices if the successor is lost.
            try fileSystem.truncate(ended.file, to: ended.end.position.offset)
        } catch {
            guard error.reason == .noSpace else { throw error }
        }
    }

    /// Identifies a new segment. Its salt is derived from the log's salt and the segment number.
    static func life(of number: UInt64, identity: Identity, salt: UInt64) -> SegmentLife {
        var random = SplitMix64(seed: salt).split("segment", number)
        return SegmentLife(identity: identity, number: number, salt: random.next())
    }
}
