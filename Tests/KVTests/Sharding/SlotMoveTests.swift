// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftNumerics
import Testing

@testable import KVStateMachine

@Suite struct `Moving slots between two stores` {
    let source: GroupBench
    let target: GroupBench

    init() throws {
        source = try .owningAll(1, secret: 77)
        target = try .dataGroup(2, secret: 77)
    }

    /// A small and a large value of every type, with TTLs, field TTLs and consumer groups.
    private func furnish() throws {
        for words in CommandFuzzer.furnishing.dropLast() { try source.run(KVCommand(words)) }
        try source.run("HPEXPIRE hash1 900000 FIELDS 2 1 2")
        try source.run("PEXPIRE list1 900000")
        try source.run("SET long", (0..<5000).map { UInt8($0 % 251) })
        try source.run("SET empty", [])
        // The short TTL of a field in `hash0` ends before the move.
        source.leader.now += 1000
        target.leader.now = source.leader.now
    }

    @Test(arguments: quickSample(GroupBench.Disturbance.allCases))
    func `every type arrives with its TTLs and revision, whatever snapshots are taken`(
        disturbance: GroupBench.Disturbance
    ) throws {
        try furnish()
        let questions: [String] = [
            "GET long", "PEXPIRETIME list1", "HPEXPIRETIME hash1 FIELDS 2 1 0", "HGETALL hash1",
            "XPENDING stream1 a", "XRANGE stream1 - +", "ZRANGE sorted-set1 0 -1 WITHSCORES",
            "SMEMBERS set1", "LRANGE list1 0 -1", "PFCOUNT string1", "DBSIZE",
        ]
        let answers: [KVReply] = try questions.map { try source.run($0) }
        let before: [[UInt8]: [UInt8]] = source.contents()
        (source.disturbance, target.disturbance) = (disturbance, disturbance)
        let move: MoveBench = try MoveBench(from: source, to: target)
        try move.finishPass { try source.run("EXISTS long") }
        #expect(target.contents().isEmpty && target.stagedCount == before.count)
        try move.finish()
        #expect(target.contents() == before)
        #expect(source.contents().isEmpty && target.stagedCount == 0)
        #expect(try questions.map { try target.run($0) } == answers)
        // Lets the snapshots that saw the handover finish.
        let captures: Int = source.completedCaptures + target.completedCaptures
        for _ in 0..<40 { for group in [source, target] { try group.run("SCRIPT EXISTS a") } }
        if disturbance == .capture {
            #expect(source.completedCaptures + target.completedCaptures > captures + 1)
        }
        source.check()
        target.check()
    }

    @Test(.slow, arguments: GroupBench.Disturbance.allCases)
    func `random writes between the chunks all arrive`(disturbance: GroupBench.Disturbance) throws {
        for seed in FuzzingRounds(2) {
            let (source, target): (GroupBench, GroupBench) = (
                try .owningAll(1, secret: seed), try .dataGroup(2, secret: seed)
            )
            var fuzzer: CommandFuzzer = CommandFuzzer(seed: seed)
            for words in CommandFuzzer.furnishing.dropLast() { try source.run(KVCommand(words)) }
            (source.disturbance, target.disturbance) = (disturbance, disturbance)
            let slots: SlotRange = 2000...14_000
            let move: MoveBench = try MoveBench(slots, from: source, to: target)
            move.chunkBytes = 2500
            for _ in 0..<3 {
                try move.finishPass {
                    for _ in 0..<4 {
                        let words = fuzzer.words { $0.kind == .write && $0.group != .scripting }
                        if let command = try? KVCommand(words) { try source.run(command) }
                    }
                }
                move.export.beginPass(isFinal: false)
            }
            try move.finishPass()
            try source.require(KVCommand(MoveStep.freeze(id: move.id)))
            move.export.beginPass(isFinal: true)
            let (moving, others) = (source.contents(of: slots), source.contents(of: 0...1999))
            try move.finishPass()
            let count: Int = move.chunks.count
            try target.require(
                KVCommand(MoveStep.verify(id: move.id, chunks: count, digest: move.export.digest)))
            try target.require(KVCommand(MoveStep.own(id: move.id, try move.release())))
            #expect(target.contents() == moving, "seed \(seed)")
            #expect(source.contents(of: slots).isEmpty, "seed \(seed)")
            #expect(Set(source.contents(of: 0...1999).keys) == Set(others.keys), "seed \(seed)")
            source.check()
            target.check()
        }
    }

