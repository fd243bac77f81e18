// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the log indexes at which each transaction across groups has taken its steps. It checks two-phase commit at every
/// committed entry, and checks the snapshots of backups.
final class TwoPhaseChecker {
    /// The lifetime of a lock or a decision in one group.
    private final class Span {
        let id: TransactionID
        let group: GroupNumber
        let slots: [SlotRange]
        let start: UInt64
        var end: UInt64?

        init(_ id: TransactionID, _ group: GroupNumber, _ slots: [SlotRange], at start: UInt64) {
            (self.id, self.group, self.start) = (id, group, start)
            self.slots = slots
        }

        /// Continues another cluster's span from before the first entry.
        init(continuing span: Span) {
            (id, group, slots, start) = (span.id, span.group, span.slots, 0)
        }

        func isOpen(at indexes: [GroupNumber: UInt64]) -> Bool {
            indexes[group].map { start <= $0 && $0 < end ?? .max } ?? false
        }
    }

    /// Called for each step, after its entry has been checked.
    var onStep: (LoggedStep, GroupNumber) -> Void = { _, _ in }

    /// True once a group is lost. Its replacement may have steps that were never committed.
    var hasLostGroup: Bool = false

    private let scheduler: Scheduler
    private let violations: Violations
    private let findings: Findings
    /// Those that are open.
    private var locks: [Span] = []
    private var decisions: [Span] = []
    private var allLocks: [Span] = []
    private var committed: [(decision: Span, locks: [Span])] = []

    init(_ scheduler: Scheduler, _ violations: Violations, _ findings: Findings) {
        (self.scheduler, self.violations, self.findings) = (scheduler, violations, findings)
    }

    private(set) var committedCount: Int = 0

    /// The groups in which a `prepare` holds a lock, once for each lock.
    var lockedGroups: [GroupNumber] { locks.map(\.group) }

    func observe(_ entry: LogEntry, _ store: borrowing KVStore, of group: GroupNumber) {
        guard !hasLostGroup, !store.isStandby, let table = store.transactions,
            let slots = store.slots
        else {
            return
        }
        let steps: [LoggedStep] = LoggedStep.all(in: entry)
        let index: UInt64 = entry.index.rawValue
        for step in steps {
            let isLocked: Bool = table.locks[step.id] != nil
            let isDecided: Bool = table.isDecided(step.id)
            scheduler.log(
                "group \(group): \(step.kind) of \(step.id.label) \(step.keys.map { String(decoding: $0.name, as: UTF8.self) }) index=\(index) locked=\(isLocked) decided=\(isDecided)"
            )
            if step.kind == .prepare, isLocked,
                !locks.contains(where: { $0.id == step.id && $0.group == group })
            {
                locks.append(Span(step.id, group, step.keys.flatMap(\.ranges), at: index))
                allLocks += locks.suffix(1)
                if step.keys.contains(where: \.isWhole) { findings.reach(.databaseLocked) }
            }
            if step.kind == .decide, isDecided, !decisions.contains(where: { $0.id == step.id }) {
                decide(
                    Span(step.id, group, step.keys.prefix(1).map { $0.slot...$0.slot }, at: index),
                    in: table)
            }
        }
        // The home's own lock ends with the decision.
        for lock in locks where lock.group == group && table.isDecided(lock.id) { lock.end = index }
        locks.removeAll { $0.end != nil }
        for lock in locks where lock.group == group && table.locks[lock.id] == nil {
            release(
                lock, at: index, isCommit: steps.contains { $0.id == lock.id && $0.kind == .commit }
            )
        }
        for decision in decisions where decision.group == group && !table.isDecided(decision.id) {
            finish(decision, at: index)
        }
        checkMoves(slots)
        if slots.outgoing?.stage == .copying, slots.outgoing?.id == table.drainingMove {
            findings.reach(.moveWaitedForLock)
        }
        for step in steps { onStep(step, group) }
    }

