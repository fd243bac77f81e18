// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

@Suite struct `Commands as bytes` {
    static let lines = [
        "GET key", "MGET a b c", "EXISTS a", "STRLEN k", "TTL k", "PTTL k", "DBSIZE", "TYPE k",
        "SET k v", "SET k v NX", "SET k v XX GET PXAT 9223372036854775807", "SETEX k 10 v",
        "DEL a b", "INCRBY k -9223372036854775808", "APPEND k v", "MSET a 1 b 2", "EXPIRE k 5",
        "PERSIST k", "FLUSHALL", "EVAL return 0", "EVALSHA f 1 k", "SCRIPT EXISTS f",
    ]

    static func bytes(_ value: some WireCodable) -> [UInt8] {
        var writer = ByteWriter()
        value.write(to: &writer)
        return writer.bytes
    }

    @Test(arguments: lines)
    func `a command survives its bytes, and says what one would type`(line: String) throws {
        let command = try KVCommand(line.lowercased().words)
        #expect(
            command.description
                == line.words.first.map { String(decoding: $0, as: UTF8.self) }
                .map { $0 + line.lowercased().dropFirst($0.count) })
        // Behind others, as in an entry of the log.
        var reader = ByteReader([1, 2, 3] + Self.bytes(command))
        _ = try reader.skip(3)
        let read = try KVCommand(from: &reader)
        try reader.finish()
        #expect(read == command)
        #expect(Self.bytes(read) == Self.bytes(command))
        #expect(read.description == command.description)
    }

    @Test func `long words are cut short where people read them`() throws {
        let command = try KVCommand("GET", String(repeating: "a", count: 33))
        #expect(command.description == "GET \(String(repeating: "a", count: 32))…")
    }

    @Test(arguments: lines)
    func `a command that is cut short is refused`(line: String) throws {
        let command = try KVCommand(line.words)
        let bytes = Self.bytes(command)
        for length in 0..<bytes.count {
            var reader = ByteReader(bytes, in: 0..<length)
            // What is left may be a command with fewer arguments, but never the same.
            let read = try? KVCommand(from: &reader)
            #expect(read != command)
        }
    }

    @Test func `what the door lets nobody write is refused`() throws {
        func text(_ bytes: [UInt8]) -> [UInt8] {
            var writer = ByteWriter()
            writer.write(counted: bytes)
            return writer.bytes
        }
        let get = Array(Self.bytes(try KVCommand("GET", "k"))[..<2])
        let set = Array(Self.bytes(try KVCommand("SET", "k", "v"))[..<2])
        let refused: [[UInt8]] = [
            [0, 0] + text([1]), [255, 255] + text([1]),  // unknown numbers
            get, get + text([1]) + text([2]), set + text([1]),  // too few and too many arguments
            get + [255, 255, 255, 255, 1], get + [1, 0, 0],  // lengths that cannot be
            get + text([UInt8](repeating: 0, count: KVStore.maximumKeyBytes + 1)),
        ]
        for bytes in refused {
            #expect(throws: DecodingFailure.self, "\(bytes.prefix(12))") {
                var reader = ByteReader(bytes)
                _ = try KVCommand(from: &reader)
            }
        }
    }

    @Test func `garbage is refused or applied, and never traps`() throws {
        let kv = StoreBench()
        var random = SplitMix64(seed: 11)
        var accepted = 0
        let samples = try Self.lines.map { Self.bytes(try KVCommand($0.words)) }
        for round in 0..<20_000 {
            var bytes = samples[round % samples.count]
            for _ in 0...random.next(below: 3) {
                let place = Int(random.next(below: UInt64(bytes.count)))
                bytes[place] = UInt8(truncatingIfNeeded: random.next())
            }
            var reader = ByteReader(bytes)
            guard let command = try? KVCommand(from: &reader) else { continue }
            _ = command.description
            _ = kv.apply(command)
            accepted += 1
        }
        kv.store._checkInvariants()
        #expect(accepted > 1000)
    }
}

@Suite struct `The door of the store` {
    private func refusal(_ words: [[UInt8]], in version: MachineVersion? = nil) -> String? {
        do throws(KVError) {
            var writer = ByteWriter()
            if let id = CommandID(named: words[0]), let version {
                let arguments = Array(words.dropFirst())
                _ = try KVCommand.encode(id, arguments, at: 0, version: version, to: &writer)
            } else {
                _ = try KVCommand(words)
            }
            return nil
        } catch {
            return error.message
        }
    }

