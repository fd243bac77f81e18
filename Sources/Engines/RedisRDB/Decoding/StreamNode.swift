// SPDX-License-Identifier: Apache-2.0

/// Reads the entries of one listpack of a stream.
///
/// The listpack starts with the numbers of live and deleted entries and the field names of its first entry. Each entry then has
/// flags, its ID relative to the node's ID, its values or its fields, and the number of its elements.
struct StreamNode {
    private var elements: PackedElements
    private let base: RDBStreamID
    private let maximumFields: Int
    /// The number of entries still to read, or -1 if the rest of the node is skipped.
    private var remaining: Int64
    private var sharedNames: [[UInt8]] = []
    private var excess: String?

    init(_ elements: PackedElements, base: RDBStreamID, maximumFields: Int) throws(RDBError) {
        self.elements = elements
        self.base = base
        self.maximumFields = maximumFields
        let (live, deleted): (Int64, Int64) = (
            try self.elements.integer(), try self.elements.integer()
        )
        guard 0..<(1 << 32) ~= live, 0..<(1 << 32) ~= deleted else {
            throw PackedElements.malformed
        }
        remaining = live + deleted
        guard let count = try fieldCount() else { return }
        for _ in 0..<count { sharedNames.append(try self.elements.element()) }
        guard try self.elements.integer() == 0 else { throw PackedElements.malformed }
    }

    /// Returns nil after the last entry, and ``RDBElement/progress`` for a deleted one.
    mutating func next() throws(RDBError) -> RDBElement? {
        if let reason = excess.take() ?? elements.takeExcess() {
            remaining = -1
            return .unsupported(reason)
        }
        guard remaining > 0 else {
            if remaining == 0, try elements.next() != nil { throw PackedElements.malformed }
            return nil
        }
        remaining -= 1
        let flags: Int64 = try elements.integer()
        let (isDeleted, hasSharedNames): (Bool, Bool) = (flags & 1 != 0, flags & 2 != 0)
        let id: RDBStreamID = RDBStreamID(
            milliseconds: base.milliseconds &+ UInt64(bitPattern: try elements.integer()),
            sequence: base.sequence &+ UInt64(bitPattern: try elements.integer()))
        var fields: [[UInt8]] = []
        if hasSharedNames {
            for name in sharedNames { fields += [name, try elements.element()] }
        } else {
            guard let count = try fieldCount() else { return .progress }
            for _ in 0..<2 * count { fields.append(try elements.element()) }
        }
        _ = try elements.integer()
        excess = elements.takeExcess()
        if isDeleted { excess = nil }
        return isDeleted || excess != nil ? .progress : .stream(.entry(id, fields: fields))
    }

    /// Returns nil if the count is over the limit.
    private mutating func fieldCount() throws(RDBError) -> Int? {
        let count: Int64 = try elements.integer()
        guard 1..<(1 << 32) ~= count else { throw PackedElements.malformed }
        if count <= maximumFields { return Int(count) }
        excess = "it has an entry with more than \(maximumFields) fields"
        return nil
    }
}
