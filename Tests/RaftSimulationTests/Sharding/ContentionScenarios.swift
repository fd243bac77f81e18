// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import KVStateMachine
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

/// Many clients that use the same keys in two groups, on a slow network.
final class ContentionScenarios {
    private let script: MoveScript
    /// A follower in the group of the hash tag `{a}`.
    private let node: MemberID
    private var replies: [String] = []

    init() throws {
        let script: MoveScript = try MoveScript(profile: {
            $0.network.delay = .microseconds(20_000, 20_000)
        })
        (self.script, node) = (script, try script.followers(of: script.source)[0])
        try script.run { script.cluster.nodeIDs.allSatisfy(script.cluster.acceptsAnyKeys) }
        script.call("MSET x{a} 0 y{b} 0")
    }

    @Test("transactions that cannot be batched wait for as long as those before them take", .slow)
    func longQueue() throws {
        for number in 0..<36 {
            send(
                "MULTI", "INCR x{a}", "INCR y{b}", "KV.IDEM t\(number) EXEC",
                through: script.cluster.nodeIDs[number % 6])
        }
        send("FLUSHDB")
        for count in 1...37 { try script.run { replies.count >= count } }
        #expect(replies.filter { !$0.hasPrefix("[") } == ["OK"])
    }

    @Test("a batch serves the others if one of its clients leaves", .slow)
    func disconnection() throws {
        let workers: [ClientConnection] = startWorkers(4)
        try push("1 2 3 4", until: .prepare)
        workers[0].close()
        try script.run { replies.count { $0.hasPrefix("[") } == 3 }
        #expect(script.call("LRANGE low{a} 0 -1") == ["[4]"])
    }

    @Test(
        "workers at a follower get their jobs if the leader is killed", .slow,
        arguments: [LoggedStep.Kind.prepare, .decide])
    func failover(step: LoggedStep.Kind) throws {
        let leader: MemberID = try script.leader(of: script.source)
        _ = startWorkers(3)
        try push("1 2 3", until: step)
        script.cluster.directory.inject(.crash(.member(leader), .kill, downFor: nil))
        try script.run { replies.count == 3 }
        #expect(replies.sorted() == ["[low{a} 1]", "[low{a} 2]", "[low{a} 3]"])
    }

    private func startWorkers(_ count: Int) -> [ClientConnection] {
        defer { script.run(milliseconds: 500) }
        return (0..<count).map { _ in send("BLPOP high{b} low{a} 0") }
    }

    private func push(_ jobs: String, until kind: LoggedStep.Kind) throws {
        var isReached: Bool = false
        script.cluster.transactions.onStep = { step, _ in if step.kind == kind { isReached = true }
        }
        script.connect(to: node).call([MoveScript.words("RPUSH low{a} \(jobs)")]) { _ in }
        try script.run { isReached }
    }

    @discardableResult
    private func send(_ lines: String..., through other: MemberID? = nil) -> ClientConnection {
        let connection: ClientConnection = script.connect(to: other ?? node)
        connection.call(lines.map(MoveScript.words), timeout: .seconds(60)) { [weak self] in
            self?.replies.append($0.replies.last?.outline ?? "closed")
        }
        return connection
    }
}
