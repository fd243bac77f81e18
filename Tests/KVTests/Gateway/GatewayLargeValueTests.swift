// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import Testing

@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine

/// The sizes are scaled down: a command is large from 3,000 bytes on, and a value from 1,000.
@Suite struct `Large values in the gateway` {
    private static let value: String = String((0..<5000).map { Array("abcdefg")[$0 % 7] })
    private let value: String = Self.value
    private let bulk: String = "$5000|" + Self.value

    private func makeHarness(ioThreads: Int = 0) -> GatewayHarness {
        GatewayHarness(ioThreads: ioThreads) {
            ($0.largeValues.commandBytes, $0.largeValues.valueBytes) = (3000, 1000)
            ($0.largeValues.stringBytes, $0.maximumInFlightBytes) = (100, 2000)
            ($0.maximumArgumentBytes, $0.maximumCollectedBytes) = (4000, 2500)
        }
    }

    /// Commands in multibulk form, in which the word `V` stands for the value.
    private func encoded(_ lines: String..., value: String = Self.value) -> [UInt8] {
        var bytes: [UInt8] = []
        for line in lines {
            let words: [String] = line.split(separator: " ").map { $0 == "V" ? value : String($0) }
            RequestWriter.append(words, to: &bytes)
        }
        return bytes
    }

    private func call(_ bytes: [UInt8], _ client: GatewayHarness.Client, _ harness: GatewayHarness)
        -> String
    {
        client.send(bytes)
        harness.run()
        return client.answer
    }

    @Test(arguments: [(0, 1), (0, 777), (2, 100_000)])
    func `A value is stored and read back in whatever pieces it arrives`(threads: Int, piece: Int) {
        let harness: GatewayHarness = makeHarness(ioThreads: threads)
        let client: GatewayHarness.Client = harness.connect()
        let bytes: [UInt8] = encoded("SET a 1", "HSET h f V g V e x", "HGET h g", "HGET h e")
        for start in stride(from: 0, to: bytes.count, by: piece) {
            client.send(Array(bytes[start...].prefix(piece)))
            if piece > 1 || start % 1000 == 0 { harness.run() }
        }
        harness.run()
        #expect(client.answer == "+OK|:3|\(bulk)|$1|x")
        #expect(harness.isIdle && harness.inFlightBytes == 0)
    }

