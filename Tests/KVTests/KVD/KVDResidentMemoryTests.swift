// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

@testable import KVControl
@testable import KVGateway
@testable import kvd

@Suite struct `kvd's resident memory` {
    private func options(_ flags: String) throws(OptionsError) -> ServerOptions {
        let line: String = "--id 1 --data-dir d --initial-cluster 1=127.0.0.1:7379 " + flags
        return try ServerOptions(
            Settings(flags: line.split(separator: " ").map(String.init), names: ServerOptions.names)
        )
    }

    @Test func `reaches the nodes of a local cluster`() throws {
        let cluster = try LocalClusterOptions(["--resident-memory", "1gi", "--value-cache", "0"])
        let given = try #require(cluster.residentMemory)
        #expect(try options(given.flags.joined(separator: " ")).residentMemory == given)
    }

    @Test(arguments: ["", "--resident-memory 0"])
    func `is not limited by default`(flags: String) throws {
        let options: ServerOptions = try options(flags)
        #expect(options.residentMemory == nil && options.clientMemory == 256 << 20)
    }

    @Test(arguments: [
        ("--resident-memory 63mi", "--resident-memory: 63mi is too small: expected at least 64mi"),
        ("--value-cache 1mi", "--value-cache: needs --resident-memory"),
        ("--resident-memory 64mi --value-cache 65mi", "--value-cache: 65mi is out of range"),
        ("--resident-memory 128mi --client-memory 33mi", "--client-memory: 33mi is more than"),
    ])
    func `refuses settings that cannot work`(flags: String, start: String) {
        let error = #expect(throws: OptionsError.self) { try options(flags) }
        #expect(error?.message.hasPrefix(start) == true)
    }

    @Test func `sizes the buffers and the limit on keys, but not the limit on data`() throws {
        let options: ServerOptions = try options("--resident-memory 512mi --value-cache 0")
        let resident: ResidentMemoryOptions = try #require(options.residentMemory)
        #expect(resident.cacheBytes == 0 && options.maximumMemory == nil)
        #expect(options.clientMemory == 64 << 20)
        var gateway = GatewayOptions()
        resident.fit(&gateway)
        #expect(gateway.maximumInFlightBytes == 16 << 20 && gateway.historyBytes == 8 << 20)
        #expect(gateway.dataset.maximumKeyBytes == 256 << 20)
        let budget = MemoryBudget(bytes: 1)
        var node = options.nodeConfiguration(member: try #require(MemberID(1)), budget: budget)
        #expect(node.memoryBudget === budget && node.options.windowBytes == 16 << 20)
        resident.fit(&node.options, among: 8)
        gateway.process.residentMemory = ResidentMemory(limit: resident.limit, budget: budget)
        gateway.divideBuffers(among: 8)
        #expect(node.options.windowBytes == 2 << 20 && gateway.historyBytes == 1 << 20)
    }

    @Test(arguments: [(64, 1), (96, 3), (128, 4)])
    func `keeps less of the log in memory near the smallest limit`(limit: Int, window: Int) throws {
        var replica = ReplicaOptions()
        try options("--resident-memory \(limit)mi").residentMemory?.fit(&replica, among: 1)
        #expect(replica.windowBytes == window << 20)
    }

    @Test func `is compared with the cgroup limit instead of the data`() throws {
        let limits = CgroupLimits(memoryBytes: 1100 << 20)
        let fitting: ServerOptions = try options("--resident-memory 1000mi --max-memory 50gi")
        #expect(LimitWarning.all(for: fitting, under: limits) == [])
        let warnings = LimitWarning.all(for: try options("--resident-memory 1001mi"), under: limits)
        #expect(warnings.first?.fields.map(\.value) == ["1100mi", "1001mi", "1000mi"])
    }

    @Test func `changes only at a restart, and can be given to recover`() throws {
        let change = SettingsChange(
            from: try options("--resident-memory 4gi"), to: try options("--resident-memory 5gi"))
        #expect(change.options.residentMemory?.limit == 4 << 30)
        #expect("\(change.record)".hasSuffix("needs_restart=resident-memory"))
        let recovery = try RecoveryOptions(["--data-dir", "d", "--resident-memory", "1gi"])
        #expect(recovery.residentMemory?.limit == 1 << 30)
    }

    @Test func `is shown by INFO and CONFIG GET`() {
        let budget = MemoryBudget(bytes: 1, cacheBytes: 7)
        let harness = GatewayHarness {
            $0.process.residentMemory = ResidentMemory(limit: 99, budget: budget)
        }
        let client = harness.connect()
        #expect(client.call("INFO memory").contains("|resident_memory_limit:99|"))
        #expect(client.call("CONFIG GET resident-memory").hasSuffix("|99"))
        #expect(client.call("CONFIG GET value-cache").hasSuffix("|7"))
    }
}

@Suite struct `kvd's memory governor` {
    private static let limit: Int = 1000 << 20

    /// Runs a process whose store fills its budget at once.
    /// - Returns: The resident memory at the end, and the number of trims.
    private func run(_ governor: inout MemoryGovernor, steps: Int, overhead: Int) -> (
        resident: Int, trims: Int
    ) {
        var trims: Int = 0
        for _ in 0..<steps {
            let used: Int = governor.budget
            if governor.step(residentBytes: used + overhead, storeBytes: used) { trims += 1 }
        }
        return (governor.budget + overhead, trims)
    }

    @Test func `starts low, and grows only while the budget is used`() {
        var governor = MemoryGovernor(limit: Self.limit, baseBytes: 10 << 20)
        for _ in 0..<1000 { _ = governor.step(residentBytes: 20 << 20, storeBytes: 10 << 20) }
        #expect(governor.budget == 690 << 20)
        #expect(run(&governor, steps: 1000, overhead: 10 << 20).trims == 0)
        #expect(governor.budget == 850 << 20)
    }

    @Test func `makes way for a burst of buffers, and takes the memory back afterwards`() {
        var governor = MemoryGovernor(limit: Self.limit, baseBytes: 10 << 20)
        _ = run(&governor, steps: 1000, overhead: 10 << 20)
        let burst = run(&governor, steps: 3, overhead: 240 << 20)
        #expect(burst.resident < Self.limit && burst.trims > 0)
        let settled: Int = run(&governor, steps: 100, overhead: 240 << 20).resident
        #expect((920 << 20...950 << 20).contains(settled))
        _ = run(&governor, steps: 1000, overhead: 10 << 20)
        #expect(governor.budget == 850 << 20)
    }

    @Test func `leaves the store some memory, and spaces its trims, when nothing helps`() {
        var governor = MemoryGovernor(limit: Self.limit, baseBytes: 10 << 20)
        #expect(run(&governor, steps: 100, overhead: 2 * Self.limit).trims == 50)
        #expect(governor.budget == Self.limit / 8)
    }
}
