// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `SAVE and WAIT` {
    private let harness = GatewayHarness()
    private let voters = (1...3).compactMap { MemberID($0) }

    @Test func `SAVE replies when a snapshot covers the writes, and LASTSAVE then advances`() {
        let client = harness.connect()
        #expect(client.call("SET a 1", "LASTSAVE", "SAVE") == "+OK|:1000")
        #expect(harness.node.snapshotCount == 1)
        harness.advance(milliseconds: 5000)
        harness.changeStatus { $0.snapshotIndex = $0.appliedIndex }
        #expect(client.call("LASTSAVE") == "+OK|:1005")
    }

    @Test func `SAVE by many clients at once shares one snapshot`() {
        let clients = (0..<10).map { _ in harness.connect() }
        _ = clients[0].call("SET a 1")
        for client in clients { client.ask("SAVE") }
        harness.run()
        #expect(harness.node.snapshotCount == 1)
        harness.changeStatus { $0.snapshotIndex = $0.appliedIndex }
        for client in clients { #expect(client.call() == "+OK") }
    }

    @Test func `SAVE fails if the snapshots do`() {
        let client = harness.connect()
        _ = client.call("SET a 1", "SAVE")
        harness.pass(seconds: 6)
        #expect(client.answer.hasPrefix("-ERR the snapshot failed 5 times"))
        #expect(client.call("INFO persistence").contains("rdb_last_bgsave_status:err"))
    }

    @Test func `WAIT on a follower counts the majority, and asks the leader for more`() throws {
        harness.changeStatus { [voters] in
            ($0.role, $0.voters, $0.leader) = (.follower, voters, voters[1])
        }
        let client = harness.connect()
        #expect(client.call("SET a 1", "WAIT 1 0") == "+OK|:1")
        let index = harness.node.applier.index
        #expect(client.call("WAIT 2 0") == "")
        #expect(harness.node.applier.index > index)
        try harness.commitElsewhere("KV.DURABLE 1 \(index) 2 \(index) 3 \(index.previous)")
        #expect(client.call() == "")
        try harness.commitElsewhere("KV.DURABLE 1 \(index) 2 \(index) 3 \(index)")
        #expect(client.call() == ":2")
    }

    @Test func `WAITAOF counts this member only once its own disk has the write`() {
        let client = harness.connect()
        #expect(client.call("SET a 1", "WAITAOF 1 0 500") == "+OK")
        harness.pass(seconds: 1)
        #expect(client.answer == "*2|:0|:0")
        harness.changeStatus { $0.durableIndex = $0.appliedIndex }
        #expect(client.call("WAITAOF 1 0 0") == "*2|:1|:0")
    }

    @Test func `WAIT does not block in a transaction, or for a client that has gone`() {
        let client = harness.connect()
        #expect(client.call("MULTI", "WAIT 5 0", "EXEC") == "+OK|+QUEUED|*1|:0")
        #expect(client.call("WAIT 5 0") == "")
        client.endInput()
        harness.pass(seconds: 2)
        #expect(client.isClosed)
    }
}

@Suite struct `Settings and help for operators` {
    private let harness = GatewayHarness()

    @Test func `CONFIG SET applies all pairs or none`() {
        let client = harness.connect()
        #expect(client.call("CONFIG SET slowlog-max-len 5 appendonly yes timeout 70") == "+OK")
        for pair in ["appendonly no", "timeout x", "slowlog-max-len 7", "nosuch 1", "timeout"] {
            #expect(client.call("CONFIG SET slowlog-max-len 6 \(pair)").hasPrefix("-ERR "))
        }
        #expect(client.call("CONFIG GET slowlog-max-len") == "*2|$15|slowlog-max-len|$1|5")
    }

    @Test func `timeout closes idle clients, but no subscriber and no blocked client`() {
        let (idle, subscriber, blocked) = (harness.connect(), harness.connect(), harness.connect())
        _ = (subscriber.call("SUBSCRIBE c"), blocked.call("BLPOP q 0"))
        _ = idle.call("CONFIG SET timeout 2")
        harness.pass(seconds: 2)
        #expect(!idle.isClosed)
        harness.pass(seconds: 1)
        #expect(idle.isClosed && !subscriber.isClosed && !blocked.isClosed)
    }

    @Test func `requirepass changes the default user, for a client that may do so`() {
        let (admin, other) = (harness.connect(), harness.connect())
        _ = admin.call("ACL SETUSER app on nopass +config")
        #expect(other.call("AUTH app x", "CONFIG SET requirepass p").hasPrefix("+OK|-NOPERM "))
        #expect(admin.call("CONFIG SET requirepass p") == "+OK")
        #expect(harness.connect().call("PING", "AUTH p").hasSuffix("required.|+OK"))
        #expect(admin.call(#"CONFIG SET requirepass """#) == "+OK")
        #expect(harness.connect().call("PING") == "+PONG")
    }

    @Test func `ACL LOG has a denied subcommand only if it exists`() {
        let (admin, other) = (harness.connect(), harness.connect())
        _ = admin.call("ACL SETUSER app on nopass")
        _ = other.call("AUTH app x", "CLIENT NOSUCH", "CLIENT ID")
        #expect(admin.call("ACL LOG").hasPrefix("*1|"))
    }

    @Test func `the slow log does not decode bytes that belong to other requests`() throws {
        let get = try #require(CommandID(named: Array("get".utf8)))
        let words = CommandMeter.words(of: get, ArraySlice("the middle of a value".utf8), .read)
        #expect(words == ["GET", "... (arguments not kept)"].map { Array($0.utf8) })
    }

    @Test func `every container command has HELP`() {
        let client = harness.connect()
        for spec in CommandSpec.all where spec.hasSubcommands {
            let name = spec.name.description.uppercased()
            #expect(client.call("\(name) HELP").contains("|+\(name) <subcommand> "))
        }
        #expect(client.call("SLOWLOG HELP").contains("|+GET [count]|+LEN|+RESET|"))
    }

    @Test func `INFO and MEMORY STATS work in a transaction`() {
        let reply = harness.connect().call(
            "MULTI", "SET a 1", "INFO cluster", "MEMORY STATS", "EXEC")
        #expect(reply.contains("|*3|+OK|$30|# Cluster|cluster_enabled:0||*68|$14|peak.allocated|"))
    }

    @Test func `the announced version follows the machine version`() {
        harness.machineVersion = 10
        #expect(harness.connect().call("INFO server").contains("|redis_version:7.0.15|"))
    }

    @Test(arguments: ["lastsave", "replconf", "sync", "psync"])
    func `scripts do not know the new commands under an earlier machine version`(name: String) {
        // The log of the harness has no entry that raises the version.
        #expect(
            harness.connect().call(#"EVAL "return redis.call('\#(name)')" 0"#)
                .hasPrefix("-ERR Unknown Redis command"))
    }
}
