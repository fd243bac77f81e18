// SPDX-License-Identifier: Apache-2.0

/// The ACL permissions for a key.
package struct KeyAccess: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Permission to read the key's value.
    static let read = KeyAccess(rawValue: 1)
    /// Permission to change the key.
    static let write = KeyAccess(rawValue: 2)
    static let all: KeyAccess = [.read, .write]
}

/// An ACL selector: a set of commands, with the keys and the channels that they may use.
package struct Selector: Sendable {
    private struct KeyPattern {
        let pattern: [UInt8]
        var access: KeyAccess

        var text: String {
            let text = String(decoding: pattern, as: UTF8.self)
            return access == .all ? "~" + text : (access == .read ? "%R~" : "%W~") + text
        }
    }

    private(set) var hasAllKeys = false
    private var keys: [KeyPattern] = []
    private(set) var hasAllChannels = false
    private var channels: [[UInt8]] = []
    private(set) var commands = CommandRules()

    /// Whether it forbids nothing.
    var allowsEverything: Bool { hasAllKeys && hasAllChannels && commands.allowEverything }

    /// Applies one ACL rule to the selector.
    mutating func add(_ rule: [UInt8]) throws(RuleError) {
        let text = String(decoding: rule, as: UTF8.self).lowercased()
        switch text {
        case "allkeys", "~*": (hasAllKeys, keys) = (true, [])
        case "resetkeys": (hasAllKeys, keys) = (false, [])
        case "allchannels", "&*": (hasAllChannels, channels) = (true, [])
        case "resetchannels": (hasAllChannels, channels) = (false, [])
        case "allcommands": commands.add("+@all")
        case "nocommands": commands.add("-@all")
        case _:
            switch rule.first {
            case UInt8(ascii: "~"): try add(key: rule.dropFirst(), .all)
            case UInt8(ascii: "%"): try addKey(rule)
            case UInt8(ascii: "&"): try add(channel: rule.dropFirst())
            case UInt8(ascii: "+"), UInt8(ascii: "-"):
                guard text.utf8.count > 1, rule.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
                    throw .syntax
                }
                commands.add(text)
            case _: throw .syntax
            }
        }
    }

    /// `%R~pattern`, `%W~pattern`, `%RW~pattern`
    private mutating func addKey(_ rule: [UInt8]) throws(RuleError) {
        guard let tilde = rule.firstIndex(of: UInt8(ascii: "~")) else { throw .syntax }
        var access: KeyAccess = []
        for letter in rule[1..<tilde] {
            let kind: KeyAccess =
                switch letter | 0x20 {
                case UInt8(ascii: "r"): .read
                case UInt8(ascii: "w"): .write
                case _: []
                }
            guard kind != [], !access.contains(kind) else { throw .syntax }
            access.insert(kind)
        }
        guard access != [] else { throw .syntax }
        try add(key: rule[(tilde + 1)...], access)
    }

    private mutating func add(
        key pattern: ArraySlice<UInt8>, _ access: KeyAccess
    ) throws(RuleError) {
        guard !hasAllKeys else { throw .keysAfterAll }
        guard pattern.allSatisfy(User.isPartOfWord) else { throw .syntax }
        if let place = keys.firstIndex(where: { $0.pattern[...] == pattern }) {
            keys[place].access.formUnion(access)
        } else {
            keys.append(KeyPattern(pattern: Array(pattern), access: access))
        }
        // This pattern is serialized as `~*`, which is read back as `allkeys`. So it must mean the same here.
        if keys.contains(where: { $0.pattern == [UInt8(ascii: "*")] && $0.access == .all }) {
            hasAllKeys = true
            keys = []
        }
    }

    private mutating func add(channel pattern: ArraySlice<UInt8>) throws(RuleError) {
        guard !hasAllChannels else { throw .channelsAfterAll }
        guard pattern.allSatisfy(User.isPartOfWord) else { throw .syntax }
        if !channels.contains(where: { $0[...] == pattern }) { channels.append(Array(pattern)) }
    }

    /// True if the selector grants `access` to the key. With an empty `access`, the key only has to match a pattern.
    func allows(_ key: ByteView, _ access: KeyAccess) -> Bool {
        hasAllKeys
            || keys.contains {
                $0.access.isSuperset(of: access) && Self.describes($0.pattern, key)
            }
    }

    /// True if the selector grants `access` to every key with this prefix.
    func allows(allWith prefix: [UInt8], _ access: KeyAccess) -> Bool {
        hasAllKeys
            || keys.contains { key in
                // Only a literal prefix followed by `*` counts. Any other pattern is assumed to exclude some of the
                // keys.
                guard key.access.isSuperset(of: access), key.pattern.last == UInt8(ascii: "*")
                else {
                    return false
                }
                let start = key.pattern.dropLast()
                return prefix.starts(with: start) && !start.contains { "*?[\\".utf8.contains($0) }
            }
    }

    /// - Parameter isPattern: True if `channel` is a pattern, which must then equal a rule's pattern literally.
    func allows(channel: ByteView, isPattern: Bool) -> Bool {
        hasAllChannels
            || channels.contains { pattern in
                isPattern
                    ? unsafe pattern.withUnsafeBytes { unsafe ByteView($0) == channel }
                    : Self.describes(pattern, channel)
            }
    }

    private static func describes(_ pattern: [UInt8], _ text: ByteView) -> Bool {
        unsafe pattern.withUnsafeBytes { pattern in
            var work = 0
            return unsafe GlobPattern(ByteView(pattern)).matches(text, &work)
        }
    }

    /// The selector's key rules.
    package var keyRules: [String] { hasAllKeys ? ["~*"] : keys.map(\.text) }

    /// The selector's channel rules.
    package var channelRules: [String] {
        hasAllChannels ? ["&*"] : channels.map { "&" + String(decoding: $0, as: UTF8.self) }
    }

    /// The selector's command rules.
    package var commandRules: String { commands.text }

    /// The whole selector, as `ACL LIST` shows it.
    var text: String {
        (keyRules + (hasAllChannels ? [] : ["resetchannels"]) + channelRules + [commandRules])
            .joined(separator: " ")
    }

    /// The rules that recreate the selector from an empty one. None of them contains a space.
    var words: [[UInt8]] {
        let keys = self.keys.map { key in
            let mark = key.access == .all ? "~" : key.access == .read ? "%R~" : "%W~"
            return Array(mark.utf8) + key.pattern
        }
        let channels = self.channels.map { [UInt8(ascii: "&")] + $0 }
        return (hasAllKeys ? [Array("~*".utf8)] : keys)
            + (hasAllChannels ? [Array("&*".utf8)] : channels)
            + commands.words.map { Array($0.utf8) }
    }
}
