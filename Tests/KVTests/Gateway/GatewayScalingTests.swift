// SPDX-License-Identifier: Apache-2.0

import SwiftRaftLua
import Testing

@testable import KVServer
@testable import KVStateMachine
@testable import Raft

#if DEBUG
    @Suite struct `The work of an operation beside things that it does not concern` {
        /// Expects that an operation does less than twice the work at ten times the size.
        /// - Parameter prepare: Builds a gateway of a size, and returns the operation.
        private func expectFlat(
            from size: Int = 10, sourceLocation: SourceLocation = #_sourceLocation,
            _ prepare: (GatewayHarness, Int) throws -> () -> Void
        ) rethrows {
            let work: [Int] = try [size, 10 * size].map { size in
                let harness = GatewayHarness()
                let operation = try prepare(harness, size)
                harness.run()
                return withExtendedLifetime(harness) { WorkProbe.measure(operation) }
            }
            #expect(work[1] <= 2 * work[0], sourceLocation: sourceLocation)
        }

        @discardableResult
        private func connect(_ count: Int, to harness: GatewayHarness, _ line: (Int) -> String)
            -> [GatewayHarness.Client]
        {
            let clients = (0..<count).map { _ in harness.connect() }
            for (number, client) in clients.enumerated() { client.ask(line(number)) }
            harness.run()
            return clients
        }

        @Test(arguments: ["", "CLAIM 60000 "])
        func `a consumer group's commands ignore the other groups that wait`(option: String) {
            expectFlat { harness, size in
                let client = harness.connect()
                connect(size, to: harness) { "XGROUP CREATE s g\($0) $ MKSTREAM" }
                _ = client.call("XGROUP CREATE s own $", "XADD s 1-1 f v")
                connect(size, to: harness) { "XGROUP SETID s g\($0) $" }
                connect(size, to: harness) {
                    "XREADGROUP GROUP g\($0) c BLOCK 0 \(option)STREAMS s >"
                }
                #expect(harness.backEnd.blocked.count == size)
                return {
                    #expect(client.call("XREADGROUP GROUP own c STREAMS s >").contains("1-1"))
                    _ = client.call("XCLAIM s own d 0 1-1")
                    #expect(client.call("XACK s own 1-1") == ":1")
                }
            }
        }

        @Test(arguments: [
            "XGROUP SETID s g 0", "XGROUP DESTROY s g", "XNACK s g FAIL IDS 1 1-1",
            "XCLAIM s g d 0 1-1 IDLE 70000",
        ])
        func `a command for one consumer group still wakes that group`(line: String) throws {
            let harness = GatewayHarness()
            let versions = Versions(machine: KVStore.machineVersions.upperBound)
            try harness.node.applier.begin(at: Origin(members: [], versions: versions))
            let (client, waiter) = (harness.connect(), harness.connect())
            _ = client.call("XADD s 1-1 f v", "XGROUP CREATE s g 0")
            _ = client.call("XREADGROUP GROUP g c CLAIM 60000 STREAMS s >")
            #expect(waiter.call("XREADGROUP GROUP g c BLOCK 0 CLAIM 60000 STREAMS s >") == "")
            _ = client.call(line)
            #expect(waiter.answer.contains(line.contains("DESTROY") ? "NOGROUP" : "1-1"))
        }

        @Test func `each script costs the same however many others wait`() {
            let work: [Int] = [200, 1000].map { count in
                let harness = GatewayHarness()
                _ = harness.connect().call("EVAL return(1) 0")
                let clients = (0..<count).map { _ in harness.connect() }
                harness.run()
                defer { #expect(clients.allSatisfy { $0.answer == ":1" }) }
                return WorkProbe.measure {
                    for client in clients { client.ask("EVAL return(1) 0") }
                    harness.run()
                } / count
            }
            #expect(work[1] < work[0] * 3 / 2)
        }

        @Test(arguments: [
            "CLIENT TRACKING ON REDIRECT 1", "CLIENT KILL ID 3", "CLIENT LIST ID 1 2",
            "CLIENT UNBLOCK 1", "INFO", "ACL SETUSER u off",
            "PUBLISH news " + String(repeating: "x", count: 3000),
        ])
        func `a command ignores idle connections`(line: String) {
            let work: [Int] = [10, 200].map { count in
                let harness = GatewayHarness { $0.assuredBytes = 2000 }
                let (subscriber, client) = (harness.connect(), harness.connect())
                _ = subscriber.call("SUBSCRIBE news")
                _ = client.call("ACL SETUSER u on nopass")
                connect(count, to: harness) { _ in "PING" }
                return WorkProbe.measure { #expect(!client.call(line).hasPrefix("-")) }
            }
            #expect(work[1] == work[0])
        }

        @Test func `a write ignores the watchers of other keys`() {
            expectFlat { harness, size in
                let watchers = connect(size, to: harness) { "KV.WATCH PREFIX p\($0): SINCE NOW" }
                let client = harness.connect()
                _ = client.call("SET other 1")
                return {
                    _ = client.call("SET p3:k value")
                    #expect(
                        watchers.indices.filter { watchers[$0].answer.contains("value") } == [3])
                }
            }
        }

        @Test func `a write and a search ignore the indexes of other keys`() {
            expectFlat { harness, size in
                connect(size, to: harness) { "FT.CREATE i\($0) PREFIX 1 p\($0): SCHEMA n NUMERIC" }
                var steps = Int.max
                for _ in 0..<size { harness.node.applier.machine.continueUnloggedWork(steps) }
                harness.node.applier.machine.search.collectGarbage(&steps)
                let client = harness.connect()
                return {
                    _ = client.call("HSET p3:k n 1")
                    #expect(client.call("FT.SEARCH i3 * NOCONTENT").contains("p3:k"))
                }
            }
        }

        @Test func `an index gets each key that one of its prefixes covers`() throws {
            let bench = StoreBench()
            let prefixes = ["1 a", "2 ab abc", "2 abd b", "1 ab", "0"]
            let keys = ["a", "aa", "ab", "abc", "abcd", "abd", "abe", "b", "c", "0"]
            for (number, list) in prefixes.enumerated() {
                try bench.run("FT.CREATE i\(number) PREFIX \(list) SCHEMA n NUMERIC")
            }
            let counts = keys.map { key in
                key.bytes.withView { bench.store.search.mark($0, isDeferred: true) }
            }
            #expect(counts == [2, 2, 4, 4, 4, 5, 4, 2, 1, 1])
        }

        @Test func `a change of one user compares few others`() {
            expectFlat(from: 20) { harness, size in
                connect(size, to: harness) { "ACL SETUSER u\($0) on" }
                let client = harness.connect()
                return { #expect(client.call("ACL SETUSER u7 off") == "+OK") }
            }
        }

        @Test func `a full script cache evicts without a scan for each script`() throws {
            let work: [Int] = try [20, 200].map { size in
                var cache = ScriptCache(limit: size * 1040)
                let texts = (0..<size + 400).map { "return \(10_000 + $0)".bytes }
                let scripts = try texts.map { try LuaScript($0) }
                for number in 0..<size { cache.add(scripts[number], text: texts[number]) }
                defer { #expect(cache.count == size && cache.contains(scripts[0].digest)) }
                return WorkProbe.measure {
                    for number in size..<texts.count {
                        _ = cache.use(withText: texts[0])
                        cache.add(scripts[number], text: texts[number])
                    }
                }
            }
            #expect(work[1] < 2 * work[0])
        }
    }
#endif
