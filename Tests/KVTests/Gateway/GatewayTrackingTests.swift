// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

/// The RESP3 message that invalidates keys, as ``GatewayHarness/Client/answer`` shows it.
private func invalidate(_ keys: String...) -> String {
    ">2|$10|invalidate|*\(keys.count)|" + keys.map { "$\($0.count)|\($0)" }.joined(separator: "|")
}

private let flush = ">2|$10|invalidate|_"

extension GatewayHarness {
    /// A RESP3 connection with tracking on.
    fileprivate func tracker(_ options: String = "") -> Client {
        let client = connect()
        #expect(client.call("HELLO 3", "CLIENT TRACKING ON \(options)").hasSuffix("|+OK"))
        return client
    }

    /// Applies writes of another member's client, and lets the gateway send what follows from them.
    fileprivate func write(_ lines: String...) throws {
        for line in lines { try commitElsewhere(line) }
        turn()
    }

    fileprivate func info(_ name: String) -> Int? {
        let line = connect().call("INFO").split(separator: "|").first { $0.hasPrefix(name + ":") }
        return line.flatMap { Int($0.dropFirst(name.count + 1)) }
    }

    /// Lets time pass in which a leader confirms every probe, or none.
    fileprivate func pass(milliseconds: Int, inContact: Bool) {
        for _ in 0..<milliseconds / 250 {
            advance(milliseconds: 250)
            turn()
            while !node.probes.isEmpty {
                let probe = node.probes.removeFirst()
                guard inContact else {
                    probe.fail(.unavailable)
                    break
                }
                _ = probe.answer(node.applier.machine, node.applier.index)
            }
            turn()
        }
    }
}

@Suite struct `Client tracking` {
    private let harness = GatewayHarness()

    @Test(arguments: [0, 3])
    func `invalidates a read key once, whichever member writes it`(ioThreads: Int) throws {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let (reader, other) = (harness.tracker(), harness.tracker())
        #expect(reader.call("MGET a b", "HGET h f") == "*2|_|_|_")
        try harness.write("MSET a 1 b 2 c 3", "SET a 2")
        #expect(reader.answer == invalidate("a") + "|" + invalidate("b"))
        #expect(other.call("HSET h f v") == ":1")
        #expect(reader.answer == invalidate("h"))
    }

    @Test func `invalidates an expired key`() {
        let reader = harness.tracker()
        _ = reader.call("SET k v PX 100")
        #expect(reader.call("GET k") == "$1|v")
        harness.tick(milliseconds: 100)
        #expect(reader.call() == invalidate("k"))
    }

    @Test(arguments: ["FLUSHALL", "FLUSHDB", "SWAPDB 0 1"])
    func `flushes when a database is replaced`(command: String) throws {
        try harness.write("SET k v")
        let readers = [harness.tracker(), harness.tracker("BCAST PREFIX x")]
        try harness.write(command)
        #expect(readers.map(\.answer) == [flush, flush])
    }

    @Test(arguments: ["CLIENT TRACKING OFF", "RESET"])
    func `ends with`(command: String) throws {
        let reader = harness.tracker()
        _ = reader.call("GET k", command)
        try harness.write("SET k v")
        #expect(reader.call("CLIENT GETREDIR") == ":-1")
        #expect(harness.info("tracking_clients") == 0)
    }

    @Test func `broadcasts the keys with a prefix, one message for each entry`() throws {
        let (some, all) = (harness.tracker("BCAST PREFIX a: PREFIX bb"), harness.tracker("BCAST"))
        try harness.write("MSET a:1 1 b 2 bb 3 a:1 4")
        #expect(some.answer == invalidate("a:1", "bb"))
        #expect(all.answer == invalidate("a:1", "b", "bb"))
        #expect(harness.info("tracking_total_prefixes") == 3)
    }

