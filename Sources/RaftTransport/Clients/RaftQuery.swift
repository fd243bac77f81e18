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
/// The closure runs on the node's event loop, so it must return quickly. Its argument comes from a
/// client, so it must not trap on any value. If it does, the member crashes, and the client gets an
/// error instead of trying the next member.
public final class RaftQuery<
    Machine: StateMachine & ~Copyable, Argument: Codable & Sendable, Answer: Codable & Sendable
>: AnyRaftQuery<Machine>, @unchecked Sendable {
    /// Creates a query that takes an argument.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state and the argument.
    public init(_ name: String, _ body: @escaping @Sendable (borrowing Machine, Argument) -> Answer)
    {
        super.init(name: name, prepare: Self.preparation(name, body))
    }

    /// Creates a query that can fail.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - body: Computes the answer from the state and the argument.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If a durable state machine reports damage with the error, the client asks another member instead.
    @_disfavoredOverload
    public init(
        _ name: String,
        throwing body: @escaping @Sendable (borrowing Machine, Argument) throws -> Answer
    ) {
        super.init(name: name, prepare: Self.preparation(name, body))
    }

    private static func preparation(
        _ name: String, _ body: @escaping @Sendable (borrowing Machine, Argument) throws -> Answer
    ) -> @Sendable ([UInt8]) throws(DecodingFailure) -> Prepared {
        { bytes throws(DecodingFailure) in
            var reader = ByteReader(bytes)
            let argument: Argument = try reader.decode()
            try reader.finish()
            let read: Read = { machine, index in
                var writer = ByteWriter()
                do { writer.encode(try body(machine, argument)) } catch {
                    if machine.blamesMember(for: error) {
                        return .failure(.unavailable, "this member's state machine has failed")
                    }
                    return .failure(
                        .invalid,
                        "query '\(name)' has failed: "
                            + String(decoding: "\(error)".utf8.prefix(1000), as: UTF8.self))
                }
                if let failure = writer.failure {
                    return .failure(
                        .invalid, "the answer to query '\(name)' cannot be encoded: \(failure)")
                }
                return .answer(writer.bytes, index)
            }
            return (read, argument)
        }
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
}

/// The argument type of a ``RaftQuery`` that takes no argument.
public struct NoQueryArgument: Codable, Sendable {}

/// A ``RaftQuery`` with any argument and answer types.
public class AnyRaftQuery<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    /// A query that is bound to its argument. It runs on the state machine, given the applied index.
    package typealias Read = @Sendable (borrowing Machine, LogIndex) -> ServiceReply
    typealias Prepared = (read: Read, argument: any Sendable)

    /// The name that identifies the query on the wire.
    public let name: String
    /// Decodes a client's argument, and binds the query to it.
    let prepare: @Sendable ([UInt8]) throws(DecodingFailure) -> Prepared

    init(name: String, prepare: @escaping @Sendable ([UInt8]) throws(DecodingFailure) -> Prepared) {
        self.name = name
        self.prepare = prepare
    }
}
