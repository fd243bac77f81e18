// SPDX-License-Identifier: Apache-2.0

/// A batch of commands to propose together, already encoded as they will appear in the log.
///
/// For the highest throughput, put all commands that arrive in one event-loop iteration into one
/// batch. The batch is appended as a single entry where possible, and its completion handler is
/// called once per entry.
public struct ProposalBatch: Sendable {
    /// Part of a batch, small enough to travel in one frame unless it is a single command.
    struct Chunk: Sendable {
        var count = 0
        var writer = ByteWriter()
    }

    /// An encoded command that the batch refers to instead of copying it. A class keeps the batch small.
    private final class SharedCommand: Sendable {
        let bytes: ByteReader

        init(_ bytes: ByteReader) { self.bytes = bytes }
    }

    /// The maximum bytes of commands per frame or entry, unless a single command is larger.
    public let chunkBytes: Int

    private(set) var chunks: [Chunk] = []
    /// The encoded commands that have been added since the last chunk was closed.
    private var writer = ByteWriter()
    private var openCount = 0
    /// The batch's only command, if ``init(sharing:)`` has referred to its bytes instead of copying them.
    /// ``writer`` then holds the command's record without those bytes.
    private var shared: SharedCommand?

    /// The number of commands in the batch.
    public private(set) var count = 0
    /// The size of the largest command in bytes. It exceeds every limit if a command failed to
    /// encode.
    public private(set) var longestCommand = 0

    /// True if ``examine(by:)`` has found a record that is not a valid command, or an idempotency token was invalid.
    private(set) var isMalformed = false

    /// Creates an empty batch.
    /// - Parameter chunkBytes: The approximate maximum bytes of commands sent together. A value below 1 counts as 1.
    public init(chunkBytes: Int = 128 << 10) {
        self.chunkBytes = max(1, chunkBytes)
    }

    /// Creates a batch of one encoded command. If the command travels in parts, it is never copied as a whole.
    ///
    /// See ``ReplicaOptions/largeCommandBytes``.
    /// - Parameter command: A reader whose remaining bytes are exactly one command.
    public init(sharing command: ByteReader) {
        self.init()
        append(encoding: { _ in })
        share(command)
    }

    /// Creates a batch of one encoded command that belongs to a client session. See ``init(sharing:)``.
    /// - Parameters:
    ///   - command: A reader whose remaining bytes are exactly one command.
    ///   - stamp: The command's identity in its session. See ``ClientSession``.
    public init(sharing command: ByteReader, as stamp: SessionStamp) {
        self.init()
        append(as: stamp, encoding: { _ in })
        share(command)
    }

    /// Creates a batch of one encoded command that has an idempotency token. See ``init(sharing:)``.
    /// - Parameters:
    ///   - command: A reader whose remaining bytes are exactly one command.
    ///   - token: A token that is unique to this command and the same in every attempt.
    public init(sharing command: ByteReader, as token: CommandToken) {
        self.init()
        append(as: token, encoding: { _ in })
        share(command)
    }

    /// The number of bytes that the commands occupy in the log.
    public var byteCount: Int {
        chunks.reduce(writer.bytes.count + (shared?.bytes.remaining ?? 0)) {
            $0 + $1.writer.bytes.count
        }
    }

    /// Whether the batch has no commands.
    public var isEmpty: Bool { count == 0 }

    /// Reserves memory for commands, so that adding them does not reallocate.
    /// - Parameter byteCount: The expected ``byteCount``. At most ``chunkBytes`` are reserved.
    public mutating func reserveCapacity(_ byteCount: Int) {
        writer.bytes.reserveCapacity(max(0, min(byteCount, chunkBytes)))
    }

    /// Adds a command.
    /// - Returns: The command's ordinal in the batch, which identifies it in a ``ProposalResult``.
    @discardableResult
    public mutating func append(_ command: some WireCodable) -> Int {
        append { command.write(to: &$0) }
    }

    /// Adds a command that belongs to a client session.
    ///
    /// If you retry it on any member with the same session and sequence number, it takes effect
    /// once and returns the same output.
    /// - Parameters:
    ///   - command: The command, which must fit in a log entry.
    ///   - stamp: The command's identity in its session. See ``ClientSession``.
    /// - Returns: The command's ordinal in the batch.
    @discardableResult
    public mutating func append(_ command: some WireCodable, as stamp: SessionStamp) -> Int {
        append(as: stamp) { command.write(to: &$0) }
    }

