// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

private let readTime: String = "local t = redis.call('TIME') return t[1] * 1000000 + t[2]"

extension StoreBench {
    /// Applies commands as one log entry.
    fileprivate func applyEntry(_ commands: [KVCommand]) -> [KVReply] {
        index += 1
        return zip(UInt32(0)..., commands).map { offset, command in
            store.apply(
                command,
                ApplyContext(
                    position: CommandPosition(index: LogIndex(index), offset: offset),
                    term: Term(1), now: ClusterTime(milliseconds: now), version: version))
        }
    }

    fileprivate func scriptTime() throws -> KVReply { apply(try .script(readTime, keys: "k")) }
}

private func integers(_ range: ClosedRange<Int64>) -> [KVReply] { range.map { .integer($0) } }

private func distinctCount(_ replies: [KVReply]) -> Int {
    Set(replies.map { [UInt8].wire($0) }).count
}

/// The time is 1,000 s.
@Suite struct `The time that scripts read` {
    private let kv: StoreBench = StoreBench()

    @Test func `increases within an entry and a transaction, and stands still in a script`() throws
    {
        let script: KVCommand = try .script(readTime, keys: "k")
        let readOnly: KVCommand = try KVCommand(["EVAL_RO", readTime, "0"].map(\.bytes))
        let twice: KVCommand = try .script(
            "local function read() \(readTime) end return {read(), read()}", keys: "k")
        let replies: [KVReply] = kv.applyEntry([
            script, readOnly, KVCommand(atomically: [script, script]), twice,
        ])
        #expect(
            replies[...1] + replies[2].elements + replies[3].elements
                == integers(1_000_000_000...1_000_000_004) + [.integer(1_000_000_004)])
        kv.pass(1)
        #expect(try kv.scriptTime() == .integer(1_000_001_000))
    }

    @Test func `stays ahead until the log has caught up, also in a restored store`() throws {
        #expect(kv.apply(ScriptClock.command(after: 1_000_001_499)) == .ok)
        let restored: StoreBench = try StoreBench(restoring: kv.captured)
        for bench in [kv, restored] {
            bench.pass(1)
            #expect(try bench.scriptTime() == .integer(1_000_001_500))
            bench.pass(1)
            #expect(try bench.scriptTime() == .integer(1_000_002_000))
        }
    }

    @Test(.slow) func `does not pass the expiry time of a key that the script sees`() throws {
        let text: String = """
            redis.call('SET', 'k', 1, 'PX', 1)
            for i = 1, 1100 do redis.call('TIME') end
            local t = redis.call('TIME')
            return redis.call('PEXPIRETIME', 'k') * 1000 - (t[1] * 1000000 + t[2])
            """
        #expect(kv.apply(try .script(text, keys: "k")) == .integer(1000))
    }

    @Test(.slow) func `takes the time for expiry along when an entry has very many scripts`() throws
    {
        try kv.run("SET k 1 PX 1")
        try kv.run("SET later 1 PX 2")
        let block: KVCommand = KVCommand(
            atomically: Array(repeating: try .script(readTime, keys: "k"), count: 700))
        let replies: [KVReply] = kv.applyEntry(
            [block, block, block, try .line("EXISTS k"), try .line("PTTL later")])
        #expect(replies[2].elements.last == .integer(1_000_002_099))
        #expect(replies[3...] == [.integer(0), .integer(1)])
    }

    @Test func `shortens no TTL when it is ahead because of another clock`() throws {
        try kv.run("SET k 1 PX 100")
        #expect(kv.apply(ScriptClock.command(after: 1_000_500_000)) == .ok)
        _ = kv.apply(KVCommand(atomically: [try .script(readTime, keys: "k")]))
        #expect(try kv.run("PTTL k") == .integer(100))
    }

    @Test func `is part of the state hash`() throws {
        let other: StoreBench = StoreBench()
        let script: KVCommand = try .script(readTime, keys: "k")
        _ = kv.applyEntry([script])
        _ = other.applyEntry([script, script])
        #expect(kv.stateHash != other.stateHash)
    }

    @Test(
        arguments: [
            (lead: 1000, expected: 1_000_000_001), (lead: 60_000, expected: 940_000_001),
            (lead: -60_000, expected: 1_060_000_000),
        ] as [(Int64, Int64)])
    func `follows a correction of the clock, and never goes back for steering`(
        lead: Int64, expected: Int64
    ) throws {
        _ = try kv.scriptTime()
        #expect(kv.apply(ClockSetting(lead: lead).command) == .ok)
        #expect(try StoreBench(restoring: kv.captured).scriptTime() == .integer(expected))
    }

    @Test func `is later than a member's reading, unless that is seconds ahead`() throws {
        #expect(kv.apply(ScriptClock.command(after: 1_000_000_700)) == .ok)
        #expect(kv.apply(ScriptClock.command(after: .max)) == .ok)
        #expect(try kv.scriptTime() == .integer(1_000_000_701))
    }

    @Test func `is that of the entry before machine version 17`() throws {
        kv.version = MachineVersion(16)
        #expect(try kv.scriptTime() == .integer(1_000_000_000))
        #expect(try kv.scriptTime() == .integer(1_000_000_000))
        #expect(kv.store.latestScriptTime == 0)
    }
}

