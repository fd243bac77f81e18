// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

/// What a member does when a query finds damage in a read view.
@Suite(.timeLimit(.minutes(2)))
struct ViewDamageTests {
    typealias Machine = Durable<ViewedRows>
    typealias API = RemoteDurableMachine<Int, Int>

    let probe = Locked(ViewedRows.Probe())
    let damage = RaftError(.logDamaged, "malformed page")

    /// Starts all members, and returns once they have the row 1.
    func start(_ group: MachineGroup<Machine>) async throws -> [RaftNode<Machine>] {
        let nodes = try await group.startAll()
        _ = try await nodes[0].propose(1, as: CommandToken([1]))
        for node in nodes { try await waitForRow(on: node) }
        probe.withLock { $0.viewsAtRelease = [] }
        return nodes
    }

    func waitForRow(on node: RaftNode<Machine>) async throws {
        try await waitUntil { (try? await node.query(view: { view, _ in view.rows })) == [1] }
    }

    /// Waits until a member has rebuilt its files and serves again, and then stops all members.
    func expectRepair(in group: MachineGroup<Machine>, _ nodes: [RaftNode<Machine>]) async throws {
        try await waitUntil {
            group.events.withLock { $0 }.contains { $0.description.contains("malformed page") }
        }
        for node in nodes { try await waitForRow(on: node) }
        let viewsAtRelease = probe.withLock { $0.viewsAtRelease }
        #expect(!viewsAtRelease.isEmpty)
        for member in 1...nodes.count { try await group.stop(member) }
    }

    @Test func `the query fails as unavailable, and the member is repaired`() async throws {
        let group = try MachineGroup<Machine>(members: 3, probe)
        let nodes = try await start(group)
        await #expect(throws: ReadError.unavailable) {
            try await nodes[0].query(.stale, view: { _, _ -> Int in throw damage })
        }
        try await expectRepair(in: group, nodes)
    }

    @Test func `a remote client gets its answer, and the member is repaired`() async throws {
        let group = try MachineGroup<Machine>(members: 3, probe)
        let nodes = try await start(group)
        let runs = Locked(0)
        let declared = API.query("rows", answer: [Int].self)
        let rows: RaftQuery<Machine, NoQueryArgument, [Int]> = RaftQuery(
            implementing: declared, viewOf: ViewedRows.self
        ) { (view: ViewedRows.View, _: ReadContext) throws -> [Int] in
            runs.withLock { $0 += 1 }
            if runs.withLock({ $0 }) == 1 { throw damage }
            return view.rows
        }
        var addresses: [String] = []
        var serving: [Task<Void, any Error>] = []
        defer { for task in serving { task.cancel() } }
        for node in nodes {
            let service = try ClientService(
                node, listen: "127.0.0.1:0", secret: nil, queries: [rows])
            addresses.append(service.address)
            serving.append(Task { try await service.run() })
        }
        var options = RaftClientOptions()
        options.timeout = .seconds(60)
        let client = try RaftClient<API>(addresses, options: options)
        defer { client.close() }
        #expect(try await client.query(declared) == [1])
        try await expectRepair(in: group, nodes)
    }
}
