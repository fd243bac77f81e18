// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX
internal import Synchronization

/// One thread that waits for I/O, deadlines and wake-ups, and runs everything that shares it.
///
/// A turn is: a wait, then I/O handlers and performed closures, then every turn taker of the phase
/// `collect`, then `process`, then `flush`. Whatever arrived together is thus worked on together,
/// and answers leave in as few writes as possible.
///
/// Only `wake`, `perform`, `stop`, `join`, `isCurrent` and `whenStopped` may be called from any
/// thread. The rest belongs to the loop's thread; before the loop runs, to the thread that sets it up.
/// In steady state the loop allocates nothing.
///
/// A pooled loop has no thread and watches no descriptors. Each of its turns runs on any thread of a
/// `ThreadPool`, which is "the loop's thread" for that turn.
public final class EventLoop: @unchecked Sendable {
    /// When in a turn a turn taker is called.
    public enum Phase: Int, CaseIterable, Sendable {
        /// Take in what arrived: mailboxes, decoded requests.
        case collect
        /// Work on it.
        case process
        /// Send what came of it: sockets, other threads.
        case flush
    }

    /// The name of the loop and its thread.
    public let name: String

    /// Nanoseconds of `SystemClock.monotonicNanoseconds()`, read at the start of the turn.
    public internal(set) var now: UInt64

    /// How many turns were begun.
    public internal(set) var turnCount: UInt64 = 0

    /// For how many nanoseconds in all it has waited with nothing to do.
    public internal(set) var idleNanoseconds: UInt64 = 0

    /// The most descriptors that one turn serves. If more are ready, the others come first in the next turns.
    static let maximumEvents = 512

    /// The task that runs the turns of a pooled loop.
    let poolTask: PoolTask?
    /// When the last turn of a pooled loop ended, if it left nothing to do.
    var idleSince: UInt64?
    /// Nil for a pooled loop.
    let poller: Poller?
    var handlers = HandlerTable()
    var turnTakers = TurnTakerTable()
    var wantsAnotherTurn = false
    let performed = Mailbox<@Sendable () -> Void>(capacityHint: 0)
    var performing: [@Sendable () -> Void] = []
    let hasPerformed = Atomic<Bool>(false)
    let state = Atomic<Int>(WakeState.awake.rawValue)
    let thread = Atomic<UInt>(0)
    let isStopping = Atomic<Bool>(false)
    let wasStarted = Atomic<Bool>(false)
    let stopped = Gate()

    /// Creates a loop that does not run yet.
    ///
    /// Throws when descriptors have run out.
    public init(name: String) throws(SystemError) {
        self.poller = try Poller(name: name)
        self.name = name
        self.poolTask = nil
        self.now = SystemClock.monotonicNanoseconds()
    }

    /// Creates a pooled loop that does not run until `start()`. The pool must have a timer.
    package init(name: String, pool: ThreadPool) {
        self.name = name
        poolTask = PoolTask(pool: pool)
        poller = nil
        now = SystemClock.monotonicNanoseconds()
    }

    deinit { poller?.close() }

    /// Whether the caller is on the loop's thread.
    public var isCurrent: Bool { thread.load(ordering: .relaxed) == cposix_thread_id() }

    /// Whether the loop has begun to run. Any thread may read it.
    package var hasStarted: Bool { wasStarted.load(ordering: .acquiring) }

    /// Reads the clock again in the middle of a long turn.
    public func refreshNow() { now = SystemClock.monotonicNanoseconds() }

    /// Adds one that is called in every turn, from the next on, after those of its phase that came earlier.
    public func add(_ taker: any TurnTaker, phase: Phase) {
        checkThread()
        turnTakers.add(taker, phase: phase)
    }

    /// Removes one; it is not called again, not even in this turn.
    ///
    /// One that is not there is ignored.
    public func remove(_ taker: any TurnTaker) {
        checkThread()
        turnTakers.remove(taker)
    }

    func checkThread() {
        precondition(
            isCurrent || thread.load(ordering: .relaxed) == 0,
            "event loop \(name) was used from another thread than its own")
    }
}
