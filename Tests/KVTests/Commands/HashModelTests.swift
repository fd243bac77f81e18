// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// A hash with field TTLs as an array in insertion order.
private struct HashModel {
    struct Field {
        let name: String
        var value: String
        var deadline: Int64?
    }

    private(set) var fields: [Field] = []
    /// False once the hash has been too large to keep insertion order.
    private(set) var isOrdered = true

    subscript(name: String) -> Field? { fields.first { $0.name == name } }

    /// The fields in the order of `HGETALL`.
    var visible: [Field] {
        let expiring = fields.compactMap { field in field.deadline.map { ($0, field) } }
        return expiring.sorted { ($0.0, $0.1.name) < ($1.0, $1.1.name) }.map(\.1)
            + fields.filter { $0.deadline == nil }
    }

    mutating func expire(at now: Int64) {
        fields.removeAll { $0.deadline ?? .max <= now }
        if fields.isEmpty { isOrdered = true }
    }

    mutating func remove(_ name: String) { fields.removeAll { $0.name == name } }

    mutating func set(_ name: String, _ value: String, _ deadline: Int64?, at now: Int64) {
        if deadline == nil, let index = fields.firstIndex(where: { $0.name == name }),
            fields[index].deadline == nil
        {
            fields[index].value = value
        } else {
            remove(name)
            if deadline ?? .max > now {
                fields.append(Field(name: name, value: value, deadline: deadline))
            }
        }
        if value.utf8.count > 60_000 { isOrdered = false }
    }
}

