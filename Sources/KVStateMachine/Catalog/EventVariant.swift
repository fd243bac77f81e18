// SPDX-License-Identifier: Apache-2.0

/// What a command has done, if its keyspace notifications depend on that. See ``EventRule/variants``.
///
/// A variant has three bits in a ``Change/Cause``, so only the variants of one command have distinct numbers. Transactions across
/// groups log these numbers.
package struct EventVariant: Hashable, Sendable {
    let number: UInt8

    init(_ number: UInt8) { self.number = number }

    static var standard: EventVariant { EventVariant(0) }

    // Strings and hash fields.
    static var setTTL: EventVariant { EventVariant(1) }
    static var removedTTL: EventVariant { EventVariant(2) }
    static var deletedFields: EventVariant { EventVariant(3) }
    static var keptTTL: EventVariant { EventVariant(3) }
    /// The same variant for `INCREX BYFLOAT`.
    var byFloat: EventVariant { EventVariant(number | 4) }

    // Lists and sorted sets.
    static func at(_ end: ListEnd) -> EventVariant { EventVariant(end == .first ? 1 : 2) }
    static func pushed(at end: ListEnd) -> EventVariant { EventVariant(end == .first ? 3 : 4) }
    static var incremented: EventVariant { EventVariant(1) }

    // Streams.
    static var createdConsumer: EventVariant { EventVariant(1) }
    static var deletedConsumer: EventVariant { EventVariant(2) }
    static var createdGroup: EventVariant { EventVariant(3) }
    static var movedGroup: EventVariant { EventVariant(4) }
    static var destroyedGroup: EventVariant { EventVariant(5) }
    static var trimmed: EventVariant { EventVariant(6) }
    /// The command has changed the stream's groups or counters, but no entry.
    static var keptEntries: EventVariant { EventVariant(7) }
}
