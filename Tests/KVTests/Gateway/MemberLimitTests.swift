// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine
@testable import Raft

@Suite struct `Members with different memory limits` {
    private let harness = GatewayHarness { $0.dataset.maximumBytes = 5000 }

    private var storedLimit: Int { harness.node.applier.machine.dataLimit }

    /// Gives the gateway its status, as the server does several times per second.
    private func observe() { harness.refreshStatus() }

    @Test func `the smallest applies to all, and a larger one does not overwrite it`() throws {
        let client = harness.connect()
        try harness.commitElsewhere("KV.DATALIMIT 1000 2")
        #expect(client.call("SETBIT a 1 1", "CONFIG GET maxmemory").hasSuffix("|1000"))
        #expect(storedLimit == 1000)
        #expect(client.call("SET b \(String(repeating: "x", count: 2000))").hasPrefix("-OOM "))
        try harness.commitElsewhere("KV.DATALIMIT 0 2")
        #expect(storedLimit == 5000)
        #expect(client.call("SET b \(String(repeating: "x", count: 2000))") == "+OK")
    }

    @Test(arguments: [false, true])
    func `only a data group withdraws the limit of a member that needs a snapshot`(
        isDirectory: Bool
    ) throws {
        harness.backEnd.dataLimit.shared = ReplicaMemory(
            isDirectory ? .directory : 1, harness.backEnd.member, NodeMemory(node: nodeID(1)))
        try harness.commitElsewhere("KV.DATALIMIT 1000 2")
        try harness.commitElsewhere("KV.DATALIMIT 2000 3")
        var progress = [2, 3].map {
            Raft.Progress(member: nodeID($0), next: LogIndex(1), now: .zero)
        }
        _ = progress[0].startSnapshot()
        let followers = progress.map { FollowerStatus($0, at: .zero) }
        let peers = [1, 2, 3].map { Peer(id: nodeID($0), address: "\($0)") }
        harness.changeStatus {
            ($0.configuration, $0.followers) = (
                Raft.Configuration(initialMembers: peers), followers
            )
        }
        harness.run()
        #expect(storedLimit == (isDirectory ? 1000 : 2000))
    }

    @Test func `a member without a limit lifts nobody else's`() throws {
        let client = harness.connect()
        try harness.commitElsewhere("KV.DATALIMIT 1000 2")
        #expect(client.call("CONFIG SET maxmemory 0", "SETBIT a 1 1") == "+OK|:0")
        #expect(storedLimit == 1000)
    }

    @Test func `a member records its limit once, without any client`() throws {
        for _ in 0..<3 {
            observe()
            harness.turn()
        }
        #expect(harness.writes.map(\.batch.count) == [1])
        harness.pass(seconds: 2)
        observe()
        harness.turn()
        #expect(harness.writes.isEmpty && storedLimit == 5000)
    }

    @Test func `a proposal that failed is repeated`() throws {
        observe()
        harness.turn()
        harness.fail(.rejected(.noLeader))
        harness.pass(seconds: 1)
        observe()
        harness.run()
        #expect(storedLimit == 5000)
    }

    @Test func `a limit from machine version 8 is replaced`() throws {
        try harness.commitElsewhere("KV.DATALIMIT 1000")
        _ = harness.connect().call("CONFIG SET maxmemory 0")
        observe()
        harness.run()
        #expect(storedLimit == 0)
    }

    @Test func `machine version 8 gets no limit per member`() throws {
        harness.machineVersion = 8
        observe()
        #expect(harness.connect().call("SETBIT a 1 1") == ":0")
        #expect(storedLimit == 5000)
        let limits = harness.node.applier.machine.memberLimits
        #expect(limits.isEmpty)
    }

    @Test func `a snapshot keeps every member's limit`() throws {
        let kv = StoreBench()
        try kv.run("KV.DATALIMIT 300 3")
        try kv.run("KV.DATALIMIT 100 1")
        let restored = try StoreBench(restoring: kv.captured)
        try restored.run("KV.DATALIMIT 0 1")
        let limit = restored.store.dataLimit
        #expect(limit == 300)
    }
}
