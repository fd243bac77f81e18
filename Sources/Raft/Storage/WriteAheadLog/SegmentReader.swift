// SPDX-License-Identifier: Apache-2.0

/// Reads the batches of one segment, with its own file handle and buffer.
struct SegmentReader {
    /// A batch whose checksums have been verified.
    struct Batch {
        let header: BatchHeader
        /// The offset in the segment at which the batch starts.
        let offset: Int
        /// The offset in the segment at which the next batch starts.
        var end: Int { offset + BatchHeader.batchLength(payload: header.payloadLength) }
        /// The range of the batch's entry records in the reader's buffer.
        fileprivate let payload: Range<Int>
    }

    let header: SegmentHeader
    let path: String
    /// The length of the file in bytes.
    let size: Int
    /// How many bytes are read at a time; a longer batch is read whole.
    var chunkLength = 1 << 20
    /// The byte range of the last disk block that could not be read; nil if there was none.
    private(set) var lastUnreadable: Range<Int>?
    /// Whether unreadable blocks are treated as zeros, instead of causing an error.
    private let isSalvaging: Bool
    private let fileSystem: any FileSystem
    private let file: FileHandle
    private var buffer: [UInt8] = []
    /// Where in the file the buffer's first byte is.
    private var bufferStart = 0

    /// Opens a segment and checks its header; nil if there is no such segment.
    /// - Parameters:
    ///   - isSalvaging: Whether a read error is treated as damage.
    ///   - acceptsLegacy: Whether the segment may have format 1.
    ///   - known: A header to use instead of the stored one.
    ///   - otherPath: The file, if it does not have the usual name.
    /// - Throws: `.logDamaged`, `.foreignCluster`, `.invalidConfiguration` or `.inputOutput`.
    init?(
        segment number: UInt64, in fileSystem: any FileSystem, identity: Identity,
        salvaging isSalvaging: Bool = false, acceptingLegacy acceptsLegacy: Bool = false,
        assuming known: SegmentHeader? = nil, at otherPath: String? = nil
    ) throws(RaftError) {
        let path = otherPath ?? Storage.segmentPath(number)
        let file: FileHandle
        do throws(FileError) {
            file = try fileSystem.open(path, .read)
        } catch {
            if error.reason == .notFound { return nil }
            throw RaftError(error)
        }
        do throws(RaftError) {
            var block: [UInt8] = []
            size = try reporting { () throws(FileError) in
                if known == nil {
                    _ = try fileSystem.read(
                        file, at: 0, count: SegmentHeader.blockLength, into: &block)
                }
                return try fileSystem.size(of: file)
            }
            if let known {
                header = known
            } else {
                header = try SegmentHeader(
                    block, number: number, identity: identity, acceptingLegacy: acceptsLegacy)
            }
        } catch {
            fileSystem.close(file)
            guard isSalvaging, error.code == .inputOutput else { throw error }
            throw .damage(path, at: 0, "it cannot be read")
        }
        self.isSalvaging = isSalvaging
        self.fileSystem = fileSystem
        self.file = file
        self.path = path
    }

    /// Opens a segment that must exist, and checks its header.
    /// - Throws: `.logDamaged` if it is damaged or missing, `.foreignCluster`, `.invalidConfiguration` or
    ///   `.inputOutput`.
    static func open(
        _ number: UInt64, in fileSystem: any FileSystem, identity: Identity,
        salvaging isSalvaging: Bool = false, acceptingLegacy acceptsLegacy: Bool = false,
        assuming known: SegmentHeader? = nil
    ) throws(RaftError) -> SegmentReader {
        guard
            let reader = try SegmentReader(
                segment: number, in: fileSystem, identity: identity, salvaging: isSalvaging,
                acceptingLegacy: acceptsLegacy, assuming: known)
        else { throw .damage(Storage.segmentPath(number), at: 0, "it is missing") }
        return reader
    }

    /// Closes the file; the reader must not be used again.
    func close() { fileSystem.close(file) }

