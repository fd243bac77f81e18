// SPDX-License-Identifier: Apache-2.0

import SwiftRaftSupport
import Synchronization
import Testing

@testable import KVControl
@testable import KVGateway

@Suite struct `A client that writes before it reads` {
    /// A gateway with small limits per connection, the keys `short` and `long`, and a log.
    private final class Scene {
        let harness: GatewayHarness
        let other: GatewayHarness.Client
        private let lines: Lines = Lines()

        private final class Lines: Sendable {
            let all: Mutex<[String]> = Mutex([])
        }

        init(memory: Int = 8 << 20, ioThreads: Int = 0) {
            harness = GatewayHarness(ioThreads: ioThreads) { [lines] in
                ($0.clientMemory, $0.maximumOutputBytes) = (memory, 4000)
                ($0.assuredBytes, $0.maximumUnreadBytes, $0.maximumPipeline) = (2000, 500, 16)
                $0.process.services.warn = { record in
                    lines.all.withLock { $0.append(record.description) }
                }
            }
            other = harness.connect()
            #expect(other.call("SETRANGE short 199 x", "SETRANGE long 2999 x") == ":200|:3000")
        }

        var log: [String] { lines.all.withLock { $0 } }

        func connect(_ address: String = "127.0.0.1:50000") -> GatewayHarness.Client {
            let client: GatewayHarness.Client = harness.connect(address)
            client.take(0)
            return client
        }

        /// Writes as to a blocking socket, and gives up when that has taken nothing for a second.
        /// - Returns: The bytes that are left.
        @discardableResult
        func write(_ bytes: [UInt8], to client: GatewayHarness.Client) -> [UInt8] {
            var (rest, waits): (ArraySlice<UInt8>, Int) = (bytes[...], 0)
            while !rest.isEmpty, waits < 10, !client.isClosed {
                if client.interest?.reads == false {
                    harness.advance(milliseconds: 100)
                    waits += 1
                } else {
                    client.send(Array(rest.prefix(1000)))
                    (rest, waits) = (rest.dropFirst(1000), 0)
                }
                harness.run()
            }
            return Array(rest)
        }

        func readAll(_ client: GatewayHarness.Client) -> String {
            repeat { client.takeAll(1) } while client.interest?.writes == true && !client.isClosed
            return client.received
        }
    }

    private static let padding: String = String(repeating: " ", count: 100)

    /// The commands with an `INCR n` after each repetition.
    private func pipeline(_ commands: String, count: Int) -> [UInt8] {
        Array(String(repeating: "\(commands)\r\nINCR n\(Self.padding)\r\n", count: count).utf8)
    }

    private func counters(in replies: String) -> [Int] {
        replies.utf8.split(separator: UInt8(ascii: "\n")).filter { $0.first == UInt8(ascii: ":") }
            .compactMap { Int(String(decoding: $0.dropFirst().dropLast(), as: UTF8.self)) }
    }

    @Test(
        arguments: [
            "GET short", "GET long", "MGET long short", "GETEX long", "INFO clients",
            "MULTI\r\nGET short\r\nSET k v\r\nEXEC", "ECHO \(String(repeating: "e", count: 300))",
            "EVAL \"return redis.call('GET', KEYS[1])\" 1 short",
        ], [0, 2])
    func `has all its commands executed, and gets their replies later`(
        commands: String, ioThreads: Int
    ) {
        let scene = Scene(ioThreads: ioThreads)
        let client = scene.connect()
        #expect(scene.write(pipeline(commands, count: 60), to: client).isEmpty)
        scene.harness.pass(seconds: 2)
        #expect(scene.other.call("GET n") == "$2|60")
        #expect(counters(in: scene.readAll(client)) == Array(1...60))
        #expect(scene.log.isEmpty && scene.harness.isIdle)
        scene.harness.pass(seconds: 1)
        #expect(scene.harness.gateway.frontEnds.allSatisfy { $0.nextDeadline == nil })
    }

    @Test(arguments: [0, 2])
    func `is served within the budget although its replies exceed it`(ioThreads: Int) {
        let scene = Scene(memory: 60_000, ioThreads: ioThreads)
        // The second round needs the memory that the first has returned.
        for round in 0..<2 {
            let client = scene.connect()
            #expect(scene.write(pipeline("MGET long", count: 200), to: client).isEmpty)
            client.endInput()
            #expect(scene.other.call("MGET long").utf8.count > 3000)
            #expect((30_000...60_000).contains(scene.harness.heldBytes))
            #expect(counters(in: scene.readAll(client)) == (1...200).map { $0 + 200 * round })
            #expect(client.isClosed)
        }
        #expect(scene.log.isEmpty)
    }

