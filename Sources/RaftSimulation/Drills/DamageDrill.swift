// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Damages the files of a healthy, idle group in ways that its members can repair. The caller
/// decides when they have converged.
package struct DamageDrill {
    private let drill: Drill
    private var group: SimulatedGroup { drill.group }
    private var members: [SimulatedMember] { drill.healthy }

    /// Prepares to damage the files of a cluster's members.
    /// - Returns: nil unless the group has several members, all of which serve and are undamaged.
    package init?<Machine: ~Copyable>(_ cluster: SimulatedCluster<Machine>, random: SplitMix64) {
        drill = Drill(cluster.group, among: cluster.group.members, random: random) { _, _ in }
        guard drill.leader != nil, members.count > 1,
            members.count == cluster.configuration.members.count, drill.isIntact
        else { return nil }
    }

    package func snapshotAll() { members.forEach(drill.snapshot) }

    /// Cuts the power of all members.
    package func restartAll() {
        for member in members { group.supervisor.crash(member, .powerCut(.draw(&drill.random))) }
        startAll()
    }

    /// Kills all members, and damages the logs or snapshots of up to all but one. In most runs the members must then
    /// repair them without a leader.
    package func damageLogs() {
        // Make the members' snapshots end at different entries, with short logs of several terms after them.
        for _ in 0..<drill.random.below(4) {
            for member in members where drill.flip() { drill.snapshot(member) }
            for _ in 0...drill.random.below(3) { drill.appendEntry() }
            if drill.flip() { drill.transfer() }
        }
        // Wait until each idle log has written its sync watermark, which marks its end as durable.
        group.scheduler.run(for: .milliseconds(200))
        for member in members { group.supervisor.crash(member, .kill) }
        let intact: SimulatedMember? = drill.random.pick(mostCurrent)
        for member in members where member !== intact && drill.random.below(8) > 0 {
            member.disk.dropCaches()
            if drill.flip(), damageBesideSnapshot(member), drill.flip() { continue }
            for _ in 0...drill.random.below(2) { damageRepairably(member) }
        }
        startAll()
    }

    /// Damages or deletes a file of a running member, and requires that the member could restart after a scrub.
    package func damageOpenFiles() {
        guard let member = drill.random.pick(members) else { return }
        if drill.flip() { drill.snapshot(member) }
        let atlas: LogAtlas = LogAtlas(member.disk)
        if drill.flip(),
            let place = drill.random.pick(
                [atlas.identity.first, atlas.snapshot, atlas.newest].compactMap { $0 })
        {
            group.scheduler.log("member \(member.id) loses \(place.path)")
            try? member.disk.remove(place.path)
            if place == atlas.snapshot {
                member.rules.snapshots.lostNewest(in: SnapshotFiles(disk: member.disk))
            }
            member.trouble.noteDamage(to: [place.path])
        } else {
            drill.damage(member, .rot, drill.flip() ? .log : .snapshot)
        }
        group.values.scrub([member])
        let files: SnapshotFiles = SnapshotFiles(disk: member.disk)
        for index in files.indexes where files.bytes(at: index).map(SnapshotFiles.isIntact) != true
        {
            group.fail(
                "a scrub leaves no damaged snapshot",
                found: "\(member.id) still has the damaged snapshot at entry \(index)",
                expected: "only intact snapshots")
        }
        group.supervisor.crash(member, .kill)
        if trialStart(member, member.disk.clone())?.isWhole != true {
            group.fail(
                "a member can restart after a scrub",
                found:
                    "\(member.id) cannot, after damage to \(member.trouble.damagedPaths.sorted())",
                expected: "a snapshot and the log after it")
        }
        startAll()
    }

    /// Damages live values on all members but one, and requires that a scrub repairs those that are left.
    /// - Parameter use: Sends commands before the scrub. Without it, every member must keep its state.
    package func damageValues(use: (() -> Void)?) {
        damageValues(among: members, sparing: drill.random.pick(members), use: use)
    }

    /// Damages values and requires their repair, twice. The second time, the member that supplied them at first is down.
    func damageValuesAndStopSource() {
        guard let source = drill.random.pick(members) else { return }
        damageValues(among: members, sparing: source, use: nil)
        let others: [SimulatedMember] = members.filter { $0 !== source }
        guard group.failure == nil, drill.isDispensable(source) else { return }
        group.supervisor.crash(source, .kill)
        if drill.wait(until: { drill.leader != nil }) {
            damageValues(among: others, sparing: drill.random.pick(others), use: nil)
        }
        startAll()
    }

    private func damageValues(
        among members: [SimulatedMember], sparing intact: SimulatedMember?, use: (() -> Void)?
    ) {
        let victims: [SimulatedMember] = members.filter { $0 !== intact && $0.values.isActive }
        guard !victims.isEmpty else { return }
        for member in victims { drill.snapshot(member) }
        let states: [Int] = victims.map(\.values.stateNumber)
        for member in victims { damageLiveValues(of: member) }
        use?()
        group.values.scrub(victims.filter(group.isMember)) {
            // Sometimes request a new snapshot, which replaces the snapshot manifest that the scrub is reading.
            guard drill.flip() else { return }
            group.scheduler.run(for: .milliseconds(drill.random.next(below: 20)))
            for member in victims where member.isServing {
                group.snapshots.startSnapshot(on: member)
            }
        }
        guard use == nil, victims.map(\.values.stateNumber) != states else { return }
        group.fail(
            "a value that a peer has is repaired in place",
            found: "one of \(victims.map(\.id)) has rebuilt its state", expected: "no interruption")
    }

    /// Wipes all members but one.
    /// - Parameter survivor: The member to spare; nil to pick one that has every committed entry.
    package func loseMajority(sparing survivor: MemberID?) {
        let all: [SimulatedMember] = group.members.filter(\.isUp)
        for member in all { group.supervisor.crash(member, .kill) }
        let spared: MemberID? = survivor ?? drill.random.pick(mostCurrent)?.id
        for member in all where member.id != spared { group.supervisor.wipe(member) }
        for member in all { group.world.primary.supervisor.start(member.primary) }
    }

    private var mostCurrent: [SimulatedMember] {
        let ends: [LogEnd] = members.map {
            let image: LogChecker.Image = group.checks.logs.ghosts[$0.position].durable
            return LogEnd(term: image.log.last?.term ?? .zero, index: image.lastIndex)
        }
        return zip(members, ends).filter { $1 == ends.max() }.map(\.0)
    }

    private func startAll() {
        for member in members { group.world.primary.supervisor.start(member.primary) }
    }

    private func trialStart(_ member: SimulatedMember, _ disk: SimulatedDisk) -> RecoveredLog? {
        try? group.losses.recover(member, from: disk)
    }

    /// Damages a member's log or snapshot in a way that needs a repair and allows one. It gives up
    /// after eight attempts.
    ///
    /// Damage to the end of a log is not repaired, and damage to compacted entries needs no repair.
    private func damageRepairably(_ member: SimulatedMember) {
        for _ in 0..<8 {
            let damage: DiskDamage = DiskDamage(
                .rot, drill.random.below(8) == 0 ? .snapshot : .log, choice: drill.random.next())
            let copy: SimulatedDisk = member.disk.clone()
            guard !copy.damage(damage).isEmpty, let log = trialStart(member, copy),
                !log.isWhole || damage.place == .snapshot
            else { continue }
            group.scheduler.log("member \(member.id): \(damage)")
            _ = group.troubles.damage(member, damage)
            return
        }
    }

    /// Damages the log near the newest snapshot's index: the write that holds the snapshot's last entry, or one of the
    /// two entries after it.
    /// - Returns: False if there is no such damage that the members could repair.
    private func damageBesideSnapshot(_ member: SimulatedMember) -> Bool {
        guard let log = trialStart(member, member.disk.clone()) else { return false }
        let index: LogIndex = log.origin.last.index + (drill.flip() ? 1 : drill.random.below(3))
        guard let position = log.map.position(of: index) else { return false }
        let atlas: LogAtlas = LogAtlas(member.disk)
        guard
            let write = atlas.writes.first(where: {
                UInt64($0.path.dropFirst(4).prefix { $0 != "." }) == position.segment
                    && $0.range.contains(position.offset)
            })
        else { return false }
        let offset: Int = position.offset + drill.random.below(64)
        let copy: SimulatedDisk = member.disk.clone()
        copy.flipBit(write.path, at: offset)
        guard trialStart(member, copy) != nil else { return false }
        group.scheduler.log("member \(member.id): damage to entry \(index), beside its snapshot")
        member.disk.flipBit(write.path, at: offset)
        member.trouble.noteDamage(to: [write.path])
        return true
    }

    private func damageLiveValues(of member: SimulatedMember) {
        let files: SnapshotFiles = SnapshotFiles(disk: member.disk)
        let share: Int = 2 << drill.random.below(3)
        for address in files.indexes.last.flatMap(files.manifest)?.addresses ?? []
        where drill.random.below(share) == 0 {
            // Usually flip several bits of the value, because a member corrects a single flipped bit by itself.
            for bit in 0...drill.random.below(4) {
                member.disk.flipBit(
                    address.path,
                    at: address.offsets.lowerBound + drill.random.below(address.offsets.count),
                    bit: bit)
            }
            member.trouble.damagedValues.append(address.path)
        }
    }
}
