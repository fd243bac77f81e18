// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Owns the long strings of a reply that have yet to be copied in slices, and the encoded bytes that follow each.
struct PendingStrings {
    private struct Item {
        /// `.value`, or `.reply(.bytes)`.
        let string: KVAnswer
        /// The collection that a value points into. It may be a temporary result, which nothing else keeps.
        let owner: ElementAnswer?
        var following: [UInt8]
    }

    private var items: [Item] = []
    /// The bytes of the first string that have been copied.
    private var offset: Int = 0

    /// A longer string is not copied at once.
    static var sliceBytes: Int { 1 << 20 }

    var isEmpty: Bool { items.isEmpty }

    /// What must stay in memory.
    var strings: KVAnswer { .array(items.map(\.string)) }

    /// Has `body` append to the end of the reply, which is `out` unless a string is pending.
    @inline(__always)
    private mutating func write(to out: inout [UInt8], _ body: (inout [UInt8]) -> Void) {
        if items.isEmpty { body(&out) } else { body(&items[items.count - 1].following) }
    }

    /// Encodes an answer, except for the contents of its long strings. Its values must be the store's own.
    @inline(__always)
    mutating func append(_ answer: KVAnswer, _ writer: ReplyWriter, to out: inout [UInt8]) {
        append(answer, of: nil, writer, to: &out)
    }

    /// Encodes some elements in the same way, and keeps their collection until they have been copied.
    mutating func append(
        _ part: Range<Int>, of elements: ElementAnswer, _ writer: ReplyWriter, to out: inout [UInt8]
    ) {
        var index: Int = 0
        elements.forEach(part) { answer in
            write(to: &out) { writer.beginPair(index, elements.grouping, to: &$0) }
            index += 1
            append(answer, of: elements, writer, to: &out)
        }
    }

    @inline(__always)
    private mutating func append(
        _ answer: KVAnswer, of owner: ElementAnswer?, _ writer: ReplyWriter, to out: inout [UInt8]
    ) {
        switch answer {
        case .value(let value) where value.count > Self.sliceBytes:
            postpone(answer, of: owner, count: value.count, writer, &out)
        case .reply(.bytes(let bytes)) where bytes.count > Self.sliceBytes:
            postpone(answer, of: owner, count: bytes.count, writer, &out)
        case .array(let answers): append(array: answers, of: owner, writer, to: &out)
        case .value, .reply, .elements, .streams, .later:
            write(to: &out) { writer.append(answer, to: &$0) }
        }
    }

    /// Copies up to `count` bytes of the first string.
    mutating func copy(_ count: Int, to out: inout [UInt8]) {
        guard let item = items.first else { return }
        var rest: Int = 0
        func take(_ bytes: UnsafeRawBufferPointer) {
            let end: Int = min(bytes.count, offset + count)
            unsafe out.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[offset..<end]))
            (offset, rest) = (end, bytes.count - end)
        }
        if case .value(let value) = item.string { unsafe take(value.buffer) }
        if case .reply(.bytes(let bytes)) = item.string { unsafe bytes.withUnsafeBytes(take) }
        guard rest == 0 else { return }
        out += items.removeFirst().following
        offset = 0
    }

    @inline(never)
    private mutating func append(
        array answers: [KVAnswer], of owner: ElementAnswer?, _ writer: ReplyWriter,
        to out: inout [UInt8]
    ) {
        write(to: &out) { writer.beginArray(answers.count, to: &$0) }
        for answer in answers { append(answer, of: owner, writer, to: &out) }
    }

    @inline(never)
    private mutating func postpone(
        _ string: KVAnswer, of owner: ElementAnswer?, count: Int, _ writer: ReplyWriter,
        _ out: inout [UInt8]
    ) {
        var frame: [UInt8] = []
        let middle: Int = writer.bulk(ofCount: count, to: &frame)
        write(to: &out) { $0 += frame[..<middle] }
        items.append(Item(string: string, owner: owner, following: Array(frame[middle...])))
    }
}
