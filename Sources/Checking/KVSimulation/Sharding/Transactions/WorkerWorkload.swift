// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// Has several workers wait in the same `BRPOP` over three queues, and then adds their jobs in one pipeline.
final class WorkerWorkload: FeatureClient {
    private lazy var jobs: ListWorkload = ListWorkload(cluster.violations, queueName: "jobs")

    override func beginRound() {
        let nodes: [MemberID] = cluster.nodeIDs.filter(cluster.acceptsAnyKeys)
        guard !nodes.isEmpty else { return start() }
        jobs.replaceQueues()
        // Most workers share a node, which can serve them together.
        let (node, count): (MemberID, Int) = (random.one(of: nodes), random.number(in: 3...6))
        var servedCount: Int = 0
        for _ in 0..<count {
            let pop: ClientCall = jobs.popFromLinkedQueues()
            send(pop.commands, on: connect(to: random.isOne(in: 4) ? random.one(of: nodes) : node))
            { [unowned self] result in
                _ = pop.finish(result)
                expectOnlyRefusals(in: result, of: pop.commands)
                guard result.replies.first?.elements?.count == 2 else { return }
                servedCount += 1
                if servedCount == 3 { cluster.findings.reach(.workersServed) }
            }
        }
        let pushes: ClientCall = jobs.pushToLinkedQueues(
            count: count - random.number(in: 0...1), &random)
        let producer: ClientConnection = connect(to: random.one(of: nodes))
        send([["BLPOP", "never", random.one(of: ["0.001", "0.05"])]], on: producer) {
            [unowned self] _ in
            send(pushes.commands, on: producer) { _ = pushes.finish($0) }
        }
    }

    override func verify(on connection: ClientConnection) {
        jobs.check(cluster.settlement.query)
    }
}
