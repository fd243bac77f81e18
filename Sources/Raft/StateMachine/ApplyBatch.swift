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
    /// A command that the machine has begun and not finished.
    @usableFromInline var begun: CommandHead?

    @usableFromInline var kept: [AppliedCommand<Output>]
    /// The sequence of the last command in ``kept``.
    @usableFromInline var lastKept: UInt64?
    /// Whether a command so far had to do with clients' sessions or tokens.
    private(set) var hasSessions = false
    /// The members' own streams: lent for as long as the entry takes, as every command needs them.
    var streams = MemberStreams()
    /// All else that makes retries harmless; only commands that may be repeats come by here.
    private let sessions: ApplierState
    private var reader: ByteReader
    @usableFromInline private(set) var remaining: UInt32
    /// How many commands there are behind those that ``lookAhead()`` has shown.
    @usableFromInline var unshown: UInt32
    /// The slice ends with the command that reaches this place.
    private var sliceEnd: Int
    /// Commands before this position begin without a look at the clock.
    private var untimedEnd: Int
    /// Nil if every outcome is wanted.
    private let awaitedStream: StreamID?
    /// The stream whose outputs reach `finish`; nil for all streams, as while recording.
    private var finishedStream: StreamID?
    /// The commands executed so far; nil unless ``startRecording(_:)`` was called.
    private(set) var recorded: RecordedEntry?
    /// True if `recorded` is not nil. Inlinable code cannot name that type.
    @usableFromInline private(set) var isRecording = false
    private let count: UInt32
    /// nil if the member records no crashes.
    var cursor: CommandCursor?
    /// nil unless a member has died at this entry.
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

    /// Prepares the commands of an entry; the streams of these sessions are still to be lent.
    /// - Parameter outputs: None yet.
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

    /// As many bytes of small commands take a step, about.
    private static var bytesPerStep: Int { 128 }

    /// Whether there is nothing more to do, be it because of a failure.
    var isFinished: Bool { failure != nil || remaining == 0 && begun == nil }

    /// The offset of the command that has begun and not finished, if any.
    var pausedOffset: UInt32? { begun == nil ? nil : count - remaining - 1 }

    /// Records every executed command of `entry` with its output. Call it before the first command.
    mutating func startRecording(_ entry: LogEntry) {
        recorded = RecordedEntry(entry)
        isRecording = true
        finishedStream = nil
    }

    /// Call it before the first command. It turns off prefetching, whose crashes belong to no single command.
    mutating func take(_ precautions: Precautions) {
        self.precautions = precautions
        unshown = 0
    }

    /// Rejects a skipped command and its retries.
    mutating func reject(skipped command: CommandHead) {
        if command.keepsOutput { sessions.table.keepSkipped() }
        refuse(command, .rejected(.malformed))
    }

    /// Makes ``next()`` go on where it has paused.
    mutating func goOn() {
        isContinued = true
        sliceEnd = reader.position + context.steps * Self.bytesPerStep
        untimedEnd = sessions.hasTime == nil ? sliceEnd : reader.position + 1
    }

    /// Some of the next commands, if those that were shown before are done.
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

    /// The next commands that have not begun, as many as a disk serves at once.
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

    /// Takes whatever is not a plain first use.
    /// - Returns: What the machine has to carry out of it.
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

    /// A member's stream has come past this command, or has ended: nobody waits for it.
    private mutating func refuse(_ command: CommandHead) {
        // Who wants everybody's outcomes wants one for each command.
        if awaitedStream == nil { keep(.refused(.outcomeUnknown), of: command) }
    }

    /// Whether the machine has to carry out a command that may be a repeat.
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

    // These are rare, and generic code takes its time before it begins.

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
