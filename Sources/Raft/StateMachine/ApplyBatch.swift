// SPDX-License-Identifier: Apache-2.0

/// The commands of one committed entry, as they are applied to a state machine.
///
/// The batch itself answers commands that a client session or an idempotency token marks as duplicate or invalid, so
/// they never reach the state machine. It keeps only the outcomes that a caller on this member is waiting for. Other
/// outcomes, which are the majority on a follower, are computed and discarded.
@_documentation(visibility: internal)
public struct ApplyBatch<Machine: StateMachine & ~Copyable> {
    /// The state machine's output type.
    public typealias Output = Machine.Output

    /// Information about the entry that contains the commands.
    public private(set) var context: ApplyContext
    /// The outcomes that callers are waiting for, in log order.
    public var outputs: [AppliedCommand<Output>] { kept }
    /// The error if a committed command failed to decode. The member must stop instead of skipping the command.
    public private(set) var failure: DecodingFailure?

    /// Whether some of the entry has been applied in an earlier slice of work, so that this slice resumes it.
    @usableFromInline private(set) var isContinued = false
    /// The command that the state machine has started and paused, if any.
    @usableFromInline var begun: CommandHead?

    @usableFromInline var kept: [AppliedCommand<Output>]
    /// The sequence number of the last command whose outcome was stored in `kept`, because a caller waits for it.
    @usableFromInline var lastKept: UInt64?
    /// The sequence number of this member's last record in the entry that belongs to a large command; 0 if there is none.
    private var lastPart: UInt64 = 0
    /// True once a command of this entry has involved a client session or an idempotency token.
    private(set) var hasSessions = false
    /// Each member's last sequence number in the log, which detects commands that a member has resent.
    ///
    /// Every command is checked against these numbers, so the batch borrows them from the session
    /// table until the entry is finished.
    var streams = MemberStreams()
    /// Holds the client sessions and idempotency tokens. Commands that have neither do not use the session table.
    private let sessions: ApplierState
    private var reader: ByteReader
    @usableFromInline private(set) var remaining: UInt32
    /// The number of the entry's commands that ``lookAhead()`` has not yet returned for prefetching.
    @usableFromInline var unshown: UInt32
    /// The byte offset in the entry at which the current slice of applying ends. The command that
    /// reaches it is the slice's last.
    private var sliceEnd: Int
    /// Commands that start before this byte offset in the entry begin without a check of the slice's time budget.
    private var untimedEnd: Int
    /// This member's command stream, whose outcomes are kept for its waiting callers; nil to keep all outcomes.
    private let awaitedStream: StreamID?
    /// The member stream whose commands have `isAwaited` set, so that the state machine reports their outputs. It is
    /// nil if all outputs are needed, for example while executed commands are recorded.
    private var finishedStream: StreamID?
    /// The commands executed so far; nil unless ``startRecording(_:)`` was called.
    private(set) var recorded: RecordedEntry?
    /// True if executed commands are being recorded. It mirrors `recorded`, whose type inlinable code cannot name.
    @usableFromInline private(set) var isRecording = false
    private let count: UInt32
    /// Records the running command's offset for crash reports. Nil if the member records no
    /// crashes.
    var cursor: CommandCursor?
    /// The commands to skip in this entry. Nil unless a member has crashed at this entry.
    private(set) var precautions: Precautions?
    /// The command at which ``next()`` has paused, because the group has decided to skip it after it crashed members.
    /// The applier handles the skip, and then resumes the batch.
    var skipped: CommandHead?

    /// Creates a batch from an entry, starting with no open sessions.
    /// - Parameters:
    ///   - entry: A committed entry.
    ///   - stream: The command stream of the member whose outcomes to keep, or `nil` to keep all outcomes.
    ///   - version: The active machine version.
    public init(
        _ entry: LogEntry, awaiting stream: StreamID?, version: MachineVersion = .first
    ) {
        self.init(
            to: [], entry, awaiting: stream, version: version, steps: 1 << 40,
            sessions: ApplierState(ReplicatedMetadata(sessions: SessionTable())))
    }

    /// Creates a batch from an entry. The caller must then move the members' last sequence numbers
    /// from the session table into `streams`.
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

    /// The approximate number of bytes of small commands that are applied in one step, about a microsecond of work.
    private static var bytesPerStep: Int { 128 }

    /// True if all commands are complete, or if one has failed to decode.
    var isFinished: Bool { failure != nil || remaining == 0 && begun == nil }

    /// The sequence number of the last applied command, or part of a large command, that this member is waiting for;
    /// nil if there is none.
    var lastSequence: UInt64? { lastPart == 0 ? lastKept : max(lastKept ?? 0, lastPart) }

    /// The offset within the entry of the command that has begun and not finished, if any.
    var pausedOffset: UInt32? { begun == nil ? nil : count - remaining - 1 }

    /// Records every executed command of `entry` with its output. Call it before the first command.
    mutating func startRecording(_ entry: LogEntry) {
        recorded = RecordedEntry(entry)
        isRecording = true
        finishedStream = nil
    }

