// SPDX-License-Identifier: Apache-2.0

/// Consecutive values of one file that are written together.
struct ValueChunk: Sendable {
    let file: UInt32
    let offset: Int
    var bytes: [UInt8]
}

/// The write buffer of a state machine's value files. It holds the appended values, which already have their addresses,
/// until they are durable.
struct ValueBuffer {
    /// The file that values are appended to; nil if the next value starts a new one.
    private(set) var activeFile: UInt32?
    /// The total number of bytes that have been appended.
    private(set) var appendedBytes: Int = 0
    /// How many of the appended bytes are durable.
    private(set) var durableBytes: Int = 0
    /// The chunk (values that are written together) that is being filled, and its offset in the active value file.
    private var filling: ByteWriter = ByteWriter()
    private var offset: Int = 0
    /// The complete chunks of values that are not durable yet, oldest first.
    private var chunks: [ValueChunk] = []
    /// How many of the oldest complete chunks are being written to disk.
    private var writingCount: Int = 0

    private static var valueBytesLimit: Int { 1 << 31 }

    var unwrittenBytes: Int { appendedBytes - durableBytes }

    var isWriting: Bool { writingCount > 0 }

    /// The size of the value file that is being appended to, including what is not written yet.
    var activeBytes: Int { offset + filling.bytes.count }

    /// Appends the value that `fill` writes to the write buffer, and returns its address.
    /// - Parameter newFile: Returns the number of a new file, if one is needed.
    mutating func append(
        chunkBytes: Int, newFile: () -> UInt32, _ fill: (inout ByteWriter) -> Void
    ) -> ValueAddress {
        let file: UInt32 = activeFile ?? newFile()
        activeFile = file
        let start: Int = filling.bytes.count
        if start == 0 { filling.bytes.reserveCapacity(chunkBytes + chunkBytes / 8) }
        fill(&filling)
        let range: Range<Int> = start..<filling.bytes.count
        precondition(
            (1..<Self.valueBytesLimit).contains(range.count), "a value of \(range.count) bytes")
        appendedBytes += range.count
        let address: ValueAddress = ValueAddress(
            file: file, offset: UInt32(offset + start), length: UInt32(range.count),
            checksum: CRC32C.checksum(filling.bytes, in: range))
        if range.upperBound >= chunkBytes { closeChunk() }
        return address
    }

    /// Appends a value as a chunk of its own, which shares its array.
    mutating func append(whole bytes: [UInt8], newFile: () -> UInt32) -> ValueAddress {
        closeChunk()
        return append(chunkBytes: 0, newFile: newFile) { $0.bytes = bytes }
    }

    /// Completes the current chunk, so that the next write includes everything that has been appended.
    mutating func closeChunk() {
        guard let activeFile, !filling.bytes.isEmpty else { return }
        chunks.append(ValueChunk(file: activeFile, offset: offset, bytes: filling.bytes))
        offset += filling.bytes.count
        filling = ByteWriter()
    }

    /// Ends the value file that is being appended to. It never changes again once it is written.
    mutating func seal() {
        closeChunk()
        (activeFile, offset) = (nil, 0)
    }

    /// Returns a value from the write buffer; nil if the value is already durable.
    func bytes(at address: ValueAddress) -> [UInt8]? {
        let range: Range<Int> = address.range
        if address.file == activeFile, range.lowerBound >= offset {
            return Array(filling.bytes[range.lowerBound - offset..<range.upperBound - offset])
        }
        guard let first = chunks.first, address.file >= first.file,
            let chunk = chunks.last(where: {
                $0.file == address.file && $0.offset <= range.lowerBound
            })
        else { return nil }
        if range.count == chunk.bytes.count { return chunk.bytes }
        return Array(chunk.bytes[range.lowerBound - chunk.offset..<range.upperBound - chunk.offset])
    }

    /// Whether a value file is still being appended to, or has bytes that are not written yet.
    func isUnfinished(_ file: UInt32) -> Bool {
        file == activeFile || chunks.contains { $0.file == file }
    }

    /// Returns the buffered chunks of values to write next; nil if there are none or a write is in progress.
    mutating func beginWrite() -> [ValueChunk]? {
        guard !isWriting, !chunks.isEmpty else { return nil }
        writingCount = chunks.count
        return chunks
    }

    /// Ends the write in progress, and frees its chunks of values if they are durable.
    /// - Parameter isDurable: False if the chunks have to be written again.
    mutating func endWrite(isDurable: Bool) {
        if isDurable {
            durableBytes += chunks[..<writingCount].reduce(0) { $0 + $1.bytes.count }
            chunks.removeFirst(writingCount)
        }
        writingCount = 0
    }
}
