// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// The node's status.
extension NodeLane where Machine: ~Copyable {
    func status(at now: Moment) -> NodeStatus {
        var (index, hash): (LogIndex, UInt64?) = (lifecycle.discardedIndex ?? .zero, nil)
        if let summary = blocking?.summary {
            (index, hash) = (summary.index, summary.stateHash)
        } else if lifecycle.isLoaded {
            (index, hash) = (applier.index, applier.stateHash)
        }
        var status = member.status(appliedIndex: index, stateHash: hash, at: now)
        status.proposalTimes = proposalTimes.histogram
        status.logWriteTimes = disk.logWriteTimes
        status.turnTimes = turnTimes
        status.foreignCaller = addressed?.foreignCaller
        status.advertisedAddress = member.advertisedAddress
        return status
    }

    /// Saves the current status, to answer status requests after the node has stopped.
    func noteStatus(at now: Moment) {
        let last = status(at: now)
        lastStatus.withLock { $0 = last }
    }

    var standby: StandbyState {
        guard lifecycle.isLoaded else { return StandbyState() }
        return blocking?.summary.standby ?? applier.standby
    }

    var clusterTime: ClusterTime { member.replica?.currentClusterTime(at: moment) ?? .zero }

    /// True if there are client sessions or idempotency tokens, or if that is unknown because no state is loaded.
    var hasRetryRecords: Bool {
        !lifecycle.isLoaded
            || blocking?.summary.hasSessions ?? applier.sessions.hasClients(at: clusterTime)
    }

    var refusesGrowth: Bool {
        member.replica?.isAnyDiskFull() == true
            && member.replica?.isGrowthRefused(at: moment) == true
    }
}
