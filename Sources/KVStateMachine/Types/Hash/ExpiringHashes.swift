// SPDX-License-Identifier: Apache-2.0

/// The hashes of one database that have fields with a TTL. Its shards keep it up to date.
final class ExpiringHashes {
    /// The hashes in the order of (earliest field deadline, key).
    private(set) var heap: DeadlineHeap<FieldDeadline> = DeadlineHeap()
    /// How many fields have a TTL, including those that are due but not purged yet.
    private(set) var fieldCount: Int = 0

    func add(_ entry: Entry) {
        heap.set(entry, to: entry.fieldExpiry.earliest)
        fieldCount += entry.fieldExpiry.count
    }

    func remove(_ entry: Entry) {
        heap.remove(entry)
        fieldCount -= entry.fieldExpiry.count
    }

    func noteMove(to entry: Entry) { heap.noteMove(to: entry) }

    var nextDeadline: Int64? { heap.first?.deadline }

    func hasDue(at now: Int64) -> Bool { nextDeadline.map { $0 <= now } ?? false }

    /// How many keys are due only because all of their fields are.
    /// - Complexity: O(n) for n hashes with due fields.
    func emptiedCount(at now: Int64) -> Int {
        guard hasDue(at: now) else { return 0 }
        return heap.count(dueAt: now) { $0.areAllFieldsDue(at: now) && $0.deadline > now }
    }
}

/// The earliest deadline among the fields of a hash.
enum FieldDeadline: DeadlineSlot {
    static func deadline(of entry: Entry) -> Int64 { entry.fieldExpiry.earliest }

    static func setDeadline(_ deadline: Int64, of entry: Entry) {
        entry.fieldExpiry.earliest = deadline
    }

    static func position(of entry: Entry) -> Int? {
        let position: Int = entry.fieldExpiry.heapPosition
        return position < 0 ? nil : position
    }

    static func setPosition(_ position: Int?, of entry: Entry) {
        entry.fieldExpiry.heapPosition = position ?? -1
    }
}

/// What the entry of a hash with field TTLs stores after the address of its tree.
struct FieldExpiry: BitwiseCopyable, Equatable {
    /// The deadline of the field that expires first.
    var earliest: Int64
    /// When the hash has no field left; `Int64.max` if a field has no TTL.
    let latest: Int64
    /// How many fields have a TTL.
    let count: Int
    /// The entry's index in ``ExpiringHashes/heap``, or -1.
    var heapPosition: Int = -1

    init(earliest: Int64, latest: Int64, count: Int) {
        (self.earliest, self.latest, self.count) = (earliest, latest, count)
    }

    /// - Returns: nil unless the collection is a hash with field TTLs.
    init?(_ tree: PackedTree) {
        guard let fields = tree.elements.expiringFields else { return nil }
        count = fields.count
        earliest = fields.field(at: 0).deadline ?? .max
        latest = tree.count > 0 ? .max : fields.field(at: max(0, count - 1)).deadline ?? .max
    }
}

extension Entry {
    private static let addressBytes: Int = MemoryLayout<UInt>.size

    /// Calls `body` with the value of an entry that owns a large collection. Retains the collection.
    static func withValue(
        owning tree: PackedTree, _ expiry: FieldExpiry?, _ body: (ByteView) -> Entry
    ) -> Entry {
        let address: UInt = unsafe UInt(bitPattern: Unmanaged.passRetained(tree).toOpaque())
        guard let expiry else {
            return unsafe withUnsafeBytes(of: address) { unsafe body(ByteView($0)) }
        }
        return unsafe withUnsafeBytes(of: (address, expiry)) { unsafe body(ByteView($0)) }
    }

    /// Whether the entry is a hash with field TTLs. Such a hash is always a tree.
    @inline(__always)
    var hasExpiringFields: Bool { isTree && valueLength > Self.addressBytes }

    /// Only for an entry with ``hasExpiringFields``.
    var fieldExpiry: FieldExpiry {
        get { unsafe fieldExpiryBytes.loadUnaligned(as: FieldExpiry.self) }
        nonmutating set {
            unsafe UnsafeMutableRawBufferPointer(mutating: fieldExpiryBytes).storeBytes(
                of: newValue, as: FieldExpiry.self)
        }
    }

    @unsafe private var fieldExpiryBytes: UnsafeRawBufferPointer {
        unsafe value.view(at: Self.addressBytes, count: MemoryLayout<FieldExpiry>.size).buffer
    }

    /// Whether the entry is a hash whose last field is due.
    @inline(__always)
    func areAllFieldsDue(at now: Int64) -> Bool { hasExpiringFields && lastFieldDeadline <= now }

    @inline(never)
    private var lastFieldDeadline: Int64 { fieldExpiry.latest }

    /// Brings ``fieldExpiry`` up to date after a change of the entry's own tree. The entry must not be in the heap.
    /// - Returns: False if the hash has got its first field TTL or lost its last, which needs an entry of another size.
    @inline(__always)
    func updateFieldExpiry(from tree: PackedTree) -> Bool {
        guard tree.hasExpiringFields else { return valueLength == Self.addressBytes }
        guard hasExpiringFields, let expiry = FieldExpiry(tree) else { return false }
        fieldExpiry = expiry
        return true
    }
}