    @Test func `broadcasts only keys that the user may read, and flushes when the user changes`()
        throws
    {
        let (admin, reader) = (harness.connect(), harness.connect())
        #expect(admin.call("ACL SETUSER app on nopass +@all ~a*") == "+OK")
        _ = reader.call("HELLO 3 AUTH app x", "CLIENT TRACKING ON BCAST")
        try harness.write("MSET a 1 secret 2")
        #expect(reader.answer == invalidate("a"))
        _ = admin.call("ACL SETUSER app resetkeys")
        try harness.write("SET a 2")
        #expect(reader.answer == flush)
    }

    @Test(arguments: [("OPTIN", "YES", ["a", "c", "d"]), ("OPTOUT", "NO", ["b", "e"])])
    func `applies CLIENT CACHING to the next command or transaction`(
        mode: String, choice: String, tracked: [String]
    ) throws {
        let (reader, caching) = (harness.tracker(mode), "CLIENT CACHING \(choice)")
        _ = reader.call(caching, "GET a", "GET b", caching, "MULTI", "GET c", "GET d", "EXEC")
        _ = reader.call("GET e")
        try harness.write("MSET a 1 b 1 c 1 d 1 e 1")
        #expect(reader.answer == tracked.map { invalidate($0) }.joined(separator: "|"))
    }

    @Test func `tracks the keys that a script reads, declared or not`() throws {
        let reader = harness.tracker()
        let script = "redis.call('set','w',1) return redis.call('get','hidden')"
        #expect(reader.call("EVAL \"\(script)\" 1 unread") == "_")
        #expect(
            reader.call("MULTI", "EVAL \"return redis.call('get','t')\" 0", "EXEC")
                == "+OK|+QUEUED|*1|_")
        try harness.write("MSET unread 1 w 2 hidden 1 t 1")
        #expect(reader.answer == invalidate("hidden") + "|" + invalidate("t"))
    }

    @Test(arguments: ["", "BCAST"])
    func `omits with NOLOOP only the client's own changes`(mode: String) throws {
        let (reader, other) = (harness.tracker("NOLOOP \(mode)"), harness.connect())
        _ = reader.call("GET k")
        #expect(reader.call("SET k 1") == "+OK")
        try harness.write("DEL k")
        #expect(reader.answer == invalidate("k"))
        _ = reader.call("GET k")
        // The same command in the same entry: only that of the other client changes the key.
        other.ask("SETNX k 1")
        reader.ask("SETNX k 1")
        #expect(reader.call() == ":0|" + invalidate("k"))
    }

    @Test(arguments: [0, 3])
    func `redirects to a RESP2 subscriber, and reports when that has gone`(ioThreads: Int) throws {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let listener = harness.connect()
        _ = listener.call("SUBSCRIBE __redis__:invalidate")
        let reader = harness.tracker("REDIRECT 1")
        #expect(reader.call("CLIENT GETREDIR", "MGET a b") == ":1|*2|_|_")
        try harness.write("SET a 1")
        #expect(listener.answer == "*3|$7|message|$20|__redis__:invalidate|*1|$1|a")
        listener.hangUp()
        harness.turn()
        try harness.write("SET b 1")
        #expect(reader.answer == ">2|$21|tracking-redir-broken|:1")
        #expect(reader.call("CLIENT TRACKINGINFO").contains("~2|$2|on|$15|broken_redirect|"))
        #expect(reader.call("CLIENT INFO").contains(" flags=tR "))
    }

    @Test func `sends nothing to a RESP2 connection without a redirect`() throws {
        let reader = harness.connect()
        #expect(reader.call("CLIENT TRACKING ON", "GET k") == "+OK|$-1")
        try harness.write("SET k v")
        #expect(reader.call("PING") == "+PONG")
    }

    @Test func `describes its options, and adds prefixes to earlier ones`() {
        let reader = harness.tracker("BCAST PREFIX b")
        #expect(
            reader.call("CLIENT TRACKING ON BCAST PREFIX a NOLOOP", "CLIENT TRACKINGINFO")
                == "+OK|%3|$5|flags|~3|$2|on|$5|bcast|$6|noloop|$8|redirect|:0|$8|prefixes|*2|$1|a|$1|b"
        )
        #expect(
            reader.call("CLIENT TRACKING ON BCAST PREFIX ab")
                .hasPrefix("-ERR Prefix 'ab' overlaps with an existing prefix 'a'."))
        #expect(reader.call("CLIENT TRACKING ON").hasPrefix("-ERR You can't switch BCAST mode"))
    }

    @Test(arguments: [
        ("TRACKING maybe", "ERR syntax error"), ("TRACKING ON REDIRECT", "ERR syntax error"),
        ("TRACKING ON REDIRECT 9", "ERR The client ID you want redirect to does not exist"),
        ("TRACKING ON PREFIX a", "ERR PREFIX option requires BCAST"),
        ("TRACKING ON BCAST OPTIN", "ERR OPTIN and OPTOUT are not compatible"),
        ("TRACKING ON OPTIN OPTOUT", "ERR You can't specify both"),
        ("TRACKING ON BCAST PREFIX a PREFIX ab", "ERR Prefix 'a' overlaps with another provided"),
        ("TRACKING ON BCAST" + (100...356).map { " PREFIX \($0)" }.joined(), "TOOLARGE"),
        ("CACHING YES", "ERR CLIENT CACHING can be called only"),
    ])
    func `stays off after invalid options`(command: String, error: String) {
        let answer = harness.connect().call("CLIENT " + command, "CLIENT GETREDIR")
        #expect(answer.hasPrefix("-" + error) && answer.hasSuffix("|:-1"))
    }
}

