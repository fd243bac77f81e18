// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Maintains one replica's holds: for the archive, for each standby, and for a merge with a former primary.
///
/// A hold only advances, and an old one only keeps more. So the replicas exchange theirs without the log.
final class LogRetainer {
    private let group: GroupNumber
    private let member: MemberState
    private unowned let calls: GroupCalls
    private let switchboard: Switchboard
    private let steps: StepWriter
    /// The reports that the other replicas have yet to get.
    private var unsent: [LogHold] = []
    /// In milliseconds.
    private var nextSend: UInt64 = 0
    private var nextRepeat: UInt64 = 0

    init(
        _ group: GroupNumber, _ member: MemberState, _ calls: GroupCalls,
        _ switchboard: Switchboard,
        _ steps: StepWriter
    ) {
        (self.group, self.member, self.calls) = (group, member, calls)
        (self.switchboard, self.steps) = (switchboard, steps)
    }

    /// True once a standby's copy has replaced the history that the holds were for.
    private var isFollowing: Bool { member.isStandby && steps.note.isInstalled }

    private func accepts(_ hold: LogHold) -> Bool {
        guard !isFollowing else { return false }
        guard hold.name != LogHold.archiveName else { return member.options.region.hasArchive }
        // A forgotten cluster that has come back as a standby has advanced its hold.
        return hold.index > steps.note.fork?.ownIndex ?? .zero
            || !switchboard.forgottenClusters.withLock { $0.contains(hold.name) }
    }

    /// Takes a receiver's own report, and passes it on.
    func report(_ reported: LogHold) {
        let hold: LogHold = LogHold(
            reported.name, after: min(reported.index, member.appliedIndex),
            needsState: reported.needsState)
        guard accepts(hold), member.view.supports(.logHolds),
            member.status?.retention.holds.contains(hold) != true
        else { return }
        member.node.holdLog(hold)
        if unsent.isEmpty {
            calls.after(milliseconds: max(nextSend, member.now) - member.now) { [weak self] in
                guard let self else { return }
                nextSend = member.now + 500
                send(exchange(&unsent, with: []))
            }
        }
        unsent = unsent.filter { $0.name != hold.name }.suffix(LogHold.maximumCount) + [hold]
    }

    /// Takes the holds of another replica.
    func learn(_ holds: [LogHold]) {
        let own: [LogHold] = member.status?.retention.holds ?? []
        for hold in holds where accepts(hold) {
            if !own.contains(where: { $0.name == hold.name && $0.index >= hold.index }) {
                member.node.holdLog(hold)
            }
        }
    }

    /// - Parameter hasCaughtUp: False while the replica may be replaying an earlier role.
    func observe(_ status: NodeStatus, hasCaughtUp: Bool) {
        let holds: [LogHold] = status.retention.holds
        if group == .directory {
            switchboard.forgottenClusters.withLock {
                $0 = steps.note.record?.lineage.forgotten ?? []
            }
            switchboard.logHolders.withLock {
                $0 = status.retention.activeHolds.filter(\.needsState).map(\.name)
            }
        }
        for hold in holds where hasCaughtUp && !accepts(hold) {
            member.node.releaseLog(heldBy: hold.name)
        }
        guard member.view.supports(.logHolds) else { return }
        if !member.isStandby { learn(impliedHolds) }
        // A replica may be new, or have missed a report.
        if member.view.isLeader, !holds.isEmpty, member.now >= nextRepeat {
            nextRepeat = member.now + 2000
            send(holds)
        }
    }

    /// The holds that are needed before their receivers have said anything.
    private var impliedHolds: [LogHold] {
        let fork: Fork? = steps.note.fork
        let start: LogIndex = fork?.ownIndex ?? .zero
        // A group that was created later is needed from its first entry.
        let clusters: [String] =
            fork == nil && group != .directory
            ? switchboard.logHolders.withLock { $0 } : fork?.formerPrimary.map { [$0] } ?? []
        return [.archive(after: start)] + clusters.map { .cluster($0, after: start) }
    }

    private func send(_ holds: [LogHold]) {
        guard let status = member.status else { return }
        for peer in status.configuration?.members ?? [] where peer.id != status.member {
            guard let node = group == .directory ? peer.id : status.node(of: peer.id) else {
                continue
            }
            calls.tell(.holds(holds), to: group, on: node)
        }
    }
}
