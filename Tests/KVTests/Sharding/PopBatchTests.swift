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
}
