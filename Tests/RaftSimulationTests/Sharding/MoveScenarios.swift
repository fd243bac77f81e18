// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import KVStateMachine
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

/// Bugs that other systems have had while moving data. Each comment names the report.
struct MoveScenarios {
    // tikv/tikv#8034
    @Test(
        "a source's paused leader does not answer a lease read with the value from before a move",
        .slow)
    func leaseRead() throws {
        let script: MoveScript = try MoveScript(profile: { $0.options.core.usesLeases = true })
        let old: MemberID = try script.leader(of: script.source)
        let reader: ClientConnection = script.connect(to: old)
        #expect(script.call("SET k{a} old", "GET k{a}", on: reader) == ["OK", "old"])
        script.cluster.directory.inject(.pause(.member(old), lasting: .seconds(3600)))
        script.isolate(old)
        try script.move()
        script.call("SET k{a} new")
        let reply = script.send("GET k{a}", on: reader)
        script.run(milliseconds: 1)
        script.cluster.directory.resume(old)
        script.run(milliseconds: 200)
        script.cluster.directory.healNetwork()
        // The node may lose its link to the target while it catches up.
        let answer: String = try reply()
        #expect(["new", "CLUSTERDOWN", "INDOUBT"].contains(answer))
        try script.settle()
        #expect(script.call("GET k{a}", on: reader) == ["new"])
    }

    // tikv/tikv#14699
    @Test("a follower read that begins before a move and is answered after it is redirected", .slow)
    func followerRead() throws {
        let script: MoveScript = try MoveScript()
        let follower: MemberID = try script.followers(of: script.source)[0]
        let reader: ClientConnection = script.connect(to: follower)
        #expect(script.call("SET k{a} old", on: reader) == ["OK"])
        script.cluster.directory.hosting?.drops = { from, to, _ in
            from == follower || to == follower
        }
        let reply = script.send("GET k{a}", on: reader)
        try script.move()
        script.call("SET k{a} new")
        #expect(reader.isBusy)
        script.cluster.directory.hosting?.drops = nil
        #expect(try reply() == "new")
    }

