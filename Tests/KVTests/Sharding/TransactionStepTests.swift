// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

/// In these tests, each follower is restored from its snapshot after every entry.
@Suite struct `Steps of transactions across groups` {
    let bench: TransactionBench
    let transfer: KVCommand
    let done = KVReply.array([.integer(-1), .integer(1)])

    init() throws { (bench, transfer) = (try TransactionBench(), try .multi("DECR a", "INCR b")) }

    @Test func `a lock turns away only the commands for its keys`() throws {
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        #expect(try bench.one("SET b 7") == .locked)
        #expect(try bench.one("SET {b}other 7") == .ok)
        #expect(try bench["b"].run("FLUSHALL") == .locked)
        #expect(
            try bench["b"].run(.script("return redis.call('GET', 'b')", keys: "{b}other"))
                == .locked)
        #expect(try bench.run(.line("MSET c 1 b 1")) == .locked)
        #expect(try bench.run(.line("MSET b 1 c 1")) == .locked)
        try attempt.decide()
        let route = bench["b"].route("b".slot)
        #expect(
            bench["b"].leader.store.obstacle(to: route) { CommandKeys(names: ["b".bytes], in: 0) }
                == .locked)
        #expect(try attempt.complete() == done)
        #expect(try bench.one("GET b") == .text("1"))
        #expect(!bench.hasOpenTransactions)
    }

    @Test func `a connection's later commands are turned away with the first`() throws {
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        func set(_ key: String, chain: UInt64) throws -> KVReply {
            try bench[key].apply(
                KVCommand("SET", key, "1").routed(bench[key].route(key.slot), chain: chain))
        }
        #expect(try set("b", chain: 5) == .locked)
        try attempt.abort(1)
        #expect(try set("{b}next", chain: 5) == .redirect)
        #expect(try set("{b}next", chain: 7) == .ok)
    }

    @Test func `a prepare after its abort takes no lock`() throws {
        var attempt = try bench.attempt(transfer)
        try attempt.abort(1)
        #expect(try attempt.prepare() == StepOutcome.outdated(floor: 0).reply)
        #expect(!bench.hasOpenTransactions)
    }

    @Test func `a forgotten transaction stays refused`() {
        var ended = EndedTransactions()
        for time in UInt64(1)...5000 {
            ended.add(TransactionID(time: time, nonce: 0), reply: .wire(KVReply.ok))
        }
        #expect(ended.reply(of: TransactionID(time: 9, nonce: 0), in: 0) == nil)
        #expect(ended.mayContain(TransactionID(time: 9, nonce: 0)))
        #expect(!ended.mayContain(TransactionID(time: 4999, nonce: 1)))
    }

    @Test func `the first of decide and abort wins in the home`() throws {
        var late = try bench.attempt(transfer)
        try late.prepare()
        #expect(try late.abort(0) == StepOutcome.aborted.reply)
        #expect(try late.decide() == StepOutcome.outdated(floor: 0).reply)
        try late.abort(1)
        var early = try bench.attempt(transfer)
        try early.prepare()
        try early.decide()
        #expect(try early.abort(0) == StepOutcome.alreadyDecided.reply)
        #expect(try early.complete() == done)
    }

    @Test func `only the group of a slot answers for its transactions`() throws {
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        try attempt.decide()
        #expect(
            try bench["c"].apply(KVCommand(TransactionStep.abort(attempt.id, slot: "a".slot)))
                == .redirect)
        #expect(
            try bench["c"].apply(KVCommand(TransactionStep.commit(attempt.commits[0]))) == .redirect
        )
    }

    @Test func `repeated steps of a transaction have no effect`() throws {
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        try attempt.decide()
        try attempt.commit()
        for _ in 0..<2 {
            #expect(try attempt.prepare() != nil)
            try attempt.decide()
            #expect(try attempt.complete() == done)
        }
        #expect(try bench.run(.line("MGET a b")) == .array([.text("-1"), .text("1")]))
    }

    @Test(arguments: [RetryIdentity.named("t"), .stamp(1)])
    func `a retry during recovery waits, and then gets the first reply`(identity: RetryIdentity)
        throws
    {
        var attempt = try bench.attempt(transfer, as: identity)
        try attempt.prepare()
        try attempt.decide()
        try attempt.commit()
        #expect(try bench.run(transfer, as: identity) == .locked)
        try attempt.complete()
        #expect(try bench.run(transfer, as: identity) == done)
        // With all keys in one group, the retry is a plain command.
        try MoveBench("a".slots, from: bench["a"], to: bench["b"]).finish()
        #expect(
            try bench["b"].apply(transfer.routed(bench["b"].route("a".slot).spanning, as: identity))
                == done)
        #expect(try bench.one("GET b") == .text("1"))
    }

    @Test(arguments: ["a", "b", "c"])
    func `a changed watched key in any group stops the transaction`(key: String) throws {
        try bench.one("SET \(key) 0")
        #expect(try bench.run(.multi("DECR a", "INCR b", watching: [(key, UInt64(0))])) == .unmet)
        #expect(
            try bench.run(
                .multi("DECR a", "INCR b", watching: [(key, bench[key].revision(of: key))])) == done
        )
    }

    @Test func `a pop fails if an earlier key has been filled since its survey`() throws {
        let pop = try KVCommand.line("BLPOP a c b 0")
        try bench.one("RPUSH b low")
        var hints = TransactionPlan.Hints()
        hints.survey = try bench.survey(#require(KeyChoice(pop)))
        try bench.one("RPUSH c high")
        var attempt = try bench.attempt(pop, hints)
        #expect(try attempt.prepare() == StepOutcome.conditionFailed.reply)
        #expect(try bench.run(pop) == .array([.text("c"), .text("high")]))
    }

    @Test(arguments: [true, false])
    func `a locked key expires only after its transaction`(commits: Bool) throws {
        for line in ["SET b 1 PX 50", "SET {b}free 1 PX 60", "HSETEX {b}h PX 50 FIELDS 1 f 1"] {
            try bench.one(line)
        }
        var attempt = try bench.attempt(.multi("DECR a", "PERSIST b", "HPERSIST {b}h FIELDS 1 f"))
        try attempt.prepare()
        bench.now += 100
        try bench.one("GET {b}other")
        #expect(bench["b"].contents().count == 2)
        #expect(bench["b"].leader.store.nextDeadline == nil)
        if commits {
            try attempt.decide()
            #expect(
                try attempt.complete()
                    == .array([.integer(-1), .integer(1), .array([.integer(1)])]))
        } else {
            try attempt.abort(1)
        }
        #expect(try bench.one("EXISTS b {b}h") == .integer(commits ? 2 : 0))
        bench.check()
    }

    @Test func `a locked key is not evicted`() throws {
        try bench.one("SET b 0")
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        let eviction = "KV.EVICT ANY 0 b \(bench["b"].revision(of: "b"))"
        #expect(try bench["b"].run(eviction) == .integer(0))
        try attempt.abort(1)
        #expect(try bench["b"].run(eviction) == .integer(1))
    }

    @Test(arguments: ["a", "b"])
    func `a slot freezes only after its locks and decisions have ended`(key: String) throws {
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        try attempt.decide()
        let move = try MoveBench(key.slots, from: bench[key], to: bench["c"])
        #expect(try bench[key].step(.freeze(id: 3)) == .error(.slotsHaveTransactions))
        #expect(try bench.run(.line("MSET c 1 {\(key)}new 1")) == .redirect)
        try attempt.complete()
        try move.finish()
        #expect(try bench["c"].run("GET \(key)") == .text(key == "a" ? "-1" : "1"))
    }

    @Test(arguments: ["a", "c"])
    func `a repeated commit follows its slot into another group of the transaction`(target: String)
        throws
    {
        let command = try KVCommand.multi(
            "SET a 5", "COPY a b", "COPY a c", "INCRBY {b}n 2", "INCRBY {c}n 3")
        var attempt = try bench.attempt(command, as: .named("t"))
        try attempt.prepare()
        try attempt.decide()
        try bench["b"].apply(KVCommand(TransactionStep.commit(attempt.commits[0])))
        // A new group can get slots before its machine version has been raised.
        let replicas = [bench[target].leader, bench[target].follower]
        bench[target].disturbance = .none
        for replica in replicas { replica.version = StoreFeature.sharding.version }
        try MoveBench("b".slots, from: bench["b"], to: bench[target]).finish()
        for replica in replicas { replica.version = KVStore.machineVersions.upperBound }
        bench.owners.assign("b".slots, to: bench.owners[target.slot].group, epoch: 3)
        try bench.one("SET b 6")
        #expect(try attempt.complete() == .array([.ok] + [1, 1, 2, 3].map(KVReply.integer)))
        #expect(try bench.run(.line("MGET b c")) == .array([.text("6"), .text("5")]))
    }

    @Test func `a command for several slots needs all of them in the group`() throws {
        let route = bench["b"].route("b".slot).spanning
        #expect(try bench["b"].apply(KVCommand.line("MSET b 1 f 1").routed(route)) == .ok)
        try MoveBench("f".slots, from: bench["b"], to: bench["c"]).freeze()
        #expect(try bench["b"].apply(KVCommand.line("MSET b 2 f 2").routed(route)) == .redirect)
        #expect(try bench.run(.line("MSET a 2 b 2 f 2")) == .redirect)
    }

    @Test(arguments: ["DEL b", "FLUSHALL"])
    func `the stamp of a missing key changes when it is created and removed`(removal: String) throws
    {
        let stamp = CrossGroupCommands.stamp(of: ["b".bytes])
        let before = bench["b"].leader.store.answer(stamp)
        try bench.one("SET {b}other 1")
        #expect(bench["b"].leader.store.answer(stamp) == before)
        try bench.one("SET b 1")
        try bench["b"].run(removal)
        #expect(bench["b"].leader.store.answer(stamp) != before)
    }

    @Test func `a skipped commit unlocks its keys and reports the loss`() throws {
        var attempt = try bench.attempt(transfer)
        try attempt.prepare()
        try attempt.decide()
        let context = ApplyContext(
            index: LogIndex(bench["b"].leader.index), term: Term(1),
            now: ClusterTime(milliseconds: bench.now))
        for replica in [bench["b"].leader, bench["b"].follower] {
            _ = replica.store.skip(KVCommand(TransactionStep.commit(attempt.commits[0])), context)
        }
        #expect(try attempt.complete().text?.contains("was skipped") == true)
        #expect(try bench.one("GET b") == .null)
    }

    @Test func `damaged steps are refused without a trap`() throws {
        try bench.one("RPUSH b x")
        var attempt = try bench.attempt(
            .multi("LMOVE a b LEFT LEFT", "RPUSH b y", "INCR c"), as: .named("t"))
        try attempt.prepare()
        try attempt.decide()
        let steps = [
            attempt.plan.prepare(1, attempt.id, waits: true), .commit(attempt.commits[0]),
            try attempt.plan.decide(
                TransactionID(time: 9, nonce: 9), waits: true, attempt.participants, as: .none),
        ]
        let store = bench["b"].leader
        for bytes in steps.map([UInt8].wire) {
            for index in bytes.indices {
                #expect(
                    store.apply(KVCommand(own: "kv.transaction", Array(bytes[..<index])))
                        == .error(.syntax))
                var damaged = bytes
                damaged[index] ^= 0x81
                _ = store.apply(KVCommand(own: "kv.transaction", damaged))
            }
        }
        #expect(try StoreBench(restoring: store.captured).stateHash == store.stateHash)
    }
}
