// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import SwiftRaftNumerics
import Testing

@testable import KVStateMachine

@Suite struct `Slots and their owners` {
    @Test func `keys have the slots of Redis Cluster`() {
        #expect(["123456789", "foo", "", "{foo}x{y}"].map(\.slot) == [0x31C3, 12_182, 0, 12_182])
        #expect("a{{b}}".slot == "{b".slot)
        #expect("{}{foo}".slot != "foo".slot)
    }

    @Test func `owners agree with an array of all slots`() {
        // Ranges begin and end at these slots, so that they often touch.
        let edges: [UInt16] = [0, 1, 2, 100, 101, 8000, 16_382, 16_383, 16_384]
        var random: SplitMix64 = SplitMix64(seed: 1)
        var owners: SlotOwners = SlotOwners(0)
        var model: [[Int]] = Array(repeating: [0, 1], count: edges.count - 1)
        var digests: [[Int]: UInt32] = [:]
        for _ in 0..<300 {
            let first: Int = .random(in: model.indices, using: &random)
            let last: Int = .random(in: first..<min(model.count, first + 3), using: &random)
            let new: [Int] = [
                .random(in: 0...2, using: &random), .random(in: 1...2, using: &random),
            ]
            let (old, oldModel): (SlotOwners, [[Int]]) = (owners, model)
            let slots: SlotRange = edges[first]...edges[last + 1] - 1
            owners.assign(slots, to: GroupNumber(new[0]), epoch: UInt32(new[1]))
            for index in first...last { model[index] = new }

            #expect(owners.isSound && owners.areAll(slots, of: GroupNumber(new[0])))
            #expect(owners.runs.count == 1 + zip(model, model.dropFirst()).count { $0 != $1 })
            var (count, changed): (Int, Int) = (0, 0)
            for (index, expected) in model.enumerated() {
                for slot in [edges[index], edges[index + 1] - 1] {
                    #expect([Int(owners[slot].group), Int(owners[slot].epoch)] == expected)
                }
                let size: Int = Int(edges[index + 1] - edges[index])
                if expected[0] == 1 { count += size }
                if expected[0] != oldModel[index][0] { changed += size }
            }
            let listed: Int = owners.slots(of: 1).reduce(0) { $0 + $1.count }
            #expect(owners.count(of: 1) == count && listed == count)
            let differences = old.differences(from: owners)
            #expect(differences.reduce(0) { $0 + $1.slots.count } == changed)
            #expect(differences.allSatisfy { old.areAll($0.slots, of: $0.source) })
            let epochs: [Int] = model.map { $0[0] == 1 ? $0[1] : 0 }
            #expect(digests[epochs] ?? owners.digest(of: 1) == owners.digest(of: 1))
            digests[epochs] = owners.digest(of: 1)
        }
        #expect(Set(digests.values).count == digests.count)
        #expect(!SlotOwners(1).areAll(16_000...16_384, of: 1))
    }

    @Test func `the slot index agrees with a sorted array, also when keys share positions`() {
        var random: SplitMix64 = SplitMix64(seed: 2)
        let index: SlotIndex = SlotIndex()
        var model: [UInt64] = []
        let (key, slot): ([UInt8], UInt16) = ("a".bytes, "a".slot)
        for step in 0..<2400 {
            let removes: Bool = Int.random(in: 0..<10, using: &random) < (step < 1000 ? 2 : 9)
            let isRemoval: Bool = removes && !model.isEmpty
            let position: UInt64 =
                isRemoval
                ? model.remove(at: .random(in: model.indices, using: &random))
                : .random(in: 0..<200, using: &random)
            let place: KeyPlace = KeyPlace(rawValue: position.byteSwapped)
            key.withUnsafeBytes {
                isRemoval
                    ? index.remove(ByteView($0), at: place) : index.insert(ByteView($0), at: place)
            }
            if !isRemoval { model.append(position) }
            guard step % 25 == 0 else { continue }
            let start: UInt64 = .random(in: 0...200, using: &random)
            var visited: [UInt64] = []
            _ = index.visit(slot, from: start) {
                visited.append($0)
                return true
            }
            #expect(visited == Set(model).filter { $0 >= start }.sorted())
            #expect(index.count(in: slot) == model.count && index.last(in: slot) == model.max())
            #expect(index.count(in: slot + 1) == 0)
        }
    }

