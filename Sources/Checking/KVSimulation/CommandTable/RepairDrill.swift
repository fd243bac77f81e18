// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Makes a settled cluster repair logs, files, values and a whole group. None of these repairs may change the data.
final class RepairDrill {
    private let cluster: ShardedCluster
    private let client: CommandTableClient
    private var random: SplitMix64
    /// How often each drill has run.
    private var counts: [String: Int] = [:]

    init(_ cluster: ShardedCluster, _ client: CommandTableClient, random: SplitMix64) {
        (self.cluster, self.client, self.random) = (cluster, client, random)
    }

    /// The coverage points, which show that the drills were not skipped and had an effect.
    var points: [(String, Int)] {
        ["damaged open files", "a power cut", "a lost majority"].map {
            ($0, counts[$0, default: 0])
        } + [
            ("log repaired by peers", cluster.repairedLogCount),
            ("value repaired in place", cluster.directory.report.count(of: .valueRepairedInPlace)),
        ]
    }

    func run() {
        perform("damaged logs") { drill, _ in drill.damageLogs() }
        perform("damaged open files") { drill, _ in drill.damageOpenFiles() }
        for _ in 0..<(cluster.groups.map == nil ? 1 : 2) {
            perform("a power cut", interruptTransaction)
        }
        perform("damaged values") { drill, _ in drill.damageValues(use: nil) }
        perform("damaged values in use") { drill, _ in drill.damageValues { self.sendCommands() } }
        for _ in 0..<2 where cluster.groups.map != nil { perform("a lost majority", loseGroup) }
        cluster.settlement.checkKeys()
    }

    private func sendCommands() {
        client.resume()
        cluster.scheduler.run(for: .milliseconds(300))
        client.pause()
    }

    private func perform(_ name: String, _ body: (DamageDrill, GroupNumber) -> Void) {
        sendCommands()
        guard cluster.settlement.settle() else { return }
        let group: GroupNumber = cluster.owner(of: random.one(of: client.slots))
        guard let drill = makeDrill(group) else { return }
        cluster.scheduler.log("drill in group \(group): \(name)")
        counts[name, default: 0] += 1
        body(drill, group)
        if cluster.settlement.settle() { client.compareState() }
    }

    /// The coordinator of a transaction dies. All groups restart from snapshots that have its locks, and one of them late.
    private func interruptTransaction(_ drill: DamageDrill, _ group: GroupNumber) {
        let numbers: [GroupNumber] = cluster.groups.map?.groups.map(\.id) ?? [.directory]
        let drills: [DamageDrill] = numbers.compactMap(makeDrill)
        let kind: LoggedStep.Kind = random.one(of: [.prepare, .decide, .decide, .commit])
        var lateGroup: GroupNumber?
        cluster.transactions.onStep = { step, group in if step.kind == kind { lateGroup = group } }
        client.resume()
        cluster.scheduler.run(for: .milliseconds(300)) { lateGroup != nil }
        cluster.transactions.onStep = { _, _ in }
        if let node = client.node {
            cluster.directory.inject(.crash(.member(node), .kill, downFor: .milliseconds(100)))
        }
        client.isActive = false
        if random.isOne(in: 2) { startMove(involving: group) }
        cluster.scheduler.run(for: .milliseconds(20))
        for drill in drills { drill.snapshotAll() }
        for drill in drills { drill.restartAll() }
        dropFrames(of: random.one(of: [lateGroup ?? group, group])) { _ in true }
        cluster.scheduler.run(for: .seconds(2))
        cluster.directory.hosting?.drops = nil
        client.pause()
    }

    private func makeDrill(_ group: GroupNumber) -> DamageDrill? {
        cluster.group(group).flatMap { DamageDrill($0, random: SplitMix64(seed: random.next())) }
    }

