// SPDX-License-Identifier: Apache-2.0

/// Memory for plain values that grows, and goes with its owner.
///
/// An array would ask at each write whether it is the only owner. Every access is checked.
@safe struct Block<Element: BitwiseCopyable>: ~Copyable {
    private var base: UnsafeMutablePointer<Element>
    private(set) var capacity: Int
    /// Elements in use, for whoever appends.
    private(set) var count = 0

    init(capacity: Int = 16) {
        unsafe base = .allocate(capacity: capacity)
        self.capacity = capacity
    }

    /// A block that is in use as a whole.
    init(repeating element: Element, count: Int) {
        self.init(capacity: count)
        unsafe base.initialize(repeating: element, count: count)
        WorkMeter.note(elements: count)
        self.count = count
    }

    deinit { unsafe base.deallocate() }

    var reservedBytes: Int { capacity &* MemoryLayout<Element>.stride }

    @inline(__always)
    subscript(index: Int) -> Element {
        _read {
            precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "element of a block")
            WorkMeter.note(elements: 1)
            yield unsafe base[index]
        }
        _modify {
            precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "element of a block")
            WorkMeter.note(elements: 1)
            yield unsafe &base[index]
        }
    }

    @inline(__always)
    mutating func append(_ element: Element) {
        if count == capacity { grow(to: capacity * 2) }
        WorkMeter.note(bytes: MemoryLayout<Element>.stride)
        unsafe base[count] = element
        count += 1
    }

    /// Appends copies of an element.
    mutating func append(_ element: Element, count more: Int) {
        precondition(more >= 0, "a negative number of elements")
        reserve(more)
        WorkMeter.note(bytes: more * MemoryLayout<Element>.stride)
        unsafe (base + count).initialize(repeating: element, count: more)
        count += more
    }

    /// Appends a length in four little-endian bytes, and then the bytes.
    @inline(__always)
    mutating func append(counted bytes: ByteView) where Element == UInt8 {
        reserve(4 + bytes.count)
        WorkMeter.note(bytes: bytes.count)
        let target: UnsafeMutableRawPointer = unsafe UnsafeMutableRawPointer(base + count)
        count &+= 4 &+ bytes.count
        unsafe target.storeBytes(
            of: UInt32(truncatingIfNeeded: bytes.count).littleEndian, as: UInt32.self)
        unsafe (target + 4).copyMemory(from: bytes.base, byteCount: bytes.count)
    }

    @inline(__always)
    mutating func append(_ bytes: ByteView) where Element == UInt8 {
        guard bytes.count > 0 else { return }
        reserve(bytes.count)
        WorkMeter.note(bytes: bytes.count)
        unsafe UnsafeMutableRawPointer(base + count).copyMemory(
            from: bytes.base, byteCount: bytes.count)
        count += bytes.count
    }

    mutating func append(_ array: [UInt8]) where Element == UInt8 {
        reserve(array.count)
        WorkMeter.note(bytes: array.count)
        unsafe array.withUnsafeBytes { bytes in
            guard let source = bytes.baseAddress else { return }
            unsafe UnsafeMutableRawPointer(base + count).copyMemory(
                from: source, byteCount: bytes.count)
        }
        count += array.count
    }

    mutating func append(_ text: String) where Element == UInt8 {
        for byte in text.utf8 { append(byte) }
    }

    /// Goes on with the bytes that there are, again and again, until there are so many.
    mutating func repeatBytes(to total: Int) where Element == UInt8 {
        precondition(count > 0 && count <= total, "\(count) bytes repeated to \(total)")
        reserve(total - count)
        WorkMeter.note(bytes: total - count)
        while count < total {
            let more = min(count, total - count)
            unsafe UnsafeMutableRawPointer(base + count).copyMemory(from: base, byteCount: more)
            count += more
        }
    }

    @inline(__always)
    mutating func removeLast() -> Element {
        precondition(count > 0, "the last element of an empty block")
        count -= 1
        return unsafe base[count]
    }

    /// Drops what is behind the first elements.
    mutating func truncate(to newCount: Int) {
        precondition(newCount >= 0 && newCount <= count, "\(newCount) of \(count) elements")
        count = newCount
    }

    /// Gives memory back that was needed once only.
    mutating func shrink(to newCapacity: Int) {
        guard capacity > newCapacity, count <= newCapacity else { return }
        grow(to: newCapacity)
    }

    @inline(__always)
    mutating func reserve(_ more: Int) {
        if capacity - count < more { grow(to: max(capacity * 2, count + more)) }
    }

    @inline(never)
    private mutating func grow(to newCapacity: Int) {
        let larger = UnsafeMutablePointer<Element>.allocate(capacity: newCapacity)
        unsafe larger.update(from: base, count: count)
        unsafe base.deallocate()
        unsafe base = larger
        capacity = newCapacity
    }

    /// The elements from a place on, for as long as the block neither grows nor goes.
    @unsafe @inline(__always)
    func pointer(at index: Int) -> UnsafeMutablePointer<Element> {
        assert(index >= 0 && index <= count, "element \(index) of \(count)")
        return unsafe base + index
    }
}

extension Block where Element == UInt8 {
    /// The bytes, until the next change.
    var view: ByteView { unsafe ByteView(base, count: count) }
}