    /// Checks that some snapshots have each transaction's changes in all of its groups or in none. An export reads a
    /// backup without recovery, so a decision with the locks that would complete it is not enough.
    func checkBackup(_ snapshots: [(group: GroupNumber, index: Int)]) {
        func contains(_ index: UInt64?, of group: GroupNumber) -> Bool? {
            snapshots.first { $0.group == group }.map { index ?? .max <= $0.index }
        }
        for (decision, locks) in committed {
            guard let isDecided = contains(decision.start, of: decision.group) else { continue }
            for lock in locks where contains(lock.end, of: lock.group) == !isDecided {
                violations.report(
                    "a backup never holds half a transaction",
                    found:
                        "\(snapshots) lack \(decision.id.label) in group \(isDecided ? lock.group : decision.group)",
                    expected: "its changes in all groups or in none")
            }
        }
    }

    /// Checks that the logs up to some indexes have no step of a transaction without the step that has caused it.
    func checkCut(_ indexes: [GroupNumber: UInt64]) {
        for (decision, locks) in committed {
            for lock in locks {
                guard let home = indexes[decision.group], let other = indexes[lock.group] else {
                    continue
                }
                let steps: [Bool] = [
                    lock.start <= other, decision.start <= home, lock.end ?? .max <= other,
                    decision.end ?? .max <= home,
                ]
                guard steps.drop(while: { $0 }).contains(true) else { continue }
                violations.report(
                    "a cut never holds half a transaction",
                    found:
                        "prepare, decide, commit and finish of \(lock.id.label) are \(steps) at entry \(home) of group \(decision.group) and \(other) of \(lock.group)",
                    expected: "no step without the earlier ones")
            }
        }
    }

    /// Goes on with the transactions that were open at some indexes of another cluster.
    func adopt(from source: TwoPhaseChecker, at indexes: [GroupNumber: UInt64]) {
        locks = source.allLocks.filter { $0.isOpen(at: indexes) }.map(Span.init(continuing:))
        decisions = source.committed.map(\.decision).filter { $0.isOpen(at: indexes) }.map(
            Span.init(continuing:))
        allLocks = locks
        committed = decisions.map { decision in (decision, locks.filter { $0.id == decision.id }) }
    }

    private func decide(_ decision: Span, in table: TransactionTable) {
        let held: [Span] = locks.filter { $0.id == decision.id && $0.group != decision.group }
        if held.count != table.decisions.first(where: { $0.id == decision.id })?.commits.count {
            report(
                "\(decision.id.label) is decided with locks in the groups \(held.map(\.group))",
                "a lock in every participant")
        }
        decisions.append(decision)
        committed.append((decision, held))
        committedCount += 1
        if held.flatMap(\.slots).contains(where: { $0.database != 0 }) {
            findings.reach(.commitAcrossDatabases)
        }
    }

    private func release(_ lock: Span, at index: UInt64, isCommit: Bool) {
        lock.end = index
        locks.removeAll { $0 === lock }
        if !isCommit { findings.reach(.lockAborted) }
        guard isCommit != decisions.contains(where: { $0.id == lock.id }) else { return }
        report(
            "group \(lock.group) \(isCommit ? "commits" : "aborts") \(lock.id.label)",
            "the outcome in its home")
    }

    private func finish(_ decision: Span, at index: UInt64) {
        decision.end = index
        decisions.removeAll { $0 === decision }
        guard let lock = locks.first(where: { $0.id == decision.id }) else { return }
        report("the home forgets \(lock.id.label)", "a commit in group \(lock.group) before that")
    }

    private func checkMoves(_ record: GroupSlots) {
        let frozen: SlotRange? = record.outgoing?.stage == .frozen ? record.outgoing?.slots : nil
        for span in locks + decisions where span.group == record.group {
            for slots in span.slots
            where !record.owners.areAll(slots, of: record.group) || frozen?.overlaps(slots) == true
            {
                violations.report(
                    "a slot with a lock or a decision never freezes",
                    found: "group \(record.group) does not serve \(slots.name) of \(span.id.label)",
                    expected: "a move that waits for the transaction")
            }
        }
    }

    private func report(_ found: String, _ expected: String) {
        violations.report(
            "a transaction commits in all of its groups or in none", found: found,
            expected: expected)
    }
}
