// SPDX-License-Identifier: Apache-2.0

/// One field of a ``Record``. It has no bytes if the document lacks the field.
///
/// One byte of flags says which parts of the ``Header`` follow. The rest is the body, which is empty if no value is indexed.
///
/// | Type | Body |
/// | --- | --- |
/// | `TEXT`, `TAG` | A ``TermSequence`` |
/// | `NUMERIC` | 8 bytes for each number |
/// | `GEO` | 16 bytes for each point: the latitude and the longitude |
/// | `VECTOR` | 4 bytes for its row in ``CompactVectors``, and 4 for each element of each vector |
struct Section {
    struct Header {
        /// The hash of long values, which tells whether a write has changed them.
        var digest: UInt64?
        /// True if the field's value is spelled exactly as its first tag or number.
        var isVerbatim: Bool = false
        /// A short value that is not.
        var original: [UInt8]?
        /// nil if `SORTBY` uses the first tag.
        var sortText: [UInt8]?
        /// True if ``SeenPrefixes`` may cut that text. `SORTBY` then reads the rest from the document.
        var mayCutSortText: Bool = false

        func write(to bytes: inout [UInt8]) {
            var flags: UInt8 = isVerbatim ? 1 : 0
            if digest != nil { flags |= 2 }
            if original != nil { flags |= 4 }
            if sortText != nil { flags |= 8 }
            if mayCutSortText { flags |= 16 }
            bytes.append(flags)
            if let digest { bytes.append(bitsOf: digest) }
            if let original { bytes.append(counted: original) }
            if let sortText { bytes.append(counted: sortText) }
        }
    }

    let bytes: RawBytes
    let isVerbatim: Bool
    let digest: UInt64?
    let original: RawBytes?
    let sortText: RawBytes?
    let body: RawBytes

    @inline(__always)
    init(_ bytes: RawBytes) {
        let flags: UInt8 = bytes.isEmpty ? 0 : bytes.load(UInt8.self, at: 0)
        var offset: Int = bytes.isEmpty ? 0 : flags & 2 == 0 ? 1 : 9
        (self.bytes, isVerbatim) = (bytes, flags & 1 != 0)
        digest = flags & 2 == 0 ? nil : bytes.load(UInt64.self, at: 1)
        original = flags & 4 == 0 ? nil : bytes.counted(at: &offset)
        sortText = flags & 8 == 0 ? nil : bytes.counted(at: &offset)
        body = bytes[offset..<bytes.count]
    }

    var mayCutSortText: Bool { !bytes.isEmpty && bytes.load(UInt8.self, at: 0) & 16 != 0 }
    var isSortTextCut: Bool { mayCutSortText && sortText?.count ?? 0 <= SeenPrefixes.longest }

    /// The size that the section would have with the shortest sort text, which is the same on all members.
    var leastByteCount: Int {
        guard mayCutSortText, let count = sortText?.count else { return bytes.count }
        return bytes.count - (count + count.varintLength) + (SeenPrefixes.shortest + 1)
    }

    var terms: TermSequence { TermSequence(body) }
    var numberCount: Int { body.count / 8 }
    var vectorRow: Int? { body.isEmpty ? nil : Int(body.load(UInt32.self, at: 0)) }
    var vectors: RawBytes { body.isEmpty ? body : body[4..<body.count] }

    @inline(__always)
    func number(_ index: Int) -> Double { body.load(Double.self, at: 8 &* index) }
}

/// The term ids of a field, in the order of its text.
///
/// All numbers are varints: ``count``, ``gapCount``, ``highestFrequency``, and then each id plus 1.
struct TermSequence: Sequence, IteratorProtocol {
    /// Takes the place of a term id between two values of a field.
    static var gap: Int { -1 }

    /// It includes the gaps.
    private(set) var count: Int = 0
    private(set) var gapCount: Int = 0
    private(set) var highestFrequency: Int = 0
    private let bytes: RawBytes
    private var offset: Int = 0

    @inline(__always)
    init(_ bytes: RawBytes) {
        self.bytes = bytes
        guard !bytes.isEmpty else { return }
        count = bytes.varint(at: &offset)
        gapCount = bytes.varint(at: &offset)
        highestFrequency = bytes.varint(at: &offset)
    }

    var first: Int? { first { _ in true } }

    @inline(__always)
    mutating func next() -> Int? { offset < bytes.count ? bytes.varint(at: &offset) &- 1 : nil }

    /// Counts a term without decoding the others: it looks for its bytes after the last byte of a varint.
    func frequency(of term: Int) -> Int {
        var (pattern, mask): (UInt64, UInt64) = (0, 0x80)
        (term + 1).forEachVarintByte {
            (pattern, mask) = (pattern << 8 | UInt64($0), mask << 8 | 0xFF)
        }
        var (window, found, index): (UInt64, Int, Int) = (0, 0, offset)
        while index < bytes.count {
            window = window << 8 | UInt64(bytes.load(UInt8.self, at: index))
            found &+= window & mask == pattern ? 1 : 0
            index &+= 1
        }
        return found
    }
}
