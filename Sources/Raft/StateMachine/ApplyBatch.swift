// SPDX-License-Identifier: Apache-2.0

/// The commands of one committed entry, as they are applied to a state machine.
///
/// The batch itself answers commands that a session or token marks as duplicate or invalid, so they
/// never reach the state machine. It keeps only the outcomes that a caller on this member is
/// waiting for. Other outcomes, which are the majority on a follower, are computed and discarded.
public struct ApplyBatch<Machine: StateMachine & ~Copyable> {
    /// The state machine's output type.
    public typealias Output = Machine.Output

    /// Information about the entry that contains the commands.
    public private(set) var context: ApplyContext
    /// The outcomes that callers are waiting for, in log order.
    public var outputs: [AppliedCommand<Output>] { kept }
    /// The error if a committed command failed to decode. The member must stop instead of skipping
    /// it.
    public private(set) var failure: DecodingFailure?

    /// Whether some of the entry's work has been done in an earlier slice.
    @usableFromInline private(set) var isContinued = false
    /// The command that the state machine has started and paused, if any.
    @usableFromInline var begun: CommandHead?

    @usableFromInline var kept: [AppliedCommand<Output>]
    /// The sequence number of the last command in ``kept``.
    @usableFromInline var lastKept: UInt64?
    /// True once a command of this entry has involved a client session or a token.
    private(set) var hasSessions = false
    /// The member streams, on loan from the session table until the entry is finished.
    ///
    /// Every command is checked against them, so the batch holds them directly.
    var streams = MemberStreams()
    /// The rest of the deduplication state. Plain commands do not use the session table.
    private let sessions: ApplierState
    private var reader: ByteReader
    @usableFromInline private(set) var remaining: UInt32
    /// The number of commands that follow those that ``lookAhead()`` has already returned.
    @usableFromInline var unshown: UInt32
    /// The byte offset at which the current slice ends. The command that reaches it is the slice's
    /// last.
    private var sliceEnd: Int
    /// Commands that start before this byte offset begin without a check of the clock.
    private var untimedEnd: Int
    /// The stream whose outcomes are kept, or nil to keep all outcomes.
    private let awaitedStream: StreamID?
    /// The stream whose outputs reach `finish`; nil for all streams, as while recording.
    private var finishedStream: StreamID?
    /// The commands executed so far; nil unless ``startRecording(_:)`` was called.
    private(set) var recorded: RecordedEntry?
    /// True if `recorded` is not nil. Inlinable code cannot name that type.
    @usableFromInline private(set) var isRecording = false
    private let count: UInt32
    /// Records the running command's offset for crash reports. Nil if the member records no
    /// crashes.
    var cursor: CommandCursor?
    /// The commands to skip in this entry. Nil unless a member has crashed at this entry.
    private(set) var precautions: Precautions?
    /// The skipped command at which ``next()`` has paused.
    var skipped: CommandHead?

    /// Creates a batch from an entry, starting with no open sessions.
    /// - Parameters:
    ///   - entry: A committed entry.
    ///   - stream: The stream whose outcomes to keep, or `nil` to keep all outcomes.
    ///   - version: The active machine version.
    public init(
        _ entry: LogEntry, awaiting stream: StreamID?, version: MachineVersion = .first
    ) {
        self.init(
            to: [], entry, awaiting: stream, version: version, steps: 1 << 40,
            sessions: ApplierState(ReplicatedMetadata(sessions: SessionTable())))
    }

    /// Creates a batch from an entry. The caller must then move the member streams into `streams`.
    /// - Parameter outputs: An empty array in which the outcomes are collected.
    init(
        to outputs: [AppliedCommand<Output>], _ entry: LogEntry, awaiting stream: StreamID?,
        version: MachineVersion, steps: Int, sessions: ApplierState
    ) {
        self.sessions = sessions
        kept = outputs
        context = ApplyContext(
            index: entry.index, term: entry.term, now: entry.time, version: version, steps: steps)
        reader = ByteReader(entry.bytes, in: LogEntry.headerLength..<entry.bytes.count)
        remaining = entry.commandCount
        count = remaining
        unshown = remaining
        awaitedStream = stream
        finishedStream = stream
        sliceEnd = reader.position + steps * Self.bytesPerStep
        untimedEnd = sessions.hasTime == nil ? sliceEnd : reader.position + 1
    }

