// SPDX-License-Identifier: Apache-2.0

/// The bytes of one page, in a block that is little larger than they are.
///
/// The owner passes the same allocator to every call, and calls ``free(in:)`` at the end.
///
/// A long element is alone in its page, whose block is then an immutable array in ``LongValues``.
@safe struct PageBuffer {
    /// Nil if the capacity is 0.
    private var block: UnsafeMutableRawPointer?
    private var capacity32: UInt32 = 0
    private var count32: UInt32 = 0

    var capacity: Int { Int(capacity32) }
    var count: Int { Int(count32) }

    var bytes: ByteView { unsafe ByteView(UnsafeRawBufferPointer(start: block, count: count)) }

    init() { unsafe block = nil }

    /// Page capacities are multiples of 64 bytes, so that they move less often as they grow.
    private static func blockBytes(for count: Int) -> Int {
        SlabAllocator.blockBytes(for: (count + 63) & ~63)
    }

    func free(in allocator: SlabAllocator) {
        guard !isLong else { return release(in: allocator) }
        if let block = unsafe block { unsafe allocator.free(block, capacity) }
    }

    private var isLong: Bool { count > LongValues.threshold }

    @inline(never)
    private func release(in allocator: SlabAllocator) {
        allocator.longValues.release(bytes)
        allocator.nodeBytes -= count
    }

    /// Replaces all bytes of the page, if the old or the new ones are a long element.
    @inline(never)
    private mutating func replaceLong(with new: ByteView, in allocator: SlabAllocator) {
        free(in: allocator)
        self = PageBuffer()
        guard new.isLong else { return replace(0..<0, with: new, limit: 0, in: allocator) }
        unsafe block = UnsafeMutableRawPointer(
            mutating: allocator.longValues.retain(new).buffer.baseAddress)
        (capacity32, count32) = (UInt32(new.count), UInt32(new.count))
        allocator.nodeBytes += new.count
    }

    /// Moves the bytes to the smallest block that also has space for `spare` more.
    mutating func fit(spare: Int = 0, in allocator: SlabAllocator) {
        guard count + spare <= LongValues.threshold else { return }
        let wanted = Self.blockBytes(for: count + spare)
        if wanted != capacity { reallocate(wanted, replacing: count..<count, by: 0, in: allocator) }
    }

    /// Replaces a range of bytes.
    /// - Parameters:
    ///   - new: Must not lie in this page.
    ///   - limit: The size of a full page, beyond which no space is reserved.
    @inline(__always)
    mutating func replace(
        _ range: Range<Int>, with new: ByteView, limit: Int, in allocator: SlabAllocator
    ) {
        let total = count - range.count + new.count
        guard max(count, total) <= LongValues.threshold else {
            if range.isEmpty, new.count == 0 { return }
            precondition(range.count == count, "a long element shares its page")
            return replaceLong(with: new, in: allocator)
        }
        if total > capacity || total < count && capacity > 512 && total < capacity / 2 {
            // A page that grows at one end usually keeps growing until it is full.
            let isAtEnd = range.isEmpty && (range.lowerBound == 0 || range.lowerBound == count)
            let wanted = isAtEnd ? max(total, min(limit, total * 3 / 2)) : total
            reallocate(Self.blockBytes(for: wanted), replacing: range, by: new.count, in: allocator)
        } else if new.count != range.count, let block = unsafe block {
            unsafe (block + range.lowerBound + new.count).copyMemory(
                from: block + range.upperBound, byteCount: count - range.upperBound)
        }
        if let source = unsafe new.buffer.baseAddress, let block = unsafe block {
            unsafe (block + range.lowerBound).copyMemory(from: source, byteCount: new.count)
        }
        count32 = UInt32(total)
    }

    /// Moves the bytes to a new block, and leaves a gap of `gap` bytes in place of a range.
    private mutating func reallocate(
        _ bytes: Int, replacing range: Range<Int>, by gap: Int, in allocator: SlabAllocator
    ) {
        let new = unsafe bytes == 0 ? nil : allocator.allocate(bytes)
        if let new = unsafe new, let old = unsafe block {
            unsafe new.copyMemory(from: old, byteCount: range.lowerBound)
            unsafe (new + range.lowerBound + gap).copyMemory(
                from: old + range.upperBound, byteCount: count - range.upperBound)
        }
        free(in: allocator)
        unsafe block = new
        capacity32 = UInt32(bytes)
    }

    /// Moves the page if the current compaction pass drains its slab.
    /// - Returns: The number of bytes that were copied.
    mutating func compact(in allocator: SlabAllocator) -> Int {
        guard let old = unsafe block, unsafe allocator.shouldMove(old, capacity) else { return 0 }
        unsafe block = allocator.move(old, capacity)
        return capacity
    }
}
