// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum
internal import Raft

/// A key and its value in one block: a header of 20 bytes, the key, the value, and some free space.
///
/// An entry that can expire has 12 more bytes before the header: its deadline, and its index in the ``DeadlineHeap``. In a store
/// with a ``ValueCache``, most entries have a ``ValueCell`` in place of the value. A long string has a reference to an array
/// there: see ``isLong``.
///
/// This type is a handle, so copies refer to the same entry. The code that removes an entry from its table frees it
/// exactly once. After that, only a ``LentValue`` may use the handle. Only ``Shard`` creates and frees entries.
@safe struct Entry {
    /// Tells whether an entry predates the current snapshot. See ``Shard/epoch``.
    struct Epoch: Equatable {
        fileprivate var bit: UInt32 = 0

        mutating func flip() { bit ^= Entry.epochBit }
    }

    let header: UnsafeMutablePointer<EntryHeader>

    private static let headerBytes = MemoryLayout<EntryHeader>.stride
    private static let expiryBytes = 12
    /// Entries above this size can always expire, so that setting a TTL never copies a long value.
    private static let largestWithoutExpiry = 512
    private static let isLent: UInt32 = 1 << 31
    private static let isGivenUp: UInt32 = 1 << 30
    private static let epochBit: UInt32 = 1 << 29
    /// The bit offset of the type in `valueLength`. The field holds the type's number minus 1, so 0 is a string.
    private static let typeShift: UInt32 = 26
    private static let typeBits: UInt32 = 7 << typeShift
    private static let lengthBits: UInt32 = (1 << typeShift) - 1

    /// The free space, beyond the value's own length, that an overwrite may leave before the entry is reallocated.
    private static let tolerableWaste = 256

    /// The most free space that an overwritten value may leave in its block.
    private static let maximumSpare = 1 << 20

    /// Makes an entry without a deadline.
    /// - Parameters:
    ///   - more: Bytes to append to `value`.
    ///   - room: The capacity for the value in bytes. It is at least the value's length.
    ///   - digest: The value's digest, if known.
    ///   - canExpire: Whether the entry needs space for a deadline.
    ///   - isInline: Whether the value must stay in the entry, however long it is.
    init(
        key: ByteView, value: ByteView, _ more: ByteView? = nil, room: Int, revision: UInt32,
        digest: ValueDigest? = nil, canExpire: Bool, isInline: Bool = false,
        in allocator: SlabAllocator
    ) {
        let count = value.count + (more?.count ?? 0)
        precondition(room >= count, "room of \(room) bytes for \(count)")
        guard count <= LongValues.threshold else {
            self.init(
                key: key, joining: value, more, room: room, revision: revision, digest: digest,
                isInline: isInline, in: allocator)
            return
        }
        let isEvictable: Bool = count >= allocator.smallestEvictable && !isInline
        self.init(
            key: key, length: count, space: isEvictable ? ValueCell.byteCount : room,
            revision: revision, canExpire: canExpire, isEvictable: isEvictable, in: allocator)
        let start: UnsafeMutableRawPointer =
            unsafe isEvictable ? cell.initialize(room: room, in: allocator) : valueStart
        unsafe header.pointee.digest = digest ?? ValueDigest(value)
        unsafe start.copyMemory(from: value)
        guard let more else { return }
        unsafe (start + value.count).copyMemory(from: more)
        unsafe header.pointee.digest = ValueDigest(self.value)
    }

    /// Makes an entry without a deadline whose value is on disk. It takes over one reference to the address.
    init(
        key: ByteView, _ type: DataType, at address: ValueAddress, digest: ValueDigest,
        isUnsorted: Bool, revision: UInt32, canExpire: Bool, in cache: ValueCache
    ) {
        let length: Int = Int(address.length)
        if length > LongValues.threshold {
            self.init(
                key: key, longLength: length, revision: revision, isEvictable: true,
                in: cache.allocator)
        } else {
            self.init(
                key: key, length: length, space: ValueCell.byteCount, revision: revision,
                canExpire: canExpire, isEvictable: true, in: cache.allocator)
        }
        unsafe header.pointee.digest = digest
        unsafe header.pointee[.isUnsorted] = isUnsorted
        setType(type)
        cell.initialize(cold: address, in: cache)
    }