    /// The approximate number of bytes of small commands that are applied in one step.
    private static var bytesPerStep: Int { 128 }

    /// True if all commands are complete, or if one has failed to decode.
    var isFinished: Bool { failure != nil || remaining == 0 && begun == nil }

    /// The offset of the command that has begun and not finished, if any.
    var pausedOffset: UInt32? { begun == nil ? nil : count - remaining - 1 }

    /// Records every executed command of `entry` with its output. Call it before the first command.
    mutating func startRecording(_ entry: LogEntry) {
        recorded = RecordedEntry(entry)
        isRecording = true
        finishedStream = nil
    }

    /// Sets the precautions for an entry at which a member has crashed.
    ///
    /// Call it before the first command. It turns off prefetching, because a crash during a
    /// prefetch cannot be attributed to a single command.
    mutating func take(_ precautions: Precautions) {
        self.precautions = precautions
        unshown = 0
    }

    /// Rejects a skipped command and its retries.
    mutating func reject(skipped command: CommandHead) {
        if command.keepsOutput { sessions.table.keepSkipped() }
        refuse(command, .rejected(.malformed))
    }

    /// Starts a new slice, so that ``next()`` continues where it paused.
    mutating func goOn() {
        isContinued = true
        sliceEnd = reader.position + context.steps * Self.bytesPerStep
        untimedEnd = sessions.hasTime == nil ? sliceEnd : reader.position + 1
    }

    /// Returns the next commands to prefetch, once those that were returned before have been taken.
    @inlinable
    mutating func lookAhead() -> UpcomingCommands? {
        remaining > 1 && remaining <= unshown ? showNext() : nil
    }

    @usableFromInline
    mutating func showNext() -> UpcomingCommands {
        cursor?.move(to: .max)
        let count = min(remaining, UpcomingCommands.mostCommands)
        unshown = remaining - count
        return UpcomingCommands(records: reader, count: count)
    }

    /// The next commands that have not started, limited to about as many as a disk can read in
    /// parallel.
    var rest: UpcomingCommands { UpcomingCommands(records: reader, count: min(remaining, 64)) }

    /// Returns the next command to apply, or `nil` at the end of the entry or the current slice.
    public mutating func next() -> CommandHead? {
        while remaining > 0, reader.position < untimedEnd || hasTime(), failure == nil {
            let offset: UInt32 = count &- remaining
            cursor?.move(to: offset)
            context.offset = offset
            remaining -= 1
            do throws(DecodingFailure) {
                let record = try CommandHead(from: &reader, awaiting: finishedStream)
                let isAdmitted = streams.admit(record.stream, record.sequence)
                if isAdmitted, record.form == .plain, precautions == nil { return record }
                guard let due = try take(record, isAdmitted: isAdmitted) else { continue }
                guard precautions?.skipped.contains(offset) == true else { return due }
                skipped = due
                return nil
            } catch {
                failure = error
            }
        }
        return nil
    }

    @inline(never)
    private mutating func hasTime() -> Bool {
        reader.position < sliceEnd && sessions.hasTime?() == true
    }

    /// Returns the bytes of a command that ``next()->CommandHead?`` returned.
    public func payload(of command: CommandHead) -> ByteReader { reader.sub(command.payload) }

    /// Handles a record that needs more than the fast path, such as a duplicate or a session's
    /// command.
    /// - Returns: The command that the state machine must execute, or nil if there is none.
    @inline(never)
    private mutating func take(
        _ record: CommandHead, isAdmitted: Bool
    ) throws(DecodingFailure) -> CommandHead? {
        guard isAdmitted else {
            refuse(record)
            return nil
        }
        switch record.form {
        case .plain: return record
        case .ofSession:
            var command = record
            var payload = payload(of: record)
            let stamp = try SessionStamp(from: &payload)
            command.payload = payload.position..<payload.end
            let decision = sessions.table.use(stamp, at: context.index, context.now)
            return isDue(command, decision) ? command : nil
        case .ofToken:
            var command = record
            var payload = payload(of: record)
            let token = try CommandToken(from: &payload)
            command.payload = payload.position..<payload.end
            let digest = unsafe payload.withBytes(in: command.payload) {
                unsafe SessionDigest($0).value
            }
            let decision = sessions.table.tokens.use(
                token, for: digest, at: context.index, context.now)
            return isDue(command, decision) ? command : nil
        case .operation:
            try perform(record)
            return nil
        }
    }

