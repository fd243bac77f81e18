// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

extension KVReply {
    /// An entry of a stream.
    static func entry(_ id: String, _ words: String...) -> KVReply {
        .array([.text(id), .array(words.map { .text($0) })])
    }
}

@Suite struct `Streams` {
    let kv = StoreBench()

    @Test func `entries stand in the order of their ids, which only grow`() throws {
        #expect(try kv.run("XADD s 5-1 a 1") == .text("5-1"))
        #expect(try kv.run("XADD s 5-* b 2 c 3") == .text("5-2"))
        #expect(try kv.run("XADD s 7 d 4") == .text("7-0"))
        #expect(try kv.run("XADD s 8-* e 5") == .text("8-0"))
        #expect(try kv.ask("XLEN s") == .integer(4))
        #expect(
            try kv.ask("XRANGE s - +")
                == .array([
                    .entry("5-1", "a", "1"), .entry("5-2", "b", "2", "c", "3"),
                    .entry("7-0", "d", "4"), .entry("8-0", "e", "5"),
                ]))
        let tooSmall =
            "ERR The ID specified in XADD is equal or smaller than the target stream top item"
        for id in ["8-0", "7-9", "3-*"] { #expect(try kv.run("XADD s \(id) f 6").text == tooSmall) }
        #expect(try kv.ask("TYPE s") == .type(.stream))
        #expect(try kv.ask("OBJECT ENCODING s") == .text("stream"))
        kv.store._checkInvariants()
    }