    /// Makes the entry of a long string, whose array or cell the caller has to initialize.
    init(
        key: ByteView, longLength: Int, revision: UInt32, isEvictable: Bool,
        in allocator: SlabAllocator
    ) {
        self.init(
            key: key, length: Int(Self.lengthBits),
            space: Self.longLengthBytes + (isEvictable ? ValueCell.byteCount : Self.arrayBytes),
            revision: revision, canExpire: true, isEvictable: isEvictable, in: allocator)
        self.longLength = longLength
    }

    /// Allocates the block, and writes the header and the key.
    /// - Parameter space: The bytes that follow the key.
    @inline(__always)
    private init(
        key: ByteView, length: Int, space: Int, revision: UInt32, canExpire: Bool,
        isEvictable: Bool, in allocator: SlabAllocator
    ) {
        let needed = Self.headerBytes + key.count + space
        let prefix = canExpire || needed > Self.largestWithoutExpiry ? Self.expiryBytes : 0
        let bytes = SlabAllocator.blockBytes(for: prefix + needed)
        var fields: EntryHeader = EntryHeader(
            keyLength: key.count, valueLength: length, revision: revision, blockBytes: bytes,
            prefix > 0 ? .canExpire : [])
        fields[.isEvictable] = isEvictable
        unsafe header = (allocator.allocate(bytes) + prefix).bindMemory(
            to: EntryHeader.self, capacity: 1)
        unsafe header.initialize(to: fields)
        unsafe keyStart.copyMemory(from: key)
    }

    /// Frees the entry. If its value is lent, it is only marked, and is freed when the loan ends.
    func free(in allocator: SlabAllocator) {
        if unsafe header.pointee.valueLength & Self.isLent != 0 {
            unsafe header.pointee.valueLength |= Self.isGivenUp
        } else {
            if isEvictable { cell.free() } else if isLong { unsafe array.deinitialize(count: 1) }
            unsafe allocator.free(block, allocatedBytes)
        }
    }

    /// Marks the value as lent. It is neither changed nor moved until it is given back.
    func lend() { unsafe header.pointee.valueLength |= Self.isLent }

    /// Ends the loan, and frees the entry if the store has released it in the meantime.
    func giveBack(in allocator: SlabAllocator) {
        let isGivenUp = isGivenUp
        unsafe header.pointee.valueLength &= ~(Self.isLent | Self.isGivenUp)
        if isGivenUp { free(in: allocator) }
    }

    var isLent: Bool { unsafe header.pointee.valueLength & Self.isLent != 0 }

    /// True if the store has released the entry, and only a loan keeps its memory alive.
    var isGivenUp: Bool { unsafe header.pointee.valueLength & Self.isGivenUp != 0 }

    /// The entry's address, which identifies it until it is freed.
    var address: UInt { unsafe UInt(bitPattern: header) }

    var key: ByteView {
        unsafe ByteView(UnsafeRawPointer(keyStart), count: Int(header.pointee.keyLength))
    }

    /// The value, which is loaded first if it is cold: see ``ValueCache/load(_:)``.
    @inline(__always)
    var value: ByteView {
        if isEvictable { return cell.value }
        return isLong
            ? longValue : unsafe ByteView(UnsafeRawPointer(valueStart), count: lengthField)
    }

    @inline(__always)
    var isEvictable: Bool { unsafe header.pointee[.isEvictable] }

    /// Only for an entry that ``isEvictable``.
    var cell: ValueCell { ValueCell(of: self) }

    /// Whether reading the value needs the disk. A large collection is never cold as a whole.
    var isCold: Bool { isEvictable && cell.isCold }

    var type: DataType {
        DataType.numbered(typeNumber) ?? .string
    }

    @inline(__always)
    var typeNumber: UInt8 {
        unsafe UInt8((header.pointee.valueLength & Self.typeBits) >> Self.typeShift) + 1
    }

    @inline(__always)
    func hasType(_ type: DataType) -> Bool {
        unsafe header.pointee.valueLength & Self.typeBits == UInt32(type.number &- 1)
            << Self.typeShift
    }

