// SPDX-License-Identifier: Apache-2.0

import Raft

/// Installs the home's results in a participant, and runs the participant's own commands, in slices.
struct CommitWork: StoreWork {
    private let step: TransactionStep.Commit
    private let lock: TransactionLock
    private let table: TransactionTable
    private var results: ArraySlice<KeyResult>
    private var progress: TransactionProgress = TransactionProgress(.decided)
    private var hasReplayed: Bool = false
    private let repeatable: RepeatableRun

    /// The longest reply that is kept when the resolver commits, in case the coordinator is only slow and still asks
    /// for it.
    static var recoveredReplyBytes: Int { 2 << 20 }

    init(_ step: TransactionStep.Commit, _ lock: TransactionLock, _ table: TransactionTable) {
        assert(
            lock.id == step.marker.id && lock.slot == step.slot,
            "a commit applies only to the lock with its id and slot")
        (self.step, self.lock, self.table, results) = (step, lock, table, step.results[...])
        repeatable = RepeatableRun(of: lock.id, at: step.time)
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if step.hasRounds, !hasReplayed, !repeatCalls(steps, on: &store) { return nil }
        while let result = results.first {
            guard steps > 0 else { return nil }
            results.removeFirst()
            steps -= 1 + result.bytes.count / 64
            if KeyImage.restore(result.bytes, as: result.key, in: &store) {
                result.install(in: &store)
            }
        }
        if !hasReplayed {
            guard run(step.replays, at: step.time, steps, on: &store) != nil else { return nil }
            (hasReplayed, progress) = (true, TransactionProgress(.decided))
        }
        guard let reply = run(lock.part.commands, at: lock.time, steps, on: &store) else {
            return nil
        }
        step.marker.note(.transactionEnded, in: store.news)
        let isKept: Bool =
            step.isRecovery
            ? reply.valueBytes <= Self.recoveredReplyBytes : RetryRecords.mayKeep(reply)
        table.ended.add(lock.id, reply: isKept ? .wire(reply) : [], in: step.slot)
        return StepOutcome.committed(reply).reply
    }

    /// Repeats the home's calls with its time and random numbers.
    private mutating func repeatCalls(_ steps: Int, on store: inout KVStore) -> Bool {
        // Machine version 16 lifts only the data limit, and only for these calls.
        let margin: Int = exchange(&store.limits.margin, with: .max / 2)
        defer { store.limits.margin = margin }
        let (repeatable, calls): (RepeatableRun, KVCommand) = (repeatable, step.replays)
        guard
            repeatable.slice(on: &store, { run(calls, at: repeatable.time, steps, on: &$0) }) != nil
        else { return false }
        (hasReplayed, progress) = (true, TransactionProgress(.decided))
        return true
    }

    /// Runs commands with the store's clock set to `time`.
    ///
    /// They use only keys that were locked, so nothing else can observe that time.
    private mutating func run(
        _ commands: KVCommand, at time: Int64, _ steps: Int, on store: inout KVStore
    ) -> KVReply? {
        let now: ClusterTime = exchange(&store.clock.time, with: ClusterTime(milliseconds: time))
        defer { store.clock.time = now }
        return commands.withCall(at: time) {
            progress.executePart(of: $0, max(1, steps), on: &store)
        }
    }
}
