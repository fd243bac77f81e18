// SPDX-License-Identifier: Apache-2.0

import Raft

@testable import KVStateMachine

/// Random documents, and queries that use every kind of condition, order and reducer.
struct SearchCorpus {
    var random: SplitMix64
    let keyCount: Int
    let isJSON: Bool

    private static let words = "fox fox fox foxes dog dog run running runner the cat zebra".split(
        separator: " ")
    private static let vector = "PARAMS 2 v abc DIALECT 2"

    /// An underscore stands for a space within an argument.
    static let searches = [
        "* LIMIT 0 3", "fox WITHSCORES LIMIT 0 4", "dog WITHSCORES LIMIT 2 2",
        "run*|cat WITHSCORES LIMIT 0 3",
        "(fox)=>{$weight:3}_~zebra WITHSCORES LIMIT 0 3", "\"fox_dog\" WITHSCORES SCORER TFIDF",
        "fox_dog SLOP 1 NOCONTENT", "%w1%_-cat WITHSCORES NOCONTENT",
        "w* WITHSCORES RETURN 2 n g LIMIT 0 5",
        "* SORTBY n LIMIT 0 3", "fox SORTBY n DESC LIMIT 1 4 RETURN 1 n",
        "@g:{a|c} SORTBY t LIMIT 0 5",
        "@n:[2_9] SORTBY g DESC RETURN 1 g", "-@n:[0_5] LIMIT 0 0",
        "@p:[1_1_200_km] SORTBY p NOCONTENT",
        "* INKEYS 3 d:1 d:2 d:3", "*=>[KNN_3_@v_$v] \(vector)",
        "dog=>[KNN_4_@v_$v] SORTBY t \(vector)",
    ].map { arguments("FT.SEARCH i " + $0) }

    static let aggregations = [
        "* LOAD 1 t LIMIT 1 3", "* LOAD * SORTBY 2 @n DESC MAX 3", "fox FILTER @n>4 LIMIT 0 3",
        "* APPLY strlen(@t) AS l SORTBY 4 @l ASC @g DESC LIMIT 0 4", "dog ADDSCORES FILTER @n<3",
        "* GROUPBY 1 @g REDUCE COUNT 0 REDUCE SUM 1 @n REDUCE AVG 1 @n REDUCE MIN 1 @n REDUCE MAX 1 @n",
        "* GROUPBY 1 @n REDUCE TOLIST 1 @g REDUCE FIRST_VALUE 1 @t",
        "fox GROUPBY 0 REDUCE STDDEV 1 @n REDUCE QUANTILE 2 @n 0.4 REDUCE FIRST_VALUE 4 @g BY @n DESC",
        "* FILTER @n>1 GROUPBY 2 @g @n REDUCE COUNT_DISTINCT 1 @t AS c SORTBY 2 @c DESC MAX 3",
        "* GROUPBY 1 @n REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE COUNT 0",
        "* WITHCOUNT FILTER @n>4 LIMIT 0 2", "* WITHCOUNT GROUPBY 1 @g LIMIT 0 1",
        "dog WITHCOUNT LIMIT 0 0",
        "*=>[KNN_9_@v_$v] GROUPBY 1 @g REDUCE COUNT 0 \(vector)",
    ].map { arguments("FT.AGGREGATE i " + $0) }

    static let queries = searches + aggregations

    /// Release 0.3.0 refuses them.
    static let additions = [
        "FT.HYBRID i SEARCH cat SCORER DISMAX VSIM @v $v KNN 2 K 4 FILTER do* COMBINE RRF 2 WINDOW 5 LOAD 1 @t",
        "FT.HYBRID i SEARCH cat SCORER DISMAX VSIM @v $v RANGE 2 RADIUS 900 COMBINE LINEAR 0",
        "FT.AGGREGATE i dog ADDSCORES SCORER BM25STD.NORM LIMIT 0 3",
        "FT.AGGREGATE i * APPLY split(@g) AS s GROUPBY 1 @s REDUCE TOLIST 1 @s REDUCE MIN 1 @n AS m SORTBY 1 @m",
    ].map { arguments("\($0) \(vector)") }

