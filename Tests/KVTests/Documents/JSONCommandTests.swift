// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// Runs a line, and shows its reply as RESP2 clients get it: arrays in parentheses, and errors after a minus.
    func show(_ line: String, _ arguments: String...) throws -> String {
        Self.show(apply(try KVCommand(line.words + arguments.map(\.bytes))))
    }

    static func show(_ reply: KVReply) -> String {
        switch reply {
        case .ok: "OK"
        case .null: "nil"
        case .integer(let number): "\(number)"
        case .boolean(let isTrue): isTrue ? "1" : "0"
        case .double(let number): "\(number)"
        case .bytes(let text), .marked(let text, _): String(decoding: text, as: UTF8.self)
        case .error(let error): "-" + error.message
        case .array(let items): "(" + items.map(show).joined(separator: " ") + ")"
        case .grouped(let items, let grouping):
            show(KVReply.variant(of: items, grouping, isRESP3: false) ?? .array(items))
        default: "\(reply)"
        }
    }
}

@Suite(.largeStack) struct `JSON documents` {
    let kv = StoreBench()

    @Test(arguments: [
        (#" { "z" : 1 , "a" : [ ] , "m" : { } } "#, #"{"z":1,"a":[],"m":{}}"#),
        (
            "[1,1.0,1.50,1e2,-0,0.00001,0.000001,1e16,1e15]",
            "[1,1.0,1.5,100.0,-0.0,0.00001,1e-6,1e16,1000000000000000.0]"
        ),
        (
            "[-9223372036854775808,18446744073709551615,18446744073709551616]",
            "[-9223372036854775808,18446744073709551615,1.8446744073709552e19]"
        ),
        ("[0.1000000000000000055511,5e-324]", "[0.1,5e-324]"),
        (#""\u00e9\/\u0022\u000A\u001F\ud83d\ude00""#, #""é/\"\n\u001f😀""#),
        (#"{"a":{"b":1,"b":[2]},"c":3,"\u0061":{"d":4,"d":5}}"#, #"{"c":3,"a":{"d":5}}"#),
    ])
    func `keep their order and their kinds of numbers, in one canonical text`(
        sent: String, stored: String
    ) throws {
        #expect(try kv.show("JSON.SET k $", sent) == "OK")
        #expect(try kv.show("JSON.GET k") == stored)
        #expect(try kv.show("TYPE k") == "ReJSON-RL")
        #expect(try kv.show("SCAN 0 TYPE rejson-rl") == "(0 (k))")
    }

    @Test(arguments: [
        ("", 1), ("[1,]", 4), (#"{"a" 1}"#, 6), ("{a:1}", 2), ("01", 2), ("1.", 3), ("[1] x", 5),
        ("nul", 1),
        (#""a"#, 3), ("\"\t\"", 2), (#""\x""#, 3), (#""\ud800""#, 8), ("[1e999]", 2), ("[1}", 3),
    ])
    func `refuse a malformed text with its position, and change nothing`(
        text: String, position: Int
    ) throws {
        try kv.run("JSON.SET k $ 7")
        #expect(
            try kv.show("JSON.SET k $", text).hasPrefix("-ERR invalid JSON at byte \(position): "))
        #expect(try kv.show("JSON.GET k") == "7")
    }

    @Test(
        arguments: [
            [0xC0, 0x80], [0xED, 0xA0, 0x80], [0x80], [0xE2, 0x82], [0xFF],
            [0xF4, 0x90, 0x80, 0x80],
        ] as [[UInt8]])
    func `refuse invalid UTF-8`(bytes: [UInt8]) throws {
        let reply = try kv.run("JSON.SET k $", [0x22] + bytes + [0x22])
        #expect(
            StoreBench.show(reply) == "-ERR invalid JSON at byte 2: the text is not valid UTF-8")
    }

    @Test(arguments: [
        ("$.a", "[1]"), ("a", "1"), (".b[1].n", "2.5"), ("$['é',\"a\"]", #"["x",1]"#),
        ("$.é", #"["x"]"#),
        ("$.b[-1].n", "[3]"), ("$.b[9]", "[]"), ("$.b[2,0].n", "[3,1]"), ("$.b[:2].n", "[1,2.5]"),
        ("$.b[::2].n", "[1,3]"), ("$..n", "[1,2.5,3,4,4]"), ("$.b[*].s", #"["Ab","a\nb"]"#),
        ("$.a.*", "[]"),
        ("$.b[?(@.n>1)].n", "[2.5,3]"), ("$.b[?@.n == 1.0].n", "[1]"),
        ("$.b[?(@.n<=$.a)].n", "[1]"),
        ("$.b[?(@.s)].n", "[1,2.5]"), ("$.b[?(!@.s)].n", "[3]"), ("$.b[?(@.s!='Ab')].n", "[2.5,3]"),
        ("$.b[?(@.n==1||@.n>2&&@.s)].n", "[1,2.5]"), ("$.b[?((@.n==1||@.n>2)&&@.c)].n", "[3]"),
        ("$.b[?(@.s<'a ')].n", "[1,2.5]"), ("$.b[?(@.c==$.d)].n", "[3]"),
        ("$.b[?(@.*==3)].n", "[3]"),
        ("$.b[?(@.s=~'(?i)^aB$')].n", "[1]"), (#"$.b[?(@.s=~"^a\\sb{1,2}$")].n"#, "[2.5]"),
        ("$.b[?(@.s=~'^(x|[^B-Z]){2}$')].n", "[1]"), ("$.b[?(@.s=~'(a*)*c')].n", "[]"),
        (".none", "-ERR Path does not exist"),
        (
            "$.b[",
            "-ERR invalid path at byte 5: expected an index, a slice, a name in quotes, '*' or '?', but the text ends"
        ),
        ("$.b[?(@=~'(')]", "-ERR invalid path at byte 10: the regular expression lacks a ')'"),
    ])
    func `are searched by paths`(path: String, reply: String) throws {
        try kv.run(
            "JSON.SET k $",
            #"{"a":1,"é":"x","b":[{"n":1,"s":"Ab"},{"n":2.5,"s":"a\nb"},{"n":3,"c":{"n":4,"m":[]}}],"d":{"m":[],"n":4}}"#
                .bytes)
        #expect(try kv.show("JSON.GET k", path) == reply)
    }

    /// A command, its reply, and the document afterwards. It starts as `{"n":1,"s":"é","t":true,"a":[1,[2],3]}`.
    @Test(arguments: [
        ("SET k $.n [] XX", "OK", #"{"n":[],"s":"é","t":true,"a":[1,[2],3]}"#),
        ("SET k $.x 2 NX", "OK", #"{"n":1,"s":"é","t":true,"a":[1,[2],3],"x":2}"#),
        ("SET k $..* 0", "OK", #"{"n":0,"s":0,"t":0,"a":0}"#),
        ("SET k $.n 2 NX", "nil", ""), ("SET k $.x 2 XX", "nil", ""), ("SET k $.x.y 2", "nil", ""),
        ("SET k $.a[3] 2", "-ERR array index out of range", ""),
        ("SET new $.a 2", "-ERR new objects must be created at the root", ""),
        (
            #"MERGE k $ {"n":null,"a":{"b":null,"c":[null]},"z":{"y":null}}"#, "OK",
            #"{"s":"é","t":true,"a":{"c":[null]},"z":{}}"#
        ),
        ("DEL k $..['n','a',0]", "2", #"{"s":"é","t":true}"#),
        ("DEL k $.a[0,0,2]", "2", #"{"n":1,"s":"é","t":true,"a":[[2]]}"#),
        ("CLEAR k $.*", "2", #"{"n":0,"s":"é","t":true,"a":[]}"#),
        (
            "NUMINCRBY k $.* 0.5", "[1.5,null,null,null]",
            #"{"n":1.5,"s":"é","t":true,"a":[1,[2],3]}"#
        ),
        ("NUMMULTBY k .a[2] 2", "6", #"{"n":1,"s":"é","t":true,"a":[1,[2],6]}"#),
        (
            "NUMMULTBY k $..* 9223372036854775807",
            "-ERR numeric overflow: the result needs more than 64 bits", ""
        ),
        ("NUMMULTBY k $..* 1e308", "-ERR result is not a number", ""),
        ("TOGGLE k t", "false", #"{"n":1,"s":"é","t":false,"a":[1,[2],3]}"#),
        (#"STRAPPEND k $.s "\n""#, "(3)", #"{"n":1,"s":"é\n","t":true,"a":[1,[2],3]}"#),
        (
            "ARRAPPEND k $..* 4 [5]", "(nil nil nil 5 nil 3 nil nil)",
            #"{"n":1,"s":"é","t":true,"a":[1,[2,4,[5]],3,4,[5]]}"#
        ),
        ("ARRINSERT k a -1 0", "4", #"{"n":1,"s":"é","t":true,"a":[1,[2],0,3]}"#),
        ("ARRINSERT k $..* 2 0", "-ERR index out of bounds", ""),
        (
            "ARRPOP k $..* 1", "(nil nil nil [2] nil 2 nil nil)",
            #"{"n":1,"s":"é","t":true,"a":[1,3]}"#
        ),
        ("ARRTRIM k $.a 1 -2", "(1)", #"{"n":1,"s":"é","t":true,"a":[[2]]}"#),
        ("ARRPOP k .n", "-ERR Path does not exist or not an array", ""),
        ("ARRINDEX k $.a [2]", "(1)", ""), ("ARRINDEX k a 1.0", "-1", ""),
        ("ARRINDEX k a 3 0 -1", "-1", ""),
        ("TYPE k $.*", "(integer string boolean array)", ""), ("OBJKEYS k", "(n s t a)", ""),
        ("OBJLEN k $", "(4)", ""),
        ("STRLEN k s", "2", ""), ("ARRLEN k $.*", "(nil nil nil 3)", ""),
        ("MGET k none $.n", "([1] nil)", ""),
        ("RESP k", "({ n 1 s é t true a ([ 1 ([ 2) 3))", ""),
        ("GET k n .t", #"{"n":1,".t":true}"#, ""), ("GET k n $.x", #"{"n":[1],"$.x":[]}"#, ""),
        (
            "GET k INDENT _ NEWLINE / SPACE + $.a[1] $.x",
            #"{/_"$.a[1]":+[/__[/___2/__]/_],/_"$.x":+[]/}"#, ""
        ),
        (
            "MSET k $.n 2 new $ [] new $ {} new $.a 1 k $.a[9] 1", "-ERR array index out of range",
            ""
        ),
        ("MSET k $.n 2 k $.x.y 1", "-ERR Path does not exist or not in an object", ""),
        ("MSET k $.x {} k $.x.y 1", "OK", #"{"n":1,"s":"é","t":true,"a":[1,[2],3],"x":{"y":1}}"#),
    ])
    func `are read and changed by commands, and keep their TTL`(
        command: String, reply: String, result: String
    ) throws {
        let start = #"{"n":1,"s":"é","t":true,"a":[1,[2],3]}"#
        try kv.run("JSON.SET k $ \(start)")
        try kv.run("PEXPIRE k 500")
        #expect(try kv.show("JSON.\(command)") == reply)
        #expect(try kv.show("JSON.GET k") == (result.isEmpty ? start : result))
        #expect(try kv.pttl("k") == .integer(500) && kv.size() == .integer(1))
    }

    @Test func `are not confused with other types`() throws {
        try kv.run("RPUSH list 1")
        try kv.run("JSON.SET k $ [1]")
        for line in [
            "JSON.SET list $ 1", "JSON.GET list", "JSON.DEL list", "LLEN k", "LPUSH k a", "GET k",
            "SORT k",
        ] {
            #expect(try kv.show(line).hasPrefix("-WRONGTYPE"), "\(line)")
        }
    }

    @Test func `have a limit on their depth, however they grow`() throws {
        func nested(_ depth: Int) -> String {
            String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
        }
        #expect(try kv.show("JSON.SET k $", nested(128)) == "OK")
        #expect(try kv.show("JSON.SET k $", nested(129)).hasPrefix("-TOOLARGE"))
        #expect(try kv.show("JSON.RESP k").hasPrefix("-TOOLARGE"))
        try kv.run(#"JSON.SET k $ {"a":[{}]}"#)
        for (line, fitting) in [
            ("JSON.SET k $.b", 127), ("JSON.ARRAPPEND k $.a", 126), ("JSON.SET k $.a[0].b", 125),
            ("JSON.MERGE k $.a[0]", 126),
        ] {
            #expect(try kv.show(line, nested(fitting + 1)).hasPrefix("-TOOLARGE"), "\(line)")
            #expect(try !kv.show(line, nested(fitting)).hasPrefix("-"), "\(line)")
        }
    }

    @Test func `have a limit on their size, and so have their replies`() throws {
        let (zeros, long) = (
            Array(repeating: "0", count: 400).joined(separator: ","),
            String(repeating: "x", count: 200_000)
        )
        try kv.run("JSON.SET k $ [\(zeros)]")
        let before = kv.captured.count
        #expect(
            try kv.show("JSON.SET k $.*", "\"\(long)\"")
                == "-TOOLARGE the document would exceed 33554432 bytes")
        #expect(kv.captured.count == before)
        #expect(try kv.show("JSON.GET k INDENT", long).hasPrefix("-TOOLARGE"))
    }

    @Test(.slow) func `take little work for a small change, however large they are`() throws {
        let items = (0..<5000).map { #"{"id":\#($0)}"# }.joined(separator: ",")
        try kv.run(#"JSON.SET k $ {"items":[\#(items)],"count":0}"#)
        let whole = try KVCommand("JSON.SET copy $ [\(items)]".words)
        let rewrite = WorkProbe.measure { _ = kv.apply(whole) }
        for line in [
            "JSON.NUMINCRBY k $.count 1", "JSON.ARRAPPEND k $.items {}",
            "JSON.MSET k $.a 1 k $.b 2",
        ] {
            let command = try KVCommand(line.words)
            #expect(10 * WorkProbe.measure { _ = kv.apply(command) } <= rewrite, "\(line)")
        }
        #expect(try kv.show("JSON.GET k count items[-1] b") == #"{"count":1,"items[-1]":{},"b":2}"#)
    }

    @Test
    func `are dumped as RedisJSON dumps them, and restored only from their machine version on`()
        throws
    {
        try kv.run(#"JSON.SET k $ {"a":[1.0]}"#)
        guard case .bytes(let payload) = try kv.ask("DUMP k") else { throw KVError("no payload") }
        let header: [UInt8] = [7, 0x81, 0x45, 0xE2, 0x52, 0x38, 0xDF, 0x91, 0x2C, 3, 5, 11]
        #expect(Array(payload.dropLast(8)) == header + #"{"a":[1.0]}"#.bytes + [0, 8, 0])
        #expect(try kv.run("RESTORE copy 0", payload) == .ok)
        #expect(try kv.show("JSON.GET copy") == #"{"a":[1.0]}"#)
        kv.version = MachineVersion(14)
        #expect(
            StoreBench.show(try kv.run("RESTORE old 0", payload))
                == "-ERR Bad data format: its type is the module type ReJSON-RL")
    }

    @Test func `with a long string are parsed in slices`() throws {
        let text = "\"" + String(repeating: #"é\n\u0001"#, count: 5000) + "\""
        let command = try KVCommand(["JSON.SET", "k", "$", "{\(text):\(text)}"].map(\.bytes))
        let context = ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: kv.now),
            version: kv.version, steps: 8)
        var (reply, slices) = (kv.store.begin(command, context), 1)
        while reply == nil { (reply, slices) = (kv.store.proceed(8), slices + 1) }
        kv.index = 1
        #expect(reply == .ok && slices > 20)
        #expect(try kv.show("JSON.GET k") == "{\(text):\(text)}")
        #expect(
            try kv.show("JSON.OBJKEYS k") == "(" + String(repeating: "é\n\u{1}", count: 5000) + ")")
    }

    @Test func `charge a script for its paths, whose regular expressions are bounded`() throws {
        func path(_ count: Int, _ pattern: String) -> String {
            "$[?(" + Array(repeating: "@=~'\(pattern)'", count: count).joined(separator: "||")
                + ")]"
        }
        func steps(_ command: String, _ path: String) throws -> Int {
            _ = try kv.show(
                "EVAL", "return redis.pcall(ARGV[1], 'none', ARGV[2])", "0", command, path)
            return kv.store.scripting.settings.stepLimit
                - kv.store.scripting.preparedMachine().lua.stepsLeft
        }
        for command in ["JSON.TYPE", "JSON.DEL"] {
            for end in ["", "?"] {
                #expect(
                    try steps(command, path(9, "a{999}") + end) > steps(
                        command, path(9, "a{001}") + end) + 50_000)
            }
        }
        #expect(try kv.show("JSON.TYPE k", path(30, "a{999}")).hasPrefix("-TOOLARGE"))
        #expect(
            try kv.show("JSON.TYPE k", path(1, String(repeating: "(a{999}){0}", count: 90)))
                .hasPrefix("-ERR"))
    }

    @Test func `reply to a script in the shape of its protocol`() throws {
        try kv.run("JSON.SET k $ [1]")
        let calls =
            "return {redis.call('JSON.TYPE', 'k'), redis.call('JSON.NUMINCRBY', 'k', '$[0]', 1)}"
        #expect(try kv.show("EVAL", calls, "0") == "(array [2])")
        #expect(try kv.show("EVAL", "redis.setresp(3) " + calls, "0") == "((array) (3))")
    }
}
