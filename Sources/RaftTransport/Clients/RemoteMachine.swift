// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A description of a state machine for clients, which lets them use it without linking its code.
///
/// ```swift
/// enum CounterAPI: RemoteMachine {
///     typealias Command = Int
///     typealias Output = Int
///     static let total = query("total", answer: Int.self)
/// }
/// let client = try RaftClient<CounterAPI>(addresses)
/// ```
/// Declare only `Command` and `Output`. They are encoded as for any `StateMachine`, so if the members' state machine has
/// its own `write(command:to:)` or another encoding method, implement the same methods here.
///
/// If the members run a `DurableStateMachine`, use ``RemoteDurableMachine`` instead.
public protocol RemoteMachine: StateMachine where Environment == Never, Capture == Never {}

/// A description of a `DurableStateMachine` for clients, which lets them use it without linking its code.
///
/// ```swift
/// typealias StockAPI = RemoteDurableMachine<StockCommand, Int64>
/// let client = try RaftClient<StockAPI>(addresses)
/// ```
/// Like a durable state machine, it always uses the `Codable` encoding, even for `WireCodable` types such as `String`.
public enum RemoteDurableMachine<Command: Codable & Sendable, Output: Codable & Sendable>:
    RemoteMachine
{}

extension RemoteMachine {
    /// Declares a query that takes an argument. Members implement it with `RaftQuery(implementing:_:)`.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - argument: The type of the query's argument.
    ///   - answer: The type of the query's answer.
    public static func query<Argument, Answer>(
        _ name: String, argument: Argument.Type, answer: Answer.Type
    ) -> RaftQuery<Self, Argument, Answer> {
        RaftQuery(name) { (_: borrowing Self, _: Argument) -> Answer in cannotRun() }
    }

    /// Declares a query that takes no argument. Members implement it with `RaftQuery(implementing:_:)`.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - answer: The type of the query's answer.
    public static func query<Answer>(_ name: String, answer: Answer.Type) -> RaftQuery<
        Self, NoQueryArgument, Answer
    > {
        query(name, argument: NoQueryArgument.self, answer: answer)
    }

    /// Cannot be called, because there is no environment. So no node can run a remote machine.
    public init(_ environment: Never) { cannotRun() }

    /// Cannot be called, because there is no environment.
    public init(restoring reader: inout ByteReader, _ environment: Never) { cannotRun() }

    /// Traps. No node can run a remote machine, so the library never calls it.
    public func apply(_ command: consuming Command, _ context: ApplyContext) -> Output {
        cannotRun()
    }

    /// Traps. No node can run a remote machine, so the library never calls it.
    public func capture() -> Never { cannotRun() }
}

private func cannotRun() -> Never {
    preconditionFailure("a RemoteMachine only describes a state machine, and cannot run")
}

extension RaftQuery where Machine: ~Copyable {
    /// Implements a query that a ``RemoteMachine`` declares, with the same name and types.
    /// - Parameters:
    ///   - declaration: The query that clients use.
    ///   - body: Computes the answer from the state and the argument.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    public convenience init<Remote: RemoteMachine>(
        implementing declaration: RaftQuery<Remote, Argument, Answer>,
        _ body: @escaping @Sendable (borrowing Machine, Argument) throws -> Answer
    ) where Remote.Command == Machine.Command, Remote.Output == Machine.Output {
        self.init(declaration.name, throwing: body)
    }

    /// Implements a query without an argument that a ``RemoteMachine`` declares, with the same name and types.
    /// - Parameters:
    ///   - declaration: The query that clients use.
    ///   - body: Computes the answer from the state.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    public convenience init<Remote: RemoteMachine>(
        implementing declaration: RaftQuery<Remote, Argument, Answer>,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Answer
    )
    where
        Remote.Command == Machine.Command, Remote.Output == Machine.Output,
        Argument == NoQueryArgument
    {
        self.init(implementing: declaration) { (machine: borrowing Machine, _: NoQueryArgument) in
            try body(machine)
        }
    }
}
