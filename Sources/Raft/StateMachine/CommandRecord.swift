// SPDX-License-Identifier: Apache-2.0

/// The header that precedes each command in a log entry.
///
/// The header has an 8-byte stream id, an 8-byte sequence number and a 4-byte payload length. The
/// top four bits of the length give the payload's form (`Form`). As a result, plain commands have
/// no overhead for sessions, and commands of different forms keep their order within an entry. An
/// older program that meets an unknown form sees an impossible length and stops.
///
/// The header holds no reference to the entry, because reference counting would cost more than many
/// commands do.
@_documentation(visibility: internal)
public struct CommandHead: Sendable {
    /// What a record in a log entry holds: a command, with or without an identity for retries, or a session operation.
    enum Form: UInt8, Sendable {
        /// A command without a session stamp or an idempotency token.
        case plain = 0
        /// A command of a client session, preceded by its ``SessionStamp``.
        case ofSession = 1
        /// A ``SessionOperation``, which opens, renews or closes a client session.
        case operation = 2
        /// A command that is preceded by its idempotency token (``CommandToken``).
        case ofToken = 3
        /// A piece of a command that is too large for one entry (``CommandPart``).
        case part = 4
        /// The record at which a command that was logged in several parts takes effect (``CommandEnd``).
        case end = 5

        /// Whether the payload ends with a whole command for the state machine.
        var isCommand: Bool { self == .plain || self == .ofSession || self == .ofToken }
    }

    /// The command stream of the member that proposed the command. Each incarnation of a member has its own.
    public let stream: StreamID
    /// The command's sequence number in the proposing member's command stream, starting at 1.
    public let sequence: UInt64
    /// The range of the command's bytes in the entry, or in the large command that ``largeCommand`` names.
    var payload: Range<Int>
    /// For a command that arrived in parts, its position in `ApplierState.largeCommands` plus 1; otherwise 0.
    var largeCommand: UInt32 = 0
    /// Whether the output is needed: by a caller on this member, for the retry cache, or for
    /// ``AppliedCommands``.
    public let isAwaited: Bool
    /// Whether the output is cached for retries, because the command has a session stamp or an idempotency token.
    public let keepsOutput: Bool
    let form: Form

    /// The size of a command's header in bytes: stream id, sequence number and length.
    package static let overhead = 8 + 8 + 4
    /// The number of low bits of a command header's length field that hold the length. The other
    /// bits hold the kind of payload (`Form`).
    private static let lengthBits: UInt32 = 28

    /// Packs a payload's length and form into the 4-byte length field.
    static func header(length: Int, _ form: Form) -> UInt32 {
        precondition(length < 1 << lengthBits, "a command of \(length) bytes")
        return UInt32(form.rawValue) << lengthBits | UInt32(length)
    }

    /// Writes the header of a record.
    static func write(
        _ stream: StreamID, _ sequence: UInt64, length: Int, _ form: Form,
        to writer: inout ByteWriter
    ) {
        writer.write(stream.rawValue)
        writer.write(sequence)
        writer.write(header(length: length, form))
    }

    /// Creates the header of a command that was logged in several parts, from the record that completes it. The
    /// header's payload range is still empty.
    init(_ end: CommandEnd, of stream: StreamID, awaiting awaited: StreamID?) {
        (self.stream, sequence, payload, form) = (stream, end.command, 0..<0, end.form)
        keepsOutput = form != .plain
        isAwaited = awaited == nil || stream == awaited || keepsOutput
    }

    /// Extracts the payload's length from the 4-byte length field.
    static func length(_ header: UInt32) -> Int { Int(header & (1 << lengthBits - 1)) }

    /// Reads a command's header from `reader`, and skips the payload that follows it.
    /// - Parameter awaited: The member's command stream whose outputs are needed, or nil for all streams.
    @inline(__always)
    init(from reader: inout ByteReader, awaiting awaited: StreamID?) throws(DecodingFailure) {
        let fields = try reader.skip(Self.overhead)
        let header: UInt32
        (stream, sequence, header) = unsafe reader.withBytes(in: fields) {
            unsafe (
                StreamID(rawValue: $0.loadUnaligned(as: UInt64.self).littleEndian),
                $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self).littleEndian,
                $0.loadUnaligned(fromByteOffset: 16, as: UInt32.self).littleEndian
            )
        }
        guard let form = Form(rawValue: UInt8(header >> Self.lengthBits)) else {
            throw DecodingFailure(
                "a known form of command, not \(header)", at: fields.lowerBound + 16)
        }
        self.form = form
        keepsOutput = form == .ofSession || form == .ofToken
        payload = try reader.skip(Self.length(header))
        isAwaited = awaited == nil || stream == awaited || keepsOutput
    }
}

/// A command in a log entry, for inspecting the command without applying it.
@_documentation(visibility: internal)
public struct CommandRecord: Sendable {
    let head: CommandHead
    /// The command's bytes.
    public let payload: ByteReader

    /// The command stream of the member that proposed the command. Each incarnation of a member has its own.
    public var stream: StreamID { head.stream }
    /// The command's sequence number in the proposing member's command stream, starting at 1.
    public var sequence: UInt64 { head.sequence }
    private var form: CommandHead.Form { head.form }

    init(_ head: CommandHead, payload: ByteReader) {
        self.head = head
        self.payload = payload
    }