    @inline(__always)
    var isString: Bool { unsafe header.pointee.valueLength & Self.typeBits == 0 }

    /// Sets the type of an entry that is currently marked as a string.
    func setType(_ type: DataType) {
        unsafe header.pointee.valueLength |= UInt32(type.number - 1) << Self.typeShift
    }

    @inline(__always)
    var valueLength: Int { isLong ? longLength : lengthField }

    /// True for a string above ``LongValues/threshold``, whose length field has all bits set.
    @inline(__always)
    var isLong: Bool { lengthField == Int(Self.lengthBits) }

    @inline(__always)
    private var lengthField: Int { unsafe Int(header.pointee.valueLength & Self.lengthBits) }

    /// Prefetches the first 128 bytes, which cover a short entry.
    @inline(__always)
    func prefetch() { unsafe cchecksum_prefetch(header, 128) }

    /// Negative for a cold value or a long string.
    @inline(__always)
    private var valueCapacity: Int {
        if isLong { return -1 }
        let capacity: Int =
            unsafe isEvictable
            ? cell.capacity
            : allocatedBytes &- prefixBytes &- Self.headerBytes &- Int(header.pointee.keyLength)
        return min(capacity, LongValues.threshold)
    }

    /// Bytes of key and value.
    var payloadBytes: Int { unsafe Int(header.pointee.keyLength) &+ valueLength }

    /// Bytes of memory, as asked of the allocator.
    var allocatedBytes: Int { unsafe header.pointee.blockBytes }

    /// Bytes of memory, including a long string unless the ``ValueCache`` counts that.
    @inline(__always)
    var memoryBytes: Int { isLong && !isEvictable ? allocatedBytes &+ longLength : allocatedBytes }

    /// The low 32 bits of the index of the log entry that last changed the key. See ``Keyspace/revision(of:)``.
    var revision: UInt32 {
        get { unsafe header.pointee.revision }
        nonmutating set { unsafe header.pointee.revision = newValue }
    }

    var epoch: Epoch {
        get { unsafe Epoch(bit: header.pointee.valueLength & Self.epochBit) }
        nonmutating set {
            unsafe header.pointee.valueLength =
                header.pointee.valueLength & ~Self.epochBit | newValue.bit
        }
    }

    /// What this entry adds to the hash of the state: a mix of key, value, deadline and revision.
    ///
    /// The key is represented by its 64-bit hash, the value by its digest and its length.
    func stateDigest(_ hash: KeyHash) -> UInt64 {
        let expiry = hasDeadline ? UInt64(bitPattern: deadline) : 0
        let shape =
            UInt64(revision) << 32 | UInt64(truncatingIfNeeded: valueLength) << 1
            | (hasDeadline ? 1 : 0)
        let content = unsafe ValueDigest.folded(
            hash.rawValue ^ 0x8EBC_6AF0_9C88_C6E3,
            header.pointee.digest.rawValue ^ 0x5899_65CC_7537_4CC3)
        return ValueDigest.folded(
            content ^ expiry &* 0x1D8E_4E27_C47D_124F, shape ^ 0xEB44_ACCA_B455_D165)
    }

    /// True if the value may be changed in place: it is not lent to a client, and no snapshot still needs it.
    func isChangeable(in epoch: Epoch) -> Bool {
        unsafe header.pointee.valueLength & (Self.isLent | Self.epochBit) == epoch.bit
    }

    /// True if a value of `length` bytes can replace this one in place.
    func takes(_ length: Int, in epoch: Epoch) -> Bool {
        let capacity = valueCapacity
        return isChangeable(in: epoch) && length <= capacity && (length > 0 || !isEvictable)
            && capacity - length <= min(length + Self.tolerableWaste, Self.maximumSpare)
    }

    /// Replaces the value with a string in place. ``takes(_:in:)`` must be true for its length.
    /// - Parameter digest: The new value's digest, if known.
    func overwrite(_ value: ByteView, digest: ValueDigest? = nil) {
        precondition(value.count <= valueCapacity, "\(value.count) bytes into \(valueCapacity)")
        unsafe changingValue.copyMemory(from: value)
        setValueLength(value.count)
        unsafe header.pointee.digest = digest ?? ValueDigest(value)
    }

