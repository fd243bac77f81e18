// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftAdmin
internal import SwiftRaftNumerics

/// The replayed groups of one cluster, read as one keyspace.
final class ReplayedCluster {
    /// The directory comes first.
    let groups: [ReplayedGroup]
    /// The position in ``groups`` of the owner of each hash slot and ``DatabaseSlot``.
    private var owners: [Int] = Array(repeating: 0, count: Int(DatabaseSlot.all.upperBound) + 1)
    private var readBytes: Int = 0
    private var hasConvertedDeadlines: Bool = false

    /// The clocks of two clusters are not read at the same moment. This is the error in milliseconds that is allowed for.
    static var clockError: Int64 { 2000 }

    init(_ groups: [ReplayedGroup]) { self.groups = groups }

    var directory: ReplayedGroup { groups[0] }

    /// The time that clients have seen at the last entry.
    var time: Int64 { groups.map { $0.inspect { $0.storeTime - $0.clockSetting.lead } }.max() ?? 0 }

    /// Makes the groups show their deadlines in the time of another cluster, so that TTLs keep their length there.
    /// - Parameter leads: How far each group's store is ahead of that time.
    func convertDeadlines(by leads: [GroupNumber: Int64]) throws {
        for group in groups {
            var setting: ClockSetting = group.inspect { $0.clockSetting }
            guard let lead = leads[group.download.group], abs(lead - setting.lead) > Self.clockError
            else { continue }
            (setting.lead, hasConvertedDeadlines) = (lead, true)
            try group.execute(setting.command)
        }
    }

    /// The transactions across groups that have happened, but may not be applied in all groups.
    var decisions: [TransactionDecision] {
        groups.flatMap { $0.inspect { $0.transactions?.decisions ?? [] } }
    }

    func holdsLocks(of transaction: TransactionID) -> Bool {
        groups.contains { $0.inspect { $0.transactions?.locks[transaction] != nil } }
    }

    /// Completes the released moves and the decided transactions, as the cluster would have done.
    /// - Returns: False if that is impossible, as in a snapshot from after the stop.
    func finishOpenWork() throws -> Bool {
        for source in groups {
            guard let move = source.inspect({ $0.slots?.outgoing }),
                case .released(let handover) = move.stage
            else { continue }
            for target in groups where target.inspect({ $0.slots?.incoming?.id }) == move.id {
                try target.execute(KVCommand(MoveStep.own(id: move.id, handover)))
            }
        }
        var isComplete: Bool = locateSlots()
        for commit in decisions.flatMap(\.commits) {
            let group: ReplayedGroup = groups[owners[Int(commit.slot) % owners.count]]
            try group.execute(KVCommand(TransactionStep.commit(commit)))
            if group.inspect({ $0.transactions?.locks[commit.marker.id]?.slot }) == commit.slot {
                isComplete = false
            }
        }
        return isComplete
    }

    /// Call it before reading keys.
    /// - Returns: Whether every slot has exactly one owner.
    func locateSlots() -> Bool {
        guard directory.inspect({ $0.isSharded }) else { return true }
        var counts: [Int] = owners.map { _ in 0 }
        for (position, group) in groups.enumerated() {
            let ranges: [SlotRange] =
                group.inspect { $0.slots }?.owners.holdings(of: group.download.group) ?? []
            for slot in ranges.joined().map(Int.init) {
                (owners[slot], counts[slot]) = (position, counts[slot] + 1)
            }
        }
        return [KeySlot.all, DatabaseSlot.all].joined().allSatisfy { counts[Int($0)] == 1 }
    }

    func value(of key: StoredKey) throws -> StoredValue? {
        guard revision(of: key) != 0 else { return nil }
        var deadline: Int64?
        if case .integer(let time) = try answer("PEXPIRETIME", key), time >= 0 { deadline = time }
        guard case .bytes(let payload) = try answer("DUMP", key) else {
            try noteRead(of: KVStore.maximumReplyBytes)
            return StoredValue(payload: nil, deadline: deadline)
        }
        try noteRead(of: payload.count)
        return StoredValue(
            payload: payload, deadline: deadline,
            uncertainty: hasConvertedDeadlines ? Self.clockError : 0)
    }

    /// 0 if the key does not exist.
    func revision(of key: StoredKey) -> UInt64 {
        key.name.withUnsafeBytes { name in
            owner(of: key).inspect { $0.revision(of: name, in: key.database) }
        }
    }

    /// Compares the revisions of a key without the multiple of 2^32 by which a promotion raises them.
    func hasSameRevision(of key: StoredKey, as other: ReplayedCluster) -> Bool {
        UInt32(truncatingIfNeeded: revision(of: key) ^ other.revision(of: key)) == 0
    }

    func answer(_ command: String, _ key: StoredKey, _ arguments: Int...) throws -> KVReply {
        let query: KVCommand = try KVCommand(
            [command.word, key.name] + arguments.map(\.word), database: key.database)
        let (reply, hasFailed): (KVReply, Bool) = owner(of: key).inspect {
            ($0.answer(query), $0.hasFailed)
        }
        guard !hasFailed else {
            throw Complaint("cannot read \(key) from the scratch files", .inputOutput)
        }
        return reply
    }

    func forEachKey(in database: UInt8, _ body: (StoredKey) throws -> Void) throws {
        // No key has this prefix, so no value is loaded.
        let prefix: [UInt8] = Array(repeating: 0, count: KVStore.maximumKeyBytes + 1)
        for group in groups {
            var next: KeyCursor? = KeyCursor()
            while let cursor = next {
                var names: [[UInt8]] = []
                next = group.inspect { store in
                    cursor.showKeys(of: store, in: database, prefix: prefix) { change in
                        names.append(change.key)
                        return names.count < 1024
                    }
                }
                for name in names { try body(StoredKey(database: database, name: name)) }
            }
        }
    }

    private func owner(of key: StoredKey) -> ReplayedGroup {
        groups[owners[Int(DatabaseKey(key.name, in: key.database).slot)]]
    }

    private func noteRead(of byteCount: Int) throws {
        readBytes += byteCount
        guard readBytes > 4 << 20 else { return }
        readBytes = 0
        for group in groups { try group.releaseValues() }
    }
}
