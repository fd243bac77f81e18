// SPDX-License-Identifier: Apache-2.0

internal import Platform

// What a node says of itself.
extension NodeLane where Machine: ~Copyable {
    func status(at now: Moment) -> NodeStatus {
        let core = member.replica?.core
        let id = member.configuration.member
        return NodeStatus(
            member: id, cluster: member.replica?.cluster,
            role: core?.role ?? .follower,
            isLearner: core?.configuration.learners.contains(id) ?? false,
            term: core?.term ?? .zero, leader: core?.leader,
            commitIndex: core?.commitIndex ?? .zero, appliedIndex: discardedIndex ?? applier.index,
            stateHash: discardedIndex == nil ? applier.stateHash : nil,
            stateAge: member.replica?.stateAge(at: now),
            lastIndex: core?.log.lastIndex ?? .zero,
            snapshotIndex: member.replica?.snapshotIndex ?? .zero,
            isTakingSnapshot: member.replica?.isTakingSnapshot ?? false,
            logBytes: member.replica?.logBytes ?? 0, voters: core?.configuration.voters ?? [],
            learners: core?.configuration.learners ?? [],
            diskSilence: member.diskSilence(at: now), isDiskFull: member.isDiskFull,
            clusterTime: member.replica?.clusterTime(at: now) ?? .zero,
            wallClockOffset: member.replica?.wallClockOffset(at: now),
            clockAlarm: member.replica?.clockAlarm,
            machineVersion: member.replica?.versions.machine,
            machineVersions: applier.abilities.machine,
            configuration: core?.configuration,
            configuredAt: core?.configurations.newest.index ?? .zero,
            followers: core?.leadership?.progress.map { FollowerStatus($0, at: now.monotonic) }
                ?? [], waitingBytes: member.replica?.outbox.byteCount ?? 0,
            proposalTimes: proposalTimes.histogram,
            logWriteTimes: logLane?.writeTimes ?? DurationHistogram(), turnTimes: turnTimes)
    }

    /// Notes how the node is doing, for those who ask when it has ended.
    func noteStatus(at now: Moment) {
        let last = status(at: now)
        lastStatus.withLock { $0 = last }
    }

    var clusterTime: ClusterTime { member.replica?.glanceAtClock(at: moment) ?? .zero }

    var refusesGrowth: Bool { member.replica?.glanceAtRoom(at: moment) ?? false }
}
