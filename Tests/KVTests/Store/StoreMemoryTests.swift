// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension StoreBench {
    fileprivate var slabBytes: Int { store.allocator.slabBytes }
    fileprivate var allocatedBytes: Int { store.statistics.allocatedBytes }

    fileprivate func finishDeferredWork() {
        while store.hasLeftovers { _ = store.proceed(256) }
    }

    fileprivate func usage(_ key: String) throws -> Int {
        guard case .integer(let bytes) = try ask("MEMORY USAGE \(key)") else { return 0 }
        return Int(bytes)
    }

    /// Creates the key `k` with elements of about 30 bytes. Stream entries are all pending in the group `g`.
    fileprivate func fill(_ type: KVType, count: Int) throws {
        var random = SplitMix64(seed: 1)
        let text = "twenty bytes of text".bytes
        guard type != .stream else {
            for number in 1...count { try run("XADD k \(number)-0 f", text) }
            try run("XGROUP CREATE k g 0")
            try run("XREADGROUP GROUP g c COUNT \(count) STREAMS k >")
            return
        }
        let words = (0..<count).flatMap { number in
            let name = "element:\(number)".bytes
            return type == .hash
                ? [name, text]
                : type == .sortedSet
                    ? ["\(random.next(below: 1 << 30))".bytes, name + text] : [name + text]
        }
        let command = [.list: "RPUSH", .set: "SADD", .hash: "HSET"][type] ?? "ZADD"
        _ = apply(try KVCommand("\(command) k".words + words))
    }
}

private let collectionTypes: [KVType] = [.list, .set, .hash, .sortedSet, .stream]

@Suite struct `The store's allocator` {
    @Test func `gives blocks of every size that do not overlap, and wastes at most a sixteenth`() {
        let allocator = SlabAllocator()
        var blocks: [(start: UnsafeMutableRawPointer, bytes: Int)] = []
        var count = 1
        while count < 40_000 {
            let bytes = SlabAllocator.blockBytes(for: count)
            #expect(bytes >= count && bytes < count + max(8, count / 16 + 1))
            for _ in 0..<3 {
                let start = allocator.allocate(bytes)
                start.initializeMemory(
                    as: UInt8.self, repeating: UInt8(blocks.count % 251), count: bytes)
                blocks.append((start, bytes))
            }
            count = bytes + 1
        }
        for (number, block) in blocks.enumerated() {
            let expected = [UInt8](repeating: UInt8(number % 251), count: block.bytes)
            #expect(
                Array(UnsafeRawBufferPointer(start: block.start, count: block.bytes)) == expected)
            allocator.free(block.start, block.bytes)
        }
        #expect(allocator.usedBytes == 0)
    }

    @Test func `takes 136 bytes for a key of 16 bytes with a value of 100`() throws {
        let kv = StoreBench()
        try kv.run("SET 0123456789abcdef", [UInt8](repeating: 1, count: 100))
        #expect(kv.store.allocator.usedBytes == 136)
    }

    @Test func `gets every block back, whatever commands ran`() throws {
        let kv = StoreBench().withShortScripts()
        var fuzzer = CommandFuzzer(seed: 5)
        for words in CommandFuzzer.furnishing { _ = kv.apply(try KVCommand(words)) }
        for _ in 0..<testSize(quick: 500, full: 20_000) { _ = kv.apply(fuzzer.command()) }
        try kv.run("FLUSHALL")
        kv.finishDeferredWork()
        #expect(kv.store.allocator.usedBytes == 0)
    }

    @Test func `keeps a lent value alive after its store is gone`() throws {
        var kv: StoreBench? = StoreBench()
        try kv?.run("SET k", [UInt8](repeating: 9, count: 20_000))
        let lent = try #require(kv?.lendValue(of: "k"))
        kv = nil
        #expect(Array(lent.bytes) == [UInt8](repeating: 9, count: 20_000))
    }

    @Test func `lets a large table grow by a half and then by a third`() {
        let sizes = [114_000, 115_000, 173_000].map {
            KeyTable(expecting: $0, .none).allocatedBytes
        }
        #expect(sizes.map { $0 >> 20 } == [2, 3, 4])
    }

    @Test(.long) func `finds every key while large tables grow and shrink`() throws {
        let allocator = SlabAllocator()
        var table = KeyTable(expecting: 114_000, .none)
        func visit(_ body: (Key) -> Void) {
            for number in 0..<UInt64(190_000) {
                var random = SplitMix64(seed: number)
                let hash = KeyHash(rawValue: random.next() >> 4)
                "\(number)".bytes.withUnsafeBytes { body(Key(bytes: ByteView($0), hash: hash)) }
            }
        }
        visit { key in
            table.moveSome()
            let entry = Entry(
                key: key.bytes, value: .empty, room: 0, revision: 0, canExpire: false, in: allocator
            )
            table.insert(entry, hash: key.hash)
        }
        visit { key in
            table.moveSome()
            guard let position = table.find(key) else { return }
            table.remove(at: position)
            position.entry.free(in: allocator)
        }
        #expect(allocator.usedBytes == 0)
    }
}

