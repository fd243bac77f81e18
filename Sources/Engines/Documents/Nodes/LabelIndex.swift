// SPDX-License-Identifier: Apache-2.0

/// Finds the members of one object by their labels. The labels have to stay where they are.
struct LabelIndex {
    private var few: [(label: ByteSpan, value: Int)] = []
    /// Many labels are spread over several tables, because a table grows in one piece.
    private var tables: [[ByteSpan: Int]] = []

    private static var mostFew: Int { 24 }
    private static var tableCount: Int { 61 }

    func value(of label: ByteSpan) -> Int? {
        tables.isEmpty
            ? few.first { $0.label == label }?.value : tables[Self.table(of: label)][label]
    }

    /// - Returns: The value that the label had before.
    @discardableResult
    mutating func set(_ value: Int, for label: ByteSpan) -> Int? {
        if tables.isEmpty {
            if let index = few.firstIndex(where: { $0.label == label }) {
                return exchange(&few[index].value, with: value)
            }
            if few.isEmpty { few.reserveCapacity(Self.mostFew / 2) }
            few.append((label, value))
            guard few.count > Self.mostFew else { return nil }
            tables = Array(repeating: [:], count: Self.tableCount)
            for (label, value) in few { tables[Self.table(of: label)][label] = value }
            return nil
        }
        return tables[Self.table(of: label)].updateValue(value, forKey: label)
    }

    private static func table(of label: ByteSpan) -> Int {
        Int(label.suffix(16).reduce(UInt32(0)) { $0 &* 31 &+ UInt32($1) }) % tableCount
    }
}