/// Applies random commands to the model, to a store, and in slices to a second store that is often restored from a snapshot.
private final class HashModelRun {
    private var random: SplitMix64
    private var model = HashModel()
    private let whole = StoreBench()
    private var sliced = StoreBench()
    private var now: Int64 { whole.now }

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    private func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &random) }

    private func value() -> String {
        let length = number(0..<150) == 0 ? 70_000 : [0, 0, 90, 300][number(0..<4)]
        return "\(number(0..<99))" + String(repeating: "v", count: length)
    }

    private func run(_ line: String, expecting reply: KVReply? = nil) throws {
        let command = try KVCommand(line.words)
        let replies = [whole.apply(command), sliced.apply(command, steps: number(1..<9))]
        try #require(replies.allSatisfy { $0 == reply ?? replies[0] }, "\(line.prefix(99))")
        try #require(whole.stateHash == sliced.stateHash, "\(line.prefix(99))")
    }

    func step() throws {
        let names = (0..<number(1..<7)).map { _ in "f\(number(0..<60))" }
        let clause = "FIELDS \(names.count) " + names.joined(separator: " ")
        let deadline = now + Int64(number(-2..<60))
        switch number(0..<12) {
        case 0, 1, 2: try set(names)
        case 3, 4: try setWithOptions(names, deadline)
        case 5, 6: try expire(names, clause, deadline)
        case 7: try get(names, clause, deadline)
        case 8:
            let count = Set(names).count { model[$0] != nil }
            for name in names { model.remove(name) }
            try run("HDEL h " + names.joined(separator: " "), expecting: .integer(Int64(count)))
        case 9:
            let times = names.map { KVReply.integer(model[$0].map { $0.deadline ?? -1 } ?? -2) }
            try run("HPEXPIRETIME h \(clause)", expecting: .array(times))
        case 10:
            let milliseconds = Int64(number(0..<12))
            for bench in [whole, sliced] { bench.tickEntry(after: milliseconds) }
            model.expire(at: now)
        default: try number(0..<3) == 0 ? restoreFromParts() : compareAllFields()
        }
    }

    private func set(_ names: [String]) throws {
        var (line, added) = ("HSET h", Int64(0))
        for name in names {
            let value = value()
            added += model[name] == nil ? 1 : 0
            model.set(name, value, nil, at: now)
            line += " \(name) \(value)"
        }
        try run(line, expecting: .integer(added))
    }

    private func setWithOptions(_ names: [String], _ deadline: Int64) throws {
        let condition = ["", "", "FNX", "FXX"][number(0..<4)]
        let option = ["", "KEEPTTL", "PXAT \(deadline)", "PXAT \(deadline)"][number(0..<4)]
        let holds =
            condition == "" || names.allSatisfy { (model[$0] == nil) == (condition == "FNX") }
        var line = "HSETEX h \(condition) \(option) FIELDS \(names.count)"
        for name in names {
            let value = value()
            let new = option == "" ? nil : option == "KEEPTTL" ? model[name]?.deadline : deadline
            if holds { model.set(name, value, new, at: now) }
            line += " \(name) \(value)"
        }
        try run(line, expecting: .integer(holds ? 1 : 0))
    }

    private func expire(_ names: [String], _ clause: String, _ deadline: Int64) throws {
        let condition = ["", "NX", "XX", "GT", "LT"][number(0..<5)]
        let codes = names.map { name -> KVReply in
            guard let field = model[name] else { return .integer(-2) }
            let old = field.deadline ?? .max
            let holds = [
                "NX": old == .max, "XX": old < .max, "GT": deadline > old, "LT": deadline < old,
            ]
            guard holds[condition] ?? true else { return .integer(0) }
            model.set(name, field.value, deadline, at: now)
            return .integer(deadline <= now ? 2 : 1)
        }
        try run("HPEXPIREAT h \(deadline) \(condition) \(clause)", expecting: .array(codes))
    }

    private func get(_ names: [String], _ clause: String, _ deadline: Int64) throws {
        let kind = number(0..<3)
        let values = names.map { name -> KVReply in
            guard let field = model[name] else { return .null }
            model.set(name, field.value, [now, nil, deadline][kind], at: now)
            return .text(field.value)
        }
        let command = ["HGETDEL h", "HGETEX h PERSIST", "HGETEX h PXAT \(deadline)"][kind]
        try run("\(command) \(clause)", expecting: .array(values))
    }

    private func compareAllFields() throws {
        let all = KVReply.grouped(
            model.visible.flatMap { [.text($0.name), .text($0.value)] }, .map)
        try run("HGETALL h", expecting: model.isOrdered ? all : nil)
        try #require(whole.store.answer(try KVCommand("HGETALL", "h")).sorted == all.sorted)
        try run("HLEN h", expecting: .integer(Int64(model.fields.count)))
        try run("EXISTS h", expecting: .integer(model.fields.isEmpty ? 0 : 1))
        let names = model.fields.map(\.name.bytes)
        let drawn = whole.store.answer(try KVCommand("HRANDFIELD", "h", "5")).elements.map(\.bytes)
        try #require(Set(drawn).count == min(5, names.count) && Set(drawn).isSubset(of: names))
        var (cursor, scanned) = ("0".bytes, [[UInt8]]())
        repeat {
            let page = whole.store.answer(
                try KVCommand("HSCAN h".words + [cursor] + "COUNT 7 NOVALUES".words))
            cursor = page.elements[0].bytes
            scanned += page.elements[1].elements.map(\.bytes)
        } while cursor != "0".bytes
        try #require(scanned.count == names.count && Set(scanned) == Set(names))
    }

    /// Writes a snapshot in parts while the hash changes, and replaces the second store by a restored one.
    private func restoreFromParts() throws {
        let expected = sliced.captured
        try #require(whole.captured == expected)
        _ = sliced.store.beginCapture()
        try expire(["f1", "f2"], "FIELDS 2 f1 f2", now + 30)
        var writer = ByteWriter()
        while sliced.store.writeCapture(1, to: &writer) != .done {}
        sliced.store.endCapture()
        try #require(writer.bytes == expected)
        sliced.store._checkInvariants()
        sliced = try StoreBench(restoring: sliced.captured)
        sliced.index = whole.index
    }
}

@Suite struct `Hashes with field TTLs against a model` {
    @Test(arguments: quickSample(1...testSize(quick: 2, full: 20)))
    func `give the model's replies in one piece, in slices and after snapshots`(seed: Int) throws {
        let run = HashModelRun(seed: UInt64(seed))
        for _ in 0..<testSize(quick: 500, full: 3000) { try run.step() }
    }
}