extension StoreBench {
    fileprivate func lendValue(of key: String) -> LentValue? {
        key.bytes.withUnsafeBytes {
            store.databases.first.entry(of: Key(ByteView($0))).map { store.loans.lend($0) }
        }
    }
}

@Suite struct `Memory goes back to the system` {
    private static let value = [UInt8](repeating: 7, count: 8000)

    /// A store of 24 MB in two databases, from which a random 90 % of the keys were just deleted.
    private func thinnedStore() throws -> (kv: StoreBench, peak: Int, kept: [String]) {
        let kv = StoreBench()
        for number in 0..<3000 {
            try kv.run("SET k\(number)", Self.value)
            if number % 3 == 0 { try kv.run("PEXPIRE k\(number) \(1000 + number)") }
            if number == 1500 { try kv.run("SWAPDB 0 5") }
        }
        let peak = kv.slabBytes
        var random = SplitMix64(seed: 2)
        var kept: [String] = []
        for numbers in [1501..<3000, 0..<1501] {
            kept = []
            for number in numbers {
                if random.next(below: 10) == 0 {
                    kept.append("k\(number)")
                } else {
                    try kv.run("DEL k\(number)")
                }
            }
            if numbers.lowerBound > 0 { try kv.run("SWAPDB 0 5") }
        }
        return (kv, peak, kept)
    }

    @Test(.slow)
    func `after a random 90 percent of the keys are deleted, and the state is unchanged`()
        throws
    {
        let (kv, peak, _) = try thinnedStore()
        let before = kv.captured
        #expect(kv.slabBytes == peak)
        kv.finishDeferredWork()
        #expect(kv.slabBytes < peak / 3)
        #expect(kv.captured == before)
        kv.store._checkInvariants()
    }

    @Test(.slow) func `a little in each slice, while commands and a snapshot go on`() throws {
        let (kv, peak, kept) = try thinnedStore()
        let twin = try StoreBench(restoring: kv.captured)
        twin.index = kv.index
        var slices = 0
        while kv.store.hasLeftovers {
            let before = kv.slabBytes
            _ = kv.store.proceed(16)
            #expect(before - kv.slabBytes <= Slab.bytes)
            let line =
                ["APPEND", "PEXPIRE", "SET"][slices % 3] + " \(kept[slices % kept.count]) 500"
            #expect(try kv.run(line) == twin.run(line))
            slices += 1
            guard slices == 20 else { continue }
            var writer = ByteWriter()
            let isBegun = kv.store.beginCapture()
            while kv.store.writeCapture(16, to: &writer) == .more { _ = kv.store.proceed(16) }
            kv.store.endCapture()
            #expect(isBegun && writer.bytes == twin.captured)
        }
        #expect(slices > 50 && kv.slabBytes < peak / 2)
        #expect(kv.captured == twin.captured)
        kv.store._checkInvariants()
    }

