// SPDX-License-Identifier: Apache-2.0

/// A field of a hash. Its name and value lie in the store, and are valid until the store changes.
struct HashField {
    let name: ByteView
    let value: ByteView
    /// When the field expires, in milliseconds of cluster time; nil if it has no TTL.
    let deadline: Int64?

    /// A field without a TTL.
    init(_ element: Element) {
        name = element.name
        value = element.value
        deadline = nil
    }

    /// A field from the half of ``ExpiringFields`` that is sorted by deadline.
    ///
    /// An incompletely staged hash may have an element of the other half there, which must not trap.
    init(expiring element: Element) {
        let count: Int = element.name.count
        name = element.name[min(ExpiringFields.deadlineBytes, count)..<count]
        value = element.value
        deadline = Int64(clamping: element.name.leadingWord)
    }
}

/// A read-only view of a hash's fields at one time. Fields that are due are hidden, whether they are purged or not.
///
/// The fields with a TTL come first, in the order of (deadline, name). The others follow: see ``SmallHash`` for their order.
struct HashFields {
    /// The fields without a TTL.
    let persistent: Elements
    private let now: Int64

    init(_ elements: Elements, at now: Int64) {
        persistent = elements
        self.now = now
    }

    /// The fields with a TTL, if there are any, with the indexes of those that are not due.
    var expiring: (fields: ExpiringFields, live: Range<Int>)? {
        persistent.expiringFields.map { ($0, $0.liveIndexes(at: now)) }
    }

    /// - Complexity: O(log n), or O(n) for a page.
    var count: Int { persistent.count + (expiring?.live.count ?? 0) }

    /// The bytes of the names and values, and a few more for each field.
    var byteCount: Int {
        persistent.byteCount + (expiring.map { $0.fields.elements.byteCount(of: $0.live) } ?? 0)
    }

    /// When the next field expires; nil if no field has a TTL.
    var earliestDeadline: Int64? {
        guard let (fields, live) = expiring, !live.isEmpty else { return nil }
        return fields.field(at: live.lowerBound).deadline
    }

    /// - Complexity: O(log n), or O(n) for a small hash.
    @inline(__always)
    func find(_ name: ByteView) -> HashField? {
        if let element = persistent.find(name) { return HashField(element) }
        return persistent.expiringFields?.find(name, at: now)
    }

    /// Whether a field exists, and when it expires. It saves the search for the value.
    func expiry(of name: ByteView) -> (exists: Bool, deadline: Int64?) {
        guard let deadline = persistent.expiringFields?.deadline(of: name) else {
            return (persistent.find(name) != nil, nil)
        }
        return deadline > now ? (true, deadline) : (false, nil)
    }

    /// The field at an index below ``count``, as an element whose name and value are those of the field.
    /// - Complexity: O(log n).
    func element(at index: Int) -> Element {
        guard let (fields, live) = expiring else { return persistent.element(at: index) }
        guard index < live.count else { return persistent.element(at: index - live.count) }
        let stored: Element = fields.elements.element(at: live.lowerBound + index)
        let field: HashField = HashField(expiring: stored)
        return Element(name: field.name, value: field.value, bytes: stored.bytes)
    }

    /// Visits fields until `body` returns false.
    /// - Parameter indexes: Which fields to visit; may reach beyond the last one.
    func visit(_ indexes: Range<Int> = 0..<Int.max, _ body: (HashField) -> Bool) {
        var rest: Range<Int> = indexes
        if let (fields, live) = expiring {
            var continues: Bool = true
            fields.elements.visit(live.prefix(rest.upperBound).dropFirst(rest.lowerBound)) {
                continues = body(HashField(expiring: $0))
                return continues
            }
            guard continues else { return }
            rest = max(0, rest.lowerBound - live.count)..<max(0, rest.upperBound - live.count)
        }
        persistent.visit(rest) { body(HashField($0)) }
    }
}

extension HashFields {
    /// The name of the encoding that Redis 8.8 would use for these fields.
    var encoding: String {
        var isListpack: Bool = count <= SmallHash.maximumFields
        visit { field in
            isListpack = isListpack && max(field.name.count, field.value.count) <= 64
            return isListpack
        }
        guard isListpack else { return "hashtable" }
        return earliestDeadline == nil ? "listpack" : "listpackex"
    }
}

extension Entry {
    /// The fields of an entry that holds a hash.
    func fields(at now: Int64) -> HashFields { HashFields(elements, at: now) }
}

extension Keyspace {
    /// Returns a read-only view of a hash's fields, which is empty if the key does not exist.
    @inline(__always)
    func fields(of key: Key) throws(KVError) -> HashFields {
        HashFields(try elements(of: key, .hash), at: now)
    }
}
