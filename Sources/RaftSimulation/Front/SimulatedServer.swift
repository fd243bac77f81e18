// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A server without I/O that sits between a member and its clients, one per member incarnation.
///
/// Subclass it to wrap your production server code. In each event-loop iteration, the simulator
/// calls it as sockets and the event loop would. First it delivers input. Then it calls
/// `takeOperation()`, `takeBatch()` and `takeRead()` until they return `nil`. After the member has
/// run, it delivers the results and calls `flush()`. This class is not thread-safe.
open class SimulatedServer<Machine: StateMachine & ~Copyable>: SimulatedConnections {
    /// The simulated `RaftNode`, which an ``EventLoopServer`` calls instead of overriding the
    /// `take…` and `finish` methods.
    package var node: SimulatedNode<Machine>?

    /// Called with the results of some of the commands in a batch that the server has proposed.
    /// - Parameters:
    ///   - token: The token that the server gave the batch.
    ///   - results: The results that are available. The others follow in later calls.
    open func finish(_ token: UInt64, _ results: [ProposalResult<Machine.Output>]) {}

    /// Called when a read that the server has started can be served from the state machine.
    /// - Parameters:
    ///   - token: The token that the server gave the read.
    ///   - machine: The state to read.
    ///   - index: The index of the last applied entry.
    open func answer(_ token: UInt64, from machine: borrowing Machine, at index: LogIndex) {}

    /// Called after an entry is applied or a snapshot is installed, like `RaftNode.watch(_:)`.
    /// - Parameters:
    ///   - machine: The current state.
    ///   - index: The index of the last applied entry.
    open func applied(_ machine: borrowing Machine, at index: LogIndex) {}
}

/// The part of a ``SimulatedServer`` that does not depend on the state machine type.
///
/// The simulator's non-generic code calls it without runtime type lookups.
open class SimulatedConnections {
    /// The id of a client connection. Ids are not reused within a run.
    public typealias Connection = Int

    /// Creates a server without connections.
    public init() {}

    /// Called at the start of an event-loop iteration.
    /// - Parameters:
    ///   - now: The time on the member's own clock.
    ///   - clusterTime: The member's estimate of cluster time.
    ///   - refusesGrowth: Whether commands that grow the data must not be proposed.
    open func beginTurn(
        at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool
    ) { (self as any FormerConnections).beginTurn(at: now, clusterTime: clusterTime) }

    /// A deprecated hook for the start of an event-loop iteration. It is called by
    /// ``beginTurn(at:clusterTime:refusesGrowth:)`` unless you override that method.
    /// - Parameters:
    ///   - now: The time on the member's own clock.
    ///   - clusterTime: The member's estimate of cluster time.
    @available(*, deprecated, message: "override beginTurn(at:clusterTime:refusesGrowth:)")
    open func beginTurn(at now: MonotonicTime, clusterTime: ClusterTime) {}

    /// Called when the member knows a leader and has caught up. Until then, it serves no clients.
    open func ready() {}

    /// Called when a client connects.
    open func connected(_ connection: Connection) {}

    /// Called when bytes arrive from a client.
    /// - Parameters:
    ///   - bytes: The bytes, which may be split at any position.
    ///   - connection: The client's connection.
    open func received(_ bytes: [UInt8], on connection: Connection) {}

    /// Called when a client's connection closes.
    open func disconnected(_ connection: Connection) {}

    /// Returns the next request to open, renew or close a session, with a token that identifies it in
    /// ``finish(_:operation:)``.
    open func takeOperation() -> (token: UInt64, operation: SessionOperation)? { nil }

    /// Returns the next batch of commands to propose, with a token that identifies it in
    /// ``SimulatedServer/finish(_:_:)``.
    open func takeBatch() -> (token: UInt64, batch: ProposalBatch)? { nil }

    /// Returns the next read to start, with a token that identifies it in ``SimulatedServer/answer(_:from:at:)``.
    open func takeRead() -> (token: UInt64, consistency: ReadConsistency)? { nil }

    /// Called when a request to open, renew or close a session has ended.
    /// - Parameters:
    ///   - token: The token that the server gave the operation.
    ///   - result: The session's id, or the error.
    open func finish(_ token: UInt64, operation result: Result<SessionID, ProposalError>) {}

    /// Called when a read has failed.
    /// - Parameters:
    ///   - token: The token that the server gave the read.
    ///   - error: The reason for the failure.
    open func fail(_ token: UInt64, _ error: ReadError) {}

    /// Whether every command has been answered and every response has been sent.
    open var isIdle: Bool { true }

    /// Returns the output to send to clients now.
    open func flush() -> [ServerOutput] { [] }
}

/// An action that a server emits when it is flushed.
public enum ServerOutput: Sendable {
    /// Sends bytes to the client on the given connection.
    case send(Int, [UInt8])
    /// Closes the given connection.
    case close(Int)
}

/// The client-facing side of one simulation run: the members' servers, their client programs (users), and a checker of
/// the clients' history.
open class SimulatedFront<Machine: StateMachine & ~Copyable> {
    /// Creates the servers' and clients' side of one simulation run.
    public init() {}

    /// Creates the server for a new incarnation of a member.
    /// - Parameters:
    ///   - member: The member that is starting.
    ///   - now: The time on the member's own clock.
    open func makeServer(on member: MemberID, at now: MonotonicTime) -> SimulatedServer<Machine> {
        SimulatedServer()
    }

    /// Creates a simulated client program (a user) in its initial state.
    /// - Parameters:
    ///   - number: The user's number, counted from 0.
    ///   - profile: The client settings, of which the user applies those under its control.
    open func makeUser(_ number: Int, _ profile: ClientProfile) -> any SimulatedUser {
        (self as any FormerFront).makeUser(number, pipeline: Int(clamping: profile.pipeline))
    }

    /// A deprecated way to create a simulated client. It is called by ``makeUser(_:_:)`` unless you
    /// override that method.
    /// - Parameters:
    ///   - number: The user's number, counted from 0.
    ///   - pipeline: The most calls that the user makes at once.
    @available(*, deprecated, message: "override makeUser(_:_:)")
    open func makeUser(_ number: Int, pipeline: Int) -> any SimulatedUser {
        preconditionFailure("a SimulatedFront subclass must override makeUser(_:_:)")
    }

    /// Inspects a member's state machine through a linearizable read, after the cluster has
    /// settled.
    /// - Parameters:
    ///   - machine: The state to inspect.
    ///   - called: The time at which the read started.
    ///   - now: The time at which the read is served.
    open func look(
        at machine: borrowing Machine, called: MonotonicTime, now: MonotonicTime
    ) {}

    /// Called once for each committed entry, in log order, with the outcome of each of its commands.
    func committed(_ entry: LogEntry, _ outputs: [AppliedCommand<Machine.Output>]) {}

    /// The bounds on how far cluster time strayed from true time in the run. They are set before
    /// ``verdict()`` is called.
    public internal(set) var timeBounds = TimeBounds(
        early: Interval(nanoseconds: .max), late: Interval(nanoseconds: .max))

    /// Whether ``verdict()`` gave up without either validating or refuting the history of the clients' calls.
    public var isUndecided = false

    /// Returns a violation in the history of the clients' calls, or `nil`. Called after all calls have ended.
    open func verdict() -> SimulationFailure? { nil }
}
