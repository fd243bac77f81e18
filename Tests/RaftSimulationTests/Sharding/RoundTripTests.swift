// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

/// Three kvd members that are 20 ms apart in virtual time.
private final class DistantMembers {
    let cluster: ShardedCluster
    /// The leader first.
    let members: [MemberID]

    init() throws {
        var profile = SimulationProfile()
        profile.network.delay = .microseconds(20_000, 20_000)
        profile.network.splitOneIn = 0
        let short = Delay.microseconds(10, 20)
        (profile.member.apply, profile.member.turn, profile.clients.delay) = (short, short, short)
        profile.member.sync = .microseconds(200, 400)
        cluster = ShardedCluster(ClusterSettings(), profile)
        cluster.directory.start()
        for node in cluster.nodeIDs {
            _ = cluster.callUntilServed([["SET", "k", "1"]], through: node)
        }
        cluster.scheduler.run(for: .seconds(1))
        let leader = try #require(cluster.directory.leader)
        members = [leader] + cluster.nodeIDs.filter { $0 != leader }
    }

    /// Sends a pipeline, and returns a function that waits for its replies.
    @discardableResult
    func send(_ lines: [String], to member: Int) -> () -> [String] {
        var result: CallResult?
        let connection = ClientConnection(to: members[member], kind: .proxy, in: cluster)
        connection.call(lines.map(MoveScript.words)) { result = $0 }
        return { [cluster] in
            _ = cluster.scheduler.run(for: .seconds(5)) { result != nil }
            #expect(cluster.directory.failure == nil)
            connection.close()
            return result?.replies.map(\.outline) ?? []
        }
    }

    /// Starts a blocking command, and lets it begin to wait.
    func block(_ line: String, on member: Int) -> () -> [String] {
        defer { cluster.scheduler.run(for: .milliseconds(200)) }
        return send([line], to: member)
    }

    func expect(roundTrips goal: Double, lastReply: String, _ name: String, _ wait: () -> [String])
    {
        let start = cluster.scheduler.now
        let replies = wait()
        let count = Double((cluster.scheduler.now - start).nanoseconds) / 40e6
        #expect(replies.last?.contains(lastReply) == true, "\(name)")
        #expect(count <= goal + 0.3, "\(name)")
    }
}

@Suite struct `Round trips between members` {
    private func repeated(_ count: Int, _ lines: String...) -> [String] {
        Array(repeatElement(lines, count: count).joined())
    }

    @Test(arguments: [0, 1]) func `a pipeline takes one, whatever it mixes`(member: Int) throws {
        let group = try DistantMembers()
        let scripts = repeated(20, "EVAL return(7) 0")
        let rows: [(lines: [String], reply: String, goal: Double)] = [
            (scripts, "7", 2), (scripts, "7", 1),
            (["SET k value"], "OK", 1), (["MSET a 1 b 2"], "OK", 1),
            (repeated(20, "SET a 1"), "OK", 1), (repeated(20, "MULTI", "INCR n", "EXEC"), "20", 1),
            (repeated(20, "SET a new", "GET a"), "new", 1),
            (["GET k"], "value", 1), (["MGET a k"], "value", 1),
            (repeated(20, "GET k"), "value", 1),
            (repeated(20, "GET k", "EXPIRE k 100"), "1", 1),
            (["RPUSH l" + repeated(500, " job").joined()], "500", 1),
            (repeated(500, "LPOP l"), "job", 1),
            (["WATCH k", "GET k", "MULTI", "SET k v", "EXEC"], "OK", 3),
        ]
        for row in rows {
            group.expect(
                roundTrips: row.goal, lastReply: row.reply, row.lines[0],
                group.send(row.lines, to: member))
        }
    }

    @Test func `a slow script slows only its own pipelines`() throws {
        let group = try DistantMembers()
        let fast = repeated(60, "EVAL return(7) 0")
        let slow = "EVAL for\ti=1,0+ARGV[1]\tdo\tend\treturn(8) 0 "
        _ = group.send(fast + [slow + "3000000"], to: 1)()
        group.expect(roundTrips: 1, lastReply: "7", "fast", group.send(fast, to: 1))
        let start = group.cluster.scheduler.now
        #expect(group.send(repeated(60, slow + "1"), to: 1)().count == 60)
        #expect(group.cluster.scheduler.now - start > .milliseconds(80))
    }

