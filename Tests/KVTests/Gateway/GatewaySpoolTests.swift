// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation
import Testing

@testable import KVGateway

struct `Long replies under --resident-memory` {
    private let disk = SimulatedDisk()
    private static let keys = (0..<10).map { "k\($0)" }.joined(separator: " ")

    private func filled(ioThreads: Int = 0, isSpooling: Bool = true) -> GatewayHarness {
        let harness = GatewayHarness(ioThreads: ioThreads) { options in
            var memory = ResidentMemory(limit: 1 << 30, budget: MemoryBudget(bytes: 1 << 30))
            memory.spooler = isSpooling ? ReplySpooler(in: disk, thresholdBytes: 200_000) : nil
            options.process.residentMemory = memory
        }
        let client = harness.connect()
        for number in 0..<10 { _ = client.call("SETRANGE k\(number) \(40_000 + number) \(number)") }
        return harness
    }

    private func replies(of harness: GatewayHarness, to lines: [String]) -> [UInt8] {
        let client = harness.connect()
        for line in lines { client.ask(line) }
        client.take(1000)
        harness.run()
        client.takeAll(20)
        return client.receivedBytes
    }

    @Test(arguments: [0, 2])
    func `go through a file, and arrive in order`(ioThreads: Int) throws {
        let long = "MGET \(Self.keys)" + String(repeating: " missing", count: 1000)
        let lines = [
            "PING", "MGET \(Self.keys)", "PING", long, "GET k1", "CLIENT REPLY SKIP", long, "PING",
        ]
        let expected = replies(of: filled(isSpooling: false), to: lines)
        let harness = filled(ioThreads: ioThreads)
        #expect(replies(of: harness, to: lines) == expected && expected.count > 840_000)
        #expect(disk.count(of: .write) >= 6 && harness.heldBytes < 100_000)
        #expect(try disk.list("").isEmpty)
    }

    @Test func `take no client memory while they wait, in at most 16 files`() {
        let harness = filled()
        var held: [Int] = []
        for _ in 0..<17 {
            let client = harness.connect()
            client.take(0)
            client.ask("MGET \(Self.keys)")
            harness.run()
            held.append(harness.heldBytes)
        }
        #expect(held[15] < 16 * 20_000 && held[16] - held[15] > 400_000)
    }

    @Test(arguments: 1...3)
    func `stay in memory from where the disk refuses them`(failingWrite: Int) {
        let expected = replies(of: filled(isSpooling: false), to: ["MGET \(Self.keys)"])
        disk.fail(.write, number: failingWrite, with: .noSpace, partial: 100)
        #expect(replies(of: filled(), to: ["MGET \(Self.keys)"]) == expected)
    }

    @Test func `end their connection if the file cannot be read`() {
        let harness = filled()
        let client = harness.connect()
        disk.fail(.read, number: 2, with: .notFound)
        client.ask("MGET \(Self.keys)")
        harness.run()
        #expect(client.isClosed && client.receivedBytes.count < 200_000)
    }
}