    /// Overwrites a part of the value in place. Returns false if a client or a snapshot still needs the old value.
    func overwrite(from offset: Int, _ bytes: ByteView, in epoch: Epoch) -> Bool {
        guard isChangeable(in: epoch) else { return false }
        let part = offset..<offset + bytes.count
        precondition(part.upperBound <= valueLength, "bytes \(part) of \(valueLength)")
        unsafe header.pointee.digest.remove(value, part)
        unsafe (changingValue + offset).copyMemory(from: bytes)
        unsafe header.pointee.digest.add(value, from: offset, to: part.upperBound)
        return true
    }

    /// Appends to the value in place. Returns false if the bytes do not fit, or a client or a snapshot needs the old
    /// value.
    func append(_ bytes: ByteView, in epoch: Epoch) -> Bool {
        guard isChangeable(in: epoch) else { return false }
        guard !isLong else {
            append(toLong: bytes)
            return true
        }
        let length = valueLength
        guard bytes.count <= valueCapacity - length else { return false }
        unsafe header.pointee.digest.reopen(value)
        unsafe (changingValue + length).copyMemory(from: bytes)
        setValueLength(length + bytes.count)
        unsafe header.pointee.digest.add(value, from: length)
        return true
    }

    /// Whether the current compaction pass should move the entry. A string that is lent cannot move.
    func shouldMove(in allocator: SlabAllocator) -> Bool {
        guard !isLent || !isString else { return false }
        return unsafe allocator.shouldMove(block, allocatedBytes)
    }

    /// Moves an entry to another slab. The old handle becomes invalid.
    init(moving old: Entry, in allocator: SlabAllocator) {
        let prefix = old.prefixBytes
        let block = unsafe allocator.move(old.block, old.allocatedBytes)
        unsafe header = (block + prefix).bindMemory(to: EntryHeader.self, capacity: 1)
        if isEvictable { cell.noteMove() }
    }

    private func setValueLength(_ length: Int) {
        unsafe header.pointee.valueLength = UInt32(length) | epoch.bit
    }

    private var prefixBytes: Int { canExpire ? Self.expiryBytes : 0 }

    /// The start of a value that is in memory and is about to change.
    @unsafe private var changingValue: UnsafeMutableRawPointer {
        unsafe isLong ? beginLongChange() : isEvictable ? cell.beginChange() : valueStart
    }

    @unsafe var block: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) - prefixBytes
    }

    @unsafe private var keyStart: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) + Self.headerBytes
    }

    @unsafe var valueStart: UnsafeMutableRawPointer {
        unsafe keyStart + Int(header.pointee.keyLength)
    }
}

// MARK: - Expiry

extension Entry {
    /// Whether the entry has space for a deadline.
    var canExpire: Bool { unsafe header.pointee[.canExpire] }

    var hasDeadline: Bool { unsafe header.pointee[.hasDeadline] }

    /// When the key expires. `Int64.max` also stands for never (see ``hasDeadline``).
    var deadline: Int64 {
        get { hasDeadline ? unsafe expiry.load(as: Int64.self) : .max }
        nonmutating set {
            precondition(canExpire, "a deadline for an entry that has no space for it")
            unsafe expiry.storeBytes(of: newValue, as: Int64.self)
        }
    }

    /// The entry's index in the heap of deadlines, or nil without a deadline. Set ``deadline`` first.
    var heapPosition: Int? {
        get { hasDeadline ? unsafe Int(expiry.load(fromByteOffset: 8, as: UInt32.self)) : nil }
        nonmutating set {
            guard let newValue else { return unsafe header.pointee[.hasDeadline] = false }
            unsafe expiry.storeBytes(of: UInt32(newValue), toByteOffset: 8, as: UInt32.self)
            unsafe header.pointee[.hasDeadline] = true
        }
    }

    /// Whether the key no longer exists at `now`, purged or not.
    @inline(__always)
    func isDue(at now: Int64) -> Bool { hasDeadline && deadline <= now || areAllFieldsDue(at: now) }

    @unsafe private var expiry: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) - Self.expiryBytes
    }
}
