// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// A search of the hashes or the JSON documents of a ``KeyPool``, and the full scan that finds the same keys.
struct IndexQuery {
    /// Creates the indexes with a number, and drops their predecessors.
    static func definitions(number: Int) -> [[String]] {
        [("hashes", "HASH", ""), ("documents", "JSON", "$.")].flatMap {
            name, type, root -> [String] in
            [
                "FT.CREATE \(name)\(number) ON \(type) PREFIX 1 \(KeyPool.prefix) SCHEMA \(root)n AS n NUMERIC SORTABLE \(root)tag AS tag TAG INDEXMISSING \(root)place AS place GEO \(root)v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE",
                "FT.ALTER \(name)\(number) SCHEMA ADD \(root)text AS text TEXT NOSTEM",
                "FT.DROPINDEX \(name)\(number - 1)",
            ]
        }.map { $0.split(separator: " ").map(String.init) }
    }

    /// These are compared only with the reference store.
    private static let otherQueries: [String] = [
        "@text:gr*", #"@text:"red blue""#, "ismissing(@tag)", "@place:[1 1 150 km]",
        "@v:[VECTOR_RANGE 0.1 $v]", "@n:[1 2] | @tag:{bl*}",
    ]

    private enum Condition: CaseIterable { case any, atLeast, tag, otherTag, word }

    private let isForJSON: Bool
    private let condition: Condition
    private let color: String
    private let bound: Int
    private let number: Int
    private let otherQuery: String

    init(number: Int, _ random: inout SplitMix64) {
        (self.number, otherQuery) = (number, random.one(of: Self.otherQueries))
        (isForJSON, condition) = (random.isOne(in: 2), random.one(of: Condition.allCases))
        (color, bound) = (random.one(of: SampleData.colors), random.number(in: 0...3))
    }

    /// The first command lists the keys.
    var commands: [[String]] {
        let text: String =
            switch condition {
            case .any: "*"
            case .atLeast: "@n:[\(bound) +inf]"
            case .tag: "@tag:{\(color)}"
            case .otherTag: "-@tag:{\(color)}"
            case .word: "@text:\(color)"
            }
        let head: [String] = [(isForJSON ? "documents" : "hashes") + "\(number)", text]
        return [
            ["FT.SEARCH"] + head + ["NOCONTENT", "LIMIT", "0", "999"],
            ["FT.SEARCH"] + head + ["RETURN", "2", "n", "tag", "LIMIT", "0", "999"],
            [
                "FT.SEARCH", head[0], otherQuery, "NOCONTENT", "LIMIT", "0", "999", "PARAMS", "2",
                "v", "AAAAAAAA", "DIALECT", "2",
            ],
            ["FT.AGGREGATE"] + head + [
                "GROUPBY", "1", "@tag", "REDUCE", "COUNT", "0", "REDUCE", "MAX", "1", "@n",
            ],
        ]
    }

    /// The keys for which a reply to the first command disagrees with a scan.
    func wrongKeys(in reply: Value, _ store: ReferenceStore) -> [String] {
        let found: ArraySlice<String> = reply.texts.dropFirst()
        return Set(store.query(["KEYS", KeyPool.prefix + "*"]).texts + found).sorted().filter {
            key in
            matches(key, store).map { found.count { $0 == key } != ($0 ? 1 : 0) } ?? false
        }
    }

    /// - Returns: nil for a document with an array in a field.
    private func matches(_ key: String, _ store: ReferenceStore) -> Bool? {
        guard store.type(of: key) == (isForJSON ? "ReJSON-RL" : "hash") else { return false }
        var fields: [String] = []
        for name in ["n", "tag", "text"] {
            guard isForJSON else {
                fields.append(store.query(["HGET", key, name]).text ?? "")
                continue
            }
            let text: Substring = store.query(["JSON.GET", key, "$." + name]).outline.dropFirst()
                .dropLast()
            guard !text.hasPrefix("[") else { return nil }
            guard !text.hasPrefix("{") else { return false }
            fields.append(text == "null" ? "" : text.filter { $0 != "\"" })
        }
        guard fields[0].isEmpty || Double(fields[0]) != nil else { return false }
        return switch condition {
        case .any: true
        case .atLeast: Double(fields[0]).map { $0 >= Double(bound) } ?? false
        case .tag: fields[1] == color
        case .otherTag: fields[1] != color
        case .word: fields[2].split(separator: " ").contains(color[...])
        }
    }
}
