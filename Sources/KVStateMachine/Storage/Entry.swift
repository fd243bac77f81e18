// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// A key and its value in one block: a header of 20 bytes, the key, the value, and some free space.
///
/// An entry that can expire has 12 more bytes before the header: its deadline, and its index in the ``DeadlineHeap``.
///
/// A handle, not the memory itself: copies name the same entry. Whoever takes an entry out of its
/// table frees it, once; nobody may use a handle afterwards, but for whom the value is lent to (``LentValue``). Only
/// ``Shard`` makes and frees entries.
@safe struct Entry {
    private struct Header: BitwiseCopyable {
        /// Two halves, so that the header needs an alignment of only 4 bytes.
        var digestHalves: (low: UInt32, high: UInt32)
        /// The value's length, at most 32 MiB; the topmost bits say whether it is lent, whether the store has given it up since, the
        /// entry's epoch, and the type.
        var valueLength: UInt32
        var revision: UInt32
        var keyLength: UInt16
        /// The block's size as a mantissa in bits 6 to 15 and an exponent in bits 0 to 3, and the two deadline flags.
        var layout: UInt16

        @inline(__always)
        var digest: ValueDigest {
            get {
                ValueDigest(rawValue: UInt64(digestHalves.high) << 32 | UInt64(digestHalves.low))
            }
            set {
                digestHalves.low = UInt32(truncatingIfNeeded: newValue.rawValue)
                digestHalves.high = UInt32(truncatingIfNeeded: newValue.rawValue >> 32)
            }
        }
    }

    /// On which side of a capture an entry stands: see ``Shard/epoch``.
    struct Epoch: Equatable {
        fileprivate var bit: UInt32 = 0

        mutating func flip() { bit ^= Entry.epochBit }
    }

    private let header: UnsafeMutablePointer<Header>

    private static let headerBytes = MemoryLayout<Header>.stride
    private static let expiryBytes = 12
    private static let canExpireBit: UInt16 = 1 << 4
    private static let hasDeadlineBit: UInt16 = 1 << 5
    /// Entries above this size can always expire, so that setting a TTL never copies a long value.
    private static let largestWithoutExpiry = 512
    private static let isLent: UInt32 = 1 << 31
    private static let isGivenUp: UInt32 = 1 << 30
    private static let epochBit: UInt32 = 1 << 29
    /// Where the type is, one less than its number: a string has 0.
    private static let typeShift: UInt32 = 26
    private static let typeBits: UInt32 = 7 << typeShift
    private static let lengthBits: UInt32 = (1 << typeShift) - 1

    /// Room that is left as it is when a value shrinks, before the entry is made anew.
    private static let tolerableWaste = 256

    /// The most free space that an overwritten value may leave in its block.
    private static let maximumSpare = 1 << 20

    /// Makes an entry without a deadline.
    /// - Parameters:
    ///   - more: What continues the value.
    ///   - room: Bytes the value can grow to without moving; at least the value's count, and at most a mebibyte more.
    ///   - digest: If it is known.
    ///   - canExpire: Whether the entry needs space for a deadline.
    init(
        key: ByteView, value: ByteView, _ more: ByteView? = nil, room: Int, revision: UInt32,
        digest: ValueDigest? = nil, canExpire: Bool, in allocator: SlabAllocator
    ) {
        let count = value.count + (more?.count ?? 0)
        precondition(room >= count, "room of \(room) bytes for \(count)")
        let needed = Self.headerBytes + key.count + room
        let prefix = canExpire || needed > Self.largestWithoutExpiry ? Self.expiryBytes : 0
        let bytes = SlabAllocator.blockBytes(for: prefix + needed)
        let shift = SlabAllocator.shift(of: bytes, significantBits: 9)
        let layout = UInt16((bytes &>> shift) << 6 | (shift &- 3))
        unsafe header = (allocator.allocate(bytes) + prefix).bindMemory(
            to: Header.self, capacity: 1)
        unsafe header.initialize(
            to: Header(
                digestHalves: (0, 0), valueLength: UInt32(count), revision: revision,
                keyLength: UInt16(key.count), layout: layout | (prefix > 0 ? Self.canExpireBit : 0))
        )
        unsafe header.pointee.digest = digest ?? ValueDigest(value)
        unsafe keyStart.copyMemory(from: key)
        unsafe valueStart.copyMemory(from: value)
        guard let more else { return }
        unsafe (valueStart + value.count).copyMemory(from: more)
        unsafe header.pointee.digest = ValueDigest(self.value)
    }

    /// Gives the memory back, or leaves it to those whom the value is lent to.
    func free(in allocator: SlabAllocator) {
        if unsafe header.pointee.valueLength & Self.isLent != 0 {
            unsafe header.pointee.valueLength |= Self.isGivenUp
        } else {
            unsafe allocator.free(block, allocatedBytes)
        }
    }

    /// Lends the value: until it is given back, it stays as and where it is.
    func lend() { unsafe header.pointee.valueLength |= Self.isLent }

