// SPDX-License-Identifier: Apache-2.0

/// The pseudo-slots by which databases 1 to 15 are routed, locked and moved.
///
/// Each database is one slot, with the number 32,768 + database.
package enum DatabaseSlot {
    package static var all: SlotRange { of(1)...of(UInt8(KVStore.databaseCount - 1)) }

    @inline(__always)
    package static func of(_ database: UInt8) -> UInt16 { 0x8000 | UInt16(database) }

    /// The database whose keys a slot has, which is 0 for a hash slot.
    @inline(__always)
    package static func database(of slot: UInt16) -> UInt8 {
        slot & 0xFFF0 == 0x8000 ? UInt8(truncatingIfNeeded: slot) : 0
    }
}

extension SlotRange {
    /// The database whose keys these slots have. A range is either hash slots or one ``DatabaseSlot``.
    package var database: UInt8 { DatabaseSlot.database(of: lowerBound) }

    /// A description for messages, such as `slots 0-99` or `database 1`.
    package var name: String {
        guard database == 0 else { return "database \(database)" }
        return count == 1 ? "slots \(lowerBound)" : "slots \(lowerBound)-\(upperBound)"
    }
}
