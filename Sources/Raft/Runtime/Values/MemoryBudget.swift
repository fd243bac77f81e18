// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The memory that the ``TieredStateMachine`` values of one or more nodes may take together.
///
/// ```swift
/// configuration.memoryBudget = MemoryBudget(bytes: 512 << 20)
/// ```
/// What is left after the state machines' fixed memory is divided evenly among those that have
/// more values than fit. The budget does not cover the log window or network buffers. This class
/// is thread-safe.
public final class MemoryBudget: Sendable {
    private struct State {
        var bytes: Int
        var accounts: [(owner: ValueJob.Owner, statistics: ValueStatistics)] = []
        /// The state machine whose value-file compaction is using the reserved disk space. Nodes
        /// that share a memory budget usually share a disk.
        var reserveHolder: ValueJob.Owner?
        var openFileLimit: Int = 512
    }

    /// The most memory for cached values, even if more of the budget (``bytes``) is free.
    public let cacheBytes: Int
    private let state: Locked<State>

    /// Cached values keep 1/32 of the memory budget, even if the data that cannot move to disk exceeds the budget.
    private static var reserveDivisor: Int { 32 }

    /// Creates a memory budget. Negative sizes count as zero.
    /// - Parameters:
    ///   - bytes: The memory for fixed data, which cannot move to disk, and cached values together.
    ///   - cacheBytes: The most memory for cached values. With 0, values are loaded for each use.
    public init(bytes: Int, cacheBytes: Int = .max) {
        state = Locked(State(bytes: max(0, bytes)))
        self.cacheBytes = max(0, cacheBytes)
    }

    /// The memory for fixed data, which cannot move to disk, and cached values together. You can
    /// change it while nodes run.
    public var bytes: Int {
        get { state.withLock { $0.bytes } }
        set { state.withLock { $0.bytes = max(0, newValue) } }
    }

    /// How many value files the nodes keep open between reads, in total. Each node keeps at least one.
    public var openFileLimit: Int {
        get { state.withLock { $0.openFileLimit } }
        set { state.withLock { $0.openFileLimit = max(0, newValue) } }
    }

    /// The statistics of cached and cold values, summed over all nodes that share this memory budget.
    public var statistics: ValueStatistics {
        state.withLock { state in
            state.accounts.reduce(into: ValueStatistics()) { $0.add($1.statistics) }
        }
    }

    /// Records a state machine's memory use, and computes its share of the budget.
    /// - Returns: The memory that its cached values may take.
    func report(_ statistics: ValueStatistics, of owner: ValueJob.Owner) -> Int {
        state.withLock { state in
            if let index = state.accounts.firstIndex(where: { $0.owner === owner }) {
                state.accounts[index].statistics = statistics
            } else {
                state.accounts.append((owner, statistics))
            }
            let fixed: Int = state.accounts.reduce(0) { $0 + $1.statistics.usage.fixedBytes }
            let pool: Int = min(
                cacheBytes, max(state.bytes - fixed, state.bytes / Self.reserveDivisor))
            let share: Int = pool / state.accounts.count
            guard statistics.usage.demand > share else { return share }
            var (spare, contenders): (Int, Int) = (0, 0)
            for account in state.accounts {
                let demand: Int = account.statistics.usage.demand
                if demand > share { contenders += 1 } else { spare += share - demand }
            }
            return share + spare / contenders
        }
    }

    /// The number of state machines that share this memory budget.
    var stateCount: Int { state.withLock { $0.accounts.count } }

    /// Claims the disk space that is reserved for compacting value files.
    /// - Returns: False if another state machine is using that space.
    func claimReserve(for owner: ValueJob.Owner) -> Bool {
        state.withLock { state in
            if state.reserveHolder == nil { state.reserveHolder = owner }
            return state.reserveHolder === owner
        }
    }

    func releaseReserve(of owner: ValueJob.Owner) {
        state.withLock { if $0.reserveHolder === owner { $0.reserveHolder = nil } }
    }

    func close(_ owner: ValueJob.Owner) {
        releaseReserve(of: owner)
        state.withLock { $0.accounts.removeAll { $0.owner === owner } }
    }
}

extension ValueUsage {
    /// The memory that the state machine would need to cache all its values, plus a quarter to grow
    /// until it next reports its use.
    fileprivate var demand: Int { (cachedBytes + coldBytes) / 4 * 5 }
}
