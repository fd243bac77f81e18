// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// Applies an entry without commands after some time.
    func tickEntry(after milliseconds: Int64) {
        index += 1
        pass(milliseconds)
    }
}

extension KVReply {
    fileprivate static func codes(_ codes: Int64...) -> KVReply {
        .array(codes.map { .integer($0) })
    }
    fileprivate var words: [String] { elements.map { String(decoding: $0.bytes, as: UTF8.self) } }
}

@Suite struct `Hash field expiry` {
    let kv = StoreBench()

    /// Sets fields named `f0`, `f1`, … with one TTL.
    private func fill(_ key: String, count: Int, ttl: Int) throws {
        let pairs = (0..<count).map { "f\($0) v" }.joined(separator: " ")
        try kv.run("HSETEX \(key) PX \(ttl) FIELDS \(count) \(pairs)")
    }

    private func revision(of key: String, in database: UInt8 = 0) -> UInt64 {
        key.bytes.withUnsafeBytes { kv.store.revision(of: $0, in: database) }
    }

    @Test func `replies have one code for each field, and seconds are rounded up`() throws {
        try kv.run("HSET h a 1 b 2 c 3")
        #expect(try kv.run("HPEXPIRE h 1200 FIELDS 2 a x") == .codes(1, -2))
        #expect(try kv.ask("HTTL h FIELDS 3 a b x") == .codes(2, -1, -2))
        #expect(try kv.ask("HPTTL h FIELDS 1 a") == .codes(1200))
        #expect(try kv.ask("HEXPIRETIME h FIELDS 1 a") == .codes(1002))
        #expect(try kv.ask("HPEXPIRETIME h FIELDS 1 a") == .codes(1_001_200))
        #expect(try kv.run("HEXPIREAT h 2000 FIELDS 2 a b NX") == .codes(0, 1))
        #expect(try kv.run("HEXPIRE h 5 XX GT FIELDS 3 a b c") == .codes(1, 0, 0))
        #expect(try kv.run("HPERSIST h FIELDS 3 a c x") == .codes(1, -1, -2))
        #expect(try kv.run("HEXPIRE h 0 FIELDS 2 a a") == .codes(2, -2))
        #expect(try kv.run("HEXPIRE none 1 FIELDS 1 a") == .codes(-2))
        #expect(try kv.run("HSETEX h NX FIELDS 1 a 1") == .integer(0))
        #expect(try kv.run("HSETEX none XX FIELDS 1 a 1") == .integer(0))
        #expect(try kv.run("HGETDEL h FIELDS 3 b c c") == .array([.text("2"), .text("3"), .null]))
        #expect(try kv.exists("h", "none") == .integer(0))
        try kv.set("s", "text")
        for line in ["HEXPIRE s 1 FIELDS 1 a", "HTTL s FIELDS 1 a", "HSETEX s NX FIELDS 1 a 1"] {
            #expect(try kv.run(line) == .error(.wrongType))
        }
    }

    @Test(arguments: [
        ("HEXPIRE h -1 FIELDS 1 a", "invalid expire time, must be >= 0"),
        ("HPEXPIREAT h 70368744177664 FIELDS 1 a", "invalid expire time in 'hpexpireat' command"),
        ("HEXPIRE h 1 FIELDS 0 a", "Parameter `numFields` should be greater than 0"),
        ("HEXPIRE h 1 FIELDS 2 a", "wrong number of arguments"),
        ("HEXPIRE h 1 FIELDS 1 a b", "unknown argument: b"),
        ("HEXPIRE h 1 NX XX FIELDS 1 a", "Multiple condition flags specified"),
        ("HEXPIRE h 1 GT LT FIELDS 1 a", "Multiple condition flags specified"),
        ("HEXPIRE h 1 NX NX NX", "missing FIELDS argument"),
        ("HTTL h FIELDS 2 a", "The `numfields` parameter must match the number of arguments"),
        ("HPERSIST h FIELDS x a", "Number of fields must be a positive integer"),
        ("HGETDEL h F 1 a", "Mandatory argument FIELDS is missing or not at the right position"),
        ("HGETEX h FIELDS 1 a EX", "missing expire time"),
        ("HGETEX h KEEPTTL FIELDS 1 a", "unknown argument: KEEPTTL"),
        ("HSETEX h FNX FXX FIELDS 1 a 1", "Only one of FXX or FNX arguments can be specified"),
        ("HSETEX h FIELDS 9223372036854775807 a 1", "invalid number of fields"),
    ])
    func `invalid arguments never reach the log`(line: String, message: String) {
        #expect(throws: KVError("ERR " + message)) { try KVCommand(line.words) }
    }