    /// Reads the batch at `offset`; nil unless it is intact and was written for this segment and offset.
    ///
    /// The caller must check that the batch continues the previous one.
    mutating func batch(at offset: Int) throws(RaftError) -> Batch? {
        guard let header = try batchHeader(at: offset) else { return nil }
        let length = header.payloadLength
        guard length >= 0, length <= size,
            offset + BatchHeader.batchLength(payload: length) <= size
        else { return nil }
        let start = try load(offset..<offset + BatchHeader.length + length)
        let payload = start + BatchHeader.length..<start + BatchHeader.length + length
        let checksum = CRC32C.checksum(buffer, in: payload, continuing: self.header.life.seed)
        guard checksum == header.payloadChecksum else { return nil }
        return Batch(header: header, offset: offset, payload: payload)
    }

    /// Reads the header of a batch without verifying its records.
    mutating func batchHeader(at offset: Int) throws(RaftError) -> BatchHeader? {
        guard offset + BatchHeader.length <= size else { return nil }
        let start = try load(offset..<offset + BatchHeader.length)
        return BatchHeader(
            buffer, in: start..<start + BatchHeader.length, offset: offset, life: header.life)
    }

    /// The records of the batch that was read last.
    func records(of batch: Batch) -> ByteReader { ByteReader(buffer, in: batch.payload) }

    /// The records of the batch at `offset`, as far as the file has them, without a check of the batch's checksum.
    mutating func uncheckedRecords(at offset: Int, length: Int) throws(RaftError) -> ByteReader {
        let first = offset + BatchHeader.length
        let count = min(length, size - first)
        let start = try load(first..<first + count)
        return ByteReader(buffer, in: start..<start + count)
    }

    /// Recovers the salt and checksum seed of a segment whose header is damaged, from its first valid batch header.
    mutating func lifeFromBatches() throws(RaftError) -> SegmentLife? {
        let block = SegmentHeader.blockLength
        for offset in stride(from: block, through: size - BatchHeader.length, by: block) {
            let start = try load(offset..<offset + BatchHeader.length)
            var field = ByteReader(buffer, in: start + 16..<start + 24)
            guard let salt = try? field.read(UInt64.self) else { continue }
            let life = SegmentLife(
                identity: header.identity, number: header.life.number, salt: salt)
            let range = start..<start + BatchHeader.length
            if BatchHeader(buffer, in: range, offset: offset, life: life) != nil { return life }
        }
        return nil
    }

    /// Throws `.logDamaged` if the file is shorter than it was when it was last synced.
    func requireSize(_ needed: Int) throws(RaftError) {
        guard size < needed else { return }
        throw .damage(
            path, at: size,
            "the file ends there, but it had \(needed) bytes when it was last synced")
    }

    /// Makes part of the file available in the buffer.
    /// - Returns: Where in the buffer it starts.
    private mutating func load(_ range: Range<Int>) throws(RaftError) -> Int {
        if range.lowerBound >= bufferStart, range.upperBound <= bufferStart + buffer.count {
            return range.lowerBound - bufferStart
        }
        buffer.removeAll(keepingCapacity: true)
        bufferStart = range.lowerBound
        let count = min(max(range.count, chunkLength), size - range.lowerBound)
        do throws(FileError) {
            let read = try fileSystem.read(file, at: bufferStart, count: count, into: &buffer)
            guard read >= range.count else {
                throw FileError("read", path, .inputOutput)
            }
        } catch {
            guard isSalvaging, error.reason == .inputOutput else { throw RaftError(error) }
            salvage(count)
        }
        return 0
    }

    /// Fills the buffer block by block after a read error, with zeros in place of the unreadable blocks.
    private mutating func salvage(_ count: Int) {
        let blockLength = 4096
        buffer.removeAll(keepingCapacity: true)
        while buffer.count < count {
            let start = bufferStart + buffer.count
            let length = min(blockLength - start % blockLength, count - buffer.count)
            var block: [UInt8] = []
            let read = (try? fileSystem.read(file, at: start, count: length, into: &block)) ?? 0
            if read < length {
                lastUnreadable = start..<start + length
                block = [UInt8](repeating: 0, count: length)
            }
            buffer.append(contentsOf: block)
        }
    }
}
