// SPDX-License-Identifier: Apache-2.0

/// Reads a member's files for a ``Scrub``: first the values of the newest manifest, then the snapshot files.
///
/// It does not keep value files from being deleted. That is safe, because compaction verifies the values that it
/// moves.
struct ScrubReader: Sendable {
    /// A snapshot file that is being verified.
    private final class OpenSnapshot: Sendable {
        let index: LogIndex
        let file: FileHandle
        let size: Int
        private let fileSystem: any FileSystem

        init(_ index: LogIndex, in fileSystem: any FileSystem) throws(FileError) {
            let file: FileHandle = try fileSystem.open(SnapshotStore.path(index), .read)
            do throws(FileError) { size = try fileSystem.size(of: file) } catch {
                fileSystem.close(file)
                throw error
            }
            (self.index, self.file, self.fileSystem) = (index, file, fileSystem)
        }

        deinit { fileSystem.close(file) }
    }

    private struct ValueCursor: Sendable {
        let manifest: Manifest
        /// False once a newer snapshot has been stored, which may have freed some of this manifest's value files.
        var isNewest: Bool = true
        var nextBlock: Int = 0
        /// The addresses from the last block read from the manifest whose values have not been verified yet.
        var addresses: ArraySlice<ValueAddress> = []
    }

    private let fileSystem: any FileSystem
    private let identity: Identity
    private let values: ValueDirectory
    /// The value files that this scrub pass verifies; nil for a full pass over all files.
    private var files: Set<UInt32>?
    private var cursor: ValueCursor?
    /// The indexes of the snapshots that remain to be verified. `current` tells how far the first has been read.
    private var indexes: [LogIndex] = []
    private var current: (snapshot: OpenSnapshot, offset: Int, checksum: UInt32)?
    private var progress: (done: Int, total: Int) = (0, 0)
    private var needsRestart: Bool = false
    private var hasOpenedManifest: Bool = false

    /// The minimum number of bytes that one read counts against the scrub's rate limit.
    private static var smallestRead: Int { 4096 }

    init(fileSystem: any FileSystem, identity: Identity, values: ValueDirectory) {
        self.fileSystem = fileSystem
        self.identity = identity
        self.values = values
    }

    /// Updates the scrub pass after a snapshot has been stored. The new file needs no verification.
    mutating func noteNewSnapshot(at index: LogIndex) {
        cursor?.isNewest = false
        let kept: [LogIndex] = (try? SnapshotStore.indexes(in: fileSystem)) ?? []
        indexes.removeAll { $0 == index || !kept.contains($0) }
        if current?.snapshot.index != indexes.first { current = nil }
    }

    /// Closes a manifest that has been deleted, so that its space is freed.
    mutating func releaseDeletedFiles() {
        current = nil
        if cursor?.isNewest == false { (cursor, needsRestart) = (nil, true) }
    }

    /// Ends the scrub pass, and closes its files.
    mutating func close() { (cursor, current, indexes) = (nil, nil, []) }

    mutating func run(_ job: ScrubJob) -> ScrubReport {
        switch job {
        case .recall(let now):
            if let record = ScrubRecord(in: fileSystem) {
                return ScrubReport(subject: .recalled(record.time, hasFinished: record.hasFinished))
            }
            ScrubRecord(time: now, hasFinished: false).store(in: fileSystem)
            return ScrubReport(subject: .recalled(now, hasFinished: false))
        case .record(let now):
            ScrubRecord(time: now, hasFinished: true).store(in: fileSystem)
            return ScrubReport(subject: .recorded)
        case .begin(let chosen):
            (files, needsRestart) = (chosen.map(Set.init), true)
            return proceed()
        case .proceed: return proceed()
        case .log(let range): return verifyLog(range)
        }
    }

    private mutating func proceed() -> ScrubReport {
        var report: ScrubReport = ScrubReport(subject: .recorded)
        if exchange(&needsRestart, with: false) { begin() }
        if cursor != nil { verifyValues(&report) } else { verifySnapshot(&report) }
        if report.error != nil, !hasOpenedManifest { report.hidesValues = true }
        progress.done += report.readBytes
        report.subject = .snapshots(
            done: progress.done, total: progress.total,
            isFinished: cursor == nil && indexes.isEmpty)
        return report
    }

    private mutating func begin() {
        // Close the cached handles of value files, because an open handle would hide that its file has been deleted.
        values.closeIdleHandles()
        let all: [LogIndex] = (try? SnapshotStore.indexes(in: fileSystem)) ?? []
        (indexes, current) = (files == nil ? all : [], nil)
        // If the manifest cannot be opened, the later check of its file's checksum reports the damage.
        cursor = all.first.flatMap {
            try? Manifest(SnapshotStore.path($0), in: fileSystem, values, pinsFiles: false)
        }.map { ValueCursor(manifest: $0) }
        hasOpenedManifest = cursor != nil
        let sizes: [Int] = indexes.compactMap { try? OpenSnapshot($0, in: fileSystem).size }
        progress = (0, sizes.reduce(cursor?.manifest.byteCount(of: .content) ?? 0, +))
    }