    /// Reads the next command record, a header and its payload, from `reader`.
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        head = try CommandHead(from: &reader, awaiting: nil)
        payload = reader.sub(head.payload)
    }

    /// The session stamp at the start of the payload, or nil if the record has none.
    package var stamp: SessionStamp? {
        var reader = payload
        return form == .ofSession ? try? SessionStamp(from: &reader) : nil
    }

    /// The idempotency token at the start of the payload and the command after it, or nil if the record has no token.
    package var named: (token: CommandToken, command: ByteReader)? {
        var reader = payload
        guard form == .ofToken, let token = try? CommandToken(from: &reader) else { return nil }
        return (token, reader)
    }

    /// The session operation in the payload, or nil if the record is a command.
    package var operation: SessionOperation? {
        var reader = payload
        return form == .operation ? try? SessionOperation(from: &reader) : nil
    }

    /// The bytes of the command without its session stamp or idempotency token; nil if the record holds no command.
    package var command: ByteReader? {
        var bytes: ByteReader = payload
        switch form {
        case .plain: return bytes
        case .ofSession: return (try? SessionStamp(from: &bytes)) == nil ? nil : bytes
        case .ofToken: return named?.command
        case .operation, .part, .end: return nil
        }
    }

    /// The record at an offset of an entry; nil if there is none.
    package static func record(at offset: UInt32, in entry: LogEntry) -> CommandRecord? {
        guard offset < entry.commandCount else { return nil }
        return try? all(in: entry)[Int(offset)]
    }

    /// The label of the record's command; nil if the record has no command, or the command cannot be decoded.
    func label(at position: CommandPosition, _ inspector: CommandInspector) -> CommandLabel? {
        end?.label ?? command.flatMap { inspector.label($0, position) }
    }

    /// Returns whether the whole record can be decoded, so that applying it will not stop the
    /// member.
    func isWhole(_ isCommand: CommandCheck) -> Bool {
        var bytes = payload
        do throws(DecodingFailure) {
            switch form {
            case .plain: break
            case .ofSession: _ = try SessionStamp(from: &bytes)
            case .ofToken: _ = try CommandToken(from: &bytes)
            case .operation:
                _ = try SessionOperation(from: &bytes)
                return bytes.remaining == 0
            // A part of a large command cannot be decoded alone. The proposing member has checked the whole command.
            case .part: return part != nil
            case .end: return end != nil
            }
        } catch {
            return false
        }
        return isCommand(bytes, head.keepsOutput)
    }

    /// Returns all command records of a log entry, including those that would be refused or deduplicated.
    package static func all(in entry: LogEntry) throws(DecodingFailure) -> [CommandRecord] {
        var reader = ByteReader(entry.bytes, in: LogEntry.headerLength..<entry.bytes.count)
        var records: [CommandRecord] = []
        for _ in 0..<entry.commandCount {
            records.append(try CommandRecord(from: &reader))
        }
        return records
    }
}

/// Commands that are about to be applied. See ``StateMachine/prefetch(for:)``.
public struct UpcomingCommands {
    /// A reader that is positioned at the first command's header.
    let records: ByteReader
    let count: UInt32

    /// The most commands to prefetch at once, which is about the number of cache lines that a
    /// processor can fetch in parallel.
    static let mostCommands: UInt32 = 16

    /// Calls `body` with the bytes of each command that has no session stamp or idempotency token.
    /// - Parameter body: Receives bytes that have not been decoded yet and may be invalid. It must
    ///   not keep the pointer.
    public func forEach(_ body: (UnsafeRawBufferPointer) -> Void) {
        var reader = records
        for _ in 0..<count {
            guard let head = try? CommandHead(from: &reader, awaiting: nil) else { return }
            if head.form == .plain { unsafe reader.withBytes(in: head.payload, body) }
        }
    }

    /// Calls `body` with each command, including those that have a session stamp or an idempotency token.
    /// - Parameter body: Receives bytes that have not been decoded yet and may be invalid. It
    ///   returns whether to continue.
    public func visitAll(_ body: (ByteReader) -> Bool) {
        var reader: ByteReader = records
        for _ in 0..<count {
            guard let head = try? CommandHead(from: &reader, awaiting: nil) else { return }
            var payload: ByteReader = reader.sub(head.payload)
            switch head.form {
            case .plain: break
            case .ofSession: _ = try? SessionStamp(from: &payload)
            case .ofToken: _ = try? CommandToken(from: &payload)
            case .operation, .part, .end: continue
            }
            guard body(payload) else { return }
        }
    }
}

/// Returns whether the reader's remaining bytes are exactly one valid command of the state machine.
///
/// If `keepsOutput` is true, the command's output must also be allowed in the retry cache.
package typealias CommandCheck = @Sendable (ByteReader, _ keepsOutput: Bool) -> Bool

/// The outcome of a committed command.
public enum CommandOutcome<Output: Sendable>: Sendable {
    /// The command was executed and produced this output.
    case executed(Output)
    /// The command is a retry. It was already executed at this log index, with this output.
    case repeated(Output, at: LogIndex)
    /// The command was refused and has no effect.
    case refused(ProposalError)
    /// The command was an operation on this session, and it completed.
    case session(SessionID)
}

/// A command's outcome, identified by its sequence number.
@_documentation(visibility: internal)
public struct AppliedCommand<Output: Sendable>: Sendable {
    /// The command's sequence number in the proposing member's command stream.
    public let sequence: UInt64
    /// The command's outcome.
    public let outcome: CommandOutcome<Output>

    /// Creates a value from a sequence number and an outcome.
    @inlinable
    public init(sequence: UInt64, outcome: CommandOutcome<Output>) {
        self.sequence = sequence
        self.outcome = outcome
    }
}
