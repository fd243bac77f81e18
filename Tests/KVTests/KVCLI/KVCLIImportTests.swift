// SPDX-License-Identifier: Apache-2.0

import SwiftRaftAdmin
import SwiftRaftRDB
import Testing

@testable import SwiftRaftTransfer

@Suite struct `kvcli import` {
    /// A number with an expiry, a compressed string, an intset, and in database 2 a ziplist and a listpack.
    private static let keys: [[UInt8]] = [
        [0xFC, 9, 0, 0, 0, 0, 0, 0, 0, 0, 1, 97, 0xC1, 0xFE, 0xFF],
        [0, 1, 98, 0xC3, 4, 5, 0, 120, 0x40, 0],
        [11, 1, 99, 10, 2, 0, 0, 0, 1, 0, 0, 0, 7, 0],
        [0xFE, 2, 14, 1, 100, 1, 13, 13, 0, 0, 0, 10, 0, 0, 0, 1, 0, 0, 0xF4, 0xFF],
        [16, 1, 101, 13, 13, 0, 0, 0, 2, 0, 0x81, 102, 2, 0xDF, 0xFF, 2, 0xFF],
    ]

    private func file(_ keys: [[UInt8]], header: String = "REDIS0010") -> [UInt8] {
        let bytes: [UInt8] = header.word + keys.flatMap { $0 } + [0xFF]
        var sum = CRC64()
        sum.update(bytes[...])
        return bytes
            + (0..<8).map { (place: Int) in UInt8(truncatingIfNeeded: sum.value >> (8 * place)) }
    }

    private func words(_ command: String) -> [[UInt8]] {
        command.split(separator: " ").map(\.word)
    }

    private func aof(_ commands: String...) -> [UInt8] {
        commands.flatMap { words($0).request }
    }

    private func read(
        _ file: [UInt8], by step: Int = 1000,
        with reader: DataReader = DataReader(mayBeTruncated: false)
    ) throws -> [String] {
        var lines: [String] = []
        try reader.read({ Array(file.dropFirst($0).prefix(step)) }) { item in
            switch item {
            case .command(let words, let database):
                lines.append("\(database) " + words.map(\.text).joined(separator: " "))
            case .unsupported(let what): lines.append(what)
            }
        }
        return lines
    }

    @Test(arguments: [1, 7, 1000])
    func `a file gives the same commands in whatever pieces it comes`(step: Int) throws {
        let commands = [
            "0 SET a -2", "0 PEXPIREAT a 9", "0 SET b xxxxx", "0 SADD c 7", "2 RPUSH d 3",
            "2 HSET e f -1", "3 INCR n",
        ]
        let whole = file(Self.keys) + "#TS:1\r\n".word + aof("SELECT 3", "INCR n")
        #expect(try read(whole, by: step) == commands)
    }

