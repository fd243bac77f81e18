// SPDX-License-Identifier: Apache-2.0

/// Why somebody may not have a command carried out.
package enum Refusal: Codable, Equatable, Sendable {
    /// Not at all: its name, such as `get` or `client|list`.
    case command(String)
    case key([UInt8])
    case channel([UInt8])
    /// An option that reads keys whose names nobody knows yet.
    case option(String)
}

extension User {
    /// Why the user may not have a command carried out; nil if he may.
    /// - Parameters:
    ///   - count: How many words it has, the name included.
    ///   - argument: Gives the word at an index from 1 on.
    package func refusal(
        of command: CommandID, count: Int, argument: (Int) -> UnsafeRawBufferPointer
    ) -> Refusal? {
        refusal(of: command, (1..<max(1, count)).map { unsafe ByteView(argument($0)) })
    }

    /// - Parameter arguments: Without its name.
    func refusal(of command: CommandID, _ arguments: [ByteView], _ semantics: Semantics = .current)
        -> Refusal?
    {
        guard !mayDoEverything, !command.isForAll else { return nil }
        let unit = CommandUnits.place(of: command, arguments, semantics)
        let keys = command.keyUses(in: arguments)
        var worst = (place: -1, refusal: Refusal.command(CommandUnits.all[unit].name))
        for selector in rules.selectors
        where selector.commands.applying(to: command, semantics).allow(unit, arguments) {
            guard
                let found = selector.refusal(of: keys, arguments)
                    ?? selector.refusal(ofChannelsOf: command, arguments)
            else { return refusal(ofOptionsOf: command, unit, keys, arguments) }
            // What no selector allows is more telling than what the first does not.
            if found.place > worst.place { worst = found }
        }
        return worst.refusal
    }

    /// The same for a command that stands in words of its own, its name first.
    package func refusal(of command: CommandID, _ words: [[UInt8]]) -> Refusal? {
        refusal(of: command, words, .current)
    }

    func refusal(of command: CommandID, _ words: [[UInt8]], _ semantics: Semantics) -> Refusal? {
        guard !mayDoEverything else { return nil }
        let bytes = words.dropFirst().flatMap(\.self)
        return unsafe bytes.withUnsafeBytes { bytes in
            let bytes = unsafe ByteView(bytes)
            var start = 0
            let arguments = words.dropFirst().map { word in
                defer { start += word.count }
                return bytes.view(at: start, count: word.count)
            }
            return refusal(of: command, arguments, semantics)
        }
    }

    /// `SORT` reads keys that it finds by elements: only for those who may read all.
    private func refusal(
        ofOptionsOf command: CommandID, _ unit: Int, _ keys: [(place: Int, access: KeyAccess)],
        _ arguments: [ByteView]
    ) -> Refusal? {
        guard CommandUnits.name(of: command).hasPrefix("sort") else { return nil }
        let readsAll = rules.selectors.contains {
            $0.commands.allow(unit, arguments) && $0.refusal(of: keys, arguments) == nil
                && $0.allows(allWith: [], .read)
        }
        guard !readsAll else { return nil }
        for place in arguments.indices.dropFirst().dropLast() {
            let pattern = arguments[place + 1]
            if arguments[place].matches("GET") { return .option("GET") }
            let isKey = (0..<pattern.count).contains { pattern[$0] == UInt8(ascii: "*") }
            if isKey, arguments[place].matches("BY") { return .option("BY") }
        }
        return nil
    }

    /// Whether the user may go on getting messages of a channel, or of those that a pattern describes.
    package func mayHear(_ channel: [UInt8], isPattern: Bool) -> Bool {
        unsafe channel.withUnsafeBytes { bytes in
            let channel = unsafe ByteView(bytes)
            return rules.selectors.contains { $0.allows(channel: channel, isPattern: isPattern) }
        }
    }

    /// Whether the user may go on being told of all keys with a prefix.
    package func mayFollow(_ prefix: [UInt8]) -> Bool {
        let words = [Array("KV.WATCH".utf8), Array("PREFIX".utf8), prefix]
        return CommandID(named: words[0]).map { refusal(of: $0, words) == nil } ?? false
    }
}

extension Selector {
    typealias Found = (place: Int, refusal: Refusal)

    fileprivate func refusal(
        of keys: [(place: Int, access: KeyAccess)], _ arguments: [ByteView]
    ) -> Found? {
        guard !hasAllKeys else { return nil }
        for key in keys where !allows(arguments[key.place - 1], key.access) {
            return (key.place, .key(arguments[key.place - 1].bytes))
        }
        return nil
    }

    fileprivate func refusal(
        ofChannelsOf command: CommandID, _ arguments: [ByteView]
    ) -> Found? {
        let channels: Range<Int>
        var isPattern = false
        switch CommandUnits.name(of: command) {
        case "publish", "spublish": channels = 0..<1
        case "subscribe", "ssubscribe": channels = arguments.indices
        case "psubscribe":
            channels = arguments.indices
            isPattern = true
        case "kv.watch":
            // The last one counts.
            let word = Array(stride(from: 0, to: arguments.count - 1, by: 2))
                .last { arguments[$0].matches("PREFIX") }
            let prefix = word.map { arguments[$0 + 1].bytes } ?? []
            return allows(allWith: prefix, .read) ? nil : (1, .key(prefix))
        case _: return nil
        }
        for place in channels
        where !allows(channel: arguments[place], isPattern: isPattern) {
            return (place + 1, .channel(arguments[place].bytes))
        }
        return nil
    }
}

extension CommandID {
    /// Whether whoever has said who he is may use it. Some only carry others, which are looked at by themselves, or
    /// say how fresh reads are to be.
    private static let placesForAll: [Bool] = all.map { command in
        let spec = command.spec
        if spec.flags.contains(.noAuth) { return true }
        return switch spec.action {
        case .gateway(.idem), .gateway(.readonly), .gateway(.readwrite): true
        case .gateway, .read, .storeRead, .write, .longWrite, .storeWrite, .longStoreWrite,
            .transaction:
            false
        }
    }

    fileprivate var isForAll: Bool { Self.placesForAll[Int(place)] }
}
