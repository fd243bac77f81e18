// SPDX-License-Identifier: Apache-2.0

/// A proposed command that is too large for one log entry.
struct LargeCommand: Sendable {
    let form: CommandHead.Form
    /// The encoded session stamp or idempotency token; empty for a plain command.
    var identity: [UInt8]
    var bytes: ByteReader

    /// The length of the payload that an ordinary record of the command would have.
    var byteCount: Int { identity.count + bytes.remaining }

    /// Writes a range of that payload.
    func write(_ range: Range<Int>, to writer: inout ByteWriter) {
        writer.write(raw: identity[range.clamped(to: identity.indices)])
        let shift: Int = bytes.position - identity.count
        let rest: Range<Int> = (range.lowerBound + shift..<range.upperBound + shift)
            .clamped(to: bytes.position..<bytes.end)
        unsafe bytes.withBytes(in: rest) { unsafe writer.bytes.append(contentsOf: $0) }
    }
}

/// Feeds this member's large commands into the ``Outbox``, one command at a time and a few parts at a time.
///
/// Parts are ordinary records of the member's stream, so they are forwarded, resent after an election and deduplicated
/// like commands. Commands that are proposed later queue behind the parts in flight only, and so overtake the large one.
///
/// The end record is queued when all parts have been applied. Until then the command has certainly not taken effect, so
/// any failure is a rejection. The members drop the parts of a command that never ends; see ``UnfinishedCommands``.
struct LargeCommandSender: Sendable {
    private struct Waiting: Sendable {
        var command: LargeCommand
        let end: CommandEnd
        let totalBytes: Int
        let deadline: MonotonicTime?

        /// The sequence number by which the caller knows the command.
        var sequences: Range<UInt64> { end.command..<end.command + 1 }
    }

    /// The commands in order of acceptance. The other properties describe the progress of the first.
    private var waiting: [Waiting] = []
    /// The number of bytes that have gone to the outbox.
    private var offset: Int = 0
    /// The sequence numbers of the records that are in the outbox and have not been applied, in ascending order.
    private var inFlight: [UInt64] = []
    /// True once the end record has gone to the outbox. It is then the only record in flight.
    private var isEnding: Bool = false
    /// True if ``feed(_:stream:_:at:into:)`` may have something to do before the next deadline.
    private var hasProgress: Bool = false

    var isEmpty: Bool { waiting.isEmpty }

    /// The total size of the commands whose outcome is not known yet, in bytes.
    var byteCount: Int { waiting.reduce(0) { $0 + $1.totalBytes } }

    /// When ``feed(_:stream:_:at:into:)`` has to be called next. The outbox has the timers of the records in flight.
    var deadline: MonotonicTime? {
        hasProgress ? .zero : waiting.dropFirst(isEnding ? 1 : 0).compactMap(\.deadline).min()
    }

    mutating func accept(
        _ command: LargeCommand, as sequence: UInt64, label: CommandLabel, deadline: MonotonicTime?
    ) {
        waiting.append(
            Waiting(
                command: command,
                end: CommandEnd(command: sequence, form: command.form, label: label),
                totalBytes: command.byteCount, deadline: deadline))
        hasProgress = true
    }

