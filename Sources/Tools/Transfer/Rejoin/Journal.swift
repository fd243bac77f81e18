// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// What one cluster has done to each key since the fork, and which keys it has written together.
final class Journal {
    /// Groups are replayed one after another. The time orders a key's events across a move, which never lowers it.
    struct Moment: Comparable {
        let time: Int64
        let sequence: Int
        let group: GroupNumber

        static func < (a: Moment, b: Moment) -> Bool { (a.time, a.sequence) < (b.time, b.sequence) }
    }

    struct Write {
        let moment: Moment
        let command: CommandID
        let isDeletion: Bool
    }

    struct Record {
        /// The last write of a client.
        var write: Write?
        var wasEvicted: Bool = false
        var hasExpiry: Bool = false
        fileprivate let node: Int
    }

    private(set) var records: [StoredKey: Record] = [:]
    /// The flushes and swaps of each database.
    private(set) var flushes: [UInt8: [Moment]] = [:]
    /// The last of them in each group.
    private(set) var lastFlushes: [UInt8: [GroupNumber: Moment]] = [:]
    /// True if an entry has made more changes than the store reports.
    private(set) var hasGap: Bool = false
    /// The transactions that were decided before the fork. Both clusters complete them.
    private let shared: Set<TransactionID>
    private var components: DisjointSets = DisjointSets()
    /// The writes of transactions across groups. They are joined when all groups have been replayed.
    private var transactions: [TransactionID: [(node: Int, slot: UInt16)]] = [:]
    private var requests: [TransactionID: RequestSlots] = [:]
    private var sequence: Int = 0

    init(shared: Set<TransactionID>) { self.shared = shared }

    /// The same for keys that are connected by transactions, scripts or commands with several keys.
    /// Call it only after the replay.
    func unit(of record: Record) -> (id: Int, keyCount: Int) {
        for (id, writes) in exchange(&transactions, with: [:]) { join(writes, by: requests[id]) }
        return components.find(record.node)
    }

    /// Takes a command of the log, which may say that a transaction consists of separate requests.
    func noteRequests(of command: KVCommand) {
        if let (id, slots) = RequestSlots.read(from: command) { requests[id] = slots }
    }

    /// Joins the keys of each request, or all keys if the requests are unknown.
    private func join(_ writes: [(node: Int, slot: UInt16)], by slots: RequestSlots?) {
        let bySlot: [UInt16: [(node: Int, slot: UInt16)]] = Dictionary(grouping: writes) { $0.slot }
        var sets: [ArraySlice<UInt16>] = slots?.requests ?? []
        if !Set(sets.joined()).isSuperset(of: bySlot.keys) { sets = [Array(bySlot.keys)[...]] }
        for same in bySlot.values {
            for write in same { components.join(same[0].node, write.node) }
        }
        for set in sets {
            let nodes: [Int] = set.compactMap { bySlot[$0]?.first?.node }
            for node in nodes { components.join(nodes[0], node) }
        }
    }

    /// Takes the changes of the entry that a group has just applied.
    /// - Parameter moved: The databases that have arrived or left with the entry, which the store reports like a flush.
    func record(_ news: News, of group: GroupNumber, at time: Int64, moved: Set<UInt8>) {
        var starts: ArraySlice<Int> = news.takeTrace().commands.map(\.firstChange)[...]
        var (number, replaced): (Int, Set<UInt8>) = (0, [])
        var (anchor, transaction): (Int?, TransactionID?) = (nil, nil)
        while let part = news.takeChanges() {
            Change.visit(part.bytes) { change in
                while let start = starts.first, start <= number {
                    (starts, anchor) = (starts.dropFirst(), nil)
                }
                (number, sequence) = (number + 1, sequence + 1)
                let moment: Moment = Moment(time: time, sequence: sequence, group: group)
                switch change.kind {
                case .arrived, .unchanged: break
                case .transactionBegan: transaction = change.transaction?.id
                case .transactionEnded: transaction = nil
                case .replaced:
                    replaced.insert(change.database)
                    guard !moved.contains(change.database) else { return }
                    flushes[change.database, default: []].append(moment)
                    lastFlushes[change.database, default: [:]][group] = moment
                case .set, .deleted, .expired:
                    guard
                        let node = add(
                            change, at: moment, isShared: transaction.map(shared.contains) ?? false)
                    else { return }
                    if let transaction {
                        let slot: UInt16 = DatabaseKey(change.key, in: change.database).slot
                        transactions[transaction, default: []].append((node, slot))
                    } else if let anchor {
                        components.join(anchor, node)
                    } else {
                        anchor = node
                    }
                }
            }
        }
        if replaced.count == KVStore.databaseCount { hasGap = true }
    }

    /// - Returns: The key's node, if the change is a write.
    private func add(_ change: Change, at moment: Moment, isShared: Bool) -> Int? {
        let isExpiry: Bool = change.kind == .expired || change.cause == .fieldExpiry
        // Otherwise the key has arrived with its slot.
        guard isExpiry || change.cause.command != nil else { return nil }
        let key: StoredKey = StoredKey(database: change.database, name: change.key)
        var record: Record = records[key] ?? Record(node: components.add())
        defer { records[key] = record }
        if isExpiry { record.hasExpiry = true }
        guard !isExpiry, !isShared, let command = change.cause.command else { return nil }
        guard command.name != "kv.evict" else {
            record.wasEvicted = true
            return nil
        }
        if moment >= record.write?.moment ?? moment {
            record.write = Write(
                moment: moment, command: command, isDeletion: change.kind == .deleted)
        }
        return record.node
    }
}

/// Union by size, so a lookup takes O(log n).
private struct DisjointSets {
    /// A root has its negated size.
    private var parents: [Int] = []

    mutating func add() -> Int {
        parents.append(-1)
        return parents.count - 1
    }

    func find(_ node: Int) -> (Int, Int) {
        var root: Int = node
        while parents[root] >= 0 { root = parents[root] }
        return (root, -parents[root])
    }

    mutating func join(_ one: Int, _ other: Int) {
        let ((a, aSize), (b, bSize)): ((Int, Int), (Int, Int)) = (find(one), find(other))
        guard a != b else { return }
        let (root, child): (Int, Int) = aSize < bSize ? (b, a) : (a, b)
        (parents[root], parents[child]) = (-aSize - bSize, root)
    }
}
