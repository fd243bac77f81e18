// SPDX-License-Identifier: Apache-2.0

/// Changes the fields of a hash. A field is either in the hash's own tree or, if it has a TTL, in ``ExpiringFields``.
///
/// Fields that are due count as missing. The names and values that are passed in must not lie in the hash.
struct HashEditor {
    private let tree: PackedTree
    private let now: Int64
    /// False before machine version 11, where small hashes are sorted too.
    private let keepsInsertionOrder: Bool

    init(_ tree: PackedTree, now: Int64, keepsInsertionOrder: Bool = true) {
        self.tree = tree
        self.now = now
        self.keepsInsertionOrder = keepsInsertionOrder
    }

    /// - Returns: A field that is valid until the next change.
    func find(_ name: ByteView) -> HashField? { HashFields(tree.elements, at: now).find(name) }

    /// Gives a field a value, and a deadline or none. A deadline that has passed leaves no field.
    /// - Returns: Whether the field is new.
    @discardableResult @inline(__always)
    func set(_ name: ByteView, _ value: ByteView, deadline: Int64? = nil) -> Bool {
        guard deadline != nil || tree.secondary != nil else { return putPersistent(name, value) }
        return setWithExpiry(name, value, deadline: deadline)
    }

    private func setWithExpiry(_ name: ByteView, _ value: ByteView, deadline: Int64?) -> Bool {
        var hints: Hints = Hints()
        guard let deadline else {
            let (old, place): (HashField?, ExpiringFields.Place) = locateExpiring(name, &hints)
            guard let oldDeadline = old?.deadline else { return putPersistent(name, value) }
            replace(Slot(name: name, stored: old, expiring: place), with: value, deadline: nil)
            return oldDeadline <= now
        }
        let slot: Slot = locate(name, &hints)
        let isNew: Bool = field(in: slot) == nil
        if deadline > now {
            replace(slot, with: value, deadline: deadline)
        } else {
            remove(slot)
        }
        return isNew
    }

    /// Adds a field without a TTL whose name the hash does not have.
    /// - Parameter isLast: True if the key is known to sort after those of all fields.
    func add(_ key: ElementKey, _ value: ByteView, isLast: Bool = false) {
        guard !tree.isSmallHash else {
            return writeIntoSmallHash(key, value, at: tree.count, replacing: nil)
        }
        key.withElement(.hash, value, for: tree) {
            if isLast { tree.insert($0, at: tree.count) } else { tree.insert(new: $0, key) }
        }
    }

    /// - Returns: Whether the field existed.
    @discardableResult
    func remove(_ name: ByteView) -> Bool {
        guard tree.secondary != nil else {
            guard let index = locatePersistent(name)?.index else { return false }
            tree.remove(at: index)
            return true
        }
        var hints: Hints = Hints()
        let slot: Slot = locate(name, &hints)
        guard field(in: slot) != nil else { return false }
        remove(slot)
        return true
    }

    /// Removes fields that are due, in the order of (deadline, name).
    /// - Parameter budget: How many fields at most, fewer if their names are long. The work is subtracted from it.
    /// - Returns: How many fields were removed.
    func purge(budget: inout Int) -> Int {
        var count: Int = 0
        while budget > 0, let first = tree.elements.expiringFields?.field(at: 0),
            let deadline = first.deadline, deadline <= now
        {
            budget -= 1 + first.name.count / Semantics.bytesPerStep
            tree.changeSecondary { ExpiringFields.remove(first.name, deadline: deadline, from: $0) }
            count += 1
        }
        return count
    }

    /// Empties the hash if all fields that it has left are due.
    func clearIfAllDue() {
        guard tree.count == 0, tree.elements.expiringFields?.liveIndexes(at: now).isEmpty ?? false
        else { return }
        tree.changeSecondary { $0.remove(0..<$0.count) }
    }

    /// - Returns: Whether the field was not among those without a TTL.
    @inline(__always)
    private func putPersistent(_ name: ByteView, _ value: ByteView) -> Bool {
        tree.isSmallHash ? putIntoSmallHash(name, value) : tree.put(name, value)
    }

    private func putIntoSmallHash(_ name: ByteView, _ value: ByteView) -> Bool {
        let key: ElementKey = ElementKey(name)
        var index: Int = 0
        let oldBytes: Int? = tree.root.findField(key, index: &index)?.bytes.count
        writeIntoSmallHash(key, value, at: index, replacing: oldBytes)
        return oldBytes == nil
    }

    /// - Parameter place: The index of the old field, or the end for a new one.
    @inline(__always)
    private func writeIntoSmallHash(
        _ key: ElementKey, _ value: ByteView, at place: Int, replacing oldBytes: Int?
    ) {
        key.withElement(.hash, value, for: tree) { element in
            var index: Int = place
            let count: Int = tree.count + (oldBytes == nil ? 1 : 0)
            let bytes: Int = tree.root.extent.bytes - (oldBytes ?? 0) + element.count
            let staysSmall: Bool = SmallHash.fits(count: count, bytes: bytes)
            if !staysSmall { sort() }
            if !staysSmall || oldBytes == nil && !keepsInsertionOrder {
                index = tree.elements.search(key).place
            }
            tree.write(element, at: index, replacing: oldBytes)
        }
    }

