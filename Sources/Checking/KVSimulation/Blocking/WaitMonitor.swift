// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

/// Observes the blocking commands on one incarnation of a member, and checks when and in which order they end.
///
/// The server tells it only whether a client is blocked. It looks up itself what the member's state has for each
/// client. It counts delays only while the member runs and has no call pending, so no fault can cause them.
final class WaitMonitor {
    /// The observations about one blocking command.
    final class Record {
        let evidence: PopEvidence
        fileprivate var wait: Wait
        fileprivate let clientID: UInt64
        /// An index that was committed before the command was sent.
        fileprivate let floor: LogIndex
        /// The iteration in which the client blocked, and its time on the member's clock.
        fileprivate var start: (iteration: Int, time: MonotonicTime)?
        fileprivate var isBlocked = false
        fileprivate var end: MonotonicTime?
        /// The number of elements at each target: now, at most since the command was sent, and at least since the last
        /// iteration.
        fileprivate var available: [Int]
        fileprivate var most: [Int]
        fileprivate var least: [Int]
        /// How many elements of each target were set aside for earlier clients after the last iteration.
        fileprivate var reserved: [Int]
        /// True if the member has held an element for the client ever since the last iteration.
        fileprivate var hasElement = false
        /// True if, when it ended, earlier clients were still waiting for every element that the member had seen.
        fileprivate var wasBehindOthers = false
        fileprivate var isAbandoned = false
        /// For how long it has been blocked with an element, after its timeout, or without a client.
        fileprivate var withElement = Interval.zero
        fileprivate var overdue = Interval.zero
        fileprivate var abandoned = Interval.zero

        fileprivate init(_ wait: Wait, clientID: UInt64, floor: LogIndex) {
            (self.wait, self.clientID, self.floor) = (wait, clientID, floor)
            evidence = PopEvidence(for: wait.targets)
            let zeros = wait.targets.map { _ in 0 }
            (available, most, least, reserved) = (zeros, zeros, zeros, zeros)
        }
    }

    private static let wakeUp = "no client waits while its member holds an element for it"
    private static let timing = "a blocking command ends on time"
    /// More time between two iterations does not count, because the process may have been paused.
    private static let longestStep = Interval.milliseconds(40)

    let member: MemberID
    /// True if a woken command may have to wait until other clients release memory.
    var isShortOfMemory = false

    private let committed: CommittedIndex
    private let violations: Violations
    /// In the order in which the commands were sent.
    private var records: [Record] = []
    /// The commands that have ended since the last proposal, which may still contain their pops.
    private var departed: [PopEvidence] = []
    /// The commands whose clients left before the member was seen to block them. They may arrive at any time.
    private var delayed: [PopEvidence] = []
    private(set) var applied: LogIndex?
    /// The cluster time of the newest state. An older state stands in while the member replaces its own.
    private var newestTime: ClusterTime = .zero
    private var iteration = 0
    /// The time of the last iteration, if no call was pending after it.
    private var idleSince: MonotonicTime?

    init(member: MemberID, _ committed: CommittedIndex, _ violations: Violations) {
        (self.member, self.committed, self.violations) = (member, committed, violations)
    }

    var isEmpty: Bool { records.isEmpty }

    /// True if a client is blocked for which no deadline has to wake the server.
    var hasWaitWithoutTimeout: Bool {
        records.contains { $0.start != nil && $0.wait.timeout == nil }
    }

    /// True if other members have applied several entries that this one has not.
    var isBehind: Bool { (applied?.rawValue ?? 0) + 4 < committed.value.rawValue }

    /// True if the member was the first to apply the latest entry, which is usually the leader.
    var isFirst: Bool { committed.firstMember == member }

    // MARK: The client

    /// Announces a command that a client is about to send.
    func begin(_ wait: Wait, clientID: UInt64) -> Record {
        let record = Record(wait, clientID: clientID, floor: committed.value)
        records.append(record)
        return record
    }

    /// Checks the result that the client got.
    func finish(_ record: Record, _ result: CallResult) {
        record.isAbandoned = !result.isComplete
        guard result.isComplete else { return }
        records.removeAll { $0 === record }
        if result.outcome != .unknown, record.evidence.noteCertainReply() {
            report(
                "a client is told if the outcome of its pop is unknown", record,
                "got \(result.outcome)", expected: "-INDOUBT")
        }
        guard case .reply(let reply) = result.outcome, reply.errorCode == nil else { return }
        if reply == .null { return checkTimeout(of: record) }
        guard record.wasBehindOthers else { return }
        report(
            "a member serves blocked clients in order of arrival", record,
            "got \(reply.outline) while earlier clients were still waiting",
            expected: "the element goes to the client that has waited longest")
    }

    private func checkTimeout(of record: Record) {
        if record.hasElement {
            report(
                Self.wakeUp, record, "got nil although there was an element",
                expected: "the element")
        }
        if let applied, applied < record.floor {
            report(
                "a nil reply comes from an up-to-date state", record, "got nil at index \(applied)",
                expected: "at least index \(record.floor), which was committed before")
        }
        var waited = Interval.zero
        if let start = record.start, let end = record.end { waited = end - start.time }
        // The server counts whole milliseconds.
        guard record.wait.timeout.map({ waited + .milliseconds(1) < $0 }) ?? true else { return }
        report(
            Self.timing, record, "got nil after \(waited.nanoseconds / 1_000_000) ms",
            expected: "no reply before the timeout")
    }

    // MARK: The server

