// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Changes the roles of two clusters with `KV.REGION`, and lets a superseded primary rejoin.
final class RegionOperator {
    private enum Change {
        case plannedSwitch, promotion
        /// Promotes the standby, or the primary again, while a planned switch may be under way.
        case interruption, cancellation
    }

    private(set) var refusedCount: Int = 0
    private let regions: [Region]
    private var random: SplitMix64
    private var plan: [Change]
    private var nextChange: MonotonicTime = .zero
    /// The primary's epoch and phase when the first change of the plan was first sent.
    private var attempt: (epoch: UInt64, phase: RegionRecord.Phase)?
    private var connection: ClientConnection?

    init(_ regions: [Region], random: SplitMix64) {
        (self.regions, self.random) = (regions, random)
        plan = self.random.one(of: [
            [], [.plannedSwitch], [.plannedSwitch], [.plannedSwitch, .plannedSwitch],
            [.promotion], [.promotion], [.promotion, .plannedSwitch], [.promotion, .promotion],
            [.plannedSwitch, .promotion], [.plannedSwitch, .interruption],
            [.plannedSwitch, .cancellation],
            [.plannedSwitch, .cancellation, .promotion],
        ])
    }

    /// The cluster of the latest promotion, and the other one.
    var roles: (primary: Region, standby: Region) {
        regions[1].record.promotion?.epoch ?? 0 > regions[0].record.promotion?.epoch ?? 1
            ? (regions[1], regions[0]) : (regions[0], regions[1])
    }

    /// True if the standby rightly asks to be created again: a forced promotion has lost the entry that has enabled sharding
    /// or removed a group.
    var isStandbyUnfit: Bool {
        let (primary, standby) = roles
        guard primary.record.promotion?.isForced == true, let own = standby.cluster.groups.map,
            standby.status?.problem?.hasPrefix("this cluster's groups cannot hold") == true
        else { return false }
        return primary.cluster.groups.map?.groups.contains {
            $0.id <= own.lastGroup && own.group($0.id) == nil
        } ?? true
    }

    var isDone: Bool {
        let (primary, standby) = roles
        return connection?.isBusy != true && primary.record.phase == .primary
            && !primary.record.notifiesPeer
            && (plan.isEmpty && standby.follows(primary) || isStandbyUnfit)
    }

    func start(for duration: Interval) {
        pause(upTo: duration.nanoseconds / 1_000_000 / UInt64(max(1, plan.count)))
    }

    /// Drops the changes of role that remain if the standby is unfit.
    func stop() {
        if !plan.isEmpty, isStandbyUnfit { cover(.unfitStandbyLeftAlone) }
        plan = []
    }

    /// Sends the next command, if one is due.
    func act() {
        guard connection?.isBusy != true else { return }
        let (primary, standby) = roles
        if let attempt, attempt != (primary.record.epoch, primary.record.phase) { finishChange() }
        if standby.record.phase == .superseded {
            if random.isOne(in: 4) { send(["FOLLOW", primary.id, "primary:6379"], to: standby) }
        } else if primary.record.phase == .yielding,
            standby.status?.problem?.hasSuffix("it is yielding") == true
        {
            // The standby needs a new copy, which only a primary gives.
            send(["PROMOTE"], to: primary)
        } else if let change = plan.first, primary.cluster.scheduler.now >= nextChange {
            begin(change, primary, standby)
        }
    }

    private func begin(_ change: Change, _ primary: Region, _ standby: Region) {
        let isStable: Bool = primary.record.phase == .primary && !primary.record.notifiesPeer
        switch change {
        case .plannedSwitch:
            guard isStable, standby.follows(primary) else { return }
            send(["YIELD", standby.id, "standby:6379"], to: primary)
        case .promotion:
            guard isStable else { return }
            send(["PROMOTE"], to: standby)
        case .interruption, .cancellation:
            guard primary.record.phase == .yielding else { return finishChange() }
            send(["PROMOTE"], to: change == .interruption ? standby : primary)
        }
        attempt = (primary.record.epoch, primary.record.phase)
    }

    private func finishChange() {
        (plan, attempt) = (Array(plan.dropFirst()), nil)
        pause(upTo: plan.first == .interruption || plan.first == .cancellation ? 100 : 1200)
    }

    private func pause(upTo milliseconds: UInt64) {
        nextChange =
            regions[0].cluster.scheduler.now + .milliseconds(random.next(below: milliseconds + 1))
    }

    private func send(_ arguments: [String], to region: Region) {
        connection?.close()
        connection = region.cluster.connectToAnyNode(&random)
        connection?.call([["KV.REGION"] + arguments]) { [weak self] result in
            guard result.replies.first?.text?.hasPrefix("ERR the standby's first copy") == true
            else { return }
            self?.refusedCount += 1
            self?.pause(upTo: 1000)
        }
    }
}
