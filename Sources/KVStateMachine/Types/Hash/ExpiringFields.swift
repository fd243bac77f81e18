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
        record(of: name).map { Int64(clamping: $0.value.leadingWord) }
    }

    /// A field's element by name.
    @inline(__always)
    private func record(of name: ByteView) -> Element? {
        assert(WorkProbe.note())
        let word: UInt64 = Self.namePrefix(ElementKey.hash(of: name)) | name.leadingWord >> 40
        var isAtBoundary: Bool = false
        let page: ByteView = elements.findPage { node in
            let index: Int = node.lastBranch(upTo: word)
            if node.branches[index].word == word { isAtBoundary = true }
            return index
        }
        // Elements with this word may be in earlier pages too.
        guard !isAtBoundary else { return elements.find(Self.key(byName: name)) }
        var offset: Int = page.search(ElementKey(score: word, .empty), .orderedIndex).offset
        while offset < page.count {
            let element: Element = page.element(at: offset, .orderedIndex)
            guard element.name.leadingWord == word else { return nil }
            if element.name.count == Self.namePrefixBytes + name.count,
                element.name.view(at: Self.namePrefixBytes, count: name.count) == name
            {
                return element
            }
            offset += element.bytes.count
        }
        return nil
    }

    /// A field that is not due.
    func find(_ name: ByteView, at now: Int64) -> HashField? {
        guard let deadline = deadline(of: name), deadline > now else { return nil }
        return elements.find(Self.key(deadline, name)).map(HashField.init(expiring:))
    }

    /// Where the two elements of a field are. It is valid until the tree changes.
    ///
    /// `Place()` stands for any field that is known to have no TTL.
    struct Place {
        /// The index of the element by name, or at which it would be inserted; nil without a search.
        fileprivate var byName: Int?
        /// The size of that element, and the index of the other one; nil if the field has no TTL.
        fileprivate var recordBytes: Int?
        fileprivate var byDeadline: Int?
    }

    /// The index by deadline at which the last field was found. Fields with one deadline are slow to search.
    struct Hints {
        fileprivate var found: Int = 0
    }

    /// Finds a field for a change, whether it is due or not.
    func locate(_ name: ByteView, _ hints: inout Hints) -> (field: HashField?, place: Place) {
        let (byName, record): (Int, Element?) = elements.search(Self.key(byName: name))
        guard let record else { return (nil, Place(byName: byName)) }
        let (byDeadline, element): (Int, Element?) = elements.search(
            Self.key(Int64(clamping: record.value.leadingWord), name), hint: &hints.found)
        var place: Place = Place(byName: byName, recordBytes: record.bytes.count)
        guard let element, byDeadline < byName else { return (nil, place) }
        place.byDeadline = byDeadline
        return (HashField(expiring: element), place)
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
            let recorded: ByteView? = record(of: HashField(expiring: element).name)?.value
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
        func probe(_ key: ElementName) { elements.require(elements.search(key).place + 1) }
        probe(Self.key(byName: name))
        for case let deadline? in [deadline(of: name), new] where deadline > 0 {
            probe(Self.key(deadline, name))
        }
    }

    /// Adds a field, or replaces the one that ``locate(_:_:)`` has found.
    /// - Parameters:
    ///   - name: Must not point into the tree. The value may.
    ///   - deadline: Must be positive.
    static func put(
        _ name: ByteView, _ value: ByteView, deadline: Int64, at place: Place, in tree: PackedTree
    ) {
        key(deadline, name).withView { bytes in
            let byDeadline: ElementKey = ElementKey(inOrder: bytes)
            byDeadline.withElement(.orderedIndex, value, for: tree) { element in
                let record: ByteView = bytes[0..<deadlineBytes]
                if let index = place.byName {
                    tree.write(key(byName: name), record, at: index, replacing: place.recordBytes)
                } else {
                    tree.insert(new: key(byName: name), record)
                }
                if let old = place.byDeadline { tree.remove(at: old) }
                tree.insert(new: element, byDeadline)
            }
        }
    }

    /// Removes the field that ``locate(_:_:)`` has found, if there was one.
    static func remove(at place: Place, from tree: PackedTree) {
        guard let byName = place.byName, let byDeadline = place.byDeadline else { return }
        tree.remove(at: byName)
        tree.remove(at: byDeadline)
    }

    /// Removes a field that has this deadline.
    /// - Parameter name: May point into the tree.
    static func remove(_ name: ByteView, deadline: Int64, from tree: PackedTree) {
        let byName: ElementName = key(byName: name)
        tree.remove(key(deadline, name))
        tree.remove(byName)
    }
}

// MARK: - Keys

extension ExpiringFields {
    private static func namePrefix(_ hash: UInt32) -> UInt64 { nameTag | UInt64(hash) << 24 }

    @inline(__always)
    static func key(byName name: ByteView) -> ElementName {
        var key: ElementName = ElementName()
        key.append(namePrefix(ElementKey.hash(of: name)) >> 24, width: namePrefixBytes)
        key.append(text: name)
        return key
    }

    @inline(__always)
    private static func key(_ deadline: Int64, _ name: ByteView) -> ElementName {
        var key: ElementName = ElementName()
        key.append(UInt64(deadline))
        key.append(text: name)
        return key
    }
}
