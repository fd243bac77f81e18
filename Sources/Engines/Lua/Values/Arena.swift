// SPDX-License-Identifier: Apache-2.0

/// Allocates the small strings, closures and constants of a script from one buffer, which is reused by the next script.
///
/// Freed space is not reused within a script. When the buffer is full, allocations come from `malloc`.
@safe struct Arena {
    private let base: UnsafeMutableRawPointer
    let shared: SharedStrings = SharedStrings()
    private var used: Int = 0
    private var pinned: Int = 0
    private var permanent: Int = 0
    /// True if an allocation since the last ``reset()`` has not come from the buffer.
    private(set) var hasOverflowed: Bool = false

    static var capacity: Int { 64 << 10 }
    private static var largestAllocation: Int { 2 << 10 }

    init() { unsafe base = .allocate(byteCount: Self.capacity, alignment: 16) }

    /// Frees the buffer. Call it once, after the last use of any copy.
    func deallocate() { unsafe base.deallocate() }

    /// Returns memory that is aligned for a ``Value``.
    @inline(__always)
    mutating func allocate(byteCount: Int) -> UnsafeMutableRawPointer {
        guard byteCount <= Self.largestAllocation, used < Self.capacity - Self.largestAllocation
        else {
            hasOverflowed = true
            return .allocate(byteCount: max(byteCount, 1), alignment: 8)
        }
        defer { used &+= (byteCount &+ 7) & ~7 }
        return unsafe base + used
    }

    /// Returns so many values that are nil.
    @inline(__always)
    mutating func allocate(values count: Int) -> UnsafeMutablePointer<Value> {
        unsafe allocate(byteCount: count * MemoryLayout<Value>.stride).initializeMemory(
            as: Value.self, repeating: .nil, count: count)
    }

    @inline(__always)
    func free(_ memory: UnsafeMutableRawPointer) {
        let offset: UInt = unsafe UInt(bitPattern: memory) &- UInt(bitPattern: base)
        if offset >= UInt(Self.capacity) { unsafe memory.deallocate() }
    }

    /// Returns the bytes of an array as the memory of a string.
    mutating func share(_ array: [UInt8]) -> UnsafeMutableRawPointer {
        hasOverflowed = true
        return unsafe shared.keep(array)
    }

    @inline(__always)
    func free(_ text: Heap.Text) {
        let bytes: ByteView = unsafe ByteView(text.base, count: text.count)
        if text.count > SharedStrings.threshold, shared.release(bytes) { return }
        unsafe free(text.base)
    }

    /// Keeps what has been allocated so far through every ``reset()``.
    mutating func pin() { (pinned, permanent) = (used, used) }

    /// The same for a function library, until ``unpinLibrary()``.
    mutating func pinLibrary() { pinned = used }

    mutating func unpinLibrary() { (pinned, hasOverflowed) = (permanent, true) }

    mutating func reset() { (used, hasOverflowed) = (pinned, false) }
}
