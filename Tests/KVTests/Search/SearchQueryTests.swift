// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVStateMachine

@Suite(.largeStack) struct `A query` {
    let kv = StoreBench()

    init() throws {
        try kv.run(
            "FT.CREATE i PREFIX 1 d SCHEMA t TEXT u TEXT NOSTEM WEIGHT 3 g TAG n NUMERIC p GEO v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"
        )
        _ = try kv.show("HSET d1 g Red,x-y n 1 p 13.4,52.5 v AA t", "The quick foxes were running")
        _ = try kv.show(
            "HSET d2 g blue n 2.5 p 2.35,48.85 v AC u foxes t", "A quick brown dog, ÉCOLE")
        _ = try kv.show("HSET d3 g red n -1 p 13.5,52.5 v AF t", "running quickly: a\\.b")
        try kv.run("HSET other t quick")
    }

    private func keys(_ query: String, _ options: String = "DIALECT 2") throws -> String {
        let words = "FT.SEARCH i".words + [query.bytes] + "NOCONTENT \(options)".words
        return StoreBench.show(kv.apply(try KVCommand(words)))
    }

    @Test(arguments: [
        ("fox", "(1 d1)"), ("foxes", "(2 d2 d1)"), ("run", "(2 d3 d1)"), ("école", "(1 d2)"),
        ("\"quick foxes\"", "(1 d1)"), ("\"foxes quick\"", "(0)"), ("the", "(0)"),
        ("a\\.b", "(1 d3)"), ("bro*", "(1 d2)"), ("*ickly", "(1 d3)"), ("%brwn%", "(1 d2)"),
        ("w'd?g'", "(1 d2)"), ("@u:foxes", "(1 d2)"), ("quick -dog -run", "(0)"),
        ("@g:{red}", "(2 d1 d3)"), ("@g:{x\\-y | bl*}", "(2 d1 d2)"), ("@n:[(1 +inf]", "(1 d2)"),
        ("@n != 1", "(2 d2 d3)"), ("@p:[13.4 52.5 10 km]", "(2 d1 d3)"),
        ("@p:[13.4 52.5 6 km]", "(1 d1)"), ("(quick dog)=>{$slop: 0}", "(0)"),
        ("(dog quick)=>{$slop: 1}", "(1 d2)"), ("(dog quick)=>{$inorder: true}", "(0)"),
        ("@n:[0 9] ~dog", "(2 d2 d1)"),
    ])
    func `finds its documents, the most relevant first`(query: String, found: String) throws {
        #expect(try keys(query) == found)
    }

    @Test func `binds its operators by its dialect`() throws {
        #expect(try keys("@g:{red} @n:[1 1] | @g:{blue}", "DIALECT 1") == "(1 d1)")
        #expect(try keys("@g:{red} @n:[1 1] | @g:{blue}") == "(2 d1 d2)")
        #expect(try keys("@u:foxes dog", "DIALECT 1") == "(0)")
        #expect(try keys("@u:foxes dog") == "(1 d2)")
    }

    @Test func `is sorted and paged, and counts all matches`() throws {
        #expect(try keys("*", "SORTBY n DESC LIMIT 1 5") == "(3 d1 d3)")
        #expect(try keys("*", "SORTBY t LIMIT 0 2") == "(3 d2 d3)")
        #expect(try keys("*", "SORTBY u DESC") == "(3 d2 d3 d1)")
        #expect(try keys("*", "LIMIT 0 0") == "(3)")
    }

    @Test func `finds the nearest vectors exactly, among those that pass its filter`() throws {
        let options = "RETURN 1 d PARAMS 2 v AD DIALECT 2".split(separator: " ").map(\.description)
        func search(_ query: String) throws -> String {
            StoreBench.show(
                kv.apply(try KVCommand((["FT.SEARCH", "i", query] + options).map(\.bytes))))
        }
        #expect(try search("*=>[KNN 2 @v $v AS d]") == "(2 d2 (d 1) d3 (d 4))")
        #expect(try search("@g:{red}=>[KNN 2 @v $v AS d]") == "(2 d3 (d 4) d1 (d 9))")
        #expect(
            try search("@v:[VECTOR_RANGE 4 $v]=>{$YIELD_DISTANCE_AS: d}") == "(2 d2 (d 1) d3 (d 4))"
        )
    }

    @Test func `is aggregated`() throws {
        let line =
            "FT.AGGREGATE i * APPLY @n>0 AS positive GROUPBY 1 @positive REDUCE AVG 1 @n AS mean REDUCE COUNT 0 AS count FILTER @count>0 SORTBY 2 @mean ASC"
        #expect(
            try kv.show(line) == "(2 (positive 0 mean -1 count 1) (positive 1 mean 1.75 count 2))")
    }

    @Test(arguments: [
        ("(fox", "at offset 4: expected ')', found the end"),
        ("@x:fox", "at offset 3: Unknown field 'x'"),
        ("@n:{1}", "expected a field of the type TAG, but 'n' has the type NUMERIC"),
        ("@n:[1 b]", "at offset 8: 'b' is not a number"), ("$none", "No such parameter 'none'"),
        ("\"fox", "at offset 0: the quote is not closed"), ("@g:{}", "at offset 4: expected a tag"),
        (String(repeating: "(", count: 10_000), "TOOLARGE the nesting exceeds 64 levels"),
        (String(repeating: "ab ", count: 10_000), "TOOLARGE a query has at most 8192 conditions"),
    ])
    func `is refused with the position of its mistake`(query: String, message: String) throws {
        #expect(try keys(query).contains(message))
    }

    @Test(arguments: [
        ("FT.SEARCH i * HIGHLIGHT", "'HIGHLIGHT'"), ("FT.SEARCH i * DIALECT 3", "DIALECT 3"),
        ("FT.CREATE j SKIPINITIALSCAN SCHEMA a TAG", "'SKIPINITIALSCAN'"),
        ("FT.CREATE j SCHEMA a GEOSHAPE", "'GEOSHAPE'"),
        ("FT.AGGREGATE i * APPLY matched_terms() AS d", "'matched_terms'"),
    ])
    func `never ignores what is not supported`(line: String, name: String) {
        let error = #expect(throws: KVError.self) { try KVCommand(line.words) }
        #expect(
            error?.message.contains(name) == true
                && error?.message.contains("not supported") == true)
    }

    @Test func `reads the values of JSON paths`() throws {
        try kv.run(
            "FT.CREATE j ON JSON SCHEMA $.a[*].n AS n NUMERIC $.tags AS g TAG $.on AS on TAG")
        try kv.run(#"JSON.SET j $ {"a":[{"n":1},{"n":7}],"tags":["x","y"],"on":true}"#)
        let found = try kv.show(
            "FT.SEARCH j", "@n:[7 7] @g:{y} @on:{true}", "RETURN", "2", "n", "$.tags")
        #expect(found == #"(1 j (n 1 $.tags ["x","y"]))"#)
        try kv.run("JSON.DEL j $.a[1]")
        #expect(try kv.show("FT.SEARCH j", "@n:[7 7]") == "(0)")
    }
}
