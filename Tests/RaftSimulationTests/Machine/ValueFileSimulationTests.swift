// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

@testable import KVSimulation
@testable import RaftSimulation

@Suite struct `Value files in the simulator` {
    /// Three members that keep every value on disk.
    private static var profile: SimulationProfile {
        var profile: SimulationProfile = SimulationProfile()
        profile.valueFiles.cacheBytes = [0]
        profile.valueFiles.withoutBudgetOneIn = 0
        profile.valueFiles.fileBytes = 1024
        return profile
    }

    private func command(_ words: String...) throws -> KVCommand {
        try KVCommand(words.map { Array($0.utf8) }, database: 0)
    }

    /// A cluster whose members have one string, which a manifest names.
    private func clusterWithColdValue() throws -> SimulatedCluster<VersionedStore> {
        let cluster = SimulatedCluster<VersionedStore>(seed: 1, profile: Self.profile)
        cluster.start()
        try #require(cluster.run(within: .seconds(5)) { cluster.isConverged })
        _ = cluster.propose([try command("SET", "key", "value")], on: cluster.members[0])
        cluster.run(for: .milliseconds(200))
        for member in cluster.group.members { cluster.group.snapshots.requestSnapshot(on: member) }
        cluster.run(for: .milliseconds(300))
        return cluster
    }

    @Test(.slow, arguments: 1...2 as ClosedRange<UInt64>)
    func `are written, loaded, compacted and deleted without changing a result`(seed: UInt64) {
        var profile: SimulationProfile = Self.profile
        profile.clients.count = 1
        profile.clients.exceedCaches = true
        profile.faults.rates = [FaultProfile.Rate(.powerCut, perTenSeconds: 4)]
        profile.duration = .seconds(5)
        let report: SimulationReport = Simulation<VersionedStore>(
            seed: seed, profile: profile, environment: (), workload: .usersAndSessions
        ).run()
        #expect(report.failure == nil)
        for mark in [
            ValueMark.valuesLoaded, .applyAwaitedLoad, .valuesCompacted, .valueFileDeleted,
        ] {
            #expect(report.valueMarks[mark.rawValue] > 0, "\(mark)")
        }
    }

