// SPDX-License-Identifier: Apache-2.0

/// Owns the memory of one store's entries and collection pages.
///
/// Blocks of up to 32 KiB come from slabs, one size class per slab, and have no header. Larger blocks come from malloc. Unlike
/// malloc, this allocator returns memory to the system in bounded steps, and can tell which blocks to move so that slabs
/// become empty (``shouldMove(_:_:)``). Its decisions depend only on the sequence of calls, never on addresses.
///
/// It is not thread-safe. All databases of a store share it, and so do lent values and tree nodes, which keep it alive.
@safe final class SlabAllocator {
    private struct SizeClass {
        /// The slabs that have a free block. Blocks are taken from the first; draining slabs are last.
        var available = SlabList()
        var slabCount = 0
        var blockCount = 0
        /// How many more slabs the current compaction pass may drain.
        var drainableCount = 0
    }

    /// The largest block in a slab.
    static var largestSlabBlock: Int { 32 << 10 }
    private static var classCount: Int { classIndex(of: largestSlabBlock) + 1 }
    /// How many bytes of freed large blocks malloc may keep for reuse.
    private var idleLargeBytesLimit: Int { min(32 << 20, cache?.commandBytes ?? .max) }
    /// The cost of returning one slab to the system, in steps.
    private static var stepsPerDiscard: Int { 64 }

    private let classes: UnsafeMutablePointer<SizeClass>
    @safe @exclusivity(unchecked) private var supply = SlabSupply()
    /// Bytes of the slab blocks that are in use.
    @safe @exclusivity(unchecked) private var slabBlockBytes = 0
    /// Bytes of the large blocks that are in use.
    @safe @exclusivity(unchecked) private(set) var largeBytes: Int = 0
    /// Bytes of large blocks that were freed without discarding their pages, and not needed again since.
    @safe @exclusivity(unchecked) private var idleLargeBytes = 0
    /// Bytes of the slab blocks that were freed since fragmentation was last examined.
    @safe @exclusivity(unchecked) private var freedBytes = 0
    /// The number of the current or last compaction pass. New slabs have 0, which is no pass.
    @safe @exclusivity(unchecked) private var pass = 1
    /// Bytes that tree nodes take on the Swift heap. The nodes keep this figure up to date.
    @safe @exclusivity(unchecked) var nodeBytes = 0
    /// Trees reach the record of their edits through here, so that they need no reference of their own.
    let treeEdits: TreeEdits = TreeEdits()
    let longValues: LongValues = LongValues()

    /// The cache whose values take blocks of this allocator; nil if all values stay in memory.
    @safe @exclusivity(unchecked) var cache: ValueCache? {
        didSet { smallestEvictable = cache?.smallestValue ?? .max }
    }
    /// The length from which a value can be evicted. Hot paths test this, which needs no reference counting.
    @safe @exclusivity(unchecked) private(set) var smallestEvictable: Int = .max

    var isTiered: Bool { smallestEvictable != .max }

    init() {
        unsafe classes = .allocate(capacity: Self.classCount)
        unsafe classes.initialize(repeating: SizeClass(), count: Self.classCount)
    }

    deinit { unsafe classes.deallocate() }

    /// Bytes that are in use.
    var usedBytes: Int { slabBlockBytes + largeBytes + nodeBytes }

    /// An upper bound for the physical memory of all slabs, including their free blocks and empty slabs.
    var slabBytes: Int { (supply.takenCount + supply.idleCount) * Slab.bytes }

    /// Bytes that are free in partly used slabs. Large blocks cannot use them.
    var freeSlabBytes: Int { supply.takenCount * Slab.bytes - slabBlockBytes }

    /// The empty slabs and large blocks that are kept for new values, in bytes.
    var idleBytes: Int { supply.idleCount * Slab.bytes + idleLargeBytes }

    // MARK: - Sizes

    /// The size of the block for a positive number of bytes.
    ///
    /// Sizes are multiples of 8 up to 256 bytes. Above that, each doubling has 16 sizes in slabs, and 128 beyond them.
    @inline(__always)
    static func blockBytes(for count: Int) -> Int {
        guard count > 256 else { return (count &+ 7) & ~7 }
        let mask = 1 &<< shift(of: count, significantBits: count > largestSlabBlock ? 8 : 5) &- 1
        return (count + mask) & ~mask
    }

    /// The exponent, at least 3, of the unit in which a size has the given number of significant bits.
    @inline(__always)
    static func shift(of bytes: Int, significantBits: Int) -> Int {
        max(3, Int.bitWidth &- (bytes &- 1).leadingZeroBitCount &- significantBits)
    }

    @inline(__always)
    private static func classIndex(of bytes: Int) -> Int {
        guard bytes > 256 else { return bytes &>> 3 }
        let shift = shift(of: bytes, significantBits: 5)
        return bytes &>> shift &+ (shift &- 3) &* 16
    }

    // MARK: - Allocating and freeing

    /// Allocates a block that is aligned to 8 bytes.
    /// - Parameter bytes: A result of ``blockBytes(for:)``.
    @unsafe func allocate(_ bytes: Int) -> UnsafeMutableRawPointer {
        assert(bytes > 0 && bytes == Self.blockBytes(for: bytes), "a block of \(bytes) bytes")
        guard bytes <= Self.largestSlabBlock else { return unsafe allocateLarge(bytes) }
        let sizeClass = unsafe classes + Self.classIndex(of: bytes)
        let slab = unsafe sizeClass.pointee.available.first ?? addSlab(blockBytes: bytes)
        let block = unsafe slab.take(blockBytes: bytes)
        if slab.isFull { unsafe sizeClass.pointee.available.remove(slab) }
        unsafe sizeClass.pointee.blockCount &+= 1
        slabBlockBytes &+= bytes
        return unsafe block
    }

