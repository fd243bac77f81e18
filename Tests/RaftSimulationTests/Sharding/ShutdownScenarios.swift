// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

struct ShutdownScenarios {
    @Test("a node that is shutting down finishes its last replies when sockets take only a part")
    func fullSockets() {
        let cluster: ShardedCluster = ShardedCluster(ClusterSettings(), SimulationProfile())
        cluster.directory.start()
        cluster.callUntilServed([["SET", "k", "x"]])
        // One write in 16 is cut short.
        let node: MemberID = cluster.nodeIDs[0]
        let clients: [ClientConnection] = (0..<100).map { _ in
            ClientConnection(to: node, kind: .client, in: cluster)
        }
        cluster.scheduler.run(for: .milliseconds(10))
        cluster.processes[node]?.directory.backEnd?.retire()
        cluster.processes[node]?.directory.wake()
        cluster.scheduler.run(for: .milliseconds(10))
        var replies: [String] = []
        for client in clients { client.call([["PING"]]) { replies += $0.replies.map(\.outline) } }
        cluster.scheduler.run(for: .milliseconds(10))
        #expect(replies == Array(repeating: "PONG", count: 100))
        #expect(!clients.contains { $0.isOpen })
    }
}