    @Test func `count as damaged across a restart, until the member has repaired them`() throws {
        let cluster: SimulatedCluster<VersionedStore> = try clusterWithColdValue()
        let victim: SimulatedMember = cluster.group.members[1]
        for choice in 0..<UInt64(20) where victim.trouble.damagedValues.isEmpty {
            _ = cluster.group.values.strikeValues(
                of: victim, DiskDamage(.lostWrite, .log, choice: choice))
        }
        cluster.inject(
            .crash(.member(victim.id), .powerCut(CrashPolicy(.nothing)), downFor: .milliseconds(1)))
        cluster.run(for: .seconds(1))
        #expect(victim.isServing && cluster.hitMembers == [victim.id])

        _ = cluster.propose([try command("APPEND", "key", "s")], on: cluster.members[0])
        cluster.run(for: .seconds(2))
        #expect(cluster.failure == nil && cluster.isConverged && !victim.disk.hasDamagedValues)
        #expect(
            cluster.peek(at: victim.id) { $0.store.query(0, ["GET", "key"]).outline } == "values")
    }

    @Test func `are repaired if a hash cannot be read when its field expires`() throws {
        let cluster: SimulatedCluster<VersionedStore> = try clusterWithColdValue()
        let victim: SimulatedMember = cluster.group.members[1]
        let commands: [KVCommand] = [
            try command("HSET", "hash", "lasting", "1", "expiring", "2"),
            try command("HPEXPIRE", "hash", "1000", "FIELDS", "1", "expiring"),
        ]
        _ = cluster.propose(commands, on: cluster.members[0])
        cluster.run(for: .milliseconds(200))
        cluster.group.snapshots.requestSnapshot(on: victim)
        cluster.run(for: .milliseconds(300))
        let paths: [String] = SnapshotFiles(disk: victim.disk).valuePaths
        for path in paths { victim.disk.cut(path, to: 0) }
        victim.trouble.damagedValues = paths
        cluster.run(for: .seconds(2))
        #expect(cluster.failure == nil && cluster.isConverged)
        #expect(cluster.report.valueMarks[ValueMark.valueRepairedInPlace.rawValue] > 0)
    }

    @Test func `are fetched from peers that return just before the value counts as lost`() throws {
        let cluster: SimulatedCluster<VersionedStore> = try clusterWithColdValue()
        let victim: SimulatedMember = cluster.group.members[1]
        let paths: [String] = SnapshotFiles(disk: victim.disk).valuePaths
        for path in paths { victim.disk.cut(path, to: 0) }
        victim.trouble.damagedValues = paths
        cluster.inject(.partition(.isolate(.member(victim.id)), lasting: .milliseconds(2900)))
        cluster.inject(
            .crash(.member(victim.id), .powerCut(CrashPolicy(.nothing)), downFor: .milliseconds(1)))
        cluster.run(for: .seconds(8))
        #expect(cluster.failure == nil && cluster.isConverged)
        // A member that rebuilds its state from the log repairs nothing in place.
        #expect(cluster.report.valueMarks[ValueMark.valueRepairedInPlace.rawValue] > 0)
    }

    @Test func `do not make the checker resolve $ in a state that is being replaced`() throws {
        let violations = Violations()
        let monitor = WaitMonitor(member: member(1), CommittedIndex(), violations)
        var store = KVStore()
        let context = ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: 5))
        _ = store.apply(try command("XADD", "s", "*", "f", "v"), context)
        let target = WaitTarget(database: 0, key: "s", kind: .entry(after: nil))
        _ = monitor.begin(
            Wait(command: ["XREAD"], targets: [target], share: 0, timeout: nil), clientID: 1)
        monitor.observe(store, at: LogIndex(1))
        monitor.endIteration(at: .zero, isIdle: true, KVStore()) { _ in true }
        for step in 1...10 as ClosedRange<UInt64> {
            monitor.observe(store, at: LogIndex(1))
            monitor.endIteration(
                at: MonotonicTime(nanoseconds: step * 40_000_000), isIdle: true, store
            ) { _ in true }
        }
        #expect(violations.first == nil)
    }

    @Test func `offer blocked clients every element of a cold list`() throws {
        let cluster: SimulatedCluster<VersionedStore> = try clusterWithColdValue()
        _ = cluster.propose([try command("RPUSH", "list", "a", "b", "c")], on: cluster.members[0])
        cluster.run(for: .milliseconds(200))
        let count: Int = cluster.peek(at: cluster.members[0]) {
            BlockingRequest.Subject.element.find(under: Array("list".utf8), in: 0, of: $0.store)
                .count
        }
        #expect(count == 3)
    }

    @Test func `are reported if a value is lost without a fault`() throws {
        let cluster: SimulatedCluster<VersionedStore> = try clusterWithColdValue()
        cluster.disk(of: cluster.members[1]).flipBit(ValueDirectory.path(1), at: 0)
        _ = cluster.propose([try command("APPEND", "key", "s")], on: cluster.members[0])
        cluster.run(for: .seconds(1))
        #expect(cluster.failure?.property == "a value can be read unless its file was damaged")
    }

    @Test func `let a command finish whose value others keep reading meanwhile`() throws {
        let cluster: SimulatedCluster<VersionedStore> = try clusterWithColdValue()
        // A script that declares no keys pauses in the middle of its entry.
        let script: KVCommand = try command("EVAL", "return redis.call('APPEND', 'key', 's')", "0")
        let call: CallID = cluster.propose([script], on: cluster.members[0])[0]
        let isAnswered: Bool = cluster.run(within: .milliseconds(500)) {
            if cluster.machines.stations[0].applier.isHalfway {
                _ = cluster.peek(at: cluster.members[0]) { $0.store.query(0, ["GET", "key"]) }
            }
            return cluster.output(of: call) != nil
        }
        #expect(isAnswered)
    }
}
