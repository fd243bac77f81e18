// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension StoreBench {
    fileprivate func beginCapture() -> Bool { store.beginCapture() }

    fileprivate func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress {
        store.writeCapture(steps, to: &writer)
    }

    fileprivate var hasLeftovers: Bool { store.hasLeftovers }
    fileprivate var allocatedBytes: Int { store.statistics.allocatedBytes }

    /// Writes what is left of a capture.
    /// - Parameter change: What is done after each part.
    fileprivate func writeParts(
        _ steps: Int, to writer: inout ByteWriter, _ change: () throws -> Void = {}
    ) throws -> CaptureProgress {
        while true {
            let progress = writeCapture(steps, to: &writer)
            guard progress == .more else { return progress }
            try change()
        }
    }

    fileprivate func clearLeftovers() {
        while store.hasLeftovers { _ = store.proceed(100) }
    }
}

/// Changes of all kinds to a store with some databases.
private struct Changes {
    typealias Generator = `The store beside a plain dictionary`.Generator

    private var generator: Generator
    /// Whether keys become more or fewer at present, so that tables grow and shrink.
    private var isGrowing = true

    init(seed: UInt64) {
        generator = Generator(random: SplitMix64(seed: seed), keys: 1500)
    }

    mutating func below(_ bound: UInt64) -> Int { Int(generator.below(bound)) }

    private mutating func database() -> UInt8 { [0, 0, 0, 1, 7][below(5)] }

    mutating func make(_ count: Int, to kv: StoreBench) throws {
        for _ in 0..<count {
            if below(300) == 0 { isGrowing.toggle() }
            if below(40) == 0 { kv.pass(Int64(below(100))) }
            _ = kv.apply(try KVCommand(command(at: kv.now), database: database()))
        }
    }

    private mutating func command(at now: Int64) -> [[UInt8]] {
        switch below(1000) {
        case 0: return ["FLUSHALL".bytes]
        case 1...2: return ["FLUSHDB".bytes]
        case 3...8: return "SWAPDB \(database()) \([0, 1, 2][below(3)])".words
        case 9...30: return ["MOVE".bytes, generator.key(), "2".bytes]
        case 31...35:
            return [
                "APPEND".bytes, generator.key(), [UInt8](repeating: 7, count: below(50_000)),
            ]
        case 36...60: return ["SETBIT".bytes, generator.key(), "\(below(400))".bytes, "1".bytes]
        case 61...300:
            let keys = (0..<8).map { _ in generator.key() }
            return isGrowing
                ? ["MSET".bytes] + keys.flatMap { [$0, generator.value()] } : ["DEL".bytes] + keys
        default: return generator.write(at: now)
        }
    }
}

