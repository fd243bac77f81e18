// SPDX-License-Identifier: Apache-2.0

/// A set of keyspace notification classes, as configured by `notify-keyspace-events`.
package struct KeyEvents: OptionSet, Sendable {
    package let rawValue: UInt16

    static let generic = KeyEvents(rawValue: 1)
    static let strings = KeyEvents(rawValue: 1 << 1)
    static let lists = KeyEvents(rawValue: 1 << 2)
    static let sets = KeyEvents(rawValue: 1 << 3)
    static let hashes = KeyEvents(rawValue: 1 << 4)
    static let sortedSets = KeyEvents(rawValue: 1 << 5)
    static let expired = KeyEvents(rawValue: 1 << 6)
    static let evicted = KeyEvents(rawValue: 1 << 7)
    static let streams = KeyEvents(rawValue: 1 << 8)
    /// The JSON commands, which in Redis belong to a module.
    static let modules: KeyEvents = KeyEvents(rawValue: 1 << 9)
    /// Publishes the event's name on the channel `__keyspace@<db>__:<key>`.
    package static let byKey = KeyEvents(rawValue: 1 << 10)
    /// Publishes the key's name on the channel `__keyevent@<db>__:<event>`.
    package static let byEvent = KeyEvents(rawValue: 1 << 11)

    static let new: KeyEvents = KeyEvents(rawValue: 1 << 12)
    static let overwritten: KeyEvents = KeyEvents(rawValue: 1 << 13)
    static let typeChanged: KeyEvents = KeyEvents(rawValue: 1 << 14)
    /// kvd has no arrays, so this class has no events.
    private static let arrays: KeyEvents = KeyEvents(rawValue: 1 << 15)

    /// The flag of each class, in the order in which Redis reports them.
    private static let letters: [(letter: Unicode.Scalar, events: KeyEvents)] = [
        ("g", .generic), ("$", .strings), ("l", .lists), ("s", .sets), ("h", .hashes),
        ("z", .sortedSets), ("x", .expired), ("e", .evicted), ("t", .streams), ("d", .modules),
        ("a", .arrays), ("n", .new), ("o", .overwritten), ("c", .typeChanged), ("K", .byKey),
        ("E", .byEvent),
    ]
    /// The classes of the flag `A`.
    private static let types: KeyEvents = [KeyEvents(rawValue: 1 << 10 - 1), .arrays]
    /// The flags `AKE`.
    package static let all: KeyEvents = [.types, .byKey, .byEvent]

    /// Parses a value of `notify-keyspace-events`. Returns nil if it contains an unknown flag.
    package init?(_ text: [UInt8]) {
        self = []
        for letter in text {
            if letter == UInt8(ascii: "A") {
                formUnion(Self.types)
            } else if let flag = Self.letters.first(where: { $0.letter.value == letter }) {
                insert(flag.events)
            } else {
                return nil
            }
        }
    }

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The flags in the format that Redis reports.
    package var text: String {
        let hasAllTypes = isSuperset(of: Self.types)
        let named: KeyEvents = hasAllTypes ? subtracting(Self.types) : self
        return (hasAllTypes ? "A" : "")
            + Self.letters.filter { named.contains($0.events) }.map { String($0.letter) }.joined()
    }

    /// True if a channel or pattern refers only to keyspace notifications, that is, it starts with `__key`.
    package static func areMeant(by name: [UInt8]) -> Bool { name.starts(with: "__key".utf8) }
}