    /// Adds a command that belongs to a client session, encoded by a closure.
    /// - Parameters:
    ///   - stamp: The command's identity in its session. See ``ClientSession``.
    ///   - body: Writes the bytes of exactly one command.
    /// - Returns: The command's ordinal in the batch.
    @discardableResult
    public mutating func append(
        as stamp: SessionStamp, encoding body: (inout ByteWriter) -> Void
    ) -> Int {
        append(.ofSession) {
            stamp.write(to: &$0)
            body(&$0)
        }
    }

    /// Adds a command with an idempotency token.
    ///
    /// If you retry it on any member within the token's window, it takes effect once and returns
    /// the same output.
    /// - Parameters:
    ///   - command: The command, which must fit in a log entry.
    ///   - token: A token that is unique to this command and the same in every attempt.
    /// - Returns: The command's ordinal in the batch.
    @discardableResult
    public mutating func append(_ command: some WireCodable, as token: CommandToken) -> Int {
        append(as: token) { command.write(to: &$0) }
    }

    /// Adds a command with an idempotency token, encoded by a closure.
    /// - Parameters:
    ///   - token: A token that is unique to this command and the same in every attempt.
    ///   - body: Writes the bytes of exactly one command.
    /// - Returns: The command's ordinal in the batch.
    @discardableResult
    public mutating func append(
        as token: CommandToken, encoding body: (inout ByteWriter) -> Void
    ) -> Int {
        if !token.isValid { isMalformed = true }
        return append(.ofToken) {
            token.write(to: &$0)
            body(&$0)
        }
    }

    /// Creates a batch that opens, renews or closes a client session.
    /// That needs its own batch, because its result is not a state machine output.
    package init(_ operation: SessionOperation) {
        self.init()
        append(.operation) { operation.write(to: &$0) }
    }

    /// Adds a command that is encoded by a closure.
    /// - Parameter body: Writes the bytes of exactly one command.
    /// - Returns: The command's ordinal in the batch.
    @discardableResult
    public mutating func append(encoding body: (inout ByteWriter) -> Void) -> Int {
        append(.plain, body)
    }

    @discardableResult
    private mutating func append(
        _ form: CommandHead.Form, _ body: (inout ByteWriter) -> Void
    ) -> Int {
        if shared != nil { copyShared() }
        let start = writer.bytes.count
        // Leave space for the stream id and the sequence number, which are filled in when the batch is proposed.
        unsafe writer.write(upTo: CommandHead.overhead) { free in
            unsafe free.storeBytes(of: InlineArray(repeating: 0), as: InlineArray<20, UInt8>.self)
            return CommandHead.overhead
        }
        body(&writer)
        let length = writer.bytes.count - start - CommandHead.overhead
        // Clamping the length in the header is harmless. A command that is too long for one entry is either split over
        // several entries or refused, whatever its header says.
        let header = CommandHead.header(length: min(length, LogEntry.maximumLength), form)
        writer.overwrite(header, at: start + 16)
        openCount += 1
        count += 1
        longestCommand = writer.failure != nil ? .max : max(longestCommand, length)
        // Start a new chunk when this one is full, and also after a long command. Otherwise the next command could grow
        // the buffer, which would copy the long one.
        if writer.bytes.count >= chunkBytes || length > LogEntry.longLength { close() }
        return count - 1
    }

    private mutating func share(_ command: ByteReader) {
        shared = SharedCommand(command)
        longestCommand += command.remaining
    }

    /// Copies the command that ``init(sharing:)`` only refers to into the batch's own buffer, like any appended
    /// command.
    @inline(never)
    private mutating func copyShared() {
        guard let command = onlyCommand else { return }
        (shared, writer, chunks, openCount, count) = (nil, ByteWriter(), [], 0, 0)
        append(command.form) { command.write(0..<command.byteCount, to: &$0) }
    }

