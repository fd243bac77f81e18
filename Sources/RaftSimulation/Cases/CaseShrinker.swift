// SPDX-License-Identifier: Apache-2.0

/// Minimizes a failing case: fewer faults, members, clients and calls, a shorter run, and more default settings.
///
/// A candidate is accepted if it violates the same property. The search budget is counted in simulated events instead
/// of real time, so the same case and code always give the same result.
struct CaseShrinker {
    /// The smallest failing case found so far.
    private(set) var smallest: SimulationCase
    /// The simulation report of the smallest failing case found so far.
    private(set) var report: SimulationReport
    /// The number of candidate cases that the shrinker has simulated.
    private(set) var runs = 0
    /// The shrinker's remaining search budget, in simulated events.
    private(set) var eventsLeft: Int

    private let property: String?
    private let simulate: (SimulationCase) -> SimulationReport
    private let tell: (String) -> Void

    /// Creates a shrinker for a failing case.
    /// - Parameters:
    ///   - failing: A case that fails.
    ///   - report: The report from running that case.
    ///   - acceptsAny: Whether to accept a candidate that violates a different property.
    ///   - events: The search budget, in simulated events.
    ///   - simulate: Runs a case.
    ///   - tell: Called with a progress line after every step that made the case smaller.
    init(
        _ failing: SimulationCase, _ report: SimulationReport, acceptsAny: Bool, events: Int,
        simulate: @escaping (SimulationCase) -> SimulationReport,
        tell: @escaping (String) -> Void
    ) {
        smallest = failing
        self.report = report
        smallest.property = report.failure?.property
        property = acceptsAny ? nil : report.failure?.property
        eventsLeft = events
        self.simulate = simulate
        self.tell = tell
    }

    /// Whether the shrinker has simulated as many events as its search budget allows.
    var isSpent: Bool { eventsLeft <= 0 }

    /// Repeats all shrinking steps until none makes the case smaller, or the search budget is used up.
    mutating func shrink() {
        var size = ""
        // Repeat until nothing changes, because a later shrinking step may let an earlier one remove more.
        while size != measure, !isSpent {
            size = measure
            step("time") { $0.endAtFailure() }
            step("faults") { $0.dropFaults() }
            step("features") { $0.dropFeatures() }
            step("members") { $0.dropMembers() }
            step("clients") { $0.dropClients() }
            step("calls") { $0.dropCalls() }
            step("profile") { $0.simplifyProfile() }
            step("time") { $0.shortenRun() }
            step("fault timing") { $0.simplifyFaults() }
        }
    }

    private mutating func step(_ name: String, _ body: (inout CaseShrinker) -> Void) {
        let before = measure
        body(&self)
        if before != measure { tell("\(name): \(measure) (run \(runs))") }
    }

    /// A one-line summary of the size of the smallest failing case so far.
    var measure: String { smallest.measure }

    /// Simulates a candidate case, and returns whether it still fails. If so, it becomes the smallest failing case.
    mutating func fails(_ candidate: SimulationCase) -> Bool {
        guard !isSpent else { return false }
        runs += 1
        var limited = candidate
        // A smaller case should not need many more events. Cut off a candidate that does, to save the budget.
        limited.profile.eventLimit = min(candidate.profile.eventLimit, 2 * report.events + 10_000)
        let report = simulate(limited)
        eventsLeft -= report.events + 100
        guard let failure = report.failure, failure.property == property ?? failure.property else {
            return false
        }
        self.report = report
        smallest = candidate
        smallest.property = failure.property
        return true
    }

    /// Runs a changed copy of the smallest case, which replaces it if it still fails.
    mutating func fails(with change: (inout SimulationCase) -> Void) -> Bool {
        var candidate = smallest
        change(&candidate)
        return fails(candidate)
    }

    /// Binary-searches for the lowest value in `low...high` with which the case still fails. It must fail with `high`.
    mutating func lower(
        from high: Int, to low: Int, _ change: (inout SimulationCase, Int) -> Void
    ) {
        var (low, high) = (low, high)
        while low < high, !isSpent {
            let middle = low + (high - low) / 2
            if fails(with: { change(&$0, middle) }) { high = middle } else { low = middle + 1 }
        }
    }
}

extension SimulationCase {
    /// A one-line summary of the size of the case.
    var measure: String {
        let fields = profile.fieldsOfItsOwn.filter { !$0.isMeasuredApart }
        let clients = profile.clients
        let (calls, isUnbounded) = clients.callLimit.multipliedReportingOverflow(by: clients.count)
        let omitted = omittedCalls.count {
            $0.client < clients.count && $0.number < clients.callLimit
        }
        let callsInWords = isUnbounded || calls == .max ? "any number of" : "\(calls - omitted)"
        return "\(schedule.count) faults, \(profile.members) members, "
            + "\(clients.count) clients with \(callsInWords) calls, "
            + "\(profile.duration.shortText), \(fields.count) profile settings"
            + (profile.features.isEmpty ? "" : ", \(profile.features.count - 1) features")
    }
}

extension ProfileField {
    /// True if this profile setting has its own shrinking step and its own figure in a case's size summary (`measure`).
    var isMeasuredApart: Bool {
        ["members", "duration", "clients.count", "clients.callLimit"].contains(name)
    }
}
