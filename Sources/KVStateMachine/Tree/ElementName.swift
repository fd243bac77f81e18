// SPDX-License-Identifier: Apache-2.0

/// The name of an ordered pair, such as a ``StreamElement``: big-endian numbers, and then a text.
///
/// It owns its bytes, and allocates only for a long text.
struct ElementName {
    private var words: InlineArray<8, UInt64> = InlineArray(repeating: 0)
    private var count: Int = 0
    /// All bytes, if they do not fit into `words`.
    private var long: [UInt8]?

    private static var capacity: Int { 64 }

    /// Appends the lowest `width` bytes of a number. A name has space for eight numbers.
    @inline(__always)
    mutating func append(_ number: UInt64, width: Int = 8) {
        let (offset, word): (Int, UInt64) = (count, (number &<< (64 - 8 * width)).bigEndian)
        precondition(offset <= Self.capacity - 8, "a name with too many numbers")
        count += width
        unsafe withUnsafeMutableBytes(of: &words) {
            unsafe $0.storeBytes(of: word, toByteOffset: offset, as: UInt64.self)
        }
    }

    /// Appends a number, if there is one. Callers take optionals, because a variadic parameter would allocate.
    @inline(__always)
    mutating func append(ifPresent number: UInt64?) { if let number { append(number) } }

    /// Appends the text, which ends the name.
    @inline(__always)
    mutating func append(text: ByteView) {
        let offset: Int = count
        guard text.count <= Self.capacity - offset else { return appendLong(text) }
        count += text.count
        unsafe withUnsafeMutableBytes(of: &words) {
            unsafe ($0.baseAddress?.advanced(by: offset))?.copyMemory(from: text)
        }
    }

    @inline(never)
    private mutating func appendLong(_ text: ByteView) {
        var bytes: [UInt8] = withView { $0.bytes }
        unsafe bytes.append(contentsOf: text.buffer)
        long = bytes
    }

    @inline(__always)
    func withView<Result>(_ body: (ByteView) -> Result) -> Result {
        defer { extendLifetime(long) }
        // With only one call, `body` is inlined and its captures are not retained.
        return unsafe withUnsafeBytes(of: words) { short in
            body(long?.withView { $0 } ?? (unsafe ByteView(short)).view(at: 0, count: count))
        }
    }
}

extension Elements {
    func search(_ name: ElementName) -> (place: Int, found: Element?) {
        name.withView { search(ElementKey(inOrder: $0)) }
    }

    /// The same as `search(_:)`, but faster if the name is at or just after an earlier result.
    /// - Parameter hint: That result, or 0 if there is none. On return, the new result.
    func search(_ name: ElementName, hint: inout Int) -> (place: Int, found: Element?) {
        let result: (place: Int, found: Element?) = name.withView { name in
            let key: ElementKey = ElementKey(inOrder: name)
            return search(key, from: hint - 1) ?? search(key)
        }
        hint = result.place
        return result
    }

    /// - Returns: nil unless the key follows the element at `start`, and comes no later than the start of the next page.
    private func search(_ key: ElementKey, from start: Int) -> (place: Int, found: Element?)? {
        // With cold values, only the pages that a search from the root reads have been loaded.
        guard start >= 0, start < count, root?.allocator.isTiered == false else { return nil }
        let (indexes, page): (Range<Int>, ByteView) = page(holding: start, count: count)
        let offset: Int = page.offset(ofElement: start - indexes.lowerBound, type)
        let rest: ByteView = page.view(at: offset, count: page.count - offset)
        let (passed, end): (Int, Int) = rest.search(key, type)
        guard passed > 0, start + passed < count else { return nil }
        let next: Element =
            end < rest.count ? rest.element(at: end, type) : element(at: start + passed)
        if next.name == key.name { return (start + passed, next) }
        return key.name < next.name ? (start + passed, nil) : nil
    }

    func find(_ name: ElementName) -> Element? { search(name).found }
}

extension PackedTree {
    func put(_ name: ElementName, value: ByteView) { name.withView { _ = put($0, value) } }

    /// Inserts an element whose name is known to be new.
    func insert(new name: ElementName, _ value: ByteView) {
        name.withView { name in
            let key: ElementKey = ElementKey(inOrder: name)
            key.withElement(.orderedIndex, value, for: self) { insert(new: $0, key) }
        }
    }

    /// Inserts an element at a known index, or replaces the one there if `oldBytes` gives its size.
    func write(
        _ name: ElementName, _ value: ByteView, at place: Int, replacing oldBytes: Int? = nil
    ) {
        name.withView { name in
            ElementKey(inOrder: name).withElement(.orderedIndex, value, for: self) {
                write($0, at: place, replacing: oldBytes)
            }
        }
    }

    func remove(_ name: ElementName) { name.withView { _ = remove($0) } }
}
