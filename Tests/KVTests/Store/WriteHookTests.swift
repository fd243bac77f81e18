// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

/// Keeps a copy of every key's state from the hook's calls alone, as an index would.
private final class KeyMirror: WriteObserver {
    private var states: [UInt8: [[UInt8]: UInt64]] = [:]
    private var openCalls = 0
    private(set) var causes: Set<String> = []

    init(of bench: StoreBench) {
        states = Self.states(in: bench)
        bench.store.databases.first.hook.add(self)
    }

    func matches(_ bench: StoreBench) -> Bool {
        openCalls == 0 && states.filter { !$0.value.isEmpty } == Self.states(in: bench)
    }

    func willChange(_ key: ByteView, from entry: Entry?, in database: UInt8, _ cause: WriteCause)
        -> Bool
    {
        #expect(openCalls == 0 && states[database]?[key.bytes] == entry.map(Self.state))
        // The old elements are still there.
        #expect(entry?.isDigestRight ?? true)
        causes.insert(String("\(cause)".prefix { $0 != "(" }))
        openCalls += 1
        return true
    }

    func didChange(_ key: ByteView, to entry: Entry?, in database: UInt8, _: WriteCause) {
        states[database, default: [:]][key.bytes] = entry.map(Self.state)
        openCalls -= 1
    }

    func willReplaceKeys(of keyspace: borrowing Keyspace) {
        let found = Self.states(in: keyspace)
        #expect(states[keyspace.number] ?? [:] == found)
        openCalls += 1
    }

    func didReplaceKeys(of keyspace: borrowing Keyspace) {
        states[keyspace.number] = Self.states(in: keyspace)
        openCalls -= 1
    }

    private static func state(of entry: Entry) -> UInt64 { entry.stateDigest(KeyHash(entry.key)) }

    private static func states(in keyspace: borrowing Keyspace) -> [[UInt8]: UInt64] {
        var states: [[UInt8]: UInt64] = [:]
        keyspace.visitEntries(from: KeyPlace(rawValue: 0)) { _, entry in
            states[entry.key.bytes] = state(of: entry)
            return true
        }
        return states
    }

    private static func states(in bench: StoreBench) -> [UInt8: [[UInt8]: UInt64]] {
        var all: [UInt8: [[UInt8]: UInt64]] = [:]
        for number in bench.store.databases.visible {
            all[number] = bench.store.databases.read(number) { states(in: $0) }
        }
        return all.filter { !$0.value.isEmpty }
    }
}

@Suite struct `The write hook` {
    @Test(arguments: CommandScenarios.groups)
    func `sees every key before and after a command changes it`(group: String) throws {
        let scene = try ScenarioBench(ScenarioBench.Size(count: 12, padding: 200), stepsAtOnce: 3)
        let mirror = KeyMirror(of: scene.bench)
        for (line, id) in CommandScenarios.inGroup(group) where id.kind == .write {
            let words = try scene.prepare(line, in: 1)
            _ = scene.bench.apply(try KVCommand(words, database: 1), steps: 3)
            try #require(mirror.matches(scene.bench), "\(line)")
        }
    }

    @Test(arguments: [
        (["SET k v PX 5"], "expiry"),
        (["HSET k a 1 b 2", "HPEXPIRE k 5 FIELDS 1 a"], "fieldExpiry"),
        (["HSET k a 1", "HPEXPIRE k 5 FIELDS 1 a"], "fieldExpiry"),
        (["SET k v", "KV.EVICT ANY 0 k 1"], "eviction"),
    ])
    func `sees changes that no client has asked for, with their cause`(
        lines: [String], cause: String
    ) throws {
        let kv = StoreBench()
        let mirror = KeyMirror(of: kv)
        for line in lines { try kv.run(line) }
        kv.pass(10)
        #expect(mirror.matches(kv) && mirror.causes == ["command", cause])
    }

    @Test func `sees keys leave and arrive with their slots, but not while they are staged`() throws
    {
        let (source, target) = (try GroupBench.owningAll(1), try GroupBench.dataGroup(2))
        for line in ["SET a 1", "RPUSH b 1 2"] { try source.run(line) }
        let (left, arrived) = (KeyMirror(of: source.leader), KeyMirror(of: target.leader))
        let move = try MoveBench(from: source, to: target)
        try move.finishPass()
        #expect(target.stagedCount == 2 && arrived.causes.isEmpty)
        try move.freeze()
        try target.require(KVCommand(MoveStep.own(id: move.id, try move.release())))
        #expect(left.matches(source.leader) && left.causes == ["slotDeparture"])
        #expect(arrived.matches(target.leader) && arrived.causes == ["slotArrival"])
    }

    @Test(arguments: ["LMOVE a b LEFT LEFT", "LREM a 0 x", "LREM s 0 x", "MOVE a 1"])
    func `is idle again after a watched command, even one that fails`(line: String) throws {
        let kv = StoreBench()
        kv.store.news.isWatched = true
        for line in ["RPUSH a x y", "SET s 1", line] { try kv.run(line) }
        let isListening = kv.store.databases.first.hook.isListening
        #expect(!isListening)
    }
}
