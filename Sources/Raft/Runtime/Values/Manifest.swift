// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// An open snapshot file that refers to value files. Those files are not deleted while it is open.
///
/// It represents a snapshot of format 2, its *content*, which is what other members and backups
/// get. The member itself reads the *local* bytes, which have addresses in place of values. The
/// layout is little-endian:
///
/// | bytes | |
/// | --- | --- |
/// | 12 | `RaftSnap`, and the format version, 3 |
/// | … | the blocks: each has its marks (``ManifestMark``), then its local bytes |
/// | 4 | the index begins: the checksum at the end of the content |
/// | 4 + 20 each | the number of blocks; for each the length of marks 4, local bytes 4, content 8, and its CRC32C |
/// | 4 + 8 each | the number of value files; for each its number, and the end of the last value that is named |
/// | 12 | the offset of the index in 8, and the CRC32C of the index up to here |
/// | 12 | the length and the CRC32C of all before, as in every ``Snapshot`` |
final class Manifest: Sendable {
    struct Block: Sendable {
        let markBytes: Int
        let localBytes: Int
        let contentBytes: Int
        let checksum: UInt32

        func write(to writer: inout ByteWriter) {
            writer.write(UInt32(markBytes))
            writer.write(UInt32(localBytes))
            writer.write(UInt64(contentBytes))
            writer.write(checksum)
        }
    }

    struct File: Sendable {
        let number: UInt32
        let size: Int
    }

    /// The two ways to read a snapshot manifest: with its values filled in (`content`), or with
    /// their addresses in value files (`local`).
    enum View { case content, local }

    private typealias Start = (file: Int, local: Int, content: Int)

    /// Caches the manifest block and the value that were read last, because reads are mostly sequential.
    private struct Cursor {
        var block: Int = -1
        var bytes: [UInt8] = []
        var marks: [UInt8] = []
        /// The block's literal bytes and value references, each with its offset in the snapshot
        /// that has the values filled in. Empty until they are needed.
        var pieces: [(start: Int, piece: ManifestMark.Piece)] = []
        var value: (address: ValueAddress, bytes: [UInt8])?
        /// The address of the damaged value on which the last read failed.
        var damaged: ValueAddress?
    }

    static let version: UInt32 = 3
    static let headerLength: Int = 12

    /// The value files that the snapshot refers to, by number, each with the size that it must have at least.
    let files: [File]
    let fileBytes: Int
    /// The checksum at the end of the full snapshot, which has the values filled in.
    let checksum: UInt32
    private let blocks: [Block]
    /// The start offset of each block, followed by the end of the last. Each is given three ways: in the file, in the
    /// snapshot with value addresses (the local view), and in the snapshot with the values filled in (the content
    /// view).
    private let starts: [Start]
    private let file: FileHandle
    private let path: String
    private let fileSystem: any FileSystem
    private let values: ValueDirectory
    private let pinsFiles: Bool
    private let cursor: Locked<Cursor> = Locked(Cursor())

    /// Opens a snapshot file and reads its index.
    /// - Parameter pinsFiles: False if its value files may be deleted while it is open.
    /// - Returns: nil if the file is not a manifest, which is a snapshot that refers to value files.
    /// - Throws: `.logDamaged` or `.inputOutput`.
    init?(
        _ path: String, in fileSystem: any FileSystem, _ values: ValueDirectory,
        pinsFiles: Bool = true
    ) throws(RaftError) {
        let file: FileHandle = try reporting { () throws(FileError) in
            try fileSystem.open(path, .read)
        }
        var isKept: Bool = false
        defer { if !isKept { fileSystem.close(file) } }
        guard let (index, size) = try Self.readIndex(of: file, at: path, in: fileSystem) else {
            return nil
        }
        var (blocks, files): ([Block], [File]) = ([], [])
        var starts: [Start] = [(Self.headerLength, 0, 0)]
        do throws(DecodingFailure) {
            var reader: ByteReader = ByteReader(index)
            checksum = try reader.read()
            for _ in 0..<(try reader.read(UInt32.self)) {
                let block: Block = Block(
                    markBytes: Int(try reader.read(UInt32.self)),
                    localBytes: Int(try reader.read(UInt32.self)),
                    contentBytes: try Snapshot.length(from: &reader), checksum: try reader.read())
                let last: Start = starts[blocks.count]
                blocks.append(block)
                starts.append(
                    (
                        last.file + block.markBytes + block.localBytes,
                        last.local + block.localBytes, last.content + block.contentBytes
                    ))
            }
            for _ in 0..<(try reader.read(UInt32.self)) {
                files.append(
                    File(number: try reader.read(), size: Int(try reader.read(UInt32.self))))
            }
        } catch {
            throw .damage(path, at: size - index.count, "expected \(error.expected) in the index")
        }
        (self.blocks, self.starts, self.files, fileBytes) = (blocks, starts, files, size)
        (self.file, self.path, self.fileSystem, self.values) = (file, path, fileSystem, values)
        (self.pinsFiles, isKept) = (pinsFiles, true)
        if pinsFiles { values.pin(files.map(\.number), by: 1) }
    }

