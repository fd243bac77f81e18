// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Owns virtual time, the pending events and the trace of one run.
package final class Scheduler {
    let start: MonotonicTime = MonotonicTime(nanoseconds: 10_000_000_000)
    package private(set) var now: MonotonicTime
    var heap: EventHeap<WorldEvent> = EventHeap()
    var trace: Trace
    let docket: Docket
    /// The number of events that the run has handled, for ``SimulationReport/events``.
    var events: Int = 0
    var handler: (WorldEvent) -> Void = { _ in }
    /// Called before time advances to the next event.
    var beforeEvent: (() -> Void)?
    /// A hook for each coverage point. It runs in the middle of the code that reaches the point, so
    /// it may only schedule events.
    package var onCoveragePoint: (String) -> Void = { _ in }

    private struct Joined { weak var scheduler: Scheduler? }

    /// The schedulers of further clusters, whose events this one runs between its own.
    private var others: [Joined] = []
    /// In a run with two clusters, the other cluster's scheduler, if it runs this scheduler's events too; otherwise
    /// nil.
    private weak var first: Scheduler?
    private let eventLimit: Int
    /// The closures of the pending `task` events, by task number. Never iterated.
    private var tasks: [Int: () -> Void] = [:]
    private var lastTask: Int = 0

    init(_ profile: SimulationProfile, docket: Docket) {
        self.docket = docket
        now = start
        eventLimit = profile.eventLimit
        trace = Trace(lines: profile.traceLines)
    }

    /// True once a property is violated or ``stop()`` was called. No event runs afterwards.
    package var isOver: Bool { (first ?? self).docket.isClosed }
    package var isTracing: Bool { trace.observer != nil }

    package func fail(_ failure: SimulationFailure) { docket.note(failure) }

    /// Ends the run without a failure.
    package func stop() { (first ?? self).docket.close() }

    /// Makes another cluster share this one's virtual time, trace hash and first failure.
    func join(_ other: Scheduler, as name: String) {
        (other.first, other.now) = (self, now)
        others.append(Joined(scheduler: other))
        other.docket.report(to: docket, from: "cluster \(name)")
    }

    /// Adds a line to the trace, if the trace has an observer.
    package func log(_ text: @autoclosure () -> String) { trace.noteObserver?(now, text()) }

    package func after(_ delay: Interval, _ body: @escaping () -> Void) {
        lastTask += 1
        tasks[lastTask] = body
        heap.push(.task(lastTask), at: now + delay)
    }

    func runTask(_ number: Int) {
        events += 1
        tasks.removeValue(forKey: number)?()
    }

    /// Releases the pending closures, which may refer to the scheduler.
    func dropTasks() { tasks = [:] }

    /// Runs the next event, unless it comes after `end` or the run is over.
    /// - Returns: True if an event ran.
    func step(before end: MonotonicTime) -> Bool {
        if let first { return first.step(before: end) }
        var earliest: Scheduler?
        for joined in others {
            guard let other = joined.scheduler else { continue }
            if other.heap.nextTime < (earliest ?? self).heap.nextTime { earliest = other }
        }
        guard let earliest else { return runOwnEvent(before: end) }
        defer {
            events += exchange(&earliest.events, with: 0)
            trace.mix(earliest.trace.hash)
        }
        return earliest.runOwnEvent(before: end)
    }

    private func advance(to time: MonotonicTime) {
        if let first { return first.advance(to: time) }
        now = time
        for joined in others { joined.scheduler?.now = time }
    }

    private func runOwnEvent(before end: MonotonicTime) -> Bool {
        guard !isOver, let (time, event) = heap.pop(before: end) else { return false }
        precondition(time >= now, "an event at \(time) after \(now)")
        beforeEvent?()
        advance(to: time)
        handler(event)
        if events > eventLimit {
            docket.note(
                "a run ends", found: "\(events) events after \((now - start).nanoseconds) ns",
                expected: "at most \(eventLimit)")
        }
        return true
    }

    /// Runs events until a condition holds or the time has passed.
    /// - Returns: True if the condition holds.
    @discardableResult
    package func run(for duration: Interval, until isDone: () -> Bool = { false }) -> Bool {
        let end: MonotonicTime = now + duration
        repeat {
            if isDone() { return true }
        } while step(before: end)
        if !isOver { advance(to: max(now, end)) }
        return false
    }
}
