// SPDX-License-Identifier: Apache-2.0

/// One element of a collection, as it is stored in a page: one or two length-prefixed byte strings, called runs.
///
/// | ``ElementLayout`` | first run | second run |
/// | --- | --- | --- |
/// | sequence | the value | |
/// | names | a hash in 4 bytes, the member | |
/// | fields | a hash in 4 bytes, the field | the value |
/// | scores | the score, see ``ElementKey/init(score:_:)`` | the member |
/// | ordered pairs | the name, such as a ``StreamElement`` | the value |
///
/// A length below 255 takes one byte. Any other length is the byte 255, followed by the length in four bytes.
///
/// Except in a sequence, elements are sorted by their ``ElementKey``. So the order that a client sees depends only on
/// the contents, not on the history of writes. The other exception is a ``SmallHash``, which keeps insertion order.
struct Element {
    /// The member or field name by which the element is looked up. In a list, this is the value.
    let name: ByteView
    /// The value of a field, or the encoded score of a sorted set's member.
    let value: ByteView
    /// The whole encoded element, including its length prefixes.
    let bytes: ByteView

    /// The score of a sorted set's element.
    var score: Double { ElementKey.score(ofOrdered: value.leadingWord) }

    /// Returns the key by which the element is sorted. It has no meaning in a list.
    func key(_ type: DataType) -> ElementKey {
        type.layout == .scores ? ElementKey(score: value.leadingWord, name) : type.key(of: name)
    }

    /// The stored hash of the name, by which set members and hash fields are sorted.
    var hash: UInt32 {
        bytes.load(UInt32.self, at: bytes.run(at: 0).lowerBound).byteSwapped
    }

    static let hashBytes = 4
}

extension DataType {
    /// Whether each element has a second run of bytes.
    @inline(__always)
    var hasPairs: Bool { layout == .fields || layout == .scores || layout == .orderedPairs }

    /// Returns the sort key of the element with this name. Not for lists or sorted sets.
    @inline(__always)
    func key(of name: ByteView) -> ElementKey {
        layout == .orderedPairs ? ElementKey(inOrder: name) : ElementKey(name)
    }
}

/// Operations on a page, which is a sequence of encoded elements.
extension ByteView {
    static var empty: ByteView { unsafe ByteView(UnsafeRawBufferPointer(start: nil, count: 0)) }

    /// Returns the range of the run whose length prefix starts at `offset`. The range excludes the prefix.
    @inline(__always)
    func run(at offset: Int) -> Range<Int> {
        let short = Int(self[offset])
        if short < 255 { return unsafe Range(uncheckedBounds: (offset &+ 1, offset &+ 1 &+ short)) }
        return offset + 5..<offset + 5 + Int(load(UInt32.self, at: offset + 1))
    }

    /// The first eight bytes as a big-endian number, padded with zeros if there are fewer.
    @inline(__always)
    var leadingWord: UInt64 { paddedWord(at: 0).byteSwapped }

    /// Returns the end offset of the element that starts at `offset`.
    @inline(__always)
    func endOfElement(at offset: Int, _ type: DataType) -> Int {
        let end = run(at: offset).upperBound
        return type.hasPairs ? run(at: end).upperBound : end
    }

    /// The element that begins at an offset.
    func element(at offset: Int, _ type: DataType) -> Element {
        assert(WorkProbe.note())
        let first = run(at: offset)
        let hashless =
            min(first.lowerBound + Element.hashBytes, first.upperBound)..<first.upperBound
        switch type.layout {
        case .sequence:
            return Element(
                name: self[first], value: .empty, bytes: self[offset..<first.upperBound])
        case .names:
            return Element(
                name: self[hashless], value: .empty, bytes: self[offset..<first.upperBound])
        case .fields:
            let second = run(at: first.upperBound)
            return Element(
                name: self[hashless], value: self[second], bytes: self[offset..<second.upperBound])
        case .scores:
            let second = run(at: first.upperBound)
            return Element(
                name: self[second], value: self[first], bytes: self[offset..<second.upperBound])
        case .orderedPairs:
            let second = run(at: first.upperBound)
            return Element(
                name: self[first], value: self[second], bytes: self[offset..<second.upperBound])
        case .bytes: preconditionFailure("an element of a string")
        }
    }