    /// Observes a batch that the member proposes, and returns the handler of its results.
    func notePops(in batch: ProposalBatch) -> (ProposalResult<KVReply>) -> Void {
        PopEvidence.record(
            batch, for: records.map(\.evidence) + exchange(&departed, with: []) + delayed)
    }

    /// Observes the state after an entry or a snapshot.
    func observe(_ store: borrowing KVStore, at index: LogIndex) {
        applied = max(applied ?? index, index)
        newestTime = max(newestTime, store.clusterTime)
        if index > committed.value { (committed.value, committed.firstMember) = (index, member) }
        for record in records { count(for: record, in: store, isWhole: true) }
    }

    /// True if a command is yet to arrive. The server then looks at the current state, even in the middle of an entry.
    var expectsArrival: Bool { records.contains { $0.start == nil } }

    /// Observes a state in which an entry may be partly applied.
    func observeBeforeArrival(_ store: borrowing KVStore) {
        for record in records { count(for: record, in: store, isWhole: false) }
    }

    private func count(for record: Record, in store: borrowing KVStore, isWhole: Bool) {
        for (position, target) in record.wait.targets.enumerated() {
            let count = target.available { store.query($0, $1) }
            // The server proposes a pop for this element even if the store has failed.
            if count > 0 { record.evidence.hasSeenElement = true }
            // A store that could not read a value is about to be replaced.
            guard !store.hasFailed else { return }
            if isWhole || record.start == nil { record.available[position] = count }
            record.most[position] = max(record.most[position], count)
            record.least[position] = min(record.least[position], count)
        }
    }

    /// Observes the end of an event-loop iteration.
    /// - Parameter isIdle: True if no read or proposal is pending.
    func endIteration(
        at now: MonotonicTime, isIdle: Bool, _ store: borrowing KVStore, isBlocked: (UInt64) -> Bool
    ) {
        iteration += 1
        let step = idleSince.map { min(now - $0, Self.longestStep) } ?? .zero
        let previous = idleSince ?? now
        idleSince = isIdle ? now : nil
        var hasChanged = false
        for record in records {
            let wasBlocked = record.isBlocked
            record.isBlocked = isBlocked(record.clientID)
            hasChanged = hasChanged || record.isBlocked != wasBlocked
        }
        for record in records {
            if record.isAbandoned { record.abandoned = record.abandoned + step }
            record.hasElement = zip(record.least, record.reserved).contains { $0 > $1 }
            guard record.isBlocked else {
                if record.start != nil { end(record, at: now) }
                continue
            }
            let start = record.start ?? (iteration, now)
            record.start = start
            record.withElement = record.hasElement ? record.withElement + step : .zero
            if let timeout = record.wait.timeout, previous > start.time + timeout {
                record.overdue = record.overdue + step
            }
            checkDelays(of: record)
            // With no read pending, the server has replaced `$` by this id or an earlier one.
            for position in record.wait.targets.indices
            where isIdle && store.clusterTime >= newestTime {
                var target: WaitTarget = record.wait.targets[position]
                target.resolve { store.query($0, $1) }
                if !store.hasFailed { record.wait.targets[position] = target }
            }
            record.least = record.available
        }
        for record in records where hasChanged && record.isBlocked {
            record.reserved = record.wait.targets.map { target in
                rivals(of: record, for: target, orTied: true).reduce(0) {
                    $0 + $1.wait.share
                }
            }
        }
        departed += records.filter { $0.end != nil }.map(\.evidence)
        delayed += records.filter { $0.start == nil && $0.abandoned > .seconds(1) }.map(\.evidence)
        // Nothing looks at their keys any more.
        for evidence in delayed { evidence.hasSeenElement = true }
        records.removeAll { $0.end != nil || $0.start == nil && $0.abandoned > .seconds(1) }
    }

    private func end(_ record: Record, at now: MonotonicTime) {
        record.end = now
        record.wasBehindOthers =
            record.wait.share > 0
            && zip(record.wait.targets, record.most).allSatisfy { target, most in
                // An element that is pushed and popped in one entry is never seen.
                max(most, 1) <= rivals(of: record, for: target, orTied: false).count
            }
    }

    /// The other clients that blocked on a target earlier, or perhaps in the same iteration.
    private func rivals(of record: Record, for target: WaitTarget, orTied: Bool) -> [Record] {
        guard let own = record.start?.iteration else { return [] }
        return records.filter { other in
            guard other !== record, other.isBlocked, let its = other.start?.iteration else {
                return false
            }
            return (its < own || orTied && its == own) && other.wait.targets.contains(target)
        }
    }

    private func checkDelays(of record: Record) {
        let tolerance = Interval.milliseconds(isShortOfMemory ? 1000 : 100)
        if record.withElement > tolerance {
            report(
                Self.wakeUp, record, "stays blocked although there is an element", expected: "a pop"
            )
        }
        if record.overdue > tolerance {
            report(Self.timing, record, "stays blocked after its timeout", expected: "a nil reply")
        }
        if record.abandoned > tolerance + .milliseconds(500) {
            report(
                Self.timing, record, "stays blocked after its client has left", expected: "its end")
        }
    }

    private func report(_ property: String, _ record: Record, _ found: String, expected: String) {
        violations.report(
            property, found: "\(record.wait) on member \(member) \(found)", expected: expected)
    }
}

extension Interval {
    fileprivate static var zero: Interval { Interval(nanoseconds: 0) }

    fileprivate static func + (left: Interval, right: Interval) -> Interval {
        Interval(nanoseconds: left.nanoseconds + right.nanoseconds)
    }
}
