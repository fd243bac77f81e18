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
        try kv.run("HSET c t town n 3 v F g z")
        try kv.run("FT.CREATE j ON JSON SCHEMA $.t[*] AS t TEXT $.n AS n NUMERIC")
        try kv.run("JSON.SET d $", #"{"t":["x","y"],"n":5}"#.bytes)
        let words = line.split(separator: " ").map { String($0.map { $0 == "␣" ? " " : $0 }).bytes }
        return StoreBench.show(kv.apply(try KVCommand(words)))
    }

    @Test(arguments: [
        ("FT.SEARCH i ␣", "(0)"),
        ("FT.SEARCH i the␣town NOSTOPWORDS", "(0)"),
        ("FT.SEARCH i @g:{x␣$p} NOCONTENT DIALECT 2 PARAMS 2 p y", "(1 a)"),
        ("FT.SEARCH i @g:{$p} NOCONTENT DIALECT 2 PARAMS 2 p p\\-q", "(1 a)"),
        ("FT.SEARCH i @n:[+$p␣-$p] NOCONTENT DIALECT 2 PARAMS 2 p -1", "(1 a)"),
        ("FT.SEARCH i @n==-$p NOCONTENT DIALECT 2 PARAMS 2 p 2", "(1 b)"),
        ("FT.SEARCH i @p:[0␣0␣inf␣km] NOCONTENT FILTER @n 0 1", "(1 a)"),
    ])
    func `corrects a reply of version 15`(line: String, expected: String) throws {
        #expect(try reply(to: line, version: 16) == expected)
        #expect(try reply(to: line, version: 15) != expected)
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
