// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import RaftSimulation

/// Owns the workloads for hash field expiry, eviction and client-side caching, and decides which user makes which call.
///
/// They run without the other workloads, whose keys with TTLs must not be evicted. Three users write, and three cache.
/// All start their calls together, once in each period, so that the calls overlap.
final class CachingWorkloads: CallSource {
    static let userCount: Int = 6
    private static let writerCount: Int = 3
    private static let period: Interval = .milliseconds(100)
    /// The users decide for this long whether they write at all.
    private static let phase: Interval = .seconds(2)
    /// Snapshots are expensive to simulate, so the writers force a compaction at most this often.
    private static let compactionInterval: Interval = .seconds(1)

    let violations: Violations = Violations()
    let coverage: CachingCoverage = CachingCoverage()
    let cachedKeys: CachedKeys = CachedKeys()

    private let random: SplitMix64
    /// nil if any key may be evicted.
    private let fields: FieldExpiryWorkload?
    /// nil if the run has no memory limit.
    private let eviction: EvictionWorkload?
    private let committed: CommittedIndex = CommittedIndex()
    /// Those of the members' latest incarnations.
    private var members: [MemberID: MemberProgress] = [:]
    /// By user; nil for a user without a tracking connection.
    private var caches: [ClientCache?] = Array(repeating: nil, count: userCount)
    private var nextCompaction: MonotonicTime = .zero

    init(random: SplitMix64) {
        self.random = random
        var choices: SplitMix64 = random.split("eviction")
        let evicts: Bool = choices.next(below: 5) < 3
        let evictsAllKeys: Bool = evicts && choices.isOne(in: 4)
        fields = evictsAllKeys ? nil : FieldExpiryWorkload(violations)
        eviction =
            evicts
            ? EvictionWorkload(evictsAllKeys: evictsAllKeys, violations, coverage, &choices) : nil
    }

    func makeUser(_ number: Int) -> any SimulatedUser {
        let random: SplitMix64 = random.split("user", UInt64(number))
        return number < Self.writerCount
            ? WorkloadUser(number: number, workloads: self, random: random)
            : CachingUser(number: number, workloads: self, random: random)
    }

    // MARK: Members

    /// Starts to observe a new incarnation of a member, and gives it the run's memory limit.
    func makeObserver(
        of id: MemberID, _ dataset: inout DatasetOptions, _ random: inout SplitMix64
    ) -> ServerObserver {
        if let eviction {
            dataset.maximumBytes = eviction.limit
            dataset.evictionPolicy = eviction.drawPolicy(&random)
        }
        let member: MemberProgress = MemberProgress(id, coverage)
        members[id] = member
        return ServerObserver(
            applied: { [self] store, index in observe(store, at: index, on: member) },
            endIteration: { [self] now in
                for cache in caches where cache?.member === member { cache?.endIteration(at: now) }
            })
    }

    private func observe(_ store: borrowing KVStore, at index: LogIndex, on member: MemberProgress)
    {
        if member.observe(store, at: index),
            caches.contains(where: { $0?.member === member && $0?.hasOutdatedValue == true })
        {
            coverage.reach(.snapshotWithStaleCache)
        }
        guard index > committed.value else { return }
        cachedKeys.observeCommitted(store, at: index)
        guard !store.hasFailed else { return }
        (committed.value, committed.firstMember) = (index, member.id)
        eviction?.observeCommitted(store)
        for cache in caches { cache?.compareWithCommitted() }
    }

    // MARK: Caches

    /// - Parameter position: Counted from 0, whereas the simulator counts member ids from 1.
    func openCache(of user: Int, onMemberAt position: Int, isBroadcast: Bool) -> ClientCache? {
        caches[user] = members.first { Int($0.key.rawValue) == position + 1 }.map {
            ClientCache(on: $0.value, isBroadcast: isBroadcast, cachedKeys, violations, coverage)
        }
        return caches[user]
    }

    func closeCache(of user: Int) { caches[user] = nil }

    // MARK: Scheduling

    /// True while nobody writes, so that only timers advance cluster time.
    func isQuiet(at now: MonotonicTime) -> Bool {
        var phase: SplitMix64 = random.split("phase", now.nanoseconds / Self.phase.nanoseconds)
        return phase.isOne(in: 6)
    }

    func monitor(ofMemberAt position: Int) -> WaitMonitor? { nil }

    func pause(for user: Int, at now: MonotonicTime, _ random: inout SplitMix64) -> Interval {
        let period: UInt64 = Self.period.nanoseconds
        let jitter: UInt64 = random.next(below: random.one(of: [200_000, 2_000_000, 10_000_000]))
        return Interval(nanoseconds: period - now.nanoseconds % period + jitter)
    }

    func member(
        for user: Int, after current: Int, at now: MonotonicTime, _ random: inout SplitMix64
    ) -> Int {
        if isCompactionDue(at: now), let leader = committed.firstMember {
            return Int(leader.rawValue) - 1
        }
        return random.isOne(in: 12) ? random.number(in: 0...419) : current
    }

    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        if isCompactionDue(at: context.now) {
            nextCompaction = context.now + Self.compactionInterval
            return cachedKeys.overwrite().thenCompactingLog
        }
        let choice: UInt64 = random.next(below: 8)
        if let fields, choice == 0 || isQuiet(at: context.now) {
            return fields.read(context, &random)
        }
        if let fields, choice < 3 { return fields.write(context, &random) }
        if let eviction, choice < 6 { return eviction.call(context, &random) }
        if let fields, choice < 5 { return fields.read(context, &random) }
        return cachedKeys.write(&random)
    }

    /// True if a caching client's member has fallen behind, and should get the next changes in a snapshot.
    private func isCompactionDue(at now: MonotonicTime) -> Bool {
        now >= nextCompaction
            && caches.contains { cache in
                guard let cache, !cache.isEmpty, let applied = cache.member.applied else {
                    return false
                }
                return applied.rawValue + 4 < committed.value.rawValue
            }
    }

    // MARK: The end of a run

    /// Reads the final state through a linearizable read.
    func inspect(called: MonotonicTime, now: MonotonicTime, _ query: StoreQuery) {
        fields?.inspect(called: called, now: now, query)
        eviction?.inspect(query)
    }

    /// Checks the history of the hash fields, and reports to ``violations``.
    /// - Returns: False if the check is undecided.
    func check(_ bounds: TimeBounds) -> Bool { fields?.check(bounds) ?? true }
}
