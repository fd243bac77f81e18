// SPDX-License-Identifier: Apache-2.0

/// A key specification, as in Redis: where a command has keys, and what it does with them. Word 0 is the command's name.
///
/// `COMMAND` reports it. Access control, routing and the loading of cold values find keys by it.
package struct KeySpec: Sendable {
    /// The rule for finding keys among a command's words.
    package enum Search: Sendable {
        /// Keys from `first` on. `last` counts from the first key, or from the end if it is negative.
        case range(first: Int, last: Int, step: Int)
        /// The word at this index is the number of keys that follow it, each at a distance of `step`.
        case counted(Int, step: Int = 1)
        /// The key after a keyword. Clients are told to search from an index on.
        case after(StaticString, from: Int)
        /// The first half of the words after `STREAMS`.
        case streams(from: Int)
        /// Clients have to parse the command. With a keyword, each word after it may be a key.
        case unknown(after: StaticString? = nil)
    }

    /// The flags of Redis, such as `"RW access update"`.
    package struct Flags: ExpressibleByStringLiteral, Sendable {
        package let words: [String]

        package init(stringLiteral text: String) {
            words = text.split(separator: " ").map(String.init)
        }

        /// The command returns nothing of the value.
        static let inspect: Flags = "RO"
        static let read: Flags = "RO access"
        static let update: Flags = "RW access update"
        static let take: Flags = "RW access delete"
        static let overwrite: Flags = "OW update"
        /// A shard channel, which cluster clients route like a key.
        static let channel: Flags = "not_key"
    }

    package let search: Search
    package let flags: Flags
    /// The permission that a user needs. It follows from the flags, as in Redis.
    let access: KeyAccess
    /// False for a shard channel.
    package let isKey: Bool

    init(_ search: Search, _ flags: Flags) {
        (self.search, self.flags) = (search, flags)
        let writes: Bool = flags.words.contains { ["insert", "update", "delete"].contains($0) }
        let reads: KeyAccess = flags.words.contains("access") ? .read : []
        access = writes ? reads.union(.write) : reads
        isKey = flags.words != Flags.channel.words
    }

    /// The specification for the keys at some positions; nil if there are none.
    init?(_ keys: KeyPositions, _ flags: Flags) {
        guard keys.step > 0 else { return nil }
        let last: Int = keys.last < 0 ? keys.last : keys.last - keys.first
        self.init(
            keys.areCounted
                ? .counted(keys.first - 1) : .range(first: keys.first, last: last, step: keys.step),
            flags)
    }

    static func at(_ index: Int, _ flags: Flags) -> KeySpec {
        KeySpec(.range(first: index, last: 0, step: 1), flags)
    }

    static func from(_ index: Int, _ flags: Flags) -> KeySpec {
        KeySpec(.range(first: index, last: -1, step: 1), flags)
    }

    /// Whether ``indexes(in:)`` can find a key.
    var findsKeys: Bool { if case .unknown(nil) = search { false } else { isKey } }

    /// The indexes of all words that the command may use as keys.
    /// - Parameter arguments: The words without the name.
    fileprivate func indexes(in arguments: [ByteView]) -> [Int] {
        switch search {
        case .range(let first, let last, let step):
            let end: Int = min(
                last < 0 ? arguments.count + 1 + last : first + last, arguments.count)
            return Array(stride(from: first, through: end, by: step))
        case .counted(let index, let step):
            // The command refuses a count that is too large.
            guard index <= arguments.count, let count = IntegerText.parse(arguments[index - 1]),
                count > 0, count <= (arguments.count - index) / step
            else { return [] }
            return (0..<Int(count)).map { index + 1 + $0 * step }
        case .streams:
            // A group or a consumer may be named STREAMS.
            var word: Int = 0
            while word < arguments.count, !arguments[word].matches("STREAMS") {
                let option: ByteView = arguments[word]
                word +=
                    option.matches("GROUP")
                    ? 3 : option.matches("COUNT") || option.matches("BLOCK") ? 2 : 1
            }
            guard word < arguments.count else { return [] }
            return Array(word + 2..<word + 2 + (arguments.count - word - 1) / 2)
        case .after(let keyword, _), .unknown(let keyword?):
            return arguments.indices.dropFirst(2).filter { arguments[$0 - 1].matches(keyword) }
                .map { $0 + 1 }
        case .unknown(nil): return []
        }
    }
}

extension CommandID {
    /// The indexes of the command's keys among its words, in ascending order, and the permission that each needs.
    /// - Parameter arguments: The words without the name.
    func keyUses(in arguments: [ByteView]) -> [(place: Int, access: KeyAccess)] {
        let access: KeyAccess? = spec.keyAccess?(arguments)
        var uses: [(place: Int, access: KeyAccess)] = []
        for key in spec.keySpecs where key.isKey {
            uses += key.indexes(in: arguments).map { ($0, access ?? key.access) }
        }
        if spec.keySpecs.count > 2 { uses.sort { $0.place < $1.place } }
        return uses
    }
}

extension [KeySpec] {
    /// True if they describe one key, which is the first argument.
    var areOnlyFirstKey: Bool {
        let found: [KeySpec] = filter(\.findsKeys)
        if found.count == 1, case .range(1, 0, _) = found[0].search { return true }
        return false
    }
}