    /// Nobody has borrowed the value any more.
    func giveBack(in allocator: SlabAllocator) {
        let isGivenUp = isGivenUp
        unsafe header.pointee.valueLength &= ~(Self.isLent | Self.isGivenUp)
        if isGivenUp { free(in: allocator) }
    }

    var isLent: Bool { unsafe header.pointee.valueLength & Self.isLent != 0 }

    /// Whether the memory is there for borrowers alone.
    var isGivenUp: Bool { unsafe header.pointee.valueLength & Self.isGivenUp != 0 }

    /// Tells entries apart as long as they have memory.
    var address: UInt { unsafe UInt(bitPattern: header) }

    var key: ByteView {
        unsafe ByteView(UnsafeRawPointer(keyStart), count: Int(header.pointee.keyLength))
    }

    var value: ByteView {
        unsafe ByteView(UnsafeRawPointer(valueStart), count: valueLength)
    }

    var valueLength: Int {
        unsafe Int(header.pointee.valueLength & Self.lengthBits)
    }

    /// Has the processor begin to fetch it, as far as a short entry goes.
    @inline(__always)
    func prefetch() { unsafe cchecksum_prefetch(header, 128) }

    private var valueCapacity: Int {
        unsafe allocatedBytes &- prefixBytes &- Self.headerBytes &- Int(header.pointee.keyLength)
    }

    /// Bytes of key and value.
    var payloadBytes: Int { unsafe Int(header.pointee.keyLength) + valueLength }

    /// Bytes of memory, as asked of the allocator.
    var allocatedBytes: Int {
        let layout = unsafe Int(header.pointee.layout)
        return (layout >> 6) &<< (layout & 15 &+ 3)
    }

    /// The last 32 bits of the index of the log entry that changed the key last; see ``KVStore/revision(of:)``.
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
        let shape = UInt64(revision) << 32 | UInt64(valueLength) << 1 | (hasDeadline ? 1 : 0)
        let content = unsafe ValueDigest.folded(
            hash.rawValue ^ 0x8EBC_6AF0_9C88_C6E3,
            header.pointee.digest.rawValue ^ 0x5899_65CC_7537_4CC3)
        return ValueDigest.folded(
            content ^ expiry &* 0x1D8E_4E27_C47D_124F, shape ^ 0xEB44_ACCA_B455_D165)
    }

    /// Whether nobody needs the value as it is: no client, and no capture that the entry is older than.
    private func isChangeable(in epoch: Epoch) -> Bool {
        unsafe header.pointee.valueLength & (Self.isLent | Self.epochBit) == epoch.bit
    }

    /// Whether a value of `length` bytes can replace this one without a new piece of memory.
    func takes(_ length: Int, in epoch: Epoch) -> Bool {
        let capacity = valueCapacity
        return isChangeable(in: epoch) && length <= capacity
            && capacity - length <= min(length + Self.tolerableWaste, Self.maximumSpare)
    }

    /// Replaces the value by a string; the entry must take it (see ``takes(_:in:)``).
    /// - Parameter digest: If it is known.
    func overwrite(_ value: ByteView, digest: ValueDigest? = nil) {
        precondition(value.count <= valueCapacity, "\(value.count) bytes into \(valueCapacity)")
        unsafe valueStart.copyMemory(from: value)
        setValueLength(value.count)
        unsafe header.pointee.digest = digest ?? ValueDigest(value)
    }

    /// Replaces a part of the value, if nobody needs it as it is.
    func overwrite(from offset: Int, _ bytes: ByteView, in epoch: Epoch) -> Bool {
        guard isChangeable(in: epoch) else { return false }
        let part = offset..<offset + bytes.count
        precondition(part.upperBound <= valueLength, "bytes \(part) of \(valueLength)")
        unsafe header.pointee.digest.remove(value, part)
        unsafe (valueStart + offset).copyMemory(from: bytes)
        unsafe header.pointee.digest.add(value, from: offset, to: part.upperBound)
        return true
    }

    /// Continues the value, if there is room and nobody needs it as it is.
    func append(_ bytes: ByteView, in epoch: Epoch) -> Bool {
        let length = valueLength
        guard isChangeable(in: epoch), bytes.count <= valueCapacity - length else { return false }
        unsafe header.pointee.digest.reopen(value)
        unsafe (valueStart + length).copyMemory(from: bytes)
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
        unsafe header = (block + prefix).bindMemory(to: Header.self, capacity: 1)
    }

    private func setValueLength(_ length: Int) {
        unsafe header.pointee.valueLength = UInt32(length) | epoch.bit
    }

    private var prefixBytes: Int { canExpire ? Self.expiryBytes : 0 }

    @unsafe private var block: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) - prefixBytes
    }

    @unsafe private var keyStart: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) + Self.headerBytes
    }

    @unsafe private var valueStart: UnsafeMutableRawPointer {
        unsafe keyStart + Int(header.pointee.keyLength)
    }
}

