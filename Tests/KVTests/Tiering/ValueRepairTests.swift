// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import KVStateMachine
@testable import Raft

/// How one store describes its values, and how another finds them.
struct ValueRepairTests {
    private let disk = ValueDisk()
    private let bench: StoreBench

    init() { bench = StoreBench(on: disk) }

    private static let adders: [String] = ["RPUSH k", "SADD k", "HSET k", "ZADD k 1"]

    private func add(_ adder: String, _ numbers: some Sequence<Int>, to bench: StoreBench) throws {
        for number in numbers {
            let element = "\(number)".bytes + Array(repeating: UInt8(ascii: "."), count: 300)
            let value = adder.hasPrefix("HSET") ? ["v".bytes] : []
            _ = bench.apply(try KVCommand(adder.words + [element] + value), steps: 256)
            if number % 16 == 0 { bench.settle() }
        }
        bench.settle()
    }

    private var addresses: [ValueAddress] {
        let entry = "k".bytes.withUnsafeBytes {
            bench.store.databases.first.entry(of: Key(ByteView($0)))
        }
        guard let tree = entry?.tree else { return [entry?.cell.address].compactMap { $0 } }
        var found: [ValueAddress] = []
        for elements in [tree.elements, tree.secondary?.elements] {
            elements?.visitRuns(0..<Int.max) { node, _ in
                if let address = node.run?.address { found.append(address) }
                return true
            }
        }
        return found
    }

    private func describe(_ addresses: [ValueAddress]) -> [ValueAddress: ValueDescription] {
        let search = ValueSearch(addresses, owners: [])
        while !bench.store.locate(search, steps: 1) {}
        return search.found
    }

    /// What a peer sends for a value.
    private func reply(of peer: StoreBench, _ address: ValueAddress, _ locator: [UInt8]) -> [UInt8]
    {
        let donor = ValueDonor()
        donor.add(address, locator: locator, from: .highest)
        while true {
            let answers = donor.advance(peer.disk?.files) { peer.store.copies(of: $0) }
            if let answer = answers.first { return answer.bytes }
            peer.disk?.runJobs()
        }
    }

    @Test(.slow, arguments: adders, [false, true])
    func `a peer with other runs has each run, also after later changes`(
        adder: String, hasValueFiles: Bool
    ) throws {
        let peer = hasValueFiles ? StoreBench(on: ValueDisk(cacheBytes: 4096)) : StoreBench()
        for store in [bench, peer] { try add(adder, 0..<100, to: store) }
        peer.index += 2000
        let wanted = describe(addresses)
        #expect(wanted.count > 4)
        // Only a peer with value files keeps what it has changed.
        if hasValueFiles { try add(adder.replacing("RPUSH", with: "LPUSH"), [1000], to: peer) }
        for address in addresses {
            let description = try #require(wanted[address])
            let bytes = reply(of: peer, address, description.locator)
            #expect(bytes == disk.files.read(address) && description.isValue(bytes))
        }
    }

    @Test func `a peer has a string that it has just replaced`() throws {
        let peer = StoreBench(on: ValueDisk())
        peer.disk?.files.released.capacity = 4
        for store in [bench, peer] { try add("APPEND k", [1], to: store) }
        try add("APPEND k", [2], to: peer)
        let (address, description) = try #require(describe(addresses).first)
        #expect(reply(of: peer, address, description.locator) == disk.files.read(address))
    }

    @Test func `each run of a sorted set's index can be computed from the set`() throws {
        try add("ZADD k 1", 0..<100, to: bench)
        let derived = describe(addresses).filter { $0.value.rebuild != nil }
        #expect(derived.count > 4)
        for (address, description) in derived {
            var result = ValueDescription.Rebuild.more
            while true {
                result = try #require(description.rebuild?())
                guard case .done(let bytes) = result else {
                    disk.runJobs()
                    continue
                }
                #expect(bytes == disk.files.read(address))
                break
            }
        }
    }

    @Test(arguments: adders + ["APPEND k"])
    func `other bytes are not taken for a value, however malformed`(adder: String) throws {
        try add(adder, 0..<10, to: bench)
        var random = SplitMix64(seed: 1)
        for (address, description) in describe(addresses) {
            let value = try #require(disk.files.read(address))
            for _ in 0..<200 {
                var bytes = value
                bytes[Int(random.next(below: UInt64(bytes.count)))] ^=
                    1 + UInt8(random.next(below: 255))
                #expect(!description.isValue(bytes))
                var locator = description.locator
                locator[Int(random.next(below: UInt64(locator.count)))] = UInt8(
                    random.next(below: 256))
                _ = bench.store.copies(of: locator).map(\.cachedValue)
            }
        }
    }

    @Test func `one flipped bit is found wherever it is, and two are never taken for one`() {
        let value = (0..<40).map { UInt8($0 * 5) }
        let address = disk.files.append(value)
        for bit in 0..<8 * value.count {
            var bytes = value
            bytes[bit / 8] ^= 1 << (bit % 8)
            #expect(address.correctingOneBit(of: bytes) == value)
            bytes[(bit / 8 + 1) % value.count] ^= 4
            #expect(address.correctingOneBit(of: bytes) == nil)
        }
    }
}
