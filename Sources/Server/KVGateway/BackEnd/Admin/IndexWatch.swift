// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Follows the builds of a replica's indexes. It decides which of them readiness waits for, and when they are blocked.
///
/// All members build a new index at the same time, so waiting for one would take the whole cluster out of service.
package final class IndexWatch {
    package private(set) var status: IndexStatus = IndexStatus()
    /// When ``review(_:at:)`` is due, in milliseconds.
    private(set) var nextCheck: UInt64 = .max
    var onChange: ((_ old: IndexStatus, _ new: IndexStatus) -> Void)?

    /// True until the replica has applied what was committed before its start, which may create indexes.
    private var isStarting: Bool = true
    private var health: IndexHealth = IndexHealth()
    private var reviewedAt: UInt64 = 0
    private var millisecondsWithoutProgress: UInt64 = 0

    /// Far longer than it takes to index the largest document, or to repair a value.
    private static var stallMilliseconds: UInt64 { 60_000 }

    func review(_ store: borrowing KVStore, at now: UInt64) {
        update(to: IndexHealth(of: store), at: now, awaitsAll: isStarting)
    }

    func caughtUp(_ store: borrowing KVStore, at now: UInt64) {
        review(store, at: now)
        isStarting = false
    }

    /// A snapshot has no contents of indexes.
    func stateWasReplaced(by store: borrowing KVStore, at now: UInt64) {
        health = IndexHealth()
        update(to: IndexHealth(of: store), at: now, awaitsAll: true)
    }

    private func update(to latest: IndexHealth, at now: UInt64, awaitsAll: Bool) {
        // Neither a pause of the process nor the replay of the log is a stall of the build.
        let elapsed: UInt64 = min(now - min(now, reviewedAt), 1000)
        millisecondsWithoutProgress =
            latest == health && !isStarting ? millisecondsWithoutProgress + elapsed : 0
        (health, reviewedAt) = (latest, now)
        var new: IndexStatus = IndexStatus()
        new.incomplete = health.builds.map(\.name)
        new.obstacle = obstacle
        if new.obstacle != nil {
            new.blocked = new.incomplete + health.upgrades.map(\.name)
        } else {
            let earlier: Set<[UInt8]> = Set(status.awaited)
            // Another member may already have answered by the new rules.
            new.awaited = (new.incomplete + health.upgrades.map(\.name)).filter {
                awaitsAll || earlier.contains($0)
            }
        }
        nextCheck =
            new.incomplete.isEmpty && new.awaited.isEmpty
            ? .max : now + (new.isRestoring ? 50 : 500)
        let old: IndexStatus = exchange(&status, with: new)
        if old != new { onChange?(old, new) }
    }

    private var obstacle: IndexStatus.Obstacle? {
        guard !health.builds.isEmpty || !health.upgrades.isEmpty else { return nil }
        if health.lacksMemory { return .memory }
        return millisecondsWithoutProgress >= Self.stallMilliseconds ? .stalled : nil
    }
}