@Suite struct `An invalidation` {
    private let harness = GatewayHarness()

    @Test(arguments: [0, 3], ["", "BCAST"])
    func `follows the reply to a waiting read of its key, but precedes that of another key`(
        ioThreads: Int, mode: String
    ) throws {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let reader = harness.tracker(mode)
        _ = reader.call("GET cached")
        reader.ask("GET k")
        harness.turn()
        try harness.write("MSET k 1 cached 1")
        #expect(reader.answer == invalidate("cached"))
        #expect(reader.call() == "$1|1|" + invalidate("k"))
    }

    @Test(arguments: ["", "BCAST"])
    func `follows a read through the log whose entry also changes the key`(mode: String) {
        let (reader, writer) = (harness.tracker(mode + " NOLOOP"), harness.connect())
        reader.ask("SET other 1", "GET k")
        writer.ask("SET k new")
        #expect(reader.call() == "+OK|_|" + invalidate("k"))
    }

    @Test(arguments: ["", "BCAST"])
    func `follows a script whose entry also changes the key`(mode: String) {
        let (reader, writer) = (harness.tracker(mode), harness.connect())
        reader.ask("EVAL \"return redis.call('get','k')\" 0")
        writer.ask("SET k new")
        #expect(reader.call() == "_|" + invalidate("k"))
    }