    @Test(.slow) func `a later pass sends only what was changed, added or deleted`() throws {
        for number in 0..<100 { try source.run("SET k\(number) \(number)") }
        let move: MoveBench = try MoveBench(from: source, to: target)
        try move.finishPass()
        move.export.beginPass(isFinal: false)
        try move.finishPass()
        #expect(move.export.passBytes == 0)
        for line in ["DEL k1", "INCR k2", "SET new 1", "PEXPIRE k3 90000", "PEXPIRE k4 1"] {
            try source.run(line)
        }
        try source.run("EXISTS k4")
        let expected: [[UInt8]: [UInt8]] = source.contents()
        try move.finish()
        #expect(move.export.passBytes < 250 && expected.count == 99)
        #expect(target.contents() == expected)
    }

    @Test(.slow, arguments: ["DEL big", "FLUSHALL", "LSET big 0 x", "RPOP big 150"])
    func `a long value may change while it is being sent`(change: String) throws {
        try source.run(
            "RPUSH big " + (0..<200).map { "element-number-\($0)" }.joined(separator: " "))
        let move: MoveBench = try MoveBench(from: source, to: target)
        move.chunkBytes = 300
        try move.finishPass { if move.chunks.count == 2 { try source.run(change) } }
        let expected: [[UInt8]: [UInt8]] = source.contents()
        try move.finish()
        #expect(move.chunks.count > 10 && target.contents() == expected)
        source.check()
    }

    @Test func `a slot is served by one group at most, and only in its current epoch`() throws {
        let write: KVCommand = try KVCommand("INCR", "a")
        let (old, new): (SlotRoute, SlotRoute) = (
            source.route("a".slot), SlotRoute(slot: "a".slot, epoch: 3)
        )
        func replies() throws -> [KVReply] {
            try [source, target].flatMap { group in
                try [old, new].map { try group.apply(write.routed($0)) }
            }
        }
        let none: [KVReply] = [.redirect, .redirect, .redirect, .redirect]
        let move: MoveBench = try MoveBench("a".slots, from: source, to: target)
        #expect(try replies() == [.integer(1), .redirect, .redirect, .redirect])
        try move.freeze()
        #expect(try replies() == none)
        let servesReads: Bool = source.leader.store.serves(old)
        #expect(!servesReads)
        #expect(try source.run("INCR b") == .integer(1))
        #expect(try source.run("FLUSHALL") == .redirect)
        let handover: Handover = try move.release()
        #expect(try replies() == none)
        try target.require(KVCommand(MoveStep.own(id: 3, handover)))
        #expect(try replies() == [.redirect, .redirect, .redirect, .integer(2)])
        #expect(try source.apply(write) == .error(.notRouted))
    }

    @Test func `an abort after the freeze keeps the keys, under a new epoch`() throws {
        try source.run("SET a 1")
        let old: SlotRoute = source.route("a".slot)
        try MoveBench("a".slots, from: source, to: target).freeze()
        #expect(try source.step(.abort(id: 3)) == .ok)
        #expect(try source.step(.release(id: 3)) == .outdated)
        #expect(try source.apply(KVCommand("GET", "a").routed(old)) == .redirect)
        #expect(source.route("a".slot).epoch == 3)
        #expect(try source.run("GET a") == .text("1"))
        #expect(try target.step(.discard(id: 3)) == .ok)
        #expect(target.stagedCount == 0)
    }

    @Test(.slow) func `a new move replaces the keys that an aborted one has staged`() throws {
        try source.run("MSET {a}1 x {a}2 x")
        let aborted: MoveBench = try MoveBench(from: source, to: target)
        try aborted.finishPass()
        #expect(try source.step(.abort(id: 3)) == .ok)
        try source.run("DEL {a}1")
        let move: MoveBench = try MoveBench(from: source, to: target, id: 4)
        try move.finishPass()
        #expect(try target.step(.copy(id: 3, chunk: 0), aborted.chunks[0]) == .outdated)
        #expect(try target.step(.discard(id: 3)) == .outdated)
        try move.finish()
        #expect(Array(target.contents().keys) == ["{a}2".bytes])
    }

