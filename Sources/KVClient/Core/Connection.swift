// SPDX-License-Identifier: Apache-2.0

public import RESP

/// A protocol violation by the server. The connection cannot be used after it.
public enum ConnectionError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The bytes are not a RESP reply.
    case malformed(ReplyError)
    /// A reply arrived while no command was waiting for one.
    case unsolicited(Value)

    /// A phrase that describes the violation.
    public var description: String {
        switch self {
        case .malformed(let error): error.description
        case .unsolicited(let value):
            "unexpected reply with no command pending: \(value.text ?? "\(value)")"
        }
    }
}

/// The client's side of one connection, without any I/O: commands in, bytes out; bytes in,
/// replies out.
///
/// Replies arrive in the order of the commands. The connection tracks which commands were sent
/// completely: if it breaks, the others were certainly not executed.
public struct Connection: Sendable {
    /// Something that the server sent.
    public enum Event: Sendable, Equatable {
        /// The reply to the oldest command that has none yet.
        case reply(Value)
        /// A RESP3 push message, which is not a reply to a command.
        case push(Value)
    }

    /// How many commands may wait for their reply at once.
    public let maximumOutstanding: Int

    /// How many bytes may wait to be sent before no more commands are taken.
    public let maximumOutputBytes: Int

    private var parser: ReplyParser
    private var output: [UInt8] = []
    private var outputStart = 0
    /// Bytes that left since the connection began.
    private var sentBytes: UInt64 = 0
    /// For each command without a reply, where it ends in the stream of all bytes; oldest first.
    private var ends: [UInt64] = []
    private var endsStart = 0

    /// Creates the state of a new connection. A maximum below 1 counts as 1.
    public init(
        limits: ReplyLimits = ReplyLimits(), maximumOutstanding: Int = 4096,
        maximumOutputBytes: Int = 1024 * 1024
    ) {
        self.parser = ReplyParser(limits: limits)
        self.maximumOutstanding = max(1, maximumOutstanding)
        self.maximumOutputBytes = max(1, maximumOutputBytes)
    }

    /// The number of commands without a reply.
    public var outstanding: Int { ends.count - endsStart }

    /// The number of commands without a reply that were sent completely, and so may be executed.
    public var outstandingSent: Int { ends[endsStart...].count { $0 <= sentBytes } }

    /// The number of bytes to send.
    public var outputCount: Int { output.count - outputStart }

    /// Adds a command of at least one argument.
    ///
    /// - Returns: false, and nothing is added, if the command is empty or too many commands or bytes wait.
    public mutating func send(_ arguments: [[UInt8]]) -> Bool {
        guard !arguments.isEmpty, outstanding < maximumOutstanding, outputCount < maximumOutputBytes
        else {
            return false
        }
        append(arguments)
        return true
    }

    /// Adds a command beyond the limits, because it must follow the one before it.
    mutating func append(_ arguments: [[UInt8]]) {
        RequestWriter.append(arguments, to: &output)
        ends.append(sentBytes + UInt64(outputCount))
    }

    /// Calls `body` with the bytes to send; report how many were sent with ``consumeOutput(_:)``.
    public func withOutput<Success, Failure: Error>(
        _ body: (RawSpan) throws(Failure) -> Success
    ) throws(Failure) -> Success {
        try body(unsafe output.span.bytes.extracting(droppingFirst: outputStart))
    }

    /// Removes the first `count` bytes of the output, and at most ``outputCount``.
    public mutating func consumeOutput(_ count: Int) {
        let count: Int = max(0, min(count, outputCount))
        sentBytes += UInt64(count)
        outputStart += count
        guard outputStart == output.count else { return }
        output.removeAll(keepingCapacity: output.capacity / 4 <= maximumOutputBytes)
        outputStart = 0
    }

    private static func isConfirmation(_ parts: [Value]) -> Bool {
        ["subscribe", "psubscribe", "unsubscribe", "punsubscribe", "ssubscribe", "sunsubscribe"]
            .contains(parts.first?.text)
    }

    /// Adds bytes received from the server.
    public mutating func receive(_ bytes: [UInt8]) {
        parser.append(bytes)
    }

    /// The next reply or push message, or nil until more bytes arrive.
    public mutating func nextEvent() throws(ConnectionError) -> Event? {
        let value: Value
        do throws(ReplyError) {
            guard let next = try parser.next() else { return nil }
            value = next
        } catch {
            throw .malformed(error)
        }
        // A subscription is confirmed by a message.
        if case .push(let parts) = value, outstanding == 0 || !Self.isConfirmation(parts) {
            return .push(value)
        }
        guard outstanding > 0 else { throw .unsolicited(value) }
        endsStart += 1
        if endsStart == ends.count || endsStart >= maximumOutstanding {
            ends.removeFirst(endsStart)
            endsStart = 0
        }
        return .reply(value)
    }
}
