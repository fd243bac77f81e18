// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Testing

@testable import KVControl
@testable import KVGateway
@testable import Raft

@Suite struct `Front ends on several threads` {
    private func harness(_ change: (inout GatewayOptions) -> Void = { _ in }) throws
        -> (GatewayHarness, FakeQueues)
    {
        let harness = GatewayHarness(ioThreads: 3, change)
        return (harness, try #require(harness.queues))
    }

    private func bulk(_ words: String...) -> String {
        "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
    }

    @Test func `put the writes of all threads into one batch`() throws {
        let (harness, _) = try harness()
        let clients = (0..<6).map { _ in harness.connect() }
        for client in clients { client.ask("INCR n") }
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [6])
        harness.run()
        #expect(clients.map(\.answer).sorted() == (1...6).map { ":\($0)" })
    }

    @Test func `keep the order of a connection's reads, writes and local commands`() throws {
        let (harness, _) = try harness()
        #expect(
            harness.connect().call("GET k", "SET k 1", "PING", "GET k", "INCR k", "ECHO e", "GET k")
                == "$-1|+OK|+PONG|$1|1|:2|$1|e|$1|2")
    }

    @Test func `answer local commands without waking the back end`() throws {
        let (harness, queues) = try harness()
        let client = harness.connect()
        queues.deliversRequests = false
        #expect(client.call("PING", "CLIENT SETNAME a") == "+PONG|+OK")
        #expect(!queues.requests.isEmpty && !queues.requests.contains { $0.isUrgent })
        queues.deliversRequests = true
        #expect(harness.connect().call("INFO stats").contains("|total_commands_processed:3|"))
    }

    @Test func `share one limit on connections and one series of ids`() throws {
        let (harness, _) = try harness { $0.maximumClients = 4 }
        let clients = (0..<4).map { _ in harness.connect() }
        #expect(!harness.takesOneMore())
        #expect(clients.map { $0.call("CLIENT ID") } == [":1", ":2", ":3", ":4"])
        clients[0].hangUp()
        #expect(harness.takesOneMore())
    }

    @Test func `all contribute to CLIENT LIST, which waits for the slowest`() throws {
        let (harness, queues) = try harness()
        let clients = (0..<3).map { _ in harness.connect() }
        for (number, client) in clients.enumerated() {
            _ = client.call("CLIENT SETNAME c\(number)")
        }
        queues.stoppedFrontEnds = [2]
        #expect(clients[0].call("CLIENT LIST") == "")
        queues.stoppedFrontEnds = []
        let list = clients[0].call()
        #expect((0..<3).allSatisfy { list.contains(" name=c\($0) ") })
    }

    @Test func `deliver messages, wake blocked clients and unblock them across threads`() throws {
        let (harness, _) = try harness()
        let (listener, popper, writer) = (harness.connect(), harness.connect(), harness.connect())
        _ = listener.call("SUBSCRIBE c")
        #expect(popper.call("BLPOP q 0") == "")
        #expect(writer.call("PUBLISH c m", "RPUSH q e") == ":1|:1")
        #expect(listener.answer == "*3|$7|message|$1|c|$1|m")
        #expect(popper.call("BLPOP q 0") == "*2|$1|q|$1|e")
        #expect(writer.call("CLIENT UNBLOCK 2") == ":1")
        #expect(popper.answer == "*-1")
    }

    @Test func `apply a change of users before they check another command`() throws {
        let (harness, queues) = try harness()
        let (admin, bob) = (harness.connect(), harness.connect())
        #expect(admin.call("ACL SETUSER bob on >pw ~* +@all") == "+OK")
        #expect(bob.call("AUTH bob pw") == "+OK")
        queues.stoppedFrontEnds = [1]
        #expect(admin.call("ACL SETUSER bob -set") == "+OK")
        queues.stoppedFrontEnds = []
        harness.gateway.frontEnds[1].takeReplies(from: queues)
        #expect(bob.call("SET k v").hasPrefix("-NOPERM"))
    }

    @Test func `stop reading a connection while the back end does not take its requests`() throws {
        let (harness, queues) = try harness { $0.maximumUnreadBytes = 1000 }
        let client = harness.connect()
        queues.deliversRequests = false
        client.send(String(repeating: "SET k \(String(repeating: "v", count: 90))\r\n", count: 100))
        harness.turn()
        #expect(queues.requests.reduce(0) { $0 + $1.payload.bytes.count } < 1200)
        #expect(client.interest?.reads == false)
        queues.deliversRequests = true
        #expect(client.call() == Array(repeating: "+OK", count: 100).joined(separator: "|"))
        #expect(client.interest?.reads == true)
    }

    @Test func `are paused while a connection's requests wait in the back end`() throws {
        let (harness, _) = try harness { $0.maximumUnreadBytes = 1000 }
        let client = harness.connect()
        // The writes wait for the read.
        client.ask("GET k")
        harness.turn()
        client.send(String(repeating: "INCR n\r\n", count: 1000))
        harness.turn()
        #expect(harness.writes.isEmpty && harness.statistics.commandsProcessed < 400)
        #expect(client.interest?.reads == false)
        #expect(client.call().hasSuffix("|:999|:1000"))
    }

    @Test func `get no more replies while those in the queue are unacknowledged`() throws {
        let (harness, queues) = try harness { $0.maximumOutputBytes = 1000 }
        let (writer, reader) = (harness.connect(), harness.connect())
        let value = String(repeating: "v", count: 400)
        #expect(writer.call("SET k \(value)") == "+OK")
        queues.stoppedFrontEnds = [1]
        reader.send(String(repeating: "GET k\r\n", count: 50))
        harness.run()
        #expect(queues.replies.reduce(0) { $0 + $1.payload.count } < 1500)
        queues.stoppedFrontEnds = []
        #expect(
            reader.call() == Array(repeating: "$400|\(value)", count: 50).joined(separator: "|"))
    }

    @Test func `share one memory budget`() throws {
        let (harness, _) = try harness { $0.clientMemory = 3 << 19 }
        let long = String(repeating: "x", count: 200_000)
        let writer = harness.connect()
        writer.send(bulk("SET", "long", long))
        #expect(writer.call() == "+OK")
        let clients = (0..<21).map { _ in harness.connect() }
        for client in clients {
            client.take(0)
            client.ask("MGET long")
        }
        harness.run()
        #expect((400_000..<1 << 20).contains(harness.heldBytes))
        for client in clients { client.take(nil) }
        harness.run()
        #expect(clients.allSatisfy { $0.answer == "*1|$200000|\(long)" })
        #expect(harness.heldBytes < 1 << 16)
    }

    @Test func `share the limit on queued transactions`() throws {
        let (harness, _) = try harness { $0.maximumCollectedBytes = 1000 }
        let (first, second) = (harness.connect(), harness.connect())
        let command = "SET k \(String(repeating: "v", count: 600))"
        #expect(first.call("MULTI", command) == "+OK|+QUEUED")
        #expect(second.call("MULTI", command).hasPrefix("+OK|-BUSY "))
        #expect(first.call("DISCARD") == "+OK")
        #expect(second.call("DISCARD", "MULTI", command) == "+OK|+OK|+QUEUED")
    }

    @Test func `send a lent value as it was, also behind an earlier reply that is still owed`()
        throws
    {
        let (harness, _) = try harness()
        let long = String(repeating: "x", count: 200_000)
        let (writer, reader) = (harness.connect(), harness.connect())
        writer.send(bulk("SET", "long", long))
        #expect(writer.call() == "+OK")
        #expect(reader.call("KV.MOVELEADER", "GET long", "PING") == "")
        #expect(writer.call("SET long new") == "+OK")
        let isLent = !harness.node.applier.machine.loans.isEmpty
        #expect(isLent)
        harness.transfers.removeFirst().finish(.success(try #require(MemberID(2))))
        #expect(reader.call() == ":2|$200000|\(long)|+PONG")
        let isReturned = harness.node.applier.machine.loans.isEmpty
        #expect(isReturned)
    }

    @Test func `drop a reply whose connection's slot has been reused`() throws {
        let harness = GatewayHarness(ioThreads: 1)
        let queues = try #require(harness.queues)
        let gone = harness.connect()
        queues.stoppedFrontEnds = [0]
        _ = gone.call("INCR n")
        gone.hangUp()
        let next = harness.connect()
        #expect(next.id.index == gone.id.index)
        next.ask("GET other")
        queues.stoppedFrontEnds = []
        #expect(next.call() == "$-1")
    }

    @Test func `insert the back end's replies into a transaction`() throws {
        let (harness, _) = try harness()
        #expect(
            harness.connect().call("MULTI", "INCR n", "CONFIG GET save", "PING", "INCR n", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|*4|:1|*2|$4|save|$0||+PONG|:2")
    }
}

@Suite struct `Batch sequence` {
    @Test func `counts bytes until their batch is acknowledged, never too few`() {
        var random = SplitMix64(seed: 3)
        var (sender, receiver) = (BatchSequence(), BatchSequence())
        var counter = UnacknowledgedBytes()
        var sent: [(header: BatchSequence.Header, bytes: Int)] = []
        func acknowledgeOldest() {
            receiver.receive(sent.removeFirst().header)
            receiver.acknowledge()
            sender.receive(receiver.send())
        }
        for _ in 0..<1000 {
            if sent.isEmpty || random.next(below: 2) == 0 {
                let bytes = Int(random.next(below: 100))
                counter.add(bytes, to: sender)
                sent.append((sender.send(), bytes))
            } else {
                acknowledgeOldest()
            }
            #expect(counter.count(in: sender) >= sent.reduce(0) { $0 + $1.bytes })
            if sent.isEmpty { #expect(counter.count(in: sender) == 0) }
        }
    }

    @Test
    func `answers at once only when it is asked to, and only after it has processed the batch`() {
        var (sender, receiver) = (BatchSequence(), BatchSequence())
        receiver.receive(sender.send())
        receiver.acknowledge()
        #expect(!receiver.isUrgent)
        sender.requestAcknowledgement()
        receiver.receive(sender.send())
        #expect(!receiver.isUrgent && receiver.send().acknowledges == 1)
        receiver.acknowledge()
        #expect(receiver.isUrgent && receiver.send().acknowledges == 2)
        #expect(!receiver.isUrgent)
    }
}

@Suite struct `Deferred requests` {
    @Test func `start in order with their own bytes, and stop at the first that waits`() {
        var deferred = DeferredRequests()
        for number: UInt32 in 0..<4 {
            let request = Request(
                reply: number, version: .resp2, bytes: 0..<0, body: .other)
            [UInt8](repeating: UInt8(number), count: 2).withUnsafeBytes {
                deferred.append(request, nil, $0)
            }
        }
        var started: [[UInt8]] = []
        for limit: UInt32 in [2, 4] {
            #expect(!deferred.isEmpty)
            deferred.drain { request, _, bytes in
                guard request.reply < limit else { return .wait }
                started.append(Array(bytes))
                return .done
            }
        }
        #expect(started == [[0, 0], [1, 1], [2, 2], [3, 3]])
        #expect(deferred.isEmpty && deferred.byteCount == 0)
    }
}

@Suite struct `Subscriptions of a connection` {
    private let a = Array("a".utf8)
    private let b = Array("b".utf8)

    @Test func `receive messages only between the back end's confirmations`() {
        var subscriptions = Subscriptions()
        #expect(subscriptions.add([a, b, a], to: .channel, ReplyWriter()).added == [a, b])
        #expect(subscriptions.isActive && !subscriptions.receivesMessages)
        subscriptions.changeConfirmed()
        #expect(subscriptions.remove([a, b], from: .channel, ReplyWriter()).removed == [a, b])
        #expect(subscriptions.receivesMessages && subscriptions.byteCount == 0)
        subscriptions.changeConfirmed()
        #expect(!subscriptions.isActive && !subscriptions.receivesMessages)
    }
}

@Suite struct `Reply estimate` {
    @Test func `looks up a bounded number of keys, and extrapolates the rest`() throws {
        let harness = GatewayHarness()
        #expect(harness.connect().call("SET k 0123456789") == "+OK")
        let mget = try #require(CommandID(named: Array("mget".utf8)))
        var arguments = ByteWriter()
        for _ in 0..<40_000 { arguments.write(counted: Array("k".utf8)) }
        var estimate = ReplyEstimate(minimumValueBytes: 0)
        arguments.bytes.withUnsafeBytes { bytes in
            harness.node.withStore { estimate.add(mget, bytes, .max, in: $0) }
        }
        #expect(estimate.measuredBytes == 16_384 * 10 && estimate.bytes == 40_000 * 10)
    }
}
