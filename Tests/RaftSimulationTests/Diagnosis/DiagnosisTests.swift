// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import RaftSimulation

@Suite struct `Diagnosis of determinism failures` {
    private typealias Explained = (SimulationFailure, SimulationFailure.Diagnosis)

    private func explained(_ failure: SimulationFailure?) throws -> Explained {
        let failure = try #require(failure)
        #expect(failure.description.split(separator: "\n").allSatisfy { $0.count <= 80 })
        return (failure, try #require(failure.diagnosis, "\(failure)"))
    }

    private func check<Machine: StateMachine & ~Copyable>(_ machine: Machine.Type) throws
        -> Explained
    where Machine.Environment == Void, Machine.Command == Flawed.Request {
        try explained(Conformance.failure(of: machine, Flawed.request))
    }

    /// The report of the first seed that fails.
    private func simulate<Machine: StateMachine>(
        _: Machine.Type,
        _ next: @escaping @Sendable (inout SplitMix64) -> SimulatedCall<Machine>
    ) -> SimulationReport? where Machine.Environment == Void {
        for seed in UInt64(1)...20 {
            var simulation = Simulation<Machine>(seed: seed, members: 3)
            simulation.profile.duration = .seconds(3)
            simulation.clients(3, next)
            let report = simulation.run(recording: SimulationRecording.Limits())
            if report.failure != nil { return report }
        }
        return nil
    }

    @Test func `the set whose order decides an output is named`() throws {
        let (failure, diagnosis) = try check(Flawed.Pool.self)
        #expect(diagnosis.command?.hasPrefix(".pick, in entry ") == true)
        #expect(
            failure.found.hasPrefix("output = \"w") && failure.expected.hasPrefix("output = \"w"))
        #expect(failure.found.prefix(13) != failure.expected.prefix(13))
        #expect(diagnosis.cause.contains("iteration order of the Set Pool.idle"))
    }

    @Test func `timers that fire in dictionary order are traced to advance(to:)`() throws {
        let (failure, diagnosis) = try check(Flawed.Alarms.self)
        #expect(diagnosis.command?.hasPrefix("advance(to: ") == true)
        #expect(failure.found.hasPrefix("Alarms.rung["))
        #expect(diagnosis.cause.contains("iteration order of the Dictionary Alarms.due"))
    }

    @Test func `replays expose the order of a temporary set`() throws {
        let cluster = SimulatedCluster<Flawed.Unique>(
            seed: 1, environment: (), workload: SimulationWorkload { _, _ in .propose(.pick) })
        cluster.start()
        cluster.startClients()
        let log = cluster.machines.log
        #expect(cluster.run(within: .seconds(10)) { log.entries.contains { $0.kind == .commands } })
        let failure = SimulationFailure(property: "a member differs", found: "", expected: "")
        let (_, diagnosis) = try explained(cluster.machines.diagnose(failure))
        #expect(diagnosis.evidence.contains("same elements in a different order"))
    }

    @Test func `a random element is not blamed on the order of its set`() throws {
        #expect(try check(Flawed.Raffle.self).1.cause.contains("system randomness"))
    }

    @Test(.slow) func `a random value in the state is traced to its command and property`() throws {
        let (failure, diagnosis) = try check(Flawed.Tokens.self)
        #expect(diagnosis.command?.hasPrefix(".pick, in entry 10") == true)
        #expect(failure.found.hasPrefix("Tokens.accounts[\"ann\"].token = "))
        #expect(diagnosis.cause.hasPrefix("Tokens probably uses system randomness"))
    }

    @Test func `a random initial state is not blamed on a command`() throws {
        let (failure, diagnosis) = try check(Flawed.Salted.self)
        #expect(diagnosis.command == "none; the states differ after init")
        #expect(failure.found.hasPrefix("Salted.salt = "))
    }

    @Test func `a system clock is recognized`() throws {
        #expect(try check(Flawed.Stamps.self).1.cause == "Stamps probably reads a system clock.")
    }

    @Test func `a system clock is recognized inside a string`() throws {
        let (_, diagnosis) = try check(Flawed.Receipts.self)
        #expect(diagnosis.cause == "Receipts probably reads a system clock.")
    }

    @Test func `a key inside a string is traced to its dictionary`() throws {
        let (_, diagnosis) = try check(Flawed.Holds.self)
        #expect(diagnosis.cause.contains("iteration order of the Dictionary Holds.holds"))
    }

    @Test(arguments: [(0, 0), (2, 2), (12, 0)])
    func `an unexplained result names the clock, and all reordered collections or none`(
        sets: Int, named: Int
    ) throws {
        let (_, diagnosis) = try Flawed.Dice.$count.withValue(sets) { try check(Flawed.Dice.self) }
        #expect((0..<sets).count { diagnosis.evidence.contains("Dice.sets[\($0)]") } == named)
        #expect(diagnosis.cause.contains("system clock") && !diagnosis.cause.contains("Dice.sets"))
        #expect(diagnosis.fix.contains("context.now"))
    }