    /// Sets which commands to skip in an entry at which a member has crashed.
    ///
    /// Call it before the first command. It turns off prefetching, because a crash during a
    /// prefetch cannot be attributed to a single command.
    mutating func take(_ precautions: Precautions) {
        self.precautions = precautions
        unshown = 0
    }

    /// Rejects a command that the group decided to skip after crashes, and makes its retries fail too.
    mutating func reject(skipped command: CommandHead) {
        if command.keepsOutput { sessions.table.keepSkipped() }
        refuse(command, .rejected(.malformed))
    }

    /// Starts a new slice of applying the entry, so that ``next()`` continues where it paused.
    mutating func goOn() {
        isContinued = true
        sliceEnd = reader.position + context.steps * Self.bytesPerStep
        untimedEnd = sessions.hasTime == nil ? sliceEnd : reader.position + 1
    }

    /// Returns the next commands to prefetch, once all commands of the previous prefetch have begun.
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
    public func payload(of command: CommandHead) -> ByteReader {
        command.largeCommand == 0 ? reader.sub(command.payload) : sessions.payload(ofLarge: command)
    }

    /// The same as ``payload(of:)``. It is `mutating` only so that the batch is passed by reference: a caller in
    /// another module would otherwise copy the whole batch.
    @usableFromInline @inline(never)
    mutating func payloadInPlace(of command: CommandHead) -> ByteReader {
        command.largeCommand == 0 ? reader.sub(command.payload) : sessions.payload(ofLarge: command)
    }

    /// Handles a command record that needs more than the fast path, such as a duplicate or a client session's command.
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
                unsafe SessionDigest(command: $0).value
            }
            let decision = sessions.table.tokens.use(
                token, for: digest, at: context.index, context.now)
            return isDue(command, decision) ? command : nil
        case .operation:
            try perform(record)
            return nil
        case .part, .end: return try takeLarge(record)
        }
    }

    /// Handles a record that belongs to a large command.
    /// - Returns: The whole command, if this is its end record and the state machine must execute it.
    private mutating func takeLarge(_ record: CommandHead) throws(DecodingFailure) -> CommandHead? {
        if isWaitedFor(record) { lastPart = record.sequence }
        var payload: ByteReader = payload(of: record)
        guard record.form == .end else {
            sessions.table.unfinished.add(
                try CommandPart(from: &payload), of: record.stream, at: context.now)
            refuse(record)
            return nil
        }
        var command: CommandHead = CommandHead(
            try CommandEnd(from: &payload), of: record.stream, awaiting: finishedStream)
        guard let bytes = sessions.table.unfinished.take(command.sequence, of: command.stream)
        else {
            refuse(command, .rejected(.leaderBehind))
            return nil
        }
        sessions.largeCommands.append(bytes)
        command.payload = bytes.indices
        command.largeCommand = UInt32(sessions.largeCommands.count)
        return try take(command, isAdmitted: true)
    }

    /// Records the output of a command whose `isAwaited` is `true`. Call it before you take the next command.
    ///
    /// This method is inlinable for the same reason as ``StateMachine/applyBatch(_:)``.
    /// - Parameters:
    ///   - command: The most recently taken command.
    ///   - output: The command's output.
    @inlinable
    public mutating func finish(_ command: CommandHead, with output: Output) {
        if command.keepsOutput || isRecording {
            var writer = ByteWriter(capacity: 16)
            let isWanted: Bool = isRecording || mayKeep(output)
            if isWanted { Machine.write(output: output, to: &writer) }
            if isRecording { record(writer, of: command) }
            if command.keepsOutput { keep(isWanted ? writer : nil, of: command) }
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
        let large: ByteReader? = command.largeCommand == 0 ? nil : payload(of: command)
        recorded?.add(command, large: large, remaining: remaining, output: output)
    }

    @usableFromInline
    mutating func keep(_ output: ByteWriter?, of command: CommandHead) {
        cache(output?.failure == nil ? output?.bytes : nil, of: command)
    }

    /// The size of the longest output that is cached for retries.
    var maximumReplyBytes: Int { sessions.table.limits.replyBytes }

    @usableFromInline
    mutating func mayKeep(_ output: Output) -> Bool {
        ((output as? any MeasuredOutput)?.minimumEncodedLength ?? 0) <= maximumReplyBytes
    }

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

    /// Passes over a record for which no caller waits: a part of a large command, a command that its member sent twice,
    /// or one that comes from an earlier incarnation of that member.
    private mutating func refuse(_ command: CommandHead) {
        // Report an outcome for the dropped record only if the batch keeps the outcomes of all members' commands,
        // because its user then expects one for every record.
        if awaitedStream == nil { keep(.refused(.outcomeUnknown), of: command) }
    }

    /// Returns whether the state machine must execute a command that has a session stamp or an idempotency token.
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

    // Refusing a command and answering a retry are rare. These functions are not inlined, because a
    // generic caller would pay for them every time it is entered.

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

extension ApplierState {
    @inline(never)
    fileprivate func payload(ofLarge command: CommandHead) -> ByteReader {
        ByteReader(largeCommands[Int(command.largeCommand) - 1], in: command.payload)
    }
}