    /// The batch's command; nil unless the batch has exactly one, and that is for the state machine.
    var onlyCommand: LargeCommand? {
        let record: [UInt8] = chunks.first?.writer.bytes ?? writer.bytes
        var reader: ByteReader = ByteReader(record)
        guard count == 1, let head = try? CommandHead(from: &reader, awaiting: nil),
            let command = CommandRecord(
                head, payload: ByteReader(record, in: CommandHead.overhead..<record.count)
            ).command
        else { return nil }
        return LargeCommand(
            form: head.form, identity: Array(record[CommandHead.overhead..<command.position]),
            bytes: shared?.bytes ?? command)
    }

    /// The encoded commands without their record headers, indexed by their position in the batch.
    package var commands: [ArraySlice<UInt8>] {
        if shared != nil {
            var copy: ProposalBatch = self
            copy.copyShared()
            if copy.shared == nil { return copy.commands }
        }
        var commands: [ArraySlice<UInt8>] = []
        for chunk in chunks + [Chunk(count: openCount, writer: writer)] {
            var at = 0
            while at < chunk.writer.bytes.count {
                let start = at + CommandHead.overhead
                at = start + Self.length(of: chunk.writer.bytes, at: at)
                commands.append(chunk.writer.bytes[start..<at])
            }
        }
        return commands
    }

    /// Decodes all commands as the members will when they apply them, and sets `isMalformed` if one is invalid.
    mutating func examine(by isCommand: CommandCheck) {
        if shared != nil || longestCommand > LogEntry.maximumLength {
            isMalformed = onlyCommand.map { !isCommand($0.bytes, $0.form != .plain) } ?? true
            return
        }
        close()
        isMalformed = !chunks.allSatisfy { chunk in
            var reader = ByteReader(chunk.writer.bytes)
            return (0..<chunk.count).allSatisfy { _ in
                let record = try? CommandRecord(from: &reader)
                return record?.isWhole(isCommand) ?? false
            }
        }
    }

    /// Returns the length of the command whose record starts at an offset.
    private static func length(of bytes: [UInt8], at start: Int) -> Int {
        let header = unsafe bytes.span.bytes.unsafeLoadUnaligned(
            fromByteOffset: start + 16, as: UInt32.self)
        return CommandHead.length(header.littleEndian)
    }

    private mutating func close() {
        guard openCount > 0 else { return }
        chunks.append(Chunk(count: openCount, writer: writer))
        writer = ByteWriter()
        openCount = 0
    }

    /// Splits the batch into chunks, and writes the stream id and sequence number into each command.
    /// - Parameter first: The sequence number of the first command. The others are numbered consecutively.
    consuming func stamped(stream: StreamID, first: UInt64) -> [OutboxChunk] {
        if shared != nil { copyShared() }
        close()
        var sequence = first
        var stamped: [OutboxChunk] = []
        for place in chunks.indices {
            // Move the chunk out of the array, so that writing to it does not copy its buffer.
            var chunk = Chunk()
            swap(&chunk, &chunks[place])
            let chunkFirst = sequence
            var at = 0
            while at < chunk.writer.bytes.count {
                chunk.writer.overwrite(stream.rawValue, at: at)
                chunk.writer.overwrite(sequence, at: at + 8)
                at += CommandHead.overhead + Self.length(of: chunk.writer.bytes, at: at)
                sequence += 1
            }
            stamped.append(
                OutboxChunk(first: chunkFirst, count: chunk.count, bytes: chunk.writer.bytes))
        }
        return stamped
    }
}

/// The result of one command in a batch.
public struct ProposalResult<Output: Sendable>: Sendable {
    /// The command's ordinal in its batch.
    public let ordinal: Int
    /// The command's output and log index, or the error.
    public let result: Result<Applied<Output>, ProposalError>

    /// Creates a result.
    @inlinable
    public init(ordinal: Int, result: Result<Applied<Output>, ProposalError>) {
        self.ordinal = ordinal
        self.result = result
    }
}

/// The output of a command and the index of the entry that carried it.
public struct Applied<Output: Sendable>: Sendable {
    /// The state machine's output.
    public let output: Output
    /// The index of the entry that contains the command.
    public let index: LogIndex

    /// Creates a value from an output and its log index.
    @inlinable
    public init(output: Output, index: LogIndex) {
        self.output = output
        self.index = index
    }
}