    @Test func `due fields are hidden at once and purged in bounded steps`() throws {
        try fill("h", count: KVStore.purgeBound + 100, ttl: 10)
        try kv.run("HSET h stays 1")
        try kv.run("HSETEX later PX 11 FIELDS 2 a 1 b 2")
        try kv.run("RPUSH list later h")
        #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now + 10))
        kv.tickEntry(after: 11)
        #expect(kv.store.expiredFieldCount == KVStore.purgeBound)
        #expect(kv.store.fieldExpiryStatistics(in: 0) == (2, 102))
        #expect(kv.store.nextDeadline == kv.store.clusterTime)
        let stays = KVReply.array([.text("stays")])
        let expected: [(String, KVReply)] = [
            ("HLEN h", .integer(1)), ("HKEYS h", stays), ("HRANDFIELD h -1", stays),
            ("HSCAN h 0 NOVALUES", .array([.text("0"), stays])), ("HGET h f999", .null),
            ("HTTL h FIELDS 1 f999", .codes(-2)), ("EXISTS later", .integer(0)),
            ("TYPE later", .type(.none)), ("DBSIZE", .integer(2)), ("KEYS la*", .array([])),
            ("SORT_RO list BY nothing GET *->f999", .array([.null, .null])),
        ]
        let restored = try StoreBench(restoring: kv.captured)
        for (line, reply) in expected {
            #expect(kv.store.answer(try KVCommand(line.words)) == reply, "\(line)")
            #expect(restored.store.answer(try KVCommand(line.words)) == reply, "\(line)")
        }
        kv.tickEntry(after: 0)
        #expect(kv.store.expiredFieldCount == KVStore.purgeBound + 102)
        #expect(kv.store.fieldExpiryStatistics(in: 0) == (0, 0))
        #expect(kv.store.nextDeadline == nil)
        kv.store._checkInvariants()
    }

    @Test func `a write treats a field that is due but not purged as missing`() throws {
        try fill("h", count: 2 * KVStore.purgeBound + 100, ttl: 10)
        try kv.run("HSET h stays 1")
        kv.now += 10
        #expect(try kv.run("HINCRBY h f999 1") == .integer(1))
        #expect(try kv.run("HDEL h f998 f999 stays") == .integer(2))
        #expect(kv.store.statistics.keys == 0)
    }

    @Test func `an expired field changes the revision, whether it is purged or not`() throws {
        try fill("first", count: KVStore.purgeBound + 1, ttl: 10)
        try kv.run("HSET first stays 1")
        try kv.run("HSET second a 1 stays 1")
        try kv.run("HPEXPIRE second 10 FIELDS 1 a")
        let newest = revision(of: "second")
        kv.tickEntry(after: 10)
        let whileDue = revision(of: "second")
        #expect(revision(of: "first") > newest && whileDue > newest && whileDue <= kv.index)
        kv.tickEntry(after: 0)
        let purged = revision(of: "second")
        #expect(purged >= whileDue && purged <= kv.index)
        try kv.set("other", "1")
        #expect(revision(of: "second") == purged)
    }

    @Test func `TTLs follow a hash that is copied, renamed, moved or swapped`() throws {
        try kv.run("HSET h stays 1")
        try kv.run("HSETEX h PX 10 FIELDS 1 a 1")
        for line in [
            "COPY h c", "RENAME h r", "COPY c m", "MOVE m 1", "COPY c s DB 2", "SWAPDB 2 3",
        ] {
            try kv.run(line)
        }
        try kv.run("HPERSIST c FIELDS 1 a")
        kv.tickEntry(after: 10)
        #expect(try kv.ask("HLEN c") == .integer(2))
        #expect(kv.store.expiredFieldCount == 3)
        for (key, database) in [("r", 0), ("m", 1), ("s", 3)] as [(String, UInt8)] {
            #expect(kv.apply(try KVCommand("HLEN \(key)".words, database: database)) == .integer(1))
        }
        kv.store._checkInvariants()
    }

    @Test func `a hash that has lost its TTLs costs what it cost before`() throws {
        try kv.run("HSET h a 1 b 2")
        let before = kv.store.datasetBytes
        try kv.run("HEXPIRE h 9 FIELDS 1 b")
        #expect(kv.store.datasetBytes > before)
        try kv.run("HPERSIST h FIELDS 1 b")
        #expect(kv.store.datasetBytes == before)
    }

