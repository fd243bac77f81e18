// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The last 20 bytes of an entry whose string or small collection can be evicted.
///
/// | bytes | |
/// | --- | --- |
/// | 12 | the file, offset and checksum of the stored copy; the file is 0 if there is none |
/// | 8 | the address of the value's block; or, with a tag in the low bits, that of the cache or of the ``PendingLoad`` |
///
/// The entry does not move when its value is loaded or evicted, so tables, heaps and snapshots are not affected.
@safe struct ValueCell {
    /// The start of the block of a value that is in memory. The value follows, or the array of a long string.
    @safe private struct Block {
        let cache: Unmanaged<ValueCache>
        var slot: CacheSlot
        let byteCount: UInt32
    }

    static var byteCount: Int { 20 }
    private static var headerBytes: Int { MemoryLayout<Block>.stride }
    private static var coldTag: UInt { 1 }
    private static var loadingTag: UInt { 2 }

    let entry: Entry

    init(of entry: Entry) { self.entry = entry }

    @unsafe private var start: UnsafeMutableRawPointer {
        unsafe entry.block + entry.allocatedBytes - Self.byteCount
    }

    private var link: UInt {
        get { unsafe start.load(fromByteOffset: 12, as: UInt.self) }
        nonmutating set { unsafe start.storeBytes(of: newValue, toByteOffset: 12, as: UInt.self) }
    }

    var isCold: Bool { link & 3 != 0 }

    @unsafe private var target: UnsafeMutableRawPointer {
        guard let target = unsafe UnsafeMutableRawPointer(bitPattern: link & ~3) else {
            preconditionFailure("a cell without a link")
        }
        return unsafe target
    }

    @unsafe private var block: UnsafeMutablePointer<Block> {
        assert(!isCold, "the block of a cold value")
        return unsafe target.assumingMemoryBound(to: Block.self)
    }

    private var cache: ValueCache {
        if let pendingLoad { return pendingLoad.cache }
        return unsafe (isCold ? Unmanaged<ValueCache>.fromOpaque(target) : block.pointee.cache)
            .takeUnretainedValue()
    }

    private func link(to object: AnyObject, tag: UInt) {
        link = unsafe UInt(bitPattern: Unmanaged.passUnretained(object).toOpaque()) | tag
    }

    var slot: CacheSlot {
        get { unsafe block.pointee.slot }
        nonmutating set { unsafe block.pointee.slot = newValue }
    }

    var address: ValueAddress? {
        get {
            let (file, offset, checksum) = unsafe start.load(as: (UInt32, UInt32, UInt32).self)
            guard file != 0 else { return nil }
            return ValueAddress(
                file: file, offset: offset, length: UInt32(entry.valueLength), checksum: checksum)
        }
        nonmutating set {
            unsafe start.storeBytes(
                of: (newValue?.file ?? 0, newValue?.offset ?? 0, newValue?.checksum ?? 0),
                as: (UInt32, UInt32, UInt32).self)
        }
    }

    var pendingLoad: PendingLoad? {
        get {
            guard link & Self.loadingTag != 0 else { return nil }
            return unsafe Unmanaged<PendingLoad>.fromOpaque(target).takeUnretainedValue()
        }
        nonmutating set {
            guard let newValue else { return link(to: cache, tag: Self.coldTag) }
            link(to: newValue, tag: Self.loadingTag)
        }
    }

    // MARK: Creating and freeing

    /// Gives a new entry a block for its value.
    /// - Returns: Where to write the value.
    @inline(never)
    @unsafe func initialize(room: Int, in allocator: SlabAllocator) -> UnsafeMutableRawPointer {
        guard let cache = allocator.cache else { preconditionFailure("a cell without a cache") }
        address = nil
        return unsafe allocate(room, in: cache)
    }

    func initialize(long bytes: [UInt8], in allocator: SlabAllocator) {
        unsafe initialize(room: Entry.arrayBytes, in: allocator).initializeMemory(
            as: [UInt8].self, to: bytes)
        count(longBytes: bytes.count)
    }

    /// Counts memory of a long string's array as cached.
    private func count(longBytes: Int) {
        cache.cachedBytes += longBytes
        cache.allocator.nodeBytes += longBytes
    }

    /// Only for a long string that is in memory.
    @unsafe var array: UnsafeMutablePointer<[UInt8]> {
        unsafe (target + Self.headerBytes).assumingMemoryBound(to: [UInt8].self)
    }

    func initialize(cold address: ValueAddress, in cache: ValueCache) {
        self.address = address
        link(to: cache, tag: Self.coldTag)
        cache.coldBytes += Int(address.length)
    }

    @unsafe private func allocate(_ room: Int, in cache: ValueCache) -> UnsafeMutableRawPointer {
        let bytes: Int = SlabAllocator.blockBytes(for: Self.headerBytes + room)
        let memory: UnsafeMutableRawPointer = unsafe cache.allocator.allocate(bytes)
        unsafe memory.initializeMemory(
            as: Block.self,
            to: Block(cache: .passUnretained(cache), slot: CacheSlot(), byteCount: UInt32(bytes)))
        link = UInt(bitPattern: memory)
        cache.add(.value(self), bytes: bytes)
        return unsafe memory + Self.headerBytes
    }

