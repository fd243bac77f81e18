// SPDX-License-Identifier: Apache-2.0

internal import CChecksum

/// A key and its value in one piece of memory: a header of 32 bytes, the key, the value, some room.
///
/// A handle, not the memory itself: copies name the same entry. Whoever takes an entry out of its
/// table frees it, once; nobody may use a handle afterwards, but for whom the value is lent to (``LentValue``). Only
/// ``Shard`` makes and frees entries.
@safe struct Entry {
    private struct Header: BitwiseCopyable {
        var digest: ValueDigest
        var deadline: Int64
        /// The value's length; the topmost bits say whether it is lent, whether the store has given it up since, the
        /// entry's epoch, and the type.
        var valueLength: UInt32
        var heapPosition: UInt32
        var revision: UInt32
        var keyLength: UInt16
        /// Memory beyond what an entry of this length would have, in units of 16 bytes.
        var spareUnits: UInt16
    }

    /// On which side of a capture an entry stands: see ``Shard/epoch``.
    struct Epoch: Equatable {
        fileprivate var bit: UInt32 = 0

        mutating func flip() { bit ^= Entry.epochBit }
    }

    private let header: UnsafeMutablePointer<Header>

    private static let headerBytes = MemoryLayout<Header>.stride
    private static let noPosition = UInt32.max
    // Values have at most 32 MiB.
    private static let isLent: UInt32 = 1 << 31
    private static let isGivenUp: UInt32 = 1 << 30
    private static let epochBit: UInt32 = 1 << 29
    /// Where the type is, one less than its number: a string has 0.
    private static let typeShift: UInt32 = 26
    private static let typeBits: UInt32 = 7 << typeShift
    private static let lengthBits: UInt32 = (1 << typeShift) - 1

    /// Room that is left as it is when a value shrinks, before the entry is made anew.
    private static let tolerableWaste = 256

    /// The most bytes that a value can grow by without moving.
    private static let maximumSpare = Int(UInt16.max) << 4

    /// The memory for a key and a value: a block of the usual allocators has 16 n + 8 usable bytes, and the rest
    /// would be lost.
    private static func blockBytes(_ payloadBytes: Int) -> Int {
        (headerBytes + payloadBytes + 7) & ~15 + 8
    }

    /// Makes an entry without a deadline.
    /// - Parameters:
    ///   - more: What continues the value.
    ///   - room: Bytes the value can grow to without moving; at least the value's count, and at most a mebibyte more.
    ///   - digest: If it is known.
    init(
        key: ByteView, value: ByteView, _ more: ByteView? = nil, room: Int, revision: UInt32,
        digest: ValueDigest? = nil
    ) {
        let count = value.count + (more?.count ?? 0)
        precondition(room >= count, "room of \(room) bytes for \(count)")
        let least = Self.blockBytes(key.count + count)
        let spare = min(Self.blockBytes(key.count + room) - least, Self.maximumSpare)
        let bytes = least + spare
        let memory = UnsafeMutableRawPointer.allocate(byteCount: bytes, alignment: 16)
        unsafe header = memory.bindMemory(to: Header.self, capacity: 1)
        unsafe header.initialize(
            to: Header(
                digest: digest ?? ValueDigest(value), deadline: .max,
                valueLength: UInt32(count), heapPosition: Self.noPosition, revision: revision,
                keyLength: UInt16(key.count), spareUnits: UInt16(spare >> 4)))
        unsafe keyStart.copyMemory(from: key)
        unsafe valueStart.copyMemory(from: value)
        guard let more else { return }
        unsafe (valueStart + value.count).copyMemory(from: more)
        unsafe header.pointee.digest = ValueDigest(self.value)
    }

    /// Gives the memory back, or leaves it to those whom the value is lent to.
    func free() {
        if unsafe header.pointee.valueLength & Self.isLent != 0 {
            unsafe header.pointee.valueLength |= Self.isGivenUp
        } else {
            unsafe UnsafeMutableRawPointer(header).deallocate()
        }
    }

    /// Lends the value: until it is given back, it stays as and where it is.
    func lend() { unsafe header.pointee.valueLength |= Self.isLent }

    /// Nobody has borrowed the value any more.
    func giveBack() {
        let isGivenUp = isGivenUp
        unsafe header.pointee.valueLength &= ~(Self.isLent | Self.isGivenUp)
        if isGivenUp { free() }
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
        unsafe allocatedBytes - Self.headerBytes - Int(header.pointee.keyLength)
    }

