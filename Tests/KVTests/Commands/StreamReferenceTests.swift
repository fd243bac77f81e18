// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

/// A reply as text without its types: `[1-0 [f v]]`.
private func outline(_ reply: KVReply) -> String {
    switch reply {
    case .array(let items), .grouped(let items, _): "[\(items.map(outline).joined(separator: " "))]"
    case .bytes(let bytes): String(decoding: bytes, as: UTF8.self)
    case .integer(let number): "\(number)"
    case .error(let error): error.message
    case .null, .noArray: "nil"
    default: "\(reply)"
    }
}

extension StoreBench {
    /// Runs a command in the smallest slices.
    @discardableResult
    fileprivate func say(_ line: String) throws -> String {
        outline(apply(try KVCommand(line.words), steps: 1))
    }

    /// The entries 1 to 5. The group `g` has 1 to 4 pending, and `h` has 1 and 2.
    fileprivate static func withGroups() throws -> StoreBench {
        let kv = StoreBench()
        for id in 1...5 { try kv.run("XADD s \(id) f v") }
        for (group, count) in [("g", 4), ("h", 2)] {
            try kv.run("XGROUP CREATE s \(group) 0")
            try kv.run("XREADGROUP GROUP \(group) a COUNT \(count) STREAMS s >")
        }
        return kv
    }

    fileprivate func ids(_ line: String) throws -> String {
        try say(line).split { " []".contains($0) }.filter { $0.hasSuffix("-0") }
            .map { $0.dropLast(2) }.joined(separator: " ")
    }
}

@Suite struct `Deleting stream entries that groups refer to` {
    let kv: StoreBench

    init() throws { kv = try .withGroups() }

    @Test(arguments: [
        ("XDELEX s IDS 3 1 3 9", "[1 1 -1]", "2 4 5", "1 2 3 4", "1 2"),
        ("XDELEX s DELREF IDS 2 1 3", "[1 1]", "2 4 5", "2 4", "2"),
        ("XDELEX s ACKED IDS 2 1 5", "[2 2]", "1 2 3 4 5", "1 2 3 4", "1 2"),
        ("XACKDEL s g IDS 3 1 1 5", "[1 -1 -1]", "2 3 4 5", "2 3 4", "1 2"),
        ("XACKDEL s g DELREF IDS 1 1", "[1]", "2 3 4 5", "2 3 4", "2"),
        ("XACKDEL s g ACKED IDS 2 1 3", "[2 2]", "1 2 3 4 5", "2 4", "1 2"),
        ("XACKDEL s none IDS 1 1", "[-1]", "1 2 3 4 5", "1 2 3 4", "1 2"),
        ("XTRIM s MAXLEN 2 KEEPREF", "3", "4 5", "1 2 3 4", "1 2"),
        ("XTRIM s MINID 4 DELREF", "3", "4 5", "4", ""),
        ("XTRIM s MAXLEN ~ 0 LIMIT 1 DELREF", "1", "2 3 4 5", "2 3 4", "2"),
        ("XADD s DELREF MAXLEN 5 6 f v", "6-0", "2 3 4 5 6", "2 3 4", "2"),
    ])
    func `the policy decides what stays`(
        line: String, reply: String, entries: String, pendingInG: String, pendingInH: String
    ) throws {
        #expect(try kv.say(line) == reply)
        #expect(try kv.ids("XRANGE s - +") == entries)
        #expect(try kv.ids("XPENDING s g - + 9") == pendingInG)
        #expect(try kv.ids("XPENDING s h - + 9") == pendingInH)
    }

    @Test func `ACKED deletes only what every group has read and acknowledged`() throws {
        try kv.say("XACK s g 2 3")
        #expect(try kv.say("XTRIM s MAXLEN 0 ACKED") == "0")
        try kv.say("XACK s h 2")
        #expect(try kv.say("XTRIM s MAXLEN 0 ACKED") == "1")
        #expect(try kv.ids("XRANGE s - +") == "1 3 4 5")
        #expect(try kv.say("XACKDEL s g ACKED IDS 1 1") == "[2]")
        #expect(try kv.say("XACKDEL s h ACKED IDS 1 1") == "[1]")
        try kv.say("XGROUP DESTROY s g")
        try kv.say("XGROUP SETID s h 4")
        #expect(try kv.say("XADD s ACKED MAXLEN 0 6 f v") == "6-0")
        #expect(try kv.ids("XRANGE s - +") == "5 6")
    }
}

