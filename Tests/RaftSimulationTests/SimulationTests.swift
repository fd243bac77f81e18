// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

/// What a user of the library writes to simulate a machine of their own.
@Suite struct SimulationTests {
    struct Counter: StateMachine, Codable {
        var total = 0
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            total += command
            return total
        }
    }

    @Test(.long) func `a counter is simulated in a few lines`() {
        for seed in UInt64(1)...3 {
            var simulation = Simulation<Counter>(seed: seed, members: 5, environment: ())
            simulation.clients(4) { random in
                Bool.random(using: &random) ? .propose(1) : .read { $0.total }
            }
            simulation.invariant("never negative") { $0.total >= 0 }
            let report = simulation.run(for: .seconds(5))
            #expect(report.failure == nil, "\(report)")
            #expect(report.acknowledged > 0 && report.acknowledged <= report.callsMade)
        }
    }

    @Test func `an invariant that does not hold is named, with the entry after which it did not`() {
        var simulation = Simulation<Counter>(seed: 1, members: 3, environment: ())
        simulation.clients(1) { _ in .propose(-1) }
        simulation.invariant("never negative") { $0.total >= 0 }
        let failure = simulation.run(for: .seconds(5)).failure
        #expect(failure?.property == "invariant: never negative")
        #expect(failure?.found.hasPrefix("violated after entry ") == true)
    }

    @Test func `a step that fails a check is named, with its command and what was said of it`() {
        var simulation = Simulation<Counter>(seed: 1, members: 3)
        simulation.clients(1) { _ in .propose(7) }
        simulation.check("the total rises to 14 at most") { step in
            step.after.total > 14 ? "from \(step.before.total) to \(step.after.total)" : nil
        }
        let report = simulation.run(for: .seconds(5))
        #expect(report.failure?.property == "the total rises to 14 at most")
        #expect(report.failure?.found == "from 14 to 21")
        #expect(
            report.failure?.expected.hasPrefix("the check passes after 7 (output 21) at ") == true)
    }

    /// Doubles what it was answered.
    struct Doubler {
        var total = 1
    }

    @Test(.slow) func `clients see what they are answered, and the trace shows what they ask`() {
        var simulation = Simulation<Counter>(
            seed: 1, profile: SimulationProfile(), environment: (), workload: SimulationWorkload())
        simulation.profile.duration = .seconds(5)
        simulation.profile.faults.rates = []
        simulation.clients(1) { _ in
            Doubler()
        } _: { client, answer, _ in
            if case .success(let total) = answer { client.total = total }
            return .propose(client.total < 1 << 40 ? client.total : 0)
        }
        var lines: [String] = []
        let report = simulation.run(observer: { lines.append($0) })
        #expect(report.failure == nil, "\(report)")
        #expect(lines.contains { $0.contains("proposes") && $0.hasSuffix(", 512") })
        #expect(lines.contains { $0.contains("acknowledges") && $0.hasSuffix(": 1024") })
    }

    @Test(.slow) func `faults are those of the profile as it is, or those that were given`() {
        var simulation = Simulation<Counter>(seed: 3, members: 3, environment: ())
        #expect(!simulation.schedule.isEmpty)
        simulation.profile.faults.rates = []
        #expect(simulation.schedule.isEmpty)
        #expect(simulation.run(for: .seconds(2)).faults == 0)
        let crash = Fault.crash(.leader, .kill, downFor: .milliseconds(100))
        simulation.schedule = [DatedFault(at: .seconds(1), crash)]
        #expect(simulation.run(for: .seconds(2)).faults == 1)
    }

    /// Remembers numbers, and answers with whichever comes first.
    struct Moody: StateMachine, Codable {
        var numbers: Set<Int> = []
        init(_: Void) {}
        mutating func apply(_ command: Int, _: ApplyContext) -> Int {
            numbers.insert(command)
            return numbers.first ?? 0
        }
    }

    @Test func `a machine whose answers depend on the order of a set is found out`() {
        var simulation = Simulation<Moody>(seed: 1, members: 3, environment: ())
        simulation.clients(4) { random in .propose(Int(random.next(below: 1_000_000))) }
        let failure = simulation.run(for: .seconds(10)).failure
        #expect(
            failure?.property == "a machine does the same whenever it is given the same commands")
    }

    @Test(.slow) func `calls are made up to a limit, but for those that are left out`() {
        var simulation = Simulation<Counter>(seed: 2, members: 3, environment: ())
        simulation.profile.clients.callLimit = 10
        simulation.clients(2) { random in .propose(Int(random.next(below: 1000))) }
        #expect(simulation.run(for: .seconds(5)).callsMade == 20)
        simulation.omittedCalls = [
            ClientCall(client: 0, number: 3), ClientCall(client: 1, number: 0),
        ]
        let cluster = simulation.makeCluster()
        simulation.run(on: cluster)
        #expect(cluster.failure == nil, "\(cluster.report)")
        #expect(cluster.report.callsMade == 18)
    }
}
