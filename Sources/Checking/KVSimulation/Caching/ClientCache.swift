// SPDX-License-Identifier: Apache-2.0

import Raft

/// Owns the cache of one tracking connection, and checks that no value stays in it for too long.
///
/// The client only reads and follows invalidations. The simulator tells the cache which of its values are out of date.
final class ClientCache {
    private struct Entry {
        let value: String
        /// A committed index at which the key has a newer value.
        var outdatedAt: LogIndex?
        /// When the entry was first out of date in an iteration of the member, on the member's clock.
        var outdatedSince: MonotonicTime?
        /// For how many nanoseconds the member has run after the entry should have been gone.
        var overdue: UInt64 = 0
        /// True if the entry must be gone before the reply to the barrier in flight.
        var precedesBarrier: Bool = false
    }

    /// The documented time for which a member may leave a value out of date.
    private static let limit: Interval = .seconds(2)
    /// The time that a flush may take through the member's threads and the connection.
    private static let tolerance: Interval = .milliseconds(500)
    /// More time between two iterations does not count, because the process may have been paused.
    private static let longestStep: Interval = .milliseconds(100)

    let member: MemberProgress
    private let isBroadcast: Bool
    private let keys: CachedKeys
    private let violations: Violations
    private let coverage: CachingCoverage
    private var entries: [String: Entry] = [:]
    /// The time of the member's last iteration.
    private var memberTime: MonotonicTime?

    init(
        on member: MemberProgress, isBroadcast: Bool, _ keys: CachedKeys, _ violations: Violations,
        _ coverage: CachingCoverage
    ) {
        self.member = member
        self.isBroadcast = isBroadcast
        self.keys = keys
        self.violations = violations
        self.coverage = coverage
    }

    var missingKeys: [String] { CachedKeys.all.filter { entries[$0] == nil } }
    var isEmpty: Bool { entries.isEmpty }
    var hasOutdatedValue: Bool { entries.values.contains { $0.outdatedAt != nil } }

    // MARK: The client

    func store(_ value: String, for key: String) {
        entries[key] = Entry(value: value)
        compareWithCommitted()
    }

    func invalidate(_ key: String) {
        guard entries.removeValue(forKey: key)?.outdatedAt != nil else { return }
        coverage.reach(isBroadcast ? .invalidatedByPrefix : .invalidated)
    }

    func flush() {
        let wasCutOff: Bool = entries.values.contains { entry in
            guard let since = entry.outdatedSince, let memberTime else { return false }
            return memberTime > since + .seconds(1) && !member.hasApplied(entry.outdatedAt)
        }
        if wasCutOff { coverage.reach(.flushedWhileCutOff) }
        entries = [:]
    }

    /// Call it when the client sends a *barrier*: a read with no other command in flight.
    ///
    /// The reply must follow the invalidations of all changes that the member has applied by now. The reply to a
    /// linearizable read must follow those of all committed changes.
    func beginBarrier(isLinearizable: Bool) {
        for (key, entry) in entries where entry.outdatedAt != nil {
            entries[key]?.precedesBarrier = isLinearizable || member.hasApplied(entry.outdatedAt)
        }
        if entries.values.contains(where: \.precedesBarrier) { coverage.reach(.barrierAfterChange) }
    }

    /// Call it when the barrier has succeeded.
    func finishBarrier() {
        for key in CachedKeys.all where entries[key]?.precedesBarrier == true {
            report(
                "a cached value is invalidated when its member applies a change", key,
                expected: "an invalidation before the reply to a later read")
        }
    }

    // MARK: The simulator

    /// Call it after ``CachedKeys`` has observed a newer state.
    func compareWithCommitted() {
        for (key, entry) in entries where entry.outdatedAt == nil {
            guard let committed = keys.committed[key], committed.value != entry.value else {
                continue
            }
            entries[key]?.outdatedAt = committed.since
        }
    }

    /// Observes the end of an event-loop iteration of the member.
    func endIteration(at now: MonotonicTime) {
        let previous: MonotonicTime = memberTime ?? now
        memberTime = now
        guard hasOutdatedValue else { return }
        for key in CachedKeys.all {
            guard var entry = entries[key], entry.outdatedAt != nil else { continue }
            let since: MonotonicTime = entry.outdatedSince ?? now
            entry.outdatedSince = since
            if previous >= since + Self.limit {
                entry.overdue += min(now - previous, Self.longestStep).nanoseconds
            }
            entries[key] = entry
            guard entry.overdue > Self.tolerance.nanoseconds else { continue }
            report(
                "a cached value is out of date for at most 2 seconds", key,
                expected: "an invalidation or a flush")
        }
    }

    private func report(_ property: String, _ key: String, expected: String) {
        guard violations.first == nil, let entry = entries[key], let index = entry.outdatedAt
        else { return }
        let client: String = isBroadcast ? "a BCAST client" : "a client"
        let applied: UInt64 = member.applied?.rawValue ?? 0
        violations.report(
            property,
            found: "\(client) of member \(member.id), which has applied index \(applied), keeps "
                + "\(entry.value) for the key \(key), which changed by index \(index)",
            expected: expected)
    }
}
