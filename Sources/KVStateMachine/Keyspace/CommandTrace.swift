// SPDX-License-Identifier: Apache-2.0

/// A hash of a command's arguments or of a key, computed in constant time.
///
/// It covers only the length and both ends of long input. Its users stay correct when two inputs have the same fingerprint.
package struct Fingerprint: Hashable, Sendable {
    package let value: UInt64

    private static var endBytes: Int { 512 }

    package init(value: UInt64) { self.value = value }

    package init(_ bytes: UnsafeRawBufferPointer) {
        var hash = 0xCBF2_9CE4_8422_2325 ^ UInt64(bytes.count)
        let head = min(bytes.count, Self.endBytes)
        for range in [0..<head, max(head, bytes.count - Self.endBytes)..<bytes.count] {
            for index in range { hash = unsafe (hash ^ UInt64(bytes[index])) &* 0x100_0000_01B3 }
        }
        value = hash
    }

    package init(_ bytes: [UInt8]) {
        self = unsafe bytes.withUnsafeBytes { unsafe Fingerprint($0) }
    }
}

/// Records which command of a log entry made which changes, and which keys its scripts read.
///
/// Client-side caching needs both: for `NOLOOP`, and to track the reads of scripts. The trace is not replicated state.
package struct CommandTrace {
    /// One command of the entry. A transaction is one command.
    package struct Command {
        /// The fingerprint of its arguments in their log format.
        package let fingerprint: Fingerprint
        /// The number of changes that the entry had made before the command.
        package let firstChange: Int
        /// The keys that its scripts have read; nil if they were too many to record.
        package fileprivate(set) var scriptReads: [[UInt8]]? = []
    }

    /// In log order.
    package private(set) var commands: [Command] = []
    private var readBytes = 0

    /// The limit on the recorded keys of one entry.
    private static var maximumReadBytes: Int { 1 << 20 }
    private static var keyOverhead: Int { 64 }

    mutating func begin(_ call: CommandCall, firstChange: Int) {
        commands.append(
            Command(
                fingerprint: unsafe Fingerprint(call.arguments.buffer), firstChange: firstChange))
    }

    /// Records the keys of a read that a script of the latest command has called.
    /// - Parameter words: The read, with its name first.
    mutating func addScriptRead(_ command: CommandID, _ words: [[UInt8]]) {
        guard commands.last?.scriptReads != nil else { return }
        let last = commands.count - 1
        let bytes = words.reduce(0) { $0 + $1.count + Self.keyOverhead }
        guard readBytes + bytes <= Self.maximumReadBytes else {
            commands[last].scriptReads = nil
            return
        }
        let joined = words.flatMap(\.self)
        let indexes = unsafe joined.withUnsafeBytes { joined in
            var end = words[0].count
            // The arguments are requested in order.
            return unsafe command.keyIndexes(count: words.count) { index in
                end += words[index].count
                return unsafe UnsafeRawBufferPointer(
                    rebasing: joined[end - words[index].count..<end])
            }
        }
        for index in indexes {
            readBytes += words[index].count + Self.keyOverhead
            commands[last].scriptReads?.append(words[index])
        }
    }
}

extension CommandID {
    /// The indexes of the command's keys among its words.
    /// - Parameters:
    ///   - count: The number of words, including the name.
    ///   - argument: Returns the word at an index. It is called once for each index from 1 on, in order.
    package func keyIndexes(count: Int, argument: (Int) -> UnsafeRawBufferPointer) -> [Int] {
        keyUses(in: (1..<max(1, count)).map { unsafe ByteView(argument($0)) }).map(\.place)
    }
}

extension User {
    /// True if one of the user's key patterns allows reading the key.
    package func mayRead(_ key: [UInt8]) -> Bool {
        unsafe key.withUnsafeBytes { bytes in
            let key = unsafe ByteView(bytes)
            return rules.selectors.contains { $0.allows(key, .read) }
        }
    }
}
