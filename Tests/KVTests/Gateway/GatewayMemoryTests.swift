// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Clients share one budget of memory` {
    private let long = String(repeating: "x", count: 200_000)

    /// Too long for a line.
    private var setLong: String { "*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$200000\r\n\(long)\r\n" }

    /// A gateway with room for three long answers, and a key to read.
    private func harness() -> (GatewayHarness, writer: GatewayHarness.Client) {
        let harness = GatewayHarness { $0.clientMemory = 3 << 19 }
        let writer = harness.connect()
        writer.send(setLong)
        #expect(writer.call("SET short v") == "+OK|+OK")
        return (harness, writer)
    }

    @Test func `a short pipeline of reads of a long value has no more answers made than it takes`()
    {
        let (harness, _) = harness()
        let client = harness.connect()
        client.take(0)
        client.send("SET x 1\r\n" + String(repeating: "GET long\r\n", count: 255))
        harness.run()
        #expect(harness.heldBytes < 1 << 20)
        client.takeAll(255)
        #expect(
            client.received == "+OK\r\n" + String(repeating: "$200000\r\n\(long)\r\n", count: 255))
    }

    @Test func `what is read behind an answer that waits for room is no older than that`() {
        let (harness, writer) = harness()
        let others = (0..<8).map { _ in harness.connect() }
        for other in others {
            other.take(0)
            other.ask("MGET long", "MGET long")
        }
        harness.run()
        let client = harness.connect()
        client.ask("MGET long short", "GET short")
        harness.run()
        #expect(client.received.isEmpty)
        #expect(writer.call("SET short w") == "+OK")
        for other in others { other.takeAll(3) }
        #expect(client.received.suffix(10) == "$1\r\nw\r\n$1\r\nw\r\n")
    }

    @Test func `clients that take nothing leave others their answers, and get theirs later`() {
        let (harness, other) = harness()
        let clients = (0..<20).map { _ in harness.connect() }
        for client in clients {
            client.take(0)
            client.ask("GET long", "GET short", "GET long")
        }
        harness.run()
        #expect(harness.heldBytes < 1 << 20)
        #expect(other.call("GET short", "SET short w", "GET short") == "$1|v|+OK|$1|w")
        var received = clients.map { _ in "" }
        for _ in 0..<60 {
            for (number, client) in clients.enumerated() {
                client.take(nil)
                received[number] += client.received
            }
            harness.run()
        }
        for (client, text) in zip(clients, received) {
            let text = text + client.received
            let answers = text.split(separator: "\r\n").map(String.init)
            #expect(answers.count == 6)
            #expect(answers.first == "$200000" && answers.last == long)
            #expect(["v", "w"].contains(answers[3]))
        }
        #expect(harness.heldBytes < 1 << 16)
    }

    @Test func `a read of a long value does not go with the writes it stands behind`() {
        let (harness, _) = harness()
        let client = harness.connect()
        client.ask("SET x 1", "GET short", "GET long", "SET long y", "GET long")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [2])
        harness.run()
        #expect(client.answer == "+OK|$1|v|$200000|\(long)|+OK|$1|y")
    }

    @Test func `nor does one of a value that the same pipeline has made long`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        client.send(setLong)
        client.ask("GET long", "APPEND long y", "STRLEN long")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1])
        harness.run()
        #expect(client.answer == "+OK|$200000|\(long)|:200001|:200001")
    }

    @Test func `writes that answer with long values wait for room, and take effect once`() {
        let (harness, _) = harness()
        let client = harness.connect()
        client.take(0)
        client.ask("GETSET long a")
        client.send(setLong)
        client.ask("SET long b GET", "GET long")
        harness.run()
        client.takeAll(2)
        #expect(client.answer == "$200000|\(long)|+OK|$200000|\(long)|$1|b")
    }

    @Test func `a pipeline of writes goes beyond the budget by one long answer at a time`() {
        let harness = GatewayHarness {
            $0.clientMemory = 200_000
            $0.maximumOutputBytes = 100_000
        }
        let client = harness.connect()
        #expect(client.call("SETRANGE long 199999 x") == ":200000")
        client.take(0)
        client.send(String(repeating: "GETEX long\r\n", count: 10))
        harness.run()
        #expect(harness.heldBytes < 1 << 20)
        client.takeAll(20)
        #expect(client.receivedBytes.count == 10 * 200_011)
    }

    @Test func `few writes are under way that answer with a value which is still to be made`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        client.send("SETRANGE k 0 x\r\n" + String(repeating: "GETEX k\r\n", count: 10))
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [5])
        harness.run()
        #expect(client.answer == ":1" + String(repeating: "|$1|x", count: 10))
    }

    @Test func `a value that grows while its read is in the log takes no more than there is room`()
    {
        let harness = GatewayHarness { $0.clientMemory = 200_000 }
        let (writer, reader) = (harness.connect(), harness.connect())
        writer.send(setLong)
        harness.turn()
        reader.ask("SET x 1", "GET long", "SET x 2")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1, 3])
        harness.run()
        #expect(
            reader.answer
                == "+OK|-BUSY not enough memory for the reply, try again later; not executed|+OK")
    }

    @Test func `long commands wait in the socket until there is room, and one is always let in`() {
        let (harness, other) = harness()
        let clients = (0..<4).map { _ in harness.connect() }
        let half = String(repeating: "y", count: 70_000)
        for client in clients {
            client.send("*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$500000\r\n\(half)")
            harness.turn()
        }
        func isRead(_ client: GatewayHarness.Client) -> Bool { client.interest?.reads ?? true }
        #expect(clients.map(isRead) == [true, true, false, false])
        #expect(other.call("SET short w") == "+OK")
        let rest = String(repeating: "y", count: 430_000) + "\r\n"
        for number in 0..<4 {
            #expect(isRead(clients[number]))
            clients[number].send(rest)
            harness.run()
            #expect(clients[number].answer == "+OK")
        }
        #expect(harness.heldBytes < 1 << 16)
    }

    @Test func `a blocked client with a pipeline does not keep others waiting for memory`() {
        let harness = GatewayHarness { $0.clientMemory = 100_000 }
        let (blocked, other) = (harness.connect(), harness.connect())
        let (start, rest) = (String(setLong.prefix(70_000)), String(setLong.dropFirst(70_000)))
        for client in [blocked, other] {
            client.send(start)
            harness.run()
        }
        #expect(other.interest?.reads == false)
        blocked.send(rest + "BLPOP empty 0\r\n" + setLong)
        harness.run()
        #expect(blocked.answer == "+OK")
        #expect(other.interest?.reads == true)
    }

    @Test func `a long blocking command does not keep others waiting for memory`() {
        let harness = GatewayHarness { $0.clientMemory = 8 << 20 }
        let (holder, blocked, other) = (harness.connect(), harness.connect(), harness.connect())
        let key = "$50000\r\n\(long.prefix(50_000))\r\n"
        let pop = "*6\r\n$5\r\nBLPOP\r\n\(String(repeating: key, count: 4))$1\r\n0\r\n"
        holder.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4000000\r\nx")
        harness.run()
        blocked.send(String(pop.prefix(180_000)))
        harness.run()
        other.send(String(setLong.prefix(70_000)))
        harness.run()
        #expect(other.interest?.reads == false)
        blocked.send(String(pop.dropFirst(180_000)))
        harness.run()
        #expect(blocked.received.isEmpty)
        #expect(other.interest?.reads == true)
    }

    @Test func `who holds up others and takes next to nothing for 30 s is sent away`() {
        let (harness, other) = harness()
        let stuck = (0..<6).map { _ in harness.connect() }
        for client in stuck {
            client.take(0)
            client.ask("MGET long")
        }
        harness.run()
        harness.pass(seconds: 15)
        stuck[0].take(10_000)
        stuck[1].take(1000)
        harness.pass(seconds: 14)
        #expect(stuck.filter(\.isClosed).isEmpty)
        harness.pass(seconds: 2)
        #expect(!stuck[0].isClosed && stuck[1].isClosed)
        #expect(stuck.filter(\.isClosed).count >= 3)
        #expect(other.call("MGET long") == "*1|$200000|\(long)")
        #expect(
            other.call("INFO stats").contains("|evicted_clients:\(stuck.filter(\.isClosed).count)|")
        )
    }

    @Test func `a byte now and then does not keep others' room for a command that never comes`() {
        let (harness, other) = harness()
        let slow = (0..<3).map { _ in harness.connect() }
        for client in slow { client.send("*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$600000\r\n") }
        harness.run()
        other.send("*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$600000\r\n")
        harness.run()
        #expect(other.interest?.reads == false)
        for _ in 0..<4 {
            for client in slow { client.send("x") }
            harness.pass(seconds: 10)
        }
        #expect(other.interest?.reads == true)
    }

    @Test func `long values on their way to clients take no memory but the store's`() {
        let (harness, other) = harness()
        let clients = (0..<50).map { _ in harness.connect() }
        for client in clients {
            client.take(1000)
            client.ask("GET long", "GET short", "GET long")
        }
        harness.run()
        #expect(clients.allSatisfy { $0.received.hasPrefix("$200000\r\nxxx") })
        #expect(harness.heldBytes < 1 << 16)
        #expect(other.call("SET long new", "SET short w", "GET long") == "+OK|+OK|$3|new")
        for client in clients {
            client.takeAll(2)
            // What was being sent is sent as it was.
            let rest = String(repeating: "x", count: 200_000 - 1000 + 9)
            #expect(client.received == rest + "\r\n$1\r\nv\r\n$200000\r\n\(long)\r\n")
        }
    }

    @Test func `who reads what others change cannot have any number of old values kept`() {
        let (harness, writer) = harness()
        let clients = (0..<10).map { _ in harness.connect() }
        for client in clients {
            client.take(1000)
            client.ask("GET long")
            harness.pass(seconds: 1)
            writer.send(setLong)
            harness.pass(seconds: 1)
        }
        harness.pass(seconds: 1)
        #expect(harness.heldBytes < 3 << 18)
        // Those who have taken nothing for longest have to go.
        #expect(clients.map(\.isClosed) == (0..<10).map { $0 < 7 })
        clients[9].take(nil)
        harness.run()
        #expect(clients[9].received.utf8.count == 200_011)
    }

    @Test func `a client that holds nobody up may take its time`() {
        let (harness, _) = harness()
        let client = harness.connect()
        client.take(0)
        client.ask("GET long")
        harness.run()
        harness.advance(milliseconds: 1_000_000)
        harness.run()
        #expect(!client.isClosed)
        client.take(nil)
        harness.run()
        #expect(client.answer == "$200000|\(long)")
    }
}

