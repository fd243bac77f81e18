// SPDX-License-Identifier: Apache-2.0

// Running a node, and waiting for its readiness and its role changes.
extension RaftNode where Machine: ~Copyable {
    /// Runs a node for the duration of a closure.
    ///
    /// ```swift
    /// try await RaftNode<Counter>.with(configuration, transport: transport, fileSystem: files) { node in
    ///     print(try await node.propose(41).output)
    /// }
    /// ```
    /// When `body` returns, the node finishes its in-flight work and stops. If the node stops
    /// first, `body` is cancelled.
    /// - Parameters:
    ///   - configuration: The node's id, initial members and options, as for
    ///     ``init(_:environment:transport:fileSystem:loop:observe:)``.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - transport: A transport for this node's exclusive use.
    ///   - fileSystem: The member's data directory.
    ///   - observe: Called on the node's thread with events to log.
    ///   - body: Called when the node is ready, or when a ``Halt`` needs an intervention.
    /// - Throws: ``RaftError`` if the node failed to start or had to stop, regardless of the result
    ///   of `body`. Otherwise, any error that `body` throws.
    public static func with<Success: Sendable>(
        _ configuration: NodeConfiguration, environment: Machine.Environment,
        transport: any Transport, fileSystem: any FileSystem,
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in },
        _ body: @escaping @Sendable (RaftNode) async throws -> Success
    ) async throws -> Success {
        let node = try RaftNode(
            configuration, environment: environment, transport: transport, fileSystem: fileSystem,
            observe: observe)
        let (why, work) = await withTaskGroup(of: Part<Success>.self) { tasks in
            tasks.addTask {
                do throws(RaftError) { try await node.run() } catch { return .life(error) }
                return .life(nil)
            }
            tasks.addTask {
                do {
                    try await node.readyOrStalled()
                    return .work(.success(try await body(node)))
                } catch {
                    return .work(.failure(error))
                }
            }
            var why: RaftError?
            var work: Result<Success, any Error> = .failure(CancellationError())
            for await part in tasks {
                switch part {
                case .life(let error): why = error
                case .work(let result): work = result
                }
                // When either the node or `body` finishes, cancel the other.
                tasks.cancelAll()
            }
            return (why, work)
        }
        if let why { throw why }
        return try work.get()
    }

    /// Waits until the node is ready to serve requests.
    ///
    /// A node is ready when it knows a leader and has all entries that were committed before it
    /// started. Proposals and reads wait for this automatically.
    /// - Throws: ``RaftError`` if the node failed to start, or `CancellationError` if the node was
    ///   stopped or the task was cancelled.
    public func ready() async throws {
        let ready = news.stream { event in
            if case .ready = event { true } else { nil }
        }
        if news.end == nil {
            for await _ in ready { return }
        }
        try news.end?.get()
        throw CancellationError()
    }

    /// A stream of the member's role, term and leader: the current value, then every change.
    ///
    /// ```swift
    /// for await state in node.roles where state.role == .leader { print("leads term \(state.term)") }
    /// ```
    /// The stream finishes when the node stops. It buffers 16 values and drops the oldest if the
    /// consumer falls behind. A member that reports itself as leader may already have been
    /// replaced; only the result of a proposal is authoritative.
    public var roles: AsyncStream<RoleState> {
        news.stream { event in
            if case .roleChanged(let state) = event { state } else { nil }
        }
    }
}

/// The result of one of the two child tasks of `with`: running the node, or running the caller's
/// closure.
private enum Part<Success: Sendable>: Sendable {
    case life(RaftError?)
    case work(Result<Success, any Error>)
}

// Overloads for state machines that have no environment.
extension RaftNode where Machine: ~Copyable, Machine.Environment == Void {
    /// Creates a node, which does nothing until you call ``run()``.
    /// - Parameters:
    ///   - configuration: The node's id, initial members and options.
    ///   - transport: A transport for this node's exclusive use.
    ///   - fileSystem: The member's data directory.
    ///   - observe: Called on the node's thread with events to log.
    /// - Throws: `.invalidConfiguration`, or `.inputOutput` if a thread cannot be created.
    public convenience init(
        _ configuration: NodeConfiguration, transport: any Transport, fileSystem: any FileSystem,
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in }
    ) throws(RaftError) {
        try self.init(
            configuration, environment: (), transport: transport, fileSystem: fileSystem,
            observe: observe)
    }

    /// Runs a node for the duration of a closure.
    ///
    /// See ``with(_:environment:transport:fileSystem:observe:_:)`` for details.
    /// - Parameters:
    ///   - configuration: The node's id, initial members and options.
    ///   - transport: A transport for this node's exclusive use.
    ///   - fileSystem: The member's data directory.
    ///   - observe: Called on the node's thread with events to log.
    ///   - body: Called when the node is ready, or when a ``Halt`` needs an intervention.
    /// - Throws: ``RaftError`` if the node failed to start or had to stop. Otherwise, any error
    ///   that `body` throws.
    public static func with<Success: Sendable>(
        _ configuration: NodeConfiguration, transport: any Transport, fileSystem: any FileSystem,
        observe: @escaping @Sendable (NodeEvent) -> Void = { _ in },
        _ body: @escaping @Sendable (RaftNode) async throws -> Success
    ) async throws -> Success {
        try await with(
            configuration, environment: (), transport: transport, fileSystem: fileSystem,
            observe: observe, body)
    }
}
