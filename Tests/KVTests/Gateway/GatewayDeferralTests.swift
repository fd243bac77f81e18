// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway

@Suite struct `Requests that wait in the back end` {

    private func harness(_ change: (inout GatewayOptions) -> Void = { _ in }) -> (
        GatewayHarness, GatewayHarness.Client
    ) {
        let harness = GatewayHarness {
            $0.maximumOutputBytes = 1000
            $0.assuredBytes = 700
            change(&$0)
        }
        let admin = harness.connect()
        #expect(
            admin.call("SETRANGE value 79 x", "RPUSH list " + String(repeating: "e", count: 600))
                == ":80|:1")
        return (harness, admin)
    }

    /// A client that does not read, with one reply unsent and a second read held. Its next requests have to wait.
    private func parked(in harness: GatewayHarness, after lines: String...) -> GatewayHarness.Client
    {
        let client = harness.connect()
        for line in lines { _ = client.call(line) }
        client.take(0)
        _ = client.call("LRANGE list 0 -1", "LRANGE list 0 -1")
        return client
    }

    @Test func `do not run after their user was deleted`() {
        let (harness, admin) = harness()
        _ = admin.call("ACL SETUSER bob on >pw ~* +@all")
        let bob = parked(in: harness, after: "AUTH bob pw")
        _ = bob.call("FLUSHALL")
        #expect(admin.call("ACL DELUSER bob") == ":1")
        bob.takeAll(3)
        #expect(bob.answer.hasSuffix("send it again; not executed") && bob.isClosed)
        #expect(admin.call("DBSIZE") == ":2")
    }

    @Test func `run only as far as changed permissions allow`() {
        let (harness, admin) = harness()
        _ = admin.call("ACL SETUSER bob on >pw ~* +@all")
        let bob = parked(in: harness, after: "AUTH bob pw")
        _ = bob.call("INCR mine", "INCR theirs", "INCR mine")
        #expect(admin.call("ACL SETUSER bob resetkeys ~mine ~list") == "+OK")
        bob.takeAll(3)
        #expect(
            bob.answer.split(separator: "|").suffix(3).map { $0.prefix(7) } == [
                ":1", "-NOPERM", ":2",
            ])
    }

    @Test func `count with the keys that they carry`() {
        let (harness, _) = harness { $0.maximumUnreadBytes = 5000 }
        let client = parked(in: harness)
        let before = harness.statistics.commandsProcessed
        for _ in 0..<20 { _ = client.call("KV.REVISION " + String(repeating: "k", count: 3000)) }
        #expect(harness.statistics.commandsProcessed - before == 2)
    }

    @Test func `keep a long transaction within the limit on queued transactions`() {
        let (harness, admin) = harness { $0.maximumCollectedBytes = 3000 }
        let command = "SET k " + String(repeating: "v", count: 2000)
        let client = parked(in: harness)
        _ = client.call("MULTI", command, "EXEC")
        #expect(admin.call("MULTI", command, "DISCARD").hasPrefix("+OK|-BUSY "))
        client.takeAll(3)
        #expect(admin.call("MULTI", command, "EXEC") == "+OK|+QUEUED|*1|+OK")
    }

    @Test func `get their client evicted if it holds memory that others wait for`() {
        let (harness, admin) = harness {
            $0.clientMemory = 200_000
        }
        let value = String(repeating: "v", count: 150_000)
        let head = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$150000\r\n"
        let clients = [parked(in: harness), admin]
        for client in clients {
            client.send(head)
            harness.run()
            if client.interest?.reads != false { client.send(value + "\r\n") }
            harness.run()
        }
        #expect(admin.interest?.reads == false)
        harness.pass(seconds: 32)
        #expect(clients[0].isClosed && admin.interest?.reads == true)
    }

    @Test func `include failed logins, which a client cannot queue without limit`() throws {
        let harness = GatewayHarness(ioThreads: 1) { $0.maximumUnreadBytes = 5000 }
        let queues = try #require(harness.queues)
        let client = harness.connect()
        queues.deliversRequests = false
        client.send(String(repeating: "AUTH bob wrong\r\n", count: 100))
        harness.turn()
        #expect(queues.requests.reduce(0) { $0 + $1.messages.count } < 20)
        queues.deliversRequests = true
        #expect(client.call().split(separator: "|").count == 100)
    }
}
