// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation

/// Owns the workloads that run beside the profile's own clients, and decides which user makes which call.
///
/// Three users are *active*. They start their calls together, once in each period, so that the calls overlap although
/// there are few of them. The other users wait in blocking commands.
final class Workloads: CallSource {
    /// The number of users. A profile has them if it has more clients than this, which no profile of `RaftSimulation` has.
    static let userCount = 8
    private static let activeCount = 3
    /// The users from this one on wait for lists of their own.
    private static let firstInboxUser = userCount - QueueWorkload.inboxes.count
    private static let period = Interval.milliseconds(400)

    let violations = Violations()
    /// True if the active users run nothing but transactions.
    var runsOnlyTransactions = false

    private let random: SplitMix64
    private let transactions: TransactionWorkload
    private let blocking: BlockingWorkload
    private let stream: StreamWorkload
    private let monotonicReads: MonotonicReadWorkload
    private let collections: LargeCollectionWorkload
    private let committed = CommittedIndex()
    /// Those of the members' latest incarnations.
    private var monitors: [MemberID: WaitMonitor] = [:]

    init(random: SplitMix64) {
        self.random = random
        transactions = TransactionWorkload(violations)
        blocking = BlockingWorkload(violations, random: random.split("blocking"))
        stream = StreamWorkload(violations)
        monotonicReads = MonotonicReadWorkload(violations)
        collections = LargeCollectionWorkload(violations)
    }

    /// - Returns: nil if this user has nothing to do in this run.
    func makeUser(_ number: Int) -> WorkloadUser? {
        if runsOnlyTransactions, number >= Self.activeCount { return nil }
        return WorkloadUser(
            number: number, workloads: self, random: random.split("user", UInt64(number)))
    }

    func makeMonitor(of member: MemberID) -> WaitMonitor {
        let monitor = WaitMonitor(member: member, committed, violations)
        monitors[member] = monitor
        return monitor
    }

    /// - Parameter position: Counted from 0, whereas the simulator counts member ids from 1.
    func monitor(ofMemberAt position: Int) -> WaitMonitor? {
        monitors.first { Int($0.key.rawValue) == position + 1 }?.value
    }

    // MARK: Scheduling

    func pause(for user: Int, at now: MonotonicTime, _ random: inout SplitMix64) -> Interval {
        // Half of the waits begin just as elements are added.
        guard user < Self.activeCount || random.isOne(in: 2) else {
            return .milliseconds(random.next(below: 1000))
        }
        let period = Self.period.nanoseconds
        let jitter = random.next(below: random.one(of: [200_000, 2_000_000, 10_000_000]))
        return Interval(nanoseconds: period - now.nanoseconds % period + jitter)
    }

    func member(
        for user: Int, after current: Int, at now: MonotonicTime, _ random: inout SplitMix64
    ) -> Int {
        if blocking.sampleStalls(at: now), let leader = committed.firstMember {
            return Int(leader.rawValue) - 1
        }
        if random.isOne(in: 6) { return random.number(in: 0...419) }
        // Waiters gather on one member, where their order matters.
        guard (Self.activeCount..<Self.firstInboxUser).contains(user), random.isOne(in: 2) else {
            return current
        }
        return blocking.memberOfOldestWait.map { Int($0.rawValue) - 1 } ?? current
    }

    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        if runsOnlyTransactions { return transactions.call(context, &random) }
        if let call = blocking.produceAndCompact(context, &random) { return call }
        if context.user >= Self.firstInboxUser {
            return blocking.waitForInbox(context.user - Self.firstInboxUser, context, &random)
        }
        guard context.user < Self.activeCount else { return blocking.wait(context, &random) }
        var shared = self.random.split("period", context.now.nanoseconds / Self.period.nanoseconds)
        return switch (shared.next(below: 8), context.user) {
        case (0..<2, _): transactions.call(context, &random)
        case (2, 0): monotonicReads.write()
        case (2, _): monotonicReads.read(&random)
        case (3..<6, 0): stream.call(&random)
        case (6, 0): collections.call(&random)
        case _: blocking.produce(context, &random)
        }
    }

    // MARK: The end of a run

    /// Reads the final state through a linearizable read.
    func inspect(called: MonotonicTime, now: MonotonicTime, _ query: StoreQuery) {
        transactions.inspect(called: called, now: now, query)
        blocking.inspect(query)
    }

    func verdict() -> SimulationFailure? {
        transactions.check()
        blocking.check()
        return violations.first
    }
}

/// A user that makes no calls.
final class IdleUser: SimulatedUser {
    func take(_ event: UserEvent, _ turn: inout UserTurn) {}
}
