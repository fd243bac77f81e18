// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import SwiftRaftPlatform
import Testing

@testable import KVClient

private func command(_ line: String) -> Command {
    line.split(separator: " ").map { Array($0.utf8) }
}

/// A reply to `CLUSTER SLOTS`. The key `b` is in the lower half of the slots, and `a` in the upper.
private func slots(lower: String, upper: String) -> String {
    "*2\r\n*3\r\n:0\r\n:8191\r\n*2\r\n+\(lower)\r\n:1\r\n"
        + "*3\r\n:8192\r\n:16383\r\n*2\r\n+\(upper)\r\n:1"
}

extension ClientScene {
    /// A client whose lane 0 goes to `m0`, and that knows `low:1` and `high:1` as the leaders.
    fileprivate static func sharded() -> ClientScene {
        var scene = ClientScene(endpoints: 1, .none, findsMembers: true, requestsForwarding: true)
        scene.submit("PING")
        #expect(scene.sentNext() == ["KV.FORWARD", "KV.MEMBER LIST", "PING"])
        scene.reply(":1", "*0", "+PONG")
        scene.submit("PING")
        #expect(scene.sent() == ["CLUSTER SLOTS", "PING"])
        scene.reply(slots(lower: "low", upper: "high"), "+PONG")
        return scene
    }

    /// Sends request 100 under session 7 to an unsharded cluster, and loses the connection.
    fileprivate static func inDoubt(_ request: ClientRequest) -> ClientScene {
        var scene = ClientScene(requestsForwarding: true) { $0.timeout = .seconds(3600) }
        scene.core.submit(100, request, timeout: nil, at: 0)
        scene.advance(milliseconds: 0)
        #expect(scene.sentNext() == ["KV.FORWARD", "KV.SESSION NEW TTL 60"])
        scene.reply(":0", ":7")
        #expect(scene.sent().last?.hasPrefix("KV.ONCE 7 1 ") == true)
        scene.lose()
        return scene
    }

    fileprivate var isUnknown: Bool {
        if case .failure(.outcomeUnknown) = results[100] { true } else { false }
    }
}

@Suite struct ClientRoutingTests {
    @Test(arguments: [
        ":0", "-ERR unknown command 'KV.FORWARD'", "-NOAUTH Authentication required.",
    ])
    func `an unsharded server costs no round trip, and is not asked for slots`(reply: String) {
        var scene = ClientScene(endpoints: 1, .none, findsMembers: true, requestsForwarding: true)
        let call = scene.submit("GET", "a")
        #expect(scene.sentNext() == ["KV.FORWARD", "KV.MEMBER LIST", "GET a"])
        scene.reply(reply, "*0", "+v")
        #expect(scene.results[call] == .success(.simpleString("v")))
        scene.submit("GET", "a")
        #expect(scene.sent() == ["GET a"])
    }

    @Test func `the error with which a server rejects a connection reaches the caller`() {
        var scene = ClientScene(.none, requestsForwarding: true)
        let call = scene.submit("SET", "a", "1")
        #expect(scene.sentNext() == ["KV.FORWARD", "SET a 1"])
        scene.reply("-ERR this port requires TLS")
        #expect(scene.results[call] == .failure(.server(message: "ERR this port requires TLS")))
    }

    @Test func `a call goes to the leader of its slot, and to any node until that is connected`() {
        var scene = ClientScene.sharded()
        scene.submit("GET", "a")
        #expect(scene.sent() == ["GET a"])
        #expect(scene.log.last == "connect 1 to 2" && scene.core.endpoints[2] == "high:1")
        scene.connect(1)
        scene.submit("GET", "b")
        scene.connect(2)
        for key in ["a", "b", "{a}b"] { scene.submit("GET", key) }
        #expect(scene.sent(on: 1) == ["KV.FORWARD", "GET a", "GET {a}b"])
        #expect(scene.sent(on: 2) == ["KV.FORWARD", "GET b"])
    }

    @Test func `calls follow a slot that has moved, and leave a leader that has died`() {
        var scene = ClientScene.sharded()
        scene.submit("GET", "a")
        scene.connect(1)
        #expect(scene.sent() == ["GET a"] && scene.sent(on: 1) == ["KV.FORWARD"])
        scene.reply("+v")
        scene.reply(":1", on: 1)
        scene.advance(milliseconds: 1000)
        scene.submit("PING")
        #expect(scene.sent() == ["CLUSTER SLOTS"] && scene.sent(on: 1) == ["PING"])
        scene.reply(slots(lower: "high", upper: "low"))
        scene.submit("GET", "b")
        #expect(scene.sent(on: 1) == ["GET b"])
        scene.lose(1)
        #expect(scene.sent() == ["PING", "GET b"])
    }

