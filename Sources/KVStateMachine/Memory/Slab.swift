// SPDX-License-Identifier: Apache-2.0

/// A handle to 256 KiB of aligned memory that is divided into blocks of one size.
///
/// The slab's header is at its start, so the address of a block identifies its slab.
@safe struct Slab: Equatable {
    @safe private struct Header {
        /// The most recently freed block. Each free block starts with the address of the next one.
        var firstFree: UnsafeMutableRawPointer?
        /// The neighbors in a ``SlabList``.
        var next: Slab
        var previous: Slab
        /// The offset of the first block that was never used. Memory after it has not been touched.
        var unusedOffset = Slab.headerBytes
        var usedCount = 0
        let capacity: Int
        var drainingPass = 0
    }

    static var bytes: Int { 256 << 10 }
    private static var headerBytes: Int { 64 }

    private let header: UnsafeMutablePointer<Header>

    /// The number of blocks in a slab.
    static func capacity(blockBytes: Int) -> Int { (bytes - headerBytes) / blockBytes }

    /// Formats aligned memory as an empty slab.
    init(at start: UnsafeMutableRawPointer, blockBytes: Int) {
        unsafe header = start.bindMemory(to: Header.self, capacity: 1)
        let capacity = Self.capacity(blockBytes: blockBytes)
        unsafe header.initialize(to: Header(next: self, previous: self, capacity: capacity))
    }

    /// The slab that a block belongs to.
    @inline(__always)
    init(containing block: UnsafeMutableRawPointer) {
        let offset = Int(bitPattern: block) & (Self.bytes - 1)
        unsafe header = (block - offset).assumingMemoryBound(to: Header.self)
    }

    static func == (a: Slab, b: Slab) -> Bool { unsafe a.header == b.header }

    @unsafe var start: UnsafeMutableRawPointer { unsafe UnsafeMutableRawPointer(header) }
    var usedCount: Int { unsafe header.pointee.usedCount }
    var capacity: Int { unsafe header.pointee.capacity }
    var isFull: Bool { usedCount == capacity }

    /// The number of the last compaction pass that chose to empty this slab, or 0.
    var drainingPass: Int {
        get { unsafe header.pointee.drainingPass }
        nonmutating set { unsafe header.pointee.drainingPass = newValue }
    }

    fileprivate var next: Slab {
        get { unsafe header.pointee.next }
        nonmutating set { unsafe header.pointee.next = newValue }
    }

    fileprivate var previous: Slab {
        get { unsafe header.pointee.previous }
        nonmutating set { unsafe header.pointee.previous = newValue }
    }

    /// Takes a block. The slab must not be full.
    @inline(__always)
    @unsafe func take(blockBytes: Int) -> UnsafeMutableRawPointer {
        unsafe header.pointee.usedCount &+= 1
        if let block = unsafe header.pointee.firstFree {
            unsafe header.pointee.firstFree = block.load(as: UnsafeMutableRawPointer?.self)
            return unsafe block
        }
        defer { unsafe header.pointee.unusedOffset &+= blockBytes }
        return unsafe start + header.pointee.unusedOffset
    }

    /// Frees one of the slab's blocks.
    @inline(__always)
    @unsafe func put(_ block: UnsafeMutableRawPointer) {
        unsafe block.storeBytes(of: header.pointee.firstFree, as: UnsafeMutableRawPointer?.self)
        unsafe header.pointee.firstFree = block
        unsafe header.pointee.usedCount -= 1
    }
}

/// A circular, doubly linked list of slabs.
struct SlabList {
    private(set) var first: Slab?

    mutating func append(_ slab: Slab) {
        guard let first else {
            (slab.next, slab.previous) = (slab, slab)
            self.first = slab
            return
        }
        (slab.next, slab.previous) = (first, first.previous)
        first.previous.next = slab
        first.previous = slab
    }

    mutating func prepend(_ slab: Slab) {
        append(slab)
        first = slab
    }

    mutating func remove(_ slab: Slab) {
        slab.previous.next = slab.next
        slab.next.previous = slab.previous
        if first == slab { first = slab.next == slab ? nil : slab.next }
    }
}
