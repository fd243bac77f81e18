// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

struct PopBatchTests {
    @Test(.slow, arguments: ["BLPOP b a 0", "LMPOP 2 b a LEFT COUNT 4"])
    func `a batch delivers its elements if the resolver has committed first`(line: String) throws {
        let bench = try TransactionBench()
        for _ in 0..<40 { try bench.one("RPUSH a", [UInt8](repeating: 1, count: 60_000)) }
        let choice = try #require(KeyChoice(.line(line)))
        let batch = PopBatch((0..<40).map { _ in PopBatch.Pop(choice, isFinal: false) })
        let plan = try TransactionPlan(batch.survey, bench.owners)
        let survey = plan.layout.merge(
            plan.parts.map { bench[$0.group].leader.store.answer($0.commands) })
        let assignment = batch.assign(by: survey.elements, slack: 0)
        var attempt = try bench.attempt(
            KVCommand(atomically: assignment.commands.compactMap(\.self)), assignment.hints)
        try attempt.prepare()
        try attempt.decide()
        var resolver = attempt
        for index in resolver.commits.indices { resolver.commits[index].isRecovery = true }
        try resolver.commit()
        let replies = try attempt.complete().elements
        #expect(replies.count > 1 && !replies.contains(where: \.isError))
    }

    @Test func `a participant refuses a batch whose reply a resolver could not keep`() throws {
        let bench = try TransactionBench()
        for _ in 0..<3 { try bench.one("RPUSH a", [UInt8](repeating: 1, count: 800_000)) }
        let choice = try #require(KeyChoice(.line("BLPOP b a 0")))
        let batch = PopBatch((0..<3).map { _ in PopBatch.Pop(choice, isFinal: false) })
        // Many short elements behind the long ones would make the average this small.
        let survey: [KVReply] = [.integer(0), .integer(1_000_000), .null, .integer(9_000_000)]
        let assignment = batch.assign(by: survey, slack: 0)
        let pops = try [.line("EXISTS b")] + assignment.commands.compactMap(\.self)
        var attempt = try bench.attempt(KVCommand(atomically: pops), assignment.hints)
        #expect(try attempt.prepare() == StepOutcome.ended(.error(.replyTooLarge)).reply)
        #expect(try bench["a"].run("LLEN a") == .integer(3))
    }
}
