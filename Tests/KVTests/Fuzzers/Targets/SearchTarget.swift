// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Parses queries, expressions, options and schemas, and uses them in a ``StorePair``.
struct SearchTarget: FuzzTarget {
    let name = "search"

    private static let furnishing: [String] = [
        "FT.CREATE i SCHEMA t TEXT INDEXEMPTY u TEXT WEIGHT 2 g TAG INDEXMISSING n NUMERIC p GEO v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC COSINE",
        "HSET a t running,foxes,ran u fox g x,y n 1 p 1,2 v ab", "HSET b t fox.runs n -2.5 v ba",
        "HSET c g Y n inf p 179,89", #"JSON.SET d $ {"t":["fox","runs"],"n":[1,2],"v":[1,2]}"#,
    ]

    func run(_ input: [UInt8]) throws -> Bool {
        let (entryPoint, bytes) = input.entryPoint
        let words = bytes.split(separator: 32).map(Array.init)
        let command: [[UInt8]]
        switch entryPoint {
        case "query":
            command = "FT.SEARCH i".words + [bytes] + "WITHSCORES DIALECT 2 PARAMS 4 a 1 v ab".words
        case "legacy": command = "FT.SEARCH i".words + [bytes] + "SLOP 1 SCORER TFIDF".words
        case "apply": command = "FT.AGGREGATE i * APPLY".words + [bytes] + "AS r SORTBY 1 @r".words
        case "search": command = "FT.SEARCH i".words + words
        case "aggregate": command = "FT.AGGREGATE i".words + words
        case "hybrid": command = "FT.HYBRID i".words + words
        case "create": command = "FT.CREATE j".words + words
        default: return false
        }
        guard let checked = try? KVCommand(command) else { return false }
        let stores = try StorePair()
        for line in Self.furnishing { try stores.apply(try KVCommand(line.words)) }
        // The second store builds its index in another order, and must still give the same replies.
        try stores.restart()
        try stores.apply(try KVCommand("FT.INFO", "i"))
        if case .error = try stores.apply(checked) {
            try FuzzFinding.unless(
                try stores.apply(try KVCommand("FT._LIST")) == .array([.bytes(Array("i".utf8))]),
                "a refused command changed the indexes")
            return false
        }
        if entryPoint == "create" {
            try stores.apply(try KVCommand("FT.INFO", "j"))
            try stores.apply(try KVCommand("FT.SEARCH", "j", "fox"))
            try stores.restart()
        }
        return true
    }
}
