// SPDX-License-Identifier: Apache-2.0

extension Member {
    /// Returns the member's status, without the histograms, which its driver measures.
    /// - Parameters:
    ///   - appliedIndex: The last entry that the state machine has applied completely.
    ///   - stateHash: The hash of the state at that index.
    package func status(appliedIndex: LogIndex, stateHash: UInt64?, at now: Moment) -> NodeStatus {
        let core = replica?.core
        let id = configuration.member
        let isLoading: Bool =
            switch phase {
            case .loading, .recovering: true
            case .bootstrapping, .repairing, .serving, .draining, .closing, .ended: false
            }
        return NodeStatus(
            member: id, cluster: replica?.cluster, role: core?.role ?? .follower,
            isLearner: core?.configuration.learners.contains(id) ?? false,
            term: core?.term ?? .zero, leader: core?.leader,
            commitIndex: core?.commitIndex ?? .zero, appliedIndex: appliedIndex,
            stateHash: stateHash, stateAge: replica?.stateAge(at: now),
            lastIndex: core?.log.lastIndex ?? .zero, snapshotIndex: replica?.snapshotIndex ?? .zero,
            isTakingSnapshot: replica?.isTakingSnapshot ?? false, logBytes: replica?.logBytes ?? 0,
            voters: core?.configuration.voters ?? [], learners: core?.configuration.learners ?? [],
            diskSilence: diskSilence(at: now), isDiskFull: isDiskFull,
            clusterTime: replica?.clusterTime(at: now) ?? .zero,
            wallClockOffsetMilliseconds: replica?.timekeeper.wallClockOffset(at: now),
            clockAlarm: replica?.timekeeper.alarm,
            machineVersion: replica?.versions.active.machine, machineVersions: abilities.machine,
            configuration: core?.configuration,
            configuredAt: core?.configurations.newest.index ?? .zero,
            followers: core?.leadership?.progress.map { FollowerStatus($0, at: now.monotonic) }
                ?? [], waitingBytes: replica?.proposals.byteCount ?? 0,
            durableIndex: core?.durability.durableIndex ?? .zero, halt: replica?.halt,
            skippedCommands: replica?.containment.gate.skipCount ?? 0,
            lastTerm: core?.logEnd.term ?? .zero,
            pendingSnapshotIndex: replica?.snapshots.local.pendingIndex ?? .zero,
            isLoading: isLoading, disk: diskHealth(at: now),
            health: replica?.health.summary ?? GroupHealth(),
            agreedClockOffsetMilliseconds: core.flatMap {
                replica?.timekeeper.agreedOffset($0, configuration.options, at: now)
            }, usesLeases: usesLeases, holdsLease: core?.leaseEnd(at: now.monotonic) != nil,
            retention: retention.status, applyBarrier: replica?.containment.gate.barrier)
    }
}
