// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

/// Keeps the time that clients see with the wall clocks of a majority while cluster time is ahead of them. See `ClockLead`.
final class ClientClock {
    private let member: MemberState
    private let writes: WriteBatcher
    private var isProposing: Bool = false
    /// Since when a majority has confirmed the time against this member's wall clock.
    private var outvotedSince: UInt64?
    /// Since when the lead has been wrong.
    private var wrongSince: UInt64?
    private var doubtedSince: UInt64?

    /// Clocks agree if they differ by at most this many milliseconds.
    static var tolerance: Int64 { 10_000 }

    init(_ member: MemberState, _ writes: WriteBatcher) {
        (self.member, self.writes) = (member, writes)
    }

    /// Call it after each entry.
    @inline(__always)
    func learn(from store: borrowing KVStore) {
        let lead: Int64 = store.clockLead
        if lead != member.view.clockLead { member.changeView { $0.clockLead = lead } }
        catchUp(with: store.clusterTime)
    }

    func reconcile(_ status: NodeStatus) {
        let lead: Int64 = member.clockLead
        member.node.setClockLead(milliseconds: lead)
        if member.node.inspect({ $0.isSharded }) { member.node.stopCorrectingClock() }
        catchUp(with: member.node.inspect { $0.clusterTime })
        let isConfirmed: Bool =
            status.agreedClockOffset.map { $0 + lead >= -Self.tolerance } ?? false
        outvotedSince = isConfirmed && member.isWallClockBehind ? outvotedSince ?? member.now : nil
        // The other members' readings are up to a second old.
        member.isWallClockOutvoted = outvotedSince.map { member.now - $0 > 2000 } ?? false
        doubtedSince = member.doubtsTime ? doubtedSince ?? member.now : nil
        member.isDoubtRecent = doubtedSince.map { member.now - $0 < 4000 } ?? true

        let since: UInt64 = wrongSince.take() ?? member.now
        guard status.role == .leader, !isProposing, member.view.isServing, !member.isStandby,
            !member.isHalted, member.wallTime < .max,
            member.view.supports(StoreFeature.release4Commands.version),
            let offset = status.agreedClockOffset
        else { return }
        let wanted: Int64 = -offset > (lead == 0 ? Self.tolerance : 1000) ? -offset : 0
        // Steering slows cluster time down, so the lead shrinks by a second every half hour.
        guard abs(wanted - lead) >= 1000 else { return }
        guard member.now - since >= 2000 else { return wrongSince = since }
        isProposing = true
        writes.append(own: ClockLead.command(wanted)) { [weak self] _ in self?.isProposing = false }
    }

    /// A move or a repair can give the store a later time than its log has. No key would expire until the log got there.
    @inline(__always)
    private func catchUp(with storeTime: ClusterTime) {
        // A standby's store follows the time of the primary.
        guard storeTime.milliseconds > member.clusterTime, member.view.isLeader, !member.isStandby
        else { return }
        member.node.advanceClock(to: storeTime)
    }

    /// Answers `KV.CLOCK STATUS`.
    func describe(_ ticket: Ticket) {
        member.node.status { [member] status in
            let lead: Int64 = member.clockLead
            let fields: KeyValuePairs<String, Int64> = [
                "time": status.clusterTime.milliseconds - lead, "log_lead_ms": lead,
                "wall_offset_ms": status.wallClockOffset ?? 0,
                "majority_agrees": status.agreedClockOffset == nil ? 0 : 1,
                "majority_offset_ms": status.agreedClockOffset.map { $0 + lead } ?? 0,
                "leader": status.role == .leader ? 1 : 0,
            ]
            ticket.answer { writer, out in
                writer.beginMap(fields.count, to: &out)
                for (name, value) in fields {
                    writer.bulk(name, to: &out)
                    writer.integer(value, to: &out)
                }
            }
        }
    }
}