    @Test func `an RDB file that is cut or altered anywhere is refused`() throws {
        let whole = file(Self.keys)
        for place in whole.indices.dropFirst() {
            var altered = whole
            altered[place] ^= 0x81
            for bytes in [altered, Array(whole[..<place])] {
                #expect(throws: DataReader.Damage.self) {
                    try read(bytes, with: DataReader(mayBeTruncated: true))
                }
            }
        }
    }

    @Test func `damage is reported with its offset and key`() {
        let damage = #expect(throws: DataReader.Damage.self) {
            try read(file([Self.keys[1], [1, 1, 122, 0x82]]))
        }
        #expect(damage?.position == 23)
        #expect(damage?.cause.reason == "key \"z\" in database 0: a length is malformed")
    }

    @Test func `what kvd cannot take is named, and the rest is read`() throws {
        let lines = try read(
            file([[7, 1, 109, 9, 2, 5, 0], Self.keys[2], [0xFE, 16], Self.keys[1]]))
        #expect(lines.first == "\"m\" in database 0: its type is the module type AAAAAAAAA")
        #expect(
            lines.suffix(2) == ["0 SADD c 7", "\"b\" in database 16: kvd has only 16 databases"])
    }

    @Test func `one opcode is key metadata in Redis and a slot migration in Valkey`() throws {
        let redis = file([[0xF3, 1, 1, 2, 3, 4, 2, 5, 0], Self.keys[2]], header: "REDIS0013")
        #expect(try read(redis) == ["a module's metadata of a key in database 0", "0 SADD c 7"])
        let valkey = file([[0xF3, 1, 106, 1, 0, 9], Self.keys[2]], header: "VALKEY080")
        #expect(try read(valkey).map { $0.prefix(16) } == ["a slot migration", "0 SADD c 7"])
    }

    @Test func `an AOF that is cut keeps only its whole commands and transactions`() throws {
        let (first, second) = (aof("SET a 1"), aof("MULTI", "INCR a", "INCR b", "EXEC"))
        for length in 1..<second.count {
            let (cut, reader) = (first + second[..<length], DataReader(mayBeTruncated: true))
            #expect(try read(cut, with: reader) == ["0 SET a 1"])
            #expect(reader.ignoredTail == first.count..<cut.count)
            #expect(throws: DataReader.Damage.self) { try read(cut) }
        }
    }

    @Test func `a command that kvd would refuse is reported with its offset`() throws {
        let reader = DataReader(mayBeTruncated: false, name: "a.aof")
        let lines = try read(aof("INCR n", "INCRBY n x"), with: reader)
        let reason = "ERR value is not an integer or out of range"
        #expect(lines.last == "INCRBY \"n\" in database 0: \(reason) (byte 21 of a.aof)")
    }

    @Test(arguments: ["ACL DELUSER ann", "KV.MEMBER REMOVE 1", "CONFIG SET a b", "CF.ADD k 1"])
    func `an AOF can only run data commands`(command: String) throws {
        let lines = try read(aof(command))
        #expect(lines.count == 1 && lines.allSatisfy { !$0.hasPrefix("0 ") })
    }

    @Test func `stream commands lose their LIMIT, and a duplicate idempotent XADD is dropped`()
        throws
    {
        let commands = aof(
            "XADD s ACKED MAXLEN = 5 LIMIT 9 1-1 LIMIT 1", "XTRIM s MINID = 1-1 LIMIT 9 DELREF",
            "XADD s IDMP p i MAXLEN ~ 5 * a 1", "XADD s IDMP p * 2-1 a 1")
        let expected = [
            "0 XADD s ACKED MAXLEN = 5 1-1 LIMIT 1", "0 XTRIM s MINID = 1-1 DELREF",
            "0 XADD s IDMP p * 2-1 a 1",
        ]
        #expect(try read(commands) == expected)
    }

    @Test(arguments: [
        ("set ex 5 ex 5", "set ex 5 ex 4000000000005"),
        ("SET k v IFEQ PX PXAT 5", "SET k v IFEQ PX PXAT 4000000000000005"),
        ("MSETEX 1 PX 5 NX PXAT 5", "MSETEX 1 PX 5 NX PXAT 4000000000000005"),
        ("PEXPIREAT k 4000000000000005", "PEXPIREAT k 8000000000000000"),
        ("HPEXPIREAT k 5 GT FIELDS 1 f", "HPEXPIREAT k 35184372088837 GT FIELDS 1 f"),
        ("HPEXPIREAT k 35184372088837 FIELDS 1 f", "HPEXPIREAT k 70368744177663 FIELDS 1 f"),
        ("HSETEX k FIELDS 1 PX 5 PXAT 5", "HSETEX k FIELDS 1 PX 5 PXAT 35184372088837"),
        ("HSETEX k KEEPTTL FIELDS 1 PX 5", "HSETEX k KEEPTTL FIELDS 1 PX 5"),
    ])
    func `an expiry is held, but no value that looks like one`(command: String, held: String) {
        #expect(HeldDeadlines().hold(words(command)) == words(held))
    }

    @Test func `a manifest gives the base, then the increments, and no history`() throws {
        let manifest =
            "# a\nfile \"b 1\" seq 1 type i\nfile old seq 1 type h\nfile a seq 2 type b\nfile c seq 2 type i x 9\n"
        #expect(try InputFiles.parts(in: manifest.word, "m") == ["a", "b 1", "c"])
        for bad in [
            "", "file ../a seq 1 type b", "file a type b",
            "file a seq 2 type i\nfile b seq 1 type i",
        ] {
            #expect(throws: Complaint.self) { try InputFiles.parts(in: bad.word, "m") }
        }
    }

    @Test func `a key has the hash slot of its tag`() {
        let server = ServerLink.Server(place: "a:1", tls: nil, user: "default", password: nil)
        let shard = RedisCluster.Shard(server: server, slots: [0x31C3...0x31C3])
        #expect(shard.owns("123456789".word))
        #expect(shard.owns("a{123456789}{b}".word))
        #expect(!shard.owns("{}{123456789}".word))
    }
}
