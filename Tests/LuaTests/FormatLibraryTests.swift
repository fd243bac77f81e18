// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@Suite(.largeStack) struct `What scripts pack and unpack` {
    @Test(arguments: [
        ("{1, 2, {a = 'x'}}", #"[1,2,{"a":"x"}]"#), ("{}", "{}"),
        ("{[1] = 1, [3] = 3}", "[1,null,3]"),
        ("{a = cjson.null, b = false}", #"{"a":null,"b":false}"#), ("'a/b\\n\"'", #""a\/b\n\"""#),
        ("{1.5, 1e20, -0.1}", "[1.5,1e+20,-0.1]"), ("{[10] = 1, x = 2}", #"{"10":1,"x":2}"#),
    ])
    func `values become JSON`(value: String, json: String) {
        #expect(run("return cjson.encode(\(value))") == "\"\(json)\"")
    }

    @Test func `JSON becomes values`() {
        let json =
            #"{"a": [1, 2.5, -3e2], "b": {"c": null}, "d": "x\u00e9\ud83d\ude00\n", "e": true}"#
        let text = """
            local v = cjson.decode(ARGV[1])
            return {v.a[2] == 2.5, v.a[3], v.b.c == cjson.null, v.d, v.e}
            """
        #expect(run(text, arguments: [json]) == "[1 -300 1 \"xé😀\n\" 1]")
    }

    @Test(arguments: [
        ("[1,", "Expected value but found T_END at character 4"),
        ("{1:2}", "Expected object key string but found T_NUMBER at character 2"),
        ("[1 2]", "Expected comma or array end but found T_NUMBER at character 4"),
        ("nope", "Expected value but found invalid token at character 1"),
    ])
    func `what is no JSON is an error that says where`(json: String, reason: String) {
        let reply = run("return {pcall(cjson.decode, ARGV[1])}", arguments: [json])
        #expect(reply == "[nil \"\(reason)\"]")
    }

    @Test(arguments: [
        ("1", "01"), ("-1", "ff"), ("200", "ccc8"), ("-200", "d1ff38"), ("70000", "ce00011170"),
        ("1.5", "ca3fc00000"), ("0.1", "cb3fb999999999999a"), ("'ab'", "a26162"), ("true", "c3"),
        ("nil", "c0"), ("{1, 2}", "920102"), ("{a = 1}", "81a16101"), ("{}", "90"),
        ("-2^40", "d3ffffff0000000000"),
    ])
    func `values become MessagePack, and come back`(value: String, bytes: String) {
        let hex =
            "(cmsgpack.pack(\(value)):gsub('.', function(c) return ('%02x'):format(c:byte()) end))"
        #expect(run("return \(hex)") == "\"\(bytes)\"")
        #expect(run("return cmsgpack.unpack(cmsgpack.pack(\(value)))") == run("return \(value)"))
    }

    @Test func `several packed values are one stream`() {
        #expect(run("return {cmsgpack.unpack(cmsgpack.pack(1, 'a', {2}))}") == "[1 \"a\" [2]]")
        #expect(run("return {cmsgpack.unpack_one(cmsgpack.pack(1, 'a'))}") == "[1 1]")
        #expect(run("return {cmsgpack.unpack_limit(cmsgpack.pack(1, 'a'), 1, 1)}") == "[-1 \"a\"]")
        #expect(
            run("return {pcall(cmsgpack.unpack, '\\146\\1')}")
                == "[nil \"Missing bytes in input.\"]")
    }

    @Test func `structures are laid out as C has them`() {
        #expect(
            run(
                "return {struct.unpack('>I2i4bds', struct.pack('>I2i4bds', 258, -2, -3, 1.5, 'hi'))}"
            )
                == "[258 -2 -3 1 \"hi\" 19]")
        #expect(run("return #struct.pack('!8bd', 1, 2)") == "16")
        #expect(run("return {struct.unpack('Bc0', struct.pack('Bc0', 3, 'abc'))}") == "[\"abc\" 5]")
    }

    @Test func `bits are taken thirty-two at a time`() {
        #expect(
            run("return {bit.band(0xff, 0x0f), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.bnot(0)}")
                == "[15 7 4 -1]")
        #expect(
            run(
                "return {bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-16, 2), bit.rol(0x12345678, 8)}"
            ) == "[-2147483648 15 -4 878082066]")
        #expect(
            run("return {bit.tohex(255), bit.tohex(-1, 4), bit.tobit(2^32 + 5)}")
                == "[\"000000ff\" \"ffff\" 5]")
    }
}
