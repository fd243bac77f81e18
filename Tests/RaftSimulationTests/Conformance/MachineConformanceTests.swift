// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct `Conformance of state machines` {
    private func number(_ random: inout SplitMix64) -> Int { Int(random.next(below: 100)) }

    /// Counts, for a while, in which version it may.
    struct Counter: StateMachine, Codable {
        static let machineVersions: ClosedRange<MachineVersion> = 1...3
        var total = 0
        var end: ClusterTime?
        init(_: Void) {}
        mutating func apply(_ command: Int, _ context: ApplyContext) -> Int {
            total += command * Int(context.version.rawValue)
            end = context.now + .milliseconds(command)
            return total
        }
        mutating func advance(to now: ClusterTime) {
            guard let end, end <= now else { return }
            (total, self.end) = (0, nil)
        }
        var nextDeadline: ClusterTime? { end }
    }

    @Test(.slow) func `a machine with deadlines and versions conforms`() {
        #expect(Conformance.failure(of: Counter.self, number) == nil)
    }

    @Test func `a codec that loses bits is found`() {
        #expect(
            Conformance.failure(of: CodecTests.ShortCommands.self) { _ in .init(70_000) }?.property
                == "a command is the same when it has been written and read")
        #expect(
            Conformance.failure(of: CodecTests.ShortOutputs.self) { _ in 1000 }?.property
                == "an output is the same when it has been written and read")
    }

    @Test func `a snapshot that forgets a field is found`() {
        #expect(
            Conformance.failure(of: CodecTests.Forgetful.self, number)?.property
                == "a machine that is restored goes on as the one did that was captured")
    }

    @Test func `a deadline that is not named is found`() {
        #expect(
            Conformance.failure(of: CodecTests.Rounds.self, number)?.property
                == "nothing becomes due before the deadline that a machine names")
    }

    /// Lets go of what was not asked for again in time, and wants to be woken for the last of it only. Its answers don't
    /// show that.
    struct Seats: StateMachine, Codable {
        var ends: [Int: ClusterTime] = [:]
        init(_: Void) {}
        mutating func apply(_ seat: Int, _ context: ApplyContext) -> Bool {
            ends.updateValue(context.now + .seconds(1), forKey: seat) == nil
        }
        mutating func advance(to now: ClusterTime) { ends = ends.filter { $0.value > now } }
        var nextDeadline: ClusterTime? { ends.values.max() }
    }

    @Test func `a deadline that is named too late is found`() {
        #expect(
            Conformance.failure(of: Seats.self) { Int($0.next(below: 5)) }?.property
                == "nothing becomes due before the deadline that a machine names")
    }

    /// Has something to do that a client wanted done at the beginning of time.
    struct Overdue: StateMachine, Codable {
        var count = 0
        var due: ClusterTime?
        init(_: Void) {}
        mutating func apply(_ delay: Duration, _ context: ApplyContext) -> Int {
            due = context.now + delay
            return count
        }
        mutating func advance(to now: ClusterTime) {
            guard let due, due <= now else { return }
            (self.due, count) = (nil, count + 1)
        }
        var nextDeadline: ClusterTime? { due }
    }

    @Test(.slow) func `what a client wants done before all time is done at once`() {
        var simulation = Simulation<Overdue>(seed: 1, members: 3)
        simulation.clients(4) { random in
            Bool.random(using: &random)
                ? .propose(.seconds(Int64.min)) : .read { $0.count }
        }
        let report = simulation.run(for: .seconds(2))
        #expect(report.failure == nil, "\(report)")
    }

    /// Answers with whatever member of a set comes first.
    struct Unordered: StateMachine, Codable {
        var seen: Set<Int> = []
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            seen.insert(command)
            return seen.first ?? 0
        }
    }

    /// Answers with a number drawn for it alone.
    struct Lucky: StateMachine, Codable {
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int { .random(in: 0...1 << 40) }
    }

    @Test func `the order of a set, and chance, are found`() {
        let property = "a machine does the same whenever it is given the same commands"
        #expect(Conformance.failure(of: Unordered.self, number)?.property == property)
        #expect(Conformance.failure(of: Lucky.self, number)?.property == property)
    }

    /// Always has something more to do.
    struct Busy: StateMachine, Codable {
        var now = ClusterTime.zero
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int { 0 }
        mutating func advance(to now: ClusterTime) { self.now = now }
        var nextDeadline: ClusterTime? { now }
    }

    @Test func `a machine that is never done is found`() {
        #expect(
            Conformance.failure(of: Busy.self, number)?.property
                == "a machine is done with what is due at some time")
    }

    /// Writes in parts what it has by then, not what it had.
    struct Hasty: StateMachine, Codable {
        var numbers: [Int] = []
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            numbers.append(command)
            return numbers.count
        }
        mutating func beginCapture() -> Bool { true }
        mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress {
            if steps > 0 { Self.write(self, to: &writer) }
            return .done
        }
    }

    @Test func `a capture in parts that shows what came later is found`() {
        #expect(
            Conformance.failure(of: Hasty.self, number)?.property
                == "a capture in parts has the bytes that one in one go would have had")
    }
}