    /// Bytes of key and value.
    var payloadBytes: Int { unsafe Int(header.pointee.keyLength) + valueLength }

    /// Bytes of memory, as asked of the allocator.
    var allocatedBytes: Int {
        unsafe Self.blockBytes(payloadBytes) + Int(header.pointee.spareUnits) << 4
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

    /// When the key ceases to exist; `Int64.max` also stands for never (see ``hasDeadline``).
    var deadline: Int64 {
        get { unsafe header.pointee.deadline }
        nonmutating set { unsafe header.pointee.deadline = newValue }
    }

    /// Where the entry stands in the heap of deadlines; nil without a deadline.
    var heapPosition: Int? {
        get {
            let position = unsafe header.pointee.heapPosition
            return position == Self.noPosition ? nil : Int(position)
        }
        nonmutating set {
            precondition((newValue ?? 0) < Int(Self.noPosition), "2^32 keys with a deadline")
            unsafe header.pointee.heapPosition = newValue.map { UInt32($0) } ?? Self.noPosition
        }
    }

    var hasDeadline: Bool { unsafe header.pointee.heapPosition != Self.noPosition }

    /// Whether the key no longer exists at `now`, purged or not.
    @inline(__always)
    func isDue(at now: Int64) -> Bool { deadline <= now && hasDeadline }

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

    /// Changes the value's length, and nothing about the memory.
    private func setValueLength(_ length: Int) {
        let bytes = allocatedBytes
        unsafe header.pointee.valueLength = UInt32(length) | epoch.bit
        unsafe header.pointee.spareUnits = UInt16((bytes - Self.blockBytes(payloadBytes)) >> 4)
    }

    @unsafe private var keyStart: UnsafeMutableRawPointer {
        unsafe UnsafeMutableRawPointer(header) + Self.headerBytes
    }

    @unsafe private var valueStart: UnsafeMutableRawPointer {
        unsafe keyStart + Int(header.pointee.keyLength)
    }
}

// MARK: - Collections

/// A small collection is a value like any other: a page of elements. Of a large one the value is the address; then nobody
/// may change it in place, as if it were lent.
extension Entry {
    /// Makes an entry with a collection and without a deadline.
    init(key: ByteView, _ tree: PackedTree, revision: UInt32) {
        if tree.isSmall {
            let page = tree.root.page
            self.init(
                key: key, value: page, room: page.count, revision: revision, digest: tree.digest)
            setType(tree.type)
        } else {
            let address = unsafe UInt(bitPattern: Unmanaged.passRetained(tree).toOpaque())
            self = unsafe withUnsafeBytes(of: address) {
                unsafe Entry(
                    key: key, value: ByteView($0), room: $0.count, revision: revision,
                    digest: tree.digest)
            }
            setType(tree.type)
            lend()
        }
    }

    /// Makes an entry with the value of another one and without a deadline.
    init(_ other: Entry, key: ByteView, revision: UInt32) {
        if let tree = other.tree {
            self.init(key: key, PackedTree(sharing: tree), revision: revision)
        } else {
            let value = other.value
            self.init(
                key: key, value: value, room: value.count, revision: revision,
                digest: unsafe other.header.pointee.digest)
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
    func openCollection(in epoch: Epoch) -> PackedTree {
        guard let tree else {
            return unsafe PackedTree(type, page: value, digest: header.pointee.digest)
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
            guard self.tree === tree else { return false }
            unsafe header.pointee.digest = tree.digest
        }
        return true
    }

    /// Bytes of the value, as a capture has it.
    var contentBytes: Int { isTree ? elements.byteCount : valueLength }

    /// Gives the memory back as ``free()``, that of a large collection bit by bit.
    func free(into nodes: RemovedNodes) {
        if isTree, let address = unsafe treeAddress {
            unsafe nodes.add(
                Unmanaged<PackedTree>.fromOpaque(address).takeRetainedValue().takeAll())
            giveBack()
        }
        free()
    }

    /// Whether the digest is that of the value.
    var isDigestRight: Bool {
        let right = isString ? ValueDigest(value) : elements.recount.digest(type)
        return unsafe header.pointee.digest == right
    }
}

extension UnsafeMutableRawPointer {
    @unsafe fileprivate func copyMemory(from view: ByteView) {
        guard let source = unsafe view.buffer.baseAddress else { return }
        unsafe copyMemory(from: source, byteCount: view.count)
    }
}
