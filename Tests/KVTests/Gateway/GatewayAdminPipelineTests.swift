// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Pipelined administrative commands` {
    private let harness: GatewayHarness
    private let client: GatewayHarness.Client

    private static let library: String =
        "\"#!lua name=lib\\nredis.register_function('f', function() return 1 end)\""

    init() {
        harness = GatewayHarness(ioThreads: 1)
        client = harness.connect()
        harness.turn()
    }

    /// The number of batches that the back end has sent to the front end.
    private var batchCount: UInt64 { harness.backEnd.clients.outboxes[0].sequence.current }

    private func send(_ lines: [String]) { client.send(lines.map { $0 + "\r\n" }.joined()) }

    /// Runs a pipeline, and returns its replies and the numbers of reply batches and read rounds that it took.
    private func run(_ lines: [String]) -> (answer: String, batches: UInt64, reads: UInt64) {
        let (batches, reads): (UInt64, UInt64) = (batchCount, harness.statistics.readRounds)
        send(lines)
        harness.run()
        return (client.answer, batchCount - batches, harness.statistics.readRounds - reads)
    }

    @Test func `carry their details in three words`() {
        #expect(MemoryLayout<RequestDetails?>.size <= 24)
    }

    @Test(arguments: [
        "LASTSAVE", "ROLE", "SLOWLOG LEN", "SLOWLOG RESET", "COMMANDLOG GET 1 SLOW",
        "LATENCY LATEST", "LATENCY RESET", "MEMORY DOCTOR", "MEMORY PURGE", "CONFIG GET maxmemory",
        "CONFIG SET slowlog-max-len 5", "CLIENT PAUSE 0", "CLIENT UNPAUSE", "CLIENT UNBLOCK 99",
        "CLIENT TRACKING ON", "CLUSTER MYID", "PUBSUB NUMPAT", "PUBSUB NUMSUB a",
        "PUBSUB CHANNELS", "ACL LOG", "ACL USERS", "ACL LIST", "WAIT 0 0", "WAITAOF 0 0 0",
        "OBJECT IDLETIME k", "FUNCTION LIST", "FUNCTION STATS", "SCRIPT EXISTS a", "WATCH k",
    ])
    func `take no more batches or reads than one of them`(line: String) {
        _ = run([line])
        let one = run([line])
        let many = run(Array(repeating: line, count: 20))
        #expect(!one.answer.hasPrefix("-"))
        #expect(many.answer == Array(repeating: one.answer, count: 20).joined(separator: "|"))
        #expect(many.batches == one.batches && many.reads == one.reads)
    }

    @Test func `share a read among at most eight INFO in a row`() {
        let one = run(["INFO cluster"])
        let many = run(Array(repeating: "INFO cluster", count: 17))
        #expect(many.answer == Array(repeating: one.answer, count: 17).joined(separator: "|"))
        #expect(many.reads == 3 * one.reads)
    }

    @Test func `share a batch when they differ, and take effect in order`() {
        let result = run([
            "CONFIG SET slowlog-max-len 5", "CONFIG GET slowlog-max-len", "PING",
            "CONFIG SET slowlog-max-len 6", "SLOWLOG LEN", "CONFIG GET slowlog-max-len",
        ])
        let shown: String = "*2|$15|slowlog-max-len|$1"
        #expect(result.answer == "+OK|\(shown)|5|+PONG|+OK|:0|\(shown)|6")
        #expect(result.batches == 1)
    }

    @Test func `share one search for the leader, but not with a later batch`() {
        send(Array(repeating: "CLUSTER SLOTS", count: 3))
        harness.turn()
        send(["CLUSTER SLOTS"])
        harness.turn()
        #expect(harness.probes.count == 1)
        harness.findLeader(nil)
        harness.turn()
        #expect(client.answer == "*0|*0|*0" && harness.probes.count == 1)
    }

    @Test func `share one survey of the clients`() {
        let one = run(["CLIENT LIST"])
        #expect(run(Array(repeating: "CLIENT LIST", count: 20)).batches == one.batches)
    }

    @Test func `see the connection's earlier writes, and none of its later ones`() {
        let result = run(["ACL USERS", "ACL SETUSER z", "ACL USERS", "ACL DELUSER z", "ACL USERS"])
        #expect(result.answer == "*1|$7|default|+OK|*2|$7|default|$1|z|:1|*1|$7|default")
        #expect(
            run(["OBJECT IDLETIME k", "SET k v", "OBJECT IDLETIME k", "DEL k"]).answer
                == "$-1|+OK|:0|:1")
    }

    @Test func `keep a later write out of the log until they are answered`() {
        send(["ACL USERS", "SET k v"])
        harness.turn()
        #expect(harness.writes.isEmpty)
        harness.confirm()
        harness.turn()
        #expect(harness.writes.count == 1)
    }

    @Test(arguments: ["latency-monitor-threshold 0", "slowlog-log-slower-than -1"])
    func `change no setting for an earlier command`(setting: String) {
        send([
            "CONFIG SET latency-monitor-threshold 1", "EVAL 'return 1' 0", "CONFIG SET \(setting)",
        ])
        harness.turn()
        harness.advance(milliseconds: 50)
        harness.run()
        #expect(client.answer == "+OK|:1|+OK")
        #expect(client.call("LATENCY HISTORY command").hasSuffix(":50"))
        #expect(client.call("SLOWLOG GET").contains("EVAL"))
    }

    @Test func `each enter the slow log with their own arguments`() {
        _ = client.call("CONFIG SET slowlog-log-slower-than 0")
        let log: String = run(["PUBSUB NUMSUB first", "PUBSUB NUMSUB second", "SLOWLOG GET 2"])
            .answer
        #expect(log.contains("NUMSUB|$5|first") && log.contains("NUMSUB|$6|second"))
    }

    @Test func `wait in the back end while their client does not read`() {
        let name: String = String(repeating: "c", count: 20_000)
        _ = harness.connect().call("SUBSCRIBE \(name)")
        client.take(0)
        send(Array(repeating: "PUBSUB CHANNELS", count: 50))
        harness.run()
        #expect(harness.heldBytes < 300_000)
        client.takeAll(2)
        #expect(client.receivedBytes.count == 50 * "*1\r\n$20000\r\n\(name)\r\n".utf8.count)
    }

    @Test func `list the channels that have subscribers now`() {
        let other: GatewayHarness.Client = harness.connect()
        for (line, channels) in [
            ("SUBSCRIBE b", "*1|$1|b"), ("SUBSCRIBE a", "*2|$1|a|$1|b"),
            ("UNSUBSCRIBE b", "*1|$1|a"),
        ] {
            _ = other.call(line)
            #expect(client.call("PUBSUB CHANNELS") == channels)
        }
    }

    @Test(arguments: [
        "FUNCTION LIST WITHCODE", "FUNCTION STATS", "FUNCTION LIST bad",
        "SCRIPT EXISTS x E0E1F9FABFC9D4800C877A703B823AC0578FF8DB", "SCRIPT EXISTS",
    ])
    func `read functions and scripts outside the log, with the same reply`(line: String) {
        #expect(client.call("FUNCTION LOAD \(Self.library)") == "$3|lib")
        _ = client.call("SCRIPT LOAD 'return 1'")
        let index: LogIndex = harness.node.applier.index
        let read: String = client.call(line)
        #expect(harness.node.applier.index == index)
        // Behind a write, the command follows it through the log.
        #expect(run(["SET k v", line]).answer == "+OK|" + read)
    }

    @Test func `dump functions outside the log`() {
        _ = client.call("FUNCTION LOAD \(Self.library)")
        let index: LogIndex = harness.node.applier.index
        #expect(client.call("FUNCTION DUMP").contains("name=lib"))
        #expect(harness.node.applier.index == index)
    }

    @Test(arguments: [("+get", "*0"), ("-cluster", "-")])
    func `are checked again when the permissions change while they wait`(
        rule: String, reply: String
    ) {
        let admin: GatewayHarness.Client = harness.connect()
        _ = admin.call("ACL SETUSER app on nopass +cluster")
        #expect(client.call("AUTH app x", "CLUSTER SLOTS") == "+OK")
        _ = admin.call("ACL SETUSER app \(rule)")
        harness.findLeader(nil)
        harness.turn()
        #expect(client.answer.hasPrefix(reply))
    }

    @Test(arguments: ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"])
    func `change subscriptions with one report`(verb: String) {
        let prefix: Substring = verb.dropLast("SUBSCRIBE".count)
        let publish: String = (prefix == "S" ? "SPUBLISH" : "PUBLISH") + " c9 hello"
        let publisher: GatewayHarness.Client = harness.connect()
        for (word, receivers) in [(verb, ":1"), (prefix + "UNSUBSCRIBE", ":0")] {
            send((0..<10).map { "\(word) c\($0)" })
            harness.turn()
            _ = harness.confirmAll()
            #expect(client.answer.isEmpty && harness.writes.count == 1)
            harness.commit()
            harness.turn()
            let counts: [Int] = client.answer.split(separator: "|").compactMap {
                $0.first == ":" ? Int($0.dropFirst()) : nil
            }
            #expect(counts == (word == verb ? Array(1...10) : Array((0...9).reversed())))
            #expect(publisher.call(publish) == receivers)
            #expect(client.answer.hasSuffix("hello") == (word == verb))
        }
    }

    @Test(arguments: ["ROLE", "CLIENT LIST"])
    func `keep the writes behind them when the client hangs up`(line: String) {
        send(["SET a 1", line, "SET b 2", line, "SET c 3"])
        client.hangUp()
        harness.run()
        #expect(harness.connect().call("MGET a b c") == "*3|$1|1|$1|2|$1|3")
    }

    @Test func `apply a change of users before the next command`() {
        let creation: [String] = ["ACL SETUSER u on >p ~a +@all", "AUTH u p", "ACL WHOAMI"]
        #expect(run(creation).answer == "+OK|+OK|$1|u")
        #expect(run(["ACL SETUSER u ~b", "SET b 1"]).answer == "+OK|+OK")
        #expect(run(["ACL SETUSER u resetkeys", "SET b 2"]).answer.hasPrefix("+OK|-NOPERM"))
        let rotation: [String] = ["ACL SETUSER u resetpass >q", "AUTH u p"]
        #expect(run(rotation).answer.hasPrefix("+OK|-WRONGPASS"))
    }

    @Test func `let no other command join a change of subscriptions`() {
        _ = client.call("HELLO 3")
        let answer: String = run(["SUBSCRIBE a", "SUBSCRIBE b", "UNSUBSCRIBE a", "PUBLISH b x"])
            .answer
        #expect(answer.hasSuffix("unsubscribe|$1|a|:1|:1|>3|$7|message|$1|b|$1|x"))
    }

    @Test(arguments: [("WATCH b", "*-1"), ("UNWATCH", "*1|$1|1")])
    func `guard a transaction with every key that is still watched`(line: String, outcome: String) {
        #expect(run(["WATCH a", line, "WATCH c"]).answer == "+OK|+OK|+OK")
        _ = harness.connect().call("SET a 1")
        #expect(run(["MULTI", "GET a", "EXEC"]).answer == "+OK|+QUEUED|" + outcome)
    }
}
