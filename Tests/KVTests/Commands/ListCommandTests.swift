// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

extension KVReply {
    static func list(_ texts: String...) -> KVReply { .array(texts.map { .text($0) }) }
}

@Suite struct `Lists` {
    let kv = StoreBench()

    private func all(_ key: String = "l") throws -> KVReply { try kv.ask("LRANGE \(key) 0 -1") }

    @Test func `elements come in at either end, one after the other`() throws {
        #expect(try kv.run("RPUSH l a b") == .integer(2))
        #expect(try kv.run("LPUSH l c d") == .integer(4))
        #expect(try all() == .list("d", "c", "a", "b"))
        #expect(try kv.run("RPUSHX l e") == .integer(5))
        #expect(try kv.run("LPUSHX none e") == .integer(0))
        #expect(try kv.ask("LLEN l") == .integer(5))
        #expect(try kv.exists("none") == .integer(0))
        #expect(try kv.ask("TYPE l") == .type(.list))
    }

    @Test func `elements go at either end, the last with the key`() throws {
        try kv.run("RPUSH l a b c d e f")
        #expect(try kv.run("LPOP l") == .text("a"))
        #expect(try kv.run("RPOP l 2") == .list("f", "e"))
        #expect(try kv.run("LPOP l 0") == .array([]))
        #expect(try kv.run("LPOP l 9") == .list("b", "c", "d"))
        #expect(try kv.run("LPOP l") == .null)
        #expect(try kv.run("LPOP l 1") == .noArray)
        #expect(try kv.exists("l") == .integer(0))
        #expect(throws: KVError("ERR value is out of range, must be positive")) {
            try KVCommand("LPOP", "l", "-1")
        }
        #expect(throws: KVError("ERR wrong number of arguments for 'lpop' command")) {
            try KVCommand("LPOP", "l", "1", "2")
        }
    }

    @Test func `places are counted from either end`() throws {
        try kv.run("RPUSH l a b c d")
        #expect(try kv.ask("LRANGE l 1 -2") == .list("b", "c"))
        #expect(try kv.ask("LRANGE l -100 1") == .list("a", "b"))
        #expect(try kv.ask("LRANGE l 3 2") == .array([]))
        #expect(try kv.ask("LRANGE l 4 9") == .array([]))
        #expect(try kv.ask("LINDEX l -1") == .text("d"))
        #expect(try kv.ask("LINDEX l 4") == .null)
        #expect(try kv.run("LSET l -2 x") == .ok)
        #expect(try kv.run("LSET l 4 x").text == "ERR index out of range")
        #expect(try kv.run("LSET none 0 x").text == "ERR no such key")
        #expect(try all() == .list("a", "b", "x", "d"))
        #expect(try kv.run("LTRIM l 1 2") == .ok)
        #expect(try all() == .list("b", "x"))
        #expect(try kv.run("LTRIM l 5 9") == .ok)
        #expect(try kv.exists("l") == .integer(0))
    }

    @Test func `elements are found by their value`() throws {
        try kv.run("RPUSH l a b a c a b")
        #expect(try kv.ask("LPOS l a") == .integer(0))
        #expect(try kv.ask("LPOS l a RANK 2") == .integer(2))
        #expect(try kv.ask("LPOS l a RANK -1") == .integer(4))
        #expect(try kv.ask("LPOS l a COUNT 0") == .array([.integer(0), .integer(2), .integer(4)]))
        #expect(try kv.ask("LPOS l a COUNT 2 RANK -1") == .array([.integer(4), .integer(2)]))
        #expect(try kv.ask("LPOS l b COUNT 0 MAXLEN 3") == .array([.integer(1)]))
        #expect(try kv.ask("LPOS l x") == .null)
        #expect(try kv.ask("LPOS l x COUNT 1") == .array([]))
        #expect(try kv.run("LREM l -2 a") == .integer(2))
        #expect(try all() == .list("a", "b", "c", "b"))
        #expect(try kv.run("LREM l 0 b") == .integer(2))
        #expect(try kv.run("LREM l 1 x") == .integer(0))
        #expect(try kv.run("LINSERT l BEFORE c x") == .integer(3))
        #expect(try kv.run("LINSERT l after c y") == .integer(4))
        #expect(try kv.run("LINSERT l AFTER z y") == .integer(-1))
        #expect(try kv.run("LINSERT none AFTER z y") == .integer(0))
        #expect(try all() == .list("a", "x", "c", "y"))
    }

    @Test func `an element moves from one list to another, or round`() throws {
        try kv.run("RPUSH l a b c")
        #expect(try kv.run("RPOPLPUSH l m") == .text("c"))
        #expect(try kv.run("LMOVE l m LEFT RIGHT") == .text("a"))
        #expect(try all("m") == .list("c", "a"))
        #expect(try kv.run("LMOVE m m LEFT RIGHT") == .text("c"))
        #expect(try all("m") == .list("a", "c"))
        #expect(try kv.run("LMOVE l l LEFT RIGHT") == .text("b"))
        #expect(try kv.run("RPOPLPUSH none m") == .null)
        try kv.set("s", "text")
        #expect(try kv.run("RPOPLPUSH l s").text?.hasPrefix("WRONGTYPE") == true)
        #expect(try all() == .list("b"))
    }

    @Test func `equal lists have equal hashes, whatever their history`() throws {
        let other = StoreBench()
        kv.countsEntries = false
        other.countsEntries = false
        for number in 0..<2000 { try kv.run("RPUSH l element\(number)") }
        for number in (500..<1500).reversed() { try other.run("LPUSH l element\(number)") }
        for number in 1500..<2500 { try other.run("RPUSH l element\(number)") }
        for number in (0..<500).reversed() { try other.run("LPUSH l element\(number)") }
        try other.run("LTRIM l 0 1999")
        try other.run("LREM l 1 element777")
        try other.run("LINSERT l AFTER element776 element777")
        #expect(kv.store.stateHash == other.store.stateHash)
        #expect(kv.captured == other.captured)
        try kv.run("LMOVE l l LEFT RIGHT")
        #expect(kv.store.stateHash != other.store.stateHash)
        kv.store._checkInvariants()
        other.store._checkInvariants()
    }

    @Test func `elements may be long`() throws {
        let long = [UInt8](repeating: 7, count: 1 << 20)
        for _ in 0..<3 { try kv.run("RPUSH l x", long, "y".bytes) }
        try kv.run("LINSERT l BEFORE y between")
        kv.store._checkInvariants()
        #expect(try kv.ask("LINDEX l 1") == .bytes(long))
        #expect(try kv.ask("LINDEX l 2") == .text("between"))
        #expect(try kv.run("LREM l 0", long) == .integer(3))
        #expect(try kv.ask("LLEN l") == .integer(7))
        kv.store._checkInvariants()
    }
}