    @Test(
        "keys keep expiring in a group that has received a slot from a group with a later time",
        .slow, arguments: [1, 40 * 24] as [Int64])
    func expiryAfterLaterTime(hours: Int64) throws {
        // A new group takes its time from the wall clocks of its own nodes.
        let script: MoveScript = try MoveScript(prepare: { cluster in
            for node in cluster.nodeIDs.dropFirst(3) {
                cluster.directory.inject(.stepClock(.member(node), milliseconds: hours * 3_600_000))
            }
        })
        script.run(milliseconds: 3000)
        try script.settle()
        func time(of group: GroupNumber) throws -> Int64 {
            try #require(script.cluster.leader(of: group)).calls.clusterTime.milliseconds
        }
        try #require(try time(of: script.source) - time(of: script.target) > 3_000_000)
        script.call("SET moved{a} x PX 2000", "SET kept{a} x PX 60000")
        try script.move()
        script.call("SET new{a} x PX 10")
        script.run(milliseconds: 2100)
        #expect(
            script.call("EXISTS moved{a}", "EXISTS new{a}", "EXISTS kept{a}") == ["0", "0", "1"])
        try script.settle()
    }

    // cockroachdb/cockroach#50265
    @Test("time does not fall for keys that move to a group whose clock lags", .slow)
    func laggingClock() throws {
        let script: MoveScript = try MoveScript(prepare: { cluster in
            for node in cluster.nodeIDs.prefix(3) {
                cluster.directory.inject(.stepClock(.member(node), milliseconds: -5000))
            }
        })
        script.call("SET short{a} x PX 20", "SET long{a} x PX 60000")
        script.run(milliseconds: 30)
        let before: [String] = script.call("GET short{a}", "PTTL long{a}")
        let times: [ClusterTime] = [script.source, script.target].compactMap {
            script.cluster.leader(of: $0)?.calls.clusterTime
        }
        try #require(times[0] - times[1] > .seconds(4))
        try script.move()
        let after: [String] = script.call("GET short{a}", "PTTL long{a}")
        #expect(before[0] == "nil" && after[0] == "nil")
        #expect(try (50_000...#require(Int(before[1]))).contains(#require(Int(after[1]))))
    }

    // apache/kvrocks#3576
    @Test("when the target's final acknowledgement is lost, only the target takes writes", .slow)
    func lostAcknowledgement() throws {
        let script: MoveScript = try MoveScript()
        script.call("SET n{a} 1")
        script.requestMove()
        try script.run {
            script.incoming?.stage == .owned && script.incoming?.id == script.outgoing?.id
        }
        script.dropPackets(from: script.target, to: script.source)
        let writer: ClientConnection = script.connect(to: try script.leader(of: script.source))
        #expect(script.call("INCR n{a}", on: writer) == ["TRYAGAIN"])
        let serving: [GroupNumber] = [script.source, script.target].filter {
            script.cluster.groups.slots[$0]?.serves(script.slot) == true
        }
        #expect(serving == [script.target])
        try script.settle()
        #expect(script.call("INCR n{a}", on: writer) == ["2"])
    }

    // apache/kvrocks#2079
    @Test(
        "a key whose TTL is extended after it was copied arrives whole, also after its old expiry time",
        .slow
    )
    func extendedTTL() throws {
        let script: MoveScript = try MoveScript()
        script.call("HSET h{a} f 1 g 2", "PEXPIRE h{a} 300")
        try script.holdMoveDuringCopy()
        let id: UInt32? = script.incoming?.id
        #expect(
            script.call(
                "PEXPIRE h{a} 60000", on: script.connect(to: try script.leader(of: script.source)))
                == ["1"])
        script.run(milliseconds: 500)
        try script.settle()
        #expect(script.owner == script.target && script.incoming?.id == id)
        #expect(script.call("HMGET h{a} f g") == ["[1 2]"])
        #expect(try (50_000...60_000).contains(#require(Int(script.call("PTTL h{a}")[0]))))
    }

    // redis/redis#2515
    @Test(
        "a transaction whose slot moves between MULTI and EXEC does not run, and the client is told",
        .slow
    )
    func transaction() throws {
        let script: MoveScript = try MoveScript()
        let client: ClientConnection = script.connect(
            to: try script.leader(of: script.source), .client)
        #expect(
            script.call("MULTI", "SET x{a} 1", "SET y{a} 1", on: client) == [
                "OK", "QUEUED", "QUEUED",
            ])
        try script.move()
        #expect(script.call("EXEC", "PING", on: client) == ["MOVED", "PONG"])
        #expect(script.call("EXISTS x{a} y{a}") == ["0"])
    }

    // redis/redis#2379
    @Test(
        "a move redirects a cluster client in BLPOP, and a proxy client keeps waiting at the target",
        .slow
    )
    func blockedClients() throws {
        let script: MoveScript = try MoveScript()
        let leader: MemberID = try script.leader(of: script.source)
        let redirected = script.send("BLPOP q{a} 0", on: script.connect(to: leader, .client))
        let forwarded = script.send("BLPOP q{a} 0", on: script.connect(to: leader))
        script.run(milliseconds: 20)
        try script.move()
        #expect(try redirected() == "MOVED")
        script.run(milliseconds: 100)
        script.call("RPUSH q{a} x")
        #expect(try forwarded() == "[q{a} x]")
    }

    // valkey-io/valkey#2635
    @Test("no replica of the target shows a key that is being copied", .slow)
    func stagedKeys() throws {
        let script: MoveScript = try MoveScript()
        script.call("SET k{a} x", "SET k{b} x")
        try script.holdMoveDuringCopy()
        try script.run {
            script.cluster.replicas(of: script.target).allSatisfy {
                $0.stagedKeyCount == 1
            }
        }
        let client: ClientConnection = script.connect(
            to: try script.leader(of: script.target), .client)
        #expect(
            script.call("KEYS *", "DBSIZE", "RANDOMKEY", on: client) == ["[k{b}]", "1", "k{b}"])
        for follower in try script.followers(of: script.target) {
            // The first step of a scan covers the slots of the target, which the node reads from its own replica.
            let scan: [Value] = script.cluster.call(
                [["READONLY"], ["SCAN", "0", "COUNT", "100"]], on: script.connect(to: follower))
            #expect(scan.last?[position: 1].texts == ["k{b}"])
        }
        for replica in script.cluster.replicas(of: script.target) {
            #expect(replica.query(0, ["KEYS", "*"]).texts == ["k{b}"])
        }
        try script.settle()
    }

    // valkey-io/valkey#2749
    @Test("finishing a move twice leaves the keys and their count as they are", .slow)
    func finishedTwice() throws {
        let script: MoveScript = try MoveScript()
        script.call("MSET x{a} 1 y{a} 2 z{a} 3")
        try script.move()
        script.call("DEL x{a}", "SET y{a} new")
        let move: GroupSlots.Outgoing = try #require(script.outgoing)
        guard case .released(let handover) = move.stage else {
            Issue.record("the move is \(move.stage)")
            return
        }
        var replies: [KVReply?] = []
        let steps: [(GroupNumber, KVCommand)] = [
            (script.source, KVCommand(MoveStep.release(id: move.id))),
            (script.target, KVCommand(MoveStep.own(id: move.id, handover))),
            (.directory, KVCommand(DirectoryChange.finishMove(id: move.id, .moved(move.slots)))),
        ]
        for (group, command) in steps {
            script.cluster.leader(of: group)?.propose([command]) { replies.append($0) }
        }
        try script.run { replies.count == 3 }
        #expect(!replies.contains(nil))
        #expect(
            script.call("DBSIZE", "MGET x{a} y{a} z{a}") == ["2", "[nil new 3]"])
        try script.settle()
    }

    // valkey-io/valkey#4545
    @Test("a move completes under 30,000 writes per second to its slot, and loses none", .slow)
    func heavyWrites() throws {
        let script: MoveScript = try MoveScript(settings: { $0.moves.chunkBytes = 2048 })
        let node: MemberID = try script.leader(of: script.source)
        var (sentCount, replies): (Int, [Value]) = (0, [])
        var clients: [ClientConnection] = []
        for millisecond in 0..<300 where script.owner != script.target {
            if millisecond == 5 { script.requestMove() }
            let client: ClientConnection = clients.first { !$0.isBusy } ?? script.connect(to: node)
            clients.append(client)
            client.call((0..<30).map { ["HINCRBY", "h\((sentCount + $0) % 100){a}", "n", "1"] }) {
                replies += $0.replies
            }
            sentCount += 30
            script.run(milliseconds: 1)
        }
        #expect(script.owner == script.target)
        try script.run { replies.count == sentCount }
        #expect(replies.allSatisfy { $0.integer != nil })
        let counts: [Value] = script.cluster.callUntilServed(
            (0..<100).map { ["HGET", "h\($0){a}", "n"] })
        #expect(counts.compactMap { $0.text.flatMap { Int($0) } }.reduce(0, +) == sentCount)
    }

    // redis/redis#14637
    @Test("adjacent ranges that are requested together are recorded as moved on both sides", .slow)
    func adjacentRanges() throws {
        let script: MoveScript = try MoveScript()
        script.call("KV.GROUP MOVE 0 10 2", "KV.GROUP MOVE 11 100 2")
        try script.settle()
        let groups: GroupChecker = script.cluster.groups
        #expect(groups.map?.owners.slots(of: 2) == [0...100, 8192...16_383])
        #expect(groups.slots[2]?.owners.slots(of: 2) == [0...100, 8192...16_383])
        #expect(groups.slots[1]?.owners.slots(of: 1) == [101...8191])
        #expect(groups.slots[2]?.incoming?.stage == .owned && groups.abortedCount == 0)
    }

    // scylladb/scylladb#16752, #14823
    @Test(
        "a key that is deleted while its slot is away stays deleted after the slot returns and the log is replayed",
        .slow
    )
    func resurrection() throws {
        let script: MoveScript = try MoveScript()
        script.call("MSET deleted{a} 1 kept{a} 2")
        try script.move()
        script.call("DEL deleted{a}")
        try script.move(to: script.source)
        script.cutPowerEverywhere()
        try script.settle()
        #expect(script.call("MGET deleted{a} kept{a}", "DBSIZE") == ["[nil 2]", "1"])
    }

    // redpanda-data/redpanda#8561
    @Test(
        "after a restart in the middle of a move, every node routes to the one owner", .slow,
        arguments: ["copying", "frozen", "released", "owned"])
    func restart(stage: String) throws {
        let script: MoveScript = try MoveScript()
        script.call("SET n{a} 0")
        script.requestMove()
        try script.run {
            stage == "owned"
                ? script.incoming?.stage == .owned && script.incoming?.id == script.outgoing?.id
                : script.outgoing.map { "\($0.stage)".hasPrefix(stage) } == true
        }
        try #require(script.owner == script.source)
        script.cutPowerEverywhere()
        try script.settle()
        let counts: [String] = script.cluster.nodeIDs.flatMap {
            script.call("INCR n{a}", on: script.connect(to: $0))
        }
        #expect(counts == ["1", "2", "3", "4", "5", "6"])
        #expect(script.owner == script.target)
    }

    // cockroachdb/cockroach#68539
    @Test("the preferred leader is not made leader while it waits for a snapshot", .slow)
    func leaderWithoutSnapshot() throws {
        let script: MoveScript = try MoveScript(profile: { $0.compactOften() })
        let (cluster, preferred) = (script.cluster, try script.leader(of: script.source))
        cluster.directory.inject(.crash(.member(preferred), .kill, downFor: nil))
        for _ in 0..<100 { script.call("SET k{a} \(String(repeating: "x", count: 2000))") }
        cluster.directory.hosting?.drops = { from, to, message in
            guard to == preferred, case .frame(let frame, GroupID(2)) = message,
                case (_, .snapshotPart)? = try? WireMessage.decode(frame.bytes)
            else { return false }
            return true
        }
        cluster.directory.start([preferred])
        try script.run {
            cluster.leader(of: script.source)?.status.followers.contains(
                where: \.isSentSnapshot) == true
        }
        let term: Term? = cluster.leader(of: script.source)?.status.term
        script.call("KV.GROUP REBALANCE")
        // A leader that is handing over takes no writes.
        let writer: ClientConnection = script.connect(to: try script.leader(of: script.source))
        for _ in 0..<30 {
            let reply = script.send("INCR n{a}", on: writer)
            script.run(milliseconds: 80)
            #expect(!writer.isBusy)
            #expect(try Int(reply()) != nil)
        }
        #expect(cluster.leader(of: script.source)?.status.term == term)
        try script.settle()
        #expect(try script.leader(of: script.source) == preferred)
    }

    // tikv/tikv#16429
    @Test(
        "the followers of a group that has been idle elect a leader in time, although one has missed a write",
        .slow
    )
    func idleGroup() throws {
        let script: MoveScript = try MoveScript()
        let (cluster, leader) = (script.cluster, try script.leader(of: script.source))
        let followers: [MemberID] = try script.followers(of: script.source)
        script.run(milliseconds: 3000)
        script.isolate(followers[0])
        #expect(script.call("SET k{a} x", on: script.connect(to: leader)) == ["OK"])
        cluster.directory.healNetwork()
        script.isolate(leader)
        script.run(milliseconds: 1500)
        #expect(try script.leader(of: script.source) == followers[1])
        #expect(script.call("GET k{a}", on: script.connect(to: followers[0])) == ["x"])
    }
}
