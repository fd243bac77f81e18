// SPDX-License-Identifier: Apache-2.0

/// The fields of a hash that have a TTL, including those that are due but not purged yet.
///
/// They are in the hash's secondary tree, which is sorted by name like the tree of a stream. Each field has two elements.
///
/// | Half of the tree | First run | Second run |
/// | --- | --- | --- |
/// | By deadline | the deadline in 8 bytes, the field | the value |
/// | By name | 255, the field's hash in 4 bytes, the field | the deadline in 8 bytes |
///
/// Numbers are big-endian. So the due fields are at the start of the tree, and a search counts and skips any number of them.
struct ExpiringFields {
    let elements: Elements

    static let deadlineBytes: Int = 8
    private static let nameTag: UInt64 = 0xFF << 56
    private static let namePrefixBytes: Int = 1 + Element.hashBytes

    init(_ elements: Elements) { self.elements = elements }

    var count: Int { elements.count / 2 }

    /// The field at an index, in the order of (deadline, name).
    func field(at index: Int) -> HashField { HashField(expiring: elements.element(at: index)) }

    /// The indexes of the fields that are not due.
    /// - Complexity: O(log n).
    func liveIndexes(at now: Int64) -> Range<Int> {
        min(elements.search(ElementKey(score: UInt64(now) + 1, .empty)).place, count)..<count
    }

    /// The deadline of a field, whether it is due or not.
    func deadline(of name: ByteView) -> Int64? {
        Self.withNameKey(name) { elements.find($0).map { Int64(clamping: $0.value.leadingWord) } }
    }

    /// A field that is not due.
    func find(_ name: ByteView, at now: Int64) -> HashField? {
        guard let deadline = deadline(of: name), deadline > now else { return nil }
        return Self.withDeadlineKey(deadline, name) {
            elements.find($0).map(HashField.init(expiring:))
        }
    }

    /// Visits the names and deadlines in the order of the names' hashes, until `body` returns false. Due fields are included.
    func visitNames(
        from hash: UInt32, _ body: (_ hash: UInt32, _ name: ByteView, _ deadline: Int64) -> Bool
    ) {
        let start: Int = elements.search(ElementKey(score: Self.namePrefix(hash), .empty)).place
        elements.visit(start..<Int.max) { element in
            body(
                UInt32(truncatingIfNeeded: element.name.leadingWord >> 24),
                element.name[Self.namePrefixBytes..<element.name.count],
                Int64(element.value.leadingWord))
        }
    }

    /// Whether the two halves of a sorted tree describe the same fields.
    /// - Complexity: O(n log n).
    var isConsistent: Bool {
        var isConsistent: Bool = count > 0 && elements.count.isMultiple(of: 2)
        elements.visit(0..<count) { element in
            guard isConsistent, element.name.count >= Self.deadlineBytes,
                element.name.leadingWord <= UInt64(Int64.max)
            else {
                isConsistent = false
                return false
            }
            let recorded: ByteView? = Self.withNameKey(HashField(expiring: element).name) {
                elements.find($0)?.value
            }
            isConsistent = recorded.map { $0 == element.name[0..<Self.deadlineBytes] } ?? false
            return isConsistent
        }
        return isConsistent
    }
}

// MARK: - Changes

extension ExpiringFields {
    /// Probes the elements that a change of a field's deadline will use.
    func probe(_ name: ByteView, expiringAt new: Int64?) {
        // Once an element is removed, a search for it ends at the next one.
        func probe(_ key: ByteView) {
            elements.require(elements.search(elements.type.key(of: key)).place + 1)
        }
        Self.withNameKey(name, probe)
        for case let deadline? in [deadline(of: name), new] where deadline > 0 {
            Self.withDeadlineKey(deadline, name, probe)
        }
    }

    /// Adds a field, or replaces one that has the deadline `old`.
    /// - Parameters:
    ///   - name: The name and the value must not point into the tree.
    ///   - deadline: Must be positive.
    static func add(
        _ name: ByteView, _ value: ByteView, deadline: Int64, replacing old: Int64? = nil,
        to tree: PackedTree
    ) {
        if let old, old != deadline { withDeadlineKey(old, name) { _ = tree.remove($0) } }
        withDeadlineKey(deadline, name) { key in
            tree.put(key, value)
            withNameKey(name) { _ = tree.put($0, key[0..<deadlineBytes]) }
        }
    }

    /// Removes a field that has this deadline.
    /// - Parameter name: May point into the tree.
    static func remove(_ name: ByteView, deadline: Int64, from tree: PackedTree) {
        withDeadlineKey(deadline, name) { key in
            tree.remove(key)
            withNameKey(key[deadlineBytes..<key.count]) { _ = tree.remove($0) }
        }
    }
}

// MARK: - Keys

extension ExpiringFields {
    private static func namePrefix(_ hash: UInt32) -> UInt64 { nameTag | UInt64(hash) << 24 }

    static func withNameKey<Result>(_ name: ByteView, _ body: (ByteView) -> Result)
        -> Result
    {
        withKey(namePrefix(ElementKey.hash(of: name)), namePrefixBytes, name, body)
    }

    private static func withDeadlineKey<Result>(
        _ deadline: Int64, _ name: ByteView, _ body: (ByteView) -> Result
    ) -> Result {
        withKey(UInt64(deadline), deadlineBytes, name, body)
    }

    /// Calls `body` with the topmost bytes of `prefix`, followed by a copy of the name.
    private static func withKey<Result>(
        _ prefix: UInt64, _ prefixBytes: Int, _ name: ByteView, _ body: (ByteView) -> Result
    ) -> Result {
        unsafe withUnsafeTemporaryAllocation(byteCount: 8 + name.count, alignment: 8) { buffer in
            let end: Int = prefixBytes + name.count
            unsafe buffer.storeBytes(of: prefix.bigEndian, as: UInt64.self)
            unsafe UnsafeMutableRawBufferPointer(rebasing: buffer[prefixBytes..<end]).copyMemory(
                from: name.buffer)
            return unsafe body(ByteView(UnsafeRawBufferPointer(buffer))[0..<end])
        }
    }
}
