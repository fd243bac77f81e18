// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

private func hex(_ text: String) -> [UInt8] {
    let digits = text.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] * 16 + digits[$0 + 1]) }
}

/// What RedisBloom returns for a filter with the rate 0.01, the capacity 3 and these items.
private enum Recorded {
    static let items = [
        "", "a", "seven77", "eight888", "nine99999", "an item of more than sixteen bytes", "é",
    ].map(\.bytes)
    static let header = hex(
        """
        0700000000000000 02000000 05000000 02000000
        0800000000000000 4000000000000000 0300000000000000 7b14ae47e17a743f e9862fb2350e2640
        08000000 0300000000000000 00
        1000000000000000 8000000000000000 0400000000000000 7b14ae47e17a643f 4af7d49edef02840
        09000000 0600000000000000 00
        """)
    static let chunks: [(iterator: Int, data: [UInt8])] = [
        (1, header), (9, hex("0a65869942502130")), (25, hex("100440610450800501011314f01f0540")),
    ]
    static let payload = hex(
        """
        07813016e5a289bef80402070202020502020203047b14ae47e17a743f020804e9862fb2350e264002404002
        0005080a6586994250213002030206047b14ae47e17a643f0209044af7d49edef02840024080020005101004
        40610450800501011314f01f05400204000e002c4177c1a48c4d4f
        """)
}

@Suite struct `Bloom filters` {
    let kv = StoreBench()

    private func send(_ line: String, _ items: [[UInt8]], steps: Int? = nil) throws -> String {
        StoreBench.show(kv.apply(try KVCommand(line.words + items), steps: steps))
    }

    private func fill() throws {
        try kv.run("BF.RESERVE k 0.01 3")
        #expect(try send("BF.MADD k", Recorded.items) == "(1 1 1 1 1 1 1)")
    }

