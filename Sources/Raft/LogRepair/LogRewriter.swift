// SPDX-License-Identifier: Apache-2.0

/// Writes a repaired log as one segment without a predecessor. The rename of that file replaces the damaged log
/// atomically.
struct LogRewriter {
    private let repair: LogRepair
    private let identity: Identity
    private let fileSystem: any FileSystem
    private let life: SegmentLife
    private var state: LogState
    private var end: LogMark

    /// Tries to replace the damaged log with the entries that a repair has collected.
    /// - Returns: A description of the outcome, for logging. A failure leaves either the damaged log or the repaired
    ///   one.
    static func attempt(
        _ repair: LogRepair, of identity: Identity, salt: UInt64, in fileSystem: any FileSystem
    ) -> String {
        do throws(RaftError) { try write(repair, of: identity, salt: salt, in: fileSystem) } catch {
            try? fileSystem.remove(Storage.nextPath)
            return "cannot write the repaired log: \(error)"
        }
        return "the log was repaired with entries from other members"
    }

    private static func write(
        _ repair: LogRepair, of identity: Identity, salt: UInt64, in fileSystem: any FileSystem
    ) throws(RaftError) {
        let old: [UInt64] = try Storage.existingSegmentNumbers(in: fileSystem)
        let life: SegmentLife = WriteAheadLog.life(
            of: (old.last ?? 0) + 1, identity: identity, salt: salt)
        var base: LogState = LogState(repair.origin)
        base.hardState = repair.hardState
        var rewriter: LogRewriter = LogRewriter(
            repair: repair, identity: identity, fileSystem: fileSystem, life: life, state: base,
            end: life.start)
        let file: FileHandle = try reporting { () throws(FileError) in
            try fileSystem.replace(Storage.nextPath)
        }
        defer { fileSystem.close(file) }
        try rewriter.writePieces(to: file)
        let header: SegmentHeader = SegmentHeader(
            identity: identity, life: life, capacity: rewriter.end.position.offset, previous: .none,
            sealed: rewriter.end, base: base)
        try reporting { () throws(FileError) in
            try fileSystem.write(file, at: 0, header.block)
            try fileSystem.sync(file)
            try fileSystem.rename(Storage.nextPath, to: Storage.segmentPath(life.number))
            try fileSystem.syncDirectory(Storage.logDirectory)
            for number in old { try fileSystem.remove(Storage.segmentPath(number)) }
        }
    }

    private mutating func writePieces(to file: FileHandle) throws(RaftError) {
        try write([UInt8](repeating: 0, count: SegmentHeader.blockLength), at: 0, to: file)
        for piece in repair.pieces.reversed() {
            switch piece {
            case .fetched(let entries): try append(entries, to: file)
            case .stored(let fragment, let range):
                while state.lastIndex < range.upperBound {
                    try append(
                        fragment.read(
                            state.lastIndex.next...range.upperBound, maximumBytes: 64 << 10,
                            in: fileSystem, of: identity), to: file)
                }
            }
        }
    }

    private mutating func append(_ entries: [LogEntry], to file: FileHandle) throws(RaftError) {
        guard let last = entries.last, entries.first?.index == state.lastIndex.next else {
            preconditionFailure("a repair without entry \(state.lastIndex.next)")
        }
        state.sequence += 1
        (state.lastIndex, state.lastTerm) = (last.index, last.term)
        state.commit = max(state.commit, min(repair.commit, last.index))
        let header: BatchHeader = BatchHeader(
            state: state, truncateFrom: nil, mark: .none, previousChecksum: 0, payloadLength: 0,
            recordCount: entries.count, payloadChecksum: 0)
        var writer: ByteWriter = ByteWriter()
        let checksum: UInt32 = header.write(
            copying: ByteReader(entries.flatMap(\.bytes)), to: &writer, after: end, life: life,
            mark: .none)
        try write(writer.bytes, at: end.position.offset, to: file)
        end = LogMark(
            LogPosition(segment: life.number, offset: end.position.offset + writer.bytes.count),
            checksum: checksum)
    }

    private func write(_ bytes: [UInt8], at offset: Int, to file: FileHandle) throws(RaftError) {
        // Do not let the repaired copy of the log fill the disk, because other Raft groups may share that disk.
        if let space = fileSystem.space(),
            space.freeBytes < bytes.count + min(64 << 20, space.capacity / 32)
        {
            throw RaftError(.noSpace, "the disk has no space for a second copy of the log")
        }
        try reporting { () throws(FileError) in try fileSystem.write(file, at: offset, bytes) }
    }
}
