// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

struct `Reads in pipelines` {
    private let harness: GatewayHarness = GatewayHarness()

    /// Sends a pipeline, and returns its replies and the number of commands in each of its log entries.
    private func run(_ lines: [String]) -> (replies: String, entries: [Int]) {
        let client: GatewayHarness.Client = harness.connect()
        client.send(lines.map { $0 + "\r\n" }.joined())
        var entries: [Int] = []
        for _ in 0..<4 * lines.count {
            harness.turn()
            while !harness.node.reads.isEmpty { harness.confirm() }
            entries += harness.node.writes.map { Int($0.batch.count) }
            while !harness.node.writes.isEmpty { harness.commit() }
        }
        return (client.answer, entries)
    }

    @Test func `share an entry with writes if they count a few HyperLogLogs`() {
        let (replies, entries) = run(["PFADD a 1", "PFCOUNT a", "PFADD b 2", "PFCOUNT a b"])
        #expect(replies == ":1|:1|:1|:2" && entries == [4])
    }

    @Test func `wait for writes if they count many HyperLogLogs`() {
        let (replies, entries) = run(["PFADD a 1", "PFCOUNT a b c d e f"])
        #expect(replies == ":1|:1" && entries == [1])
    }

    @Test func `include a SORT that stores nothing`() {
        _ = run(["RPUSH l 2 1"])
        let (replies, entries) = run(["SORT l", "SORT l LIMIT"])
        #expect(replies == "*2|$1|1|$1|2|-ERR syntax error" && entries.isEmpty)
        #expect(run(["SORT l store t"]).entries == [1])
        let statistics: String = harness.connect().call("INFO commandstats")
        #expect(statistics.contains("cmdstat_sort:calls=3") && !statistics.contains("sort_ro"))
    }
}
