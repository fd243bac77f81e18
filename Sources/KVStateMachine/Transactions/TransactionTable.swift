// SPDX-License-Identifier: Apache-2.0

import Raft

/// A transaction that the home has decided to commit, and whose participants may not all have committed yet.
package struct TransactionDecision {
    package let id: TransactionID
    /// The slot of the first key.
    let slot: UInt16
    package let time: Int64
    package let commits: [TransactionStep.Commit]
    // What the retry record needs.
    let identity: RetryIdentity
    let digest: UInt64
    let layout: ReplyLayout?
    let reply: KVReply?

    package var byteCount: Int {
        commits.reduce(128) { sum, commit in
            commit.results.reduce(sum + commit.replays.byteCount) {
                $0 + $1.byteCount
            }
        }
    }
}

/// Owns a group's replicated state for transactions across groups.
package final class TransactionTable {
    package internal(set) var locks: LockTable = LockTable() {
        didSet { hasLocks = !locks.isEmpty }
    }
    /// True if any lock exists. Every command checks this flag, because reading `locks` would copy the table.
    package private(set) var hasLocks: Bool = false
    var ended: EndedTransactions = EndedTransactions()
    var chains: BrokenChains = BrokenChains()
    /// The number of prepares and decisions so far.
    var startCount: UInt64 = 0
    /// The id of the latest move whose `freeze` has found open transactions. Its slots accept no new locks while it is
    /// copying.
    package internal(set) var drainingMove: UInt32 = 0
    /// A running checksum of the changes, which stands for the table in the state hash. It is 0 until the first.
    package private(set) var history: UInt64 = 0
    private var open: [TransactionID: TransactionDecision] = [:]
    private var decisionBytes: Int = 0

    /// Sorted by id.
    package var decisions: [TransactionDecision] { open.values.sorted { $0.id < $1.id } }

    package var hasOpenTransactions: Bool { !locks.isEmpty || !open.isEmpty }

    var isFull: Bool { locks.byteCount + decisionBytes > TransactionLimits.openBytes }

    /// True if this group refuses to lock or decide for the transaction, for example after an `abort`.
    package func hasEnded(_ id: TransactionID) -> Bool { ended.mayContain(id) }

    package func isDecided(_ id: TransactionID) -> Bool { open[id] != nil }

    /// The start of the oldest transaction that keeps one of some slots from moving; nil if there is none.
    package func oldestTime(in slots: SlotRange) -> Int64? {
        let times: [Int64] =
            locks.all.filter { $0.overlaps(slots) }.map(\.time)
            + decisions.filter { slots.contains($0.slot) }.map(\.time)
        return times.min()
    }

    func record(_ number: UInt64) {
        history =
            ValueDigest.folded(
                history ^ 0x8EBC_6AF0_9C88_C6E3,
                (number &+ startCount &+ UInt64(locks.keyCount)) ^ 0x5899_65CC_7537_4CC3) | 1
    }

    func add(_ decision: TransactionDecision) {
        open[decision.id] = decision
        decisionBytes += decision.byteCount
    }

    func removeDecision(_ id: TransactionID) -> TransactionDecision? {
        let decision: TransactionDecision? = open.removeValue(forKey: id)
        decisionBytes -= decision?.byteCount ?? 0
        assert(decisionBytes >= 0, "a decision frees no more bytes than it has added")
        return decision
    }

    /// Removes a lock, and lets its keys expire again.
    @discardableResult
    func unlock(_ id: TransactionID, in databases: inout Databases) -> TransactionLock? {
        let lock: TransactionLock? = locks.remove(id)
        for expiry in lock?.suspended ?? [] {
            expiry.key.name.withView { name in
                databases.change(expiry.key.database) {
                    $0.restoreDeadline(of: Key(name), to: expiry.deadline)
                }
            }
        }
        return lock
    }

    /// Drops the transactions of the slots that a repaired group does not get.
    func keep(only slots: GroupSlots, in databases: inout Databases) {
        for lock in locks.all where lock.pipeline != nil || !lock.slots.allSatisfy(slots.serves) {
            unlock(lock.id, in: &databases)
        }
        for decision in decisions where !slots.serves(decision.slot) {
            _ = removeDecision(decision.id)
        }
    }

    /// Writes the properties in order.
    func write(to writer: inout ByteWriter) {
        locks.write(to: &writer)
        writer.write(fields: ended, chains, startCount, drainingMove, history, UInt32(open.count))
        for decision in decisions {
            writer.write(
                fields: decision.id, decision.slot, decision.time, decision.commits,
                decision.identity, decision.digest, decision.layout, decision.reply)
        }
    }

    func restore(from reader: inout ByteReader) throws(DecodingFailure) {
        try locks.restore(from: &reader)
        (ended, chains) = try (reader.field(), reader.field())
        (startCount, drainingMove, history) = try (reader.read(), reader.read(), reader.read())
        for _ in 0..<(try reader.read(UInt32.self)) {
            try add(
                TransactionDecision(
                    id: reader.field(), slot: reader.read(), time: reader.time(),
                    commits: reader.field(), identity: reader.field(), digest: reader.read(),
                    layout: reader.field(), reply: reader.field()))
        }
    }
}