    private func expectRecordedFilter() throws {
        var iterator = 0
        for chunk in Recorded.chunks + [(0, [])] {
            #expect(
                try kv.ask("BF.SCANDUMP k \(iterator)")
                    == .array([.integer(Int64(chunk.iterator)), .bytes(chunk.data)]))
            iterator = chunk.iterator
        }
        #expect(try send("BF.MEXISTS k", Recorded.items + ["b".bytes]) == "(1 1 1 1 1 1 1 0)")
    }

    @Test func `set the bits that RedisBloom sets`() throws {
        try fill()
        try expectRecordedFilter()
        #expect(try kv.show("TYPE k") == "MBbloom--")
        #expect(
            try kv.show("BF.INFO k")
                == "(Capacity 9 Size 184 Number of filters 2 Number of items inserted 7 Expansion rate 2)"
        )
        guard case .bytes(let payload) = try kv.ask("DUMP k") else { throw KVError("no payload") }
        #expect(payload.dropLast(10) == Recorded.payload.dropLast(10))
    }

    @Test func `load the chunks of RedisBloom`() throws {
        for chunk in Recorded.chunks {
            #expect(try kv.run("BF.LOADCHUNK k \(chunk.iterator)", chunk.data) == .ok)
        }
        try expectRecordedFilter()
    }

    @Test func `restore the payload of RedisBloom`() throws {
        #expect(try kv.run("RESTORE k 0", Recorded.payload) == .ok)
        try expectRecordedFilter()
    }

    @Test(arguments: [
        "BF.RESERVE n 0 10", "BF.RESERVE n 1 10", "BF.RESERVE n nan 10", "BF.RESERVE n 0.1 0",
        "BF.RESERVE n 0.1 1073741825", "BF.RESERVE n 1e-300 1073741824", "BF.RESERVE n 5e-324 1",
        "BF.RESERVE n 0.1 10 EXPANSION", "BF.RESERVE n 0.1 10 EXPANSION 2 NONSCALING",
        "BF.RESERVE k 0.1 10", "BF.INSERT n NOCREATE ITEMS a", "BF.INSERT n ERROR 2 ITEMS a",
        "BF.INSERT n CAPACITY 5 ITEMS", "BF.LOADCHUNK n 1 short", "BF.LOADCHUNK n 9 12345678",
        "BF.LOADCHUNK k 10 123456789", "BF.LOADCHUNK k 99 1", "BF.LOADCHUNK k -1 1",
        "BF.LOADCHUNK k 9223372036854775807 1", "BF.LOADCHUNK k x 1", "BF.ADD text a",
    ])
    func `refuse bad input and change nothing`(line: String) throws {
        try fill()
        try kv.set("text", "v")
        let reply = (try? kv.show(line)) ?? "-refused by the parser"
        #expect(reply.hasPrefix("-"))
        #expect(try kv.show("DBSIZE") == "2")
        try expectRecordedFilter()
    }

    @Test func `refuse or use a header with any byte changed`() throws {
        var refused = 0
        for position in Recorded.header.indices {
            for byte in [0, 0x7F, 0xFF] as [UInt8] {
                var header = Recorded.header
                header[position] = byte
                try kv.run("DEL k")
                guard try kv.run("BF.LOADCHUNK k 1", header) == .ok else {
                    refused += 1
                    #expect(try kv.show("EXISTS k") == "0")
                    continue
                }
                guard try kv.show("BF.ADD k x") == "1" else { continue }
                _ = try kv.show("BF.MADD k 1 2 3 4 5 6 7 8 9")
                #expect(try kv.show("BF.EXISTS k x") == "1")
            }
        }
        #expect(refused > 100)
    }

    @Test func `that do not scale refuse the first item beyond their capacity`() throws {
        try kv.run("BF.RESERVE k 0.001 2 NONSCALING")
        #expect(try kv.show("BF.MADD k a b a c d") == "(1 1 0 -ERR non scaling filter is full)")
        #expect(try kv.show("BF.CARD k") == "2")
    }

    @Test func `for 100 million items take memory only for the blocks in use`() throws {
        try kv.run("BF.RESERVE k 0.01 100000000")
        #expect(try kv.show("BF.INFO k SIZE") == "(137847016)")
        #expect(try kv.show("BF.MADD k a b") == "(1 1)")
        #expect(try kv.show("BF.MEXISTS k a b c") == "(1 1 0)")
        #expect(kv.captured.count < 10_000)
    }

    @Test(arguments: [
        ("ERROR 1e-300 CAPACITY 20000000", 2000), ("ERROR 1e-300 CAPACITY 1", 3000),
        ("ERROR 0.01 CAPACITY 1000000000", 150_000),
    ])
    func `refuse more items than one command can pay for`(options: String, count: Int) throws {
        let items = Array(repeating: "a".bytes, count: count)
        #expect(try send("BF.INSERT k \(options) ITEMS", items).hasPrefix("-TOOLARGE"))
        #expect(try kv.show("EXISTS k") == "0")
        #expect(try kv.show("BF.INSERT k \(options) ITEMS b") == "(1)")
        #expect(try send("BF.MADD k", items).hasPrefix("-TOOLARGE"))
        #expect(try kv.show("BF.CARD k") == "1")
    }

    @Test func `refuse more lookups than one command can pay for`() throws {
        try kv.run("BF.RESERVE k 1e-300 1")
        let items = Array(repeating: "a".bytes, count: 40_000)
        #expect(try send("BF.MEXISTS k", items).hasPrefix("-TOOLARGE"))
    }

    @Test func `keep every item through growth, slices and a snapshot`() throws {
        let items = (0..<1500).map { "in\($0)".bytes }
        _ = try send("BF.MADD k", items, steps: 50)
        let restored = try StoreBench(restoring: kv.captured)
        #expect(restored.stateHash == kv.stateHash)
        let found = restored.apply(try KVCommand("BF.MEXISTS k".words + items), steps: 50)
        #expect(found == .array(items.map { _ in .boolean(true) }))
        #expect(try restored.show("BF.INFO k FILTERS") == "(4)")
    }

    @Test func `are undone with their script`() throws {
        try fill()
        kv.limitScripts(steps: 300_000)
        let script = "for i = 1, 50 do redis.call('BF.ADD', 'k', i) end while true do end"
        #expect(try kv.script(script).isRollback)
        try expectRecordedFilter()
    }

    @Test func `need machine version 16`() throws {
        kv.version = MachineVersion(15)
        #expect(CommandID(named: "bf.add".bytes)?.version(ofWords: 3) == MachineVersion(16))
        #expect(try kv.script("return redis.call('BF.ADD', 'k', 1)").text?.contains("ERR") == true)
        #expect(try kv.run("RESTORE k 0", Recorded.payload) != .ok)
        #expect(try kv.show("DBSIZE") == "0")
    }
}
