// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// One state of the keys of a ``LongReadWorkload``. It answers reads by a full scan, and shares no code with the store.
struct Inventory {
    enum Read: CaseIterable {
        case search, sortedSearch, aggregation, keys, union, sort

        var isQuery: Bool { [.search, .sortedSearch, .aggregation].contains(self) }
    }

    private struct Item {
        let key: String
        /// No two items have the same.
        let price: Int
        let color: String
        let exists: Bool

        /// It is long, so that a set of them is a large collection.
        var member: String { key + String(repeating: ".", count: 200) }
    }

    static let createIndex: [String] = words(
        "FT.CREATE items PREFIX 1 item: SCHEMA price NUMERIC SORTABLE color TAG note TEXT")

    private static let colors: [String] = ["blue", "green", "red"]
    /// The other items are the same in all states.
    private static let changingCount: Int = 8
    private let items: [Item]
    private let tags: [String]

    /// - Parameter tags: The hash tags over which the keys are spread.
    init(version: Int, tags: [String]) {
        self.tags = tags
        items = (0..<32).map { number in
            let isChanging: Bool = number < Self.changingCount
            var random: SplitMix64 = SplitMix64(seed: UInt64(isChanging ? version : 0))
                .split("item", UInt64(number))
            return Item(
                key: "item:\(tags[number % tags.count])\(number)",
                price: 100 * random.number(in: 1...9) + number, color: random.one(of: Self.colors),
                exists: !isChanging || !random.isOne(in: 3))
        }
    }

    private var sets: [String] { ["items:large\(tags[0])", "items:small\(tags[tags.count - 1])"] }
    private var list: String { "items:list\(tags[0])" }
    /// The numbers of the items in the slot of ``list``.
    private var listed: [Int] { items.indices.filter { $0 % tags.count == 0 } }

    /// The commands that lead to this state from any other one.
    /// - Parameter isFirst: True if the keys may not exist yet.
    func writes(isFirst: Bool) -> [[String]] {
        let written: ArraySlice<Item> = items.prefix(isFirst ? .max : Self.changingCount)
        let changes: [[String]] = written.enumerated().flatMap { number, item -> [[String]] in
            let set: String = sets[number < Self.changingCount ? number % 2 : 0]
            guard item.exists else { return [["DEL", item.key], ["SREM", set, item.member]] }
            let fields: [String] = ["price", "\(item.price)", "color", item.color]
            return [
                ["HSET", item.key] + fields + ["note", "plain \(item.color)"],
                ["SADD", set, item.member],
            ]
        }
        return changes
            + (isFirst ? [["DEL", list], ["RPUSH", list] + listed.map { "\($0)" }] : [])
    }

    func command(_ read: Read) -> [String] {
        switch read {
        case .search:
            ["FT.SEARCH", "items", "plain -@color:{red}"] + Self.words("LIMIT 0 99 DIALECT 2")
        case .sortedSearch:
            Self.words("FT.SEARCH items * SORTBY price DESC LIMIT 0 12 RETURN 1 price")
        case .aggregation:
            Self.words(
                "FT.AGGREGATE items * GROUPBY 1 @color REDUCE COUNT 0 AS n REDUCE SUM 1 @price AS sum"
            )
        case .keys: ["KEYS", "item:*"]
        case .union: ["SUNION"] + sets
        case .sort:
            Self.words("SORT_RO \(list) BY item:\(tags[0])*->price GET item:\(tags[0])*->color")
        }
    }

    /// The right result, in the form of ``rows(of:to:)``.
    func scan(_ read: Read) -> [String] {
        let all: [Item] = items.filter(\.exists)
        switch read {
        case .search:
            let found: [Item] = all.filter { $0.color != "red" }
            return ["\(found.count)"]
                + found.map { "\($0.key) \($0.price) plain \($0.color)" }.sorted()
        case .sortedSearch:
            let top: ArraySlice<Item> = all.sorted { $0.price > $1.price }.prefix(12)
            return ["\(all.count)"] + top.map { "\($0.key) \($0.price) nil" }
        case .aggregation:
            return Self.colors.compactMap { color in
                let prices: [Int] = all.filter { $0.color == color }.map(\.price)
                return prices.isEmpty ? nil : "\(color) \(prices.count) \(prices.reduce(0, +))"
            }
        case .keys, .union: return all.map(\.key).sorted()
        case .sort:
            let found: [Item] = listed.map { items[$0] }.filter(\.exists)
            return Array(repeating: "nil", count: listed.count - found.count)
                + found.sorted { $0.price < $1.price }.map(\.color)
        }
    }

    /// A reply as lines, which are sorted if their order is not defined.
    static func rows(of reply: Value, to read: Read) -> [String] {
        switch read {
        case .search, .sortedSearch:
            let hits: [String] = stride(from: 1, to: reply.elements?.count ?? 0, by: 2).map {
                reply[position: $0].outline + " "
                    + line(["price", "note"], of: reply[position: $0 + 1])
            }
            return [reply[position: 0].outline] + (read == .search ? hits.sorted() : hits)
        case .aggregation:
            return (reply.elements ?? []).dropFirst().map { line(["color", "n", "sum"], of: $0) }
                .sorted()
        case .keys, .union: return reply.texts.map { String($0.prefix { $0 != "." }) }.sorted()
        case .sort: return reply.texts
        }
    }

    private static func line(_ fields: [String], of row: Value) -> String {
        fields.map { row[field: $0].outline }.joined(separator: " ")
    }

    private static func words(_ line: String) -> [String] {
        line.split(separator: " ").map(String.init)
    }
}