    @Test func `a step that is early, late or repeated changes nothing`() throws {
        try source.run("SET a 1")
        let move: MoveBench = try MoveBench("a".slots, from: source, to: target)
        func refuses(_ group: GroupBench, _ steps: MoveStep...) throws {
            for step in steps {
                let before: GroupSlots? = group.slots
                #expect(try group.step(step) == .outdated, "\(step)")
                #expect(group.slots == before, "\(step)")
            }
        }
        let early: Handover = Handover(
            source: 1, slots: move.slots, time: 0, revision: 0, logIndex: 1)
        try refuses(source, .begin(id: 3, move.slots), .begin(id: 4, 0...1), .release(id: 3))
        try refuses(source, .freeze(id: 2), .abort(id: 4))
        try refuses(target, .copy(id: 3, chunk: 1), .own(id: 3, early), .begin(id: 4, move.slots))
        try move.finishPass()
        try refuses(target, .copy(id: 3, chunk: 0), .copy(id: 3, chunk: 9), .own(id: 3, early))
        #expect(try target.step(.verify(id: 3, chunks: move.chunks.count, digest: 1)).text != nil)
        try move.freeze()
        try refuses(source, .freeze(id: 3))
        try refuses(target, .copy(id: 3, chunk: move.chunks.count))
        let handover: Handover = try move.release()
        try refuses(source, .release(id: 3), .abort(id: 3), .begin(id: 3, 0...1))
        try target.require(KVCommand(MoveStep.own(id: 3, handover)))
        try target.run("INCR a")
        try refuses(target, .copy(id: 3, chunk: 0), .discard(id: 3))
        // The source's next leader cannot know whether the first has got a reply.
        try target.require(KVCommand(MoveStep.own(id: 3, handover)))
        try target.require(KVCommand(MoveStep.initialize(group: 9, secret: 1)))
        #expect(try target.run("GET a") == .text("2"))

        try MoveBench("a".slots, from: target, to: source, id: 4).finish()
        try target.require(KVCommand(MoveStep.own(id: 3, handover)))
        #expect(try target.run("GET a") == .redirect)
        #expect(try source.run("GET a") == .text("2"))
    }

    @Test func `an abort that overtakes its begin prevents the move`() throws {
        #expect(try source.step(.abort(id: 3)) == .ok)
        #expect(try source.step(.begin(id: 3, 0...1)) == .outdated)
        #expect(try source.step(.begin(id: 4, 0...1)) == .ok)
    }

    @Test func `keys keep their revisions, and later ones are higher`() throws {
        source.leader.index += 5_000_000_000
        try source.run("MSET {a}kept 1 {a}changed 1")
        let before: UInt64 = source.revision(of: "{a}kept")
        try MoveBench(from: source, to: target).finish()
        target.disturbance = .restore
        try target.run("INCR {a}changed")
        #expect(before > 5_000_000_000 && target.revision(of: "{a}kept") == before)
        #expect(target.revision(of: "{a}changed") > source.leader.index)
    }

    @Test(.slow)
    func `a key that has expired in the source stays expired in a target whose clock is behind`()
        throws
    {
        source.leader.now += 3_600_000
        try source.run("SET a 1 PX 5000")
        try source.run("SET b 1 PX 60000")
        let move: MoveBench = try MoveBench(from: source, to: target)
        try move.freeze()
        source.leader.now += 10_000
        try target.require(KVCommand(MoveStep.own(id: 3, try move.release())))
        #expect(try target.run("GET a") == .null)
        guard case .integer(let left) = try target.run("PTTL b") else { throw KVError("no TTL") }
        #expect(left > 49_000 && left <= 50_000)
    }

    @Test(.slow) func `staged keys neither expire nor are visible`() throws {
        try source.run("SET a 1 PX 5000")
        try source.run("HSETEX h PX 5000 FIELDS 1 f v")
        target.leader.now += 3_600_000
        let move: MoveBench = try MoveBench(from: source, to: target)
        try move.finishPass()
        #expect(try target.run("DBSIZE") == .integer(0))
        #expect(try target.run("FLUSHALL") == .ok)
        let deadline: ClusterTime? = target.leader.store.nextDeadline
        #expect(target.stagedCount == 2 && deadline == nil)
        try move.finish()
        #expect(try target.run("DBSIZE") == .integer(0))
        target.check()
    }

