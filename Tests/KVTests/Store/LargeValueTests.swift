// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension KVReply {
    fileprivate var items: [KVReply] { if case .array(let items) = self { items } else { [] } }
}

/// Values above 32 MiB. The tests compare them with `memcmp`, and never print them.
@Suite(.serialized) struct LargeValueTests {
    private static let length: Int = 32 << 20 + 1001
    private let value: [UInt8] = {
        var bytes: [UInt8] = []
        bytes.append(zeros: length)
        for offset in stride(from: 0, to: length, by: 4099) { bytes[offset] = UInt8(offset % 251) }
        return bytes
    }()
    private let kv = StoreBench()

    private static func isSame(_ reply: KVReply?, _ expected: [UInt8]) -> Bool {
        guard case .bytes(let bytes) = reply else { return false }
        return bytes.withView { left in expected.withView { left == $0 } }
    }

    /// Appends a last argument to a command, with one copy.
    private func command(_ line: String, _ last: [UInt8]) throws -> KVCommand {
        var bytes: [UInt8] = Array(try KVCommand(line.words + [[]]).bytes.dropLast(4))
        bytes += withUnsafeBytes(of: UInt32(last.count).littleEndian, Array.init)
        last.withView { bytes.append($0) }
        var reader = ByteReader(bytes)
        return try KVCommand(from: &reader)
    }

    /// - Returns: The reply, and the number of slices of 1 MiB that it took.
    private func runInSlices(_ command: KVCommand, on bench: StoreBench) -> (KVReply, Int) {
        bench.index += 1
        bench.tick()
        let context = ApplyContext(
            index: LogIndex(bench.index), term: Term(1), now: ClusterTime(milliseconds: bench.now),
            version: bench.version, steps: 1024)
        var (reply, slices) = (bench.store.begin(command, context), 1)
        while reply == nil {
            bench.disk?.runJobs()
            (reply, slices) = (bench.store.proceed(1024), slices + 1)
        }
        return (reply ?? .null, slices)
    }

    /// - Returns: The reply, and the most bytes that the store has copied or hashed in one slice.
    private func longestSlice(of command: KVCommand) -> (reply: KVReply, bytes: Int) {
        kv.index += 1
        kv.tick()
        let context = ApplyContext(
            index: LogIndex(kv.index), term: Term(1), now: ClusterTime(milliseconds: kv.now),
            version: kv.version, steps: 1024)
        var reply: KVReply?
        var most: Int = WorkProbe.measure { reply = kv.store.begin(command, context) }
        while reply == nil {
            most = max(most, WorkProbe.measure { reply = kv.store.proceed(1024) })
        }
        return (reply ?? .null, most)
    }