// MARK: - Expiry

extension Entry {
    /// Whether the entry has space for a deadline.
    var canExpire: Bool { unsafe header.pointee.layout & Self.canExpireBit != 0 }

    var hasDeadline: Bool { unsafe header.pointee.layout & Self.hasDeadlineBit != 0 }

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
            guard let newValue else { return unsafe header.pointee.layout &= ~Self.hasDeadlineBit }
            unsafe expiry.storeBytes(of: UInt32(newValue), toByteOffset: 8, as: UInt32.self)
            unsafe header.pointee.layout |= Self.hasDeadlineBit
        }
    }

    /// Whether the key no longer exists at `now`, purged or not.
    @inline(__always)
    func isDue(at now: Int64) -> Bool { hasDeadline && deadline <= now || areAllFieldsDue(at: now) }

    @unsafe private var expiry: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) - Self.expiryBytes
    }
}

// MARK: - Collections

/// A small collection is a value like any other: a page of elements. Of a large one the value is the address; then nobody
/// may change it in place, as if it were lent.
extension Entry {
    /// Makes an entry with a collection and without a deadline.
    init(key: ByteView, _ tree: PackedTree, revision: UInt32, canExpire: Bool) {
        if tree.isSmall {
            let page = tree.root.page
            self.init(
                key: key, value: page, room: page.count, revision: revision, digest: tree.digest,
                canExpire: canExpire, in: tree.allocator)
            setType(tree.type)
        } else {
            self = Entry.withValue(owning: tree) {
                Entry(
                    key: key, value: $0, room: $0.count, revision: revision,
                    digest: tree.digest, canExpire: true, in: tree.allocator)
            }
            setType(tree.type)
            lend()
        }
    }

    /// Makes an entry with the value of another one and without a deadline.
    init(
        _ other: Entry, key: ByteView, revision: UInt32, canExpire: Bool,
        in allocator: SlabAllocator
    ) {
        if let tree = other.tree {
            self.init(key: key, PackedTree(sharing: tree), revision: revision, canExpire: true)
        } else {
            let value = other.value
            self.init(
                key: key, value: value, room: value.count, revision: revision,
                digest: unsafe other.header.pointee.digest, canExpire: canExpire, in: allocator)
            setType(other.type)
        }
    }

    var type: KVType {
        let number = unsafe (header.pointee.valueLength & Self.typeBits) >> Self.typeShift
        return KVType(rawValue: UInt8(number + 1)) ?? .none
    }

    @inline(__always)
    var isString: Bool { unsafe header.pointee.valueLength & Self.typeBits == 0 }

    private func setType(_ type: KVType) {
        unsafe header.pointee.valueLength |= UInt32(type.rawValue - 1) << Self.typeShift
    }

    /// Whether the value is the address of a large collection.
    @inline(__always)
    var isTree: Bool { isLent && !isString }

    /// The collection, if it is a large one.
    var tree: PackedTree? {
        guard isTree, let address = unsafe treeAddress else { return nil }
        return unsafe Unmanaged<PackedTree>.fromOpaque(address).takeUnretainedValue()
    }

    @unsafe private var treeAddress: UnsafeRawPointer? {
        unsafe UnsafeRawPointer(bitPattern: valueStart.loadUnaligned(as: UInt.self))
    }

    /// The elements of a collection.
    var elements: Elements { tree?.elements ?? Elements(type, page: value) }

    /// The collection, to be changed; not the entry's own if that must stay as it is.
    func openCollection(in epoch: Epoch, _ allocator: SlabAllocator) -> PackedTree {
        guard let tree else {
            return unsafe PackedTree(
                type, page: value, digest: header.pointee.digest, in: allocator)
        }
        tree.isChanged = false
        return epoch == self.epoch ? tree : PackedTree(sharing: tree)
    }

    /// Takes over what has become of the collection, if the entry can have it in its place.
    func update(_ tree: PackedTree, in epoch: Epoch) -> Bool {
        if tree.isSmall {
            let page = tree.root.page
            guard takes(page.count, in: epoch) else { return false }
            overwrite(page, digest: tree.digest)
            setType(tree.type)
        } else {
            guard self.tree === tree, updateFieldExpiry(from: tree) else { return false }
            unsafe header.pointee.digest = tree.digest
        }
        return true
    }

    /// Gives the memory back as ``free(in:)``, that of a large collection bit by bit.
    func free(into nodes: RemovedNodes, _ allocator: SlabAllocator) {
        if isTree, let address = unsafe treeAddress {
            unsafe nodes.add(
                Unmanaged<PackedTree>.fromOpaque(address).takeRetainedValue().takeAll())
            giveBack(in: allocator)
        }
        free(in: allocator)
    }

    /// Whether the digest is that of the value.
    var isDigestRight: Bool {
        unsafe header.pointee.digest == (isString ? ValueDigest(value) : elements.recountedDigest)
    }
}
