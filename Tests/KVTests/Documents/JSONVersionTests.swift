// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

@Suite(.largeStack) struct `JSON from machine version 16` {
    private static let document =
        #"{"a":[0,1,2,3,4],"s":["Éa","é\r","٣","x y"],"o":[{"x":[1],"y":[1.0]},{"x":2}],"p":"é.","\t":7}"#

    private func bench(at version: UInt32, with text: String = Self.document) throws -> StoreBench {
        let kv = StoreBench()
        kv.version = MachineVersion(version)
        try kv.run("JSON.SET k $", text.bytes)
        return kv
    }

    /// A path, its values, and those at version 15, which are empty if the path was invalid.
    @Test(arguments: [
        ("$.a[4,:2,'x',?@==3]", "[4,0,1,3]", ""), ("$.o[1][*,'x']", "[2,2]", ""),
        ("$.a[::-1]", "[4,3,2,1,0]", ""), ("$.a[3:0:-2]", "[3,1]", ""),
        ("$.a[9:-9:-3]", "[4,1]", ""), ("$.a[1:3:-1]", "[]", ""), ("$.a[::0]", "[]", ""),
        ("$.a[-9]", "[0]", "[]"), ("$['\t']", "[7]", ""), ("$.o[?@x==$a[2]].x", "[2]", ""),
        ("$.o[?@.x==@.y].x", "[[1]]", "[]"),
        ("$.s[?length(@)==1]", #"["٣"]"#, ""), ("$.o[?length(@.x)>=0].x", "[[1]]", ""),
        ("$.o[?count(@..*)==4].x", "[[1]]", ""), ("$.o[?value(@.*)==@.x].x", "[2]", ""),
        ("$.s[?match(@,'x|..')]", #"["Éa"]"#, ""), ("$.s[?search(@,'x')]", #"["x y"]"#, ""),
        ("$.s[?search(@,$.p)]", "[]", ""), ("$.s[?@=~$.p]", #"["é\r"]"#, #"["é\r"]"#),
        ("$.s[?@=~'(?i)éA']", #"["Éa"]"#, "[]"), (#"$.s[?@=~'\\d']"#, #"["٣"]"#, "[]"),
        (#"$.s[?@=~'^[^\\W\\d]+$']"#, #"["Éa"]"#, "[]"), (#"$.s[?@=~'\\ba']"#, "[]", #"["Éa"]"#),
        (#"$.s[?@=~'\\p{Lu}\\PN']"#, #"["Éa"]"#, ""),
    ])
    func `has more paths, in the log and beside it`(path: String, values: String, earlier: String)
        throws
    {
        for (version, expected) in [(UInt32(16), values), (15, earlier)] {
            let kv = try bench(at: version)
            let reply = try kv.show("JSON.GET k", path)
            #expect(expected.isEmpty ? reply.hasPrefix("-ERR invalid path") : reply == expected)
            #expect(StoreBench.show(try kv.ask("JSON.GET k \(path)")) == reply)
        }
    }

    @Test(arguments: [
        "$[0,]", "$[?length(@)]", "$[?count(1)==1]", "$[?match(@)]", "$[?match(@,'a')==true]",
        #"$[?@=~'\\p{Greek}']"#, #"$[?@=~'\\p{']"#, #"$[?@=~'[a-\\pL]']"#,
    ])
    func `refuses a malformed path`(path: String) throws {
        #expect(try bench(at: 16).show("JSON.GET k", path).hasPrefix("-ERR invalid path"))
    }

    @Test func `limits the nesting of calls`() throws {
        let path = "$[?" + String(repeating: "length(", count: 2000)
        #expect(try bench(at: 16).show("JSON.GET k", path).hasPrefix("-TOOLARGE"))
    }

    @Test func `applies its rules to every path of one command`() throws {
        let line = "JSON.MSET k $.p 1 k $.a[::-1] 1"
        #expect(try bench(at: 16).show(line) == "OK")
        #expect(try bench(at: 15).show(line).hasPrefix("-ERR invalid path"))
    }

    @Test(arguments: [
        (#"{"a":[1]}"#, "$..*", "nil", "{}"), ("[1,2]", "$[1,0]", "nil", "[]"),
        ("[1,2]", "$[0,0]", "[2]", "[2]"), ("[[1]]", "$[0][0]", "[[]]", "[[]]"),
        ("{}", "$.a", "{}", "{}"),
    ])
    func `deletes a key with the last value of its root`(
        text: String, path: String, rest: String, earlier: String
    ) throws {
        for (version, expected) in [(UInt32(16), rest), (15, earlier)] {
            let kv = try bench(at: version, with: text)
            try kv.run("JSON.DEL k \(path)")
            #expect(try kv.show("JSON.GET k") == expected)
        }
    }

    @Test(arguments: [
        ("[3,1.5,0]", "2", "[9,2.25,0]"), ("[4]", "-0.5", "[0.5]"), ("[0]", "0", "[1]"),
        ("[-1,1]", "9223372036854775807", "[-1,1]"), ("[-2]", "63", "[-9223372036854775808]"),
        ("[2]", "64", "-ERR numeric overflow"), ("[2]", "-1", "-ERR numeric overflow"),
        ("[-2]", "0.5", "-ERR result is not a number"),
    ])
    func `raises numbers to a power`(text: String, exponent: String, reply: String) throws {
        #expect(
            try bench(at: 16, with: text).show("JSON.NUMPOWBY k $.*", exponent).hasPrefix(reply))
    }

    @Test(arguments: [
        ("[9223372036854775808]", "[9223372036854775809]", "[9.223372036854776e18]"),
        ("[9223372036854775807]", "[9223372036854775808]", "-ERR numeric overflow"),
        ("[18446744073709551615]", "-ERR numeric overflow", "[1.8446744073709552e19]"),
        (#"{"a":9223372036854775807}"#, "-ERR numeric overflow", "-ERR numeric overflow"),
    ])
    func `adds unsigned integers in arrays exactly`(text: String, reply: String, earlier: String)
        throws
    {
        #expect(try bench(at: 16, with: text).show("JSON.NUMINCRBY k $.* 1").hasPrefix(reply))
        #expect(try bench(at: 15, with: text).show("JSON.NUMINCRBY k $.* 1").hasPrefix(earlier))
    }

    @Test(arguments: [
        (#"{"f":3}"#, #"[{"b":{"f":3,"b":{"b":{"f":3},"f":3}}}]"#, #"[{"b":{"f":3,"b":{"b":1}}}]"#),
        (#"{"b":null}"#, #"[{"b":{"f":{"b":{}}}}]"#, #"[{"b":{"f":{"b":0}}}]"#),
        (#"{"f":null,"b":2}"#, #"[{"b":{"b":{"b":2}}}]"#, #"[{"b":{"b":2}}]"#),
    ])
    func `merges into values within other selected values`(
        patch: String, result: String, earlier: String
    ) throws {
        for (version, expected) in [(UInt32(16), result), (15, earlier)] {
            let kv = try bench(at: version, with: #"[{"b":{"f":{"b":0},"b":{"b":1}}}]"#)
            #expect(kv.apply(try KVCommand("JSON.MERGE k $..b \(patch)".words), steps: 1) == .ok)
            #expect(try kv.show("JSON.GET k") == expected)
        }
    }

    @Test func `returns RESP values on request`() throws {
        let kv = try bench(at: 16, with: #"{"a":[1.5,"x",{"t":true}],"FORMAT":[1,2]}"#)
        #expect(
            try kv.show("JSON.GET k FORMAT EXPAND1 $.a.* $.none a[0] $.none")
                == #"((1.5 "x" {"t":true}) () (1.5) ())"#)
        #expect(
            try kv.run("JSON.ARRPOP k FORMAT EXPAND $.a")
                == .array([.grouped([.bytes("t".bytes), .boolean(true)], .map)]))
        #expect(try kv.show("JSON.GET k FORMAT EXPAND $.a") == "(((1.5 x)))")
        #expect(try kv.show("JSON.GET k FORMAT").hasPrefix("-ERR wrong reply format"))
        #expect(try kv.show("JSON.ARRPOP k FORMAT 0") == "1")
        #expect(try bench(at: 15).show("JSON.GET k FORMAT EXPAND").hasPrefix("-ERR"))
    }

    @Test func `has the same paths in indexes, which follow an upgrade`() throws {
        let kv = try bench(at: 15)
        try kv.run("FT.CREATE i ON JSON SCHEMA $.a[-9] AS n NUMERIC")
        let newer = [
            "FT.SEARCH i * RETURN 1 $.a[::-1]", "FT.AGGREGATE i * LOAD 1 $.a[::-1]",
            "FT.ALTER i SCHEMA ADD $.a[::-1] AS m NUMERIC",
            "FT.CREATE j ON JSON SCHEMA $.a[::-1] AS m NUMERIC",
        ]
        #expect(try kv.show("FT.SEARCH i", "@n:[0 0]", "NOCONTENT") == "(0)")
        for line in newer { #expect(try kv.show(line).hasPrefix("-ERR invalid path"), "\(line)") }
        kv.version = MachineVersion(16)
        try kv.run("SET other 1")
        while kv.store.hasLeftovers { _ = kv.store.proceed(1000) }
        #expect(try kv.show("FT.SEARCH i", "@n:[0 0]", "NOCONTENT") == "(1 k)")
        for line in newer { #expect(try !kv.show(line).hasPrefix("-"), "\(line)") }
    }

    @Test func `lets a script toggle without free memory`() throws {
        let toggle = try #require(CommandID(named: "json.toggle".bytes))
        #expect(!toggle.addsData(under: .current))
        #expect(toggle.addsData(under: Semantics(MachineVersion(15))))
    }
}