    /// Whether the element that begins at an offset comes before a key.
    @inline(__always)
    func hasElement(at offset: Int, _ type: DataType, before key: ElementKey) -> Bool {
        let first = run(at: offset)
        var word = paddedWord(at: first.lowerBound).byteSwapped
        // Mask out the bytes that follow the run.
        if first.count < 8 { word &= ~(UInt64.max >> UInt64(8 * first.count)) }
        if word != key.word { return word < key.word }
        return (type.layout == .orderedPairs ? self[first] : element(at: offset, type).name)
            < key.name
    }

    /// Finds the first element that does not sort before `key`.
    /// - Returns: The element's index and byte offset. If all elements sort before the key, the end of the page.
    func search(_ key: ElementKey, _ type: DataType) -> (place: Int, offset: Int) {
        var (place, offset) = (0, 0)
        while true {
            let (passed, next) = skip(from: offset, type, before: key.word)
            place += passed
            offset = next
            if type.layout == .orderedPairs, key.name.count > 8 {
                skipNames(before: key.name, &place, &offset)
            }
            guard offset < count, hasElement(at: offset, type, before: key) else { break }
            offset = endOfElement(at: offset, type)
            place += 1
        }
        return (place, offset)
    }

    /// Skips short elements whose first eight bytes are less than `word`.
    ///
    /// A search spends most of its time here, so the reads have no bounds checks.
    /// - Returns: The number of skipped elements, and the offset of the next element.
    @inline(__always)
    func skip(
        from start: Int, _ type: DataType, before word: UInt64
    ) -> (passed: Int, offset: Int) {
        guard let base = unsafe buffer.baseAddress else { return (0, start) }
        var (passed, offset): (Int, Int) = (0, start)
        @inline(__always) func pass(hasPairs: Bool) {
            // The first condition keeps the eight-byte read within the page. Bytes beyond a short run can only make the
            // word larger, so at worst they end the loop early.
            while offset < count &- 8,
                unsafe base.loadUnaligned(fromByteOffset: offset &+ 1, as: UInt64.self).bigEndian
                    < word,
                let end = unsafe endOfShortElement(at: offset, from: base, hasPairs: hasPairs)
            {
                offset = end
                passed &+= 1
            }
        }
        if type.hasPairs { pass(hasPairs: true) } else { pass(hasPairs: false) }
        precondition(offset <= count, "an element up to byte \(offset) of \(count)")
        return (passed, offset)
    }

    /// Skips short ordered pairs whose names sort before `name`. In a stream, the first eight bytes rarely differ.
    @inline(never)
    private func skipNames(before name: ByteView, _ place: inout Int, _ start: inout Int) {
        guard let base = unsafe buffer.baseAddress, let wanted = unsafe name.buffer.baseAddress
        else { return }
        var (passed, offset): (Int, Int) = (place, start)
        while offset < count,
            let end = unsafe endOfShortElement(at: offset, from: base, hasPairs: true)
        {
            let last: Int = min(Int(self[offset]), name.count) &- 8
            guard last >= 0 else { break }
            var (at, own, other): (Int, UInt64, UInt64) = (-8, 0, 0)
            // The last word may overlap the one before it.
            while own == other, at < last {
                at = min(at &+ 8, last)
                own = unsafe base.loadUnaligned(fromByteOffset: offset &+ 1 &+ at, as: UInt64.self)
                other = unsafe wanted.loadUnaligned(fromByteOffset: at, as: UInt64.self)
            }
            guard own.bigEndian < other.bigEndian else { break }
            (passed, offset) = (passed &+ 1, end)
        }
        precondition(offset <= count, "an element up to byte \(offset) of \(count)")
        (place, start) = (passed, offset)
    }