    /// Frees a block.
    /// - Parameter bytes: The size with which it was allocated.
    @unsafe func free(_ block: UnsafeMutableRawPointer, _ bytes: Int) {
        guard bytes <= Self.largestSlabBlock else { return unsafe freeLarge(block, bytes) }
        // Debug builds make a use after free visible.
        assert(unsafe Self.poison(block, bytes))
        let sizeClass = unsafe classes + Self.classIndex(of: bytes)
        let slab = unsafe Slab(containing: block)
        if slab.isFull { unsafe sizeClass.pointee.available.prepend(slab) }
        unsafe slab.put(block)
        unsafe sizeClass.pointee.blockCount &-= 1
        slabBlockBytes &-= bytes
        freedBytes &+= bytes
        guard slab.usedCount == 0 else { return }
        unsafe sizeClass.pointee.available.remove(slab)
        unsafe sizeClass.pointee.slabCount -= 1
        supply.put(slab)
    }

    @unsafe private static func poison(_ block: UnsafeMutableRawPointer, _ bytes: Int) -> Bool {
        unsafe block.storeBytes(of: .max, toByteOffset: bytes - 8, as: UInt64.self)
        unsafe block.storeBytes(of: .max, toByteOffset: bytes / 16 * 8, as: UInt64.self)
        return true
    }

    @inline(never)
    private func addSlab(blockBytes: Int) -> Slab {
        let slab = supply.take(blockBytes: blockBytes)
        let sizeClass = unsafe classes + Self.classIndex(of: blockBytes)
        unsafe sizeClass.pointee.available.append(slab)
        unsafe sizeClass.pointee.slabCount += 1
        return slab
    }

    @inline(never)
    @unsafe private func allocateLarge(_ bytes: Int) -> UnsafeMutableRawPointer {
        largeBytes += bytes
        idleLargeBytes = max(0, idleLargeBytes - bytes)
        return .allocate(byteCount: bytes, alignment: 8)
    }

    @inline(never)
    @unsafe private func freeLarge(_ block: UnsafeMutableRawPointer, _ bytes: Int) {
        largeBytes -= bytes
        if idleLargeBytes + bytes > idleLargeBytesLimit {
            unsafe SystemPages.adviseUnused(block, bytes)
        } else {
            idleLargeBytes += bytes
        }
        unsafe block.deallocate()
    }

    // MARK: - Returning memory

    /// The unused bytes that are tolerated in empty slabs, and again in partly used ones: 5 %, but at least 4 MiB.
    private var toleratedBytes: Int { max(4 << 20, slabBlockBytes / 20) }

    /// Whether there are more empty slabs than are kept for reuse.
    var hasSurplusSlabs: Bool { supply.idleCount * Slab.bytes > toleratedBytes }

    /// Returns some empty slabs to the system.
    func discardSurplusSlabs(_ steps: Int) {
        var left = steps
        while left > 0, hasSurplusSlabs {
            supply.discardOne()
            left -= Self.stepsPerDiscard
        }
    }

    /// Whether compaction may be worthwhile.
    ///
    /// Only new frees make this true again, so blocks that cannot move do not cause endless passes.
    var mayBeFragmented: Bool { freedBytes > toleratedBytes && freeSlabBytes > toleratedBytes }

    /// Decides how many slabs of each size class a compaction pass should empty.
    /// - Returns: Whether they are enough to justify the pass.
    func planCompaction() -> Bool {
        freedBytes = 0
        pass += 1
        var (drainable, bytes) = (0, 8)
        while bytes <= Self.largestSlabBlock {
            let sizeClass = unsafe classes + Self.classIndex(of: bytes)
            let capacity = Slab.capacity(blockBytes: bytes)
            let needed = unsafe (sizeClass.pointee.blockCount + capacity - 1) / capacity
            unsafe sizeClass.pointee.drainableCount = sizeClass.pointee.slabCount - needed
            drainable += unsafe sizeClass.pointee.drainableCount
            bytes = Self.blockBytes(for: bytes + 1)
        }
        return drainable * Slab.bytes > toleratedBytes
    }

    /// Whether the current compaction pass should ``move(_:_:)`` a block.
    ///
    /// The pass chooses the slabs to drain as it encounters them, so it never has to sort them.
    @unsafe func shouldMove(_ block: UnsafeMutableRawPointer, _ bytes: Int) -> Bool {
        guard bytes <= Self.largestSlabBlock else { return false }
        let sizeClass = unsafe classes + Self.classIndex(of: bytes)
        let slab = unsafe Slab(containing: block)
        guard let target = unsafe sizeClass.pointee.available.first, target != slab,
            target.drainingPass != pass
        else { return false }
        if slab.drainingPass == pass { return true }
        let average = unsafe sizeClass.pointee.blockCount / sizeClass.pointee.slabCount
        guard unsafe sizeClass.pointee.drainableCount > 0, !slab.isFull,
            slab.usedCount <= max(average, slab.capacity * 3 / 4)
        else { return false }
        slab.drainingPass = pass
        unsafe sizeClass.pointee.drainableCount -= 1
        unsafe sizeClass.pointee.available.remove(slab)
        unsafe sizeClass.pointee.available.append(slab)
        return true
    }

    /// Copies a slab block to another slab and frees it.
    @unsafe func move(_ block: UnsafeMutableRawPointer, _ bytes: Int) -> UnsafeMutableRawPointer {
        let moved = unsafe allocate(bytes)
        unsafe moved.copyMemory(from: block, byteCount: bytes)
        unsafe free(block, bytes)
        freedBytes -= bytes
        return unsafe moved
    }
}
