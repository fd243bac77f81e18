// SPDX-License-Identifier: Apache-2.0

extension Value {
    var isList: Bool { if case .list = self { true } else { false } }

    /// The values of a list in ascending order, or the value itself. An empty list counts as null.
    func elements(_ meter: SearchMeter) throws -> [Value] {
        guard case .list(let values) = self else { return [self] }
        meter.charge(byteCount / 4)
        try meter.check()
        return values.isEmpty ? [.null] : values.sorted { $0.precedes($1) == true }
    }
}

extension [Value] {
    /// Visits each combination of the elements of the first values, in ascending order. A row belongs to a group for each.
    func forEachCombination(
        ofFirst count: Int, _ meter: SearchMeter, _ body: ([Value]) throws -> Void
    ) throws {
        let lists: [[Value]] = try prefix(count).map { try $0.elements(meter) }
        var (values, choices): ([Value], [Int]) = (self, lists.map { _ in 0 })
        while true {
            meter.charge(128 + 4 * self.count)
            try meter.check()
            for index in lists.indices { values[index] = lists[index][choices[index]] }
            try body(values)
            guard let next = lists.indices.last(where: { choices[$0] + 1 < lists[$0].count }) else {
                return
            }
            choices[next] += 1
            for index in next + 1..<count { choices[index] = 0 }
        }
    }
}
