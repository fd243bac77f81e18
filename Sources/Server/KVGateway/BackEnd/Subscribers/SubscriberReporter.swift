// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns this member's subscriber counts, and keeps them recorded in the log.
///
/// A change of subscriptions is confirmed after its report, so that a following `PUBLISH` on any member counts it. Reports
/// have a rate limit. Beyond it, changes are confirmed at once and reported together.
package final class SubscriberReporter {
    package let log: SubscriberLog
    /// Set in a data group, which copies the directory's counts instead of reporting its own.
    package var mirror: (any SubscriberSource)?
    /// When ``resume()`` has work, in milliseconds.
    private(set) var nextCheck: UInt64 = .max

    private let member: MemberState
    private var own: SubscriberCounts = SubscriberCounts()
    /// The confirmations that wait for a report, by client id. Only looked up.
    private var waiting: [UInt64: Ticket] = [:]
    /// Those of them whose report has not been proposed.
    private var unreported: [Ticket] = []
    /// Each report advances this time by ``interval``. It may be ``burst`` ahead of the clock.
    private var paidUntil: UInt64 = 0

    // In milliseconds.
    private static var interval: UInt64 { 20 }
    private static var burst: UInt64 { 100 * interval }
    private static var retryDelay: UInt64 { 200 }

    init(_ member: MemberState, _ writes: WriteBatcher) {
        self.member = member
        log = SubscriberLog(member, writes)
    }

    /// nil if the member does not report now. A diverted member still reports that its clients have left.
    private var reportingMember: MemberID? {
        let hasStarted: Bool = member.view.isServing || member.view.diversion != nil
        return mirror == nil && hasStarted && log.isWritable ? member.status?.member : nil
    }

    private var isWithinRate: Bool { paidUntil <= member.now + Self.burst }

    /// The receivers of a message in the whole cluster.
    /// - Parameter local: The number of clients that this back end has sent it to.
    func receivers(of channel: [UInt8], isSharded: Bool, local: Int64) -> Int64 {
        guard let mirror else {
            let id: MemberID? = member.status?.member
            return local
                + Int64(log.applied.receivers(of: channel, isSharded: isSharded, excluding: id))
        }
        return max(local, Int64(mirror.source.receivers(of: channel, isSharded: isSharded)))
    }

    func set(_ count: Int, of name: [UInt8], _ topic: Topic) {
        guard mirror == nil else { return }
        own.set(count, of: name, topic)
        nextCheck = 0
    }

    /// Confirms a change of subscriptions, now or after its report.
    func confirm(_ ticket: Ticket) {
        guard reportingMember != nil, isWithinRate else { return ticket.confirm() }
        waiting.updateValue(ticket, forKey: ticket.client.id)?.confirm()
        unreported.append(ticket)
        nextCheck = 0
    }

    /// Sends a client's confirmation now, because a message must not overtake it.
    @inline(__always)
    func confirmEarly(_ client: Client) {
        if !waiting.isEmpty { waiting.removeValue(forKey: client.id)?.confirm() }
    }

    @inline(__always)
    func learn(from store: borrowing KVStore) {
        guard store.subscribers.digest != log.applied.digest else { return }
        log.applied = store.subscribers
        nextCheck = 0
    }

    /// On the leader, removes the counts of members that cannot do so themselves. A member that returns reports them again.
    func observe(_ status: NodeStatus) {
        guard let id = reportingMember else { return }
        if log.expected[id].digest != own.digest { nextCheck = 0 }
        guard status.role == .leader else { return }
        let timeout: Interval = max(.seconds(3), member.options.process.downAfter)
        for other in log.expected.members where other != id {
            let isAbsent: Bool = status.followers.contains {
                $0.member == other && $0.isAbsent(after: timeout)
            }
            guard isAbsent || status.configuration?.contains(other) == false else { continue }
            log.propose(SubscriberCounts(), of: other) { [weak self] _ in self?.nextCheck = 0 }
        }
    }

    /// Brings the logged counts up to date ahead of a command that can read them. That takes no log entry of its own.
    func prepareForScript() {
        if let mirror { return mirror.update() }
        guard nextCheck != .max || log.isBusy, let id = reportingMember else { return }
        log.propose(own, of: id) { [weak self] _ in self?.nextCheck = 0 }
    }

    @inline(__always)
    func resume() { if member.now >= nextCheck { report() } }

    private func report() {
        nextCheck = .max
        var tickets: [Ticket] = exchange(&unreported, with: [])
        guard let id = reportingMember else { return release(tickets) }
        guard isWithinRate else {
            nextCheck = paidUntil - Self.burst
            return release(tickets)
        }
        if log.isBusy, log.expected[id].digest == own.digest { return unreported = tickets }
        let isProposed: Bool = log.propose(own, of: id) { [weak self] isApplied in
            guard let self else { return }
            if !isApplied { paidUntil = member.now + Self.burst + Self.retryDelay }
            nextCheck = 0
            release(tickets)
        }
        guard isProposed else { return release(tickets) }
        paidUntil = max(paidUntil, member.now) + Self.interval
        // The changes need further commands.
        if log.expected[id].digest != own.digest { swap(&tickets, &unreported) }
    }

    private func release(_ tickets: [Ticket]) {
        for ticket in tickets where waiting[ticket.client.id]?.reply == ticket.reply {
            waiting[ticket.client.id] = nil
            ticket.confirm()
        }
    }
}