    /// Their postings are intersected.
    static let conjunctions = [
        "fox_dog_@n:[0_8]", "@g:{a}_-run_-(fox_cat)", "-zebra", "-cat SORTBY t DESC LIMIT 0 3",
        "dog_~cat_(fox|@g:{b})",
    ]
    .map { arguments("FT.SEARCH i \($0) WITHSCORES NOCONTENT DIALECT 2") }

    init(seed: UInt64, keyCount: Int = 40, isJSON: Bool = false) {
        (random, self.keyCount, self.isJSON) = (SplitMix64(seed: seed), keyCount, isJSON)
    }

    private static func arguments(_ line: String) -> [[UInt8]] {
        line.words.map { $0[0] == 0x43 || $0[0] == 0x46 ? $0 : $0.map { $0 == 0x5F ? 0x20 : $0 } }
    }

    static func script(_ query: [[UInt8]]) throws -> KVCommand {
        try KVCommand("EVAL return(redis.call(unpack(ARGV))) 0".words + query)
    }

    var definition: String {
        let fields = [
            "t TEXT", "g TAG", "n NUMERIC", "p GEO",
            "v VECTOR FLAT 6 TYPE INT8 DIM 3 DISTANCE_METRIC L2",
        ]
        return "FT.CREATE i ON \(isJSON ? "JSON" : "HASH") PREFIX 1 d: SCHEMA "
            + fields.map { isJSON ? "$.\($0.prefix(1)) AS \($0)" : $0 }.joined(separator: " ")
    }

    mutating func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &random) }

    /// The commands that create the index and all documents.
    mutating func furnishing() -> [String] {
        [definition] + (0..<keyCount).map { document("d:\($0)") }
    }

    mutating func document(_ key: String) -> String {
        let length = [2, 3, 3, 6, 6, 20, 20, number(0..<8) == 0 ? 1500 : 9][number(0..<8)]
        let text = (0..<length).map { _ in
            number(0..<5) == 0
                ? "w\(number(0..<200))" : String(Self.words[number(0..<Self.words.count)])
        }.joined(separator: ",")
        let tag = ["a", "a", "b", "A", "c,b", String(repeating: "X", count: 40)][number(0..<6)]
        let n = "\(number(-2..<12))" + ["", "", ".0", ".25"][number(0..<4)]
        let (place, vector) = (
            "\(number(0..<4)),\(number(0..<4))", (0..<3).map { _ in UInt8(number(65..<120)) }
        )
        guard isJSON else {
            return
                "HSET \(key) t \(text) g \(tag) n \(n) p \(place) v \(String(decoding: vector, as: UTF8.self))"
        }
        let (t, m) =
            number(0..<5) == 0 ? (#"["fox","\#(text)"]"#, "[\(n),3,3]") : (#""\#(text)""#, n)
        return #"JSON.SET \#(key) $ {"t":\#(t),"g":"\#(tag)","n":\#(m),"p":"\#(place)","v":"#
            + "\(vector)}".filter { $0 != " " }
    }

    mutating func write() -> String {
        let (key, field) = ("d:\(number(0..<keyCount))", ["t", "g", "n", "v"][number(0..<4)])
        switch number(0..<14) {
        case 0, 1: return "DEL \(key)"
        case 2: return "PEXPIRE \(key) \(number(1..<9))"
        case 3: return isJSON ? "JSON.DEL \(key) $.\(field)" : "HDEL \(key) \(field)"
        case 4 where !isJSON: return "HPEXPIRE \(key) \(number(1..<9)) FIELDS 1 \(field)"
        case 5: return "RENAME \(key) d:\(number(0..<keyCount))"
        case 6: return isJSON ? "JSON.SET \(key) $.other 1" : "HINCRBY \(key) other 1"
        default: return document(key)
        }
    }
}