    private func dropFrames(of group: GroupNumber, to isCutOff: @escaping (MemberID) -> Bool) {
        cluster.directory.hosting?.drops = { _, receiver, message in
            guard case .frame(_, let id) = message else { return false }
            return id == GroupID(UInt64(group)) && isCutOff(receiver)
        }
    }

    /// The group is lost during a move. Its survivor has every write, but may lack the last steps of the move.
    private func loseGroup(_ drill: DamageDrill, _ group: GroupNumber) {
        // The directory keeps slots if the operator has cancelled their moves. Only a recovery of the whole cluster replaces it.
        guard group != .directory else { return }
        let keys: [String] = ShardedWorkloads.tags.map { "revision" + $0 }
        func writeKeys() -> [Int64] {
            cluster.callUntilServed(keys.flatMap { [["SET", $0, ""], ["KV.REVISION", $0]] })
                .compactMap(\.integer)
        }
        let revisions: [Int64] = writeKeys()
        let isBusy: Bool = random.isOne(in: 2)
        if isBusy { client.resume() }
        startMove(involving: group)
        // Self-healing would replace a replica that lags.
        let survivor: MemberID? =
            isBusy || cluster.profile.has(.selfHealing) ? nil : cutOffFollower(of: group)
        drill.loseMajority(sparing: survivor)
        cluster.directory.hosting?.drops = nil
        cluster.groups.lose(group)
        cluster.transactions.hasLostGroup = true
        repair(group)
        client.pause()
        let later: [Int64] = writeKeys()
        guard zip(revisions, later).contains(where: >=) else { return }
        cluster.violations.report(
            "revisions rise across a repair", found: "\(later)", expected: "more than \(revisions)")
    }

    /// Returns after some steps of the move.
    private func startMove(involving group: GroupNumber) {
        let slot: UInt16 = random.one(of: client.slots)
        let source: GroupNumber = cluster.owner(of: slot)
        let targets: [GroupNumber] = cluster.dataGroupNumbers.filter {
            $0 != source && (source == group || $0 == group)
        }
        guard let target = targets.randomElement(using: &random) else {
            cluster.scheduler.run(for: .milliseconds(50))
            return
        }
        var remaining: Int = random.number(in: 1...6)
        cluster.groups.onChange = { old, new in
            if (old?.outgoing?.stage, old?.incoming?.stage) != (
                new.outgoing?.stage, new.incoming?.stage
            ) {
                remaining -= 1
            }
        }
        cluster.call([.move(slot, to: target)], through: random.one(of: cluster.nodeIDs))
        cluster.scheduler.run(for: .seconds(1)) { remaining <= 0 }
    }

    /// Lets the move go on without one follower.
    /// - Returns: nil if no follower has all keys of the move.
    private func cutOffFollower(of group: GroupNumber) -> MemberID? {
        guard let leader = cluster.leader(of: group),
            cluster.groups.map?.move(involving: group).map({
                $0.source == group || cluster.groups.slots[group]?.incoming?.stage == .ready
            }) == true,
            let follower = cluster.replicas(of: group).first(where: {
                $0 !== leader && $0.status.lastIndex >= leader.status.commitIndex
            })
        else { return nil }
        dropFrames(of: group) { [node = follower.nodeID] in $0 == node }
        cluster.scheduler.run(for: .milliseconds(random.one(of: [10, 30, 300])))
        return follower.name.member
    }

    private func repair(_ group: GroupNumber) {
        var replies: [Value] = []
        for _ in 0..<100 where !cluster.scheduler.isOver {
            cluster.scheduler.run(for: .milliseconds(200))
            guard cluster.groups.map?.group(group) != nil else { return }
            let node: MemberID = random.one(of: cluster.nodeIDs)
            replies = cluster.call([["KV.GROUP", "REPAIR", "\(group)", "CONFIRM"]], through: node)
        }
        cluster.violations.report(
            "a group without a majority can be repaired", found: "\(replies)",
            expected: "a new group")
    }
}