@Suite struct `Captures in parts` {
    @Test(arguments: quickSample(testSize(quick: 1...3, full: 1...12) as ClosedRange<UInt64>))
    func `are what the store was when they began, whatever it does meanwhile`(
        seed: UInt64
    ) throws {
        let kv = StoreBench()
        var changes = Changes(seed: seed)
        for round in 0..<6 {
            try changes.make(changes.below(1500), to: kv)
            let before = kv.captured
            #expect(kv.beginCapture())
            let steps = 1 + changes.below([4, 40, 400][round % 3])
            let changesPerPart = changes.below(UInt64(steps))
            // Every other one is given up.
            var partsLeft = round % 2 == 0 ? .max : changes.below(UInt64(1500 / steps + 1))
            var writer = ByteWriter()
            var progress = CaptureProgress.more
            while progress == .more, partsLeft > 0 {
                progress = kv.writeCapture(steps, to: &writer)
                partsLeft -= 1
                try changes.make(changesPerPart, to: kv)
                if changes.below(20) == 0 { kv.store._checkInvariants() }
            }
            #expect(progress != .overrun)
            #expect(
                progress == .done
                    ? writer.bytes == before : before.starts(with: writer.bytes),
                "round \(round), \(steps) steps, \(changesPerPart) changes a part")
            kv.store.endCapture()
            while kv.store.hasLeftovers {
                _ = kv.store.proceed(steps)
                try changes.make(changesPerPart / 4, to: kv)
            }
            kv.store._checkInvariants()
            let restored = try StoreBench(restoring: kv.captured)
            #expect(restored.captured == kv.captured)
        }
    }

    @Test func `have the keys of a small database that is emptied meanwhile`() throws {
        let kv = StoreBench()
        try kv.run("MSET a 1 b 2 c 3")
        let before = kv.captured
        #expect(kv.beginCapture())
        try kv.run("FLUSHDB")
        var writer = ByteWriter()
        let progress = try kv.writeParts(10, to: &writer)
        #expect(progress == .done && writer.bytes == before)
        kv.store.endCapture()
    }

    @Test func `take a long value apart, also when it is replaced meanwhile`() throws {
        let kv = StoreBench()
        try kv.run("SET k", (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 / 1000) })
        let before = kv.captured
        #expect(kv.beginCapture())
        var written: [UInt8] = []
        var parts = 0
        var progress = CaptureProgress.more
        while progress == .more {
            var part = ByteWriter()
            progress = kv.writeCapture(16, to: &part)
            #expect(part.bytes.count < 20 * 4096)
            written += part.bytes
            parts += 1
            if parts == 5 { try kv.run("APPEND k more") }
            if parts == 7 { try kv.run("DEL k") }
        }
        #expect(progress == .done && parts > 10)
        #expect(written == before)
        kv.store.endCapture()
        kv.store._checkInvariants()
    }

    @Test(.slow, arguments: ["MSET a 1 b 2 c 3", "FLUSHALL"])
    func `end when the store has to keep too much for them, and can be begun anew`(
        change: String
    ) throws {
        let kv = StoreBench()
        let value = [UInt8](repeating: 7, count: KVStore.assuredCaptureBytes / 3 + 1)
        for key in ["a", "b", "c"] { try kv.run("SET \(key)", value) }
        var writer = ByteWriter()
        #expect(kv.beginCapture())
        #expect(kv.writeCapture(1, to: &writer) == .more)
        try kv.run(change)
        #expect(kv.writeCapture(1, to: &writer) == .overrun)
        kv.store.endCapture()
        #expect(kv.hasLeftovers)
        kv.clearLeftovers()
        #expect(kv.allocatedBytes < 100_000)
        #expect(kv.beginCapture())
        writer = ByteWriter()
        let progress = try kv.writeParts(10, to: &writer)
        #expect(progress == .done)
        #expect(writer.bytes == kv.captured)
    }

    @Test(.slow) func `may keep more of a large store, up to a quarter of it`() throws {
        let kv = StoreBench()
        let value = [UInt8](repeating: 7, count: KVStore.assuredCaptureBytes / 3 + 1)
        for key in 0..<17 { try kv.run("SET \(key)", value) }
        var writer = ByteWriter()
        #expect(kv.beginCapture())
        try kv.run("MSET 0 a 1 b 2 c")
        #expect(kv.writeCapture(0, to: &writer) == .more)
        try kv.run("SET 3 d")
        #expect(kv.writeCapture(0, to: &writer) == .overrun)
        kv.store.endCapture()
    }

    @Test func `are urgent while more than half of that is kept`() throws {
        let kv = StoreBench()
        let value = [UInt8](repeating: 7, count: KVStore.assuredCaptureBytes / 3)
        for key in ["a", "b", "c"] { try kv.run("SET \(key)", value) }
        #expect(kv.beginCapture())
        var urgent: [Bool] = []
        for key in ["a", "b"] {
            try kv.run("DEL \(key)")
            urgent.append(kv.store.isCaptureUrgent)
        }
        var writer = ByteWriter()
        #expect(kv.writeCapture(1 << 30, to: &writer) == .done)
        urgent.append(kv.store.isCaptureUrgent)
        #expect(urgent == [false, true, false])
        kv.store.endCapture()
    }

    @Test func `begin at once although one that was given up has left something to do`() throws {
        let kv = StoreBench()
        var changes = Changes(seed: 5)
        try changes.make(1000, to: kv)
        for steps in 1..<20 {
            let before = kv.captured
            #expect(kv.beginCapture())
            var writer = ByteWriter()
            _ = kv.writeCapture(10 * steps, to: &writer)
            try changes.make(20, to: kv)
            #expect(before.starts(with: writer.bytes))
            kv.store.endCapture()
        }
        kv.clearLeftovers()
        kv.store._checkInvariants()
    }

    @Test func `and clients need the same values, each as long as it takes`() throws {
        let kv = StoreBench()
        let old = [UInt8](repeating: 0x6F, count: 100_000)
        try kv.run("SET k", old)
        let before = kv.captured
        let get = try #require(CommandID(named: Array("get".utf8)))
        func lend() throws -> LentValue {
            var arguments = ByteWriter()
            arguments.write(counted: Array("k".utf8))
            let value = arguments.bytes.withUnsafeBytes { kv.store.lend(get, $0) }
            return try #require(value)
        }
        var patient: LentValue? = try lend()
        do {
            let hasty = try lend()
            #expect(hasty === patient)
        }
        #expect(kv.beginCapture())
        try kv.run("SET k new")
        var writer = ByteWriter()
        let progress = try kv.writeParts(2, to: &writer) { #expect(patient?.isGivenUp == false) }
        #expect(progress == .done && writer.bytes == before)
        #expect(patient?.isGivenUp == true)
        #expect(patient.map { Array($0.bytes) } == old)
        patient = nil
        let loans = kv.store.loans
        #expect(loans.isEmpty)
        kv.store.endCapture()
        // Now the client is done first.
        try kv.run("SET k", old)
        let again = kv.captured
        patient = try lend()
        #expect(kv.beginCapture())
        try kv.run("DEL k")
        patient = nil
        writer = ByteWriter()
        let last = try kv.writeParts(2, to: &writer)
        #expect(last == .done && writer.bytes == again)
    }
}

