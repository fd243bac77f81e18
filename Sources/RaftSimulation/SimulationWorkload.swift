// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The requests that simulated clients make, and how they handle the responses.
///
/// With `init(_:)`, clients call members directly, like a program that embeds the library. With
/// `init(front:)`, clients are separate programs that talk to servers in front of the members.
public struct SimulationWorkload<Machine: StateMachine & ~Copyable>: Sendable {
    /// A closure that returns a client's next call. It must depend only on its arguments.
    public typealias Next =
        @Sendable (_ client: Int, _ random: inout SplitMix64) -> SimulatedCall<Machine>

    /// The result of a client's previous command, as `RaftNode` would report it.
    ///
    /// A client receives `nil` instead if it has proposed no command yet, or has read since then.
    public typealias Answer = Result<Machine.Output, ProposalError>
    /// A stateful client, which returns its next call given the result of its previous command.
    typealias Mind = (_ answer: Answer?, _ random: inout SplitMix64) -> SimulatedCall<Machine>
    typealias MakeAudit =
        @Sendable (
            Machine.Environment, SessionLimits, ClosedRange<MachineVersion>, Docket
        ) -> any StepAudit

    var next: Next?
    var makeMind: (@Sendable (_ client: Int) -> Mind)?
    var audits: [MakeAudit] = []
    var script: Script?
    /// The names that a profile may list in ``SimulationProfile/features``: the script's own name,
    /// and then its optional features.
    var features: [String] = []
    /// A coverage point that counts as a failure, so that a run which reaches it can be found, traced and shrunk.
    var targetPoint: String?
    var answerCheck: AnswerCheck<Machine>?
    var makeFront: (@Sendable (SplitMix64) -> SimulatedFront<Machine>)?
    /// The workload of session clients, if the profile has any.
    public var sessions: SessionWorkload<Machine>?
    var invariants: [Invariant] = []

    struct Invariant: Sendable {
        let name: String
        let holds: @Sendable (borrowing Machine) -> Bool
    }

    /// Creates a workload whose clients call members directly.
    /// - Parameter next: Returns a client's next call. It must depend only on its arguments.
    public init(_ next: @escaping Next) { self.next = next }

    /// Creates a workload whose clients call members directly and see their commands' results.
    ///
    /// ```swift
    /// SimulationWorkload<LockService>(clients: Worker.init) { worker, answer, random in
    ///     if case .success(.held(let lease)) = answer { worker.lease = lease }
    ///     return .propose(worker.lease.map(Command.release) ?? .acquire("lock", by: worker.name))
    /// }
    /// ```
    /// - Parameters:
    ///   - make: Creates a client from its number, counted from 0. Each run creates new clients.
    ///   - next: Returns the client's next call. It must depend only on its arguments.
    public init<Client>(
        clients make: @escaping @Sendable (_ number: Int) -> Client,
        _ next:
            @escaping @Sendable (
                _ client: inout Client, _ answer: Answer?, _ random: inout SplitMix64
            ) -> SimulatedCall<Machine>
    ) {
        makeMind = { number in
            var client = make(number)
            return { answer, random in next(&client, answer, &random) }
        }
    }

    /// Creates a workload whose clients talk to servers.
    /// - Parameter front: Creates one run's servers, clients and checker from a random generator.
    public init(front: @escaping @Sendable (SplitMix64) -> SimulatedFront<Machine>) {
        makeFront = front
    }

    /// Creates a workload without clients, for runs that you drive yourself.
    public init() {}

    /// Adds an invariant that is checked on every member's state machine after every entry.
    /// - Parameters:
    ///   - name: A sentence that states the invariant.
    ///   - holds: Returns whether the invariant holds.
    public mutating func invariant(
        _ name: String, _ holds: @escaping @Sendable (borrowing Machine) -> Bool
    ) {
        invariants.append(Invariant(name: name, holds: holds))
    }
}
