// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A named, typed read that a ``RaftClient`` can run on a member.
///
/// Declare queries in code that the members and the clients share, and pass them to each ``ClientService``.
///
/// ```swift
/// let total = RaftQuery("total") { (bank: Bank) in bank.total }
/// let balance = RaftQuery("balance") { (bank: Bank, account: String) in bank.balances[account] }
/// ```
/// Commands wait while the closure runs, so it must return quickly, unless it runs on a read view.
/// Its argument comes from a client, so it must not trap on any value. If it does, the member
/// crashes, and the client gets an error instead of trying the next member.
public final class RaftQuery<
    Machine: StateMachine & ~Copyable, Argument: Codable & Sendable, Answer: Codable & Sendable
>: AnyRaftQuery<Machine>, @unchecked Sendable {
    /// Creates a query that takes an argument.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state and the argument.
    public convenience init(
        _ name: String, _ body: @escaping @Sendable (borrowing Machine, Argument) -> Answer
    ) {
        self.init(name, withContext: { machine, argument, _ in body(machine, argument) })
    }

    /// Creates a query that can fail.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state and the argument.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If a durable state machine reports damage with the error, the client asks another member instead.
    @_disfavoredOverload
    public convenience init(
        _ name: String,
        throwing body: @escaping @Sendable (borrowing Machine, Argument) throws -> Answer
    ) {
        self.init(name, withContext: { machine, argument, _ in try body(machine, argument) })
    }

    /// Creates a query that gets the cluster time, and that can fail.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state, the argument and the cluster time. If the query needs no
    ///     argument, give that parameter the type ``NoQueryArgument``.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If a durable state machine reports damage with the error, the client asks another member instead.
    public convenience init(
        _ name: String,
        withContext body:
            @escaping @Sendable (borrowing Machine, Argument, ReadContext) throws -> Answer
    ) {
        self.init(named: name) { argument in
            .onMachine { machine, context in
                do {
                    let answer: Answer = try body(machine, argument, context)
                    return Self.reply(of: name, with: answer, at: context)
                } catch {
                    if machine.blamesMember(for: error) {
                        return .failure(.unavailable, "this member's state machine has failed")
                    }
                    return Self.refusal(of: name, for: error)
                }
            }
        }
    }

    /// - Parameter bind: Binds the query to a client's argument.
    init(named name: String, bind: @escaping @Sendable (Argument) -> Bound) {
        super.init(name: name) { bytes throws(DecodingFailure) in
            var reader: ByteReader = ByteReader(bytes)
            let argument: Argument = try reader.decode()
            try reader.finish()
            return (bind(argument), argument)
        }
    }

    /// Returns the reply to a query that has thrown an error which is not the member's fault.
    static func refusal(of name: String, for error: any Error) -> ServiceReply {
        .failure(
            .invalid,
            "query '\(name)' has failed: "
                + String(decoding: "\(error)".utf8.prefix(1000), as: UTF8.self))
    }

    /// Returns the reply with a query's answer.
    static func reply(of name: String, with answer: Answer, at context: ReadContext) -> ServiceReply
    {
        var writer: ByteWriter = ByteWriter()
        writer.encode(answer)
        if let failure = writer.failure {
            return .failure(.invalid, "the answer to query '\(name)' cannot be encoded: \(failure)")
        }
        return .answer(writer.bytes, context.appliedIndex)
    }

    /// Creates a query without an argument.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state.
    public convenience init(
        _ name: String, _ body: @escaping @Sendable (borrowing Machine) -> Answer
    )
    where Argument == NoQueryArgument {
        self.init(name) { (machine: borrowing Machine, _: NoQueryArgument) in body(machine) }
    }

    /// Creates a query without an argument that can fail.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If a durable state machine reports damage with the error, the client asks another member instead.
    @_disfavoredOverload
    public convenience init(
        _ name: String, throwing body: @escaping @Sendable (borrowing Machine) throws -> Answer
    ) where Argument == NoQueryArgument {
        self.init(name, withContext: { machine, _, _ in try body(machine) })
    }
}

/// The argument type of a ``RaftQuery`` that takes no argument.
public struct NoQueryArgument: Codable, Sendable {}

/// A ``RaftQuery`` with any argument and answer types.
public class AnyRaftQuery<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    /// A query that runs on the state machine.
    typealias Read = @Sendable (borrowing Machine, ReadContext) -> ServiceReply

    /// A query that runs on a read view.
    struct ViewRead: Sendable {
        /// How many such queries of one consistency level a service may pass to its node at a time.
        let limit: Int
        /// Starts the query, and returns a closure that cancels it. The query's own code runs inside `watching`.
        let start:
            @Sendable (
                RaftNode<Machine>, ReadConsistency,
                _ watching: @escaping @Sendable (() -> ServiceReply) -> ServiceReply,
                _ completion: @escaping @Sendable (ServiceReply) -> Void
            ) -> @Sendable () -> Void
    }

    /// A query that is bound to its argument.
    enum Bound: Sendable {
        case onMachine(Read)
        case onView(ViewRead)
    }

    typealias Prepared = (read: Bound, argument: any Sendable)

    /// The name that identifies the query on the wire.
    public let name: String
    /// Decodes a client's argument, and binds the query to it.
    let prepare: @Sendable ([UInt8]) throws(DecodingFailure) -> Prepared

    init(name: String, prepare: @escaping @Sendable ([UInt8]) throws(DecodingFailure) -> Prepared) {
        self.name = name
        self.prepare = prepare
    }
}
