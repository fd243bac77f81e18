// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Runs the queries of a ``ReadViewStateMachine`` on a bounded number of read views and threads.
///
/// The state machine's thread opens the views, the pool's threads use and close them, and the event loop enforces
/// deadlines. A query gets its view only when a thread is free. The state is then at least as new as when the query's
/// consistency was confirmed, because ``close()`` fails all waiting queries before a state machine is replaced.
final class ViewPool<Machine: StateMachine & ~Copyable>: Sendable {
    /// A query whose consistency is confirmed.
    struct Query: Sendable {
        let call: PendingCall
        /// The caller's deadline for the result.
        let deadline: MonotonicTime?
        /// Opens the query's view. If that fails, it completes the call and returns nil.
        let open: @Sendable (borrowing Machine, ReadContext) -> OpenView.Uses?
        /// Completes the call with an error, unless it is finished.
        let fail: @Sendable (ReadError) -> Void
    }

    private struct Entry: Sendable {
        let query: Query
        /// The query fails as overloaded if it has no view by this time.
        let startDeadline: MonotonicTime
        let view: OpenView = OpenView()
    }

    private struct State: Sendable {
        var waiting: Queue<Entry> = Queue()
        /// The queries whose views are open or being opened. There are at most `viewLimit`.
        var running: [Entry] = []
        var viewLimit: Int = 1
        /// Started by the first query of each instance of the state machine.
        var threads: ThreadPool?
        /// True while a read is on its way to the state machine's thread to open views for waiting queries.
        var awaitsMachine: Bool = false
        /// When the event loop must next look for overdue and abandoned queries.
        var nextCheck: MonotonicTime?

        /// Makes sure that there is a check by `time`, and returns whether that is earlier than planned.
        @discardableResult
        mutating func check(by time: MonotonicTime) -> Bool {
            if let nextCheck, nextCheck <= time { return false }
            nextCheck = time
            return true
        }
    }

    private let state: Locked<State> = Locked(State())
    private let loop: EventLoop
    private let waitingLimit: Int
    private let startTimeout: Interval

    private static var interruptInterval: Interval { .milliseconds(100) }

    init(on loop: EventLoop, _ options: ReplicaOptions) {
        self.loop = loop
        (waitingLimit, startTimeout) = (options.core.waitingReads, options.readTimeout)
    }

    // MARK: The state machine's thread

    /// Starts a query, or queues it until a view is free. Call it from a read, with a positive `viewLimit`.
    func admit(
        _ query: Query, viewLimit: Int, on machine: borrowing Machine, _ context: ReadContext,
        for node: NodeLane<Machine>
    ) {
        let entry: Entry = Entry(query: query, startDeadline: node.deadline(in: startTimeout))
        let (isAdmitted, needsWake): (Bool, Bool) = state.withLock { state in
            guard state.waiting.count < waitingLimit else { return (false, false) }
            state.viewLimit = viewLimit
            state.waiting.append(entry)
            let due: MonotonicTime = min(entry.startDeadline, query.deadline ?? entry.startDeadline)
            return (true, state.check(by: due))
        }
        guard isAdmitted else { return query.fail(.overloaded) }
        if needsWake { loop.wake() }
        startWaiting(on: machine, context, for: node)
    }

    /// Opens views for waiting queries. It starts at most `viewLimit` of them, so that commands get their turn.
    private func startWaiting(
        on machine: borrowing Machine, _ context: ReadContext, for node: NodeLane<Machine>
    ) {
        for _ in 0..<state.withLock({ $0.viewLimit }) {
            guard let (entry, threads) = takeNext() else { return }
            if !entry.query.call.isFinished { open(entry, on: machine, context) }
            threads.run { [self] in run(entry, for: node) }
        }
    }

    private func takeNext() -> (Entry, ThreadPool)? {
        state.withLock { state in
            guard state.running.count < state.viewLimit, let entry = state.waiting.popFirst()
            else { return nil }
            state.running.append(entry)
            let threads: ThreadPool =
                state.threads ?? ThreadPool(name: "raft-query", threads: state.viewLimit)
            state.threads = threads
            return (entry, threads)
        }
    }

