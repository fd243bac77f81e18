// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Synchronization

/// State machines that each break one rule of determinism.
enum Flawed {
    enum Request: Codable {
        case add(name: String)
        case pick
    }

    static func request(_ random: inout SplitMix64) -> Request {
        random.next(below: 4) == 0 ? .pick : .add(name: "w\(random.next(below: 8))")
    }

    /// Picks the first element of a set.
    struct Pool: StateMachine, Codable {
        var idle: Set<String> = []
        init(_: Void) {}
        mutating func apply(_ request: Request, _: ApplyContext) -> String? {
            guard case .add(let name) = request else { return idle.first }
            idle.insert(name)
            return nil
        }
    }

    /// Picks a random element of a set.
    struct Raffle: StateMachine, Codable {
        var names: Set<String> = ["a", "b", "c", "d", "e", "f", "g", "h"]
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> String? { names.randomElement() }
    }

    /// Fires its timers in dictionary order. Its outputs do not show that.
    struct Alarms: StateMachine, Codable {
        var due: [String: ClusterTime] = [:]
        var rung: [String] = []
        init(_: Void) {}
        mutating func apply(_: Request, _ context: ApplyContext) -> Bool {
            for name in ["a", "b", "c"] { due[name] = context.now + .milliseconds(1) }
            return true
        }
        var nextDeadline: ClusterTime? { due.values.min() }
        mutating func advance(to now: ClusterTime) {
            for (name, time) in due where time <= now {
                due[name] = nil
                rung.append(name)
            }
        }
    }

    /// Removes duplicates with a temporary set.
    struct Unique: StateMachine, Codable {
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> [Int] {
            Array(Set([1, 2, 3, 4, 5, 1]))
        }
    }

    /// Stores a random token, but not before the hundredth entry.
    struct Tokens: StateMachine, Codable {
        struct Account: Codable { var token = 0 }
        var accounts = ["ann": Account()]
        init(_: Void) {}
        mutating func apply(_ request: Request, _ context: ApplyContext) -> Bool {
            if case .pick = request, context.index >= LogIndex(100) {
                accounts["ann"]?.token = .random(in: 1...1_000_000_000)
            }
            return true
        }
    }

    /// Starts with a random value.
    struct Salted: StateMachine, Codable {
        var salt = Int.random(in: 1...1_000_000_000)
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int { salt }
    }

    /// Reads the system clock.
    struct Stamps: StateMachine, Codable {
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> UInt64 {
            1_000_000_000 + SystemClock.monotonicNanoseconds()
        }
    }

    /// Writes the system clock into a text, next to an unrelated set.
    struct Receipts: StateMachine, Codable {
        var free = Set(1...20)
        var texts: [String] = []
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Bool {
            let seconds = 1e9 + Double(SystemClock.monotonicNanoseconds()) / 1e9
            texts.append("seat 7 for u1 at \(seconds).")
            return true
        }
    }

    /// Writes the keys of its timers into texts in dictionary order, next to an unrelated set.
    struct Holds: StateMachine, Codable {
        var free = Set(1...20)
        var holds: [Int: ClusterTime] = [:]
        var texts: [String] = []
        init(_: Void) {}
        mutating func apply(_: Request, _ context: ApplyContext) -> Bool {
            for seat in 21...26 { holds[seat] = context.now + .milliseconds(1) }
            return true
        }
        var nextDeadline: ClusterTime? { holds.values.min() }
        mutating func advance(to now: ClusterTime) {
            for (seat, time) in holds where time <= now {
                holds[seat] = nil
                texts.append("hold \(seat) expired")
            }
        }
    }

    /// Returns a random number, and has `count` unrelated sets.
    struct Dice: StateMachine, Codable {
        @TaskLocal static var count = 0
        var sets = (0..<Self.count).map { _ in Set(1...20) }
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int { .random(in: 100...1_000_000) }
    }

    /// Takes its ids from a static counter.
    struct Tickets: StateMachine, Codable {
        static let last = Atomic(0)
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int {
            Self.last.add(1, ordering: .relaxed).newValue
        }
    }

    /// Remembers names in a static set.
    struct Visitors: StateMachine, Codable {
        static let seen = Mutex<Set<String>>([])
        init(_: Void) {}
        mutating func apply(_ request: Request, _: ApplyContext) -> Bool {
            Self.seen.withLock { $0.insert("\(request)").inserted }
        }
    }

    /// Each test uses its instances on one thread.
    final class Ledger: Codable, @unchecked Sendable {
        var total = 0
    }

    /// Keeps its state in an object that all instances share.
    struct SharedBank: StateMachine, Codable {
        static let shared = Ledger()
        var ledger = Self.shared
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int {
            ledger.total += 1
            return ledger.total
        }
    }

    /// Keeps its state in an object, which its captures share.
    struct AliasedBank: StateMachine, Codable {
        var ledger = Ledger()
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int {
            ledger.total += 1
            return ledger.total
        }
    }

    /// Leaves a property of a nested type out of its snapshot.
    struct Jobs: StateMachine, Codable {
        struct Job: Codable {
            var name: String
            var attempts = 0
            enum CodingKeys: CodingKey { case name }
        }
        var jobs: [String: Job] = [:]
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int {
            jobs["mail", default: Job(name: "mail")].attempts += 1
            return jobs["mail"]?.attempts ?? 0
        }
    }

    /// Writes only the low byte of its total.
    struct Narrow: StateMachine {
        var total = 1000
        init(_: Void) {}
        init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
            total = Int(try reader.read(UInt8.self))
        }
        static func write(_ capture: Narrow, to writer: inout ByteWriter) {
            writer.write(UInt8(truncatingIfNeeded: capture.total))
        }
        mutating func apply(_: Request, _: ApplyContext) -> Int {
            total += 1
            return total
        }
    }

    /// Is not copyable, and leaves a property out of its capture.
    struct Partial: StateMachine, ~Copyable {
        var calls = 0
        init(_: Void) {}
        init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {}
        mutating func capture() -> Bool { true }
        static func write(_: Bool, to writer: inout ByteWriter) {}
        mutating func apply(_: Request, _: ApplyContext) -> Int {
            calls += 1
            return calls
        }
    }

    /// Encodes a set in iteration order.
    struct Tags: StateMachine, Codable {
        var tags: Set<Int> = [1, 2, 3, 4, 5, 6]
        init(_: Void) {}
        init(from decoder: any Decoder) throws { tags = Set(try [Int](from: decoder)) }
        func encode(to encoder: any Encoder) throws { try Array(tags).encode(to: encoder) }
        mutating func apply(_: Request, _: ApplyContext) -> Int { 0 }
    }

    /// Hashes a set in iteration order.
    struct Hashed: StateMachine, Codable {
        var tags: Set<UInt64> = [1, 2, 3, 4, 5, 6]
        init(_: Void) {}
        var stateHash: UInt64? { tags.reduce(0) { $0 * 10 + $1 } }
        mutating func apply(_: Request, _: ApplyContext) -> Int { 0 }
    }

    /// Lets the step budget decide how much it does.
    struct Budgeted: StateMachine, Codable {
        var done = 0
        init(_: Void) {}
        mutating func apply(_: Request, _ context: ApplyContext) -> Bool {
            done += min(context.steps, 1_000_000)
            return true
        }
    }

    /// Changes its state when it is read. Each test uses its instances on one thread.
    struct CountedReads: StateMachine, Codable {
        var reads = Ledger()
        init(_: Void) {}
        mutating func apply(_: Request, _: ApplyContext) -> Bool { true }
        func read() -> Int {
            reads.total += 1
            return 0
        }
    }
}
