// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVRouting
@testable import KVSimulation

/// Pipelines over two groups that meet a fault.
struct PipelineScenarios {
    private let script: MoveScript
    /// A follower in the group of `{b}`.
    private let coordinator: MemberID
    private let increments: [[String]] = (0..<12).map {
        ["INCR", "\($0){\($0 % 2 == 0 ? "b" : "a")}"]
    }

    init() throws {
        let script: MoveScript = try MoveScript()
        (self.script, coordinator) = (script, try script.followers(of: script.target)[0])
        try script.run {
            script.cluster.allGroupsSupport(.pipelineLocks)
                && script.cluster.nodeIDs.allSatisfy(script.cluster.acceptsDatabases)
        }
    }

    private func kill(_ nodes: [MemberID]) {
        for node in nodes {
            script.cluster.directory.inject(.crash(.member(node), .kill, downFor: nil))
        }
    }

    /// Sends the increments, and returns when the group of `{b}` has locked their keys.
    private func start() throws -> () throws -> [String] {
        var replies: [String]?
        script.connect(to: coordinator).call(increments) { replies = $0.replies.map(\.outline) }
        try script.run {
            script.cluster.leader(of: script.target)?.backEnd?.service?.admission.locks.table?
                .hasLocks
                == true
        }
        return { [script] in
            try script.run { replies != nil }
            return replies ?? []
        }
    }

    @Test(.slow, arguments: [false, true])
    func `a healthy group unlocks its keys without the other group`(killsCoordinator: Bool) throws {
        _ = try start()
        kill(script.nodes(of: script.source) + (killsCoordinator ? [coordinator] : []))
        let client: ClientConnection = script.connect(to: try script.leader(of: script.target))
        #expect(script.call("SET 2{b} 5", "SET 10{b} 5", on: client) == ["OK", "OK"])
    }

    @Test(.slow) func `a pipeline waits for an election`() throws {
        let replies: () throws -> [String] = try start()
        kill([try script.leader(of: script.target)])
        #expect(try replies() == increments.map { _ in "1" })
    }

    @Test(.slow, arguments: [0, 1]) func `commands for a group without a majority fail at once`(
        database: Int
    ) throws {
        script.call("KV.GROUP MOVEDB 1 \(script.source)")
        try script.settle()
        kill(try script.followers(of: script.source))
        script.run(milliseconds: 2000)
        let start: MonotonicTime = script.cluster.scheduler.now
        let lines: [String] = (0..<12).flatMap {
            ["SELECT \(database)", "GET \($0){a}", "SELECT 0", "INCR \($0){b}", "MSET {a} 1 {b} 1"]
        }
        let replies: [String] = script.cluster.call(
            lines.map(MoveScript.words), on: script.connect(to: coordinator)
        ).map(\.outline)
        #expect(
            replies == (0..<12).flatMap { _ in ["OK", "CLUSTERDOWN", "OK", "1", "CLUSTERDOWN"] })
        #expect(script.call("FLUSHALL", on: script.connect(to: coordinator)) == ["CLUSTERDOWN"])
        #expect(script.cluster.scheduler.now - start < .seconds(1))
    }
}
