// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

/// What whoever reads the sources can do: FNV-1a of the first eight bytes is 0, and each of the blocks leads from 0 to 0.
private enum Attack {
    private static let start: [UInt8] = [0xD5, 0x6B, 0xB9, 0x53, 0x42, 0x87, 0x08, 0x36]
    private static let blocks: [[UInt8]] = [
        Array(repeating: 0, count: 11),
        [0x03, 0x3B, 0x15, 0x12, 0x43, 0x7B, 0x53, 0x52, 0x26, 0x2E, 0x1E],
        [0x19, 0x37, 0x33, 0x09, 0xBC, 0x09, 0x67, 0xF0, 0x3A, 0x12, 0x28],
        [0x1A, 0x21, 0x17, 0x23, 0xE0, 0xDB, 0x5D, 0x6E, 0x3E, 0x79, 0x0C],
        [0x02, 0x2C, 0xD6, 0x1C, 0xA6, 0x3D, 0x8F, 0x66, 0x35, 0x29, 0x36],
    ]

    /// 3,125 keys with one hash; one block more for each makes five times as many.
    static let keys: [[UInt8]] = (0..<3125).map { number in
        var (key, rest) = (start, number)
        for _ in 0..<5 {
            key += blocks[rest % 5]
            rest /= 5
        }
        return key
    }
}

@Suite struct `The places of keys` {
    private func places(_ keys: [[UInt8]], _ secret: PlaceSecret) -> [KeyPlace] {
        keys.map { $0.withUnsafeBytes { secret.place(of: Key(ByteView($0))) } }
    }

    @Test func `anybody can make keys that have one hash, and nobody keys that have one place`() {
        #expect(Set(places(Attack.keys, .none).map(\.rawValue)).count == 1)
        for secret in [1, 2, 0xFFFF_FFFF_FFFF_FFFF] as [UInt64] {
            let places = places(Attack.keys, PlaceSecret(secret))
            #expect(Set(places.map(\.shard)).count == 1)
            // As many homes as the table would have: chance puts seven keys in one, or eight.
            let homes = Dictionary(grouping: places) { $0.home(among: 1 << 12) }
            #expect(homes.values.allSatisfy { $0.count < 12 })
            #expect(homes.count > 2000)
        }
    }

    @Test(arguments: [0, 1, 7, 8, 9, 15, 16, 17, 31, 32, 33, 48, 100])
    func `every byte of a key counts, and so does its length`(count: Int) {
        var keys = [[UInt8](repeating: 0, count: count), [UInt8](repeating: 0, count: count + 1)]
        for place in 0..<count {
            for bit in 0..<8 {
                keys.append(keys[0])
                keys[keys.count - 1][place] = 1 << bit
            }
        }
        let mixed = places(keys, PlaceSecret(99)).map { $0.rawValue << 4 }
        #expect(Set(mixed).count == keys.count)
    }

    @Test func `keys that count upwards spread evenly over the homes of a shard`() {
        let keys = (0..<50_000).map { "user:\($0)".bytes }
        let homes = Dictionary(grouping: places(keys, PlaceSecret(5))) { $0.home(among: 1 << 6) }
        #expect(homes.count == 64)
        #expect(homes.values.allSatisfy { (600...970).contains($0.count) })
    }
}

@Suite struct `A store with a secret` {
    private func filled(_ secret: UInt64?, in version: MachineVersion = 4) throws -> StoreBench {
        let kv = StoreBench()
        if let secret { kv.store.take(secret: secret, in: version) }
        for number in 0..<300 { try kv.set("key\(number)", "\(number)") }
        try kv.run("MOVE key7 3")
        try kv.run("RENAME key8 key9")
        return kv
    }

    @Test func `lists its keys in an order of its own, and answers as any other`() throws {
        let (one, other, none) = (try filled(1), try filled(2), try filled(nil))
        for kv in [one, other, none] {
            kv.store._checkInvariants()
            #expect(try kv.get("key9") == .text("8"))
            #expect(try kv.size() == .integer(298))
        }
        #expect(try one.storedKeys(after: 33) != none.storedKeys())
        #expect(try one.storedKeys(after: 33) != other.storedKeys(after: 33))
        #expect(try Set(one.storedKeys(after: 33)) == Set(none.storedKeys()))
        #expect(Set([one, other, none].map { $0.store.stateHash }).count == 3)
    }

    @Test func `has it in its captures, so that a restored one goes on alike`() throws {
        let kv = try filled(1)
        let other = try StoreBench(restoring: kv.captured)
        other.index = kv.index
        for store in [kv, other] {
            for number in 200..<600 { try store.set("key\(number)", "else") }
            try store.run("FLUSHDB")
            for number in 0..<50 { try store.set("key\(number)", "again") }
            store.store._checkInvariants()
        }
        #expect(other.captured == kv.captured)
        #expect(other.store.stateHash == kv.store.stateHash)
    }

    @Test func `is captured in parts as it is in one go`() throws {
        let kv = try filled(1)
        let whole = kv.captured
        let isBegun = kv.store.beginCapture()
        var writer = ByteWriter()
        var number = 0
        while kv.store.writeCapture(7, to: &writer) == .more {
            number += 13
            try kv.set("key\(number % 400)", "new")
            try kv.run("DEL key\((number + 5) % 400)")
        }
        kv.store.endCapture()
        #expect(isBegun && writer.bytes == whole)
    }

    @Test func `takes none as long as an older program is among the members`() throws {
        let old = try filled(1, in: 3)
        #expect(try old.captured == filled(nil).captured)
    }
}