    /// The end of the element at an offset within the page; nil unless each of its lengths has one byte.
    @inline(__always)
    private func endOfShortElement(at offset: Int, from base: UnsafeRawPointer, hasPairs: Bool)
        -> Int?
    {
        let first: Int = unsafe Int(base.load(fromByteOffset: offset, as: UInt8.self))
        guard first < 255 else { return nil }
        let end: Int = offset &+ 1 &+ first
        guard hasPairs else { return end }
        guard end < count else { return nil }
        let second: Int = unsafe Int(base.load(fromByteOffset: end, as: UInt8.self))
        return second < 255 ? end &+ 1 &+ second : nil
    }

    /// Skips up to `limit` elements from the start of the page.
    @inline(__always)
    private func skip(atMost limit: Int, _ type: DataType) -> (passed: Int, offset: Int) {
        guard let base = unsafe buffer.baseAddress else { return (0, 0) }
        var (passed, offset): (Int, Int) = (0, 0)
        @inline(__always) func pass(hasPairs: Bool) {
            while passed < limit, offset < count {
                offset =
                    unsafe endOfShortElement(at: offset, from: base, hasPairs: hasPairs)
                    ?? endOfElement(at: offset, type)
                passed &+= 1
            }
        }
        if type.hasPairs { pass(hasPairs: true) } else { pass(hasPairs: false) }
        return (passed, offset)
    }

    /// The score of a member in the page of a sorted set.
    func score(of name: ByteView) -> Double? {
        var offset: Int = 0
        while offset < count {
            assert(WorkProbe.note())
            let score: Range<Int> = run(at: offset)
            let member: Range<Int> = run(at: score.upperBound)
            if member.count == name.count, self[member] == name {
                return ElementKey.score(ofOrdered: self[score].leadingWord)
            }
            offset = member.upperBound
        }
        return nil
    }

    /// The number of elements in the page.
    func elementCount(_ type: DataType) -> Int { skip(atMost: .max, type).passed }

    /// Returns the byte offset of the element at index `place`, or the end of the page if there is no such element.
    func offset(ofElement place: Int, _ type: DataType) -> Int {
        let offset: Int = skip(atMost: place, type).offset
        precondition(offset <= count, "an element up to byte \(offset) of \(count)")
        return offset
    }
}

/// The sort key of an element: first the hash of its name or its score, then the name.
struct ElementKey {
    /// The first eight bytes of the element's first run, as a big-endian number.
    let word: UInt64
    let name: ByteView

    /// The key of a member or a field.
    init(_ name: ByteView) {
        word = UInt64(Self.hash(of: name)) << 32 | name.leadingWord >> 32
        self.name = name
    }

    /// The key of an element that stores the hash of its name.
    @inline(__always)
    init(hashed element: Element) {
        word = element.bytes[element.bytes.run(at: 0)].leadingWord
        name = element.name
    }

    /// Creates the key of a sorted set's member.
    /// - Parameter score: The score in the order-preserving encoding of ``ordered(_:)``.
    init(score: UInt64, _ name: ByteView) {
        word = score
        self.name = name
    }

    /// Creates the key of an element that is sorted by its name alone.
    init(inOrder name: ByteView) {
        word = name.leadingWord
        self.name = name
    }

    /// Creates the smallest key that has this hash.
    init(firstOf hash: UInt32) {
        word = UInt64(hash) << 32
        name = .empty
    }

    static func hash(of name: ByteView) -> UInt32 {
        let mix = ValueDigest.folded(
            ValueDigest(name).rawValue ^ 0x9FB2_1C65_1E98_DF25,
            UInt64(name.count) ^ 0xC2B2_AE3D_27D4_EB4F)
        return UInt32(truncatingIfNeeded: mix >> 32)
    }

    /// Encodes a score as an integer that sorts in the same order. Both 0 and -0 have the same encoding.
    static func ordered(_ score: Double) -> UInt64 {
        let bits = score == 0 ? 0 : score.bitPattern
        return bits >> 63 == 1 ? ~bits : bits | 1 << 63
    }

    static func score(ofOrdered number: UInt64) -> Double {
        Double(bitPattern: number >> 63 == 1 ? number & ~(1 << 63) : ~number)
    }