    @Test(.slow) func `without moving a value that is being sent`() throws {
        let (kv, _, kept) = try thinnedStore()
        let lent = kept.compactMap(kv.lendValue)
        let addresses = lent.map(\.bytes.baseAddress)
        kv.finishDeferredWork()
        #expect(kept.compactMap(kv.lendValue).map(\.bytes.baseAddress) == addresses)
        #expect(lent.count == kept.count && lent.allSatisfy { Array($0.bytes) == Self.value })
    }

    @Test(.slow) func `without moving anything while a command is paused`() throws {
        let (kv, _, kept) = try thinnedStore()
        let command = try KVCommand("MGET".words + kept.map(\.bytes))
        let reply = kv.apply(command, steps: 4)
        #expect(reply == .array(kept.map { _ in .bytes(Self.value) }))
    }

    @Test func `after a large collection is deleted`() throws {
        let kv = StoreBench()
        for _ in 0..<3000 { try kv.run("RPUSH k", Self.value) }
        let peak = kv.slabBytes
        try kv.run("DEL k")
        kv.finishDeferredWork()
        #expect(kv.slabBytes < peak / 4)
    }

    @Test(.slow) func `after most entries of a stream are deleted, while a copy keeps its own`()
        throws
    {
        let kv = StoreBench()
        for number in 1...2000 {
            try kv.run("XADD k \(number)-0 f", Self.value)
            if number == 50 { try kv.run("COPY k copy") }
        }
        let peak = kv.slabBytes
        for number in 1...2000 where number % 10 != 0 { try kv.run("XDEL k \(number)-0") }
        let before = kv.captured
        while kv.store.hasLeftovers { _ = kv.store.proceed(16) }
        #expect(kv.slabBytes < peak / 2)
        #expect(kv.captured == before)
        kv.store._checkInvariants()
    }
}

@Suite struct `A large collection` {
    @Test(arguments: quickSample(collectionTypes))
    func `takes little more memory than its elements, as MEMORY USAGE says`(type: KVType) throws {
        let kv = StoreBench()
        let empty = kv.allocatedBytes
        try kv.fill(type, count: 3000)
        let (real, counted) = (kv.allocatedBytes - empty, kv.store.datasetBytes)
        #expect(real < counted * (type == .list ? 112 : type == .stream ? 123 : 135) / 100)
        let estimate = try kv.usage("k")
        #expect(abs(estimate - real) < real / 10)
        #expect(try StoreBench(restoring: kv.captured).usage("k") == estimate)
    }

    @Test(arguments: quickSample(collectionTypes))
    func `is restored with full pages`(type: KVType) throws {
        let kv = StoreBench()
        try kv.fill(type, count: type == .stream ? 1500 : 4500)
        let bytes = kv.captured
        let other = try StoreBench(restoring: bytes)
        other.store._checkInvariants()
        #expect(other.captured == bytes)
        #expect(
            other.allocatedBytes - StoreBench().allocatedBytes < kv.store.datasetBytes * 124 / 100)
    }

    @Test(arguments: [1, 2, 32, 33, 34, 1024, 1025, 1057])
    func `is restored with any number of pages, and can be changed afterwards`(count: Int) throws {
        let kv = StoreBench()
        let values = (0..<count).map { "\($0)".bytes + [UInt8](repeating: 0, count: 1100) }
        _ = kv.apply(try KVCommand("RPUSH k".words + values))
        let other = try StoreBench(restoring: kv.captured)
        other.store._checkInvariants()
        #expect(try other.run("RPOP k") == .bytes(values[count - 1]))
        try other.run("RPUSH k x", values[0])
        try other.run("LTRIM k 1 -1")
        other.store._checkInvariants()
        #expect(try other.ask("LLEN k") == .integer(Int64(count)))
    }

    @Test func `is restored when its elements are longer than a chunk of the snapshot`() throws {
        let kv = StoreBench()
        for number in 0..<8 {
            try kv.run("HSET k f\(number)", [UInt8](repeating: 1, count: number % 2 * 100_000))
        }
        #expect(try StoreBench(restoring: kv.captured).captured == kv.captured)
    }

    private func isRestored(_ members: [(score: Double, name: String)], cut: Int = 0) -> Bool {
        var bytes: [UInt8] = []
        for member in members {
            member.name.bytes.withUnsafeBytes {
                ElementKey(score: ElementKey.ordered(member.score), ByteView($0))
                    .withElement(.sortedSet) { bytes += $0.bytes }
            }
        }
        var writer = ByteWriter()
        writer.write(UInt64(bytes.count - cut))
        writer.write(raw: bytes)
        var reader = ByteReader(writer.bytes)
        return (try? PackedTree(restoring: &reader, .sortedSet, in: SlabAllocator())) != nil
    }

    @Test func `is refused if a member is repeated, out of order or cut off`() {
        // Each member is longer than a chunk, so every comparison crosses a chunk boundary.
        for padding in ["", String(repeating: "x", count: 40_000)] {
            let (a, b) = ("a" + padding, "b" + padding)
            #expect(isRestored([(1, a), (2, b)]))
            #expect(!isRestored([(1, a), (2, b), (3, a)]))
            #expect(!isRestored([(2, a), (1, b)]))
            #expect(!isRestored([(1, a), (2, b)], cut: 1))
        }
    }
}

