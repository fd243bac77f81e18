// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `Enabling sharding in a store` {
    private let enable: KVCommand = KVCommand(DirectoryChange.enable(groups: 2, replicas: 1))

    @Test func `indexes the existing keys, which can then move out`() throws {
        let directory: GroupBench = GroupBench()
        try directory.run("MSET " + (0..<200).map { "k\($0) x" }.joined(separator: " "))
        try directory.require(enable)
        directory.check()
        let before: [[UInt8]: [UInt8]] = directory.contents()
        let group: GroupBench = try .dataGroup(1)
        try MoveBench(from: directory, to: group).finish()
        #expect(before.count == 200 && group.contents() == before)
        #expect(try directory.apply(enable) == .outdated)
    }

    @Test func `indexes a slot with very many keys in order`() throws {
        let directory: GroupBench = GroupBench()
        try directory.run("MSET " + (0..<1200).map { "{a}\($0) x" }.joined(separator: " "))
        try directory.require(enable)
        var positions: [UInt64] = []
        _ = directory.follower.store.databases.first.shards.slotIndex?.visit("a".slot, from: 0) {
            positions.append($0)
            return true
        }
        #expect(positions.count == 1200 && positions == positions.sorted())
    }

    @Test func `before version 16 it is refused while another database holds keys`() throws {
        let directory: GroupBench = GroupBench()
        (directory.leader.version, directory.follower.version) = (
            MachineVersion(15), MachineVersion(15)
        )
        try directory.apply(KVCommand("SET k v PX 100".words, database: 3))
        #expect(try directory.apply(enable) == .error(.otherDatabasesInUse))
        #expect(directory.slots == nil)
        directory.leader.now += 100
        #expect(try directory.apply(enable) == .ok)
    }

    @Test func `a store with keys cannot become a data group, and the directory takes no slots`()
        throws
    {
        let store: GroupBench = GroupBench()
        #expect(try store.step(.initialize(group: .directory, secret: 1)) == .outdated)
        #expect(try store.step(.initialize(group: .elsewhere, secret: 1)) == .outdated)
        try store.run("SET k v")
        #expect(try store.step(.initialize(group: 1, secret: 1)) == .outdated)
        #expect(try GroupBench.directory().step(.copy(id: 2, chunk: 0)) == .outdated)
    }

    @Test func `an unsharded store redirects a routed command`() throws {
        let store: GroupBench = GroupBench()
        let routed: KVCommand = try KVCommand("SET", "k", "v").routed(store.route("k".slot))
        #expect(try store.apply(routed) == .redirect)
        #expect(store.contents().isEmpty)
    }

    @Test func `the keys of a slot can be counted and listed`() throws {
        let group: GroupBench = try .owningAll()
        try group.run("MSET {a}1 x {a}2 x {a}3 x")
        try group.run("SET b x")
        #expect(try group.run("KV.SLOTKEYS \("a".slot) COUNT") == .integer(3))
        #expect(try group.run("KV.SLOTKEYS \("b".slot) 9") == .array([.text("b")]))
        #expect(try group.run("KV.SLOTKEYS \("a".slot) 0") == .array([]))
        #expect(try group.run("KV.SLOTKEYS 16384 COUNT") == .error(.syntax))
    }
}

@Suite struct `The commands of sharding` {
    private static let internalNames: [String] = ShardCommands.all.map(\.name.description)

    @Test(arguments: internalNames + ["kv.group", "kv.forward"])
    func `are unknown to scripts before their machine version, and refused from then on`(
        name: String
    )
        throws
    {
        func replies(to name: String, in version: MachineVersion) throws -> [KVReply] {
            let bench: StoreBench = StoreBench()
            bench.version = version
            let arity: Int = abs(CommandID(named: name.bytes)?.spec.arity ?? 1)
            let words: [[UInt8]] = [name.bytes] + Array(repeating: "1".bytes, count: arity - 1)
            return try ["pcall", "acl_check_cmd"].map {
                let script: String = "return redis.\($0)(unpack(ARGV))"
                return bench.apply(try KVCommand(["EVAL".bytes, script.bytes, "0".bytes] + words))
            }
        }
        let first: MachineVersion = ["kv.endsession": 16, "kv.cachescript": 17][name] ?? 12
        for version: MachineVersion in [4, 8, 11, 15, 16] where version < first {
            #expect(try replies(to: name, in: version) == replies(to: "nosuch", in: version))
        }
        #expect(
            try replies(to: name, in: first)[0].text?.contains("not allowed from script") == true)
    }

    @Test(arguments: internalNames)
    func `that are internal can neither be sent nor be seen by clients`(name: String) {
        let harness: GatewayHarness = GatewayHarness()
        let client: GatewayHarness.Client = harness.connect()
        #expect(client.call("\(name) 1 1").hasPrefix("-ERR unknown command"))
        #expect(client.call("COMMAND INFO \(name)", "COMMAND DOCS \(name)") == "*1|$-1|*0")
        #expect(client.call("COMMAND LIST FILTERBY PATTERN \(name)") == "*0")
        #expect(client.call("COMMAND GETKEYS \(name) 1 1") == "-ERR Invalid command specified")
        #expect(client.call("ACL SETUSER app +\(name)").contains("Unknown command"))
        #expect(!client.call("ACL CAT admin").contains("|\(name)|"))
    }

    @Test func `KV.GROUP needs the admin category`() {
        let harness: GatewayHarness = GatewayHarness()
        let client: GatewayHarness.Client = harness.connect()
        #expect(client.call("ACL SETUSER app on nopass +@all -@admin") == "+OK")
        #expect(client.call("ACL DRYRUN app KV.GROUP ADD 1").contains("no permissions"))
        #expect(client.call("ACL DRYRUN default KV.GROUP ADD 1") == "+OK")
    }
}

