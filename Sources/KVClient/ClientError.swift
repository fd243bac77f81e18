// SPDX-License-Identifier: Apache-2.0

public import RESP

/// Why a command has no result. ``mayHaveTakenEffect`` tells you whether it is safe to repeat.
public enum ClientError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The client could not connect, so it sent nothing.
    case cannotConnect(endpoint: String, reason: String)

    /// A write was sent, and the client could not find out whether it takes effect.
    case outcomeUnknown(endpoint: String, reason: String)

    /// The command was not executed: a member refused it (`CLUSTERDOWN`, `BUSY`, `LOADING`), or
    /// the client did not send it. In the second case `endpoint` is empty.
    case notExecuted(endpoint: String, message: String)

    /// The write was executed once, but its reply was lost and was too long for the cluster to
    /// keep for a retry. If `endpoint` is empty, the reply arrived but could not be decoded.
    case replyGone(endpoint: String, message: String)

    /// The command's own error reply. The message starts with the error code, such as `WRONGTYPE`.
    /// The code is `DECODE` if the client cannot decode the reply to a read.
    ///
    /// An error from a script is always reported this way, whatever its text. As in Redis, what
    /// the script wrote before it failed stays written.
    case server(message: String)

    /// The server sent bytes that are not a RESP reply. No write was in flight.
    case protocolError(endpoint: String, reason: String)

    /// No reply arrived in time. No write was in flight.
    case timeout(endpoint: String, milliseconds: Int)

    /// The connection closed before the reply arrived. No write was in flight.
    case connectionLost(endpoint: String, reason: String)

    /// The task was cancelled. No write was in flight.
    case cancelled

    /// Whether the command may have changed the data, or may still change it.
    ///
    /// If this is false, the command has had no effect and will have none. The one exception is a
    /// script that wrote before it returned the error in ``server(message:)``.
    public var mayHaveTakenEffect: Bool {
        switch self {
        case .outcomeUnknown, .replyGone: true
        case .cannotConnect, .notExecuted, .server, .protocolError, .timeout, .connectionLost,
            .cancelled:
            false
        }
    }

    /// One sentence that says what happened, and at which endpoint.
    public var description: String {
        switch self {
        case .cannotConnect("", let reason): "cannot connect: \(reason)"
        case .cannotConnect(let endpoint, let reason): "cannot connect to \(endpoint): \(reason)"
        case .outcomeUnknown(let endpoint, let reason):
            "outcome unknown at \(endpoint): \(reason)"
        case .notExecuted("", let message): "not executed: \(message)"
        case .notExecuted(let endpoint, let message): "not executed by \(endpoint): \(message)"
        case .replyGone("", let message): "executed, but the reply cannot be used: \(message)"
        case .replyGone(let endpoint, let message):
            "executed by \(endpoint), but the reply was lost: \(message)"
        case .server(let message): message
        case .protocolError(let endpoint, let reason):
            "\(endpoint) does not speak the Redis protocol: \(reason)"
        case .timeout(let endpoint, let milliseconds):
            "no reply from \(endpoint) within \(milliseconds) ms"
        case .connectionLost(let endpoint, let reason): "connection to \(endpoint) lost: \(reason)"
        case .cancelled: "cancelled; not executed"
        }
    }

    /// Classifies an error reply by its code, or returns nil if the reply is not an error.
    ///
    /// Do not use this for the reply of a script, which can return any code.
    /// - Parameters:
    ///   - reply: The server's reply.
    ///   - endpoint: The endpoint that sent it.
    public init?(reply: Value, from endpoint: String) {
        guard case .error(let text) = reply else { return nil }
        self.init(ErrorReply(text), from: endpoint)
    }

    /// The error for a command that the client itself has refused or given up before sending it.
    static func notSent(_ message: String) -> ClientError {
        .notExecuted(endpoint: "", message: message)
    }

    init(_ reply: ErrorReply, from endpoint: String) {
        if reply.isDoubt {
            self = .outcomeUnknown(endpoint: endpoint, reason: reply.text)
        } else if reply.isTemporaryRefusal {
            self = .notExecuted(endpoint: endpoint, message: reply.text)
        } else if reply.code == "REPLYGONE" {
            self = .replyGone(endpoint: endpoint, message: reply.text)
        } else {
            self = .server(message: reply.text)
        }
    }

    /// Whether the server has finished with the command, so that the next one may follow it.
    package var isAnswer: Bool {
        switch self {
        case .server, .replyGone: true
        case .cannotConnect, .outcomeUnknown, .notExecuted, .protocolError, .timeout,
            .connectionLost, .cancelled:
            false
        }
    }
}

/// A command's reply, or why there is none.
package typealias CommandResult = Result<Value, ClientError>

extension Value {
    var errorReply: ErrorReply? {
        if case .error(let text) = self { ErrorReply(text) } else { nil }
    }
}
