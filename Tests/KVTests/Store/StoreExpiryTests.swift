// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

@Suite struct `Expiry in the store` {
    let kv = StoreBench()

    @Test func `a relative time counts from the entry's time`() throws {
        try kv.set("k", "v", "PX 1500")
        #expect(try kv.pttl("k") == .integer(1500))
        kv.pass(1499)
        #expect(try kv.get("k") == .text("v"))
        #expect(try kv.pttl("k") == .integer(1))
        kv.pass(1)
        #expect(try kv.get("k") == .null)
        #expect(try kv.pttl("k") == .integer(-2))
        #expect(try kv.size() == .integer(0))
        #expect(kv.store.statistics.expired == 1)
    }

    @Test func `keys of all shards go at their time though nobody looks at them`() throws {
        for key in 0..<200 { try kv.set("k\(key)", "v", "PX 100") }
        kv.pass(100)
        #expect(kv.store.statistics.expired == 200)
    }

    @Test func `an absolute time is kept as it is`() throws {
        try kv.set("k", "v", "PXAT \(kv.now + 700)")
        kv.pass(699)
        #expect(try kv.exists("k") == .integer(1))
        kv.pass(1)
        #expect(try kv.exists("k") == .integer(0))
    }

    @Test func `a SET at a time that has passed leaves no key`() throws {
        try kv.set("k", "1")
        #expect(try kv.set("k", "2", "PXAT \(kv.now)") == .ok)
        #expect(kv.store.statistics.keys == 0)
        #expect(kv.store.nextDeadline == nil)
        #expect(try kv.get("k") == .null)
        #expect(try kv.set("new", "1", "PXAT 1") == .ok)
        #expect(try kv.size() == .integer(0))
        kv.store._checkInvariants()
    }

    @Test func `TTL is rounded to the nearest second`() throws {
        for (left, seconds) in [(499, 0), (500, 1), (1499, 1), (1500, 2), (10_000, 10)] {
            try kv.set("k", "v", "PX \(left)")
            #expect(try kv.ttl("k") == .integer(Int64(seconds)))
        }
        try kv.set("k", "v")
        #expect(try kv.ttl("k") == .integer(-1))
        #expect(try kv.ttl("x") == .integer(-2))
    }

