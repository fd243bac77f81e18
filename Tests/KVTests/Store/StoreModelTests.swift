// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

@Suite struct `The store beside a plain dictionary` {
    /// Draws commands over a number of keys, mostly such that they find something.
    struct Generator {
        var random: SplitMix64
        let keys: UInt64

        mutating func below(_ bound: UInt64) -> UInt64 { random.next(below: bound) }

        mutating func key() -> [UInt8] {
            let number = below(keys)
            // Of all lengths around the words that keys are compared by.
            return "k\(number)".bytes + [UInt8](repeating: 0x61, count: Int(number % 19))
        }

        mutating func value() -> [UInt8] {
            switch below(4) {
            case 0: return String(Int64(truncatingIfNeeded: random.next())).bytes
            case 1: return String(below(100)).bytes
            default:
                let byte = UInt8(truncatingIfNeeded: random.next())
                return [UInt8](repeating: byte, count: Int(below(below(20) == 0 ? 2000 : 60)))
            }
        }

        /// A unit of `SET` and a time, more than zero.
        mutating func deadline(at now: Int64) -> (unit: String, time: Int64) {
            switch below(12) {
            case 0: ("PXAT", max(1, now + Int64(below(400)) - 100))
            case 1: ("PX", .max - Int64(below(2_000_000)))
            // Many with the same deadline, whose order is that of the keys.
            case 2...5: ("PXAT", (now / 100 + 1) * 100)
            default: ("PX", Int64(below(600)) + 1)
            }
        }

        mutating func setOptions(at now: Int64) -> [[UInt8]] {
            var options = below(4) == 0 ? ["GET"] : []
            switch below(6) {
            case 0: options.append("NX")
            case 1: options.append("XX")
            default: break
            }
            switch below(5) {
            case 0: options.append("KEEPTTL")
            case 1, 2:
                let deadline = deadline(at: now)
                options += [deadline.unit, "\(deadline.time)"]
            default: break
            }
            return options.map(\.bytes)
        }

        mutating func write(at now: Int64) -> [[UInt8]] {
            switch below(100) {
            case 0..<45: return ["SET".bytes, key(), value()] + setOptions(at: now)
            case 45..<55: return ["DEL".bytes] + (0...below(3)).map { _ in key() }
            case 55..<63:
                return ["INCRBY".bytes, key(), "\(Int64(truncatingIfNeeded: random.next()))".bytes]
            case 63..<70: return ["APPEND".bytes, key(), value()]
            case 70..<76: return ["MSET".bytes] + (0...below(4)).flatMap { _ in [key(), value()] }
            case 76..<90:
                let (unit, time) = deadline(at: now)
                return [unit == "PX" ? "PEXPIRE".bytes : "PEXPIREAT".bytes, key(), "\(time)".bytes]
            default: return ["PERSIST".bytes, key()]
            }
        }

        mutating func query() -> [[UInt8]] {
            switch below(8) {
            case 0: ["MGET".bytes] + (0...below(4)).map { _ in key() }
            case 1: ["EXISTS".bytes] + (0...below(4)).map { _ in key() }
            case 2: ["STRLEN".bytes, key()]
            case 3: ["TTL".bytes, key()]
            case 4: ["PTTL".bytes, key()]
            case 5: ["TYPE".bytes, key()]
            case 6: ["DBSIZE".bytes]
            default: ["GET".bytes, key()]
            }
        }
    }

    /// - Returns: what was answered differently, if anything.
    private func compare(
        _ kv: StoreBench, _ model: inout StoreModel, _ generator: inout Generator
    ) throws -> String? {
        model.advance(to: kv.now)
        kv.tick()
        let next = kv.store.nextDeadline?.milliseconds
        guard next == model.nextDeadline else { return "the next deadline is \(next as Any)" }
        guard kv.store.statistics.keys == model.items.count else {
            return "\(kv.store.statistics.keys) keys, not \(model.items.count)"
        }
        let words = generator.write(at: kv.now)
        let write = try KVCommand(words)
        let context = ApplyContext(
            index: .zero, term: .zero, now: ClusterTime(milliseconds: kv.now))
        let reply = kv.store.apply(write, context)
        let expected = model.run(words)
        guard reply == expected else { return "\(write): \(reply), not \(expected)" }
        let question = generator.query()
        let query = try KVCommand(question)
        let answer = kv.store.answer(query)
        let right = model.run(question)
        guard answer == right else { return "\(query): \(answer), not \(right)" }
        return nil
    }

    @Test(.slow, arguments: [(3, 1), (40, 2), (400, 3), (3000, 4)] as [(UInt64, UInt64)])
    func `random commands at random times answer alike`(keys: UInt64, seed: UInt64) throws {
        let kv = StoreBench()
        var model = StoreModel()
        var generator = Generator(random: SplitMix64(seed: seed), keys: keys)
        for step in 0..<2000 {
            if generator.below(3) == 0 { kv.now += Int64(generator.below(120)) }
            if generator.below(900) == 0 {
                try kv.run("FLUSHALL")
                model.items = [:]
            }
            if let difference = try compare(kv, &model, &generator) {
                Issue.record("step \(step): \(difference)")
                return
            }
            if step % 500 == 499 { kv.store._checkInvariants() }
        }
        kv.store._checkInvariants()
    }

    @Test(.slow) func `a store that grows, overflows the purge bound and empties answers alike`()
        throws
    {
        let kv = StoreBench()
        var model = StoreModel()
        model.now = kv.now
        var generator = Generator(random: SplitMix64(seed: 99), keys: 20_000)
        for _ in 0..<9000 {
            let time = kv.now + (generator.below(4) == 0 ? 300 : 200)
            let words = [
                "SET".bytes, generator.key(), generator.value(), "PXAT".bytes, "\(time)".bytes,
            ]
            _ = kv.apply(try KVCommand(words))
            _ = model.run(words)
        }
        #expect(kv.store.statistics.keys == model.items.count)
        #expect(model.items.values.count { $0.deadline == kv.now + 200 } > KVStore.purgeBound)
        for step in 0..<8 {
            kv.now += 60
            for _ in 0..<8 {
                if let difference = try compare(kv, &model, &generator) {
                    Issue.record("step \(step): \(difference)")
                    return
                }
            }
            kv.store._checkInvariants()
            #expect(try Set(kv.storedKeys()) == Set(model.items.keys))
        }
        #expect(kv.store.statistics.keys < 1000)
    }
}
