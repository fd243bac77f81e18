// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// What a node says of itself.
extension NodeLane where Machine: ~Copyable {
    func status(at now: Moment) -> NodeStatus {
        var status = member.status(
            appliedIndex: lifecycle.discardedIndex ?? applier.index,
            stateHash: lifecycle.discardedIndex == nil && !applier.isHalfway
                ? applier.stateHash : nil, at: now)
        status.proposalTimes = proposalTimes.histogram
        status.logWriteTimes = disk.logWriteTimes
        status.turnTimes = turnTimes
        status.foreignCaller = addressed?.foreignCaller
        return status
    }

    /// Notes how the node is doing, for those who ask when it has ended.
    func noteStatus(at now: Moment) {
        let last = status(at: now)
        lastStatus.withLock { $0 = last }
    }

    var clusterTime: ClusterTime { member.replica?.glanceAtClock(at: moment) ?? .zero }

    var refusesGrowth: Bool {
        member.replica?.glanceAtFullDisks() == true
            && member.replica?.glanceAtRoom(at: moment) == true
    }
}