    deinit {
        if pinsFiles { values.pin(files.map(\.number), by: -1) }
        fileSystem.close(file)
    }

    private static func readIndex(
        of file: FileHandle, at path: String, in fileSystem: any FileSystem
    ) throws(RaftError) -> (index: [UInt8], size: Int)? {
        let size: Int = try reporting { () throws(FileError) in try fileSystem.size(of: file) }
        guard try fileSystem.bytes(0..<headerLength, of: file) == ManifestEncoder.header else {
            return nil
        }
        let end: Int = size - Snapshot.trailerLength - 4
        let damage: RaftError = .damage(path, at: 0, "the checksum of its index does not match")
        guard end >= headerLength + 8 else { throw damage }
        var tail: ByteReader = ByteReader(try fileSystem.bytes(end - 8..<end + 4, of: file))
        guard let start = try? Snapshot.length(from: &tail), start < end, end - start < 1 << 28
        else { throw damage }
        let index: [UInt8] = try fileSystem.bytes(start..<end, of: file)
        guard (try? tail.read()) == CRC32C.checksum(index, in: index.indices) else { throw damage }
        return (index, size)
    }

    func byteCount(of view: View) -> Int { start(of: blocks.count, in: view) }

    private func start(of block: Int, in view: View) -> Int {
        view == .content ? starts[block].content : starts[block].local
    }

    /// Reads and verifies a byte range of the snapshot, with values filled in or with their
    /// addresses, as `view` selects. The range must lie within the view.
    /// - Parameter verifiesAll: False if the caller verifies a checksum of its own. A small part of
    ///   a value is then read without reading and verifying the whole value.
    /// - Throws: `.logDamaged` or `.inputOutput`.
    func read(_ range: Range<Int>, of view: View, verifiesAll: Bool = true) throws(RaftError)
        -> [UInt8]
    {
        try withCursor { cursor throws(RaftError) in
            cursor.damaged = nil
            var bytes: [UInt8] = []
            bytes.reserveCapacity(range.count)
            while bytes.count < range.count {
                let next: Int = range.lowerBound + bytes.count
                let block: Int = Self.last(below: blocks.count) { start(of: $0, in: view) <= next }
                try move(&cursor, to: block)
                let base: Int = start(of: block, in: view)
                let end: Int = min(range.upperBound, start(of: block + 1, in: view))
                switch view {
                case .local: bytes += cursor.bytes[next - base..<end - base]
                case .content: try appendContent(next..<end, verifiesAll, &cursor, to: &bytes)
                }
            }
            return bytes
        }
    }

    private func appendContent(
        _ range: Range<Int>, _ verifiesAll: Bool, _ cursor: inout Cursor, to bytes: inout [UInt8]
    ) throws(RaftError) {
        if cursor.pieces.isEmpty { try findPieces(&cursor) }
        let pieces: [(start: Int, piece: ManifestMark.Piece)] = cursor.pieces
        let first: Int = Self.last(below: pieces.count) { pieces[$0].start <= range.lowerBound }
        for (start, piece) in pieces[first...].lazy.prefix(while: { $0.start < range.upperBound }) {
            let source: ArraySlice<UInt8>
            switch piece {
            case .literal(let literal): source = cursor.bytes[literal]
            case .value(let address, _):
                let part: Range<Int> = (range.lowerBound - start..<range.upperBound - start)
                    .clamped(to: 0..<Int(address.length))
                if !verifiesAll, 2 * part.count < address.length,
                    let some = try? values.readUnverified(address, part), some.count == part.count
                {
                    bytes += some
                    continue
                }
                if cursor.value?.address != address {
                    do throws(RaftError) {
                        cursor.value = (address, try values.read(address))
                    } catch {
                        cursor.damaged = address
                        throw error
                    }
                }
                source = cursor.value?.bytes[...] ?? []
            }
            bytes += source.prefix(range.upperBound - start).dropFirst(
                max(0, range.lowerBound - start))
        }
    }

    private func findPieces(_ cursor: inout Cursor) throws(RaftError) {
        var pieces: [(start: Int, piece: ManifestMark.Piece)] = []
        var next: Int = starts[cursor.block].content
        try visit(cursor) { piece in
            if case .value(_, isContent: false) = piece { return }
            pieces.append((next, piece))
            switch piece {
            case .literal(let range): next += range.count
            case .value(let address, _): next += Int(address.length)
            }
        }
        guard next == starts[cursor.block + 1].content else {
            throw .damage(path, at: starts[cursor.block].file, "a block has the wrong length")
        }
        cursor.pieces = pieces
    }

