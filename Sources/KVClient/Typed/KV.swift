// SPDX-License-Identifier: Apache-2.0

public import RESP

// Exporting one declaration makes the members of `KV.Reply` visible to a program that imports only
// KVClient. Exporting all of RESP would add names such as `Value` to every program.
@_exported public import struct RESP.ReplyLimits

/// The typed commands, and the types of their arguments and results.
///
/// A function such as `KV.incr("visits")` creates a command for a pipeline or a transaction. To run
/// one command, call the method of the same name on ``KVClient``.
///
/// Keys and field names are strings or bytes. Values are any `Codable` type: `String` and `[UInt8]`
/// are stored as they are, and all other types as JSON. The parameter `as` names the type to decode.
public enum KV {
    /// A reply in the form of the Redis protocol.
    public typealias Reply = Value

    /// A command with its arguments, and the conversion of its reply.
    public struct Command<Output: Sendable>: Sendable {
        let request: CommandBuilder
        let decode: @Sendable (Value) throws -> Output

        /// The command's name and its arguments.
        public var arguments: [[UInt8]] { request.arguments }

        /// The first key among the arguments; nil if the command has no key.
        public var firstKey: [UInt8]? { request.firstKeyIndex.map { arguments[$0] } }

        /// Returns the same command with a converted result.
        /// - Parameter transform: Converts the result. What it throws is reported like a reply that
        ///   cannot be decoded.
        public func map<New>(_ transform: @escaping @Sendable (Output) throws -> New)
            -> Command<New>
        {
            request.returning { try transform(decode($0)) }
        }

        func output(of result: CommandResult) -> Result<Output, ClientError> {
            result.flatMap { reply in
                Result { try decode(reply) }.mapError { request.undecodable($0) }
            }
        }
    }

    /// Creates a command that has no typed function, for use in a pipeline or a transaction.
    /// - Parameters:
    ///   - name: The command's name.
    ///   - key: The first argument, if that is a key.
    ///   - arguments: The other arguments, encoded like values.
    public static func custom(
        _ name: String, key: (any StoredBytes)? = nil, arguments: [any Encodable] = []
    ) -> Command<Reply> {
        CommandBuilder(name).keys(key.map { [$0] } ?? []).values(arguments).returning { $0 }
    }
}

/// Runs typed commands. Every typed command is a method of this protocol.
///
/// ``KVClient`` conforms to it. Add your own conforming type to wrap a client, for example to
/// record metrics.
public protocol KVCommandExecutor: Sendable {
    /// Runs a command and returns its result.
    /// - Parameter command: The command to run.
    /// - Throws: ``ClientError``.
    func execute<Output>(_ command: KV.Command<Output>) async throws(ClientError) -> Output
}

extension KVClient: KVCommandExecutor {
    /// Runs a command and returns its result. It is retried as ``call(_:timeout:)`` describes.
    /// - Parameter command: The command to run.
    /// - Throws: ``ClientError``.
    public func execute<Output>(_ command: KV.Command<Output>) async throws(ClientError) -> Output {
        try await execute(command, timeout: nil)
    }

    /// Runs a command with its own timeout, and returns its result.
    /// - Parameters:
    ///   - command: The command to run.
    ///   - timeout: The limit for the call with all its retries; nil for ``Options/timeout``.
    /// - Throws: ``ClientError``.
    public func execute<Output>(_ command: KV.Command<Output>, timeout: Duration?)
        async throws(ClientError) -> Output
    {
        let reply = try await call(command.request.validated(), timeout: timeout)
        return try command.output(of: .success(reply)).get()
    }
}