    @Test(arguments: [(0, "Draw random values"), (2, "Sort the elements")])
    func `an unexplained result suggests sorting first if collection orders differ`(
        sets: Int, advice: String
    ) throws {
        let (_, diagnosis) = try Flawed.Dice.$count.withValue(sets) { try check(Flawed.Dice.self) }
        #expect(diagnosis.fix.hasPrefix(advice))
    }

    @Test func `a static counter is recognized`() throws {
        #expect(try check(Flawed.Tickets.self).1.cause.contains("share a counter"))
    }

    @Test func `replays are compared with the original run if they agree`() throws {
        let (failure, diagnosis) = try check(Flawed.Visitors.self)
        #expect(failure.found == "output = false in a replay")
        #expect(failure.expected == "output = true, as in the original run")
        #expect(diagnosis.cause.contains("static or global variable"))
    }

    @Test func `an object that instances share is named`() throws {
        let (failure, diagnosis) = try check(Flawed.SharedBank.self)
        #expect(failure.found.hasPrefix("SharedBank.ledger.total = "))
        #expect(diagnosis.cause.hasPrefix("The instances share a reference"))
    }

    @Test func `a property that CodingKeys leaves out is named with its type`() throws {
        let (_, diagnosis) = try check(Flawed.Jobs.self)
        #expect(diagnosis.evidence.contains("Jobs.jobs[\"mail\"].attempts from "))
        #expect(diagnosis.cause == "The encoding leaves out Job.attempts.")
    }

    @Test func `a snapshot that loses bits is told from one that omits a property`() throws {
        let (_, diagnosis) = try check(Flawed.Narrow.self)
        #expect(diagnosis.cause == "The encoding of Narrow.total does not round-trip.")
    }

    @Test func `a noncopyable machine with an incomplete capture is explained`() throws {
        let (failure, diagnosis) = try check(Flawed.Partial.self)
        #expect(failure.found.hasPrefix("output = 1 after a restore"))
        #expect(diagnosis.cause.hasPrefix("Partial probably has state that capture() leaves out"))
    }

    @Test func `equal states with different bytes or hashes are explained`() throws {
        #expect(try check(Flawed.Tags.self).1.cause.hasPrefix("The encoding of Tags probably"))
        #expect(try check(Flawed.Hashed.self).1.cause.hasPrefix("Hashed.stateHash depends"))
    }

    @Test func `a command that loses bits shows the property and both values`() throws {
        let (_, diagnosis) = try explained(
            Conformance.failure(of: CodecTests.ShortCommands.self) { _ in .init(70_000) })
        #expect(diagnosis.evidence.contains("Short.amount from 70000 to 4464"))
    }

    @Test func `work without a deadline shows what it changes`() throws {
        typealias Seats = `Conformance of state machines`.Seats
        let seats = try explained(Conformance.failure(of: Seats.self) { Int($0.next(below: 5)) })
        #expect(seats.0.found.hasPrefix("Seats.ends[") && seats.0.found.contains("is absent"))
        let rounds = try explained(Conformance.failure(of: CodecTests.Rounds.self) { _ in 0 })
        #expect(rounds.1.cause.hasPrefix("Rounds.advance(to:) does work"))
    }

    @Test func `an incremental capture shows what it should not contain`() throws {
        typealias Hasty = `Conformance of state machines`.Hasty
        let (failure, _) = try explained(Conformance.failure(of: Hasty.self) { _ in 7 })
        #expect(failure.found.hasPrefix("Hasty.numbers[") && failure.expected.contains("is absent"))
    }

    @Test func `the report and the page of a simulation show the diagnosis`() throws {
        let report = try #require(simulate(Flawed.Pool.self) { .propose(Flawed.request(&$0)) })
        let (_, diagnosis) = try explained(report.failure)
        #expect(diagnosis.cause.contains("Pool.idle") && "\(report)".contains("  command:  .pick"))
        let page = try #require(report.recording).html(title: "", replayCommand: "")
        #expect(page.contains("<dt>cause</dt><dd>\(diagnosis.cause)</dd>"))
    }

    @Test(.slow) func `a capture that shares an object with its machine is explained`() throws {
        let report = simulate(Flawed.AliasedBank.self) { _ in .propose(.pick) }
        let (failure, diagnosis) = try explained(report?.failure)
        #expect(failure.found.hasPrefix("AliasedBank.ledger.total = "))
        #expect(diagnosis.cause.hasPrefix("The capture shares a reference"))
    }

    @Test func `a result that depends on the step budget is explained`() throws {
        let report = simulate(Flawed.Budgeted.self) { _ in .propose(.pick) }
        let (failure, diagnosis) = try explained(report?.failure)
        #expect(failure.expected == "Budgeted.done = 1000000, as with an unlimited budget")
        #expect(diagnosis.cause.contains("context.steps"))
    }

    @Test func `a difference that no replay reproduces is shown without a guess`() throws {
        let report = simulate(Flawed.CountedReads.self) { random in
            Bool.random(using: &random) ? .propose(.pick) : .read { $0.read() }
        }
        let (failure, diagnosis) = try explained(report?.failure)
        #expect(failure.expected == "CountedReads.reads.total = 0, as in a replay of the log")
        #expect(diagnosis.cause.hasPrefix("Unknown."))
    }
}
