// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the time at which the member's state was last known to be current, and renews it with linearizable reads.
///
/// A read succeeds only if a majority has confirmed the leader, and this member has applied all that was committed before.
/// So the monitor notices a partition, a leader without a majority, and a member that lags.
final class ContactMonitor {
    private let member: MemberState
    /// When the last successful probe started, or the monitoring did. All times are in milliseconds.
    private var confirmedAt: UInt64 = 0
    private var nextProbeAt: UInt64 = 0
    private var isProbing = false

    /// The age of the last confirmation at which the member counts as cut off. An ordinary election is shorter.
    private static var limit: UInt64 { 2000 }
    private static var probeInterval: UInt64 { 250 }
    private static var probeTimeout: Interval { .milliseconds(1500) }

    init(_ member: MemberState) { self.member = member }

    var isCutOff: Bool { member.now >= confirmedAt + Self.limit }

    /// When ``probeIfDue()`` has work, or ``isCutOff`` becomes true.
    var nextCheck: UInt64 {
        min(isProbing ? .max : nextProbeAt, isCutOff ? .max : confirmedAt + Self.limit)
    }

    /// Starts to monitor. Nothing has been cached so far, so nothing is out of date.
    func start() {
        confirmedAt = member.now
        nextProbeAt = member.now
    }

    func probeIfDue() {
        guard !isProbing, member.now >= nextProbeAt else { return }
        let start = member.now
        isProbing = true
        nextProbeAt = start + Self.probeInterval
        let probe = NodeRead(consistency: .linearizable, timeout: Self.probeTimeout)
        member.node.read(probe) { [weak self] _, _ in
            self?.finishProbe(confirming: start)
            return true
        } failure: { [weak self] _ in
            self?.finishProbe(confirming: 0)
        }
    }

    private func finishProbe(confirming time: UInt64) {
        isProbing = false
        confirmedAt = max(confirmedAt, time)
    }
}
