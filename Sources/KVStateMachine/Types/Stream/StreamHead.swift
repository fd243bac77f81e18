// SPDX-License-Identifier: Apache-2.0

/// The metadata of a stream.
struct StreamHead {
    /// The greatest id that the stream has ever had (`last-generated-id`).
    var last = EntryID.zero
    /// The greatest id that was deleted explicitly, not by trimming (`max-deleted-entry-id`).
    var lastDeleted = EntryID.zero
    /// The number of entries that were ever added (`entries-added`).
    var added: Int64 = 0
    /// The last number that ``PackedTree/takeNumber()`` has assigned, such as to a group or consumer. None is reused.
    var numbers: UInt64 = 0
}

extension Elements {
    /// The element that holds the ``StreamHead``. It has the lowest possible name, so it needs no search.
    @inline(__always)
    fileprivate var headElement: Element? {
        guard let first, first.name.count == 1, first.name[0] == StreamElement.stream.rawValue
        else { return nil }
        return first
    }

    var stream: StreamHead {
        guard let value = headElement?.value else { return StreamHead() }
        return StreamHead(
            last: value.id(0), lastDeleted: value.id(2), added: value.signed(4),
            numbers: value.number(5))
    }
}

extension PackedTree {
    func setStream(_ head: StreamHead) {
        // The last byte of the first word is the name, and the other words are the value.
        let words: InlineArray<7, UInt64> = [
            UInt64(StreamElement.stream.rawValue).bigEndian,
            head.last.milliseconds.littleEndian, head.last.sequence.littleEndian,
            head.lastDeleted.milliseconds.littleEndian, head.lastDeleted.sequence.littleEndian,
            UInt64(bitPattern: head.added).littleEndian, head.numbers.littleEndian,
        ]
        let oldBytes: Int? = elements.headElement?.bytes.count
        unsafe words.span.withUnsafeBytes { buffer in
            let bytes: ByteView = unsafe ByteView(buffer)
            ElementKey(inOrder: bytes[7..<8]).withElement(.stream, bytes[8..<bytes.count]) {
                write($0, at: 0, replacing: oldBytes)
            }
        }
    }
}