    /// It is not inlined, so that this thread has no reference to the view when the query starts.
    @inline(never)
    private func open(_ entry: Entry, on machine: borrowing Machine, _ context: ReadContext) {
        if let uses = entry.query.open(machine, context) { entry.view.open(uses) }
    }

    /// Fails all queries, and waits until their views are closed. Call it before the state machine is released.
    func close() {
        abandon(because: .unavailable)
        let (running, threads): ([Entry], ThreadPool?) = state.withLock {
            ($0.running, $0.threads.take())
        }
        for entry in running { entry.view.waitUntilClosed() }
        threads?.stop()
    }

    // MARK: The pool's threads

    private func run(_ entry: Entry, for node: NodeLane<Machine>) {
        let deliver: OpenView.Delivery? = entry.query.call.isFinished ? nil : entry.view.query()
        entry.view.close()
        let needsMachine: Bool = state.withLock { state in
            state.running.removeAll { $0.view === entry.view }
            return !state.waiting.isEmpty && !exchange(&state.awaitsMachine, with: true)
        }
        deliver?()
        if needsMachine { requestViews(from: node) }
    }

    /// Asks the state machine's thread to start waiting queries. A stale read is enough, because they are confirmed.
    private func requestViews(from node: NodeLane<Machine>) {
        let reader: NodeLane<Machine>.Reader = .init { [self] machine, context in
            state.withLock { $0.awaitsMachine = false }
            startWaiting(on: machine, context, for: node)
            return true
        } failure: { [self] error in
            let waiting: Queue<Entry> = state.withLock { state in
                state.awaitsMachine = false
                return exchange(&state.waiting, with: Queue())
            }
            for entry in waiting.elements { entry.query.fail(error) }
        }
        node.request(.read(.stale, NodeLane<Machine>.Patience(), reader))
    }

    // MARK: The event loop

    var nextCheck: MonotonicTime? { state.withLock { $0.nextCheck } }

    /// Makes the next ``check(at:)`` look for cancelled queries.
    func noteCancellation() { state.withLock { _ = $0.check(by: .zero) } }

    /// Fails all queries now, and lets the event loop interrupt those that run. Any thread may call it.
    func abandon(because error: ReadError) {
        let entries: [Entry] = state.withLock {
            $0.running + exchange(&$0.waiting, with: Queue()).elements
        }
        guard !entries.isEmpty else { return }
        for entry in entries { entry.query.fail(error) }
        noteCancellation()
        loop.wake()
    }

    /// Fails the overdue queries, and interrupts the running queries whose callers no longer wait.
    func check(at now: MonotonicTime) {
        guard let due = nextCheck, due <= now else { return }
        let (ended, running): ([Entry], [Entry]) = state.withLock { state in
            state.nextCheck = nil
            return (Self.removeEnded(from: &state, at: now), state.running)
        }
        for entry in ended {
            let isOverdue: Bool = entry.query.deadline.map { $0 <= now } ?? false
            entry.query.fail(isOverdue ? .deadlineExceeded : .overloaded)
        }
        for entry in running {
            var next: MonotonicTime? = entry.query.deadline
            if let deadline = next, deadline <= now { entry.query.fail(.deadlineExceeded) }
            if entry.query.call.isFinished {
                entry.view.interrupt()
                next = now + Self.interruptInterval
            }
            if let next { state.withLock { _ = $0.check(by: next) } }
        }
    }

    /// Removes the waiting queries that are cancelled or overdue, and plans the next check for the others.
    private static func removeEnded(from state: inout State, at now: MonotonicTime) -> [Entry] {
        var ended: [Entry] = []
        for entry in exchange(&state.waiting, with: Queue()).elements {
            let due: MonotonicTime = min(
                entry.startDeadline, entry.query.deadline ?? entry.startDeadline)
            if due <= now || entry.query.call.isFinished {
                ended.append(entry)
            } else {
                state.waiting.append(entry)
                // A check visits all waiting queries, so let those that expire together share one.
                state.check(by: max(due, now + .milliseconds(2)))
            }
        }
        return ended
    }
}
