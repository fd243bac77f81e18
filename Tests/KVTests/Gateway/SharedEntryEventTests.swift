// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Events of commands that share an entry` {
    private let harness: GatewayHarness = GatewayHarness()

    init() { harness.node.applier.versions.machine = harness.machineVersion }

    /// Sends commands as one entry, and returns their replies. A script that has run before need not go alone.
    private func callTogether(after warmUp: String, _ lines: [String]) -> String {
        let client = harness.connect()
        _ = client.call(warmUp)
        for line in lines { client.ask(line) }
        harness.turn()
        #expect(harness.writes.map { $0.batch.count >= lines.count } == [true])
        harness.run()
        return client.answer
    }

    @Test(.slow) func `messages arrive and are counted, however much the others publish`() {
        let flood: String =
            "EVAL \"local text = string.rep(string.rep('x', 1024), 1024) for i = 1, ARGV[1] do redis.call('PUBLISH', 'other', text) end return 0\" 0"
        let subscriber = harness.connect()
        _ = subscriber.call("SUBSCRIBE c")
        let replies: String = callTogether(
            after: "\(flood) 0",
            ["PUBLISH c 1", "\(flood) 40", "PUBLISH d 2", "\(flood) 40", "PUBLISH c 3"])
        #expect(replies == ":1|:0|:0|:0|:1")
        #expect(subscriber.answer == "*3|$7|message|$1|c|$1|1|*3|$7|message|$1|c|$1|3")
    }

    /// A change takes 4 kB, so 17,000 are more than one command may hold back.
    @Test(.slow, arguments: [[17_000], [9000, 9000], [9000, 9000, 1]])
    func `notifications arrive, however much the others change`(counts: [Int]) {
        let flood: String =
            "EVAL \"local text = string.rep('x', 4000) for i = 1, ARGV[1] do redis.call('SET', 'other', text .. i) end return 0\" 0"
        let subscriber = harness.connect()
        _ = subscriber.call("SUBSCRIBE __keyspace@0__:k")
        _ = callTogether(
            after: "\(flood) 0", ["SET k 1"] + counts.map { "\(flood) \($0)" } + ["DEL k"])
        let events: [String] = ["set", "del"].map { "*3|$7|message|$16|__keyspace@0__:k|$3|\($0)" }
        #expect(subscriber.answer == events.joined(separator: "|"))
    }
}
