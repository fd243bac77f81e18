// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct ExtremeValueTests {
    private static let sets = "ZADD a inf m|ZADD b -inf m 0 x"
    private static let stream = "XADD s 1 f v|XGROUP CREATE s g 0"
    private static let infinite = "ERR increment would produce NaN or Infinity"
    private static let invalid = "ERR Invalid stream ID"

    /// Commands, and how the last reply begins under machine versions 13 and 14.
    private static let cases: [(String, String, String)] = [
        ("\(sets)|ZUNIONSTORE d 3 a b a|ZSCORE d m", "inf", "0"),
        ("\(sets)|ZINTERSTORE d 3 a b a|ZSCORE d m", "inf", "0"),
        ("\(sets)|ZUNION 3 a b a WITHSCORES", "x 0", "m 0"),
        ("\(sets)|ZINTER 3 a b a WEIGHTS 1e16 1 -1e16 AGGREGATE COUNT WITHSCORES", "m 0", "m 1"),
        ("\(sets)|ZADD a NX INCR -inf m", "ERR resulting score", "nil"),
        ("SET k 1e308|INCREX k BYFLOAT 1e308", "inf", infinite),
        ("SET k -1e308|INCREX k BYFLOAT -1e308|GET k", "-2000", "-1e308"),
        ("SET k 1e308|INCREX k BYFLOAT 1e308 UBOUND 5 SATURATE", "5", "5"),
        ("SET k -1e308|INCREX k BYFLOAT 1 LBOUND 1e308 SATURATE", "1e+308 inf", "ERR applied"),
        ("SET k 1e308|INCRBYFLOAT k 1e308", "2000", "2000"),
        ("SET k 9e382|INCRBYFLOAT k 9e382", "1800", infinite),
        ("HSET k f 9e382|HINCRBYFLOAT k f 9e382", "1800", infinite),
        ("HSET k f inf|HINCRBYFLOAT k f 1", "ERR hash value", infinite),
        ("INCRBYFLOAT k -0", "-0", "0"),
        (
            "\(stream)|XGROUP SETID s g +|XADD s 2 f v|XREADGROUP GROUP g c STREAMS s >", "s 1-0",
            "nil"
        ),
        ("\(stream)|XGROUP SETID s g + OTHER", invalid, "ERR syntax"),
        ("\(stream)|XGROUP CREATE s h +", invalid, invalid),
        (
            "\(stream)|XREADGROUP GROUP g c STREAMS s \(BoundaryCommands.lastID)|XPENDING s g", "0",
            "1"
        ),
        ("XADD s \(String(repeating: "0", count: 130))9-* f v", "9-0", invalid),
    ]

    private func text(_ reply: KVReply) -> String {
        switch reply {
        case .array(let items), .grouped(let items, _): items.map(text).joined(separator: " ")
        case .bytes(let bytes): String(decoding: bytes, as: UTF8.self)
        case .double(let number): "\(number)"
        case .integer(let number): "\(number)"
        case .null, .noArray: "nil"
        default: reply.text ?? "\(reply)"
        }
    }

    /// A command as it is decoded from the log, whichever release has validated it.
    private func logged(_ words: [[UInt8]], database: UInt8 = 0) throws -> KVCommand {
        var id = try #require(CommandID(named: words[0]))
        id.database = database
        var writer = ByteWriter()
        writer.write(id.logged)
        for word in words.dropFirst() { writer.write(counted: word) }
        var reader = ByteReader(writer.bytes)
        return try KVCommand(from: &reader)
    }

    @Test(arguments: cases)
    func `results change with machine version 14, also in scripts and other databases`(
        lines: String, before: String, after: String
    ) throws {
        let script = ["EVAL", "return redis.pcall(unpack(ARGV))", "0"].map(\.bytes)
        for (version, expected) in [
            (StoreFeature.keyLimit.version, before), (StoreFeature.boundaryFixes.version, after),
        ] {
            for (prefix, database): ([[UInt8]], UInt8) in [([], 0), ([], 1), (script, 1)] {
                let bench = StoreBench()
                bench.version = version
                var last = ""
                for line in lines.split(separator: "|") {
                    last = text(
                        bench.apply(try logged(prefix + String(line).words, database: database)))
                }
                #expect(last.hasPrefix(expected), "version \(version)")
            }
        }
    }

    @Test func `SET removes the longest TTL that RESTORE can give`() throws {
        let bench = StoreBench()
        try bench.set("a", "1")
        #expect(try bench.restore("k", bench.dump("a"), ttl: "\(Int64.max)") == .ok)
        try bench.set("k", "2")
        #expect(try bench.ttl("k") == .integer(-1))
    }

    @Test func `misuse of the store by a program is an error`() throws {
        let bench = StoreBench()
        #expect(throws: KVError.noDatabase) { try KVCommand("GET k".words, database: 16) }
        #expect(throws: KVError.self) { try KVCommand("KV.SLOT", "a", "b") }
        #expect(try bench.store.answer(KVCommand("SET", "k", "v")).text != nil)
        #expect(try bench.apply(logged("BITOP NOT d a b".words)) == .error(.syntax))
    }

    @Test func `a committed command that is slightly too long still decodes in a sharded log`()
        throws
    {
        let half = [UInt8](repeating: 0, count: KVStore.maximumCommandBytes / 2)
        let command = try logged("EVAL return 1 k".words + [half, half])
        var reader = ByteReader(command.routed(SlotRoute(slot: 0, epoch: 1)).bytes)
        _ = try KVCommand(from: &reader)
    }
}
