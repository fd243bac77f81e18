// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVControl
@testable import KVGateway
@testable import Raft

struct GatewayLongWriteTests {
    @Test(arguments: [(10, ""), (2 << 20, "+PONG")])
    func `replies leave before the node copies a long write into its log`(size: Int, early: String)
    {
        let harness = GatewayHarness()
        let (writer, other) = (harness.connect(), harness.connect())
        harness.run()
        let value = String(repeating: "v", count: size)
        writer.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$\(size)\r\n\(value)\r\n")
        for _ in 0..<100 where harness.node.writes.isEmpty {
            harness.gateway.collect(now: .zero)
            harness.gateway.flush()
        }
        other.ask("PING")
        harness.gateway.collect(now: .zero)
        #expect(other.answer == early)
        harness.run()
        #expect(writer.answer == "+OK")
    }
}
