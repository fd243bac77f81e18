// SPDX-License-Identifier: Apache-2.0

/// The reason why the ACL rules deny a command.
package enum Refusal: Codable, Equatable, Sendable {
    /// The command itself is denied. The value is its name, such as `get` or `client|list`.
    case command(String)
    case key([UInt8])
    case channel([UInt8])
    /// An option is denied because it reads keys whose names are not known in advance.
    case option(String)
}

extension User {
    /// Checks a command against the user's rules. Returns the reason for denying it, or nil if it is allowed.
    /// - Parameters:
    ///   - count: The number of words, including the name.
    ///   - argument: Returns the word at an index from 1 on.
    package func refusal(
        of command: CommandID, count: Int, argument: (Int) -> UnsafeRawBufferPointer
    ) -> Refusal? {
        refusal(of: command, (1..<max(1, count)).map { unsafe ByteView(argument($0)) })
    }

    /// - Parameter arguments: The words without the command's name.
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
            // Report the denial at the latest argument. It is more informative than that of the first selector.
            if found.place > worst.place { worst = found }
        }
        return worst.refusal
    }

    /// Checks a command that is given as an array of words, with its name first.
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

    /// Checks the `BY` and `GET` options of `SORT`.
    ///
    /// They read keys whose names depend on the elements, so they need permission to read all keys.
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

    /// True if the user may still receive the messages of a channel or a pattern.
    package func mayHear(_ channel: [UInt8], isPattern: Bool) -> Bool {
        unsafe channel.withUnsafeBytes { bytes in
            let channel = unsafe ByteView(bytes)
            return rules.selectors.contains { $0.allows(channel: channel, isPattern: isPattern) }
        }
    }

    /// True if the user may still watch all keys with this prefix.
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
            // If `PREFIX` is repeated, the last one applies.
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
    /// For each command, whether every authenticated user may run it.
    ///
    /// Besides the commands that need no authentication, these are `KV.IDEM`, whose inner command is checked
    /// separately, and `READONLY` and `READWRITE`, which only set the freshness of reads.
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
