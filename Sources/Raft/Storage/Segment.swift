// SPDX-License-Identifier: Apache-2.0

/// The segment that is written to.
struct Segment: Sendable {
    let life: SegmentLife
    let file: FileHandle
    /// The size of the file in bytes.
    let capacity: Int
    /// Where the next batch goes, after what.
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
        // The kernel frees only whole folios, so the range overlaps the previous one.
        let start: Int = evictedBytes / largestFolio * largestFolio
        (fileSystem as? any BulkFileSystem)?.evict(file, start..<offset)
        evictedBytes = offset
    }

    /// Creates a segment that is durable when this returns: its zeros, its header, what batches it
    /// begins with, and only then its name.
    ///
    /// So no crash leaves a segment file without a valid header, and what its header says is sealed
    /// was never anything but durable.
    /// - Parameters:
    ///   - batches: What stands after the header, up to `header.sealed`.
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
            // A part of it must not take what room is left.
            if !useSpare { try? fileSystem.remove(path) }
            throw error
        }
        do throws(FileError) { try fileSystem.syncDirectory(Storage.logDirectory) } catch {
            fileSystem.close(file)
            // Whatever the reason: if the name is there, nothing may be written before it any more.
            throw FileError(error.operation, error.path, .inputOutput)
        }
        return Segment(
            life: header.life, file: file, capacity: header.capacity, end: header.sealed)
    }
}

extension WriteAheadLog {
    /// Makes a spare segment or some more of it, so that the log need not wait for zeros when the current one is full.
    ///
    /// Meant for another thread than the log's; call it when ``spareBytesDue`` says so, one at a time, and
    /// tell the log by ``spareIsReady()`` when it is whole. After an error the log makes do without; try again later.
    /// - Parameters:
    ///   - part: Which bytes; those before them were made by earlier calls. Nil for all.
    ///   - reserve: How many bytes are to be left for others beside all of it, as far as anybody can tell.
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
            // A part of it must not take what room is left.
            try? fileSystem.remove(path)
            throw error
        }
    }

    /// Whether recent writes are so large that zeros cost more than the metadata updates that they save.
    var hasBulkWrites: Bool { averageWriteBytes >= 32 << 10 }

    /// Whether a spare segment should be made now.
    package var needsSpare: Bool {
        !hasSpare && failure == nil
            && (isSpareUrgent || segment.end.position.offset >= segment.capacity / 4)
    }

    /// How much of a spare should be there by now: it grows while the middle half of the current segment is written.
    ///
    /// Made in one go it would take all of the disk for a while, and on all members in the same moment.
    package var spareBytesDue: Int {
        guard needsSpare else { return 0 }
        // A few more of that size would be there first.
        guard !isSpareUrgent, lastWriteBytes < segment.capacity / 8 else {
            return options.segmentBytes
        }
        let step = max(options.segmentBytes / 128, 32 << 10)
        let steps = options.segmentBytes / step
        let way = segment.end.position.offset - segment.capacity / 4
        return min(options.segmentBytes, (1 + 2 * way * steps / segment.capacity) * step)
    }

    /// Tells the log that ``prepareSegment(_:in:options:reserve:)`` has made all of a spare.
    package mutating func spareIsReady() { (hasSpare, isSpareUrgent) = (true, false) }

    /// Ends the current segment and begins one that can hold `bytes` of batches.
    ///
    /// Only ever between syncs: what the new header names as the end of the current segment is durable
    /// before the header exists.
    mutating func roll(toHold bytes: Int) throws(FileError) {
        precondition(
            lastSync == segment.end, "rolling at \(segment.end), synced only to \(lastSync)")
        let needed = SegmentHeader.blockLength + bytes
        let useSpare = hasSpare && needed <= options.segmentBytes
        // Without a spare, everybody waits for the zeros.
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
            // Shorter than it was made, it says that another one followed, should that be missing.
            try fileSystem.truncate(ended.file, to: ended.end.position.offset)
        } catch {
            guard error.reason == .noSpace else { throw error }
        }
    }

    /// The life of a segment; its salt is a function of the log's and the number.
    static func life(of number: UInt64, identity: Identity, salt: UInt64) -> SegmentLife {
        var random = SplitMix64(seed: salt).split("segment", number)
        return SegmentLife(identity: identity, number: number, salt: random.next())
    }
}
