// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The client services, the remote clients and the checker of their results in one simulation run.
final class RemoteClientFront<Machine: StateMachine & ~Copyable>: SimulatedFront<Machine> {
    /// The closures that the reads in progress run on the state machine. A closure cannot be sent over the network, so
    /// a client's query carries the closure's key instead.
    private final class Reads: @unchecked Sendable {
        var bodies: [Int: (borrowing Machine) -> String] = [:]
        var lastKey = 0
    }

    private var random: SplitMix64
    private let next: SimulationWorkload<Machine>.Next
    private let reads = Reads()
    private let checker = RemoteCallChecker()
    private static var queryName: String { "observe" }

    init(random: SplitMix64, next: @escaping SimulationWorkload<Machine>.Next) {
        self.random = random
        self.next = next
    }

    override func makeServer(on member: MemberID, at now: MonotonicTime) -> SimulatedServer<Machine>
    {
        let query = RaftQuery<Machine, Int, String>(Self.queryName) { [reads] machine, key in
            reads.bodies[key]?(machine) ?? ""
        }
        return SimulatedClientService<Machine>(
            queries: QueryTable(query), random: SplitMix64(seed: random.next()), at: now)
    }

    override func makeUser(_ number: Int, _ profile: ClientProfile) -> any SimulatedUser {
        RemoteClientUser(number, profile, checker, random: random.split("client", UInt64(number))) {
            [next, reads] random, deadline in
            switch next(number, &random) {
            case .propose(let commands):
                return .init(call: RemoteCall(commands, of: Machine.self, deadline: deadline))
            case .observe(let consistency, let body):
                reads.lastKey += 1
                let key = reads.lastKey
                reads.bodies[key] = body
                return .init(
                    call: RemoteCall(query: Self.queryName, key, consistency, deadline: deadline),
                    isLinearizableRead: consistency == .linearizable,
                    release: { reads.bodies[key] = nil })
            }
        }
    }

    override func committed(_ entry: LogEntry, _ outputs: [AppliedCommand<Machine.Output>]) {
        guard entry.kind == .commands, let records = try? CommandRecord.all(in: entry) else {
            return
        }
        for (record, applied) in zip(records, outputs) {
            guard let stamp = record.stamp, case .executed(let output) = applied.outcome else {
                continue
            }
            var writer = ByteWriter()
            Machine.write(output: output, to: &writer)
            checker.executed(stamp, at: entry.index, output: writer.bytes)
        }
    }

    override func verdict() -> SimulationFailure? { checker.verdict() }
}