@Suite struct `Data has a limit` {
    private let refusal = "-OOM command not allowed when used memory > 'maxmemory'; not executed"
    private let value = String(repeating: "x", count: 600)

    @Test func `what would grow past it is refused before it is proposed, what shrinks passes`() {
        let harness = GatewayHarness { $0.dataset.maximumBytes = 1000 }
        let client = harness.connect()
        #expect(client.call("SET a \(value)") == "+OK")
        client.ask(
            "SET b \(value)", "APPEND a \(value)", "MSET b 1 c \(value)", "KV.IDEM t SET b \(value)"
        )
        harness.turn()
        #expect(harness.writes.isEmpty)
        #expect(client.answer == [refusal, refusal, refusal, refusal].joined(separator: "|"))
        #expect(
            client.call("INCR n", "EXPIRE a 100", "PERSIST a", "DEL a n")
                == ":1|:1|:1|:2")
        #expect(client.call("SET b \(value)", "FLUSHALL", "SET c \(value)") == "+OK|+OK|+OK")
        #expect(client.call("CONFIG GET maxmemory") == "*2|$9|maxmemory|$4|1000")
        #expect(client.call("INFO memory").contains("|used_memory_dataset:665|maxmemory:1000|"))
    }

    @Test func `consumers and groups can be removed at the limit, but not added`() {
        let harness = GatewayHarness()
        harness.node.applier.versions.machine = harness.machineVersion
        let client = harness.connect()
        #expect(client.call("XGROUP CREATE s g 0 MKSTREAM", "CONFIG SET maxmemory 1") == "+OK|+OK")
        #expect(
            client.call("XGROUP CREATE s h 0", "XGROUP CREATECONSUMER s g c")
                == "\(refusal)|\(refusal)")
        #expect(client.call("XGROUP SETID s g 0") == "+OK")
        #expect(client.call("MULTI", "xgroup delconsumer s g c", "EXEC") == "+OK|+QUEUED|*1|:0")
        #expect(client.call("EVAL return(redis.call(unpack(ARGV))) 0 XGROUP DESTROY s g") == ":1")
    }

    @Test func `CONFIG SET changes it while the member runs`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        #expect(client.call("SET a 1", "CONFIG SET maxmemory 1", "SET a 1") == "+OK|+OK|\(refusal)")
        #expect(
            client.call("MULTI", "GET a", "SET a 1", "EXEC")
                == "+OK|+QUEUED|\(refusal)|-EXECABORT Transaction discarded because of previous errors."
        )
        #expect(client.call("CONFIG SET maxmemory 1mb", "SET a 2") == "+OK|+OK")
        #expect(client.call("CONFIG GET maxmemory").hasSuffix("|1048576"))
        #expect(client.call("CONFIG SET maxmemory 1x").hasSuffix("argument must be a memory value"))
        #expect(client.call("CONFIG SET maxmemory 0", "CONFIG GET maxmemory").hasSuffix("|$1|0"))
    }

    @Test func `a write is decided on when those under way have taken their room, or not`() {
        let harness = GatewayHarness { $0.dataset.maximumBytes = 1000 }
        let (a, b) = (harness.connect(), harness.connect())
        a.ask("SET a \(value)")
        b.ask("SET a \(value)")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1])
        harness.run()
        #expect(a.answer == "+OK")
        #expect(b.answer == refusal)
    }

    @Test func `without room on the disks nothing that may grow is proposed, and all else is`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        #expect(client.call("SET a 1", "SET b 1") == "+OK|+OK")
        harness.refusesGrowth = true
        client.ask("SET c 1", "INCR a", "KV.IDEM t APPEND a 1", "MULTI", "SET c 1", "EXEC")
        harness.turn()
        #expect(harness.writes.isEmpty)
        let refusal =
            "-NOSPACE the cluster's disks are full: free disk space or delete keys; not executed"
        #expect(
            client.answer
                == [
                    refusal, refusal, refusal, "+OK", "+QUEUED",
                    "-EXECABORT Transaction discarded because of: " + refusal.dropFirst(),
                ].joined(separator: "|"))
        #expect(client.call("GET a", "EXPIRE a 100", "GETDEL a", "DEL b") == "$1|1|:1|$1|1|:1")
        harness.refusesGrowth = false
        #expect(client.call("SET c 1") == "+OK")
    }
}