    @Test(arguments: [(0, 0), (1, 1), (0, 1), (1, 0), (1, 2)])
    func `a worker gets its job one after its member has applied the push`(
        producer: Int, worker: Int
    ) throws {
        let group = try DistantMembers()
        // Each further member that has to learn of the commit adds half a round trip.
        let pushTime: Double = producer == worker ? 1 : producer == 0 || worker == 0 ? 1.5 : 2
        _ = group.send(["XGROUP CREATE s g $ MKSTREAM"], to: 0)()
        for (wait, push) in [
            ("BLPOP q 0", ["RPUSH q job"]),
            ("BLMOVE q done LEFT LEFT 0", ["MULTI", "LPUSH q job", "EXEC"]),
            ("BZPOPMIN z 0", ["ZADD z 1 job"]),
            ("BZPOPMIN z 0", ["EVAL redis.call('zadd',KEYS[1],1,'job') 1 z"]),
            ("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", ["XADD s * f job"]),
            ("XREAD BLOCK 0 STREAMS s $", ["XADD s * f job"]),
        ] {
            let replies = group.block(wait, on: worker)
            group.send(push, to: producer)
            group.expect(
                roundTrips: pushTime + 1, lastReply: "job", wait, replies)
        }
    }

    @Test(arguments: [0, 2]) func `a read elsewhere sees a follower's write in one`(reader: Int)
        throws
    {
        let group = try DistantMembers()
        _ = group.send(["SET k new"], to: 1)()
        group.send(["SET other 1"], to: 1)
        group.cluster.scheduler.run(for: .milliseconds(5))
        group.expect(roundTrips: 1, lastReply: "new", "GET", group.send(["GET k"], to: reader))
    }

    @Test(arguments: [
        ["SET q text", "RPUSH q lost", "DEL q"], ["MULTI", "RPUSH q lost", "DEL q", "EXEC"],
        ["EVAL return(1) 1 q"],
    ])
    func `workers keep waiting in their order after a push that leaves nothing`(lines: [String])
        throws
    {
        let group = try DistantMembers()
        let workers = (0..<3).map { _ in group.block("BLPOP q 0", on: 1) }
        _ = group.send(lines, to: 1)()
        group.send(["EVAL return(2) 1 q"] + (0..<3).map { "RPUSH q job\($0)" }, to: 1)
        for (number, replies) in workers.enumerated() {
            #expect(replies().last?.contains("job\(number)") == true)
        }
    }

    @Test(arguments: [true, false]) func `random reads beside a write stay random`(
        writesFirst: Bool
    ) throws {
        let group = try DistantMembers()
        _ = group.send(["SADD s a b c d e f g h"], to: 0)()
        let lines = ["SET k 1"] + repeated(20, "SRANDMEMBER s")
        #expect(Set(group.send(writesFirst ? lines : lines.reversed(), to: 0)()).count > 2)
    }

    @Test(arguments: [0, 1, 2])
    func `a job stays in its list if the worker leaves while the push is in flight`(member: Int)
        throws
    {
        let group = try DistantMembers()
        let worker = ClientConnection(to: group.members[member], kind: .proxy, in: group.cluster)
        worker.call([MoveScript.words("BLPOP q 0")]) { _ in }
        group.cluster.scheduler.run(for: .milliseconds(200))
        let push = group.send(["RPUSH q job"], to: 0)
        group.cluster.scheduler.run(for: .milliseconds(30))
        worker.close()
        _ = push()
        group.cluster.scheduler.run(for: .milliseconds(200))
        #expect(group.send(["LRANGE q 0 -1"], to: 0)().last?.contains("job") == true)
    }

    @Test func `no pop follows a push while commits are stalled`() throws {
        let group = try DistantMembers()
        let worker = group.block("BLPOP q 0", on: 0)
        group.cluster.directory.inject(
            .partition(.isolate(.member(group.members[0])), lasting: .seconds(5)))
        _ = group.block("SET k 2", on: 0)
        #expect(group.send(["RPUSH q lost"], to: 0)().last?.contains("INDOUBT") == true)
        _ = group.send(["RPUSH q job"], to: 1)()
        #expect(worker().last?.contains("job") == true)
    }
}
