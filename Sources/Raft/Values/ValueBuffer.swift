// SPDX-License-Identifier: Apache-2.0

/// Consecutive values of one file that are written together.
struct ValueChunk: Sendable {
    let file: UInt32
    let offset: Int
    var bytes: [UInt8]
}

/// Owns the values that have an address but are not durable yet.
struct ValueBuffer {
    /// The file that values are appended to; nil if the next value starts a new one.
    private(set) var activeFile: UInt32?
    /// The total number of bytes that have been appended.
    private(set) var appendedBytes: Int = 0
    /// The part of them that is durable.
    private(set) var durableBytes: Int = 0
    /// The chunk that is being filled, and its offset in the active file.
    private var filling: ByteWriter = ByteWriter()
    private var offset: Int = 0
    /// The complete chunks, oldest first.
    private var chunks: [ValueChunk] = []
    /// How many of them are being written.
    private var writingCount: Int = 0

    var unwrittenBytes: Int { appendedBytes - durableBytes }

    var isWriting: Bool { writingCount > 0 }

    /// The size of the active file, including what is not written yet.
    var activeBytes: Int { offset + filling.bytes.count }

    /// Appends what `fill` writes.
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
        precondition((1..<1 << 28).contains(range.count), "a value of \(range.count) bytes")
        appendedBytes += range.count
        let address: ValueAddress = ValueAddress(
            file: file, offset: UInt32(offset + start), length: UInt32(range.count),
            checksum: CRC32C.checksum(filling.bytes, in: range))
        if range.upperBound >= chunkBytes { closeChunk() }
        return address
    }

    /// Completes the current chunk, so that the next write includes everything that has been appended.
    mutating func closeChunk() {
        guard let activeFile, !filling.bytes.isEmpty else { return }
        chunks.append(ValueChunk(file: activeFile, offset: offset, bytes: filling.bytes))
        offset += filling.bytes.count
        filling = ByteWriter()
    }

    /// Ends the active file. It never changes again once it is written.
    mutating func seal() {
        closeChunk()
        (activeFile, offset) = (nil, 0)
    }

    /// Returns a value that is not durable yet; nil if it is.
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
        return Array(chunk.bytes[range.lowerBound - chunk.offset..<range.upperBound - chunk.offset])
    }

    /// Whether some of a file has yet to be written.
    func isUnfinished(_ file: UInt32) -> Bool {
        file == activeFile || chunks.contains { $0.file == file }
    }

    /// Returns the chunks to write next; nil if there are none or a write is in progress.
    mutating func beginWrite() -> [ValueChunk]? {
        guard !isWriting, !chunks.isEmpty else { return nil }
        writingCount = chunks.count
        return chunks
    }

    /// - Parameter isDurable: False if the chunks have to be written again.
    mutating func endWrite(isDurable: Bool) {
        if isDurable {
            durableBytes += chunks[..<writingCount].reduce(0) { $0 + $1.bytes.count }
            chunks.removeFirst(writingCount)
        }
        writingCount = 0
    }
}