@Suite struct `Names of a stream's groups and consumers` {
    @Test func `are distinct and sorted, whatever their length and common prefix`() throws {
        let kv = StoreBench()
        let names = [1, 6, 7, 8, 15, 16, 54, 55, 62, 63, 64, 260].flatMap { length in
            ["a", "b"].map { String(repeating: "n", count: length - 1) + $0 }
        }
        for name in names.reversed() {
            #expect(try kv.run("XGROUP CREATE s \(name) 0 MKSTREAM") == .ok)
        }
        for name in names { #expect(try kv.say("xgroup createConsumer s a \(name)") == "1") }
        for name in names { #expect(try kv.say("XGROUP CREATECONSUMER s a \(name)") == "0") }
        for line in ["XINFO GROUPS s", "xinfo consumers s a"] {
            #expect(try kv.ask(line).elements.map { outline($0.elements[1]) } == names.sorted())
        }
    }
}

@Suite struct `Releasing and claiming stream entries` {
    @Test func `many ids in one call give the same state as one at a time, in any order`() throws {
        let (together, single) = (StoreBench(), StoreBench())
        for bench in [together, single] {
            for id in 1...160 { try bench.run("XADD s \(id) f v") }
            try bench.run("XGROUP CREATE s g 0")
            for consumer in ["a", "b", "a"] {
                try bench.run("XREADGROUP GROUP g \(consumer) COUNT 50 STREAMS s >")
            }
        }
        var ids: [Int] = Array(20...110) + [110, 5, 140, 155, 999, 19, 18]
        for number in 0..<30 { ids.append(number * 37 % 161) }
        func check(_ line: (_ ids: [Int]) -> String, _ ids: [Int]) throws {
            let count = try ids.count { try single.run(line([$0])) == .integer(1) }
            #expect(try together.run(line(ids)) == .integer(Int64(count)))
            #expect(try together.ask("DUMP s") == single.ask("DUMP s"))
        }
        func list(_ ids: [Int]) -> String { ids.map { "\($0)" }.joined(separator: " ") }
        try check({ "XNACK s g SILENT IDS \($0.count) \(list($0)) FORCE" }, ids)
        try check({ "XACK s g \(list($0))" }, ids.map { $0 + 15 })
    }

    let kv: StoreBench

    init() throws { kv = try .withGroups() }

    @Test func `XNACK takes an entry from its owner and adjusts its delivery count`() throws {
        for options in ["SILENT IDS 2 1 9", "FAIL IDS 1 2", "FATAL IDS 1 3"] {
            #expect(try kv.say("XNACK s g \(options)") == "1")
        }
        #expect(try kv.say("XNACK s g FAIL IDS 2 5 9 RETRYCOUNT 7 FORCE") == "1")
        #expect(
            try kv.say("XPENDING s g IDLE 99 - + 9")
                == "[[1-0  -1 0] [2-0  -1 1] [3-0  -1 \(Int64.max)] [5-0  -1 7]]")
        #expect(try kv.say("XINFO STREAM s FULL").contains("pel-count 5 nacked-count 4"))
        #expect(try kv.ids("XCLAIM s g b 99999999 1 4 JUSTID") == "1")
    }

    @Test func `CLAIM returns released entries, then the longest idle, then new ones`() throws {
        kv.now += 100
        try kv.say("XCLAIM s g b 0 1 JUSTID")
        try kv.say("XNACK s g FAIL IDS 2 4 3")
        kv.now += 50
        #expect(
            try kv.say("XREADGROUP GROUP g c CLAIM 50 STREAMS s >")
                == "[s [[4-0 [f v] 1000150 1] [3-0 [f v] 1000150 1] [2-0 [f v] 150 1] "
                + "[1-0 [f v] 50 1] [5-0 [f v] 0 0]]]")
        #expect(try kv.say("XPENDING s g") == "[5 1-0 5-0 [[c 5]]]")
        kv.now += 49
        #expect(try kv.say("XREADGROUP GROUP g d CLAIM 50 STREAMS s >") == "nil")
        #expect(try kv.ids("XREADGROUP GROUP g d CLAIM 0 COUNT 2 STREAMS s >") == "1 2")
        #expect(try kv.ids("XREADGROUP GROUP g d CLAIM 0 STREAMS s >") == "3 4 5 1 2")
    }