    @Test func `a small hash that gets a TTL keeps no spare space in its page`() throws {
        try kv.run("HSET h a 1 b 2")
        try kv.run("HEXPIRE h 9 FIELDS 1 b")
        let tree = try #require(
            "h".bytes.withView { kv.store.databases.first.peek(Key($0))?.tree })
        #expect(
            tree.root.memoryBytes == TreeNode(.hash, capacity: 1, in: tree.allocator).memoryBytes)
    }

    @Test func `the state hash depends on the deadlines of fields`() throws {
        let other = StoreBench()
        try kv.run("HSETEX h PX 10 FIELDS 1 a 1")
        try other.run("HSETEX h PX 11 FIELDS 1 a 1")
        #expect(kv.stateHash != other.stateHash)
    }

    @Test func `a snapshot with any changed byte is refused or is a valid store`() throws {
        try kv.run("HSET h z 1 y 2 x 3 w 4")
        try kv.run("HSETEX h EX 9 FIELDS 2 a 1 b 2")
        let bytes = kv.captured
        var refused = 0
        let masks: [UInt8] = [1, 0x40, 0x80]
        for (offset, mask) in bytes.indices.flatMap({ offset in masks.map { (offset, $0) } }) {
            var damaged = bytes
            damaged[offset] ^= mask
            if let restored = try? StoreBench(restoring: damaged) {
                restored.store._checkInvariants()
            } else {
                refused += 1
            }
        }
        #expect(refused > 2 * bytes.count)
    }
}

@Suite struct `The order of a hash's fields` {
    let kv = StoreBench()

    private static func names(_ count: Int) -> [String] {
        (0..<count).map { String(repeating: "n", count: 60) + "\(1000 + $0)" }
    }

    private func set(_ names: [String]) throws {
        try kv.run("HSET h " + names.map { "\($0) \($0)" }.joined(separator: " "))
    }

    @Test func `is the insertion order up to 512 fields of 64 bytes, also after a snapshot`() throws
    {
        let names = Self.names(513)
        try set(Array(names.dropLast()))
        for bench in [kv, try StoreBench(restoring: kv.captured)] {
            #expect(try bench.ask("HKEYS h").words == Array(names.dropLast()))
            let page = try bench.ask("HSCAN h 0 COUNT 1 NOVALUES").elements
            #expect(page[0] == .text("0") && page[1].words == Array(names.dropLast()))
        }
        #expect(try kv.ask("OBJECT ENCODING h") == .text("listpack"))
        try set([names[512]])
        #expect(try kv.ask("OBJECT ENCODING h") == .text("hashtable"))
        #expect(try kv.ask("HMGET h " + names.joined(separator: " ")).words == names)
        kv.store._checkInvariants()
    }

    @Test func `does not hide the new fields of a large hash that has become small`() throws {
        let names = Self.names(520)
        try set(names)
        #expect(try kv.run("HDEL h " + names[..<220].joined(separator: " ")) == .integer(220))
        try set(Array(names[..<40]))
        let (old, new) = (Array(names[220..<240]), Array(names[..<40]))
        let clause = "FIELDS 61 missing " + (old + new).joined(separator: " ")
        let codes = KVReply.array(
            [KVReply.integer(-2)] + Array(repeating: KVReply.integer(1), count: 60))
        #expect(try kv.run("HEXPIRE h 9 \(clause)") == codes)
        #expect(try kv.run("HPERSIST h \(clause)") == codes)
        #expect(try Array(kv.ask("HKEYS h").words.suffix(60)) == old + new)
        #expect(try kv.run("HDEL h " + names.joined(separator: " ")) == .integer(340))
    }

    @Test func `stays when a value changes, and puts fields with a TTL first`() throws {
        try kv.run("HSET h e 1 d 1 c 1 b 1 a 1")
        try kv.run("HSET h d longer")
        try kv.run("HDEL h e")
        try kv.run("HSET h e 1")
        #expect(try kv.ask("HKEYS h").words == ["d", "c", "b", "a", "e"])
        try kv.run("HEXPIRE h 9 FIELDS 1 b")
        try kv.run("HEXPIRE h 8 FIELDS 1 e")
        #expect(try kv.ask("HKEYS h").words == ["e", "b", "d", "c", "a"])
        #expect(try kv.ask("OBJECT ENCODING h") == .text("listpackex"))
    }

    @Test func `does not depend on insertions before machine version 11`() throws {
        let other = StoreBench()
        (kv.version, other.version) = (10, 10)
        try kv.run("HSET h a 1 b 1 c 1 d 1")
        try other.run("HSET h d 1 c 1 b 1 a 1")
        #expect(kv.captured == other.captured)
        #expect(try kv.run("HSCAN h 0 NOVALUES") == .error(.syntax))
        let old = try kv.ask("HKEYS h").words
        let upgraded = try StoreBench(restoring: kv.captured)
        try upgraded.run("HSET h f 1 e 1")
        #expect(try upgraded.ask("HKEYS h").words == old + ["f", "e"])
    }
}