    private mutating func verifyValues(_ report: inout ScrubReport) {
        guard var cursor = cursor.take() else { return }
        while report.cost < Scrub.stepBytes {
            guard let address = cursor.addresses.popFirst() else {
                guard cursor.nextBlock < cursor.manifest.blockCount else { return }
                do throws(RaftError) {
                    let block = try cursor.manifest.addresses(inBlock: cursor.nextBlock)
                    cursor.addresses =
                        block.addresses.filter { files?.contains($0.file) ?? true }
                        .sorted { ($0.file, $0.offset) < ($1.file, $1.offset) }[...]
                    report.cost += block.byteCount
                } catch {
                    (indexes, report.hidesValues) = ([], true)
                    return report.note(error)
                }
                cursor.nextBlock += 1
                continue
            }
            guard cursor.isNewest || values.isInUse(address.file) else { continue }
            report.readBytes += Int(address.length)
            report.cost += max(Self.smallestRead, Int(address.length))
            do throws(RaftError) { _ = try values.read(address) } catch {
                guard values.damage.isEnabled else {
                    report.note(error)
                    continue
                }
                values.damage.report(address, error)
            }
        }
        self.cursor = cursor
    }

    private mutating func verifySnapshot(_ report: inout ScrubReport) {
        guard let index = indexes.first else { return }
        let path: String = SnapshotStore.path(index)
        do throws(FileError) {
            let start: (snapshot: OpenSnapshot, offset: Int, checksum: UInt32) =
                if let current { current } else { (try OpenSnapshot(index, in: fileSystem), 0, 0) }
            let rest: Int = start.snapshot.size - start.offset
            // The last read of a snapshot file must include all four bytes of the checksum at its end.
            let isLast: Bool = rest < Scrub.stepBytes + 4
            var bytes: [UInt8] = []
            let count: Int = try fileSystem.read(
                start.snapshot.file, at: start.offset, count: isLast ? rest : Scrub.stepBytes,
                into: &bytes)
            (report.readBytes, report.cost) = (count, count)
            let end: Int = isLast ? max(0, count - 4) : count
            let checksum: UInt32 = CRC32C.checksum(bytes, in: 0..<end, continuing: start.checksum)
            if !isLast, count > 0 {
                return current = (start.snapshot, start.offset + count, checksum)
            }
            var trailer: ByteReader = ByteReader(bytes, in: end..<count)
            if (try? trailer.read(UInt32.self)) != checksum {
                report.note(.damage(path, at: 0, "its checksum does not match"))
            }
        } catch {
            if error.reason != .notFound { report.note(RaftError(.inputOutput, error.description)) }
        }
        indexes.removeFirst()
        current = nil
    }

    private func verifyLog(_ range: Range<LogPosition>) -> ScrubReport {
        let segment: UInt64 = range.lowerBound.segment
        var report: ScrubReport = ScrubReport(subject: .log(segment: segment, next: nil))
        do throws(RaftError) {
            let read: (next: LogPosition, byteCount: Int) =
                if let read = try? readBatches(range) { read } else { try readBatches(range) }
            report.subject = .log(segment: segment, next: read.next)
            report.readBytes = read.byteCount
            report.cost = max(Self.smallestRead, report.readBytes)
        } catch {
            report.note(error)
        }
        return report
    }

    /// Verifies the next write batches of a log segment. Like recovery, it leaves none out: it also reads batches with
    /// only a vote or a sync watermark, and those whose entries were later replaced.
    private func readBatches(_ range: Range<LogPosition>) throws(RaftError)
        -> (next: LogPosition, byteCount: Int)
    {
        let segment: UInt64 = range.lowerBound.segment
        var reader: SegmentReader = try .open(segment, in: fileSystem, identity: identity)
        defer { reader.close() }
        reader.chunkLength = Scrub.stepBytes
        func openSuccessor() -> SegmentReader? {
            try? SegmentReader(segment: segment + 1, in: fileSystem, identity: identity)
        }
        let successor: SegmentReader? = openSuccessor() ?? openSuccessor()
        successor?.close()
        // Only the next segment's header records where a closed segment ends. If that header is damaged, the next step
        // of the scrub reports it.
        let end: Int =
            successor?.header.previous.position.offset
            ?? (segment == range.upperBound.segment ? range.upperBound.offset : 0)
        let start: Int = max(range.lowerBound.offset, reader.header.life.start.position.offset)
        var offset: Int = start
        while offset < min(end, start + Scrub.stepBytes) {
            guard let batch = try reader.batch(at: offset) else {
                throw .damage(reader.path, at: offset, "there is no valid batch")
            }
            offset = batch.end
        }
        let next: LogPosition =
            offset < end ? LogPosition(segment: segment, offset: offset) : .start(of: segment + 1)
        return (next, offset - start)
    }
}
