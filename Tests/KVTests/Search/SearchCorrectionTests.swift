// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `Search in machine version 16` {
    /// A `␣` stands for a space within an argument.
    private func reply(to line: String, version: MachineVersion) throws -> String {
        let kv = StoreBench()
        kv.version = version
        try kv.run(
            "FT.CREATE i SCHEMA t TEXT g TAG SORTABLE n NUMERIC p GEO v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2"
        )
        try kv.run("HSET a t cities n 1.0 p 1,1 v A g", "x y,p-q".bytes)
        try kv.run("HSET b t city n -2 v C g Z")
        try kv.run("HSET c t town n inf v F g z")
        try kv.run("FT.CREATE j ON JSON SCHEMA $.t[*] AS t TEXT $.n AS n NUMERIC")
        try kv.run("JSON.SET d $", #"{"t":["x","y"],"n":5}"#.bytes)
        let words = line.split(separator: " ").map { String($0.map { $0 == "␣" ? " " : $0 }).bytes }
        let command = try KVCommand(words)
        let logged = StoreBench.show(kv.apply(command))
        #expect(StoreBench.show(kv.store.answer(command)) == logged)
        return logged
    }

    @Test(arguments: [
        ("FT.SEARCH i ␣", "(0)"),
        ("FT.SEARCH i @n>inf|@n:[(inf␣inf] DIALECT 2", "(0)"),
        ("FT.SEARCH i the␣town NOSTOPWORDS", "(0)"),
        ("FT.SEARCH i @g:{x␣$p} NOCONTENT DIALECT 2 PARAMS 2 p y", "(1 a)"),
        ("FT.SEARCH i @g:{$p} NOCONTENT DIALECT 2 PARAMS 2 p p\\-q", "(1 a)"),
        ("FT.SEARCH i @n:[+$p␣-$p] NOCONTENT DIALECT 2 PARAMS 2 p -1", "(1 a)"),
        ("FT.SEARCH i @n==-$p NOCONTENT DIALECT 2 PARAMS 2 p 2", "(1 b)"),
        ("FT.SEARCH i @p:[0␣0␣inf␣km] NOCONTENT FILTER @n 0 1", "(1 a)"),
        ("FT.SEARCH j x␣y SLOP 99 NOCONTENT", "(1 d)"),
        ("FT.SEARCH j * SORTBY n", #"(1 d (n 5 $ {"t":["x","y"],"n":5}))"#),
        (
            "FT.SEARCH i @v:[VECTOR_RANGE␣1␣$v]=>{$yield_distance_as:d}|town RETURN 1 d DIALECT 2 PARAMS 2 v A",
            "(2 c () a (d 0))"
        ),
        ("FT.AGGREGATE i * SORTBY 1 @n LIMIT 0 1", "(3 (n -2))"),
        ("FT.AGGREGATE i @g:{z} GROUPBY 1 @g REDUCE COUNT 0 AS c", "(1 (g z c 2))"),
        ("FT.AGGREGATE i * APPLY split(@g) AS s GROUPBY 1 @s", "(3 (s p-q) (s x y) (s z))"),
        (
            "FT.AGGREGATE i * APPLY split(@g) AS s GROUPBY 0 REDUCE TOLIST 1 @s AS l",
            "(1 (l (p-q x y z)))"
        ),
        (
            "FT.AGGREGATE i city GROUPBY 0 REDUCE TOLIST 1 @t AS l GROUPBY 1 @l",
            "(2 (l cities) (l city))"
        ),
        (
            "FT.AGGREGATE i ~town ADDSCORES SCORER BM25STD.NORM",
            "(3 (__score 0) (__score 0) (__score 1))"
        ),
        (
            "FT.AGGREGATE i * ADDSCORES SCORER BM25STD.TANH LIMIT 0 1",
            "(1 (__score 0.244918662404))"
        ),
    ])
    func `corrects a reply of version 15`(line: String, expected: String) throws {
        #expect(try reply(to: line, version: 16) == expected)
        #expect(try reply(to: line, version: 15) != expected)
    }

    @Test(arguments: [
        (
            "KNN 2 K 2 COMBINE RRF 2 CONSTANT 0", 3,
            "(__key a __score 1) (__key b __score 1) (__key c __score 1)"
        ),
        ("COMBINE RRF 4 CONSTANT 1 WINDOW 1 LOAD 1 @t", 2, "(t cities) (t town)"),
        (
            "RANGE 2 RADIUS 9 YIELD_SCORE_AS s COMBINE LINEAR 6 ALPHA 0 BETA 2 YIELD_SCORE_AS r LIMIT 0 2",
            3, "(__key c s 1 r 2) (__key b s 0.1 r 0.2)"
        ),
        ("FILTER @n:[-9␣0] GROUPBY 0 REDUCE COUNT 0 AS c", 1, "(c 2)"),
    ])
    func `fuses a text search and a vector search`(options: String, total: Int, rows: String) throws
    {
        let found = try reply(
            to: "FT.HYBRID i SEARCH city VSIM @v $v \(options) PARAMS 2 v F", version: 16)
        #expect(found.contains("total_results \(total) results (\(rows))"))
    }

    @Test func `counts dropping an index as dangerous`() throws {
        var rules = CommandRules()
        for rule in ["+@all", "-@dangerous"] { rules.add(rule) }
        let drop = try #require(CommandID(named: "ft.dropindex".bytes))
        let unit = CommandUnits.place(of: drop, [])
        #expect(!rules.applying(to: drop, Semantics(16)).allow(unit, []))
        #expect(rules.applying(to: drop, Semantics(15)).allow(unit, []))
    }
}
