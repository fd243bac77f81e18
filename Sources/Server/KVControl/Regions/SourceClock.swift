// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// Keeps ``GroupNote/clockLead`` true on a standby's leader, so that TTLs keep their length through a promotion.
struct SourceClock {
    private let member: MemberState
    /// What the lead can be, according to the latest reply.
    private var measured: ClosedRange<Int64>?
    /// A jump of the log that waits until the lead which accounts for it is logged.
    private var jump: (lead: Int64, time: Int64)?
    /// When the log has last jumped. Replies to earlier requests do not count.
    private var jumpedAt: UInt64 = 0

    /// Smaller changes of the lead are not logged.
    private static var tolerance: Int64 { 250 }
    /// The library moves the log's time by at most 25 days at once.
    private static var longestJump: Int64 { 20 * 86_400_000 }

    init(_ member: MemberState) { self.member = member }

    /// Takes the time of the source's store, which it has read at some point of the round trip.
    mutating func heard(_ time: Int64, askedAt start: UInt64) {
        guard 0..<1 << 52 ~= time, start > jumpedAt else { return }
        let (lead, roundTrip): (Int64, Int64) = (member.logTime - time, Int64(member.now - start))
        measured = (lead - roundTrip - Self.tolerance)...(lead + Self.tolerance)
    }

    /// Logs a new lead if one is needed. Where it is uncertain, it is rather too large, which can only make TTLs longer.
    mutating func step(_ note: GroupNote, _ steps: StepWriter) {
        if let (lead, time) = jump.take(), note.clockLead == lead {
            (measured, jumpedAt, member.wantedLogTime) = (nil, member.now, nil)
            member.node.advanceClock(to: ClusterTime(milliseconds: time))
        }
        // Without a logged lead, the store relates to this log as it did to the one that it comes from.
        let current: Int64 = note.clockLead ?? member.clock.skipped
        if let measured, !measured.contains(note.isInstalled ? current : note.copyClockLead ?? 0) {
            let logged: WritableKeyPath<GroupNote, Int64?> =
                note.isInstalled ? \.clockLead : \.copyClockLead
            return steps.submit(.annotate) {
                $0[keyPath: logged] = measured.upperBound - Self.tolerance
            }
        }
        // A restart takes the log's time from the wall clocks. It would shorten every TTL if the log had not followed them.
        guard let wanted = member.wantedLogTime.take(),
            wanted - member.logTime > ClientClock.tolerance
        else { return }
        let length: Int64 = min(wanted - member.logTime, Self.longestJump)
        jump = (current + length, member.logTime + length)
        steps.submit(.annotate) {
            $0.clockLead = current + length
            if !$0.isInstalled { $0.copyClockLead = ($0.copyClockLead ?? 0) + length }
        }
    }
}