@Suite struct `The time that scripts read across groups` {
    /// The second script depends on the reply to a call of the first, so it needs a further round.
    @Test func `is the same in all rounds, and no other script gets it`() throws {
        let bench: TransactionBench = try TransactionBench()
        try bench.one("SADD {b}s " + (0..<200).map { "m\($0)" }.joined(separator: " "))
        let read: String =
            "local t = redis.call('TIME') local time = t[1] .. string.format('%06d', t[2])"
        let texts: [String] = [
            "\(read) redis.call('SET', KEYS[1], redis.call('SADD', KEYS[2], time, 'm1')) return time",
            """
            if redis.call('GET', KEYS[1]) ~= '1' then return end
            \(read) return {time, redis.call('SADD', KEYS[2], time)}
            """,
        ]
        var attempt: TransactionBench.Attempt = try bench.attempt(
            KVCommand(atomically: try texts.map { try .script($0, keys: "a {b}s") }))
        var reply: KVReply = try attempt.prepare() ?? attempt.decide()
        var others: [Int64] = []
        while attempt.beginRound(after: reply), others.count < 8 {
            _ = try bench["a"].run(.script(readTime, keys: "d"))
            others.append(bench["a"].leader.store.latestScriptTime)
            reply = try attempt.prepare() ?? attempt.decide()
        }
        let replies: [KVReply] = try attempt.complete().elements
        let times: [KVReply] = [replies[0], replies[1].elements[0]]
        try #require(others.count == 2)
        #expect(times == [.text("\(others[0] - 1)"), .text("\(others[0] + 1)")])
        #expect(others[1] == others[0] + 2)
        #expect(try bench.one("SCARD {b}s") == .integer(202))
        bench.check()
    }

    @Test func `increases for a key, whichever group runs the script`() throws {
        let bench: TransactionBench = try TransactionBench()
        let times: [KVReply] = try ["a b", "b", "c b", "b", "a b"].map { keys in
            let script: KVCommand = try .script(readTime, keys: keys)
            return keys == "b" ? try bench["b"].run(script) : try bench.run(script)
        }
        #expect(times == integers(2_000_000_000...2_000_000_004))
        bench.check()
    }

    @Test(arguments: [0, 1] as [UInt8])
    func `increases for a key whose slot or database moves`(database: UInt8) throws {
        let (source, target): (GroupBench, GroupBench) = try (.directory(), .dataGroup(1))
        (source.disturbance, target.disturbance) = (.restore, .restore)
        let slot: UInt16 = DatabaseKey("k".bytes, in: database).slot
        let script: KVCommand = try KVCommand.script(readTime, keys: "k").withCall(at: 0) {
            KVCommand($0.moved(to: database))
        }
        let move: MoveBench = try MoveBench(slot...slot, from: source, to: target)
        try source.require(ScriptClock.command(after: (source.leader.now + 500) * 1000))
        _ = try source.run(script)
        let last: Int64 = source.leader.store.latestScriptTime
        try move.finish()
        #expect(try target.run(script) == .integer(last + 1))
    }
}

@Suite struct `The limit on messages` {
    private let kv: StoreBench = StoreBench()

    private func publishing(mebibytes count: Int) throws -> KVCommand {
        let text: String = "for i = 1, \(count) do redis.call('PUBLISH', '', ARGV[1]) end return 1"
        return try KVCommand(
            ["EVAL".bytes, text.bytes, "0".bytes, [UInt8](repeating: 0, count: 1 << 20)])
    }

