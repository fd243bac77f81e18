// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Scripts at the gateway` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    private func eval(_ text: String, _ rest: String = "0") -> String { "EVAL \"\(text)\" \(rest)" }

    @Test func `a script is one write, which others find done`() {
        client.ask(eval("return redis.call('SET', KEYS[1], ARGV[1])", "1 k v"), "GET k")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [2])
        harness.run()
        #expect(client.answer == "+OK|$1|v")
        #expect(harness.connect().call("GET k") == "$1|v")
    }

    @Test func `it may be part of a transaction, and is recognised when it is sent again`() {
        let count = eval("return redis.call('INCR', 'n')")
        #expect(client.call("MULTI", count, "GET n", "EXEC") == "+OK|+QUEUED|+QUEUED|*2|:1|$1|1")
        #expect(client.call("KV.IDEM t \(count)", "KV.IDEM t \(count)", "GET n") == ":2|:2|$1|2")
    }

    @Test func `clients of RESP3 get its kinds of replies, others what stands for them`() {
        let kinds = eval(
            "return {{double = 1.5}, {big_number = '123'}, {map = {a = 1}},"
                + " {verbatim_string = {format = 'txt', string = 'x'}}}")
        #expect(client.call(kinds) == "*4|$3|1.5|$3|123|*2|$1|a|:1|$1|x")
        _ = client.call("HELLO 3")
        #expect(client.call(kinds) == "*4|,1.5|(123|%1|$1|a|:1|=5|txt:x")
        #expect(client.call(eval("redis.setresp(3) return true")) == "#t")
    }

    @Test func `messages of scripts reach subscribers`() {
        let other = harness.connect()
        _ = other.call("SUBSCRIBE c")
        #expect(client.call(eval("return redis.call('PUBLISH', 'c', 'hello')")) == ":0")
        #expect(other.answer == "*3|$7|message|$1|c|$5|hello")
    }

    @Test func `until all members know scripts, they do not get into the log`() {
        harness.machineVersion = 3
        client.ask(eval("return 1"))
        harness.turn()
        #expect(harness.writes.isEmpty)
        #expect(client.answer.hasPrefix("-ERR 'eval' requires machine version 4"))
    }

    @Test
    func
        `of scripts that may take long few are in the log at a time, the others wait with their clients`()
    {
        let count = eval("return redis.call('INCR', 'n')")
        let clients = (0..<20).map { _ in harness.connect() }
        _ = clients[0].call("MULTI", count)
        clients[0].ask("EXEC")
        for client in clients.dropFirst() { client.ask(count) }
        client.ask("SET k v")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [2])
        // Who has gone has changed his mind; who only has nothing more to ask has not.
        clients[18].endInput()
        clients[19].hangUp()
        harness.run()
        #expect(clients[18].answer == ":19")
        #expect(client.call("GET n") == "+OK|$2|19")
    }

    @Test func `of short ones a hundred are, once some were seen`() {
        for _ in 0..<1000 { _ = client.call(eval("return 1")) }
        for _ in 0..<150 { harness.connect().ask(eval("return 1")) }
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [100])
        harness.run()
    }

    @Test func `without room for data a script runs, and may do all but add some`() {
        let harness = GatewayHarness { $0.dataset.maximumBytes = 100 }
        let client = harness.connect()
        #expect(client.call("SET k 1") == "+OK")
        let refusal = "-OOM command not allowed when used memory > 'maxmemory'"
        #expect(client.call(eval("return redis.call('SET', 'b', 1)")).hasPrefix(refusal))
        #expect(client.call(eval("return redis.call('GET', 'k')")) == "$1|1")
        let removal = eval("return redis.call('DEL', 'k')")
        let addition = eval("return redis.call('SET', 'b', 1)")
        #expect(client.call("KV.IDEM s \(addition)").hasPrefix(refusal))
        #expect(client.call("MULTI", addition, "EXEC").contains("|*1|" + refusal))
        #expect(client.call("MULTI", removal, "SET b 1", "EXEC").contains("-EXECABORT"))
        #expect(client.call("KV.IDEM t \(removal)") == ":1")
        #expect(client.call(removal, "EXISTS k") == ":0|:0")
    }
}
