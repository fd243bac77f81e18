// SPDX-License-Identifier: Apache-2.0

/// The value loads that wait for a reader thread. Urgent loads, which block applying, go first.
///
/// Otherwise a member would apply more slowly the more its clients read, and would count as degraded.
package struct LoadQueue: Sendable {
    private var urgent: Queue<ValueJob> = Queue()
    private var others: Queue<ValueJob> = Queue()
    /// The number of urgent value loads that have started since the last non-urgent one.
    private var streak: Int = 0

    /// The maximum number of urgent value loads, which block applying, that start in a row while other loads wait. So
    /// every fourth load may be a non-urgent one, and clients' reads cannot starve.
    private static var longestStreak: Int { 3 }

    package init() {}

    package mutating func add(_ job: ValueJob, isUrgent: Bool) {
        if isUrgent { urgent.append(job) } else { others.append(job) }
    }

    package mutating func next() -> ValueJob? {
        let takesUrgent: Bool = others.isEmpty || !urgent.isEmpty && streak < Self.longestStreak
        streak = takesUrgent ? min(streak + 1, Self.longestStreak) : 0
        return takesUrgent ? urgent.popFirst() : others.popFirst()
    }
}