    private func sort() {
        guard !tree.elements.isSortedByHash else { return }
        var builder: TreeBuilder = TreeBuilder(
            tree.type, byteCount: tree.root.extent.bytes, in: tree.allocator)
        for element in tree.elements.sortedByHash() { builder.append(element.bytes) }
        tree.replaceRoot(with: builder.finish())
    }
}

// MARK: - Changes with one lookup

extension HashEditor {
    typealias Hints = ExpiringFields.Hints

    /// Where a field is stored, or would be. It is valid until the next change.
    struct Slot {
        fileprivate let name: ByteView
        /// The field, even if it is due.
        fileprivate let stored: HashField?
        fileprivate let expiring: ExpiringFields.Place
        /// The index of a field without a TTL.
        fileprivate var index: Int?
    }

    func locate(_ name: ByteView, _ hints: inout Hints) -> Slot {
        // A field is in one tree only, so the first search may be enough. The fields with a TTL come first if the search among
        // the others is linear, or could reach a cold run: a name that was just removed leads to the next element.
        let startsWithTTLs: Bool = tree.isSmallHash || tree.allocator.isTiered
        if !startsWithTTLs, let slot = persistentSlot(name, ExpiringFields.Place()) { return slot }
        let (field, place): (HashField?, ExpiringFields.Place) = locateExpiring(name, &hints)
        if startsWithTTLs, field == nil, let slot = persistentSlot(name, place) { return slot }
        return Slot(name: name, stored: field, expiring: place)
    }

    @inline(__always)
    private func persistentSlot(_ name: ByteView, _ place: ExpiringFields.Place) -> Slot? {
        locatePersistent(name).map {
            Slot(name: name, stored: HashField($0.element), expiring: place, index: $0.index)
        }
    }

    /// The field in a slot, unless it is due.
    func field(in slot: Slot) -> HashField? {
        slot.stored?.deadline.map { $0 <= now } == true ? nil : slot.stored
    }

    /// Gives a slot a new field.
    /// - Parameters:
    ///   - value: May be that of the slot's own field.
    ///   - deadline: Must be in the future. It may be nil only if the slot's field has a TTL.
    func replace(_ slot: Slot, with value: ByteView, deadline: Int64?) {
        guard let deadline else {
            add(ElementKey(slot.name), value)
            return remove(slot)
        }
        tree.changeSecondary {
            ExpiringFields.put(slot.name, value, deadline: deadline, at: slot.expiring, in: $0)
        }
        if let index = slot.index { tree.remove(at: index) }
    }

    func remove(_ slot: Slot) {
        if let index = slot.index { return tree.remove(at: index) }
        guard slot.stored != nil else { return }
        tree.changeSecondary { ExpiringFields.remove(at: slot.expiring, from: $0) }
    }

    private func locateExpiring(_ name: ByteView, _ hints: inout Hints) -> (
        HashField?, ExpiringFields.Place
    ) {
        tree.elements.expiringFields?.locate(name, &hints) ?? (nil, ExpiringFields.Place())
    }

    @inline(__always)
    private func locatePersistent(_ name: ByteView) -> (index: Int, element: Element)? {
        let key: ElementKey = ElementKey(name)
        // A large hash that has become small is still sorted, apart from the fields that were added since.
        if !tree.isSmallHash || tree.root.hasAscendingBranches {
            if case (let index, let element?) = tree.elements.search(key) {
                return (index, element)
            }
            guard tree.isSmallHash else { return nil }
        }
        var index: Int = 0
        let element: Element? = tree.root.findField(key, index: &index)
        return element.map { (index, $0) }
    }
}

extension PackedTree {
    /// Whether the fields without a TTL are within the limits of ``SmallHash``.
    @inline(__always)
    var isSmallHash: Bool { SmallHash.fits(count: count, bytes: root.extent.bytes) }
}

extension Keyspace {
    /// Calls `body` to change a hash: see ``change(_:_:cause:_:)``.
    @inline(__always)
    mutating func changeHash<Result>(
        _ key: Key, cause: WriteCause = .command, _ body: (HashEditor) throws(KVError) -> Result
    ) throws(KVError) -> Result {
        let (now, keepsOrder): (Int64, Bool) = (now, semantics.has(.hashInsertionOrder))
        var hasOutgrownLimits: Bool = false
        let result: Result = try change(key, .hash, cause: cause) { tree throws(KVError) in
            let editor: HashEditor = HashEditor(tree, now: now, keepsInsertionOrder: keepsOrder)
            let wasSmall: Bool = tree.isSmallHash
            let result: Result = try body(editor)
            // A key that has only due fields would be purged between two slices, but not within one. Clear it now, so
            // that the result does not depend on the slicing.
            if tree.secondary != nil { editor.clearIfAllDue() }
            hasOutgrownLimits = wasSmall && !tree.isSmallHash
            return result
        }
        if hasOutgrownLimits, keepsOrder { lookups.pass(2 * SmallHash.maximumFields) }
        return result
    }

    /// Like ``changeHash(_:cause:_:)``, for a key that is known to be a hash or not to exist.
    mutating func changeKnownHash<Result>(
        _ key: Key, cause: WriteCause = .command, _ body: (HashEditor) -> Result
    ) -> Result {
        do throws(KVError) {
            return try changeHash(key, cause: cause) { editor throws(KVError) in body(editor) }
        } catch {
            preconditionFailure("a hash has changed its type: \(error.message)")
        }
    }
}