    @Test func `an id that the client leaves open is the time of the log, or the next one`() throws
    {
        kv.now = 2_000_000
        #expect(try kv.run("XADD s * a 1") == .text("2000000-0"))
        #expect(try kv.run("XADD s * a 2") == .text("2000000-1"))
        kv.now += 5
        #expect(try kv.run("XADD s * a 3") == .text("2000005-0"))
        try kv.run("XADD s 9000000-7 a 4")
        #expect(try kv.run("XADD s * a 5") == .text("9000000-8"))
        try kv.run("XADD end 18446744073709551615-18446744073709551615 a 1")
        #expect(
            try kv.run("XADD end * a 2").text
                == "ERR The stream has exhausted the last possible ID, unable to add more items")
    }

    @Test func `ranges go up or down, with or without their bounds, and as far as is wanted`()
        throws
    {
        for id in ["1-1", "1-2", "2-1", "3-1"] { try kv.run("XADD s \(id) f \(id)") }
        func ids(_ line: String) throws -> [KVReply] {
            guard case .array(let entries) = try kv.ask(line) else { return [] }
            return entries.map { if case .array(let parts) = $0 { parts[0] } else { $0 } }
        }
        #expect(try ids("XRANGE s 1 2") == [.text("1-1"), .text("1-2"), .text("2-1")])
        #expect(try ids("XRANGE s (1-1 (3-1") == [.text("1-2"), .text("2-1")])
        #expect(try ids("XRANGE s - + COUNT 2") == [.text("1-1"), .text("1-2")])
        #expect(try ids("XREVRANGE s + - COUNT 2") == [.text("3-1"), .text("2-1")])
        #expect(try ids("XREVRANGE s 2 1-2") == [.text("2-1"), .text("1-2")])
        #expect(try ids("XRANGE s 3 1").isEmpty)
        #expect(try kv.ask("XRANGE none - +") == .array([]))
        #expect(try kv.ask("XRANGE s - + COUNT 0") == .noArray)
    }

    @Test func `entries are deleted by id, and a stream without any stays`() throws {
        for id in 1...3 { try kv.run("XADD s \(id) f v") }
        #expect(try kv.run("XDEL s 2 2 9") == .integer(1))
        #expect(try kv.run("XDEL s 1 3-0") == .integer(2))
        #expect(try kv.ask("XLEN s") == .integer(0))
        #expect(try kv.exists("s") == .integer(1))
        #expect(try kv.run("XADD s 3 f v").text != nil)
        #expect(try kv.run("XADD none NOMKSTREAM * f v") == .null)
        #expect(try kv.exists("none") == .integer(0))
    }

    @Test func `the first ones go when a stream is trimmed, all that may or in groups`() throws {
        for id in 1...250 { try kv.run("XADD s \(id) f v") }
        #expect(try kv.run("XTRIM s MAXLEN ~ 120") == .integer(100))
        #expect(try kv.run("XTRIM s MAXLEN = 120") == .integer(30))
        #expect(try kv.run("XTRIM s MINID 140") == .integer(9))
        #expect(try kv.run("XTRIM s MAXLEN ~ 0 LIMIT 50") == .integer(0))
        try kv.run("XADD s MAXLEN 2 300 f v")
        #expect(
            try kv.ask("XRANGE s - +")
                == .array([.entry("250-0", "f", "v"), .entry("300-0", "f", "v")]))
        #expect(try kv.run("XTRIM s MAXLEN ~ 0") == .integer(2))
        #expect(try kv.run("XTRIM none MAXLEN 0") == .integer(0))
        kv.store._checkInvariants()
    }

    @Test func `XREAD gives what is behind the ids, of those streams that have something`() throws {
        try kv.run("XADD a 1 f 1")
        try kv.run("XADD a 2 f 2")
        try kv.run("XADD b 1 g 1")
        #expect(
            try kv.ask("XREAD COUNT 1 STREAMS a b none 0 0-5 0")
                == .grouped(
                    [
                        .text("a"), .array([.entry("1-0", "f", "1")]),
                        .text("b"), .array([.entry("1-0", "g", "1")]),
                    ], .keyed))
        #expect(try kv.ask("XREAD STREAMS a b 2 $") == .noArray)
        #expect(try kv.ask("XREAD BLOCK 0 STREAMS a 2") == .noArray)
    }

    @Test(arguments: [
        ("XADD s * f", "ERR wrong number of arguments for 'xadd' command"),
        ("XADD s * f v g", "ERR wrong number of arguments for 'xadd' command"),
        ("XADD s 0-0 f v", "ERR The ID specified in XADD must be greater than 0-0"),
        ("XADD s x f v", "ERR Invalid stream ID specified as stream command argument"),
        (
            "XADD s MAXLEN 1 MINID 1 * f v",
            "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
        ),
        (
            "XADD s MAXLEN 5 LIMIT 1 * f v",
            "ERR syntax error, LIMIT cannot be used without the special ~ option"
        ),
        ("XTRIM s MAXLEN -1", "ERR The MAXLEN argument must be >= 0."),
        (
            "XRANGE s (18446744073709551615-18446744073709551615 +",
            "ERR invalid start ID for the interval"
        ),
        (
            "XREAD STREAMS s >",
            "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
        ),
        (
            "XREAD STREAMS a b 0",
            "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified."
        ),
        ("XREAD BLOCK x STREAMS s 0", "ERR timeout is not an integer or out of range"),
        ("XREADGROUP STREAMS a b c 0 0 0", "ERR Missing GROUP option for XREADGROUP"),
        ("XGROUP FOO s g", "ERR unknown subcommand 'FOO'. Try XGROUP HELP."),
    ])
    func `what makes no sense is refused`(line: String, text: String) {
        #expect(throws: KVError(text)) { try KVCommand(line.words) }
    }

    @Test func `scripts call them, but may not wait`() throws {
        func run(_ text: String) throws -> KVReply {
            kv.index += 1
            let context = ApplyContext(
                index: LogIndex(kv.index), term: Term(1), now: ClusterTime(milliseconds: kv.now),
                version: StoreFeature.streams.version)
            return kv.store.apply(try KVCommand(["EVAL".bytes, text.bytes, "0".bytes]), context)
        }
        #expect(try run("return redis.call('XADD', 's', '*', 'f', 'v')") == .text("1000000-0"))
        #expect(
            try run(
                """
                redis.call('XGROUP', 'CREATE', 's', 'g', 0)
                local read = redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>')
                return {read[1][1], read[1][2][1][2][2], redis.call('XACK', 's', 'g', '1000000-0')}
                """) == .array([.text("s"), .text("v"), .integer(1)]))
        #expect(
            try run("return redis.pcall('XREAD', 'BLOCK', 1, 'STREAMS', 's', 0).err")
                == .text("ERR xread command is not allowed with BLOCK option from scripts"))
    }

    @Test func `XSETID changes what XADD goes on from`() throws {
        #expect(try kv.run("XSETID s 5").text == "ERR no such key")
        try kv.run("XADD s 5 f v")
        #expect(
            try kv.run("XSETID s 4").text?.hasPrefix("ERR The ID specified in XSETID is smaller")
                == true)
        #expect(try kv.run("XSETID s 9-3 ENTRIESADDED 7 MAXDELETEDID 8") == .ok)
        #expect(try kv.run("XADD s 9-* f v") == .text("9-4"))
    }

    @Test func `streams are copied, renamed, kept and hashed like every other value`() throws {
        try kv.run("XGROUP CREATE s g 0 MKSTREAM")
        for id in 1...200 { try kv.run("XADD s \(id) field-\(id) value") }
        try kv.run("XREADGROUP GROUP g c COUNT 150 STREAMS s >")
        try kv.run("COPY s t")
        try kv.run("XADD t 900 f v")
        try kv.run("RENAME s u")
        try kv.run("XADD small 1 f v")
        try kv.run("EXPIRE t 100")
        #expect(try kv.ask("XLEN t") == .integer(201))
        #expect(try kv.ask("XLEN u") == .integer(200))
        kv.store._checkInvariants()
        let bytes = kv.captured
        let restored = try StoreBench(restoring: bytes)
        restored.store._checkInvariants()
        #expect(restored.captured == bytes)
        #expect(restored.store.stateHash == kv.store.stateHash)
        #expect(try restored.ask("XPENDING t g") == kv.ask("XPENDING t g"))
        restored.pass(100_000)
        #expect(try restored.exists("t", "u") == .integer(1))
        #expect(
            try restored.run("XREADGROUP GROUP g d COUNT 1 STREAMS u >")
                == .grouped([.text("u"), .array([.entry("151-0", "field-151", "value")])], .keyed))
    }

    @Test func `a capture with what no stream has is refused`() throws {
        try kv.run("XADD s 1 f v")
        var bytes = kv.captured
        // The kind of the first element, behind head, key and lengths.
        let place = try #require(
            bytes.indices.first { Array(bytes[$0...].prefix(3)) == [1, 0, 48] })
        bytes[place + 1] = 9
        #expect(throws: DecodingFailure.self) { try StoreBench(restoring: bytes) }
    }
}

