// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
import RESP
import Raft

/// Keeps the time that clients see with the wall clocks of a majority, and the log's time with that. See `ClockSetting`.
package final class ClientClock {
    /// Set in a data group that shows the directory's time: how far that is ahead of the group's, in milliseconds.
    package var directoryLead: Int64?

    private let member: MemberState
    private let writes: WriteBatcher
    private var isProposing: Bool = false
    /// Since when a majority has confirmed the time against this member's wall clock.
    private var outvotedSince: UInt64?
    /// Since when the lead has been wrong.
    private var wrongSince: UInt64?
    private var doubtedSince: UInt64?
    /// Since when the log has been behind the time that clients see.
    private var behindSince: UInt64?
    /// Until when `KV.CLOCK CORRECT` lets the log follow at once.
    private var forcedUntil: UInt64 = 0
    private var readings: MicrosecondClock = MicrosecondClock()

    /// Clocks agree if they differ by at most this many milliseconds.
    package static var tolerance: Int64 { 10_000 }

    init(_ member: MemberState, _ writes: WriteBatcher) {
        (self.member, self.writes) = (member, writes)
    }

    /// Before this version, only a jump of the log can move time forward, which ends TTLs early.
    private var keepsTTLs: Bool { member.view.supports(StoreFeature.steadyTTLs.version) }

    /// Call it after each entry.
    @inline(__always)
    func learn(from store: borrowing KVStore) {
        if store.clockSetting != member.clock {
            member.learn(store.clockSetting, at: store.storeTime)
        }
        catchUp(with: store.clusterTime)
    }

    func reconcile(_ status: NodeStatus, atOnce: Bool = false) {
        member.node.setClockLead(milliseconds: member.logLead)
        if keepsTTLs || member.node.inspect({ $0.isSharded }) { member.node.stopCorrectingClock() }
        let storeTime: ClusterTime = member.node.inspect { $0.clusterTime }
        catchUp(with: storeTime)
        judgeWallClock(status)
        guard !member.isStandby else { return reconcileStandby(status) }
        (member.sourceLead, member.wantedLogTime) = (nil, nil)
        let since: UInt64 = wrongSince.take() ?? member.now
        var setting: ClockSetting = member.clock
        behindSince = setting.logLead < -Self.tolerance ? behindSince ?? member.now : nil
        guard status.role == .leader, storeTime <= status.clusterTime else { return }
        // A restart, a restore and a promotion take the log's time from the wall clocks, so it must not stay behind them.
        if mayLogFollow(by: -setting.logLead), !member.node.hasRetryRecords {
            setting.skipped = -setting.lead
            return propose(setting)
        }
        guard let wanted = wantedLogLead(status) else { return }
        guard atOnce || member.now - since >= requiredDuration(for: wanted, status) else {
            return wrongSince = since
        }
        setting.lead = wanted - setting.skipped
        propose(setting)
    }

    /// Returns the time for a `TIME` outside scripts, in microseconds.
    ///
    /// It is later than the member's earlier ones, and than those of the scripts that it has applied.
    func takeReading() -> Int64 {
        let now: Int64 = member.clientTime
        guard member.view.supports(StoreFeature.independentCommands.version) else {
            return now &* 1000
        }
        readings.followCorrection(to: now)
        readings.raise(to: member.node.inspect { $0.latestScriptTime }, at: now)
        // The fraction comes from the member's own clock, so that members seldom give the same reading.
        let reading: Int64 = readings.next(
            at: now, plus: Int64(member.time.nanoseconds / 1000 % 1000))
        member.unloggedReading = reading
        return reading
    }

    /// Answers `KV.CLOCK CORRECT`.
    func correct() {
        guard keepsTTLs else { return member.node.correctClock() }
        forcedUntil = member.now + 60_000
        member.node.status { [weak self] in self?.reconcile($0, atOnce: true) }
    }

    /// Logs a setting, unless this member does not lead or another one is on its way.
    package func propose(_ setting: ClockSetting) {
        guard !isProposing, member.view.isLeader, member.view.isServing, !member.isStandby,
            !member.isHalted
        else { return }
        isProposing = true
        writes.append(own: setting.command) { [weak self] _ in self?.isProposing = false }
    }

    /// A standby's store has its source's time. Only its log follows the wall clocks, through ``SourceClock``.
    private func reconcileStandby(_ status: NodeStatus) {
        member.sourceLead = GroupNote(member.node.standby).clockLead
        let lag: Int64 = member.wallTime < .max ? status.agreedClockOffsetMilliseconds ?? 0 : 0
        (behindSince, wrongSince) = (lag > Self.tolerance ? behindSince ?? member.now : nil, nil)
        let isDue: Bool =
            behindSince.map { member.now - $0 >= requiredDuration(for: -lag, status) } ?? false
        member.wantedLogTime =
            isDue && status.role == .leader && mayLogFollow(by: lag)
            ? status.clusterTime.milliseconds + lag : nil
    }

    private func mayLogFollow(by lag: Int64) -> Bool {
        guard let behindSince, keepsTTLs else { return false }
        // The log cannot go back, and archives expire by its time. So a step of more than a day has to last ten minutes.
        return lag <= 86_400_000 || member.now < forcedUntil || member.now - behindSince >= 600_000
    }

    /// - Returns: nil if the lead is right, or is not for this group's wall clocks to decide.
    private func wantedLogLead(_ status: NodeStatus) -> Int64? {
        guard directoryLead == nil, member.wallTime < .max,
            member.view.supports(StoreFeature.release4Commands.version),
            let offset = status.agreedClockOffsetMilliseconds
        else { return nil }
        let lead: Int64 = member.logLead
        let needed: Int64 = keepsTTLs ? -offset : max(0, -offset)
        let wanted: Int64 = abs(needed) > (lead == 0 ? Self.tolerance : 1000) ? needed : 0
        // Steering moves the log's time towards the wall clocks, so the lead shrinks by a second every half hour.
        return abs(wanted - lead) >= 1000 ? wanted : nil
    }

    /// How long the wall clocks must ask for a lead, in milliseconds.
    private func requiredDuration(for wanted: Int64, _ status: NodeStatus) -> UInt64 {
        guard wanted < min(0, member.logLead) - Self.tolerance else { return 2000 }
        if case .jumpRefused = status.clockAlarm { return .max }
        guard member.logLead - wanted <= member.options.process.clockJumpLimit else { return .max }
        // The log cannot go back afterwards, and nothing confirms the clock of a sole voter.
        return status.voters.count > 1 ? 2000 : 60_000
    }

    private func judgeWallClock(_ status: NodeStatus) {
        if directoryLead == nil {
            member.isWallClockOutvoted = false
            member.majorityOffset = status.agreedClockOffsetMilliseconds.map { $0 + member.logLead }
            let isConfirmed: Bool =
                member.majorityOffset.map {
                    $0 * (member.isWallClockBehind ? -1 : 1) <= Self.tolerance
                } ?? false
            outvotedSince = isConfirmed && member.questionsTime ? outvotedSince ?? member.now : nil
            // The other members' readings are up to a second old.
            member.isWallClockOutvoted = outvotedSince.map { member.now - $0 > 2000 } ?? false
        }
        doubtedSince =
            member.questionsTime && member.view.isServing ? doubtedSince ?? member.now : nil
        member.isDoubtRecent = doubtedSince.map { member.now - $0 < 4000 } ?? true
    }

    /// A skip, a move or a repair can give the store a later time than its log has. No key would expire until the log got there.
    @inline(__always)
    private func catchUp(with storeTime: ClusterTime) {
        // A standby's store follows the time of the primary.
        guard storeTime.milliseconds > member.logTime, member.view.isLeader, !member.isStandby
        else { return }
        member.node.advanceClock(to: storeTime)
    }

    /// Answers `KV.CLOCK STATUS`.
    func describe(_ ticket: Ticket) {
        member.node.status { [member, directoryLead, keepsTTLs] status in
            let lead: Int64 = member.logLead
            let majority: Int64? =
                if let directoryLead {
                    member.majorityOffset.map { $0 + directoryLead }
                } else {
                    status.agreedClockOffsetMilliseconds.map { $0 + lead }
                }
            let fields: KeyValuePairs<String, Int64> = [
                "time": status.clusterTime.milliseconds - lead, "log_lead_ms": lead,
                "wall_offset_ms": status.wallClockOffsetMilliseconds ?? 0,
                "majority_agrees": majority == nil ? 0 : 1, "majority_offset_ms": majority ?? 0,
                "leader": status.role == .leader ? 1 : 0, "keeps_ttls": keepsTTLs ? 1 : 0,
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
