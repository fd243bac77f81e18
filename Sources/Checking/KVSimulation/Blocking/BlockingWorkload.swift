// SPDX-License-Identifier: Apache-2.0

import Raft

/// Chooses the keys on which users block and for which they produce, so that clients meet at the same keys.
final class BlockingWorkload {
    /// A blocking command in progress.
    private struct OpenWait {
        let user: Int
        let targets: [WaitTarget]
        let monitor: WaitMonitor?
        /// True once a producer has chosen it because its member is behind.
        var isServed = false
        /// True if its member was stalled at the last sample.
        var isStalled = false
    }

    private static let queueTargets = QueueWorkload.targets + QueueWorkload.inboxes
    private static let sharedTargets = QueueWorkload.targets + SharedStreamWorkload.targets
    /// For this long, most new waits are for the same key.
    private static let focusNanoseconds: UInt64 = 3_000_000_000
    /// Snapshots are expensive to simulate, so producers force a compaction at most this often.
    private static let compactionInterval = Interval.milliseconds(600)

    private let queues: QueueWorkload
    private let streams: SharedStreamWorkload
    private let random: SplitMix64
    /// Oldest first.
    private var waits: [OpenWait] = []
    private var stalledMembers = StalledMembers()
    private var nextCompaction = MonotonicTime.zero

    init(_ violations: Violations, random: SplitMix64) {
        queues = QueueWorkload(violations)
        streams = SharedStreamWorkload(violations)
        self.random = random
    }

    /// The member at which a client has waited longest for a shared key.
    var memberOfOldestWait: MemberID? {
        waits.first { !QueueWorkload.inboxes.contains($0.targets[0]) }?.monitor?.member
    }

    /// Adds elements, mostly to a key that a client waits for.
    func produce(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        guard let target = targetOnLaggingMember() ?? drawTarget(&random) else {
            return ClientCall(commands: [["PING"]])
        }
        return produce(for: target, context, &random)
    }

    private func produce(for target: WaitTarget, _ context: CallContext, _ random: inout SplitMix64)
        -> ClientCall
    {
        Self.queueTargets.contains(target)
            ? queues.produce(for: target, at: context.now, &random)
            : streams.produce(for: target.key, &random)
    }

    /// Samples the members on which clients wait.
    /// - Returns: True if ``produceAndCompact(_:_:)`` has a call to make.
    func sampleStalls(at now: MonotonicTime) -> Bool {
        for position in waits.indices {
            guard let monitor = waits[position].monitor else { continue }
            waits[position].isStalled = stalledMembers.sample(monitor, at: now)
        }
        return now >= nextCompaction && waits.contains(where: \.isStalled)
    }

    /// Adds elements for a client that waits on a stalled member, and compacts the leader's log, so that the stalled
    /// member gets the elements in a snapshot.
    /// - Returns: nil if no such call is due, or if the connection is not to the likely leader.
    func produceAndCompact(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall? {
        guard context.monitor?.isFirst == true,
            sampleStalls(at: context.now)
        else { return nil }
        // No other client takes the elements of an inbox.
        let stalled = waits.indices.filter { waits[$0].isStalled }
        let inbox = stalled.last { QueueWorkload.inboxes.contains(waits[$0].targets[0]) }
        guard let position = inbox ?? stalled.last,
            let target = waits[position].targets.first(where: {
                $0.key != QueueChecker.processingKey
            })
        else { return nil }
        waits[position].isServed = true
        nextCompaction = context.now + Self.compactionInterval
        return produce(for: target, context, &random).thenCompactingLog
    }

    /// A key that is awaited on a member which may get the element only with a snapshot.
    private func targetOnLaggingMember() -> WaitTarget? {
        guard
            let position = waits.firstIndex(where: { !$0.isServed && $0.monitor?.isBehind == true })
        else { return nil }
        waits[position].isServed = true
        return waits[position].targets.first { $0.key != QueueChecker.processingKey }
    }

    private func drawTarget(_ random: inout SplitMix64) -> WaitTarget? {
        let awaited = waits.flatMap(\.targets).filter {
            $0.key != QueueChecker.processingKey && !QueueWorkload.inboxes.contains($0)
        }
        if random.isOne(in: 8) { return random.one(of: Self.sharedTargets) }
        return awaited.isEmpty ? nil : random.one(of: awaited)
    }

    /// Blocks on one or several shared keys.
    func wait(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        var focus = self.random.split("focus", context.now.nanoseconds / Self.focusNanoseconds)
        let target =
            random.isOne(in: 3)
            ? random.one(of: Self.sharedTargets) : focus.one(of: Self.sharedTargets)
        let milliseconds: UInt64 = random.one(of: [0, 20, 250, 1000, 1000, 2500, 2500, 6000])
        return wait(for: target, milliseconds: milliseconds, context, &random)
    }

    /// Blocks for long on a list of the user's own, which gets an element only while the user's member is behind.
    func waitForInbox(_ inbox: Int, _ context: CallContext, _ random: inout SplitMix64)
        -> ClientCall
    {
        wait(
            for: QueueWorkload.inboxes[inbox], milliseconds: random.one(of: [0, 6000]), context,
            &random)
    }

    /// Some users disconnect before the timeout.
    private func wait(
        for target: WaitTarget, milliseconds: UInt64, _ context: CallContext,
        _ random: inout SplitMix64
    ) -> ClientCall {
        let (wait, finish): (Wait, (CallResult, PopEvidence?) -> ClientCall?) =
            Self.queueTargets.contains(target)
            ? queues.pop(target, milliseconds: milliseconds, at: context.now, &random)
            : streams.read(target, milliseconds: milliseconds, context, &random)
        let replyTimeout =
            random.isOne(in: 10)
            ? random.next(below: 500) : (milliseconds == 0 ? 5000 : milliseconds) + 1500
        let record = context.monitor?.begin(wait, clientID: context.clientID)
        waits.append(OpenWait(user: context.user, targets: wait.targets, monitor: context.monitor))
        return ClientCall(
            database: target.database, commands: [wait.command],
            timeout: .milliseconds(replyTimeout)
        ) { [self] result in
            waits.removeAll { $0.user == context.user }
            if let record { context.monitor?.finish(record, result) }
            return finish(result, record?.evidence)
        }
    }

    func inspect(_ query: StoreQuery) {
        queues.inspect(query)
        streams.inspect(query)
    }

    func check() {
        queues.check()
        streams.check()
    }
}