    /// Otherwise copying or deleting a large slot would crowd a hash table, and take quadratic time.
    @Test(arguments: [0, 77] as [UInt64])
    func `the first keys of a slot are spread over all hash tables`(secret: UInt64) throws {
        let group: GroupBench = try .owningAll(secret: secret)
        try group.run("MSET " + (0..<2000).map { "{a}\($0) x" }.joined(separator: " "))
        var (eighths, count): (Set<UInt64>, Int) = ([], 0)
        _ = group.leader.store.databases.first.shards.slotIndex?.visit("a".slot, from: 0) {
            position in
            eighths.insert(position.byteSwapped >> 57)
            count += 1
            return count < 500
        }
        #expect(eighths.count > 110)
    }
}

@Suite struct `The slots that a command uses` {
    let harness: GatewayHarness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    private func use(_ words: [[UInt8]]) throws -> SlotUse {
        let id: CommandID = try #require(CommandID(named: words[0]))
        let joined: [UInt8] = words.flatMap(\.self)
        let ends: [Int] = words.reduce(into: [0]) { $0.append($0[$0.count - 1] + $1.count) }
        return joined.withUnsafeBytes { bytes in
            SlotUse(of: id, count: words.count) {
                UnsafeRawBufferPointer(rebasing: bytes[ends[$0]..<ends[$0 + 1]])
            }
        }
    }

    @Test func `are those of COMMAND GETKEYS, in the front end and in the store`() throws {

        let scene: ScenarioBench = try ScenarioBench(ScenarioBench.Size(count: 10), stepsAtOnce: 99)
        // These have rules of their own, which the next test covers.
        let special: Set<String> = [
            "dbsize", "keys", "scan", "randomkey", "flushall", "flushdb", "move", "swapdb",
            "spublish",
        ]
        for line in CommandScenarios.all where !line.contains(" DB ") && !line.contains(" GET #") {
            guard !special.contains(CommandScenarios.command(of: line)?.name ?? "") else {
                continue
            }
            var words: [[UInt8]] = scene.words(line)
            let keys: [[UInt8]] = try reportedKeys(of: words)
            let expected: SlotUse = SlotUse(slots: keys.map { KeySlot.of($0) })
            #expect(try use(words) == expected, "\(line)")
            #expect(try KVCommand(words).slotUse == expected, "\(line)")

            // All keys get one slot, and then single keys get another.
            let original: [[UInt8]] = words
            let places: [Int] = words.indices.dropFirst().filter { keys.contains(words[$0]) }
            for odd in [0] + places.prefix(3) + places.suffix(2) {
                for place in places {
                    words[place] = (place == odd ? "{b}" : "{a}").bytes + original[place]
                }
                let slots: [UInt16] = try reportedKeys(of: words).map { KeySlot.of($0) }
                #expect(try use(words) == SlotUse(slots: slots), "\(line), word \(odd)")
            }
        }
    }

    private func reportedKeys(of words: [[UInt8]]) throws
        -> [[UInt8]]
    {
        let all: [[UInt8]] = "COMMAND GETKEYS".words + words
        client.send(
            "*\(all.count)\r\n".bytes + all.flatMap { "$\($0.count)\r\n".bytes + $0 + [13, 10] })
        harness.run()
        var parser: ReplyParser = ReplyParser()
        parser.append(client.receivedBytes)
        return try #require(try parser.next()).elements?.map { ($0.text ?? "").bytes } ?? []
    }

    @Test func `follow their own rules for databases, patterns and channels`() throws {
        let a: SlotUse = .slot("a".slot)
        let cases: [(String, SlotUse)] = [
            ("DBSIZE", .readsAll), ("KEYS a", .readsAll), ("SCAN 0", .readsAll),
            ("RANDOMKEY", .readsAll), ("FLUSHALL", .flushes), ("FLUSHDB", .flushes),
            ("MOVE a 1", .severalDatabases), ("SWAPDB 0 1", .severalDatabases),
            ("COPY a {a}1 DB 0", a), ("COPY a {a}1 REPLACE DB 1", .severalDatabases),
            ("COPY a b", .refused(.crossSlot)), ("SPUBLISH a b", a), ("PUBLISH a b", .none),
            ("SORT a BY nosort GET #", a), ("SORT a BY {a}* GET {a}*->f STORE {a}1", a),
            ("SORT a BY w*", .refused(.sortPattern)),
            ("SORT_RO a GET *{a}", .refused(.sortPattern)),
            ("SORT a GET {b}*", .refused(.sortPattern)), ("SORT a STORE b", .refused(.crossSlot)),
            ("GEORADIUS a 1 1 1 m STORE b", .refused(.crossSlot)),
        ]
        for (line, expected) in cases { #expect(try use(line.words) == expected, "\(line)") }
        #expect(try KVCommand("GET a".words, database: 1).slotUse == .slot(DatabaseSlot.of(1)))
    }
}