    /// Records the output of an awaited command. Call it before you take the next command.
    ///
    /// This method is inlinable for the same reason as ``StateMachine/applyBatch(_:)``.
    /// - Parameters:
    ///   - command: The most recently taken command.
    ///   - output: The command's output.
    @inlinable
    public mutating func finish(_ command: CommandHead, with output: Output) {
        if command.keepsOutput || isRecording {
            var writer = ByteWriter(capacity: 16)
            Machine.write(output: output, to: &writer)
            if isRecording { record(writer, of: command) }
            if command.keepsOutput { keep(writer, of: command) }
            guard isWaitedFor(command) else { return }
        }
        kept.append(AppliedCommand(sequence: command.sequence, outcome: .executed(output)))
        lastKept = command.sequence
    }

    /// Stops the batch because a command failed to decode.
    /// - Parameters:
    ///   - command: The most recently taken command.
    ///   - failure: The decoding error, which the member reports when it stops.
    public mutating func stop(at command: CommandHead, _ failure: DecodingFailure) {
        self.failure = failure
    }

    @usableFromInline
    mutating func record(_ output: ByteWriter, of command: CommandHead) {
        let remaining = remaining
        recorded?.add(command, remaining: remaining, output: output)
    }

    @usableFromInline
    mutating func keep(_ output: ByteWriter, of command: CommandHead) {
        cache(output.failure == nil ? output.bytes : nil, of: command)
    }

    /// The size of the longest output that is cached for retries.
    var maximumReplyBytes: Int { sessions.table.limits.replyBytes }

    mutating func cache(_ reply: [UInt8]?, of command: CommandHead) {
        if command.form == .ofToken {
            sessions.table.tokens.keep(reply)
        } else {
            sessions.table.keep(reply)
        }
    }

    private mutating func keep(_ outcome: CommandOutcome<Output>, of command: CommandHead) {
        guard isWaitedFor(command) else { return }
        kept.append(AppliedCommand(sequence: command.sequence, outcome: outcome))
        lastKept = command.sequence
    }

    @usableFromInline
    func isWaitedFor(_ command: CommandHead) -> Bool {
        awaitedStream == nil || command.stream == awaitedStream
    }

    /// Drops a command that is a duplicate in its member stream, or whose stream has ended.
    ///
    /// No caller waits for such a command.
    private mutating func refuse(_ command: CommandHead) {
        // A caller that asks for the outcomes of all streams expects one for every command.
        if awaitedStream == nil { keep(.refused(.outcomeUnknown), of: command) }
    }

    /// Returns whether the state machine must execute a command that has a stamp or a token.
    ///
    /// Otherwise, this method records the refusal or the cached reply as the command's outcome.
    private mutating func isDue(
        _ command: CommandHead, _ decision: SessionTable.Decision
    ) -> Bool {
        hasSessions = true
        switch decision {
        case .execute: return true
        case .refuse(let error): refuse(command, error)
        case .answer(let reply) where reply.index == .zero: refuse(command, .rejected(.malformed))
        case .answer(let reply): answer(command, reply)
        }
        return false
    }

    // These paths are rare. They are not inlined, because generic code pays for them on entry to
    // the caller.

    @inline(never)
    private mutating func refuse(_ command: CommandHead, _ error: ProposalError) {
        keep(.refused(error), of: command)
    }

    @inline(never)
    private mutating func answer(
        _ command: CommandHead, _ reply: SessionTable.Reply
    ) {
        guard isWaitedFor(command) else { return }
        guard let bytes = reply.bytes else {
            return keep(.refused(.executed(at: reply.index)), of: command)
        }
        var reader = ByteReader(bytes)
        guard let output = try? Machine.readOutput(from: &reader) else {
            return keep(.refused(.executed(at: reply.index)), of: command)
        }
        keep(.repeated(output, at: reply.index), of: command)
    }

    private mutating func perform(_ command: CommandHead) throws(DecodingFailure) {
        hasSessions = true
        var reader = payload(of: command)
        let operation = try SessionOperation(from: &reader)
        try reader.finish()
        if operation == RejectedRecord.operation { return refuse(command, .rejected(.malformed)) }
        let result = sessions.table.perform(operation, at: context.now)
        guard isWaitedFor(command) else { return }
        switch result {
        case .success(let session): keep(.session(session), of: command)
        case .failure(let error): keep(.refused(error), of: command)
        }
    }
}