@Suite struct `MEMORY USAGE` {
    @Test func `is close to the memory of strings`() throws {
        let kv = StoreBench()
        for number in 1000..<3700 {
            try kv.run("SET k\(number)", [UInt8](repeating: 1, count: 100))
        }
        #expect(abs(try kv.usage("k1000") * 2700 - kv.allocatedBytes) < kv.allocatedBytes / 10)
    }

    @Test func `keeps its earlier result in scripts before machine version 10`() throws {
        let kv = StoreBench()
        try kv.set("text", "abc")
        let script = try KVCommand("EVAL", "return redis.call('MEMORY', 'USAGE', 'text')", "0")
        kv.version = StoreFeature.boundedWork.version
        #expect(kv.apply(script) == .integer(4 + 3 + 64))
        kv.version = StoreFeature.memoryEstimates.version
        #expect(kv.apply(script) == .integer(56))
    }
}

@Suite struct `With many pending stream entries` {
    /// The work of each command, for entries all over the stream.
    private func work(pending count: Int) throws -> [Int] {
        let kv = StoreBench()
        try kv.fill(.stream, count: count)
        return try [
            "XCLAIM k g other 0 # JUSTID", "XAUTOCLAIM k g third 0 # COUNT 1",
            "XPENDING k g # + 1", "XPENDING k g # + 1 third", "XPENDING k g", "XDEL k #",
            "XGROUP DELCONSUMER k g third", "XACK k g #1",
        ].map { line in
            let commands = try (0..<4).map { number in
                let first = 1 + number * count / 4
                let ids = ["#": "\(first)-0", "#1": "\(first + 1)-0"]
                return try KVCommand(
                    line.split(separator: " ").map { (ids[String($0)] ?? String($0)).bytes })
            }
            return WorkProbe.measure { for command in commands { _ = kv.apply(command) } }
        }
    }

    @Test(.slow) func `acknowledging, claiming and deleting take hardly more work than with few`()
        throws
    {
        let (few, many) = (
            try work(pending: 400), try work(pending: testSize(quick: 5000, full: 100_000))
        )
        #expect(zip(few, many).allSatisfy { $1 < 2 * $0 }, "\(few) and \(many)")
    }

    @Test func `a search descends the tree only once`() throws {
        let kv = StoreBench()
        try kv.fill(.stream, count: 1000)
        let elements = try "k".bytes.withUnsafeBytes {
            try kv.store.databases.first.elements(of: Key(ByteView($0)), .stream)
        }
        let work = (UInt64(500)..<503).map { number in
            let name = StreamElement.delivery.name(1, id: EntryID(number, 0))
            return WorkProbe.measure { _ = elements.place(of: name) }
        }
        // The search, the element that it finds, and two levels of nodes. Only a page's first element takes more.
        #expect(work.min() == 2 * WorkProbe.elementBytes + 2 * 8)
    }
}
