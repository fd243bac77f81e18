// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

@Suite struct `Transactions as commands of the store` {
    static func transaction(
        watching: [(key: String, revision: UInt64)] = [], _ lines: String...
    ) throws -> KVCommand {
        try transaction(watching, lines)
    }

    static func transaction(
        _ watched: [(key: String, revision: UInt64)], _ lines: [String]
    ) throws -> KVCommand {
        var transaction = Transaction()
        for (key, revision) in watched {
            key.bytes.withUnsafeBytes { transaction.watch($0, in: 0, revision: revision) }
        }
        for line in lines {
            let command = try #require(CommandID(named: line.words[0]))
            transaction.append(
                command, `Commands as bytes`.bytes(try KVCommand(line.words)))
        }
        return KVCommand(transaction)
    }

    private func revision(_ key: String, _ kv: StoreBench) -> UInt64 {
        key.bytes.withUnsafeBytes { kv.store.revision(of: $0) }
    }

    @Test func `one survives its bytes, and says what it does`() throws {
        let command = try Self.transaction(watching: [("k", 7)], "SET k v", "GET k")
        var reader = ByteReader(`Commands as bytes`.bytes(command))
        let read = try KVCommand(from: &reader)
        #expect(read == command)
        #expect(read.description == "EXEC (WATCH k) (SET k v) (GET k)")
    }

    @Test func `none holds another, nor anything that is no command`() throws {
        let inner = `Commands as bytes`.bytes(try Self.transaction("GET k"))
        func outer(_ parts: [UInt8]...) -> [UInt8] {
            var writer = ByteWriter(Array(inner[..<2]))
            for part in parts { writer.write(counted: part) }
            return writer.bytes
        }
        let get = `Commands as bytes`.bytes(try KVCommand("GET", "k"))
        let watched: [UInt8] = [0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0x6B]
        var sound = ByteReader(outer(watched, get))
        _ = try KVCommand(from: &sound)
        for bytes in [
            outer(inner), outer(get, watched), outer([]), outer([0, 0, 7]), outer([255, 255]),
            outer(Array(get.dropLast())), outer(get) + [1],
        ] {
            #expect(throws: DecodingFailure.self, "\(bytes)") {
                var reader = ByteReader(bytes)
                _ = try KVCommand(from: &reader)
            }
        }
    }

    @Test func `a revision is the index of the last change, also after 2³² entries`() throws {
        let kv = StoreBench()
        kv.index = (1 << 33) - 3
        try kv.set("old", "1")
        let old = revision("old", kv)
        #expect(old == (1 << 33) - 2)
        for key in ["a", "b", "c", "d"] {
            try kv.set(key, "1")
            #expect(revision(key, kv) == kv.index)
        }
        #expect(revision("old", kv) == old)
        #expect(revision("none", kv) == 0)
        #expect(
            kv.apply(try Self.transaction(watching: [("old", old)], "GET old"))
                == .array([.text("1")]))
        // The same 32 bits, and yet another revision.
        kv.index = old + (1 << 32) - 1
        try kv.set("old", "2")
        #expect(revision("old", kv) == old + (1 << 32))
        #expect(kv.apply(try Self.transaction(watching: [("old", old)], "GET old")) == .unmet)
    }

    @Test(.slow)
    func `a read beyond the reply limit is refused, and from version 16 on undoes the writes`()
        throws
    {
        let kv = StoreBench()
        let value = [UInt8](repeating: 1, count: KVStore.maximumValueBytes)
        try kv.run("SET k", value)
        let command = try Self.transaction("GET k", "INCR n", "GET k", "GET k", "INCR n")
        let refusal = KVReply.error(
            KVError("TOOLARGE reply exceeds the limit of 67108864 bytes; request fewer elements"))
        let isUndone = kv.apply(command).isRollback
        #expect(isUndone)
        kv.version = MachineVersion(15)
        // Nobody wants to read it if they differ.
        let isRight =
            kv.apply(command)
            == .array([.bytes(value), .integer(1), .bytes(value), refusal, .integer(2)])
        let isRightBesideTheLog =
            kv.store.answer(try Self.transaction("GET k", "GET k", "GET k"))
            == .array([.bytes(value), .bytes(value), refusal])
        #expect(isRight && isRightBesideTheLog)
    }

    @Test(
        .slow,
        arguments: ["SMEMBERS s", "SRANDMEMBER s 1", "HGETALL h", "HVALS h", "LRANGE l 0 -1"])
    func `elements count towards that as strings do`(line: String) throws {
        let kv = StoreBench()
        let value = [UInt8](repeating: 1, count: 30 << 20)
        try kv.run("SADD s", value)
        try kv.run("HSET h f", value)
        try kv.run("RPUSH l", value)
        let isUndone = kv.apply(try Self.transaction("SET n 1", line, line, line)).isRollback
        #expect(isUndone)
        kv.version = MachineVersion(15)
        for command in [
            try Self.transaction(line, line, line),
            try Self.transaction("SET n 1", line, line, line),
        ] {
            guard case .array(let replies) = kv.apply(command) else {
                Issue.record("it was not carried out")
                return
            }
            let refused = replies.map { $0.text?.hasPrefix("TOOLARGE") == true }
            #expect(refused == Array(repeating: false, count: replies.count - 1) + [true])
        }
    }

    @Test(.slow)
    func `nor are writes answered with more than that, which take effect nevertheless`()
        throws
    {
        let kv = StoreBench()
        let value = [UInt8](repeating: 1, count: KVStore.maximumValueBytes)
        try kv.run("SET k", value)
        let command = try Self.transaction(
            "SET k x NX GET", "SET k x NX GET", "GETSET k y", "STRLEN k", "INCR n")
        guard case .array(let replies) = kv.apply(command) else {
            Issue.record("it was not carried out")
            return
        }
        // Nobody wants to read them if they differ.
        let areRight = replies[0] == .bytes(value) && replies[1] == .bytes(value)
        #expect(areRight)
        #expect(replies[2].text?.hasPrefix("REPLYGONE the command was executed") == true)
        #expect(replies[4] == .integer(1))
        #expect(try kv.run("GET k") == .text("y"))
    }
}