    @Test func `Its connection waits for it, and other connections do not`() {
        let harness: GatewayHarness = makeHarness()
        let (writer, other) = (harness.connect(), harness.connect())
        writer.send(encoded("SET k V", "APPEND k !"))
        harness.turn()
        other.ask("SET k first")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1, 1])
        harness.writes.swapAt(0, 1)
        harness.commit()
        harness.turn()
        #expect(other.answer == "+OK" && harness.writes.count == 1)
        harness.run()
        #expect(writer.answer == "+OK|:5001")
    }

    @Test func `One client at a time sends one, and a stalled client loses its turn`() {
        let harness: GatewayHarness = makeHarness()
        let (stalled, waiting) = (harness.connect(), harness.connect())
        #expect(call(Array(encoded("SET a V").dropLast(100)), stalled, harness) == "")
        harness.pass(seconds: 40)
        #expect(!stalled.isClosed)
        #expect(call(encoded("SET b V"), waiting, harness) == "")
        harness.pass(seconds: 33)
        #expect(stalled.isClosed && waiting.answer == "+OK")
        #expect(waiting.call("EXISTS a b") == ":1")
    }

    @Test func `A transaction has large and small commands in their order`() {
        let harness: GatewayHarness = makeHarness()
        let (client, other) = (harness.connect(), harness.connect())
        let block: [UInt8] = encoded(
            "MULTI", "RPUSH l 1", "RPUSH l V", "PING", "RPUSH l 3", "RPUSH l V 5", "LINDEX l 1",
            "LINDEX l 4")
        let queued: String = "+OK" + String(repeating: "|+QUEUED", count: 7)
        #expect(client.call("WATCH w") == "+OK" && other.call("SET w 1") == "+OK")
        #expect(call(block + encoded("EXEC"), client, harness) == queued + "|*-1")
        #expect(call(block + encoded("DISCARD"), client, harness) == queued + "|+OK")
        #expect(
            call(block + encoded("EXEC"), client, harness)
                == queued + "|*7|:1|:2|+PONG|:3|:5|\(bulk)|$1|5")
        #expect(call(encoded("SET k V"), other, harness) == "+OK")
    }

    @Test(arguments: [0, 1700, 2200, 2350])
    func `A transaction queues every command that is shorter than one that it would queue`(
        usedBytes: Int
    ) {
        let harness: GatewayHarness = makeHarness()
        let (other, client) = (harness.connect(), harness.connect())
        #expect(other.call("WATCH " + String(repeating: "k", count: usedBytes + 1)) == "+OK")
        let served: [Bool] = [10, 90, 120, 500, 900, 2600, 5000].map { length in
            let block: [UInt8] = encoded(
                "MULTI", "SET a V", "EXEC", value: String(value.prefix(length)))
            return call(block, client, harness) == "+OK|+QUEUED|*1|+OK"
        }
        #expect(served == [true] + Array(repeating: usedBytes < 2350, count: 6))
    }

    @Test func `Long values in a transaction may exceed the memory for queued commands`() {
        let harness: GatewayHarness = makeHarness()
        let block: [UInt8] = encoded(
            "MULTI", "SET a V", "SET b V", "SET c V", "SET d V", "EXEC",
            value: String(value.prefix(900)))
        #expect(call(block, harness.connect(), harness).hasSuffix("|+QUEUED|*4|+OK|+OK|+OK|+OK"))
    }

    @Test func `The client with the turn gets memory although those that wait for it hold all`() {
        let harness: GatewayHarness = GatewayHarness { $0.clientMemory = 1 << 20 }
        let (holder, waiting) = (harness.connect(), harness.connect())
        func send(_ line: String, _ client: GatewayHarness.Client) {
            let bytes: [UInt8] = encoded(line, value: String(repeating: "v", count: 600_000))
            for start in stride(from: 0, to: bytes.count, by: 50_000) {
                guard client.interest?.reads != false else { return }
                client.send(Array(bytes[start...].prefix(50_000)))
                harness.run()
            }
        }
        for client in [holder, waiting] {
            #expect(client.call("MULTI") == "+OK")
            send("SET a V", client)
        }
        send("SET b V", holder)
        #expect(holder.answer == "+QUEUED|+QUEUED" && waiting.answer == "")
        #expect(holder.call("EXEC") == "*2|+OK|+OK")
        #expect(waiting.call("EXEC") == "+QUEUED|*1|+OK")
    }

    @Test func `A reply that is too long for a retry is not encoded for it`() {
        let harness: GatewayHarness = GatewayHarness()
        let client: GatewayHarness.Client = harness.connect()
        #expect(client.call("SETRANGE k 199999 x") == ":200000")
        func work(_ line: String) -> Int {
            client.ask(line)
            defer { #expect(client.receivedBytes.count > 200_000) }
            return WorkProbe.measure { harness.run() }
        }
        #expect(work("KV.IDEM t GETEX k") < work("GETEX k") + 100_000)
        #expect(client.call("KV.IDEM t GETEX k").hasPrefix("-REPLYGONE"))
    }

    @Test func `A member takes the upload of one other node at a time`() throws {
        let harness: GatewayHarness = makeHarness()
        let backEnd: BackEnd = harness.backEnd
        let links: [Int] = [backEnd.clients.openLink(), backEnd.clients.openLink()]
        func send(_ notices: Notice..., on link: Int) throws {
            let batch: RequestBatch = RequestBatch(frontEnd: 0)
            for notice in notices {
                batch.entries.append(.message)
                batch.messages.append(.notice(slot: 0, notice))
            }
            var writer: ByteWriter = ByteWriter()
            batch.write(to: &writer)
            var reader: ByteReader = ByteReader(writer.bytes)
            let received: RequestBatch = try RequestBatch.read(from: &reader)
            received.frontEnd = link
            backEnd.receive(received)
        }
        func grantedLinks() -> [Int] {
            links.filter { link in
                backEnd.takeReplies(for: link)?.messages.contains {
                    if case .event(_, .largeTurnGranted) = $0 { true } else { false }
                } == true
            }
        }
        func heldBytes() -> [Int?] { links.map { backEnd.clients[$0, 0].upload?.count } }
        let part: Notice = .requestPart(RequestPart(offset: 0, totalBytes: 9, bytes: [1, 2]))
        for link in links {
            try send(
                .connected(generation: 1, clientID: 0), .largeTurn(isWanted: true), part, on: link)
        }
        #expect(grantedLinks() == [links[0]] && heldBytes() == [2, nil])
        try send(.largeTurn(isWanted: false), .largeTurn(isWanted: true), on: links[0])
        try send(part, on: links[1])
        #expect(grantedLinks() == [links[1]] && heldBytes() == [nil, 2])
        try send(.disconnected, on: links[1])
        #expect(grantedLinks() == [links[0]])
    }

    @Test func `In a transaction, a large command with a bad argument fails alone`() {
        let harness: GatewayHarness = makeHarness()
        let block: [UInt8] = encoded("MULTI", "SET a V", "SET b V EX x", "STRLEN a", "EXEC")
        #expect(
            call(block, harness.connect(), harness).hasSuffix(
                "|*3|+OK|-ERR value is not an integer or out of range|:5000"))
    }

    @Test func `A computed collection lives until its long elements have been copied`() throws {
        let (kv, member) = (StoreBench(), [UInt8](repeating: 7, count: 1 << 20 + 1))
        try kv.run("SADD s", member)
        weak var result: ElementAnswer?
        let writing: AnswerWriting = try KVCommand("SUNION", "s").withCall(at: kv.now) { call in
            let answer: KVAnswer = kv.store.answer(&call).found(in: kv.store)
            if case .elements(let elements) = answer { result = elements }
            return AnswerWriting(answer, ReplyWriter(), byteCount: 33 << 20)
        }
        while !writing.proceed() { try #require(result != nil) }
        #expect(result == nil && writing.bytes.count > member.count)
    }

    @Test func `A retry with a token or in a session takes effect once`() {
        let harness: GatewayHarness = makeHarness()
        let client: GatewayHarness.Client = harness.connect()
        let session: Substring = client.call("KV.SESSION NEW").dropFirst()
        let (named, numbered) = ("KV.IDEM t APPEND k V", "KV.ONCE \(session) 1 APPEND k V")
        #expect(
            call(encoded(named, named, numbered, numbered), client, harness)
                == ":5000|:5000|:10000|:10000")
    }

    @Test func `A script with a large argument runs with its user's permissions`() {
        let harness: GatewayHarness = makeHarness()
        let client: GatewayHarness.Client = harness.connect()
        #expect(client.call("ACL SETUSER u on nopass ~a +@all") == "+OK")
        #expect(client.call("AUTH u x") == "+OK")
        let script: String = "EVAL return(redis.call('APPEND',ARGV[1],ARGV[2])) 0"
        #expect(call(encoded("\(script) a V"), client, harness) == ":5000")
        #expect(call(encoded("\(script) b V"), client, harness).contains("can't access"))
        #expect(call(encoded("SET b V"), client, harness).hasPrefix("-NOPERM"))
    }

    @Test func `A refused command leaves the connection usable`() {
        let harness: GatewayHarness = makeHarness()
        let client: GatewayHarness.Client = harness.connect()
        for (command, error) in [
            ("ECHO V", "-TOOLARGE"), ("PUBLISH c V", "-TOOLARGE"), ("SET k V BAD", "-ERR syntax"),
            ("HSET k V", "-ERR wrong number"), ("V", "-ERR unknown command"),
        ] {
            let answer: String = call(encoded(command, "PING"), client, harness)
            #expect(answer.hasPrefix(error) && answer.hasSuffix("|+PONG"), "\(command)")
        }
    }

    @Test func `A read may have a large argument, and a write a large reply`() {
        let harness: GatewayHarness = makeHarness()
        let bytes: [UInt8] = encoded("SADD s V", "SISMEMBER s V", "SPOP s 1", "PING")
        #expect(call(bytes, harness.connect(), harness) == ":1|:1|*1|\(bulk)|+PONG")
    }

    @Test func `Monitors, the slow log and tracking clients see the command`() {
        let harness: GatewayHarness = makeHarness()
        let (client, monitor) = (harness.connect(), harness.connect())
        _ = client.call("HELLO 3", "CLIENT TRACKING ON NOLOOP", "GET k")
        _ = (monitor.call("CONFIG SET slowlog-log-slower-than 0"), monitor.call("MONITOR"))
        #expect(call(encoded("SET k V", "KV.IDEM t SET j V"), client, harness) == "+OK|+OK")
        let line: String = monitor.answer
        #expect(line.contains("\"SET\" \"j\" \"abc") && line.hasSuffix("(904 more bytes)\""))
        #expect(client.call("SLOWLOG GET 1").contains("(4872 more bytes)"))
    }

    @Test(arguments: ["", "$4000\r\n" + String(repeating: "k", count: 4000) + "\r\n"])
    func `proto-max-bulk-len refuses a value at its length`(earlier: String) {
        let harness: GatewayHarness = makeHarness()
        let client: GatewayHarness.Client = harness.connect()
        #expect(client.call("CONFIG GET proto-max-bulk-len").hasSuffix("|536870912"))
        #expect(client.call("CONFIG SET proto-max-bulk-len 513mb").hasPrefix("-ERR"))
        #expect(client.call("CONFIG SET proto-max-bulk-len 1mb") == "+OK")
        #expect(
            call(Array("*3\r\n$3\r\nSET\r\n\(earlier)$1048577\r\n".utf8), client, harness)
                == "-ERR Protocol error: invalid bulk length: an argument of 1048577 bytes exceeds proto-max-bulk-len (1048576)"
        )
        #expect(client.isClosed)
    }

    @Test func `Before machine version 17, the earlier limits apply`() {
        let harness: GatewayHarness = makeHarness()
        harness.machineVersion = StoreFeature.logHolds.version
        let client: GatewayHarness.Client = harness.connect()
        #expect(client.call("CONFIG GET proto-max-bulk-len").hasSuffix("|33554432"))
        #expect(
            call(encoded("SET k V"), client, harness) == "-ERR Protocol error: invalid bulk length")
    }

    @Test func `A reply reaches another node in parts, and is the same there`() throws {
        var options: LargeValueOptions = LargeValueOptions()
        (options.valueBytes, options.stringBytes) = (1000, 100)
        let bytes: [UInt8] = Array(value.utf8)
        let output: KVReply = .array([
            .bytes([1]), .grouped([.bytes(bytes), .bytes([])], .map), .bytes(bytes.reversed()),
        ])
        var download: ReplyDownload = try #require(
            ReplyDownload(.output(output), number: 7, options))
        var (assembly, count): (ReplyAssembly, Int) = (ReplyAssembly(), 0)
        let link: LinkID = LinkID(node: try #require(MemberID(1)), frontEnd: 0, number: 1)
        while let part = download.nextPart(upTo: 2000) {
            var writer: ByteWriter = ByteWriter()
            part.write(to: &writer)
            assembly.add(try writer.bytes.fromWire(ReplyPart.self), from: link)
            count += 1
        }
        #expect(count == 6 && download.reply.success.map { $0.valueBytes < 1000 } == true)
        #expect(assembly.complete(download.reply, number: 7, from: link).success == output)
        #expect(assembly.byteCount == 0)
    }

    @Test func `A long string is copied into its reply in slices`() {
        let bytes: [UInt8] = Array(repeating: 120, count: 3 << 20)
        let reply: KVReply = .array([.bytes(bytes), .integer(1)])
        var whole: [UInt8] = []
        ReplyWriter().append(reply, to: &whole)
        let writing: AnswerWriting = AnswerWriting(.reply(reply), ReplyWriter())
        var sizes: [Int] = [0]
        while !writing.proceed() { sizes.append(writing.bytes.count) }
        #expect(
            zip(sizes, sizes.dropFirst()).allSatisfy { $1 - $0 <= 1 << 20 + 2 } && sizes.count > 3)
        let encoder: ReplyEncoder = ReplyEncoder(reply, ReplyWriter())
        var slices: Int = 0
        for _ in 0..<100 {
            var steps: Int = 1024
            if encoder.encode(&steps) { break }
            slices += 1
        }
        let isSame: Bool = writing.bytes == whole && encoder.bytes == whole
        #expect(isSame && slices >= 3)
    }
}
