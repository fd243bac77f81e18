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
        let old: Int64? = tree.elements.expiringFields?.deadline(of: name)
        if let old, deadline ?? now <= now { removeExpiring(name, deadline: old) }
        let wasExpiring: Bool = old.map { $0 > now } ?? false
        guard let deadline else { return putPersistent(name, value) && !wasExpiring }
        let wasPersistent: Bool = old == nil && removePersistent(name)
        if deadline > now {
            tree.changeSecondary {
                ExpiringFields.add(name, value, deadline: deadline, replacing: old, to: $0)
            }
        }
        return !wasExpiring && !wasPersistent
    }

    /// - Returns: Whether the field existed.
    @discardableResult
    func remove(_ name: ByteView) -> Bool {
        if removePersistent(name) { return true }
        guard let deadline = tree.elements.expiringFields?.deadline(of: name), deadline > now
        else { return false }
        removeExpiring(name, deadline: deadline)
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
            removeExpiring(first.name, deadline: deadline)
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

    private func removeExpiring(_ name: ByteView, deadline: Int64) {
        tree.changeSecondary { ExpiringFields.remove(name, deadline: deadline, from: $0) }
    }

    private func removePersistent(_ name: ByteView) -> Bool {
        guard tree.isSmallHash else { return tree.remove(name) }
        var index: Int = 0
        guard tree.root.findField(ElementKey(name), index: &index) != nil else { return false }
        tree.remove(at: index)
        return true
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
        key.withElement(.hash, value, for: tree) { element in
            let count: Int = tree.count + (oldBytes == nil ? 1 : 0)
            let bytes: Int = tree.root.extent.bytes - (oldBytes ?? 0) + element.count
            let staysSmall: Bool = SmallHash.fits(count: count, bytes: bytes)
            if !staysSmall { sort() }
            if !staysSmall || oldBytes == nil && !keepsInsertionOrder {
                index = tree.elements.search(key).place
            }
            tree.write(element, at: index, replacing: oldBytes)
        }
        return oldBytes == nil
    }

    private func sort() {
        guard !tree.elements.isSortedByHash else { return }
        var builder: TreeBuilder = TreeBuilder(
            tree.type, byteCount: tree.root.extent.bytes, in: tree.allocator)
        for element in tree.elements.sortedByHash() { builder.append(element.bytes) }
        tree.replaceRoot(with: builder.finish())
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