/// A shard whose keys get hashes that a test chooses.
private final class ShardBench {
    var shard = Shard(.none, in: SlabAllocator())

    func set(_ number: UInt64, _ pattern: HashPattern, _ value: String) {
        withKey(number, pattern) { key in
            value.bytes.withUnsafeBytes { bytes in
                if let position = shard.find(key) {
                    shard.overwrite(at: position, key.hash, ByteView(bytes), revision: 2)
                } else {
                    shard.insert(key, value: ByteView(bytes), deadline: nil, revision: 1)
                }
            }
        }
    }

    func remove(_ number: UInt64, _ pattern: HashPattern) {
        withKey(number, pattern) { key in
            if let position = shard.find(key) { shard.remove(at: position, key.hash) }
        }
    }

    private func withKey(_ number: UInt64, _ pattern: HashPattern, _ body: (Key) -> Void) {
        "key\(number)".bytes.withUnsafeBytes {
            body(Key(bytes: ByteView($0), hash: KeyHash(rawValue: pattern.hash(number))))
        }
    }

    var captured: [UInt8] {
        var writer = ByteWriter()
        shard.table.forEach { _, entry in entry.write(0..<entry.valueLength, to: &writer) }
        return writer.bytes
    }
}

@Suite struct `Captures of a shard in parts` {
    @Test(.slow, arguments: HashPattern.allCases, [1, 3, 50])
    func `have all keys in their order, equal hashes or not`(pattern: HashPattern, steps: Int) {
        let bench = ShardBench()
        var random = SplitMix64(seed: 11)
        for number in 0..<UInt64(200) { bench.set(number, pattern, "old") }
        for _ in 0..<3 {
            let before = bench.captured
            bench.shard.beginCapture()
            var writer = ByteWriter()
            var place = Shard.CapturePlace()
            var left = steps
            while !bench.shard.passOlder(&place, &left, to: &writer) {
                bench.shard.checkCapture()
                left = steps
                for _ in 0..<random.next(below: 3) {
                    bench.set(random.next(below: 400), pattern, "new")
                    bench.remove(random.next(below: 400), pattern)
                }
            }
            bench.shard.checkCapture()
            #expect(writer.bytes == before)
        }
    }
}
