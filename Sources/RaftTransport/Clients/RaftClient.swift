// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

/// A client with which a process that is not a member proposes commands and runs queries.
///
/// ```swift
/// let client = try RaftClient<Counter>(["a:7600", "b:7600", "c:7600"], secret: secret)
/// let applied = try await client.propose(14)
/// let seen = try await client.query(total)
/// ```
/// The members must run a ``ClientService``. The client connects at its first call, finds the leader, and learns the
/// addresses of the other members. It retries after connection failures and leader changes until a call's timeout
/// expires. A command takes effect at most once, however often the client retries it.
///
/// Share one client among your tasks. It has one thread and one connection, on which it pipelines concurrent calls.
///
/// `Machine` is the members' state machine, or a ``RemoteMachine`` that describes it.
public final class RaftClient<Machine: StateMachine & ~Copyable>: Sendable {
    private let driver: ClientDriver
    private let timeout: Duration

    /// Creates a client. It does not connect until the first call.
    /// - Parameters:
    ///   - addresses: The `host:port` of one or more members' services.
    ///   - secret: The client secret, if the services have one.
    ///   - tls: The CA that signed the services' certificates, and this client's certificate if they require one.
    ///   - options: Timeouts and limits.
    /// - Throws: `.invalidConfiguration`, or `.transport` if the system has run out of file descriptors.
    public init(
        _ addresses: [String], secret: ClientSecret? = nil, tls: TLSOptions? = nil,
        options: RaftClientOptions = RaftClientOptions()
    ) throws(RaftError) {
        if let problem = options.problem { throw RaftError(.invalidConfiguration, problem) }
        guard !addresses.isEmpty else {
            throw RaftError(
                .invalidConfiguration, "a client needs the address of at least one member")
        }
        do throws(AddressError) {
            for address in addresses { try SocketAddress.check(address) }
        } catch {
            throw RaftError(.invalidConfiguration, "invalid service address: \(error)")
        }
        timeout = options.timeout
        driver = try ClientDriver(addresses, secret: secret, tls: tls, options: options)
    }

    deinit { driver.close() }

    /// The member that the client is connected to, or `nil` if it is not connected.
    public var connectedMember: MemberID? { driver.member }

    /// Proposes a command and waits for its output.
    ///
    /// If the task is cancelled or the timeout expires, the error's ``RaftClientError/outcome`` says whether the command
    /// can still take effect.
    /// - Parameters:
    ///   - command: The command. The state machine's `mayBeRepeated(_:)` must allow it.
    ///   - timeout: How long to wait, including retries, or `nil` for ``RaftClientOptions/timeout``.
    /// - Throws: ``RaftClientError``.
    @discardableResult
    public func propose(
        _ command: Machine.Command, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Applied<Machine.Output> {
        let call = RemoteCall([command], of: Machine.self, deadline: deadline(timeout))
        await driver.perform(call)
        return try call.decode(0, Machine.readOutput)
    }

    /// Proposes several commands and waits for all of them. This is the fastest way to propose.
    ///
    /// A batch is not a transaction. Each command succeeds or fails by itself, and retries can change the order in
    /// which the commands take effect.
    /// - Parameters:
    ///   - commands: The commands.
    ///   - timeout: How long to wait, including retries, or `nil` for ``RaftClientOptions/timeout``.
    /// - Returns: The result of each command, in the order of `commands`.
    public func propose(
        batch commands: [Machine.Command], timeout: Duration? = nil
    ) async -> [Result<Applied<Machine.Output>, RaftClientError>] {
        let call = RemoteCall(commands, of: Machine.self, deadline: deadline(timeout))
        await driver.perform(call)
        return commands.indices.map { ordinal in
            Result { () throws(RaftClientError) in try call.decode(ordinal, Machine.readOutput) }
        }
    }

    /// Runs a query that takes an argument.
    /// - Parameters:
    ///   - query: A query that the services offer.
    ///   - argument: The query's argument.
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait, including retries, or `nil` for ``RaftClientOptions/timeout``.
    /// - Throws: ``RaftClientError``.
    public func query<Argument, Answer>(
        _ query: RaftQuery<Machine, Argument, Answer>, _ argument: Argument,
        consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Answer {
        let call = RemoteCall(query: query.name, argument, consistency, deadline: deadline(timeout))
        await driver.perform(call)
        return try call.decode(0) { reader throws(DecodingFailure) in try reader.decode(Answer.self)
        }.output
    }

    /// Runs a query that takes no argument.
    /// - Parameters:
    ///   - query: A query that the services offer.
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait, including retries, or `nil` for ``RaftClientOptions/timeout``.
    /// - Throws: ``RaftClientError``.
    public func query<Answer>(
        _ query: RaftQuery<Machine, NoQueryArgument, Answer>,
        consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Answer {
        try await self.query(query, NoQueryArgument(), consistency: consistency, timeout: timeout)
    }

    /// Returns the cluster's status, as the member that the client is connected to sees it.
    /// - Parameter timeout: How long to wait, including retries, or `nil` for ``RaftClientOptions/timeout``.
    /// - Throws: ``RaftClientError``. Its code is `incompatible` if the member runs release 0.2.0 of the library.
    public func status(timeout: Duration? = nil) async throws(RaftClientError) -> ClusterStatus {
        let call: RemoteCall = RemoteCall(statusBy: deadline(timeout))
        await driver.perform(call)
        return try call.decode(0) { reader throws(DecodingFailure) in
            ClusterStatus(record: try reader.decode())
        }.output
    }

    /// Closes the connection and ends the client's thread. Pending and later calls fail.
    ///
    /// The client also closes when you release it.
    public func close() { driver.close() }

    private func deadline(_ timeout: Duration?) -> MonotonicTime {
        MonotonicTime(nanoseconds: SystemClock.monotonicNanoseconds())
            + Interval(timeout ?? self.timeout)
    }
}