    /// Returns how many bytes of an encoded score are stored.
    ///
    /// Trailing zero bytes are dropped, so small integers take two or three bytes.
    private static func keptBytes(ofOrdered number: UInt64) -> Int {
        8 - number.trailingZeroBitCount / 8
    }

    /// Calls `body` with the key's score, encoded as it is stored in an element.
    func withScore<Result>(_ body: (ByteView) -> Result) -> Result {
        var bytes = word.bigEndian
        return unsafe withUnsafeBytes(of: &bytes) {
            unsafe body(ByteView($0)[0..<Self.keptBytes(ofOrdered: word)])
        }
    }

    /// Calls `body` with the bytes of an element that has this key.
    /// - Parameters:
    ///   - value: The element's value in a hash or a stream.
    ///   - tree: The tree that is going to store the element. It then takes over a long element without copying it.
    @inline(__always)
    func withElement<Result>(
        _ type: DataType, _ value: ByteView = .empty, for tree: PackedTree? = nil,
        _ body: (ByteView) -> Result
    ) -> Result {
        switch type.layout {
        case .sequence: return Self.join(0, 0, name, nil, tree, body)
        case .names: return Self.join(word, Element.hashBytes, name, nil, tree, body)
        case .fields: return Self.join(word, Element.hashBytes, name, value, tree, body)
        case .scores:
            return Self.join(word, Self.keptBytes(ofOrdered: word), .empty, name, tree, body)
        case .orderedPairs: return Self.join(0, 0, name, value, tree, body)
        case .bytes: preconditionFailure("an element of a string")
        }
    }

    /// Encodes one or two runs as an element, and calls `body` with the bytes.
    /// - Parameters:
    ///   - headBytes: How many of the topmost bytes of `head` the first run begins with.
    ///   - second: nil if there is only one run.
    private static func join<Result>(
        _ head: UInt64, _ headBytes: Int, _ first: ByteView, _ second: ByteView?,
        _ tree: PackedTree?, _ body: (ByteView) -> Result
    ) -> Result {
        let firstCount = headBytes + first.count
        var count = lengthBytes(firstCount) + firstCount
        if let second { count += lengthBytes(second.count) + second.count }
        @inline(__always) func fill(_ free: UnsafeMutableRawBufferPointer) {
            var at = unsafe writeLength(firstCount, to: free, at: 0)
            for index in 0..<headBytes {
                unsafe free[at + index] = UInt8(truncatingIfNeeded: head >> UInt64(56 - 8 * index))
            }
            at = unsafe write(first, to: free, at: at + headBytes)
            if let second {
                at = unsafe writeLength(second.count, to: free, at: at)
                at = unsafe write(second, to: free, at: at)
            }
        }
        if count > LongValues.threshold, let values = tree?.allocator.longValues {
            var bytes: [UInt8] = values.takeSpare(capacity: count)
            unsafe bytes.append(count: count, fill)
            return values.offering(bytes, body)
        }
        return unsafe withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { free in
            unsafe fill(free)
            return unsafe body(ByteView(UnsafeRawBufferPointer(free)))
        }
    }

    private static func lengthBytes(_ count: Int) -> Int { count < 255 ? 1 : 5 }

    @unsafe static func writeLength(
        _ count: Int, to free: UnsafeMutableRawBufferPointer, at offset: Int
    ) -> Int {
        guard count >= 255 else {
            unsafe free[offset] = UInt8(count)
            return offset + 1
        }
        unsafe free[offset] = 255
        unsafe free.storeBytes(
            of: UInt32(count).littleEndian, toByteOffset: offset + 1, as: UInt32.self)
        return offset + 5
    }

    @unsafe static func write(
        _ bytes: ByteView, to free: UnsafeMutableRawBufferPointer, at offset: Int
    ) -> Int {
        let end = offset + bytes.count
        unsafe UnsafeMutableRawBufferPointer(rebasing: free[offset..<end]).copyMemory(
            from: bytes.buffer)
        return end
    }
}
