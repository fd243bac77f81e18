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

    /// The flag letter of each bit.
    private static let letters = Array("g$lshzxetdKE".utf8)
    private static let types = KeyEvents(rawValue: 1 << 10 - 1)
    package static let all = KeyEvents(rawValue: 1 << 12 - 1)

    /// Parses a value of `notify-keyspace-events`. Returns nil if it contains an unknown flag.
    package init?(_ text: [UInt8]) {
        self = []
        for letter in text {
            if letter == UInt8(ascii: "A") {
                formUnion(Self.types)
            } else if let bit = Self.letters.firstIndex(of: letter) {
                insert(KeyEvents(rawValue: 1 << UInt16(bit)))
            } else {
                return nil
            }
        }
    }

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The flags in the format that Redis reports.
    package var text: String {
        let hasAllTypes = isSuperset(of: Self.types)
        let named = Self.letters.enumerated().filter { bit, _ in
            rawValue & 1 << UInt16(bit) != 0 && !(hasAllTypes && bit < 10)
        }
        return (hasAllTypes ? "A" : "") + String(decoding: named.map(\.element), as: UTF8.self)
    }

    /// True if a channel or pattern refers only to keyspace notifications, that is, it starts with `__key`.
    package static func areMeant(by name: [UInt8]) -> Bool { name.starts(with: "__key".utf8) }
}

/// The keyspace notifications of a command.
struct EventRule: Sendable {
    /// What is published when the command removes a key.
    enum Removal { case event, del, eventAndDel }

    /// nil for the command's own name.
    var name: String?
    /// The name for a key other than the first, such as a destination.
    var nameForLaterKeys: String?
    /// The name if the key has a TTL afterwards.
    var nameWithTTL: String?
    /// Empty if the command has no notifications.
    var type: KeyEvents
    var removal: Removal
}

extension Change {
    /// The keyspace events for this change, under their Redis names.
    package var events: [(name: String, type: KeyEvents)] {
        let del: [(name: String, type: KeyEvents)] = kind == .set ? [] : [("del", .generic)]
        if cause == .fieldExpiry { return [("hexpired", .hashes)] + del }
        guard let command = cause.command else {
            return kind == .expired ? [("expired", .expired)] : []
        }
        let rule: EventRule = command.spec.events
        guard kind != .replaced, !rule.type.isEmpty else { return [] }
        if let effect = cause.fieldEffect.eventName {
            return [rule.name, effect].compactMap { $0.map { ($0, rule.type) } } + del
        }
        let special: String? =
            cause.isOfLaterKey ? rule.nameForLaterKeys : deadline != nil ? rule.nameWithTTL : nil
        let name: String = special ?? rule.name ?? command.name
        guard kind == .deleted else {
            return [(name, rule.type)]
                + (deadline != nil && name == "set" ? [("expire", .generic)] : [])
        }
        return switch rule.removal {
        case .event: [(name, rule.type)]
        case .del: del
        case .eventAndDel: [(name, rule.type)] + del
        }
    }
}

extension Change.FieldEffect {
    fileprivate var eventName: String? {
        switch self {
        case .none: nil
        case .expires: "hexpire"
        case .persisted: "hpersist"
        case .deleted: "hdel"
        }
    }
}
