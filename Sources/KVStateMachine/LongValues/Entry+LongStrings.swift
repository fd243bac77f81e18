// SPDX-License-Identifier: Apache-2.0

/// Entries that hold a long string: see ``LongValues/threshold``.
///
/// The string's length follows the key in 4 bytes. Its array is in the last 8 bytes of the entry, or in the block of the
/// entry's ``ValueCell``. Copies of the entry, value files and replies share the array, which is copied on write.
extension Entry {
    static var longLengthBytes: Int { 4 }
    static var arrayBytes: Int { MemoryLayout<[UInt8]>.size }

    /// The capacity for a string that has to move because it grows, so that n appends copy O(n) bytes.
    static func room(forGrowing length: Int) -> Int {
        guard length > LongValues.threshold else { return length + min(length, 1 << 20) }
        // Memory that is never touched costs nothing.
        return max(length, min(length + length / 4, KVStore.largestValueBytes))
    }

    /// Makes an entry without a deadline that shares an array.
    init(
        key: ByteView, long bytes: [UInt8], digest: ValueDigest?, revision: UInt32,
        isInline: Bool = false, in allocator: SlabAllocator
    ) {
        let isEvictable: Bool = allocator.isTiered && !isInline
        self.init(
            key: key, longLength: bytes.count, revision: revision, isEvictable: isEvictable,
            in: allocator)
        if isEvictable {
            cell.initialize(long: bytes, in: allocator)
        } else {
            unsafe array.initialize(to: bytes)
        }
        unsafe header.pointee.digest = digest ?? bytes.withView { ValueDigest($0) }
    }

    /// Makes an entry without a deadline for a value and further bytes, which are long together.
    @inline(never)
    init(
        key: ByteView, joining value: ByteView, _ more: ByteView?, room: Int, revision: UInt32,
        digest: ValueDigest?, isInline: Bool, in allocator: SlabAllocator
    ) {
        var joined: (bytes: [UInt8], digest: ValueDigest?)
        if let more {
            joined = (LongValues.array(capacity: room), nil)
            joined.bytes.append(value)
            joined.bytes.append(more)
        } else {
            joined = allocator.longValues.array(of: value)
        }
        self.init(
            key: key, long: joined.bytes, digest: digest ?? joined.digest, revision: revision,
            isInline: isInline, in: allocator)
    }

    /// The getter is inlined, because a call would give every function that asks for a length a stack frame.
    var longLength: Int {
        @inline(__always) get { unsafe Int(valueStart.loadUnaligned(as: UInt32.self)) }
        nonmutating set { unsafe valueStart.storeBytes(of: UInt32(newValue), as: UInt32.self) }
    }

    /// Only for a long string that is in memory.
    @unsafe var array: UnsafeMutablePointer<[UInt8]> {
        unsafe isEvictable
            ? cell.array
            : (block + allocatedBytes - Self.arrayBytes).assumingMemoryBound(to: [UInt8].self)
    }

    /// The view of a long string that is in memory.
    var longValue: ByteView {
        @inline(never) get { unsafe array.pointee.withView { $0 } }
    }

    /// The array of a long string, which is loaded first if it is cold; nil for other values, or if it stays cold.
    var longBytes: [UInt8]? {
        guard isLong else { return nil }
        _ = value
        return isCold ? nil : unsafe array.pointee
    }

    /// True if a long string can be changed, and can reach a length, without being copied.
    func canGrowInPlace(to length: Int, in epoch: Epoch) -> Bool {
        guard isLong, !isCold, isChangeable(in: epoch), unsafe array.pointee.capacity >= length
        else { return false }
        // An array is one reference to its storage, and has no public way to ask whether that is shared.
        return unsafe array.withMemoryRebound(to: ArrayStorage.self, capacity: 1) { pointer in
            var storage: ArrayStorage = unsafe pointer.move()
            defer { unsafe pointer.initialize(to: storage) }
            return isKnownUniquelyReferenced(&storage)
        }
    }

    /// Appends to a long string that ``isChangeable(in:)``.
    @inline(never)
    func append(toLong bytes: ByteView) {
        let old: Int = value.count
        unsafe header.pointee.digest.reopen(value)
        reserve(Self.room(forGrowing: old + bytes.count), ifBelow: old + bytes.count)
        if isEvictable { cell.beginChange(growingBy: bytes.count) }
        unsafe array.pointee.append(bytes)
        longLength = old + bytes.count
        unsafe header.pointee.digest.add(value, from: old)
    }

    /// Makes space in a long string that is in memory and ``isChangeable(in:)``.
    func reserve(_ room: Int, ifBelow capacity: Int) {
        guard unsafe array.pointee.capacity < capacity else { return }
        var bytes: [UInt8] = LongValues.array(capacity: room)
        bytes.append(longValue)
        unsafe array.pointee = bytes
    }

    /// The start of a long string that is in memory and is about to change. A shared array is copied first.
    @inline(never)
    @unsafe func beginLongChange() -> UnsafeMutableRawPointer {
        if isEvictable { cell.beginChange(growingBy: 0) }
        guard let start = unsafe array.pointee.withUnsafeMutableBytes({ $0.baseAddress }) else {
            preconditionFailure("a long string without bytes")
        }
        return unsafe start
    }
}

extension KVStore {
    /// Makes the reply to a read from its answer. If that is the long string of the read's key, the reply shares its array.
    @inline(__always)
    func reply(to call: CommandCall, from answer: KVAnswer) -> KVReply {
        guard case .value(let value) = answer, value.isLong else { return KVReply(answer) }
        return .bytes(sharedString(value, of: call) ?? value.bytes)
    }

    @inline(never)
    private func sharedString(_ value: ByteView, of call: CommandCall) -> [UInt8]? {
        var first: CommandCall = call
        first.position = 0
        let key: Key = first.key()
        guard let entry = databases.read(call.command.database, { $0.peek(key) }), entry.isString,
            let bytes = entry.longBytes,
            bytes.withView({ $0.address == value.address && $0.count == value.count })
        else { return nil }
        return bytes
    }
}

/// Stands for the class of an array's storage. An `AnyObject` would be copied when it is passed, and never look unique.
private final class ArrayStorage {}
