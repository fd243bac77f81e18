// SPDX-License-Identifier: Apache-2.0

/// The type of a key's value. Each type is declared in its own folder, with a ``TypeDescriptor``.
package struct DataType: Hashable, Sendable {
    /// Identifies the type in entries, snapshots and state hashes, so it never changes. An entry has space for 1 to 8.
    let number: UInt8
    let layout: ElementLayout

    /// All types. To add one, append its descriptor.
    static let descriptors: [TypeDescriptor] = [
        .string, .hash, .list, .set, .sortedSet, .stream, .json, .bloom,
    ]

    /// The type of a secondary tree that maps names to values, sorted by the hashes of the names.
    static var nameIndex: DataType { DataType(number: 0, layout: .fields) }
    /// The type of a secondary tree that maps names to values, sorted by the names themselves.
    static var orderedIndex: DataType { DataType(number: 0, layout: .orderedPairs) }

    /// The type with a number; nil if there is none.
    @inline(__always)
    static func numbered(_ number: UInt8) -> DataType? {
        guard 1...8 ~= number else { return nil }
        let stored: UInt8 = UInt8(truncatingIfNeeded: layouts &>> (8 &* UInt64(number &- 1)))
        return ElementLayout(rawValue: stored).map { DataType(number: number, layout: $0) }
    }

    /// The layout of each type in one byte, so that reading the type of a key needs no reference counting.
    private static let layouts: UInt64 = descriptors.reduce(.max) { layouts, descriptor in
        let type: DataType = descriptor.type
        precondition(1...8 ~= type.number, "the type '\(descriptor.name)' has an invalid number")
        let shift: UInt64 = 8 * UInt64(type.number - 1)
        precondition(layouts >> shift & 0xFF == 0xFF, "two types have the number \(type.number)")
        return layouts & ~(0xFF << shift) | UInt64(type.layout.rawValue) << shift
    }

    var descriptor: TypeDescriptor {
        guard let descriptor = Self.descriptors.first(where: { $0.type == self }) else {
            preconditionFailure("the type \(number) is missing from DataType.descriptors")
        }
        return descriptor
    }

    /// The name that `TYPE` returns.
    var name: String { descriptor.name }

    /// The reply of `TYPE`. ``KVType`` is public, so it cannot gain a case for a new type.
    var reply: KVReply {
        KVType(rawValue: number).map(KVReply.type) ?? .marked(Array(name.utf8), .status)
    }
}

/// What the store has to know about a data type, beyond its ``ElementLayout``.
///
/// Snapshots, cold storage, copies, slot moves and the counting of memory need only the layout.
final class TypeDescriptor: Sendable {
    typealias Encoding = @Sendable (Entry, borrowing Keyspace, Semantics) -> String

    let type: DataType
    let name: String
    let commands: [CommandSpec]
    /// The reply of `OBJECT ENCODING`.
    let encoding: Encoding
    /// Checks an element that comes from a snapshot or a slot move. Commands must still not trap on a ``Placeholder``.
    let isValid: (@Sendable (Element) -> Bool)?
    /// How `DUMP`, `RESTORE` and the RDB export convert a collection. Without it, they refuse the type.
    let rdb: RDBCodec?
    /// Whether `SORT` accepts it.
    let isSortable: Bool

    init(
        _ type: DataType, name: String, commands: [CommandSpec],
        encoding: @escaping Encoding = { _, _, _ in "raw" },
        isValid: (@Sendable (Element) -> Bool)? = nil, rdb: RDBCodec? = nil,
        isSortable: Bool = false
    ) {
        self.type = type
        self.name = name
        self.commands = commands
        self.encoding = encoding
        self.isValid = isValid
        self.rdb = rdb
        self.isSortable = isSortable
    }
}
