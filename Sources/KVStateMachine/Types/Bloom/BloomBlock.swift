// SPDX-License-Identifier: Apache-2.0

/// The elements that hold a filter's bits. The bits of all layers follow each other, and are cut into blocks.
///
/// A block's name is its number, from 1 on, in four big-endian bytes. Blocks without a set bit are not stored, so creating
/// a layer takes constant time, and equal filters have equal elements.
enum BloomBlock {
    /// Eight elements fill a page. Setting a bit copies and hashes one block.
    static var byteCount: Int { 120 }

    /// A block with its name and two lengths.
    private static var elementBytes: Int { 6 + byteCount }

    static func number(holding offset: Int) -> Int { offset / byteCount + 1 }

    /// nil for a ``Placeholder``.
    static func number(of element: Element) -> Int? {
        element.name.count == 4 ? Int(element.name.load(UInt32.self, at: 0).byteSwapped) : nil
    }

    @inline(__always)
    static func withKey<Result>(_ number: Int, _ body: (ElementKey) -> Result) -> Result {
        var name: UInt32 = UInt32(truncatingIfNeeded: number).bigEndian
        return unsafe withUnsafeBytes(of: &name) { unsafe body(ElementKey(inOrder: ByteView($0))) }
    }

    /// Returns the index of a block, and its bytes unless the block is not stored.
    @inline(__always)
    static func find(_ number: Int, in elements: Elements) -> (place: Int, bytes: ByteView?) {
        let (place, found): (Int, Element?) = withKey(number, elements.search)
        return (place, found.flatMap { $0.value.count == byteCount ? $0.value : nil })
    }

    /// The bytes of a block, unless it is not stored. It is faster than ``find(_:in:)``, because it counts no elements.
    @inline(__always)
    static func bytes(_ number: Int, in elements: Elements) -> ByteView? {
        assert(WorkProbe.note())
        let word: UInt64 = UInt64(truncatingIfNeeded: number) << 32
        let page: ByteView = elements.findPage(prefetches: false) { $0.lastBranch(upTo: word) }
        guard page.count >= elementBytes else { return nil }
        // All elements but the header have the same size.
        let start: Int = page.load(UInt32.self, at: 1) == 0 ? page.endOfElement(at: 0, .bloom) : 0
        let count: Int = (page.count - start) / elementBytes
        func name(_ index: Int) -> Int {
            Int(page.load(UInt32.self, at: start &+ index &* elementBytes &+ 1).byteSwapped)
        }
        guard count > 0, name(0) <= number else { return nil }
        // The block has this index unless earlier ones are missing.
        var index: Int = min(number - name(0), count - 1)
        while name(index) > number { index -= 1 }
        guard name(index) == number else { return nil }
        return page.view(at: start &+ index &* elementBytes &+ 6, count: byteCount)
    }

    /// Returns the indexes of the stored blocks that overlap a range of the filter's bytes.
    static func places(of range: Range<Int>, in elements: Elements) -> Range<Int> {
        let first: Int = find(number(holding: range.lowerBound), in: elements).place
        let end: Int = find(number(holding: range.upperBound + byteCount - 1), in: elements).place
        return first..<max(first, end)
    }

    static func read(_ range: Range<Int>, from elements: Elements) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(range.count)
        elements.visit(places(of: range, in: elements)) { element in
            guard let number = number(of: element), element.value.count == byteCount else {
                return false
            }
            let start: Int = (number - 1) * byteCount
            let part: Range<Int> = (start..<start + byteCount).clamped(to: range)
            bytes += repeatElement(
                0, count: max(0, part.lowerBound - range.lowerBound - bytes.count))
            guard !part.isEmpty else { return true }
            unsafe bytes += element.value[part.lowerBound - start..<part.upperBound - start].buffer
            return true
        }
        return bytes + repeatElement(0, count: max(0, range.count - bytes.count))
    }

    /// Replaces bytes, and returns the number of blocks that they touch.
    static func write(_ bytes: ByteView, at offset: Int, in tree: PackedTree) -> Int {
        var (done, count): (Int, Int) = (0, 0)
        while done < bytes.count {
            let start: Int = (offset + done) % byteCount
            let part: ByteView = bytes[done..<min(bytes.count, done + byteCount - start)]
            let number: Int = number(holding: offset + done)
            unsafe change(number, find(number, in: tree.elements), in: tree) { block in
                _ = unsafe ElementKey.write(part, to: block, at: start)
                return unsafe block.contains { $0 != 0 }
            }
            (done, count) = (done + part.count, count + 1)
        }
        return count
    }

    /// - Parameter body: Changes a copy of the block, and returns whether any bit is set.
    @inline(__always)
    static func change(
        _ number: Int, _ old: (place: Int, bytes: ByteView?), in tree: PackedTree,
        _ body: (UnsafeMutableRawBufferPointer) -> Bool
    ) {
        unsafe withUnsafeTemporaryAllocation(byteCount: elementBytes, alignment: 1) { element in
            unsafe (element[0], element[5]) = (4, UInt8(byteCount))
            unsafe element.storeBytes(
                of: UInt32(truncatingIfNeeded: number).bigEndian, toByteOffset: 1, as: UInt32.self)
            let block: UnsafeMutableRawBufferPointer = unsafe .init(rebasing: element[6...])
            if let bytes = old.bytes {
                unsafe block.copyMemory(from: bytes.buffer)
            } else {
                unsafe block.initializeMemory(as: UInt8.self, repeating: 0)
            }
            guard unsafe body(block) else {
                if old.bytes != nil { tree.remove(at: old.place) }
                return
            }
            unsafe tree.write(
                ByteView(UnsafeRawBufferPointer(element)), at: old.place,
                replacing: old.bytes == nil ? nil : element.count)
        }
    }
}