    @Test(.slow, arguments: [CursorFormat.short, .wide])
    func `SCAN returns every key once although the slots move under its cursor`(
        format: CursorFormat
    ) throws {
        let keys: [String] = (0..<60).map { "{a}\($0)" } + (0..<40).map { "k\($0)" }
        for key in keys { try source.run("SET \(key) 1") }
        var (cursor, seen): (UInt64, [String]) = (SlotCursor(slot: 0, format).rawValue, [])
        var groups: [GroupBench] = [source, target]
        repeat {
            let slot: UInt16 = try #require(SlotCursor(rawValue: cursor)).slot
            let scan: KVCommand = try KVCommand("SCAN", "\(cursor)", "COUNT", "25")
            guard case .array(let parts) = try groups[0].apply(scan.routed(groups[0].route(slot))),
                case .bytes(let next) = parts[0], case .array(let found) = parts[1]
            else { throw KVError("no reply of SCAN") }
            for case .bytes(let key) in found { seen.append(String(decoding: key, as: UTF8.self)) }
            cursor = try #require(UInt64(String(decoding: next, as: UTF8.self)))
            #expect(cursor == 0 || SlotCursor(rawValue: cursor)?.format == format)
            try MoveBench(from: groups[0], to: groups[1], id: 3 + UInt32(seen.count)).finish()
            groups.reverse()
        } while cursor != 0
        #expect(seen.sorted() == keys.sorted())
    }

    @Test func `a script scans its group before machine version 16, and is then refused`() throws {
        for group in [source, target] { (group.leader.version, group.follower.version) = (15, 15) }
        for number in 0..<30 { try source.run("SET k\(number) 1") }
        try MoveBench(0...3000, from: source, to: target).finish()
        try MoveBench(8000...12_000, from: source, to: target, id: 4).finish()
        let script: String = """
            local cursor, count = '0', 0
            for turn = 1, 50 do
                local reply = redis.call('SCAN', cursor)
                cursor, count = reply[1], count + #reply[2]
                if cursor == '0' then return count end
            end
            """
        let count: Int64 = Int64(source.contents().count)
        #expect(try source.run("EVAL", script.bytes, "1".bytes, "a".bytes) == .integer(count))
        (source.leader.version, source.follower.version) = (16, 16)
        let refusal: String? = try source.run("EVAL", script.bytes, "1".bytes, "a".bytes).text
        #expect(refusal?.contains("use one of the databases 1 to 15") == true)
    }

    @Test func `a move takes as many slots as fit its limits, and at least one`() throws {
        // The slots of b, c and a are in this order.
        for tag in ["a", "b", "c"] { try source.run("MSET {\(tag)}1 x {\(tag)}2 x") }
        let limits: [(keys: Int, bytes: Int)] = [(6, 999), (5, 999), (99, 12), (1, 999)]
        let ends: [UInt16] = limits.map {
            source.leader.store.prefix(
                of: "b".slot...16_383, keyCount: $0.keys, byteCount: $0.bytes
            ).upperBound
        }
        #expect(ends == [16_383, "a".slot - 1, "c".slot - 1, "b".slot])
    }

    /// Only debug builds count work.
    @Test(.slow, .enabled(if: WorkProbe.measure { assert(WorkProbe.note()) } > 0))
    func `the work for one large slot is linear, and the handover is sliced`() throws {
        let work: [(total: Int, slice: Int)] = try [500, 2000].map { count in
            let (source, target): (GroupBench, GroupBench) = (
                try .owningAll(1, secret: 5), try .dataGroup(2, secret: 5)
            )
            try source.run("MSET " + (0..<count).map { "{a}\($0) x" }.joined(separator: " "))
            let move: MoveBench = try MoveBench("a".slots, from: source, to: target)
            var total: Int = WorkProbe.measure { #expect(throws: Never.self) { try move.freeze() } }
            var longest: Int = 0
            func apply(_ step: MoveStep, to bench: StoreBench) {
                let context: ApplyContext = ApplyContext(
                    index: LogIndex(bench.index + 1), term: Term(1),
                    now: ClusterTime(milliseconds: bench.now), version: bench.version, steps: 16)
                var (reply, slices): (KVReply?, Int) = (nil, 0)
                while reply == nil {
                    let slice: Int = WorkProbe.measure {
                        reply =
                            slices == 0
                            ? bench.store.begin(KVCommand(step), context) : bench.store.proceed(16)
                    }
                    (total, longest, slices) = (total + slice, max(longest, slice), slices + 1)
                }
                #expect(reply == .ok && slices >= count / 16)
            }
            apply(.release(id: 3), to: source.leader)
            let handover = Handover(source: 1, slots: move.slots, time: 0, revision: 0, logIndex: 1)
            apply(.own(id: 3, handover), to: target.leader)
            #expect(target.contents().count == count)
            return (total, longest)
        }
        #expect(work[1].total <= 5 * work[0].total)
        #expect(work[1].slice <= 2 * work[0].slice)
    }
}
