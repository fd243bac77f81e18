// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import KVStateMachine
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

/// Transactions across groups that meet a fault at a chosen step.
struct TransactionScenarios {
    enum Victim: CaseIterable { case coordinator, homeLeader, participantLeader }

    private let script: MoveScript
    /// The groups of the hash tags `{a}` and `{b}`.
    private let home: GroupNumber
    private let participant: GroupNumber
    /// Followers in the home, of which the second is never killed.
    private let coordinator: MemberID
    private let bystander: MemberID

    init() throws {
        let script: MoveScript = try MoveScript()
        let followers: [MemberID] = try script.followers(of: script.source)
        (self.script, home, participant) = (script, script.source, script.target)
        (coordinator, bystander) = (followers[0], followers[1])
        try script.run { script.cluster.nodeIDs.allSatisfy(script.cluster.acceptsAnyKeys) }
        script.call("SET from{a} 100", "SET to{b} 0")
    }

    // pingcap/tidb#21900
    @Test(
        "a transfer keeps the total if a leader or the coordinator is killed after any step", .slow,
        arguments: [LoggedStep.Kind.prepare, .decide, .commit, .finish], Victim.allCases)
    func transfer(step: LoggedStep.Kind, victim: Victim) throws {
        try startTransfer(until: step)
        try kill(victim)
        let balances: String = readBalances()
        #expect(balances == "[90 10]" || step == .prepare && balances == "[100 0]")
        try restartAndSettle()
        #expect(
            readBalances()
                == (script.cluster.transactions.committedCount == 0 ? "[100 0]" : "[90 10]"))
    }

    // cockroachdb/cockroach#46596
    @Test(
        "a transfer that is retried during its recovery runs once", .slow,
        arguments: [LoggedStep.Kind.prepare, .decide, .commit])
    func retry(step: LoggedStep.Kind) throws {
        let exec: String = "KV.IDEM token EXEC"
        try startTransfer(endingWith: exec, until: step)
        try kill(.coordinator)
        let replies: [Value] = script.cluster.call(
            Self.commands(endingWith: exec), on: script.connect(to: bystander))
        #expect(replies.last?.outline == "[90 10]")
        try restartAndSettle()
        #expect(readBalances() == "[90 10]")
    }

    @Test(
        "a backup that begins after any step does not hold half a transfer", .slow,
        arguments: [LoggedStep.Kind.prepare, .decide, .commit], [false, true])
    func backup(step: LoggedStep.Kind, killsCoordinator: Bool) throws {
        try startTransfer(until: step)
        if killsCoordinator { try kill(.coordinator) }
        let nodes: [String] = script.cluster.nodeIDs.filter { $0 != coordinator }.map { "\($0)" }
        let replies: [Value] = script.cluster.call(
            [["KV.GROUP", "SNAPSHOT", "250"] + nodes], on: script.connect(to: bystander, .client))
        let rows: [Value] = try #require(replies.first?.elements, "\(replies)")
        #expect(rows.count == 3)
        try restartAndSettle()
        script.cluster.transactions.checkBackup(BarrierWorkload.snapshots(in: rows))
        #expect(script.cluster.directory.failure == nil)
    }

    @Test(
        "a participant keeps its lock while the home is down, and serves its other keys", .slow,
        arguments: [LoggedStep.Kind.prepare, .decide])
    func homeIsDown(step: LoggedStep.Kind) throws {
        try startTransfer(until: step)
        try kill(.homeLeader)
        try kill(.coordinator)
        let client: ClientConnection = script.connect(to: try script.leader(of: participant))
        #expect(script.call("SET other{b} 1", "GET to{b}", on: client) == ["OK", "TRYAGAIN"])
        script.run(milliseconds: 3000)
        #expect(script.cluster.transactions.lockedGroups == [participant])
        try restartAndSettle()
        #expect(readBalances() == (step == .decide ? "[90 10]" : "[100 0]"))
    }

    @Test(
        "the later commands of a pipeline wait behind one that meets a lock", .slow,
        arguments: ["next{a}", "next{b}"])
    func pipeline(key: String) throws {
        try startTransfer(until: .decide)
        try kill(.coordinator)
        var replies: [String]?
        script.connect(to: bystander).call([["INCR", "to{b}"], ["INCR", key], ["GET", "to{b}"]]) {
            replies = $0.replies.map(\.outline)
        }
        script.run(milliseconds: 200)
        #expect(script.call("INCR \(key)") == ["1"])
        #expect(script.cluster.transactions.lockedGroups == [participant])
        try script.run { replies != nil }
        #expect(replies == ["11", "2", "11"])
    }

    @Test(.slow) func `a transfer commits although each attempt holds its lock for over a second`()
        throws
    {
        var attempts: Int = 0
        script.cluster.transactions.onStep = { [unowned script, coordinator] step, _ in
            guard step.kind == .prepare else { return }
            attempts += 1
            script.cluster.scheduler.after(.milliseconds(0)) {
                script.cluster.directory.inject(
                    .pause(.member(coordinator), lasting: .milliseconds(1900)))
            }
        }
        var replies: [Value]?
        script.connect(to: coordinator).call(
            Self.commands(endingWith: "EXEC"), timeout: .seconds(10)
        ) { replies = $0.replies }
        try script.run { replies != nil }
        #expect(replies?.last?.outline == "[90 10]")
        #expect(attempts == 2)
    }

    @Test(.slow) func `clients that disconnect do not prolong the locks of their node`() throws {
        for _ in 0..<2 {
            let leader: MemberID = try script.leader(of: home)
            let client: ClientConnection = script.connect(to: coordinator)
            script.cluster.directory.inject(.pause(.member(leader), lasting: .milliseconds(150)))
            client.call(Self.commands(endingWith: "EXEC")) { _ in }
            script.run(milliseconds: 50)
            client.close()
            script.run(milliseconds: 500)
        }
        try startTransfer(until: .prepare)
        try kill(.coordinator)
        script.run(milliseconds: 1800)
        #expect(script.cluster.transactions.lockedGroups.isEmpty)
    }

    private static func commands(endingWith exec: String) -> [[String]] {
        ["MULTI", "DECRBY from{a} 10", "INCRBY to{b} 10", exec].map(MoveScript.words)
    }

    /// Returns when a group has committed the step, before the coordinator knows that.
    private func startTransfer(endingWith exec: String = "EXEC", until kind: LoggedStep.Kind) throws
    {
        var isReached: Bool = false
        script.cluster.transactions.onStep = { step, _ in if step.kind == kind { isReached = true }
        }
        script.connect(to: coordinator).call(Self.commands(endingWith: exec)) { _ in }
        try script.run { isReached }
    }

    private func kill(_ victim: Victim) throws {
        let node: MemberID =
            switch victim {
            case .coordinator: coordinator
            case .homeLeader: try script.leader(of: home)
            case .participantLeader: try script.leader(of: participant)
            }
        script.cluster.directory.inject(.crash(.member(node), .kill, downFor: nil))
    }

    private func restartAndSettle() throws {
        script.cluster.directory.start()
        try script.settle()
    }

    private func readBalances() -> String {
        script.cluster.callUntilServed([["MGET", "from{a}", "to{b}"]], through: bystander).first?
            .outline ?? "no reply"
    }
}
