// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Runs many simulations on several threads, and delivers their results in order.
///
/// Each simulation runs entirely on one thread. Items start in order, and the sequence of results does not depend on
/// the number of threads or on which of them finishes first.
struct SeedSweep<Result: Sendable>: Sendable {
    /// The seeds to run, in order.
    let items: ClosedRange<UInt64>
    /// The number of threads.
    let jobs: Int
    /// Called before each seed starts. A thread that gets false starts no more seeds.
    let mayBegin: @Sendable () -> Bool

    private struct State {
        var next: UInt64?
        /// The seed whose result is delivered next.
        var due: UInt64
        /// Finished results that wait for the results of earlier seeds.
        var early: [UInt64: Result] = [:]
        /// The number of worker threads that have not ended.
        var running: Int
        var isOver = false
    }

    /// Runs the simulations until all seeds (`items`) are done or `take` returns false.
    ///
    /// In the second case, it returns without waiting for items that are still running, and their results are
    /// discarded.
    /// - Parameters:
    ///   - body: Runs one item, on any thread.
    ///   - take: Receives the results in order, one at a time. It returns false to end the sweep.
    func run(
        _ body: @escaping @Sendable (UInt64) -> Result,
        take: @escaping @Sendable (Result) -> Bool
    ) {
        let state = Locked(State(next: items.lowerBound, due: items.lowerBound, running: jobs))
        let end = Gate()
        for number in 0..<jobs {
            Thread.spawn(name: "simulation \(number)") {
                while let item = begin(state) {
                    let result = body(item)
                    // Simulations vary widely in size. Release free memory so that the next does not inherit a
                    // fragmented heap.
                    ProcessMemory.giveBack()
                    // `take` is called under the lock, which keeps the results in order.
                    let isOver = state.withLock { state in
                        hand(over: result, of: item, &state, take)
                        return state.isOver
                    }
                    if isOver { end.open() }
                }
                let isLast = state.withLock { state in
                    state.running -= 1
                    return state.running == 0
                }
                if isLast { end.open() }
            }
        }
        end.wait()
    }

    private func begin(_ state: Locked<State>) -> UInt64? {
        let mayBegin = mayBegin()
        return state.withLock { state in
            guard mayBegin, !state.isOver, let item = state.next else { return nil }
            state.next = item == items.upperBound ? nil : item + 1
            return item
        }
    }

    private func hand(
        over result: Result, of item: UInt64, _ state: inout State, _ take: (Result) -> Bool
    ) {
        state.early[item] = result
        while !state.isOver, let result = state.early.removeValue(forKey: state.due) {
            state.due &+= 1
            if !take(result) { state.isOver = true }
        }
    }
}
