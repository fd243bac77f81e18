// SPDX-License-Identifier: Apache-2.0

/// A fixed number of threads that run `PoolTask`s in the order in which they were scheduled.
///
/// No task is tied to a thread, so a task that blocks delays the others only if all threads block.
/// A task is in the run queue at most once, which bounds the queue. Thread-safe.
package final class ThreadPool: @unchecked Sendable {
    /// The largest number of threads that `withExtraThread` adds at one time.
    private static let extraThreadLimit: Int = 64

    private let name: String
    private let lock = Lock()
    private let workAvailable = Condition()
    private let timerChanged = Condition()

    private var first: PoolTask?
    private var last: PoolTask?
    private var sleepingThreads = 0
    /// The number of `withExtraThread` calls in progress that have added a thread.
    private var extraThreads: Int = 0
    /// The number of threads that must end, because `withExtraThread` calls have returned.
    private var surplusThreads: Int = 0
    /// True from signalling a thread until it runs. That thread wakes the next if tasks remain.
    private var isWakingThread = false
    /// The number of `deferringWakeUps` calls in progress.
    private var deferrals = 0
    private var isStopped = false
    /// The tasks that may have a deadline. A scan of tens of tasks costs less than keeping them
    /// sorted, because nearly every run changes its task's deadline.
    private var timed: [PoolTask] = []
    /// When the timer thread wakes up next. No task has an earlier deadline.
    private var timerDeadline = UInt64.max

    /// Starts the threads, which run until `stop()`.
    /// - Parameters:
    ///   - name: The prefix of the threads' names.
    ///   - threads: The number of threads that run tasks, at least 1.
    ///   - hasTimer: Whether to start one more thread, which serves `PoolTask.Next.at`.
    package init(name: String, threads: Int, hasTimer: Bool = false) {
        precondition(threads > 0, "pool \(name): thread count \(threads) must be positive")
        self.name = name
        for number in 1...threads { Thread.spawn(name: "\(name)-\(number)") { self.runTasks() } }
        if hasTimer { Thread.spawn(name: "\(name)-timer") { self.runTimer() } }
    }

    /// Lets the threads end once the run queue is empty. Deadlines no longer fire.
    package func stop() {
        lock.withLock { isStopped = true }
        workAvailable.broadcast()
        timerChanged.signal()
    }

    /// Whether tasks are waiting for a thread, or are about to be scheduled together.
    package var hasWaitingTasks: Bool { lock.withLock { first != nil || deferrals > 0 } }

    /// Runs a closure once, after the tasks that are waiting now have begun.
    package func run(_ work: @escaping @Sendable () -> Void) {
        PoolTask(pool: self).start {
            work()
            return .finished
        }
    }

    /// Adds a thread to the pool until `body` returns, so that a long task does not delay the others.
    ///
    /// Call it only from a task of this pool. If the pool already has 64 extra threads, `body` runs without adding one.
    package func withExtraThread(_ body: () -> Void) {
        let addsThread: Bool = lock.withLock {
            guard extraThreads < Self.extraThreadLimit else { return false }
            extraThreads += 1
            return true
        }
        guard addsThread else { return body() }
        Thread.spawn(name: "\(name)-x") { self.runTasks() }
        body()
        lock.withLock {
            extraThreads -= 1
            surplusThreads += 1
        }
    }

    /// Wakes no thread until `body` returns, so that the tasks it schedules run in one burst.
    /// - Parameter body: Schedules tasks. It must not block.
    package func deferringWakeUps(_ body: () -> Void) {
        lock.withLock { deferrals += 1 }
        body()
        lock.lock()
        deferrals -= 1
        unlockAndWake()
    }

    func start(_ task: PoolTask, _ body: @escaping @Sendable () -> PoolTask.Next) {
        lock.lock()
        precondition(task.state == .inactive, "a pool task can be started only once")
        task.body = body
        enqueue(task)
        unlockAndWake()
    }

    func schedule(_ task: PoolTask) {
        lock.lock()
        switch task.state {
        case .idle: enqueue(task)
        case .running: task.state = .runningAndScheduled
        case .inactive, .queued, .runningAndScheduled: break
        }
        unlockAndWake()
    }

    private func enqueue(_ task: PoolTask) {
        task.state = .queued
        task.deadline = .max
        if let last { last.successor = task } else { first = task }
        last = task
    }

    /// Releases the lock, and wakes one thread if a task is waiting.
    private func unlockAndWake() {
        let wakes = first != nil && sleepingThreads > 0 && !isWakingThread && deferrals == 0
        if wakes { isWakingThread = true }
        lock.unlock()
        if wakes { workAvailable.signal() }
    }

    private func runTasks() {
        lock.lock()
        while let task = waitForTask() {
            unlockAndWake()
            let next = task.body?() ?? .finished
            // Outside the lock, because a deinitializer may use the pool.
            if case .finished = next { task.body = nil }
            lock.lock()
            finishRun(of: task, next)
        }
        // A surplus thread may have been woken for a task, which another thread must now take.
        unlockAndWake()
    }

    /// Takes the first task from the run queue, or returns `nil` if the calling thread must end.
    private func waitForTask() -> PoolTask? {
        while true {
            if surplusThreads > 0 {
                surplusThreads -= 1
                return nil
            }
            if let task = first {
                first = task.successor.take()
                if first == nil { last = nil }
                task.state = .running
                return task
            }
            if isStopped { return nil }
            sleepingThreads += 1
            workAvailable.wait(lock)
            sleepingThreads -= 1
            isWakingThread = false
        }
    }

    private func finishRun(of task: PoolTask, _ next: PoolTask.Next) {
        let wasScheduled = task.state == .runningAndScheduled
        switch next {
        case .finished: task.state = .inactive
        case .again: enqueue(task)
        case .idle: if wasScheduled { enqueue(task) } else { task.state = .idle }
        case .at(let deadline):
            // A deadline that has passed needs no detour through the timer thread.
            if wasScheduled || deadline <= SystemClock.monotonicNanoseconds() {
                return enqueue(task)
            }
            task.state = .idle
            task.deadline = deadline
            if !task.isTimed {
                task.isTimed = true
                timed.append(task)
            }
            if deadline < timerDeadline {
                timerDeadline = deadline
                timerChanged.signal()
            }
        }
    }

    private func runTimer() {
        lock.lock()
        while !isStopped {
            let now = SystemClock.monotonicNanoseconds()
            guard now >= timerDeadline else {
                timerChanged.wait(lock, nanoseconds: timerDeadline - now)
                continue
            }
            var earliest = UInt64.max
            timed.removeAll { task in
                if task.deadline <= now { enqueue(task) }
                earliest = min(earliest, task.deadline)
                task.isTimed = task.deadline != .max
                return !task.isTimed
            }
            timerDeadline = earliest
            unlockAndWake()
            lock.lock()
        }
        let abandoned = timed
        timed = []
        lock.unlock()
        withExtendedLifetime(abandoned) {}
    }
}