    @Test func `EXPIRE's options say which deadline may be replaced, and none is the latest`()
        throws
    {
        func tries(_ options: String...) throws -> [KVReply] {
            try options.map { try kv.run("PEXPIRE k \($0)") }
        }
        try kv.set("k", "v")
        #expect(try tries("10 XX", "10 GT", "10 XX LT") == [.integer(0), .integer(0), .integer(0)])
        #expect(try tries("50 LT", "60 LT", "40 GT") == [.integer(1), .integer(0), .integer(0)])
        #expect(try tries("60 GT", "70 NX", "70 XX") == [.integer(1), .integer(0), .integer(1)])
        #expect(try kv.pttl("k") == .integer(70))
        #expect(try kv.run("PERSIST k") == .integer(1))
        #expect(try tries("30 NX", "-1 GT", "-1 LT") == [.integer(1), .integer(0), .integer(1)])
        #expect(try kv.exists("k") == .integer(0))
        #expect(
            throws: KVError(
                "ERR NX and XX, GT or LT options at the same time are not compatible")
        ) { try KVCommand("EXPIRE", "k", "1", "NX", "GT") }
    }

    @Test func `EXPIRE answers whether there was a key`() throws {
        #expect(try kv.run("PEXPIRE k 10") == .integer(0))
        try kv.set("k", "v")
        #expect(try kv.run("PEXPIRE k 10") == .integer(1))
        #expect(try kv.run("PEXPIREAT k \(kv.now + 20)") == .integer(1))
        #expect(try kv.pttl("k") == .integer(20))
    }

    @Test(arguments: [
        "PEXPIRE k 0", "EXPIRE k -1", "PEXPIRE k \(Int64.min)", "PEXPIREAT k 1000000",
        "EXPIREAT k 0", "PEXPIREAT k \(Int64.min)",
    ])
    func `EXPIRE at a time that is not to come removes the key`(line: String) throws {
        try kv.set("k", "v", "PX 100")
        #expect(try kv.run(line) == .integer(1))
        #expect(try kv.get("k") == .null)
        #expect(kv.store.nextDeadline == nil)
        kv.store._checkInvariants()
    }

    @Test func `a time beyond 64 bits is an error that names the command`() throws {
        try kv.set("k", "v", "PX 100")
        for (line, name) in [
            ("EXPIRE k \(Int64.max / 1000)", "expire"), ("PEXPIRE x \(Int64.max)", "pexpire"),
            ("PSETEX k \(Int64.max) w", "psetex"), ("SET k w PX \(Int64.max)", "set"),
        ] {
            #expect(try kv.run(line).text == "ERR invalid expire time in '\(name)' command")
        }
        #expect(try kv.get("k") == .text("v"))
        #expect(try kv.pttl("k") == .integer(100))
    }

    @Test func `the last time there is does not stand for none`() throws {
        try kv.set("k", "v", "PXAT \(Int64.max)")
        #expect(try kv.pttl("k") == .integer(.max - 1 - kv.now))
        try kv.set("k", "v")
        #expect(try kv.pttl("k") == .integer(-1))
        try kv.set("k", "v", "PXAT \(Int64.max)")
        try kv.set("p", "v")
        #expect(try kv.pttl("p") == .integer(-1))
        try kv.run("PERSIST k")
        #expect(try kv.pttl("k") == .integer(-1))
        kv.store._checkInvariants()
    }

    @Test func `PERSIST answers whether it took a deadline away`() throws {
        #expect(try kv.run("PERSIST k") == .integer(0))
        try kv.set("k", "v", "PX 100")
        #expect(try kv.run("PERSIST k") == .integer(1))
        #expect(try kv.run("PERSIST k") == .integer(0))
        kv.pass(1000)
        #expect(try kv.get("k") == .text("v"))
    }

    @Test func `time does not run backwards`() throws {
        try kv.set("k", "v", "PX 100")
        kv.pass(100)
        kv.now -= 1000
        kv.tick()
        #expect(kv.store.clusterTime.milliseconds == kv.now + 1000)
        try kv.set("l", "v", "PX 100")
        #expect(try kv.pttl("l") == .integer(100))
    }

    @Test func `an entry is also late enough for its own commands`() throws {
        try kv.set("k", "v", "PX 100")
        let command = try KVCommand("SET", "k", "w", "NX")
        let later = ApplyContext(
            index: LogIndex(9), term: Term(1), now: ClusterTime(milliseconds: kv.now + 100))
        // Straight to apply, without the advance that a batch begins with.
        #expect(kv.store.apply(command, later) == .ok)
    }

    @Test func `the next deadline is the earliest of all shards`() throws {
        #expect(kv.store.nextDeadline == nil)
        for number in 0..<200 { try kv.set("k\(number)", "v", "PX \(5000 - number)") }
        #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now + 4801))
        try kv.run("DEL k199")
        #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now + 4802))
        try kv.run("PEXPIRE k198 9000")
        #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now + 4803))
    }
}

@Suite struct `The purge bound` {
    /// 5,000 keys of which the first 4,500 are due 10 ms later, in the order of their numbers.
    private func crowd() throws -> StoreBench {
        let kv = StoreBench()
        let start = kv.now
        for number in 0..<5000 {
            let wait: Int64 = number < 4500 ? 10 : 60_000
            try kv.set("k\(number)", "v", "PXAT \(start + wait)")
        }
        return kv
    }

    @Test(.slow) func `one entry purges at most the bound, and names now as the next deadline`()
        throws
    {
        let kv = try crowd()
        kv.pass(10)
        #expect(kv.store.statistics.keys == 5000 - KVStore.purgeBound)
        #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now))
        for _ in 0..<4500 / KVStore.purgeBound { kv.tick() }
        #expect(kv.store.statistics.keys == 500)
        #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now - 10 + 60_000))
        kv.store._checkInvariants()
    }

