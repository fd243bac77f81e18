// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import RESP
import Raft
import Testing

@testable import KVControl
@testable import KVSimulation
@testable import RaftSimulation

@Suite struct `The gateway in the simulator` {
    private func simulation(seed: UInt64) -> Simulation<VersionedStore> {
        var profile = SimulationProfile()
        profile.clients.count = 3
        profile.clients.pause = Delay(.milliseconds(200), .milliseconds(900))
        profile.clients.operate = true
        return Simulation(
            seed: seed, profile: profile, environment: (), workload: .usersAndSessions)
    }

    @Test(.slow) func `answers every kind of admin request`() throws {
        let cluster = simulation(seed: 1).makeCluster()
        let front = try #require(cluster.machines.front as? KVFront)
        cluster.start()
        cluster.startClients()
        _ = cluster.run(within: .seconds(200)) {
            front.admin.answered.count == AdminRequest.Kind.allCases.count
                && front.admin.comparedHashes > 0
        }
        cluster.settle(within: .seconds(30))
        cluster.audit()
        #expect(cluster.failure == nil)
        #expect(front.admin.answered == Set(AdminRequest.Kind.allCases))
        #expect(front.admin.comparedHashes > 0)
    }

    @Test(.slow, arguments: 1...4 as ClosedRange<UInt64>)
    func `is freed with its store when a run ends with calls pending`(seed: UInt64) {
        weak var backEnd: AnyObject?
        weak var station: AnyObject?
        do {
            var simulation = simulation(seed: seed)
            simulation.profile.clients.pause = .microseconds(100, 1000)
            let cluster = simulation.makeCluster()
            cluster.start()
            cluster.startClients()
            let first = cluster.machines.stations[0]
            #expect(
                cluster.run(within: .seconds(5)) {
                    first.server?.node?.calls.readers.isEmpty == false
                })
            backEnd = (first.server as? KVServerOfMember)?.gateway.backEnd
            station = first
            #expect(backEnd != nil)
        }
        #expect(backEnd == nil && station == nil)
    }

    @Test func `is reported if two members have different hashes at the same index`() throws {
        var random = SplitMix64(seed: 1)
        let request = AdminRequest(.hash, name: "", members: 3, snapshot: 0, &random)
        var checker = AdminChecker()
        func check(_ index: Int64, _ hash: String, from member: Int) throws -> Bool {
            try checker.check(
                [.array([.integer(index), .bulk(Array(hash.utf8))])], to: request, from: member)
        }
        #expect(try check(7, "aa", from: 1) && check(7, "aa", from: 2) && check(8, "bb", from: 3))
        #expect(throws: SimulationFailure.self) { try check(7, "bb", from: 3) }
    }
}
