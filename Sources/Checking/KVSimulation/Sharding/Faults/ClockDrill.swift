// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Steps all wall clocks of a settled cluster, and sends keys with TTLs between groups that have different times.
///
/// It compares each TTL with the simulator's time. A step of the wall clocks excuses nothing.
final class ClockDrill {
    private let cluster: ShardedCluster
    private var random: SplitMix64
    /// The simulator's times between which the TTLs were set.
    private var setAt: ClosedRange<Int64> = 0...0

    private static let keys: [String] = ShardedWorkloads.tags.map { "lock\($0)" }
    private static let steps: [Int64] = [25_000, 3_600_000, 3_600_000, -25_000, -3_600_000]
    /// A restart directly after a step takes the new time, and a longer step would then end the clients' retry records.
    private static let stepsAmongFaults: [Int64] = [25_000, 25_000, 200_000, -25_000, -3_600_000]
    private static var ttl: Int64 { 600_000 }
    /// What drift, leader changes and moves may add up to. Every step is more than ten times as long.
    private static var tolerance: Int64 { 2000 }

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        (self.cluster, self.random) = (cluster, random)
    }

    private var now: Int64 { cluster.groups.clocks.now }

    private var newestGroup: GroupNumber { cluster.groups.map?.groups.last?.id ?? .directory }

    /// Plans steps of all wall clocks for the time in which clients work.
    ///
    /// The step of an unused host hits a node a second time, so the clocks disagree afterwards.
    func planSteps() {
        let duration: UInt64 = cluster.profile.duration.nanoseconds / 1_000_000
        for _ in 0..<random.number(in: 1...2) {
            let start: UInt64 = random.next(below: duration / 2)
            let step: Int64 = random.one(of: Self.stepsAmongFaults)
            cluster.directory.plan(
                cluster.directory.hosts.map { host in
                    DatedFault(
                        at: .milliseconds(start + random.next(below: 1000)),
                        .stepClock(.member(host.id), milliseconds: step))
                })
        }
    }

    func run() {
        // Earlier machine versions do not keep TTLs.
        guard cluster.isUpgraded else { return }
        let start: Int64 = now
        cluster.callUntilServed(Self.keys.map { ["SET", $0, "x", "PX", "\(Self.ttl)"] })
        setAt = start...now
        for _ in 0..<random.number(in: 1...2) where !cluster.scheduler.isOver {
            stepClocks(by: random.one(of: Self.steps))
            checkTTLs()
            if cluster.profile.has(.clockCorrections) { checkCorrection() }
        }
        guard cluster.groups.map != nil, addGroup() else { return }
        checkTTLs()
        if cluster.group(newestGroup)?.peekAtReference({ $0.clockSetting.offset != 0 }) == true {
            cluster.findings.reach(.groupsHadDifferentTimes)
        }
    }

    private func stepClocks(by step: Int64) {
        let goal: Int64 = wallClockError(of: cluster.nodeIDs[0]) + step
        for node in cluster.nodeIDs.shuffled(using: &random) {
            cluster.directory.inject(
                .stepClock(.member(node), milliseconds: goal - wallClockError(of: node)))
            cluster.scheduler.run(for: .milliseconds(random.next(below: 100)))
        }
        cluster.scheduler.log("all wall clocks have stepped by \(step) ms")
        if random.isOne(in: 2) { restartOneGroup() }
        cluster.scheduler.run(for: .seconds(3))
        cluster.findings.reach(.allClocksStepped)
    }

    /// Restarts all replicas of a data group, unless that includes the directory's leader, which keeps the time.
    private func restartOneGroup() {
        guard let map = cluster.groups.map, !map.groups.isEmpty,
            let group = cluster.group(random.one(of: map.groups.map(\.id)))
        else { return }
        let hosts: [MemberID] = group.memberHosts.map { cluster.directory.hosts[$0].id }
        guard let leader = cluster.directory.leader, !hosts.contains(leader) else { return }
        for host in hosts {
            cluster.directory.inject(.crash(.member(host), .kill, downFor: .milliseconds(200)))
        }
        cluster.findings.reach(.groupRestartedAfterStep)
    }

    private func wallClockError(of node: MemberID) -> Int64 {
        zip(cluster.directory.hosts, cluster.directory.wallClockErrors).first { $0.0.id == node }?.1
            ?? 0
    }

    /// Adds a group, whose time starts at the stepped wall clocks, and moves one of the keys there.
    /// - Returns: Whether the cluster has accepted that, and has settled.
    private func addGroup() -> Bool {
        let slot: UInt16 = random.one(of: ShardedWorkloads.tagSlots)
        return change(["KV.GROUP", "ADD", "1"]) && change(.move(slot, to: newestGroup))
    }

    private func change(_ command: [String]) -> Bool {
        let connection: ClientConnection = cluster.connect(to: cluster.nodeIDs[0])
        defer { connection.close() }
        let reply: Value? = cluster.call([command], on: connection).first
        return cluster.settlement.settle(within: cluster.profile.settlingTime)
            && reply.map { $0.errorCode == nil } == true
    }

    /// Reads each TTL in its own group, and all of them in a script, which runs in the group of its first key.
    private func checkTTLs() {
        let script: String =
            "local left = {} for i, key in ipairs(KEYS) do left[i] = redis.call('PTTL', key) end return left"
        let keys: [String] = Self.keys.shuffled(using: &random)
        let start: Int64 = now
        let replies: [Value] = call(
            keys.map { ["PTTL", $0] } + [["EVAL", script, "\(keys.count)"] + keys])
        let real: ClosedRange<Int64> = (Self.ttl...Self.ttl).less((start...now).less(setAt))
        for (key, left) in zip(keys + keys, replies.flatMap { $0.elements ?? [$0] }) {
            guard !real.widened(by: Self.tolerance).contains(left.integer ?? -1) else { continue }
            cluster.violations.report(
                "a TTL keeps its length whatever the clocks do",
                found: "\(left.outline) ms left for \(key)", expected: "\(real)")
        }
    }

    /// Requires that each group takes absolute times by the stepped wall clocks.
    private func checkCorrection() {
        cluster.scheduler.run(for: .seconds(3))
        for tag in ShardedWorkloads.tags {
            let start: Int64 = now
            let expiry: Int64 = start + wallClockError(of: cluster.nodeIDs[0]) + Self.ttl
            let replies: [Value] = call([
                ["SET", "lease\(tag)", "x", "PXAT", "\(expiry)"], ["PTTL", "lease\(tag)"],
            ])
            // kvd leaves a difference of up to 10 s alone.
            let real: ClosedRange<Int64> = (Self.ttl - (now - start))...Self.ttl
            guard !real.widened(by: 10_000 + Self.tolerance).contains(replies.last?.integer ?? -1)
            else { continue }
            cluster.violations.report(
                "clients see the time of the wall clocks",
                found: "\(replies.map(\.outline)) for a key that expires at \(expiry)",
                expected: "\(real) ms left")
        }
        checkTTLs()
    }

    private func call(_ commands: [[String]]) -> [Value] {
        cluster.callUntilServed(commands, through: random.one(of: cluster.nodeIDs))
    }
}