    private func visit(_ cursor: Cursor, _ body: (ManifestMark.Piece) -> Void) throws(RaftError) {
        do throws(DecodingFailure) {
            try ManifestMark.visit(cursor.marks, of: cursor.bytes, body)
        } catch {
            throw .damage(path, at: starts[cursor.block].file, "expected \(error.expected)")
        }
    }

    private func move(_ cursor: inout Cursor, to block: Int) throws(RaftError) {
        guard cursor.block != block else { return }
        let range: Range<Int> = starts[block].file..<starts[block + 1].file
        let bytes: [UInt8] = try fileSystem.bytes(range, of: file)
        guard bytes.count == range.count,
            CRC32C.checksum(bytes, in: bytes.indices) == blocks[block].checksum
        else { throw .damage(path, at: range.lowerBound, "the checksum of a block does not match") }
        let split: Int = blocks[block].markBytes
        cursor = Cursor(block: block, bytes: Array(bytes[split...]), marks: Array(bytes[..<split]))
    }

    /// The address of the damaged value on which the last read of the snapshot failed, if any.
    var damagedValue: ValueAddress? { cursor.withLock { $0.damaged } }

    var blockCount: Int { blocks.count }

    /// Returns the addresses of the values that one block of the manifest refers to, and the size of the block.
    /// - Throws: `.logDamaged` or `.inputOutput`.
    func addresses(inBlock block: Int) throws(RaftError) -> (
        addresses: [ValueAddress], byteCount: Int
    ) {
        try withCursor { cursor throws(RaftError) in
            try move(&cursor, to: block)
            var addresses: [ValueAddress] = []
            try visit(cursor) { if case .value(let address, _) = $0 { addresses.append(address) } }
            return (addresses, cursor.bytes.count)
        }
    }

    /// Checks that the snapshot's value files exist and are long enough. Also reads its values in
    /// suspect files, of which an earlier read has failed.
    ///
    /// A member that can repair single values only requests a scrub of short or suspect files. It
    /// still fails if too many bytes are missing.
    /// - Returns: The files with their real sizes.
    /// - Throws: `.logDamaged` or `.inputOutput`.
    func checkFiles() throws(RaftError) -> [File] {
        guard values.options?.toleratesDamage != true else { return files }
        let isRepairable: Bool = values.damage.isEnabled
        var tolerated: Int =
            isRepairable
            ? max(files.reduce(0) { $0 + $1.size } / 4, values.options?.fileBytes.upperBound ?? 0)
            : 0
        var found: [File] = []
        for file in files {
            let size: Result<Int, RaftError> = Result { () throws(RaftError) in
                try values.size(of: file.number)
            }
            let known: Int = (try? size.get()) ?? 0
            found.append(File(number: file.number, size: max(known, file.size)))
            guard known < file.size else { continue }
            tolerated -= file.size - known
            guard tolerated >= 0 else {
                throw .damage(
                    ValueDirectory.path(file.number), at: try size.get(), "it is too short")
            }
            values.damage.report(files: [file.number])
        }
        let suspects: [UInt32] = isRepairable ? [] : values.suspects
        guard files.contains(where: { suspects.contains($0.number) }) else { return found }
        for block in blocks.indices {
            for address in try addresses(inBlock: block).addresses
            where suspects.contains(address.file) { _ = try values.read(address) }
        }
        return found
    }

    private func withCursor<Value: Sendable>(
        _ body: (inout Cursor) throws(RaftError) -> Value
    ) throws(RaftError) -> Value {
        try cursor.withLock { cursor throws(RaftError) in try body(&cursor) }
    }

    /// Finds by binary search the last index below `count` that satisfies a condition. The
    /// condition must hold for a non-empty prefix of the indexes.
    private static func last(below count: Int, _ isSatisfied: (Int) -> Bool) -> Int {
        var (low, high): (Int, Int) = (0, count - 1)
        while low < high {
            let middle: Int = (low + high + 1) / 2
            if isSatisfied(middle) { low = middle } else { high = middle - 1 }
        }
        return low
    }
}

extension FileSystem {
    /// Reads a byte range of a file. The result is shorter if the file ends within the range.
    fileprivate func bytes(_ range: Range<Int>, of file: FileHandle) throws(RaftError) -> [UInt8] {
        var bytes: [UInt8] = []
        do throws(FileError) {
            _ = try read(file, at: range.lowerBound, count: range.count, into: &bytes)
        } catch {
            throw RaftError(.inputOutput, error.description)
        }
        return bytes
    }
}
