// SPDX-License-Identifier: Apache-2.0

import SwiftRaftLua
import SwiftRaftSearch
import Testing

@testable import KVGateway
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

        @Test func `a group is woken although its entry has used too many groups to list`() throws {
            let harness = GatewayHarness()
            let versions = Versions(machine: KVStore.machineVersions.upperBound)
            try harness.node.applier.begin(at: Origin(members: [], versions: versions))
            let (client, waiter) = (harness.connect(), harness.connect())
            _ = client.call("XADD s 1-1 f v", "XGROUP CREATE s g $")
            #expect(waiter.call("XREADGROUP GROUP g c BLOCK 0 STREAMS s >") == "")
            let ack = "redis.call([[XACK]],[[s]],([[n]]):rep(400000),[[1-1]]);"
            let rewind = "return(redis.call([[XGROUP]],[[SETID]],[[s]],[[g]],0))"
            #expect(client.call("EVAL \(ack + ack + ack + rewind) 0") == "+OK")
            #expect(waiter.answer.contains("1-1"))
        }

        @Test func `the list of an entry's groups has a limit`() {
            var groups = ChangedGroups()
            let counts: [Int?] = (0..<4).map { _ in
                [UInt8](repeating: 1, count: 200_000).withView { groups.add($0, of: $0, in: 0) }
                return groups.all?.count
            }
            #expect(counts == [1, 2, nil, nil])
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

        @Test func `a change of one index ignores the others`() throws {
            let work: [Int] = try [10, 100].map { size in
                let bench = StoreBench()
                for number in 0..<size {
                    try bench.run("FT.CREATE i\(number) PREFIX 1 p\(number): SCHEMA n NUMERIC")
                }
                let lines = [
                    "FT.CREATE own PREFIX 1 own: SCHEMA n NUMERIC", "FT.ALTER own SCHEMA ADD t TAG",
                    "FT.ALIASADD a own", "FT.ALIASDEL a", "FT.DROPINDEX own",
                ]
                return WorkProbe.measure {
                    for line in lines { #expect((try? bench.run(line)) == .ok) }
                }
            }
            #expect(work[1] == work[0])
        }

        @Test func `a catalog that has been changed in place equals a restored one`() throws {
            let bench = StoreBench()
            let lines = [
                "FT.CREATE i PREFIX 2 ab abc SCHEMA n NUMERIC",
                "FT.CREATE j PREFIX 1 a SCHEMA t TEXT",
                "FT.CREATE k PREFIX 1 abcd SCHEMA t TEXT", "HSET abcd n 1 t word",
                "FT.ALIASADD x i",
                "FT.ALIASADD y j", "FT.ALIASUPDATE y k", "FT.ALIASADD z j",
                "FT.ALTER x SCHEMA ADD t TEXT", "FT.DROPINDEX z", "HSET abcde t word",
            ]
            for line in lines { try bench.run(line) }
            let restored = try StoreBench(restoring: bench.captured)
            for line in ["FT.SEARCH x word NOCONTENT", "FT.SEARCH y word NOCONTENT", "FT.INFO z"] {
                #expect(try bench.run(line) == restored.run(line))
            }
            let (one, other) = (bench.store.search, restored.store.search)
            #expect(one.digest == other.digest && one.byteCount == other.byteCount)
            #expect(one.catalog.byteCount == other.catalog.byteCount)
        }

        @Test func `a prefix counts against the overlap of longer and shorter ones`() throws {
            let bench = StoreBench()
            func create(_ name: String, _ prefixes: String) throws -> Bool {
                try bench.run("FT.CREATE \(name) PREFIX \(prefixes) SCHEMA n NUMERIC") == .ok
            }
            for name in ["i", "j"] {
                #expect(try create(name, "15" + String(repeating: " ab", count: 15)))
            }
            #expect(try create("k", "2 abc abd") && create("l", "1 a"))
            for prefixes in ["0", "1 ab", "2 x abcd"] { #expect(try !create("m", prefixes)) }
            #expect(try create("m", "1 abe"))
            try bench.run("FT.DROPINDEX l")
            #expect(try create("n", "0"))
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

        @Test func `a table of many users tells which of them have been replaced`() throws {
            var random = SplitMix64(seed: 1)
            var (table, names) = (UserTable.empty, Set([User.defaultName]))
            var older: UserTable = table
            for step in 0..<500 {
                let name = "u\(random.next() % 150)".bytes
                if step < 250 || step % 5 == 0 {
                    table = try table.setting(name, [], at: .zero)
                    names.insert(name)
                } else {
                    table = try table.removing([name]).0
                    names.remove(name)
                }
                guard step % 25 == 24 else { continue }
                #expect(table.all.map(\.name) == names.sorted { $0.lexicographicallyPrecedes($1) })
                let replaced = older.all.filter { table.user(named: $0.name) !== $0 }
                #expect(table.replacedUsers(of: older).map(\.name) == replaced.map(\.name))
                older = table
            }
        }

        @Test func `a loaded script is not compiled again, however many others have run`() throws {
            let bench = StoreBench()
            bench.store.scripting.scripts = ScriptCache(limit: 2100)
            let texts = (1...5).map { "return \($0)".bytes }
            for text in texts { try bench.run("SCRIPT LOAD", text) }
            for number in 6...9 { try bench.run("EVAL return(\(number)) 0") }
            var cache: ScriptCache = bench.store.scripting.scripts
            #expect(try texts.allSatisfy { cache.use(named: try LuaScript($0).digest) != nil })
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
