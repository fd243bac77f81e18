// SPDX-License-Identifier: Apache-2.0

/// A piece of a ``GroupTable`` that another one can merge: the start of a group, or some state of one of its reducers.
struct GroupPart {
    /// nil for the start of a group, whose values are its keys.
    var reducer: Int?
    var count: Int = 0
    var rank: RowRank = RowRank()
    var values: [Value] = []
}

/// The groups of an aggregation's first `GROUPBY`. Its result does not depend on the order in which rows and parts arrive.
final class GroupTable {
    private final class Group {
        /// As its first row spells them.
        let keys: [Value]
        let rank: RowRank
        var accumulators: [Accumulator]

        init(_ keys: [Value], _ rank: RowRank, _ accumulators: [Accumulator]) {
            (self.keys, self.rank, self.accumulators) = (keys, rank, accumulators)
        }
    }

    private let names: [[UInt8]]
    private let reducers: [Reducer]
    private let isSortedNext: Bool
    private let hash: KeyedHash
    private let meter: SearchMeter
    private var groups: [Group] = []
    private var table: IDTable = IDTable()
    /// The first group is on top.
    private var order: Ranking<Group> = Ranking(capacity: .max) { a, b in
        // A row with a list starts several groups.
        guard a.rank == b.rank else { return b.rank < a.rank }
        return zip(b.keys, a.keys).compactMap { $0.precedes($1) }.first == true
    }
    /// The group that parts are merged into.
    private var merging: Group?
    /// The group that is being finished or exported, with the results of the reducers that are done.
    private var (leaving, results): (Group?, [Value]) = (nil, [])

    init(_ grouping: StreamingPlan.Grouping, _ hash: KeyedHash, _ meter: SearchMeter) {
        (names, reducers, self.hash, self.meter) = (grouping.names, grouping.reducers, hash, meter)
        isSortedNext = grouping.isSortedNext
    }

    func discard(into garbage: inout Garbage) {
        var (unordered, ordered): ([Group], Ranking<Group>) = (
            exchange(&groups, with: []),
            exchange(&order, with: Ranking(capacity: 0) { _, _ in false })
        )
        var current: Group? = leaving.take()
        guard current != nil || !unordered.isEmpty || ordered.count > 0 else { return }
        garbage.add { steps in
            while steps > 0 {
                guard let group = current.take() ?? unordered.popLast() ?? ordered.popAny() else {
                    return true
                }
                if !group.accumulators.allSatisfy({ $0.dismantle(&steps) }) { current = group }
                steps -= 1
            }
            return false
        }
    }

    /// - Parameter values: The row's ``StreamingPlan/outputs``.
    func add(_ values: [Value], _ rank: BorrowedRank) throws {
        let group: Group = try group(of: values, rank)
        var input: Int = names.count
        for index in reducers.indices {
            try group.accumulators[index].add(values, from: input, rank, meter)
            input += reducers[index].inputs.count
        }
    }

    func merge(_ part: GroupPart) throws {
        try part.rank.key.withRaw { key in
            let rank: BorrowedRank = BorrowedRank(revision: part.rank.revision, key: key)
            if let index = part.reducer, index < reducers.count, let merging {
                try merging.accumulators[index].merge(part.values, count: part.count, rank, meter)
            } else if part.reducer == nil, part.values.count == names.count {
                merging = try group(of: part.values, rank)
            } else {
                throw PartialResult.Reader.malformed
            }
        }
    }

    /// Passes on a row for each group, in the order of their first rows unless a sort follows.
    /// - Returns: False if the slice has ended first.
    func finish(_ emit: (Row) throws -> Void) throws -> Bool {
        while try meter.beginStep() {
            defer { meter.pass(uncharged: 8 + order.steps) }
            if !isSortedNext, let group = groups.popLast() {
                order.offer(group)
                continue
            }
            guard let group = leaving ?? order.popLast() ?? groups.popLast() else { return true }
            leaving = group
            guard results.count == reducers.count else {
                guard let result = try group.accumulators[results.count].result(meter) else {
                    return false
                }
                results.append(result)
                continue
            }
            let fields: [(name: [UInt8], value: Value)] = zip(
                names + reducers.map(\.name), group.keys + results
            ).map { ($0, $1) }
            (leaving, results) = (nil, [])
            try meter.hold(-byteCount(of: group))
            try emit(
                Row(hit: Hit(key: group.rank.key, revision: group.rank.revision), fields: fields))
        }
        return false
    }

    /// Passes on all that it has, for ``merge(_:)``.
    /// - Returns: False if the slice has ended first.
    func export(_ emit: (GroupPart) -> Void) throws -> Bool {
        while try meter.beginStep() {
            var part: GroupPart?
            if let group = leaving, let index = group.accumulators.indices.last {
                part = group.accumulators[index].takePart()
                part?.reducer = index
                if part == nil { group.accumulators.removeLast() }
            } else {
                leaving = groups.popLast()
                guard let leaving else { return true }
                part = GroupPart(rank: leaving.rank, values: leaving.keys)
            }
            meter.pass(uncharged: part?.values.reduce(16) { $0 + $1.byteCount / 64 } ?? 1)
            if let part { emit(part) }
        }
        return false
    }

    @inline(__always)
    private func group(of values: [Value], _ rank: BorrowedRank) throws -> Group {
        var digest: UInt64 = 0
        for index in names.indices { digest = values[index].digest(hash, after: digest, meter) }
        let id: Int? = table.find(digest) { id in
            names.indices.allSatisfy { groups[id].keys[$0].normalized == values[$0].normalized }
        }
        if let id, !rank.precedes(groups[id].rank) { return groups[id] }
        let group: Group = Group(
            Array(values[names.indices]), rank.owned,
            id.map { groups[$0].accumulators } ?? reducers.map { Accumulator($0, hash) })
        meter.pass(uncharged: 16 + 4 * reducers.count)
        try meter.hold(byteCount(of: group) - (id.map { byteCount(of: groups[$0]) } ?? 0))
        if let id { groups[id] = group } else { groups.insert(group, at: table.add(digest)) }
        return group
    }

    private func byteCount(of group: Group) -> Int {
        group.keys.reduce(
            192 + group.rank.key.count + MemoryLayout<Accumulator>.stride * reducers.count
        ) {
            $0 + 24 + $1.byteCount
        }
    }
}

extension Value {
    /// A hash that is the same for numbers that are equal, however they are written.
    func digest(_ hash: KeyedHash, after state: UInt64, _ meter: SearchMeter) -> UInt64 {
        meter.charge(1)
        switch self {
        case .null: return hash(0, after: state)
        case .number(let number), .numeral(let number, _):
            return hash(number.orderKey, after: state)
        case .text(let text):
            guard meter.affords(text.count / 64) else { return state }
            return text.withRaw { hash($0, after: state) }
        case .list(let values): return values.reduce(~state) { $1.digest(hash, after: $0, meter) }
        }
    }
}
