// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft

/// Decides when the front end of one I/O thread runs: some time after something has woken it, and never otherwise.
final class SimulatedIOThread {
    /// Set by another thread that has something for this one.
    var isWoken: Bool = false

    private let number: Int
    private let frontEnd: FrontEnd
    private let sockets: SimulatedSockets
    private let queues: DelayedQueues
    private var delays: ThreadDelays
    /// When the thread gets a core; nil while it sleeps.
    private var scheduledAt: MonotonicTime?

    init(
        number: Int, _ frontEnd: FrontEnd, _ sockets: SimulatedSockets, _ queues: DelayedQueues,
        delays: ThreadDelays
    ) {
        self.number = number
        self.frontEnd = frontEnd
        self.sockets = sockets
        self.queues = queues
        self.delays = delays
    }

    /// When the thread next wakes or runs; nil if it sleeps until there is input.
    var nextDeadline: MonotonicTime? {
        if let scheduledAt { return scheduledAt }
        if isWoken || frontEnd.hasWork || sockets.isAnyReady { return .zero }
        return earliest(frontEnd.nextDeadline, queues.wakeUp(of: number))
    }

    /// Runs one iteration of the thread, if one is due.
    func runIfDue(at now: MonotonicTime) {
        guard let deadline = nextDeadline, deadline <= now else { return }
        let time = scheduledAt ?? now + delays.draw()
        scheduledAt = time > now ? time : nil
        guard scheduledAt == nil else { return }
        isWoken = false
        frontEnd.beginIteration(now: now)
        sockets.poll(for: frontEnd, queues: queues)
        frontEnd.run(through: queues)
    }
}

/// Returns the earlier of two optional deadlines.
func earliest(_ first: MonotonicTime?, _ second: MonotonicTime?) -> MonotonicTime? {
    guard let first, let second else { return first ?? second }
    return min(first, second)
}
