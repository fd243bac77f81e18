// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@Suite struct `Databases 0 to 15` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    @Test func `each has keys of its own, and a connection begins in 0`() {
        #expect(client.call("SET k 0", "SELECT 15", "GET k", "SET k 15") == "+OK|+OK|$-1|+OK")
        #expect(client.call("GET k", "DBSIZE", "INCR k") == "$2|15|:1|:16")
        #expect(harness.connect().call("GET k", "MGET k l") == "$1|0|*2|$1|0|$-1")
        #expect(client.call("RESET", "GET k") == "+RESET|$1|0")
    }

    @Test func `a long answer is about the keys of the one that was asked`() {
        let keys = (0..<4000).map { "key\($0) 1" }.joined(separator: " ")
        #expect(client.call("SET other 1", "SELECT 1", "MSET \(keys)") == "+OK|+OK|+OK")
        let answer = client.call("KEYS *")
        #expect(answer.hasPrefix("*4000|") && !answer.contains("other"))
    }

    @Test func `there are no others`() {
        #expect(
            client.call("SELECT 16", "SELECT -1")
                == "-ERR DB index is out of range|-ERR DB index is out of range")
        #expect(client.call("SELECT one") == "-ERR value is not an integer or out of range")
    }

    @Test func `keys expire in each`() {
        #expect(client.call("SELECT 3", "SET k v PX 100", "SET l v") == "+OK|+OK|+OK")
        #expect(harness.node.applier.machine.nextDeadline?.milliseconds == harness.wall + 100)
        harness.tick(milliseconds: 100)
        #expect(client.call("EXISTS k l", "DBSIZE") == ":1|:1")
        #expect(harness.node.applier.machine.statistics.keys == 1)
        #expect(harness.node.applier.machine.statistics.expired == 1)
    }

    @Test func `the next deadline is the earliest of all databases`() throws {
        let kv = StoreBench()
        let limits: [(database: UInt8, limit: Int64, earliest: Int64)] = [
            (0, 900, 900), (3, 500, 500), (9, 700, 500), (12, 100, 100),
        ]
        for (database, limit, earliest) in limits {
            _ = kv.apply(try KVCommand("SET k v PX \(limit)".words, database: database))
            #expect(kv.store.nextDeadline == ClusterTime(milliseconds: kv.now + earliest))
        }
    }

    @Test func `FLUSHDB empties one, FLUSHALL all`() {
        let fill = ["SET k 0", "SELECT 1", "SET k 1", "SELECT 2", "SET k 2"]
        for line in fill { _ = client.call(line) }
        #expect(client.call("FLUSHDB", "GET k", "SELECT 1", "GET k") == "+OK|$-1|+OK|$1|1")
        #expect(client.call("FLUSHALL", "GET k", "SELECT 0", "GET k") == "+OK|$-1|+OK|$-1")
    }

    @Test func `INFO and CLIENT tell of them`() {
        _ = client.call("SET k v", "SELECT 4", "SET k v EX 9", "SET l v")
        let text = client.call("INFO keyspace")
        #expect(
            text.hasSuffix(
                "# Keyspace|db0:keys=1,expires=0,avg_ttl=0|db4:keys=2,expires=1,avg_ttl=9000|"))
        #expect(client.call("CLIENT INFO").contains(" db=4 "))
    }

    @Test func `MOVE takes a key along with its limit, unless there is one`() {
        _ = client.call("SET k v PX 5000")
        #expect(client.call("MOVE k 1", "EXISTS k", "MOVE k 1", "SELECT 1") == ":1|:0|:0|+OK")
        #expect(client.call("GET k", "PTTL k") == "$1|v|:5000")
        #expect(client.call("SELECT 0", "SET k w", "MOVE k 1", "GET k") == "+OK|+OK|:0|$1|w")
        #expect(client.call("MOVE k 0") == "-ERR source and destination objects are the same")
        #expect(client.call("MOVE k 16") == "-ERR DB index is out of range")
        harness.node.applier.machine._checkInvariants()
    }

    @Test func `SWAPDB exchanges the keys of two`() {
        _ = client.call("SET k 0", "SELECT 1", "SET k 1", "SET l 1")
        #expect(
            client.call("SWAPDB 0 1", "GET k", "DBSIZE", "SELECT 0", "GET k")
                == "+OK|$1|0|:1|+OK|$1|1")
        #expect(
            client.call("SWAPDB 1 1", "DBSIZE", "SWAPDB 0 x")
                == "+OK|:2|-ERR invalid second DB index")
        #expect(client.call("SWAPDB 7 1", "SELECT 7", "GET k") == "+OK|+OK|$1|0")
    }

    @Test func `WATCH means the key of the database that was selected`() {
        let other = harness.connect()
        #expect(client.call("SELECT 1", "WATCH k", "SELECT 0") == "+OK|+OK|+OK")
        #expect(other.call("SET k 1") == "+OK")
        #expect(client.call("MULTI", "PING", "EXEC") == "+OK|+QUEUED|*1|+PONG")
        #expect(client.call("SELECT 1", "WATCH k", "SELECT 0") == "+OK|+OK|+OK")
        #expect(other.call("SELECT 1", "SET k 1") == "+OK|+OK")
        #expect(client.call("MULTI", "PING", "EXEC") == "+OK|+QUEUED|*-1")
        // Both keys were changed by one entry of the log, and yet they are not the same.
        other.ask("SELECT 0", "SET l 0", "SELECT 1", "SET l 1")
        harness.run()
        #expect(client.call("WATCH l") == "+OK")
        _ = other.call("SWAPDB 0 1")
        #expect(client.call("MULTI", "PING", "EXEC") == "+OK|+QUEUED|*-1")
    }

    @Test
    func `SELECT in a transaction holds for what follows, and longer only if that is carried out`()
    {
        #expect(
            client.call("MULTI", "SET k 0", "SELECT 1", "SET k 1", "SELECT 99", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|*4|+OK|+OK|+OK|-ERR DB index is out of range"
        )
        #expect(client.call("GET k", "SELECT 0", "GET k") == "$1|1|+OK|$1|0")
        #expect(client.call("MULTI", "SELECT 1", "DISCARD", "GET k") == "+OK|+QUEUED|+OK|$1|0")
        // In one piece: where GET looks depends on what becomes of EXEC.
        client.ask("WATCH k", "SET k 2", "MULTI", "SELECT 1", "EXEC", "GET k")
        harness.run()
        #expect(client.answer == "+OK|+OK|+OK|+QUEUED|*-1|$1|2")
        client.ask("MULTI", "SELECT 1", "EXEC", "GET k")
        harness.run()
        #expect(client.answer == "+OK|+QUEUED|*1|+OK|$1|1")
    }

    @Test func `SELECT holds after a repeat of EXEC whose reply was too long to be kept`() {
        #expect(client.call("SET k \(String(repeating: "v", count: 5000))") == "+OK")
        for reply in ["*3|", "-REPLYGONE"] {
            let client = harness.connect()
            let answer = client.call("MULTI", "GET k", "INCR n", "SELECT 1", "KV.IDEM t EXEC")
            #expect(answer.hasPrefix("+OK|+QUEUED|+QUEUED|+QUEUED|" + reply))
            #expect(client.call("EXISTS k", "SELECT 0", "EXISTS k", "GET n") == ":0|+OK|:1|$1|1")
        }
    }

    @Test func `a token belongs to a command in one database`() {
        #expect(client.call("KV.IDEM t INCR k", "SELECT 1") == ":1|+OK")
        #expect(client.call("KV.IDEM t INCR k").hasPrefix("-IDEMMISMATCH"))
    }

    @Test func `until all members know of them there is database 0`() {
        harness.machineVersion = 1
        #expect(client.call("SELECT 0") == "+OK")
        #expect(client.call("SELECT 1").hasPrefix("-ERR 'select 1' requires machine version 2"))
    }

    @Test func `captures and hashes know them`() throws {
        let kv = StoreBench()
        var hashes = [kv.store.stateHash]
        func run(_ line: String, in database: UInt8) throws {
            _ = kv.apply(try KVCommand(line.words, database: database))
            hashes.append(kv.store.stateHash)
        }
        kv.countsEntries = false
        try run("SET k v", in: 0)
        try run("MOVE k 3", in: 0)
        try run("MOVE k 4", in: 3)
        #expect(Set(hashes).count == hashes.count)
        try run("SET k v PX 700", in: 12)
        try run("SWAPDB 12 4", in: 0)
        try run("SET k w", in: 0)
        let other = try StoreBench(restoring: kv.captured)
        #expect(other.captured == kv.captured)
        #expect(other.store.stateHash == kv.store.stateHash)
        #expect(other.store.nextDeadline == kv.store.nextDeadline)
        #expect(other.store.answer(try KVCommand("GET k".words, database: 12)) == .text("v"))
        #expect(other.store.answer(try KVCommand("GET k".words, database: 3)) == .null)
    }
}