    @Test func `CLAIM follows acknowledgements, deletions and new deliveries`() throws {
        try kv.say("XREADGROUP GROUP h b CLAIM 999 STREAMS s >")
        try kv.say("XACK s h 3")
        try kv.say("XDEL s 4")
        try kv.say("XGROUP DELCONSUMER s h a")
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.ids("XREADGROUP GROUP h c CLAIM 0 STREAMS s >") == "5")
        #expect(try restored.ids("XPENDING s h - + 9") == "4 5")
        restored.store._checkInvariants()
    }

    @Test func `a consumer is seen whenever it asks, and active only when it gets an entry`()
        throws
    {
        kv.now += 30
        try kv.say("XAUTOCLAIM s h a 999 0")
        try kv.say("XCLAIM s h b 999 1")
        kv.now += 5
        let expected =
            "[[name a pending 2 idle 5 inactive 35] [name b pending 0 idle 5 inactive -1]]"
        #expect(try kv.say("XINFO CONSUMERS s h") == expected)
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.say("XINFO CONSUMERS s h") == expected)
    }

    @Test func `machine version 10 keeps its replies and changes nothing`() throws {
        kv.version = 10
        let before = try kv.say("XINFO STREAM s FULL")
        #expect(try kv.say("XADD s KEEPREF * f v").hasPrefix("ERR Invalid stream ID"))
        #expect(try kv.say("XADD s IDMPAUTO p * f v").hasPrefix("ERR Invalid stream ID"))
        #expect(try kv.say("XREAD STREAMS s +").hasPrefix("ERR Invalid stream ID"))
        #expect(try kv.say("XTRIM s MAXLEN 0 DELREF") == "ERR syntax error")
        #expect(try kv.say("XREADGROUP GROUP g b CLAIM 0 STREAMS s >") == "ERR syntax error")
        #expect(try kv.say("XCLAIM s g b 999 1") == "[]")
        #expect(try kv.say("XINFO CONSUMERS s g") == "[[name a pending 4 idle 0]]")
        let report = try kv.say("XINFO STREAM s FULL")
        for field in ["idmp", "nacked", "active"] { #expect(!report.contains(field)) }
        #expect(report == before)
    }
}

@Suite struct `Idempotent stream producers` {
    let kv = StoreBench()

    private func counters() throws -> String {
        let words = try kv.say("XINFO STREAM s").split(separator: " ")
        return zip(words, words.dropFirst()).filter { $0.0.contains("ids-") }.map(\.1)
            .joined(separator: " ")
    }

    @Test func `a repeated XADD returns the first id, also after a snapshot`() throws {
        #expect(try kv.say("XADD s IDMP p 1 * f v") == "1000000-0")
        #expect(try kv.say("XADD s IDMP p 1 * f other") == "1000000-0")
        #expect(try kv.say("XADD s IDMP q 1 * f v") == "1000000-1")
        #expect(try counters() == "2 2 2 1")
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.say("XADD s IDMP q 1 * f v") == "1000000-1")
        #expect(try restored.say("XLEN s") == "2")
    }

    @Test func `IDMPAUTO compares fields and values, in any order`() throws {
        let ids = try ["a 1 b 2", "b 2 a 1", "a 2 b 1", "ab c", "a bc"].map {
            try kv.say("XADD s IDMPAUTO p * \($0)").last
        }
        #expect(ids == ["0", "0", "1", "2", "3"])
    }

    @Test func `a record lasts for the duration, and a later write frees it`() throws {
        try kv.say("XADD s IDMP p 1 MAXLEN 0 * f v")
        let size = kv.captured.count
        kv.now += 99_999
        #expect(try kv.say("XADD s IDMP p 1 * f v") == "1000000-0")
        kv.now += 1
        #expect(try counters() == "0 0 1 1")
        #expect(try kv.say("XADD s IDMP q 1 MAXLEN 0 * f v") == "1100000-0")
        #expect(kv.captured.count == size)
        #expect(try kv.say("XADD s IDMP p 1 * f v") == "1100000-1")
    }

    @Test func `a producer keeps its newest records, and a new setting clears them`() throws {
        try kv.say("XGROUP CREATE s g 0 MKSTREAM")
        try kv.say("XCFGSET s IDMP-MAXSIZE 2")
        let ids = try [1, 2, 3, 2, 1].map { try kv.say("XADD s IDMP p \($0) * f v").last }
        #expect(ids == ["0", "1", "2", "1", "3"])
        try kv.say("XCFGSET s IDMP-MAXSIZE 2")
        #expect(try counters() == "1 2 4 1")
        try kv.say("XCFGSET s IDMP-DURATION 5")
        #expect(try counters() == "0 0 4 1")
    }

    @Test func `the commands of a Redis replica add every entry and record`() throws {
        try kv.say("XADD s IDMP p 1 1000000-1 f v")
        try kv.say("XADD s IDMP p 1 1000000-2 f v")
        #expect(try kv.say("XADD s IDMP p 1 * f v") == "1000000-2")
        #expect(try kv.run("XIDMPRECORD s p 2 1000000-1") == .ok)
        #expect(try kv.say("XADD s IDMP p 2 * f v") == "1000000-1")
        #expect(try kv.say("XIDMPRECORD s p 2 1000000-2").hasPrefix("ERR IID already exists"))
        #expect(try kv.say("XIDMPRECORD s p 3 7") == "ERR No such message in stream")
        #expect(try counters() == "1 2 3 2")
    }
}
