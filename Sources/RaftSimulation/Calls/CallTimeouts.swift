// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Makes some callers give up, at a deadline or by cancelling.
final class CallTimeouts: GroupPart {
    private lazy var patience: SplitMix64 = group.random.split("patience")

    /// How a caller gives up a call that takes too long.
    enum Impatience {
        /// The caller passes this timeout with the call, and the member ends the call when it expires.
        case deadline(Interval)
        /// The caller cancels the call after this time.
        case withdrawal(Interval)
    }

    /// How the caller gives up a call; nil if it waits indefinitely.
    func impatience(of call: Int) -> Impatience? {
        let oneIn = profile.clients.impatientOneIn
        guard oneIn > 0, !world.isSettling else { return nil }
        var random = patience.split("call", UInt64(call))
        guard random.next(below: oneIn) == 0 else { return nil }
        let time = Interval(
            nanoseconds: random.next(below: profile.clients.patience.nanoseconds + 1))
        return random.next(below: 2) == 0 ? .deadline(time) : .withdrawal(time)
    }

    /// The caller's deadline on the member's boot clock; nil if it sets none.
    func deadline(_ impatience: Impatience?, _ moment: Moment) -> MonotonicTime? {
        guard case .deadline(let time)? = impatience else { return nil }
        return moment.monotonic + time
    }

    /// Records the deadline, or schedules the cancellation, of calls that a member has accepted.
    /// - Parameter number: The sequence number or read token by which the member knows the first call.
    func begin(
        _ calls: Range<Int>, as number: UInt64, _ impatience: Impatience?,
        _ member: SimulatedMember, _ moment: Moment
    ) {
        switch impatience {
        case nil: break
        case .deadline(let time):
            member.limits.append(.init(calls: calls, time: moment.monotonic + time))
        case .withdrawal(let time):
            // A batch cannot be cancelled.
            guard calls.count == 1 else { return }
            group.schedule(
                .giveUp(
                    call: calls.lowerBound, number: number, member: member.position,
                    life: member.life), at: now + time)
        }
    }

    /// Cancels a call, unless it has already ended.
    func withdraw(
        _ call: Int, _ number: UInt64, _ member: SimulatedMember, _ moment: Moment
    ) {
        guard group.requests.calls.calls[call].outcome == .waiting else { return }
        switch group.requests.calls.calls[call].kind {
        case .command:
            member.replica?.withdraw(number)
            member.limits.append(.init(calls: call..<call + 1, time: moment.monotonic))
        case .linearizableRead, .staleRead:
            member.replica?.withdrawRead(number)
            mark(.readGivenUp)
            group.requests.finish(call, .unavailable)
        }
    }

    /// Checks after an iteration that every call which has timed out or was cancelled has ended.
    func checkTimeouts(_ member: SimulatedMember, _ moment: Moment) {
        guard !member.limits.isEmpty else { return }
        member.limits.removeAll { limit in
            guard limit.time <= moment.monotonic else { return false }
            if let open = limit.calls.first(where: {
                group.requests.calls.calls[$0].outcome == .waiting
            }) {
                fail(
                    "a call ends when its caller gives it up",
                    found: "call \(open) is still pending "
                        + "\((moment.monotonic - limit.time).nanoseconds) ns after it was cancelled",
                    expected: "the call ends in the same event-loop iteration")
            }
            return true
        }
    }

    /// Checks that a member with no work in progress has answered every proposal.
    func checkPending(_ member: SimulatedMember) {
        guard member.applying.isEmpty, member.replica?.isIdle() == true,
            !member.pending.isEmpty
        else { return }
        fail(
            "whoever proposed a command is told what became of it",
            found: "member \(member.id) is idle but has an unanswered call",
            expected: "no pending calls")
    }
}