@Suite struct `Scripts in a sharded store` {
    let directory: GroupBench
    let group: GroupBench

    private let library: [UInt8] =
        "#!lua name=a\nredis.register_function('get', function(keys) return 1 end)".bytes

    init() throws {
        directory = try .directory()
        group = try .owningAll()
        (directory.disturbance, group.disturbance) = (.restore, .restore)
    }

    private var definitions: Definitions {
        Definitions(of: directory.leader.store, at: LogIndex(directory.leader.index))
    }

    private func call(_ line: String, keys: String = "1 {a}1") throws -> KVReply {
        let head: [[UInt8]] = ["EVAL".bytes, ScenarioBench.script.bytes]
        return try group.run(KVCommand(head + keys.words + line.words))
    }

    @Test func `use only the slot of their declared keys`() throws {
        #expect(try call("INCR {a}2") == .integer(1))
        #expect(try call("INCR b") == .error(.foreignKeyInScript.afterRollback))
        #expect(try call("GET {a}2", keys: "0") == .error(.foreignKeyInScript.afterRollback))
        #expect(try call("DBSIZE") == .error(.database0InScript.afterRollback))
        #expect(try call("MGET {a}2 b") == .error(.crossSlot.afterRollback))
        #expect(try call("MOVE {a}2 1") == .error(.otherDatabaseInScript.afterRollback))
        #expect(try call("FLUSHALL") == .error(.flushInScript.afterRollback))
        let select: String = "redis.call('SELECT', 1) return redis.pcall('SET', KEYS[1], 1)"
        #expect(
            try group.run("EVAL", select.bytes, "1".bytes, "a".bytes)
                == .error(.otherDatabaseInScript.afterRollback))
        #expect(group.contents().count == 1 && group.stagedCount == 0)
    }

    @Test func `get the directory's functions and users, and never older ones`() throws {
        try directory.run("FUNCTION LOAD", library)
        try directory.run("KV.SETUSER app on")
        let first: Definitions = definitions
        try group.require(first.update)
        #expect(try group.run("FCALL get 1 a") == .integer(1))
        let user: User? = group.leader.store.users.user(named: "app".bytes)
        #expect(user != nil)

        try directory.run("FUNCTION DELETE a")
        try directory.run("KV.DELUSER app")
        try group.require(definitions.update)
        try group.require(first.update)
        #expect(try group.run("FCALL get 1 a") == .error(KVError("ERR Function not found")))
        let hasNoUsers: Bool = group.leader.store.users.isEmpty
        #expect(hasNoUsers)
        #expect(try directory.apply(first.update) == .outdated)
    }

    @Test func `get a script from the directory, and lose it when that is flushed`() throws {
        guard case .bytes(let digest) = try directory.run("SCRIPT LOAD", "return 7".bytes) else {
            throw KVError("no digest")
        }
        let name: String = String(decoding: digest, as: UTF8.self)
        try group.apply(try #require(definitions.load(scriptNamed: name, in: 17)))
        #expect(try group.run("EVALSHA \(name) 1 a") == .integer(7))
        try directory.run("SCRIPT FLUSH")
        try group.require(definitions.update)
        #expect(try group.run("EVALSHA \(name) 1 a").text?.hasPrefix("NOSCRIPT") == true)
        #expect(definitions.load(scriptNamed: name, in: 17) == nil)
    }

    @Test func `keep a script only if the directory does`() throws {
        func isKept(after words: [[UInt8]]) throws -> Bool {
            let name: String = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
            try directory.apply(try KVCommand(words))
            try group.apply(try #require(definitions.load(scriptNamed: name, in: 17)))
            #expect(try group.run("EVALSHA \(name) 1 a") == .integer(1))
            return group.leader.store.hasScript(named: name, isKept: true)
        }
        #expect(try !isKept(after: Definitions.cacheCommand(for: "return 1".bytes, in: 17)))
        #expect(try isKept(after: ["SCRIPT".bytes, "LOAD".bytes, "return 1".bytes]))
    }

    @Test func `the directory's version rises with a change in a routed command too`() throws {
        let load: KVCommand = try KVCommand(["FUNCTION".bytes, "LOAD".bytes, library])
        try directory.apply(load.routed(directory.route(0)))
        #expect(definitions.version == 1)
        // Cluster clients send it to every node.
        #expect(try directory.apply(load) == .text("a"))
        #expect(definitions.version == 1)
    }
}
