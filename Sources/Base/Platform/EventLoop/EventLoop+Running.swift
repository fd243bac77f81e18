// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX
internal import Synchronization

extension EventLoop {
    /// Runs the loop on a thread of its own, or on its pool; once.
    /// - Parameter onStopped: runs on that thread when the loop has ended.
    public func start(onStopped: @escaping @Sendable () -> Void = {}) {
        whenStopped(onStopped)
        guard let poolTask else { return Thread.spawn(name: name) { self.run() } }
        markStarted()
        thread.store(EventLoop.betweenPooledTurns, ordering: .releasing)
        poolTask.start { self.runPooledTurn() }
    }

    /// Runs the loop on the calling thread until `stop()`; once.
    ///
    /// At the end all turn takers and handlers are forgotten, registrations end, descriptors stay open.
    public func run() {
        guard let poller else { preconditionFailure("event loop \(name) can run only on its pool") }
        markStarted()
        thread.store(cposix_thread_id(), ordering: .releasing)
        // The first turn comes at once: turn takers learn the time and say when they want to be called.
        var wait = Wait.none
        while !isStopping.load(ordering: .acquiring) {
            let count = waitForEvents(wait, on: poller)
            turnCount &+= 1
            dispatch(count, from: poller)
            runPerformed()
            wait = runTurnTakers()
        }
        finish()
    }

    /// The value of `thread` while a started pooled loop is not in a turn. No thread has this id.
    private static var betweenPooledTurns: UInt { 1 }

    private func runPooledTurn() -> PoolTask.Next {
        thread.store(cposix_thread_id(), ordering: .releasing)
        guard !isStopping.load(ordering: .acquiring) else {
            finish()
            return .finished
        }
        refreshNow()
        if let since = idleSince.take() { idleNanoseconds &+= now - since }
        turnCount &+= 1
        runPerformed()
        let wait = runTurnTakers()
        thread.store(EventLoop.betweenPooledTurns, ordering: .releasing)
        if isStopping.load(ordering: .acquiring) { return .again }
        switch wait {
        case .none: return .again
        case .until(let deadline):
            idleSince = SystemClock.monotonicNanoseconds()
            return .at(deadline)
        case .forEver:
            idleSince = SystemClock.monotonicNanoseconds()
            return .idle
        }
    }

    private func markStarted() {
        let wasStarted = wasStarted.exchange(true, ordering: .acquiringAndReleasing)
        precondition(!wasStarted, "event loop \(name) can run only once")
    }

    private func finish() {
        turnTakers.removeAll()
        handlers.removeAll()
        thread.store(0, ordering: .releasing)
        stopped.open()
        dropPerformed()
    }

    /// How long the loop may sleep.
    private enum Wait {
        case none
        case until(UInt64)
        case forEver
    }

    private func runTurnTakers() -> Wait {
        var again = false
        // Wakes during I/O are answered by the calls that follow.
        wantsAnotherTurn = false
        var deadline = UInt64.max
        let count = turnTakers.beginWalk()
        for index in 0..<count {
            guard let taker = turnTakers[index] else { continue }
            let turn = taker.turn(now: now)
            again = again || turn.again
            if let wanted = turn.deadline { deadline = min(deadline, wanted) }
        }
        if turnTakers.endWalk() { again = true }
        if wantsAnotherTurn || hasPerformed.load(ordering: .relaxed) { again = true }
        if again { return .none }
        return deadline == UInt64.max ? .forEver : .until(deadline)
    }

    private func dispatch(_ count: Int, from poller: Poller) {
        for index in 0..<count {
            let (token, events): (UInt64, ReadyEvents) = poller.event(at: index)
            handlers.handler(forToken: token)?.ready(events)
        }
    }

    private func waitForEvents(_ wait: Wait, on poller: Poller) -> Int {
        let start = SystemClock.monotonicNanoseconds()
        var nanoseconds: Int64 = 0
        switch wait {
        case .none: break
        case .until(let deadline):
            nanoseconds = deadline > start ? Int64(clamping: deadline - start) : 0
        case .forEver: nanoseconds = -1
        }
        if nanoseconds != 0 {
            let (asleep, _) = state.compareExchange(
                expected: WakeState.awake.rawValue, desired: WakeState.asleep.rawValue,
                ordering: .acquiringAndReleasing)
            if !asleep { nanoseconds = 0 }
        }
        let count = poller.wait(nanoseconds: nanoseconds)
        // Acquires what the wakers wrote before they woke us; what comes later wakes us again.
        _ = state.exchange(WakeState.awake.rawValue, ordering: .acquiringAndReleasing)
        refreshNow()
        if nanoseconds != 0 { idleNanoseconds &+= now - start }
        return count
    }
}
