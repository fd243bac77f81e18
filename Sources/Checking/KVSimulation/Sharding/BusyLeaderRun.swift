// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Keeps the leader's disk busy with clients' reads, in a cluster of equal members without faults. The leader has to stay.
final class BusyLeaderRun {
    /// A client that connects to the current leader for each command.
    private final class Client: FeatureClient {
        var isWriter: Bool = false
        private(set) var answeredCount: Int = 0

        override func beginRound() {
            let keys: [String] = (0..<20).map { _ in "key:\(random.number(in: 0...keyCount - 1))" }
            let command: [String] = isWriter ? ["APPEND", keys[0], "y"] : ["MGET"] + keys
            let node: MemberID? = cluster.leader(of: .directory)?.nodeID
            send([command], on: connect(to: node), timeout: .seconds(30)) { [unowned self] result in
                expectOnlyRefusals(in: result, of: [command])
                if case .reply = result.outcome { answeredCount += 1 }
            }
        }
    }

    private static var keyCount: Int { 2000 }

    private let cluster: ShardedCluster
    private var random: SplitMix64

    static func profile(seed: UInt64) -> SimulationProfile {
        var random: SplitMix64 = SplitMix64(seed: seed).split("busy leader")
        var profile: SimulationProfile = SimulationProfile()
        (profile.members, profile.duration) = (random.one(of: [3, 5]), .seconds(10))
        profile.features = [ShardedRun.command, Hazard.leaderClients.rawValue]
        profile.versions.endsAtNewest = true
        profile.options.core.usesLeases = random.isOne(in: 2)
        (profile.valueFiles.cacheBytes, profile.valueFiles.withoutBudgetOneIn) = ([4096], 0)
        let microseconds: UInt64 = random.one(of: [10_000, 20_000])
        profile.valueFiles.delay = .microseconds(microseconds, microseconds + 2000)
        profile.valueFiles.readerCount = random.one(of: [4, 8])
        return profile
    }

    init(on hosts: SimulatedCluster<KVStore>) {
        cluster = ShardedCluster(on: hosts, ClusterSettings())
        random = SplitMix64(seed: hosts.seed).split("busy clients")
    }

    func run() -> ScriptResult {
        cluster.directory.start()
        let value: String = String(repeating: "x", count: 200)
        for first in stride(from: 0, to: Self.keyCount, by: 100) {
            cluster.callUntilServed((first..<first + 100).map { ["SET", "key:\($0)", value] })
        }
        cluster.scheduler.run(for: .seconds(3))
        let before: Term? = term
        let clients: [Client] = (0..<random.next(below: 32) + 32).map {
            Client(cluster, longestPause: 20, random: random.split("client", $0))
        }
        clients[0].isWriter = true
        for client in clients { client.start() }
        cluster.scheduler.run(for: cluster.profile.duration)
        if before == nil || term != before || clients[0].answeredCount == 0 {
            cluster.violations.report(
                "a leader that is slow only because of its clients stays, and takes writes",
                found: "term \(term ?? .zero) after \(clients[0].answeredCount) writes",
                expected: "term \(before ?? .zero)")
        }
        var result: ScriptResult = ScriptResult()
        result.acknowledged = clients.reduce(0) { $0 + $1.answeredCount }
        result.totals = [("writes", clients[0].answeredCount)]
        result.points = [
            ("applyAwaitedLoad", cluster.directory.report.count(of: .applyAwaitedLoad))
        ]
        return result
    }

    private var term: Term? { cluster.leader(of: .directory)?.status.term }
}