@Suite struct `Groups of a stream` {
    let kv = StoreBench()

    private func read(_ line: String) throws -> [KVReply] {
        switch try kv.run(line) {
        case .grouped(let parts, .keyed):
            guard parts.count == 2, case .array(let entries) = parts[1] else { return parts }
            return entries.map {
                if case .array(let entry) = $0 { entry[1] == .noArray ? $0 : entry[0] } else { $0 }
            }
        case .noArray: return []
        case let other: return [other]
        }
    }

    private func texts(_ ids: String...) -> [KVReply] { ids.map { .text($0) } }

    @Test func `each entry comes to one consumer, who has it until it is acknowledged`() throws {
        for id in 1...4 { try kv.run("XADD s \(id) f v") }
        #expect(try kv.run("XGROUP CREATE s g 0") == .ok)
        #expect(try read("XREADGROUP GROUP g a COUNT 2 STREAMS s >") == texts("1-0", "2-0"))
        #expect(try read("XREADGROUP GROUP g b STREAMS s >") == texts("3-0", "4-0"))
        #expect(try read("XREADGROUP GROUP g a STREAMS s >").isEmpty)
        #expect(
            try kv.ask("XPENDING s g")
                == .array([
                    .integer(4), .text("1-0"), .text("4-0"),
                    .array([.list("a", "2"), .list("b", "2")]),
                ]))
        #expect(try kv.run("XACK s g 1 4 9") == .integer(2))
        #expect(try read("XREADGROUP GROUP g a STREAMS s 0") == texts("2-0"))
        #expect(try read("XREADGROUP GROUP g b STREAMS s 3").isEmpty)
        try kv.run("XDEL s 2")
        #expect(
            try read("XREADGROUP GROUP g a STREAMS s 0") == [.array([.text("2-0"), .noArray])])
        #expect(try kv.run("XACK s g 2 3") == .integer(2))
        #expect(try kv.ask("XPENDING s g") == .array([.integer(0), .null, .null, .noArray]))
    }

    @Test func `without acknowledgements nobody has anything`() throws {
        try kv.run("XADD s 1 f v")
        try kv.run("XGROUP CREATE s g 0")
        #expect(try read("XREADGROUP GROUP g a NOACK STREAMS s >") == texts("1-0"))
        #expect(try kv.ask("XPENDING s g - + 9") == .array([]))
        #expect(
            try kv.ask("XINFO CONSUMERS s g")
                == .array([
                    .grouped(
                        [
                            .text("name"), .text("a"), .text("pending"), .integer(0), .text("idle"),
                            .integer(0), .text("inactive"), .integer(-1),
                        ], .map)
                ]))
    }

    @Test func `what somebody has had for too long others can take over`() throws {
        try kv.run("XGROUP CREATE s g $ MKSTREAM")
        for id in 1...5 { try kv.run("XADD s \(id) f v") }
        _ = try read("XREADGROUP GROUP g a COUNT 3 STREAMS s >")
        kv.now += 1000
        _ = try read("XREADGROUP GROUP g a COUNT 1 STREAMS s >")
        #expect(try kv.run("XCLAIM s g b 500 1 4 5 JUSTID") == .list("1-0"))
        try kv.run("XDEL s 2")
        #expect(
            try kv.run("XAUTOCLAIM s g b 500 0 COUNT 2")
                == .array([.text("4-0"), .array([.entry("3-0", "f", "v")]), .list("2-0")]))
        #expect(
            try kv.ask("XPENDING s g - + 9")
                == .array([
                    .array([.text("1-0"), .text("b"), .integer(0), .integer(1)]),
                    .array([.text("3-0"), .text("b"), .integer(0), .integer(2)]),
                    .array([.text("4-0"), .text("a"), .integer(0), .integer(1)]),
                ]))
        kv.now += 50
        #expect(try kv.ask("XPENDING s g IDLE 51 - + 9") == .array([]))
        #expect(
            try kv.run("XCLAIM s g c 0 5 FORCE RETRYCOUNT 7 IDLE 20")
                == .array([.entry("5-0", "f", "v")]))
        #expect(
            try kv.ask("XPENDING s g 5 5 1 c")
                == .array([.array([.text("5-0"), .text("c"), .integer(20), .integer(7)])]))
        #expect(
            try kv.run("XAUTOCLAIM s g d 99999 0")
                == .array([.text("0-0"), .array([]), .array([])]))
    }

    @Test func `groups and consumers are made, moved and removed with what they have`() throws {
        #expect(
            try kv.run("XGROUP CREATE s g $").text?.contains("requires the key to exist") == true)
        try kv.run("XGROUP CREATE s g $ MKSTREAM")
        #expect(
            try kv.run("XGROUP CREATE s g $").text == "BUSYGROUP Consumer Group name already exists"
        )
        for id in 1...3 { try kv.run("XADD s \(id) f v") }
        #expect(try kv.run("XGROUP CREATECONSUMER s g a") == .integer(1))
        #expect(try kv.run("XGROUP CREATECONSUMER s g a") == .integer(0))
        _ = try read("XREADGROUP GROUP g a STREAMS s >")
        #expect(try kv.run("XGROUP SETID s g -") == .ok)
        #expect(try kv.run("XGROUP SETID s g 1") == .ok)
        #expect(try read("XREADGROUP GROUP g b STREAMS s >") == texts("2-0", "3-0"))
        #expect(try kv.run("XGROUP DELCONSUMER s g b") == .integer(2))
        #expect(try kv.run("XGROUP DELCONSUMER s g b") == .integer(0))
        #expect(
            try kv.ask("XPENDING s g - + 9 a")
                == .array([
                    .array([.text("1-0"), .text("a"), .integer(0), .integer(1)])
                ]))
        #expect(try kv.run("XGROUP DESTROY s g") == .integer(1))
        #expect(try kv.run("XGROUP DESTROY s g") == .integer(0))
        #expect(try kv.run("XREADGROUP GROUP g a STREAMS s >").text?.hasPrefix("NOGROUP ") == true)
        #expect(try kv.ask("XINFO GROUPS s") == .array([]))
        #expect(try kv.ask("XPENDING s g").text == "NOGROUP No such key 's' or consumer group 'g'")
    }

    @Test func `XINFO tells how far a group is behind`() throws {
        for id in 1...5 { try kv.run("XADD s \(id) f v") }
        try kv.run("XGROUP CREATE s g 0")
        _ = try read("XREADGROUP GROUP g a COUNT 2 STREAMS s >")
        func lag() throws -> KVReply? {
            guard case .array(let groups) = try kv.ask("XINFO GROUPS s"),
                case .grouped(let facts, .map) = groups.first
            else { return nil }
            return facts.last
        }
        #expect(try lag() == .integer(3))
        try kv.run("XDEL s 4")
        #expect(try lag() == .null)
        guard case .grouped(let facts, .map) = try kv.ask("XINFO STREAM s FULL") else {
            Issue.record("no map")
            return
        }
        #expect(facts.prefix(2) == [.text("length"), .integer(4)] && facts.count == 30)
        #expect(try kv.ask("XINFO STREAM none").text == "ERR no such key")
    }

    @Test func `what is counted stays at the last number that there is`() throws {
        let last = Int64.max
        try kv.run("XADD s 1-1 f v")
        try kv.run("XSETID s 2-2 ENTRIESADDED \(last)")
        try kv.run("XGROUP CREATE s g 0 ENTRIESREAD \(last)")
        try kv.run("XADD s 3-3 f v")
        #expect(try read("XREADGROUP GROUP g a STREAMS s >").count == 2)
        try kv.run("XCLAIM s g a 0 1-1 RETRYCOUNT \(last)")
        #expect(try kv.run("XCLAIM s g b 0 1-1").elements.count == 1)
        #expect(try read("XREADGROUP GROUP g b STREAMS s 0").count == 1)
        #expect(
            try kv.ask("XPENDING s g 1-1 1-1 1").elements.first?.elements.last == .integer(last))
    }

    @Test(.slow, arguments: [1, 7, 1000])
    func `long commands do the same in parts`(steps: Int) throws {
        func apply(_ line: String) throws -> KVReply {
            kv.index += 1
            let context = ApplyContext(
                index: LogIndex(kv.index), term: Term(1),
                now: ClusterTime(milliseconds: kv.now), steps: steps)
            var reply = kv.store.begin(try KVCommand(line.words), context)
            while reply == nil { reply = kv.store.proceed(steps) }
            return reply ?? .null
        }
        let whole = StoreBench()
        let ids = (1...300).map(String.init).joined(separator: " ")
        let lines =
            ["XGROUP CREATE s g 0 MKSTREAM"] + (1...300).map { "XADD s \($0) f \($0)" } + [
                "XREADGROUP GROUP g a COUNT 250 STREAMS s >", "XDEL s 4 5 6 7 8 9",
                "XREADGROUP GROUP g a STREAMS s 3", "XCLAIM s g b 0 \(ids)",
                "XAUTOCLAIM s g c 0 0 COUNT 50", "XACK s g 20 21 22 23 24 25 26 27 28 29 30",
                "XGROUP DELCONSUMER s g b", "XPENDING s g", "XINFO GROUPS s",
            ]
        for line in lines {
            let reply = try apply(line)
            let expected = try whole.run(line)
            #expect(reply == expected, "\(line)")
        }
        #expect(kv.store.stateHash == whole.store.stateHash)
        kv.store._checkInvariants()
    }
}
