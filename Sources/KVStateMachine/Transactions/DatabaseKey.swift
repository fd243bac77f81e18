// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import SwiftRaftNumerics

/// The unit that a transaction locks: one key of a database, or all of a group's keys in a database.
package struct DatabaseKey: Hashable, Sendable {
    /// The key's name. For all keys of database 0, it holds the group's slot ranges instead, each bound in 2 bytes.
    package let name: [UInt8]
    package let database: UInt8
    /// True if it stands for all keys.
    package let isWhole: Bool

    package init(_ name: [UInt8], in database: UInt8) {
        (self.name, self.database, isWhole) = (name, database, false)
    }

    /// - Parameter slots: For database 0, all slots of the group.
    init(allOf database: UInt8, slots: [SlotRange] = []) {
        var writer: ByteWriter = ByteWriter()
        for range in slots { writer.write(fields: range.lowerBound, range.upperBound) }
        (name, self.database, isWhole) = (writer.bytes, database, true)
    }

    /// The slot that routes it.
    package var slot: UInt16 {
        guard database == 0 else { return DatabaseSlot.of(database) }
        return isWhole ? ranges.first?.lowerBound ?? 0 : KeySlot.of(name)
    }

    /// All slots that it has keys in.
    package var ranges: [SlotRange] {
        guard isWhole, database == 0 else { return [slot...slot] }
        var (reader, found): (ByteReader, [SlotRange]) = (ByteReader(name), [])
        while let first = try? reader.read(UInt16.self), let last = try? reader.read(UInt16.self),
            first <= last
        { found.append(first...last) }
        return found
    }

    func overlaps(_ slots: SlotRange?) -> Bool {
        guard let slots else { return false }
        return isWhole ? ranges.contains { $0.overlaps(slots) } : slots.contains(slot)
    }

    func isServed(by slots: GroupSlots) -> Bool {
        guard isWhole, database == 0 else { return slots.serves(slot) }
        return ranges == slots.owners.slots(of: slots.group) && !overlaps(slots.frozen)
    }

    /// Calls `body` with the key and its keyspace.
    func read<Result>(
        in databases: borrowing Databases, _ body: (Key, borrowing Keyspace) -> Result
    ) -> Result {
        name.withView { name in databases.read(database) { body(Key(name), $0) } }
    }
}

// The wire format starts with 4 bytes: the length of the name in 3, and the database in 1, plus 128 if `isWhole`.
// The name follows.
extension DatabaseKey: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let head: UInt32 = try reader.read()
        let count: Int = Int(head & 0xFF_FFFF)
        (database, isWhole) = (UInt8(head >> 24 & 0x7F), head >> 31 == 1)
        guard count <= KVStore.maximumKeyBytes, database < KVStore.databaseCount else {
            throw DecodingFailure("a key, not \(head) bytes", at: reader.position)
        }
        name = try reader.read(count: count)
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(UInt32(name.count) | UInt32(database) << 24 | (isWhole ? 1 << 31 : 0))
        writer.write(raw: name)
    }
}
