// SPDX-License-Identifier: Apache-2.0

/// Counts the steps and the memory of one query, and ends its slices.
///
/// The total of a replicated query that succeeds depends only on the query and the documents. So all members agree on whether it exceeds a limit.
package final class SearchMeter {
    package private(set) var total: Int = 0
    let isReplicated: Bool
    private var limit: Int
    /// The steps of work that differs between members, and that only counts towards a pause.
    private var unchargedSteps: Int = 0
    private var sliceEnd: Int = .max
    /// Where the work that cannot pause has to end.
    private var stepEnd: Int = .max
    private var expansionCount: Int = 0
    private(set) var heldBytes: Int = 0

    init(limit: Int, isReplicated: Bool) { (self.limit, self.isReplicated) = (limit, isReplicated) }

    /// Stops counting `TIMEOUT` in steps, because the caller has a clock.
    package func ignoreTimeout() { limit = SearchLimits.steps }

    /// Begins a slice.
    func allow(_ steps: Int) { sliceEnd = total + unchargedSteps + min(steps, 1 << 40) }

    /// What is left of the slice.
    var stepsLeft: Int { sliceEnd - total - unchargedSteps }

    /// True if work that need not pause should do so. A replicated query never does, because resuming would change its steps.
    var isOverdue: Bool { !isReplicated && stepsLeft <= 0 }

    @inline(__always)
    func charge(_ steps: Int) { total &+= steps }

    /// Charges for work that pauses by itself. The length of its slices differs between members, so it must not use up the current step.
    func charge(sliced steps: Int) { (total, stepEnd) = (total &+ steps, stepEnd &+ steps) }

    /// Charges for work of later slices, without ending this one.
    func prepay(_ steps: Int) {
        charge(sliced: steps)
        unchargedSteps -= steps
    }

    func pass(uncharged steps: Int) { unchargedSteps += steps }

    /// Begins a piece of work that cannot pause.
    /// - Returns: False if the slice is over.
    @inline(__always)
    func beginStep() throws -> Bool {
        try check()
        stepEnd = total &+ SearchLimits.unslicedSteps
        return total &+ unchargedSteps < sliceEnd
    }

    /// Charges for work before it is done.
    /// - Returns: False if it must not be done. The next ``check()`` then throws.
    @inline(__always)
    func affords(_ steps: Int) -> Bool {
        total &+= steps
        return total <= stepEnd
    }

    @inline(__always)
    func check() throws {
        guard total <= limit, total <= stepEnd else { throw SearchError.tooMuchWork }
    }

    func countExpansion() throws {
        expansionCount += 1
        guard expansionCount <= SearchLimits.expansions else {
            throw SearchError(
                limit:
                    "the query's patterns match more than \(SearchLimits.expansions) terms; make them longer"
            )
        }
    }

    /// Counts memory that the query keeps until it ends.
    func hold(_ bytes: Int) throws {
        heldBytes += bytes
        guard heldBytes <= SearchLimits.heldBytes else { throw SearchError.tooMuchData }
    }
}
