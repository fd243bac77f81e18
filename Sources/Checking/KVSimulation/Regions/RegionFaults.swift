// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns what disturbs one cluster of a pair: its faults, its operator, and the link that leads to it.
final class RegionFaults {
    let link: RegionLink
    private let cluster: ShardedCluster
    private let schedule: [DatedFault]
    private let admin: ClusterOperator
    private let aimed: AimedFaults
    private let volumes: VolumeMistakes
    private var lateSteps: LateSteps?
    private var random: SplitMix64
    private var isActive: Bool = false

    init(_ cluster: ShardedCluster, _ schedule: [DatedFault]) {
        (self.cluster, self.schedule) = (cluster, schedule)
        random = SplitMix64(seed: cluster.directory.seed).split("region faults")
        link = RegionLink(to: cluster, random: random.split("link"))
        admin = ClusterOperator(cluster, random: random.split("operator"))
        aimed = AimedFaults(cluster, random: random.split("aimed"))
        volumes = VolumeMistakes(cluster, random: random.split("volumes"))
    }

    func start(for duration: Interval) {
        isActive = true
        forgetSteps()
        cluster.groups.onChange = { [unowned self] old, new in
            lateSteps?.observe(old, new)
            aimed.aim(at: new.group)
        }
        cluster.transactions.onStep = { [unowned self] step, group in
            lateSteps?.observe(step, of: group)
            aimed.aim(at: group, orAt: cluster.nodeIDs)
        }
        aimed.start()
        cluster.directory.startClients()
        cluster.directory.plan(schedule)
        link.startFaults(for: duration)
        admin.start()
        if cluster.profile.has(.unmountedVolumes) { volumes.start(within: 500..<3000) }
    }

    /// Takes a committed step of a standby.
    func observe(_ action: StandbyStep.Action, of group: GroupNumber) {
        guard isActive else { return }
        switch action {
        case .stop, .discard, .install, .promote:
            forgetSteps()
            aimed.aim(at: group)
        case .annotate, .copy, .receive: if random.isOne(in: 16) { aimed.aim(at: group) }
        }
    }

    func end() {
        (isActive, admin.isActive, aimed.isActive, lateSteps) = (false, false, false, nil)
        volumes.end()
        link.endFaults()
        cluster.directory.endFaults()
    }

    /// The steps of one history mean nothing in the next.
    private func forgetSteps() {
        guard cluster.profile.has(.lateSteps) else { return }
        lateSteps = LateSteps(cluster, random: SplitMix64(seed: random.next()))
        lateSteps?.addsStamps = true
    }
}