    @Test func `the limits depend on the machine version`() throws {
        kv.version = MachineVersion(16)
        #expect(try kv.run("SETRANGE k 33554432 x").text?.hasSuffix("33554432 bytes") == true)
        #expect(try kv.run("SETBIT k 268435456 1").text?.hasSuffix("33554432 bytes") == true)
        #expect(try kv.run("BITFIELD k SET u8 268435456 1").text?.hasPrefix("ERR bit") == true)
        kv.version = MachineVersion(17)
        #expect(
            try kv.run("SETRANGE k 536870912 x").text
                == "ERR string exceeds maximum allowed size (proto-max-bulk-len)")
        #expect(throws: KVError("ERR bit offset is not an integer or out of range")) {
            try KVCommand("SETBIT k 4294967296 1".words)
        }
        #expect(try kv.size() == .integer(0))
    }

    @Test(.slow) func `only a command beyond the earlier limits needs version 17`() throws {
        let fitting: [UInt8] = value.withView { $0[0..<32 << 20].bytes }
        let (set, large) = (try command("SET k", fitting), try command("SET k", value))
        let route = SlotRoute(slot: 0, epoch: 1)
        #expect(KVStore.requiredVersion(of: set) == .first)
        #expect(KVStore.requiredVersion(of: set.routed(route)) == .first)
        for command in [
            large, large.routed(route), KVCommand(atomically: [large]),
            KVCommand(atomically: [set, set]), try command("XADD s * f", fitting),
        ] {
            #expect(KVStore.requiredVersion(of: command) == MachineVersion(17))
        }
        for line in ["JSON.SET k $", "BF.ADD k", "PUBLISH c"] {
            #expect(throws: KVError.tooLarge(limit: 32 << 20)) {
                try KVCommand(line.words + [value])
            }
        }
    }

    @Test(.slow, arguments: ["SET k", "APPEND k", "SETRANGE k 0", "MSET a 1 k", "GETSET k"])
    func `a long string is written in slices, with the same result as in one piece`(line: String)
        throws
    {
        let (whole, command) = (StoreBench(), try command(line, value))
        let (reply, slices) = runInSlices(command, on: kv)
        #expect(slices > 32 && reply == whole.apply(command))
        #expect(kv.stateHash == whole.stateHash)
        #expect(Self.isSame(try kv.run("GET k"), value))
        kv.store._checkInvariants()
    }

    @Test(.slow) func `changes give the same state in place, in slices and in a script`() throws {
        let scripted = StoreBench()
        for line in [
            "SET k start PX 5000", "SETBIT k 300000000 1", "APPEND k tail", "COPY k shared",
            "SETRANGE k 3 middle", "COPY k other", "BITFIELD k GET u8 0 INCRBY u8 8 0",
            "BITFIELD k INCRBY u8 8 1", "SETBIT k 7 0", "RENAME shared renamed", "SET other short",
        ] {
            let call = "return(redis.call(unpack(ARGV)))"
            let (reply, _) = runInSlices(try KVCommand(line.words), on: kv)
            #expect(try scripted.run("EVAL \(call) 0 \(line)") == reply, "\(line)")
            #expect(
                kv.store.databases.first.shards.digest
                    == scripted.store.databases.first.shards.digest, "\(line)")
        }
        #expect(try kv.ask("GETRANGE k 0 9") == .text("ruamiddle\0"))
        #expect(try kv.ask("GETRANGE renamed 0 5") == .text("start\0"))
        #expect(try kv.ask("GETRANGE k -5 -1") == .bytes([128] + "tail".bytes))
        #expect(try kv.pttl("k") == .integer(5000))
        kv.store._checkInvariants()
    }

    @Test(.slow) func `a change copies a long string only while it is shared`() throws {
        let setBit = { (bit: Int) in
            runInSlices(try KVCommand("SETBIT k \(bit) 1".words), on: kv).1
        }
        #expect(try setBit(300_000_000) > 32)
        #expect(try setBit(300_001_000) <= 2)
        let before: [UInt8] = kv.captured
        _ = kv.store.beginCapture()
        #expect(try setBit(1) > 32)
        #expect(try setBit(2) <= 2)
        var writer = ByteWriter()
        while kv.store.writeCapture(1024, to: &writer) == .more {}
        #expect(Self.isSame(.bytes(writer.bytes), before))
        let restored = try StoreBench(restoring: before)
        #expect(
            try restored.ask("BITFIELD_RO k GET u8 0 GET u1 300001000").items == [
                .integer(0), .integer(1),
            ])
    }

    @Test(.slow) func `a transaction that meets a limit restores a long string`() throws {
        try kv.run("SETRANGE k 40000000 x")
        let digest: UInt64 = kv.store.databases.first.shards.digest
        let lines = ["APPEND k y", "SETBIT k 1 1", "SET k short", "SETRANGE a 17000 x", "LCS a a"]
        let transaction = KVCommand(atomically: try lines.map { try KVCommand($0.words) })
        #expect(runInSlices(transaction, on: kv).0.isRollback)
        #expect(kv.store.databases.first.shards.digest == digest)
        kv.store._checkInvariants()
    }

    @Test(.long) func `bits of long strings are counted, found and combined`() throws {
        for line in ["SETBIT a 300000000 1", "SETBIT a 9 1", "SETBIT b 9 1", "SETBIT b 10 1"] {
            try kv.run(line)
        }
        #expect(try kv.ask("BITPOS a 1 2") == .integer(300_000_000))
        #expect(try kv.ask("BITPOS a 1 2 -2") == .integer(-1))
        for (operation, count) in [("AND d a b", 1), ("XOR d b a", 2), ("DIFF d b a", 1)] {
            let (reply, slices) = runInSlices(try KVCommand("BITOP \(operation)".words), on: kv)
            #expect(reply == .integer(37_500_001) && slices > 32)
            #expect(try kv.run("BITCOUNT d") == .integer(Int64(count)), "\(operation)")
        }
    }

    @Test(.long) func `a string has up to 512 MiB`() throws {
        #expect(try kv.run("SETBIT k 4294967295 1") == .integer(0))
        #expect(try kv.ask("STRLEN k") == .integer(512 << 20))
        #expect(try kv.ask("GETBIT k 4294967295") == .integer(1))
        #expect(try kv.run("APPEND k x").text?.hasPrefix("ERR string exceeds") == true)
        #expect(try kv.run("MGET k k").isTooLarge)
        #expect(try StoreBench(restoring: kv.captured).stateHash == kv.stateHash)
    }

    /// How to add short and long elements, and how to read the long one.
    private static let collections: [(add: String, addLong: String, read: String)] = [
        ("HSET k f# v", "HSET k long", "HGET k long"),
        ("RPUSH k #", "LINSERT k AFTER 2", "LINDEX k 2"),
        ("ZADD k # m#", "ZADD k 2.5", "ZRANGE k 2 2"),
        ("XADD k #-1 f v", "XADD k 3-2 f", "XRANGE k 3-2 3-2"),
    ]

    private func lastString(of reply: KVReply) -> KVReply {
        reply.items.last.map(lastString) ?? reply
    }

    @Test(.slow, arguments: collections.indices)
    func `a long element survives value files, manifests and snapshots`(number: Int) throws {
        let (kind, disk) = (Self.collections[number], ValueDisk())
        let cold = StoreBench(on: disk)
        func add(_ numbers: ClosedRange<Int>) throws -> [KVCommand] {
            try numbers.map { try KVCommand(kind.add.replacing("#", with: "\($0)").words) }
        }
        for command in try add(1...3) + [command(kind.addLong, value)] + add(4...6) {
            #expect(runInSlices(command, on: cold).0 == kv.apply(command))
            cold.settle()
        }
        #expect(disk.statistics.usage.coldBytes > Self.length)
        try cold.takeSnapshot(to: disk)
        try disk.load(into: cold)
        let restored = try StoreBench(restoring: kv.captured)
        #expect(cold.stateHash == kv.stateHash && restored.stateHash == kv.stateHash)
        for bench in [kv, cold, restored] {
            #expect(Self.isSame(lastString(of: try bench.run(kind.read)), value))
        }
        kv.store._checkInvariants()
    }

    @Test(.slow) func `a long string goes to disk, and is changed after it has come back`() throws {
        let disk = ValueDisk()
        let cold = StoreBench(on: disk)
        for command in try [command("SET k", value)]
            + ["COPY k c", "APPEND k x", "SETBIT c 1 1"].map({ try KVCommand($0.words) })
        {
            #expect(runInSlices(command, on: cold).0 == kv.apply(command))
            cold.settle()
            #expect(cold.store.allocator.usedBytes < 1 << 20)
        }
        try cold.takeSnapshot(to: disk)
        try disk.load(into: cold)
        #expect(cold.stateHash == kv.stateHash)
        #expect(Self.isSame(try cold.run("GET k"), value + "x".bytes))
    }

    @Test(.slow) func `a move sends long strings and elements in parts`() throws {
        let (source, target) = (try GroupBench.directory(), try GroupBench.dataGroup(1))
        for line in ["SET {k}s", "RPUSH {k}l", "RPUSH {k}l short"] {
            try source.apply(command(line, value).routed(source.route("k".slot)))
        }
        let move = try MoveBench(from: source, to: target)
        move.chunkBytes = 4 << 20
        try move.finish()
        #expect(Self.isSame(try target.run("GET {k}s"), value))
        #expect(Self.isSame(try target.run("LINDEX {k}l 2"), value))
    }

    @Test(.slow, arguments: [0, 2000])
    func `undoing an append restores a string, also one that had become long`(missing: Int) throws {
        let old = Array(value.dropLast(missing))
        _ = kv.apply(try command("SET k", old))
        let script = "redis.call('APPEND', 'k', ARGV[1]) redis.call('SET', ('k'):rep(70000), 1)"
        let reply = try kv.run("EVAL", script.bytes, "0".bytes, Array(value.prefix(3000)))
        #expect(reply.isError)
        #expect(Self.isSame(try kv.run("GET k"), old))
        kv.store._checkInvariants()
    }

    @Test(.long, arguments: [("SET k", "GET r"), ("XADD k 1-1 f", "XRANGE r - +")])
    func `DUMP and RESTORE keep a long value`(write: String, read: String) throws {
        _ = kv.apply(try command(write, value))
        guard case .bytes(let payload) = try kv.run("DUMP k") else {
            Issue.record("no payload")
            return
        }
        #expect(kv.apply(try command("RESTORE r 0", payload)) == .ok)
        #expect(Self.isSame(lastString(of: try kv.run(read)), value))
    }

    private func transaction(_ lines: String...) throws -> KVCommand {
        KVCommand(atomically: try lines.map { try KVCommand($0.words) })
    }

    /// How to store a value, and a command whose reply has it three times.
    private static let repeatedReads: [(write: String, read: String)] = [
        ("SET k", "MGET k k k"), ("SET k", "SORT one BY no GET k* GET k* GET k*"),
        ("HSET k f", "HMGET k f f f"), ("HSET k f", "HGETEX k FIELDS 3 f f f"),
        ("SADD k", "SRANDMEMBER k -3"), ("XADD k 1-1 f", "XREAD STREAMS k k k 0 0 0"),
    ]

    @Test(.slow, arguments: repeatedReads.indices)
    func `only long values take a reply beyond 64 MiB`(number: Int) throws {
        let (write, read) = Self.repeatedReads[number]
        try kv.run("RPUSH one", [])
        let block: KVCommand = try transaction("SET x 1", read)
        _ = kv.apply(try command(write, value))
        let served: Int = kv.apply(block).valueBytes
        #expect(served > 3 * Self.length)
        try kv.run("DEL k")
        _ = kv.apply(try command(write, value.withView { $0[0..<22 << 20].bytes }))
        let refusal: String = kv.apply(block).text ?? ""
        #expect(refusal.contains("reply exceeds the limit of 67108864 bytes"))
    }

    @Test(.slow) func `a pop counts the long elements of its range, and no others`() throws {
        let short: [UInt8] = value.withView { $0[0..<22 << 20].bytes }
        for element in [short, short, short, value, value] {
            _ = kv.apply(try command("RPUSH k", element))
        }
        let isRefused: Bool = try kv.run("LPOP k 3").isTooLarge && kv.run("LPOP k 5").isTooLarge
        let count: Int = try kv.run("RPOP k 4").items.count
        #expect(isRefused && count == 4)
    }

    @Test(.slow) func `a transaction gets a long string without a copy`() throws {
        _ = kv.apply(try command("SET k", value))
        let (reply, bytes) = longestSlice(of: try transaction("GET k", "DEL k", "SET k x"))
        let isSame: Bool = Self.isSame(reply.items.first, value)
        #expect(isSame && bytes < 4 << 20)
    }

    @Test(.slow) func `a script shares a long string that it reads and returns`() throws {
        func address(_ reply: KVReply) -> UInt? {
            if case .bytes(let bytes) = reply { bytes.withView(\.address) } else { nil }
        }
        _ = kv.apply(try command("SET k", value))
        let (stored, returned) = try (
            kv.run("GETEX k"), kv.run("EVAL return(redis.call('GET','k')) 0")
        )
        try kv.run("SETRANGE k 0 changed")
        let isSame: Bool = Self.isSame(returned, value) && address(returned) == address(stored)
        #expect(isSame)
    }

    @Test(.slow) func `a script writes a long argument in slices`() throws {
        let script: String = "return(redis.call('MSET','a','','k',ARGV[1],'b',2))"
        let (whole, command) = (StoreBench(), try command("EVAL \(script) 0", value))
        let (reply, bytes) = longestSlice(of: command)
        #expect(reply == .ok && bytes < 4 << 20)
        #expect(whole.apply(command) == .ok && kv.stateHash == whole.stateHash)
        #expect(try kv.run("MGET a b") == .array([.text(""), .text("2")]))
        #expect(Self.isSame(try kv.run("GET k"), value))
        let refused = try self.command("EVAL return(redis.pcall('GET',ARGV[1])) 0", value)
        #expect(kv.apply(refused).text?.contains("TOOLARGE key") == true)
    }

    /// A payload of `RESTORE`, without a checksum.
    private static func payload(_ parts: [UInt8]...) -> [UInt8] {
        var bytes: [UInt8] = []
        for part in parts + [[11, 0, 0, 0, 0, 0, 0, 0, 0, 0]] { part.withView { bytes.append($0) } }
        return bytes
    }

    private static func encoded(length count: Int) -> [UInt8] {
        [0x80] + withUnsafeBytes(of: UInt32(count).bigEndian, Array.init)
    }

    @Test(.long) func `RESTORE decodes a long string in slices`() throws {
        let restore = try command(
            "RESTORE k 0", Self.payload([0], Self.encoded(length: value.count), value))
        let (reply, bytes) = longestSlice(of: restore)
        #expect(reply == .ok && bytes < 4 << 20)
        #expect(Self.isSame(try kv.run("GET k"), value))
        kv.store._checkInvariants()
    }

    @Test(.long) func `RESTORE expands long elements in slices, and refuses damaged ones`() throws {
        // One literal byte, and references that repeat it 264 times each.
        let (repeats, reference): (Int, [UInt8]) = (128_000, [0xE0, 0xFF, 0])
        let stored: [UInt8] = [0, 97] + repeatElement(reference, count: repeats).joined()
        let count: Int = 1 + 264 * repeats
        func hash(length: Int) -> [UInt8] {
            Self.payload(
                [4, 2, 1, 102, 0xC3], Self.encoded(length: stored.count),
                Self.encoded(length: length), stored,
                [1, 103, 1, 120])
        }
        let (reply, slices) = runInSlices(try command("RESTORE k 0", hash(length: count)), on: kv)
        #expect(reply == .ok && slices > 64)
        #expect(Self.isSame(try kv.run("HGET k f"), Array(repeating: 97, count: count)))
        #expect(try kv.run("HGET k g") == .text("x"))
        let damaged: KVCommand = try command("RESTORE d 0", hash(length: count + 1))
        #expect(runInSlices(damaged, on: kv).0 == .error(.badPayload))
    }
}