    private func freeBlock(in cache: ValueCache) {
        let bytes: Int = unsafe Int(block.pointee.byteCount)
        if entry.isLong {
            unsafe array.deinitialize(count: 1)
            count(longBytes: -entry.valueLength)
        }
        cache.remove(.value(self), bytes: bytes)
        unsafe cache.allocator.free(target, bytes)
    }

    @inline(never)
    func free() {
        let cache: ValueCache = cache
        pendingLoad?.item = nil
        if isCold { cache.coldBytes -= entry.valueLength } else { freeBlock(in: cache) }
        if let address { cache.files.release(address) }
    }

    /// Takes over the stored copy of a cell with the same value, if that has one.
    func shareAddress(of other: ValueCell) {
        guard let shared = other.address else { return }
        cache.files.retain(shared)
        address = shared
        unsafe entry.header.pointee[.isUnsorted] = other.entry.header.pointee[.isUnsorted]
    }

    // MARK: Reading and changing

    /// The value, or zeros of the same length if it stays cold (see ``ValueCache/load(_:)``).
    @inline(never)
    var value: ByteView { bytes ?? Placeholder.zeros(entry.valueLength) }

    /// The elements of a small collection, or a placeholder of the same type if it stays cold.
    @inline(never)
    var page: ByteView { bytes ?? Placeholder.page(of: entry.type) }

    @inline(__always)
    private var bytes: ByteView? {
        guard !isCold || cache.load(.value(self)) else { return nil }
        // Prefetch, so that the CPU cache misses for the block's header and for the value overlap.
        prefetch(bytes: min(entry.valueLength, 512))
        unsafe block.pointee.slot.noteUse(in: block.pointee.cache)
        return residentBytes
    }

    @inline(__always)
    private var residentBytes: ByteView {
        if entry.isLong { return entry.longValue }
        return unsafe ByteView(
            UnsafeRawPointer(target + Self.headerBytes), count: entry.valueLength)
    }

    /// Prefetches the header and the first bytes of a value that is in memory into the CPU cache.
    @inline(__always)
    func prefetch(bytes: Int) {
        unsafe ByteView(UnsafeRawPointer(target), count: Self.headerBytes + bytes).prefetch()
    }

    /// See ``Elements/pageAddress``. Only for a value that is in memory.
    var pageAddress: UInt { link + UInt(Self.headerBytes) }

    /// The length to which the value can grow in place; -1 if it is cold.
    var capacity: Int { isCold ? -1 : unsafe Int(block.pointee.byteCount) - Self.headerBytes }

    /// Drops the stored copy of a value that is in memory.
    /// - Returns: The start of the value.
    @inline(never)
    @unsafe func beginChange() -> UnsafeMutableRawPointer {
        if let old = address {
            cache.files.release(old)
            address = nil
        }
        unsafe block.pointee.slot.noteUse(in: block.pointee.cache)
        return unsafe target + Self.headerBytes
    }

    /// The same for a long string.
    func beginChange(growingBy count: Int) {
        _ = unsafe beginChange()
        self.count(longBytes: count)
    }

    // MARK: Moving

    func store() -> ValueAddress {
        if let address { return address }
        let value: ByteView = residentBytes
        unsafe entry.header.pointee[.isUnsorted] =
            entry.type.layout == .fields && !Elements(entry.type, page: value).isSortedByHash
        let stored: ValueAddress =
            unsafe entry.isLong
            ? cache.files.append(array.pointee)
            : cache.files.append { unsafe $0.bytes.append(contentsOf: value.buffer) }
        address = stored
        return stored
    }

    func evict() {
        let cache: ValueCache = cache
        freeBlock(in: cache)
        link(to: cache, tag: Self.coldTag)
        cache.coldBytes += entry.valueLength
    }

    /// Puts the loaded bytes into memory.
    ///
    /// If they could not be read, a string becomes zeros, which a command can change, and a collection stays cold.
    func install(_ bytes: [UInt8]?) {
        guard bytes != nil || entry.isString else { return }
        let cache: ValueCache = cache
        cache.coldBytes -= entry.valueLength
        cache.workingSet.noteLoad(ofValue: entry.valueLength)
        guard !entry.isLong else {
            unsafe allocate(Entry.arrayBytes, in: cache).initializeMemory(
                as: [UInt8].self, to: bytes ?? Placeholder.zeros(entry.valueLength).bytes)
            return count(longBytes: entry.valueLength)
        }
        let start: UnsafeMutableRawPointer = unsafe allocate(entry.valueLength, in: cache)
        guard let bytes else {
            return unsafe start.copyMemory(from: Placeholder.zeros(entry.valueLength))
        }
        unsafe bytes.withUnsafeBytes { unsafe start.copyMemory(from: ByteView($0)) }
    }

    /// Updates the references to an entry that has moved in memory.
    func noteMove() {
        if isCold { pendingLoad?.item = .value(self) } else { cache.noteMove(of: .value(self)) }
    }

    /// Whether the current compaction pass of the allocator should move the value's block.
    var shouldMove: Bool {
        unsafe !isCold && !entry.isLent
            && cache.allocator.shouldMove(target, Int(block.pointee.byteCount))
    }

    func compact() {
        guard shouldMove else { return }
        link = unsafe UInt(bitPattern: cache.allocator.move(target, Int(block.pointee.byteCount)))
    }
}