    @Test func `is named in the log once if its commands keep waiting`() {
        let scene = Scene(memory: 60_000)
        let client = scene.connect("10.0.0.1:7")
        scene.write(pipeline("MGET long", count: 50), to: client)
        scene.harness.pass(seconds: 60)
        #expect(scene.log.count == 1 && !client.isClosed)
        #expect(scene.log.allSatisfy { $0.contains("commands wait") && $0.contains("10.0.0.1:7") })
        #expect(counters(in: scene.readAll(client)) == Array(1...50))
    }

    @Test(arguments: [0, 2])
    func `is disconnected past the budget if it is the largest, and the others go on`(
        ioThreads: Int
    ) {
        let scene = Scene(memory: 100_000, ioThreads: ioThreads)
        let (small, large) = (scene.connect("10.0.0.1:1"), scene.connect("10.0.0.2:2"))
        scene.write(pipeline("GET long", count: 50), to: small)
        #expect(!scene.write(pipeline("GET long", count: 1000), to: large).isEmpty)
        let rest: [UInt8] = scene.write(pipeline("GET long", count: 50), to: small)
        #expect(!rest.isEmpty && scene.harness.heldBytes <= 100_000)
        scene.harness.pass(seconds: 11)
        #expect(large.isClosed && !small.isClosed)
        let evictions: [String] = scene.log.filter { $0.hasPrefix("disconnecting a client") }
        #expect(evictions.count == 1)
        #expect(evictions.allSatisfy { $0.contains("10.0.0.2:2") && $0.contains("largest") })
        #expect(scene.write(rest, to: small).isEmpty)
        #expect(counters(in: scene.readAll(small)).count == 100)
        #expect(scene.other.call("INFO stats").contains("|evicted_clients:1|"))
    }

    @Test(arguments: [0, 2])
    func `is disconnected although it reads slowly, if it is the largest and another is deadlocked`(
        ioThreads: Int
    ) {
        let scene = Scene(memory: 100_000, ioThreads: ioThreads)
        let (small, large) = (scene.connect("10.0.0.1:1"), scene.connect("10.0.0.2:2"))
        #expect(!scene.write(pipeline("GET long", count: 1000), to: large).isEmpty)
        #expect(!scene.write(pipeline("GET long", count: 100), to: small).isEmpty)
        for _ in 0..<12 where !large.isClosed {
            large.take(10)
            scene.harness.pass(seconds: 1)
        }
        #expect(large.isClosed && !small.isClosed)
    }

    @Test func `is slowed down instead if it reads a little now and then`() {
        let scene = Scene(memory: 40_000)
        let client = scene.connect()
        var rest: [UInt8] = scene.write(pipeline("MGET long", count: 300), to: client)
        for _ in 0..<10 {
            scene.harness.pass(seconds: 7)
            client.take(1000)
        }
        #expect(!rest.isEmpty && !client.isClosed && scene.harness.heldBytes <= 44_000)
        client.take(nil)
        rest = scene.write(rest, to: client)
        #expect(rest.isEmpty && counters(in: scene.readAll(client)) == Array(1...300))
    }

    @Test func `has few replies buffered while it keeps reading`() {
        let scene = Scene()
        let client = scene.connect()
        client.send(pipeline("MGET long", count: 50))
        for _ in 0..<20 {
            scene.harness.advance(milliseconds: 20)
            client.take(100)
            scene.harness.run()
        }
        #expect(scene.harness.heldBytes < 20_000 && client.interest?.reads == false)
    }

    @Test func `can write its pipeline behind a blocking command`() {
        let scene = Scene()
        let client = scene.harness.connect()
        client.ask("BLPOP queue 0")
        #expect(scene.write(pipeline("PING", count: 50), to: client).isEmpty)
        #expect(scene.other.call("RPUSH queue e") == ":1")
        #expect(counters(in: scene.readAll(client)) == Array(1...50))
    }

    @Test func `can write its pipeline as a subscriber`() {
        let scene = Scene()
        let client = scene.connect()
        client.ask("SUBSCRIBE news")
        let pings = String(repeating: "PING \(String(repeating: "p", count: 200))\r\n", count: 100)
        #expect(scene.write(Array(pings.utf8), to: client).isEmpty)
        #expect(scene.readAll(client).split(separator: "pong").count == 101)
    }

    @Test func `can finish writing after QUIT, and gets the replies before it`() {
        let scene = Scene()
        let client = scene.connect()
        client.ask("INCR n", "QUIT")
        scene.harness.run()
        #expect(scene.write(pipeline("PING", count: 50), to: client).isEmpty)
        #expect(scene.readAll(client) == ":1\r\n+OK\r\n" && client.isClosed)
    }

    @Test func `gets no memory before it has authenticated, and is disconnected`() {
        let scene = Scene()
        #expect(scene.other.call("ACL SETUSER default resetpass >secret") == "+OK")
        let client = scene.connect()
        #expect(!scene.write(pipeline("GET short", count: 200), to: client).isEmpty)
        scene.harness.pass(seconds: 11)
        #expect(client.isClosed && scene.log.contains { $0.contains("not authenticated") })
    }
}
