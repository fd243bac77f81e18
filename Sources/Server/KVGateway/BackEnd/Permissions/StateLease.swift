// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Holds back writes until the member's state is known to be recent, so that a stalled member does not authorize them.
///
/// Once a proposal or a linearizable read has succeeded, the member has applied everything that was committed before it
/// began. That covers the requests that arrive up to ``milliseconds`` later. So only the first write after a pause needs a read.
final class StateLease {
    /// False if this process cannot ask other members, and so does not wait for their leases either.
    var isEnabled: Bool = false

    private let member: MemberState
    /// Requests that arrive before this time are covered.
    private var end: MonotonicTime = .zero
    /// A time after the latest requests have arrived.
    private var lastArrival: MonotonicTime = .zero
    private let currentTime: (@Sendable () -> MonotonicTime)?
    /// When the latest read began.
    private var probedAt: MonotonicTime?
    /// Requests that arrived until this time are refused.
    private var failure: (through: MonotonicTime, error: ReadError)?
    private var waiting: WaitList = WaitList()

    /// Members rely on each other's value, so a later release must not raise it.
    static var milliseconds: UInt64 { 2000 }

    init(_ member: MemberState) {
        (self.member, currentTime) = (member, member.options.process.currentTime)
    }

    /// No request that the back end has is younger than this time.
    @inline(__always)
    var now: MonotonicTime { max(member.time, lastArrival) }

    /// Call it before the requests of a batch are started.
    @inline(__always)
    func noteArrival() { if isEnabled, let currentTime { lastArrival = currentTime() } }

    /// True if a request that arrives now is covered.
    @inline(__always)
    var isValid: Bool { now < end || !isEnabled }

    /// Records that the member has applied everything that was committed before a time.
    @inline(__always)
    func confirm(asOf time: MonotonicTime) {
        end = max(end, time + Interval(nanoseconds: Self.milliseconds * 1_000_000))
    }

    /// Call it when the state is replaced, because the new one may be older.
    func revoke() {
        (end, probedAt) = (.zero, nil)
        waiting.scheduleAll()
    }

    /// - Returns: nil if a request that arrived at that time may go on.
    func admit(_ ticket: Ticket, arrivedAt arrival: MonotonicTime) -> Step? {
        guard isEnabled, arrival >= end else { return nil }
        if let failure, arrival <= failure.through {
            ticket.refuse(Self.text(for: failure.error))
            return .done
        }
        waiting.add(ticket.client)
        if probedAt.map({ $0 < arrival }) ?? true { probe() }
        return .wait
    }

    private func probe() {
        let start: MonotonicTime = now
        probedAt = start
        // A write waits for a leader as long as a proposal would.
        let timeout: Interval? = member.status?.leader == nil ? .seconds(2) : nil
        member.node.read(NodeRead(consistency: .linearizable, timeout: timeout)) {
            [weak self] _, _ in
            self?.confirm(asOf: start)
            self?.waiting.scheduleAll()
            return true
        } failure: { [weak self] in
            self?.probeFailed(startedAt: start, $0)
        }
    }

    private func probeFailed(startedAt start: MonotonicTime, _ error: ReadError) {
        if error == .overloaded, now - start > .milliseconds(500) {
            // The member is applying long commands, which a write has to wait for anyway.
            probedAt = nil
        } else {
            // Requests that have waited behind another for a second do not get a read of their own.
            let waited: MonotonicTime = MonotonicTime(
                nanoseconds: max(now.nanoseconds, 1_000_000_000) - 1_000_000_000)
            failure = (max(start, waited, failure?.through ?? .zero), error)
        }
        waiting.scheduleAll()
    }

    private static func text(for error: ReadError) -> String {
        switch error {
        case .unavailable, .deadlineExceeded, .cancelled:
            ProposalError.rejected(.noLeader).replyText(isQuery: false)
        case .overloaded, .stopped: error.replyText
        }
    }
}