    @Test(.slow) func `applies to each command, whose messages do not pile up`() throws {
        var delivered: [Int] = []
        kv.store.news.deliverEarly = { messages, _ in delivered.append(messages.count) }
        let replies: [KVReply] = kv.applyEntry(try [40, 40, 65, 64].map(publishing))
        #expect(replies.map(\.isError) == [false, false, true, false])
        #expect(delivered + [kv.store.news.takeMessages().count] == [40, 40, 64])
    }

    @Test(.slow) func `applies to the whole entry before machine version 17`() throws {
        kv.version = MachineVersion(16)
        #expect(kv.applyEntry(try [40, 40].map(publishing)).map(\.isError) == [false, true])
    }
}

@Suite struct `Random draws` {
    private static let members: [String] = (0..<300).map { "m\($0)" }
    private let kv: StoreBench = StoreBench()

    init() throws {
        let pairs: String = Self.members.map { "1 \($0)" }.joined(separator: " ")
        try kv.run("SADD s " + Self.members.joined(separator: " "))
        try kv.run("ZADD z " + pairs)
        try kv.run("HSET h " + pairs.dropFirst(2) + " 1")
        try kv.run("MSET " + pairs.dropFirst(2) + " 1")
    }

    @Test(arguments: [
        "SRANDMEMBER s", "SRANDMEMBER s 2", "ZRANDMEMBER z", "HRANDFIELD h", "RANDOMKEY",
        "EVAL return(redis.call('SRANDMEMBER','s')) 0", "EVAL_RO return(math.random(300)) 0",
    ])
    func `differ within an entry and within a transaction, and are alike on all members`(
        line: String
    ) throws {
        let commands: [KVCommand] = Array(repeating: try .line(line), count: 20)
        let other: StoreBench = try StoreBench(restoring: kv.captured)
        other.index = kv.index
        let entry: [KVCommand] = commands + [KVCommand(atomically: commands)]
        let replies: [KVReply] = kv.applyEntry(entry)
        #expect(distinctCount(replies.dropLast()) > 15)
        #expect(distinctCount(replies[20].elements) > 15)
        #expect(other.applyEntry(entry) == replies)
    }

    @Test func `differ for a pop from a set that was filled again`() throws {
        let block: KVCommand = try .multi("COPY s t REPLACE", "SPOP t")
        #expect(distinctCount(kv.applyEntry(Array(repeating: block, count: 20))) > 15)
    }

    @Test func `are equal within an entry before machine version 17`() throws {
        kv.version = MachineVersion(16)
        #expect(
            distinctCount(kv.applyEntry(Array(repeating: try .line("SRANDMEMBER s"), count: 20)))
                == 1)
    }

    @Test func `outside the log differ between members`() throws {
        let draws: [KVReply] = try (UInt64(1)...3).map { member in
            let copy: StoreBench = try StoreBench(restoring: kv.captured)
            copy.store.saltReads(member: member, startedAt: 5)
            return copy.store.answer(try .line("SRANDMEMBER s 5"))
        }
        #expect(distinctCount(draws) == 3)
    }

    @Test func `differ between long reads that run on frozen keys`() throws {
        let read: KVCommand = try .line("SRANDMEMBER s -3000")
        let arguments: [UInt8] = read.withCall(at: 0) { $0.arguments.bytes }
        let draws: [KVReply] = try (1...3).map { _ in
            _ = kv.store.answer(read)
            let found: FrozenKeys? = FrozenKeys(
                for: read.id, arguments, isInParts: false, in: kv.store)
            let reply: KVReply? = found?.read(beside: kv.store) { $0.answer(read) }
            return try #require(reply)
        }
        #expect(distinctCount(draws) == 3)
    }

    /// A trial can find a limit only if it draws what the commit will draw.
    @Test func `of a participant do not depend on where its steps are in the log`() throws {
        let replies: [KVReply] = try [0, 3].map { writes in
            let bench: TransactionBench = try TransactionBench(.none)
            try bench.one("SADD {b}s " + Self.members.joined(separator: " "))
            for _ in 0..<writes { try bench.one("INCR {b}n") }
            return try bench.run(
                .multi("SET a 1", "SPOP {b}s 3", "SRANDMEMBER {b}s 3", "SRANDMEMBER {b}s 3"))
        }
        #expect(replies[0] == replies[1])
        #expect(distinctCount(replies[0].elements) == 4)
    }
}
