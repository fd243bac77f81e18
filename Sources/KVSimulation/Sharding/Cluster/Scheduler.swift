// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftSimulation

/// Owns virtual time and the pending events of one simulated sharded cluster.
final class Scheduler {
    private(set) var now: MonotonicTime = .zero
    private(set) var eventCount: Int = 0
    /// A checksum of the times of all events. Equal runs have equal checksums.
    private(set) var traceHash: UInt64 = 0
    /// Receives the lines of the trace.
    var trace: ((String) -> Void)?
    let violations: Violations = Violations()

    private var events: EventHeap<() -> Void> = EventHeap()

    func at(_ time: MonotonicTime, _ body: @escaping () -> Void) {
        events.push(body, at: max(time, now))
    }

    func after(_ delay: Interval, _ body: @escaping () -> Void) { at(now + delay, body) }

    /// Runs events until a condition holds, a property is violated, or the time is over.
    /// - Returns: True if the condition holds.
    @discardableResult
    func run(for duration: Interval, until isDone: () -> Bool = { false }) -> Bool {
        let end: MonotonicTime = now + duration
        while violations.first == nil {
            if isDone() { return true }
            guard let (time, body) = events.pop(before: end) else { break }
            now = time
            eventCount += 1
            traceHash = (traceHash ^ time.nanoseconds) &* 0x100_0000_01B3
            body()
        }
        if violations.first == nil { now = end }
        return false
    }

    func log(_ line: @autoclosure () -> String) {
        trace?("\(now.nanoseconds / 1000) µs  \(line())")
    }

    /// Drops the pending events, whose closures refer to the cluster.
    func clear() { events = EventHeap() }
}

/// Runs the events of one process: not while it is paused, and never after it has ended.
final class ProcessScheduler {
    let world: Scheduler
    let hardware: NodeHardware
    private(set) var isAlive: Bool = true
    /// The events that have come due during a pause; nil unless the process is paused.
    private var deferred: [() -> Void]?

    init(_ world: Scheduler, _ hardware: NodeHardware) {
        self.world = world
        self.hardware = hardware
    }

    var isPaused: Bool { deferred != nil }

    /// What the node's clocks show.
    var moment: Moment { hardware.clock.moment(world.now) }

    func at(_ time: MonotonicTime, _ body: @escaping () -> Void) {
        world.at(time) { [self] in run(body) }
    }

    func after(_ delay: Interval, _ body: @escaping () -> Void) { at(world.now + delay, body) }

    func pause() { deferred = deferred ?? [] }

    func resume() {
        for body in deferred.take() ?? [] { run(body) }
    }

    func end() { (isAlive, deferred) = (false, nil) }

    private func run(_ body: @escaping () -> Void) {
        guard isAlive else { return }
        if isPaused { deferred?.append(body) } else { body() }
    }
}

/// Owns the time of a simulated thread's next iteration.
final class Alarm {
    var body: () -> Void = {}

    private let process: ProcessScheduler
    private var time: MonotonicTime?

    /// The time that a thread takes to wake up.
    private static var latency: Interval { Interval(nanoseconds: 20_000) }

    init(_ process: ProcessScheduler) { self.process = process }

    /// Has ``body`` called when the node's clock shows a time, unless it is called earlier.
    func set(to reading: MonotonicTime?) {
        guard let reading else { return }
        let due: MonotonicTime = max(
            process.hardware.clock.worldTime(reading), process.world.now + Self.latency)
        if let time, time <= due { return }
        time = due
        process.at(due) { [weak self] in
            guard let self, time == due else { return }
            time = nil
            body()
        }
    }
}