    @Test func `keys, values and commands have limits`() {
        let key = [UInt8](repeating: 1, count: 65_535)
        let value = [UInt8](repeating: 1, count: 33_554_432)
        let tooLongForKey = "TOOLARGE key exceeds the limit of 65535 bytes"
        let tooLongForValue = "TOOLARGE value exceeds the limit of 33554432 bytes"
        #expect(refusal(["SET".bytes, key, value]) == nil)
        #expect(refusal(["SET".bytes, key + [1], []]) == tooLongForKey)
        #expect(
            refusal(["SET".bytes, key, value + [1]], in: MachineVersion(16)) == tooLongForValue)
        #expect(refusal(["MSET".bytes, key, key + [1], key + [1], key]) == tooLongForKey)
        #expect(refusal(["GET".bytes, key + [1]]) == tooLongForKey)
        #expect(refusal(["DEL".bytes, key, key + [1]]) == tooLongForKey)
        #expect(
            refusal(["MSET".bytes, key, value, key, value], in: MachineVersion(16))
                == "TOOLARGE command exceeds the limit of 66060288 bytes; split it into smaller commands"
        )
    }

    @Test(arguments: [
        ("SET k v EX 0", "ERR invalid expire time in 'set' command"),
        ("SETEX k -1 v", "ERR invalid expire time in 'setex' command"),
        ("PSETEX k x v", "ERR value is not an integer or out of range"),
        ("SET k v PXAT 0", "ERR invalid expire time in 'set' command"),
        ("SET k v EX 9223372036854775807", "ERR invalid expire time in 'set' command"),
        ("SET k v NX XX", "ERR syntax error"), ("SET k v EX", "ERR syntax error"),
        ("EXPIRE k 1 NO", "ERR Unsupported option NO"),
        ("EXPIREAT k 9223372036854776", "ERR invalid expire time in 'expireat' command"),
        ("DECRBY k -9223372036854775808", "ERR decrement would overflow"),
        ("INCRBY k 1.5", "ERR value is not an integer or out of range"),
        ("MSET a 1 b", "ERR wrong number of arguments for 'mset' command"),
        ("FLUSHALL NOW", "ERR syntax error"),
        ("GET", "ERR wrong number of arguments for 'get' command"),
        ("PING", "ERR unknown command"),
    ])
    func `nothing wrong gets into the log`(line: String, text: String) {
        #expect(refusal(line.words) == text)
    }
}

@Suite(.largeStack) struct `Answers as bytes` {
    static let replies: [KVReply] = [
        .ok, .null, .integer(.min), .bytes([]), .bytes([1, 2, 3]), .array([]),
        .array([.null, .bytes([7]), .array([.ok])]), .type(.none), .type(.string),
        .error(KVError("ERR no")),
    ]

    @Test(arguments: replies)
    func `an answer survives its bytes, and is refused when cut short`(reply: KVReply) throws {
        let bytes = `Commands as bytes`.bytes(reply)
        var reader = ByteReader(bytes)
        #expect(try KVReply(from: &reader) == reply)
        try reader.finish()
        for length in 0..<bytes.count {
            #expect(throws: DecodingFailure.self) {
                var reader = ByteReader(bytes, in: 0..<length)
                _ = try KVReply(from: &reader)
            }
        }
    }

    @Test func `garbage never traps, however deep`() {
        let one: [UInt8] = [4, 1, 0, 0, 0]
        let deep = (0..<100_000).flatMap { _ in one }
        #expect(throws: DecodingFailure.self) {
            var reader = ByteReader(deep)
            _ = try KVReply(from: &reader)
        }
        var random = SplitMix64(seed: 5)
        for _ in 0..<20_000 {
            let count = random.next(below: 24)
            var reader = ByteReader((0..<count).map { _ in UInt8(random.next(below: 9)) })
            _ = try? KVReply(from: &reader)
        }
    }

    /// One in the log that cannot be carried out would stop every member, at every start.
    @Test func `a command that no gateway lets in is not decoded`() throws {
        var writer = ByteWriter()
        try KVCommand("MSET", "a", "1", "b", "2").write(to: &writer)
        var reader = ByteReader(writer.bytes)
        _ = try KVCommand(from: &reader)
        var short = ByteReader(writer.bytes.dropLast(5))
        #expect(throws: DecodingFailure.self) { try KVCommand(from: &short) }
    }
}
