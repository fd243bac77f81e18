// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore {
    /// Rewrites a command from a log of segment format 1 as the command that a client would send today.
    /// - Throws: If the bytes are not such a command, or it exceeds a limit of today's store.
    public static func _migrateCommand(_ bytes: [UInt8]) throws(DecodingFailure) -> [UInt8] {
        var legacy = LegacyCommand(bytes)
        let words = try legacy.words()
        var writer = ByteWriter()
        do throws(KVError) { try KVCommand(words).write(to: &writer) } catch {
            throw DecodingFailure("a command within the limits (\(error.message))", at: 0)
        }
        return writer.bytes
    }
}

/// Reads the command encoding of log segment format 1. Little endian; keys and values follow a length of 4 bytes.
///
/// | first byte | command | then |
/// | --- | --- | --- |
/// | 1 to 8 | a read | its keys |
/// | 64 | `SET` | options, key, value |
/// | 65 | `DEL` | count 4, keys |
/// | 66 | `INCRBY` | increment 8, key |
/// | 67 | `APPEND` | length limit 4, key, value |
/// | 68 | `MSET` | count 4, keys and values |
/// | 69 | `EXPIRE` | options, key |
/// | 70 | `PERSIST` | key |
/// | 71 | `FLUSHALL` | |
///
/// Options are a byte of flags: 1 `NX`, 2 `XX`, 4 `GET`, 8 `KEEPTTL`, 16 a relative or 24 an absolute expiry. An expiry
/// adds the command's name in 1 byte and milliseconds in 8.
///
/// An idempotency token remembers a digest of the command's bytes. So that a retry across the upgrade still matches,
/// each command takes its most common spelling: `INCR` for an increment of 1, `EX` for whole seconds.
private struct LegacyCommand {
    private struct Expiry {
        let isAbsolute: Bool
        /// 1 `SETEX`, 2 `PSETEX`, 4 `EXPIRE`, 6 `EXPIREAT`; the other commands have no spelling of their own.
        let name: UInt8
        let milliseconds: Int64
    }

    private var reader: ByteReader

    init(_ bytes: [UInt8]) { reader = ByteReader(bytes) }

    /// The command's name and arguments.
    mutating func words() throws(DecodingFailure) -> [[UInt8]] {
        let words: [[UInt8]]
        switch try reader.read(UInt8.self) {
        // A read changes nothing, and its client is gone.
        case 1...8: return [word("DBSIZE")]
        case 64: words = try set()
        case 65: words = try [word("DEL")] + arguments(Int(reader.read(UInt32.self)))
        case 66: words = try increment()
        case 67:
            guard try reader.read(UInt32.self) == KVStore.maximumValueBytes else {
                throw DecodingFailure("an APPEND with the default length limit", at: 1)
            }
            words = try [word("APPEND")] + arguments(2)
        case 68: words = try [word("MSET")] + arguments(2 * Int(reader.read(UInt32.self)))
        case 69: words = try expire()
        case 70: words = try [word("PERSIST")] + arguments(1)
        case 71: words = [word("FLUSHALL")]
        case let kind: throw DecodingFailure("a known command, not number \(kind)", at: 0)
        }
        try reader.finish()
        return words
    }

    private mutating func set() throws(DecodingFailure) -> [[UInt8]] {
        let flags = try reader.read(UInt8.self)
        let expiry = try expiry(flags)
        let (key, value) = (try reader.readCounted(), try reader.readCounted())
        var options: [String] = []
        if let expiry {
            let inSeconds = expiry.name != 2 && expiry.milliseconds.isMultiple(of: 1000)
            let time = "\(expiry.milliseconds / (inSeconds ? 1000 : 1))"
            if flags == 16, expiry.name == 1 || expiry.name == 2 {
                return [word(inSeconds ? "SETEX" : "PSETEX"), key, word(time), value]
            }
            options = [(inSeconds ? "EX" : "PX") + (expiry.isAbsolute ? "AT" : ""), time]
        }
        if flags & 1 != 0 { options.append("NX") }
        if flags & 2 != 0 { options.append("XX") }
        if flags & 4 != 0 { options.append("GET") }
        if flags >> 3 == 1 { options.append("KEEPTTL") }
        return [word("SET"), key, value] + options.map(word)
    }

    private mutating func increment() throws(DecodingFailure) -> [[UInt8]] {
        let (increment, key) = (try reader.read(Int64.self), try reader.readCounted())
        return switch increment {
        case 1: [word("INCR"), key]
        case -1: [word("DECR"), key]
        case .min, 0...: [word("INCRBY"), key, word("\(increment)")]
        default: [word("DECRBY"), key, word("\(-increment)")]
        }
    }

    private mutating func expire() throws(DecodingFailure) -> [[UInt8]] {
        let flags = try reader.read(UInt8.self)
        guard let expiry = try expiry(flags) else { throw DecodingFailure("an expiry", at: 1) }
        let inSeconds = [4, 6].contains(expiry.name) && expiry.milliseconds.isMultiple(of: 1000)
        let name = (inSeconds ? "EXPIRE" : "PEXPIRE") + (expiry.isAbsolute ? "AT" : "")
        let time = expiry.milliseconds / (inSeconds ? 1000 : 1)
        return [word(name), try reader.readCounted(), word("\(time)")]
    }

    private mutating func expiry(_ flags: UInt8) throws(DecodingFailure) -> Expiry? {
        guard flags >= 16 else { return nil }
        return Expiry(
            isAbsolute: flags >= 24, name: try reader.read(), milliseconds: try reader.read())
    }

    private mutating func arguments(_ count: Int) throws(DecodingFailure) -> [[UInt8]] {
        var arguments: [[UInt8]] = []
        for _ in 0..<count { arguments.append(try reader.readCounted()) }
        return arguments
    }
}

private func word(_ text: String) -> [UInt8] { Array(text.utf8) }