    @Test func `of equal deadlines the bound takes the first keys, over all shards`() throws {
        let kv = try crowd()
        kv.pass(10)
        let crowd = (0..<4500).map { "k\($0)".bytes }
        let left = crowd.sorted { $0.lexicographicallyPrecedes($1) }[KVStore.purgeBound...]
        let others = (4500..<5000).map { "k\($0)".bytes }
        #expect(Set(try kv.storedKeys()) == Set(left + others))
    }

    @Test(.slow) func `what is due and not purged is absent for every query`() throws {
        let kv = try crowd()
        kv.pass(10)
        for number in 0..<4500 {
            let queries: [(String, KVReply)] = [
                ("GET", .null), ("STRLEN", .integer(0)), ("PTTL", .integer(-2)),
                ("TTL", .integer(-2)), ("TYPE", .type(.none)), ("EXISTS", .integer(0)),
                ("MGET", .array([.null])),
            ]
            for (query, answer) in queries {
                let given = kv.store.answer(try KVCommand(query, "k\(number)"))
                if given != answer { Issue.record("\(query): \(given), not \(answer)") }
            }
        }
        #expect(kv.store.statistics.keys == 5000 - KVStore.purgeBound)
        #expect(kv.store.count == 500)
        #expect(kv.store.answer(try KVCommand("DBSIZE")) == .integer(500))
    }

    @Test(.slow) func `what is due and not purged is absent for every write`() throws {
        let writes: [(String, KVReply)] = [
            ("SET k w NX", .ok), ("SET k w XX", .null), ("SET k w GET", .null),
            ("SET k w KEEPTTL", .ok), ("DEL k", .integer(0)), ("INCRBY k 3", .integer(3)),
            ("APPEND k w", .integer(1)), ("PERSIST k", .integer(0)), ("PEXPIRE k 9", .integer(0)),
            ("MSET k w", .ok),
        ]
        // Due after the crowd, so that the bound leaves it unpurged.
        let kv = try crowd()
        try kv.set("k", "41", "PX 20")
        kv.now += 20
        kv.tick()
        let snapshot = kv.captured
        for (write, answer) in writes {
            let member = try StoreBench(restoring: snapshot)
            let context = ApplyContext(
                index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: member.now))
            #expect(member.store.apply(try KVCommand(write.words), context) == answer, "\(write)")
            let left = member.store.answer(try KVCommand("PTTL", "k"))
            #expect(left == .integer(-1) || left == .integer(-2), "\(write)")
            member.store._checkInvariants()
        }
    }

    @Test(.slow) func `a restored member purges the same keys as the others`() throws {
        let kv = try crowd()
        let other = try StoreBench(restoring: kv.captured)
        for member in [kv, other] {
            member.now = kv.now + (member === kv ? 10 : 0)
            member.tick()
        }
        #expect(kv.captured == other.captured)
        #expect(kv.store.stateHash == other.store.stateHash)
        #expect(kv.store.statistics.keys == 5000 - KVStore.purgeBound)
    }

    @Test(.slow) func `EXPIRE of one key over and over leaves one item in the heap`() throws {
        let kv = StoreBench()
        for number in 0..<100 { try kv.set("k\(number)", "v", "PX 100000") }
        let before = kv.store.statistics.allocatedBytes
        for number in 0..<10_000 {
            try kv.run("PEXPIRE k7 \(1000 + number * 7919 % 50_000)")
        }
        #expect(kv.store.statistics.allocatedBytes == before)
        #expect(kv.store.statistics.keysWithDeadline == 100)
        kv.store._checkInvariants()
    }

    @Test(.slow) func `memory comes back when the keys have gone`() throws {
        let kv = try crowd()
        for number in 0..<8000 { try kv.set("more\(number)", "v", "PX 50") }
        let most = kv.store.statistics.allocatedBytes
        for _ in 0..<16 { kv.pass(30_000) }
        #expect(try kv.size() == .integer(0))
        #expect(kv.store.statistics.allocatedBytes < most / 10)
        kv.store._checkInvariants()
    }
}