    /// Rejects the commands whose callers' deadlines have passed, and queues the next records of the first command.
    mutating func feed(
        _ outbox: inout Outbox, stream: StreamID, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        reject(.deadlineExceeded, into: &output) { $0.deadline.map { $0 <= now } ?? false }
        hasProgress = false
        guard let first = waiting.first, !isEnding else { return }
        let partBytes: Int = min(256 << 10, options.entryBytes, options.commandBytes)
        // Half of each queue stays free for other commands.
        let queueBytes: Int = min(options.forwardBytes, options.unappliedBytes, options.outboxBytes)
        let window: Int = min(max(1, queueBytes / 2 / partBytes), 16)
        while offset < first.totalBytes, inFlight.count < window {
            let range: Range<Int> = offset..<min(first.totalBytes, offset + partBytes)
            var payload: ByteWriter = record(
                .part, length: CommandPart.headerLength + range.count, stream, outbox)
            CommandPart.writeHeader(
                command: first.end.command, totalBytes: first.totalBytes, offset: offset,
                to: &payload)
            first.command.write(range, to: &payload)
            queue(payload, in: &outbox, deadline: nil, at: now)
            offset = range.upperBound
        }
        guard offset == first.totalBytes else { return }
        waiting[0].command.bytes = ByteReader([])
        guard inFlight.isEmpty else { return }
        var payload: ByteWriter = ByteWriter()
        first.end.write(to: &payload)
        var end: ByteWriter = record(.end, length: payload.bytes.count, stream, outbox)
        end.write(raw: payload.bytes)
        queue(end, in: &outbox, deadline: first.deadline, at: now)
        isEnding = true
    }

    /// Records that this member's records through a sequence number have been applied.
    mutating func applied(through sequence: UInt64) {
        guard let first = inFlight.first, first <= sequence else { return }
        inFlight.removeAll { $0 <= sequence }
        hasProgress = true
        if isEnding { removeFirst() }
    }

    /// Fails the first command if the outbox has given up one of its records.
    /// - Parameter output: Has the outbox's failures of this event-loop iteration. No caller waits for those of parts.
    mutating func noteFailures(in output: inout ReplicaOutput) {
        guard let first = waiting.first else { return }
        if let (_, reason) = output.rejected.first(where: { inFlight.contains($0.0.lowerBound) }) {
            output.rejected.append((first.sequences, reason))
        } else if !output.unknown.contains(where: { inFlight.contains($0.lowerBound) }) {
            return
        } else if isEnding {
            output.unknown.append(first.sequences)
        } else {
            output.rejected.append((first.sequences, .leaderBehind))
        }
        removeFirst()
    }

    /// Cancels the command with a sequence number, if it is one of the large commands.
    mutating func withdraw(
        _ sequence: UInt64, from outbox: inout Outbox, into output: inout ReplicaOutput
    ) {
        if isEnding, waiting[0].end.command == sequence { outbox.withdraw(inFlight[0]) }
        reject(.cancelled, into: &output) { $0.end.command == sequence }
    }

    /// Fails all commands, because the member is stopping. Call it after the outbox has reported its own failures.
    mutating func close(_ rejection: ProposalError.Rejection, into output: inout ReplicaOutput) {
        reject(rejection, into: &output) { _ in true }
        noteFailures(in: &output)
    }

    /// Rejects the commands that match a condition, except one whose end record is in the outbox.
    private mutating func reject(
        _ reason: ProposalError.Rejection, into output: inout ReplicaOutput,
        where condition: (Waiting) -> Bool
    ) {
        for index in waiting.indices.dropFirst(isEnding ? 1 : 0).reversed()
        where condition(waiting[index]) {
            output.rejected.append((waiting[index].sequences, reason))
            if index == 0 { removeFirst() } else { waiting.remove(at: index) }
        }
    }

    private mutating func removeFirst() {
        waiting.removeFirst()
        (offset, inFlight, isEnding, hasProgress) = (0, [], false, !waiting.isEmpty)
    }

    /// Begins the record that gets the outbox's next sequence number.
    private func record(
        _ form: CommandHead.Form, length: Int, _ stream: StreamID, _ outbox: Outbox
    ) -> ByteWriter {
        var writer: ByteWriter = ByteWriter(capacity: CommandHead.overhead + length)
        CommandHead.write(stream, outbox.nextSequence, length: length, form, to: &writer)
        return writer
    }

    private mutating func queue(
        _ record: ByteWriter, in outbox: inout Outbox, deadline: MonotonicTime?,
        at now: MonotonicTime
    ) {
        let sequence: UInt64 = outbox.takeSequences(1).lowerBound
        outbox.accept(
            OutboxChunk(first: sequence, count: 1, bytes: record.bytes), at: now, deadline: deadline
        )
        inFlight.append(sequence)
    }
}
