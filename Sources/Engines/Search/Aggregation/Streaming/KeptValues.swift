// SPDX-License-Identifier: Apache-2.0

/// The values that a reducer keeps of one group: each distinct one, or the first few in some order.
final class KeptValues {
    private struct Item {
        var value: Value
        /// What the items are ordered by, before their ranks.
        var key: Value = .null
        var rank: RowRank = RowRank()
        var count: Int = 1

        var byteCount: Int { 96 + value.byteCount + key.byteCount + rank.key.count }
    }

    let inputCount: Int
    private let function: Reducer.Function
    private let quantile: Double
    private let hash: KeyedHash
    private var distinct: [Item] = []
    private var table: IDTable = IDTable()
    private var ranking: Ranking<Item>
    /// The number of rows, and how many of them have left the ranking.
    private var (rowCount, passedCount): (Int, Int) = (0, 0)
    /// The result so far, from its last value to its first.
    private var output: [Value] = []

    /// Returns nil for a reducer that keeps no values.
    init?(_ reducer: Reducer, _ hash: KeyedHash) {
        let capacity: Int
        switch reducer.function {
        case .count, .sum, .minimum, .maximum, .average, .deviation: return nil
        case .distinctCount, .approximateCount: capacity = 0
        case .first: capacity = 1
        case .sample: capacity = Int(reducer.amount)
        case .quantile, .list: capacity = .max
        }
        (function, inputCount, quantile, self.hash) = (
            reducer.function, reducer.inputs.count, reducer.amount, hash
        )
        ranking = Ranking(capacity: capacity) { [isDescending = reducer.isDescending] in
            $0.key.precedes($1.key, isDescending: isDescending)
                ?? ($0.rank == $1.rank ? $0.value.precedes($1.value) == true : $0.rank < $1.rank)
        }
    }

    func add(
        _ inputs: [Value], from index: Int, count: Int, _ rank: BorrowedRank, _ meter: SearchMeter
    ) throws {
        if function == .list, inputs[index].isList {
            let elements: [Value] = try inputs[index].elements(meter)
            for index in elements.indices {
                try add(elements, from: index, count: count, rank, meter)
            }
            return
        }
        var item: Item = Item(value: inputs[index], count: count)
        if function == .quantile {
            item.value = item.value.number.map(Value.number) ?? .null
            item.key = item.value
        }
        guard item.value != .null else { return }
        if rowCount == 0 { try meter.hold(256) }
        rowCount += count
        meter.charge(6)
        guard function == .first || function == .sample else {
            return try addDistinct(item, rank, meter)
        }
        // A sample has the rows whose keys have the lowest hashes.
        if function == .sample { item.key = .number(Double(KeyedHash(secret: 0)(rank.key))) }
        if inputCount > 1 { item.key = inputs[index + 1] }
        item.rank = rank.owned
        meter.charge(item.key.byteCount / 64)
        try meter.check()
        try meter.hold(item.byteCount - (ranking.offer(item)?.byteCount ?? 0))
    }

    private func addDistinct(_ new: Item, _ rank: BorrowedRank, _ meter: SearchMeter) throws {
        let digest: UInt64 = new.value.digest(hash, after: 0, meter)
        try meter.check()
        let id: Int? = table.find(digest) { distinct[$0].value.normalized == new.value.normalized }
        if let id, function != .list || !rank.precedes(distinct[id].rank) {
            return distinct[id].count += new.count
        }
        var item: Item = new
        if function == .list { item.rank = rank.owned }
        try meter.hold(item.byteCount - (id.map { distinct[$0].byteCount } ?? 0))
        if let id { distinct[id] = item } else { distinct.insert(item, at: table.add(digest)) }
    }

    /// Removes an item, and returns the arguments that add it again.
    func takePart() -> GroupPart? {
        (distinct.popLast() ?? ranking.popAny()).map {
            GroupPart(
                count: $0.count, rank: $0.rank,
                values: inputCount > 1 ? [$0.value, $0.key] : [$0.value])
        }
    }

    /// - Returns: nil if the slice has ended first.
    func result(_ meter: SearchMeter) throws -> Value? {
        let place: Int = max(1, Int((quantile * Double(rowCount)).rounded(.up)))
        while !distinct.isEmpty || ranking.count > 0 {
            guard try meter.beginStep() else { return nil }
            meter.pass(uncharged: 2 + 2 * ranking.steps)
            if let item = distinct.popLast() {
                ranking.offer(item)
            } else if function == .quantile, !output.isEmpty {
                _ = ranking.popAny()
            } else if let item = ranking.popLast() {
                passedCount += item.count
                if function != .quantile || rowCount - passedCount < place {
                    output.append(item.value)
                }
            }
        }
        if ranking.capacity == 0 { return .number(Double(table.count)) }
        output.reverse()
        return function == .list || function == .sample ? .list(output) : output.first ?? .null
    }

    func dismantle(_ steps: inout Int) -> Bool {
        while steps > 0, ranking.popAny() != nil { steps -= 1 }
        return ranking.count == 0 && distinct.dismantle(&steps) && output.dismantle(&steps)
    }
}
