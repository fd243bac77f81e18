// SPDX-License-Identifier: Apache-2.0

/// Produces the bytes of a ``Manifest`` file, and the length and checksum of the snapshot that it stands for.
///
/// It reads no value: the snapshot's checksum follows from the checksums in the addresses.
struct ManifestEncoder: Sendable {
    private var blocks: [Manifest.Block] = []
    /// For each value file, the end offset of the last value that the manifest refers to. Sorted by file number.
    private var fileEnds: [(number: UInt32, end: Int)] = []
    /// Caches each value file's index in `fileEnds`, to avoid a search. It is indexed by the low bits of the file
    /// number.
    private var positions: [Int] = Array(repeating: 0, count: 1024)
    private var fileBytes: Int = Manifest.headerLength
    private(set) var contentBytes: Int = 0
    private(set) var contentChecksum: UInt32 = 0

    /// The first bytes of a manifest file: the snapshot magic number and the manifest's format version.
    static var header: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.write(Snapshot.magic)
        writer.write(Manifest.version)
        return writer.bytes
    }

    /// Encodes a part of the snapshot as the manifest's next block, and returns the bytes to append to the file.
    mutating func block(_ bytes: [UInt8], marks: [UInt8] = []) -> [UInt8] {
        var (count, checksum): (Int, UInt32) = (0, contentChecksum)
        do throws(DecodingFailure) {
            try ManifestMark.visit(marks, of: bytes) { piece in
                switch piece {
                case .literal(let range):
                    checksum = CRC32C.checksum(bytes, in: range, continuing: checksum)
                    count += range.count
                case .value(let address, let isContent):
                    noteEnd(of: address)
                    guard isContent else { break }
                    checksum = CRC32C.checksum(
                        checksum, followedBy: address.checksum, count: Int(address.length))
                    count += Int(address.length)
                }
            }
        } catch {
            preconditionFailure(
                "the state machine has used another writer for a manifest: \(error)")
        }
        let encoded: [UInt8] = marks + bytes
        blocks.append(
            Manifest.Block(
                markBytes: marks.count, localBytes: bytes.count, contentBytes: count,
                checksum: CRC32C.checksum(encoded, in: encoded.indices)))
        fileBytes += encoded.count
        contentBytes += count
        contentChecksum = checksum
        return encoded
    }

    private mutating func noteEnd(of address: ValueAddress) {
        let slot: Int = Int(address.file & 1023)
        var position: Int = positions[slot]
        if position >= fileEnds.count || fileEnds[position].number != address.file {
            var end: Int = fileEnds.count
            position = 0
            while position < end {
                let middle: Int = (position + end) / 2
                if fileEnds[middle].number < address.file {
                    position = middle + 1
                } else {
                    end = middle
                }
            }
            if position == fileEnds.count || fileEnds[position].number != address.file {
                fileEnds.insert((address.file, 0), at: position)
            }
            positions[slot] = position
        }
        let end: Int = address.range.upperBound
        if end > fileEnds[position].end { fileEnds[position].end = end }
    }

    /// Returns the last bytes of the manifest file, including its block index, but not the trailer that every snapshot
    /// file has.
    /// - Returns: Those bytes, and the final checksum of the full snapshot, which has the values filled in.
    mutating func finish() -> (bytes: [UInt8], checksum: UInt32) {
        var trailer: ByteWriter = ByteWriter()
        trailer.write(UInt64(contentBytes))
        let checksum: UInt32 = CRC32C.checksum(
            trailer.bytes, in: 0..<8, continuing: contentChecksum)
        trailer.write(checksum)
        var writer: ByteWriter = ByteWriter(block(trailer.bytes))
        let start: Int = writer.bytes.count
        writer.write(checksum)
        writer.write(UInt32(blocks.count))
        for block in blocks { block.write(to: &writer) }
        writer.write(UInt32(fileEnds.count))
        for (number, end) in fileEnds {
            writer.write(number)
            writer.write(UInt32(end))
        }
        writer.write(UInt64(fileBytes))
        writer.write(CRC32C.checksum(writer.bytes, in: start..<writer.bytes.count))
        return (writer.bytes, checksum)
    }
}