    @Test func `follows a transaction that reads and then writes the key`() {
        #expect(
            harness.tracker().call("MULTI", "GET k", "SET k 1", "EXEC")
                == "+OK|+QUEUED|+QUEUED|*2|_|+OK|" + invalidate("k"))
    }

    @Test func `follows a read that is held because the client does not read`() throws {
        let harness = GatewayHarness { $0.maximumOutputBytes = 100 }
        let value = String(repeating: "v", count: 200)
        try harness.write("SET long \(value)", "SET k old")
        let reader = harness.tracker()
        reader.take(0)
        _ = reader.call("GET long", "GET k")
        try harness.write("SET k new")
        reader.takeAll(3)
        #expect(reader.answer == "$200|\(value)|$3|new|" + invalidate("k"))
    }

    @Test(arguments: [0, 3])
    func `is redirected only after the reply has been written`(ioThreads: Int) throws {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let listener = harness.connect()
        _ = listener.call("HELLO 3")
        let reader = harness.tracker("REDIRECT 1")
        reader.ask("GET k")
        harness.turn()
        try harness.write("SET k 1")
        #expect(listener.answer == "")
        #expect(reader.call() == "$1|1")
        #expect(listener.answer == invalidate("k"))
    }

    @Test(arguments: [0, 3])
    func `that waits long for a script's reply is preceded by a flush`(ioThreads: Int) throws {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let reader = harness.tracker()
        _ = reader.call("GET cached")
        reader.ask("EVAL \"return 1\" 0")
        harness.turn()
        try harness.write("SET cached 1")
        harness.pass(milliseconds: 250, inContact: true)
        #expect(reader.answer == "")
        harness.pass(milliseconds: 250, inContact: true)
        #expect(reader.answer == flush)
        #expect(reader.call() == ":1|" + invalidate("cached"))
    }

    @Test func `that fills the output buffer does not block the script that it waits for`() throws {
        let harness = GatewayHarness { $0.maximumOutputBytes = 100 }
        let (reader, key) = (harness.tracker(), String(repeating: "k", count: 100))
        reader.ask("GET \(key)", "EVAL \"return 1\" 0")
        harness.turn()
        try harness.write("SET \(key) 1")
        #expect(reader.call() == "$1|1|:1|" + invalidate(key))
    }

    @Test func `does not wait for a blocking command`() throws {
        let reader = harness.tracker()
        #expect(reader.call("GET k", "BLPOP queue 0") == "_")
        try harness.write("SET k 1")
        #expect(reader.answer == invalidate("k"))
    }

    @Test func `of everything follows a snapshot, also behind a waiting read`() {
        let reader = harness.tracker()
        reader.ask("GET k")
        harness.turn()
        harness.backEnd.applied(harness.node.applier.machine, at: LogIndex(100))
        #expect(reader.call() == "\(flush)|_|\(flush)")
    }

    @Test(arguments: [0, 3])
    func `of everything follows two seconds without contact, and one follows each later read`(
        ioThreads: Int
    ) {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let reader = harness.tracker()
        _ = reader.call("READONLY", "GET k")
        harness.pass(milliseconds: 5000, inContact: true)
        harness.pass(milliseconds: 1500, inContact: false)
        #expect(reader.answer == "")
        harness.pass(milliseconds: 500, inContact: false)
        #expect(reader.answer == flush)
        #expect(reader.call("GET k") == "_|" + invalidate("k"))
        harness.pass(milliseconds: 500, inContact: true)
        #expect(reader.call("GET k") == "_")
    }

    @Test func `is sent for the least recently read keys when the table is full`() throws {
        // The table has room for five of these keys.
        let harness = GatewayHarness { $0.clientMemory = 8 * 900 }
        let reader = harness.tracker()
        let before = harness.heldBytes
        _ = reader.call("MGET a b c d e")
        #expect(harness.heldBytes - before >= 5 * 160)
        #expect(reader.call("MGET a f") == invalidate("b") + "|*2|_|_")
        #expect(harness.info("tracking_total_keys") == 5)
        reader.hangUp()
        #expect(harness.info("mem_tracking_table") == 0)
    }

    @Test func `of everything follows a read of too many keys to track`() {
        let key = String(repeating: "k", count: 60_000)
        let reader = harness.tracker()
        _ = reader.call("MULTI")
        for _ in 0..<20 { reader.ask("EXISTS \(key)") }
        #expect(reader.call("EXEC").hasSuffix("|:0|" + flush))
    }

    @Test func `that a client leaves unread counts toward its limit, and then closes it`() throws {
        let harness = GatewayHarness { ($0.assuredBytes, $0.maximumPushedBytes) = (100, 1000) }
        let (stuck, healthy) = (harness.tracker("BCAST"), harness.tracker("BCAST"))
        stuck.take(0)
        for number in 0..<100 { try harness.write("SET key\(number) v") }
        #expect(stuck.isClosed && !healthy.isClosed)
    }
}
