// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

/// A gateway with such short slices that reads of a hundred elements are long.
struct LongReadScene {
    let harness: GatewayHarness
    let reader: GatewayHarness.Client
    let writer: GatewayHarness.Client

    static let names: [String] = (0..<100).map { "\($0)" + String(repeating: "x", count: 30) }

    init(_ change: (inout GatewayOptions) -> Void = { _ in }) {
        harness = GatewayHarness { options in
            (options.longReads.firstSteps, options.longReads.sliceSteps) = (2, 2)
            (options.longReads.iterationSteps, options.longReads.spareSteps) = (2, 0)
            change(&options)
        }
        (reader, writer) = (harness.connect(), harness.connect())
        let all: String = Self.names.joined(separator: " ")
        writer.ask("SADD large \(all)", "SADD small a b", "RPUSH list \(all)")
        for (number, name) in Self.names.enumerated() {
            writer.ask("HSET d:\(name) n \(number) g \(number % 3)")
        }
        _ = writer.call()
    }

    /// Sends commands, and lets the first one begin. It must not keep the store from changing.
    func begin(_ lines: [String], on client: GatewayHarness.Client? = nil) {
        for line in lines { (client ?? reader).ask(line) }
        step()
        #expect(!harness.backEnd.isIdle)
    }

    /// Runs one iteration of the node's reads.
    func step() {
        harness.turn()
        for _ in harness.node.reads.indices { harness.confirm() }
        harness.turn()
    }

    /// Applies writes, and gives no read a slice.
    func write(_ lines: [String]) {
        for line in lines { writer.ask(line) }
        harness.turn()
        while !harness.node.writes.isEmpty {
            harness.commit()
            harness.turn()
        }
        #expect(!writer.answer.contains("-"))
    }
}