    @Test func `a group that is down does not delay the calls for other groups`() {
        var scene = ClientScene(endpoints: 1, .none, requestsForwarding: true)
        scene.submit("GET", "a")
        #expect(scene.sentNext() == ["KV.FORWARD", "GET a"])
        scene.reply(":1", "-CLUSTERDOWN no replica of group 2 is reachable; not executed")
        scene.submit("GET", "b")
        #expect(scene.sent() == ["GET b"])
    }

    @Test func `TRYAGAIN is retried until the timeout, however few rounds are allowed`() {
        var scene = ClientScene(endpoints: 1, .none) { $0.retries.rounds = 1 }
        let call = scene.submit("INCR", "a", timeout: .seconds(1))
        for _ in 0..<3 {
            #expect(scene.sentNext() == ["INCR a"])
            scene.reply("-TRYAGAIN moving")
        }
        scene.advance(milliseconds: 1000)
        #expect(
            scene.results[call]
                == .failure(.notExecuted(endpoint: "m0", message: "TRYAGAIN moving")))
    }

    @Test(arguments: [false, true])
    func `a write in doubt that the newly sharded cluster refuses gets its true outcome`(
        wasExecuted: Bool
    ) {
        var scene = ClientScene.inDoubt(ClientRequest(command("MSET a 1 b 2")))
        #expect(scene.sentNext() == ["KV.FORWARD", "KV.ONCE 7 1 MSET a 1 b 2"])
        scene.reply(":1", "-CROSSSLOT no")
        #expect(scene.sent() == ["KV.ONCE 7 1 GETDEL kv:probe:t"])
        scene.reply(wasExecuted ? "+OK" : "$-1")
        let gone = ClientError.replyGone(
            endpoint: "m1", message: "MSET was applied just before the cluster became sharded")
        #expect(
            scene.results[100] == .failure(wasExecuted ? gone : .server(message: "CROSSSLOT no")))
    }

    @Test func `a transaction in doubt that no attempt has executed is reported as refused`() {
        var scene = ClientScene.inDoubt(
            ClientRequest(transaction: ["INCR a", "INCR b"].map(command)))
        #expect(scene.sentNext().last == "KV.ONCE 7 1 EXEC")
        scene.reply(":1", "+OK", "+QUEUED", "-CROSSSLOT no", "-EXECABORT no")
        #expect(scene.sent() == ["KV.ONCE 7 1 GETDEL kv:probe:t"])
        scene.reply("$-1")
        #expect((try? scene.results[100]?.get())?.elements?.last == .error("EXECABORT no"))
    }

    @Test(arguments: [false, true])
    func `a flush in doubt is retried only if the cluster is not sharded`(isSharded: Bool) {
        var scene = ClientScene.inDoubt(ClientRequest(command("FLUSHALL")))
        #expect(scene.sentNext() == ["KV.FORWARD"])
        scene.reply(isSharded ? ":1" : ":0")
        #expect(scene.sent() == (isSharded ? [] : ["KV.ONCE 7 1 FLUSHALL"]))
        #expect(scene.isUnknown == isSharded)
    }

    @Test func `a flush in a transaction is retried, and an old node's refusal leaves it in doubt`()
    {
        var scene = ClientScene.inDoubt(ClientRequest(transaction: [command("FLUSHALL")]))
        #expect(scene.sentNext().last == "KV.ONCE 7 1 EXEC")
        scene.reply(":1")
        scene.lose()
        #expect(scene.sentNext().last == "KV.ONCE 7 1 EXEC")
        scene.reply(":1", "+OK", "-ERR not in a sharded cluster", "-EXECABORT no")
        #expect(scene.isUnknown)
    }

    @Test func `every connection selects the client's database before it takes a call`() {
        var scene = ClientScene(requestsForwarding: true) { $0.database = 3 }
        scene.submit("GET", "a")
        for _ in 0..<2 {
            #expect(scene.sentNext() == ["KV.FORWARD", "SELECT 3"])
            scene.reply(":1", "+OK")
            #expect(scene.sent() == ["GET a"])
            scene.lose()
        }
    }

    @Test func `CROSSSLOT does not settle a write that may have run across groups`() {
        var scene = ClientScene.inDoubt(ClientRequest(command("MSET a 1 b 2")))
        #expect(scene.sentNext().last == "KV.ONCE 7 1 MSET a 1 b 2")
        scene.reply(":1")
        scene.lose()
        #expect(scene.sentNext().last == "KV.ONCE 7 1 MSET a 1 b 2")
        scene.reply(":1", "-CROSSSLOT no")
        #expect(scene.isUnknown)
    }

    @Test func `a write in doubt stays in doubt when its retry meets a lock`() {
        var scene = ClientScene.inDoubt(ClientRequest(command("MSET a 1 b 2")))
        #expect(scene.sentNext().last == "KV.ONCE 7 1 MSET a 1 b 2")
        scene.reply(":1", "-TRYAGAIN a key is locked by other transactions; not executed")
        scene.advance(milliseconds: 3_600_000)
        #expect(scene.isUnknown)
    }

    @Test func `a write in doubt is not retried once its group may have dropped the record`() {
        var scene = ClientScene.inDoubt(ClientRequest(command("INCR a")))
        #expect(scene.sentNext() == ["KV.FORWARD", "KV.ONCE 7 1 INCR a"])
        scene.reply(":1", "-INDOUBT no leader")
        scene.advance(milliseconds: 540_000)
        #expect(scene.isUnknown)
    }

    @Test func `the client finds the slot that the server finds, for every command`() {
        let shapes = [
            "k", "k k", "k k k", "k 1 k", "k 1 k k", "1 k", "1 k k", "x k", "x k k", "x 1 k", "x 0",
            "BLOCK 1 STREAMS k 0", "GROUP STREAMS c NOACK STREAMS k 0",
        ]
        for id in CommandID.all where id.spec.isListed && [.read, .write].contains(id.spec.kind) {
            var hasKeys = false
            for shape in shapes {
                let words = command("\(id.name) \(shape)")
                let buffers = words.map { word in
                    let buffer = UnsafeMutableRawBufferPointer.allocate(
                        byteCount: word.count, alignment: 1)
                    buffer.copyBytes(from: word)
                    return buffer
                }
                defer { for buffer in buffers { buffer.deallocate() } }
                let use = SlotUse(of: id, count: words.count) {
                    UnsafeRawBufferPointer(buffers[$0])
                }
                guard case .slot(let slot) = use else { continue }
                hasKeys = true
                #expect(words.slot == slot, "\(id.name) \(shape)")
            }
            if !hasKeys, id.name != "move" {
                #expect(command("\(id.name) k k k").slot == nil, "\(id.name)")
            }
        }
    }

    @Test(.timeLimit(.minutes(1)))
    func `a batch keeps each slot in order, and a command without keys waits for all`() async throws
    {
        let queued = Locked<[String]?>(nil)
        let executed = Locked<[[String]]>([])
        let server = try ScriptedServer(isSharded: true) { words in
            let last = words[words.count - 1]
            if last == "MULTI" {
                queued.withLock { $0 = [] }
                return .reply("+OK\r\n")
            }
            if words[0] == "KV.SESSION" { return .reply(":7\r\n") }
            if last != "EXEC", queued.withLock({ $0?.append(last) }) != nil {
                return .reply("+QUEUED\r\n")
            }
            let values = queued.withLock { exchange(&$0, with: nil) } ?? [last]
            if !values.isEmpty { executed.withLock { $0.append(values) } }
            let replies = values.map { "+\($0)\r\n" }.joined()
            return .reply((last == "EXEC" ? "*\(values.count)\r\n" : "") + replies)
        }
        defer { server.stop() }
        var options = KVClient.Options()
        (options.connections, options.findsMembers) = (1, false)
        let client = try KVClient(endpoints: [server.address.description], options: options)
        let lines = ["SET a 1", "SET b 2", "SET {a}x 3", "SET b 4", "ECHO 5", "SET a 6"]
        let results = await client.call(all: lines.map(command))
        await client.close()
        #expect(results == (1...6).map { .success(.simpleString("\($0)")) })
        let order = executed.withLock { $0 }
        #expect(Set(order.prefix(2)) == [["1", "3"], ["2", "4"]])
        #expect(order.dropFirst(2) == [["5"], ["6"]])
    }
}
