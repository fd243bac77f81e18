// SPDX-License-Identifier: Apache-2.0

/// A proposed command that is too large for one log entry.
struct LargeCommand: Sendable {
    let form: CommandHead.Form
    /// The encoded session stamp or idempotency token; empty for a plain command.
    var identity: [UInt8]
    var bytes: ByteReader

    /// The length of the command's whole payload before it is split: its session stamp or token, if any, and its bytes.
    var byteCount: Int { identity.count + bytes.remaining }

    /// Writes a range of the command's payload, which is ``identity`` followed by ``bytes``.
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
/// like commands. Commands that are proposed later queue behind the parts in flight only, and so overtake the large
/// one.
///
/// The end record is queued when all parts have been applied. Until then the command has certainly not taken effect, so
/// any failure is a rejection. The members drop the parts of a command that never ends; see ``UnfinishedCommands``.
struct LargeCommandSender: Sendable {
    private struct Waiting: Sendable {
        var command: LargeCommand
        let end: CommandEnd
        let totalBytes: Int
        let deadline: MonotonicTime?

        /// The sequence number by which the caller knows the command, as the one-element range that failures report.
        var sequences: Range<UInt64> { end.command..<end.command + 1 }
    }

    /// The unfinished large commands, oldest first. Only the first is being sent, and the other properties describe its
    /// progress.
    private var waiting: [Waiting] = []
    /// How many bytes of the current large command have been queued in the outbox as parts.
    private var offset: Int = 0
    /// The sequence numbers of the current large command's records (its parts, or its end record) that are in the
    /// outbox and have not been applied, in ascending order.
    private var inFlight: [UInt64] = []
    /// True once the end record, which makes the current large command take effect, is in the outbox. All parts have
    /// been applied by then, so it is the only record in flight.
    private var isEnding: Bool = false
    /// True if a large command was accepted or removed, or parts were applied, since ``feed(_:stream:_:at:into:)`` last
    /// ran. That method may then have more records to queue right away.
    private var hasProgress: Bool = false

    var isEmpty: Bool { waiting.isEmpty }

    /// The total size of the large commands whose outcome is not known yet, in bytes.
    var byteCount: Int { waiting.reduce(0) { $0 + $1.totalBytes } }

    /// When ``feed(_:stream:_:at:into:)`` has to be called next: at once if it may have more records to queue, or else
    /// when the first caller's deadline passes. The outbox itself times out the records that are already in it.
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

    /// Rejects the large commands whose callers' deadlines have passed. Then queues the next parts of the oldest
    /// remaining one in the outbox, or its end record once all parts have been applied.
    mutating func feed(
        _ outbox: inout Outbox, stream: StreamID, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        reject(.deadlineExceeded, into: &output) { $0.deadline.map { $0 <= now } ?? false }
        hasProgress = false
        guard let first = waiting.first, !isEnding else { return }
        let partBytes: Int = min(256 << 10, options.entryBytes, options.commandBytes)
        // The parts in flight may fill only half of the smallest queue on their way to the state machine, so that other
        // commands still fit.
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

    /// Notes that this member's command records through `sequence` have been applied. That makes room for more parts of
    /// the current large command, or completes it if its end record is among them.
    mutating func applied(through sequence: UInt64) {
        guard let first = inFlight.first, first <= sequence else { return }
        inFlight.removeAll { $0 <= sequence }
        hasProgress = true
        if isEnding { removeFirst() }
    }

    /// Fails the large command that is being sent if the outbox has failed one of its parts or its end record.
    /// - Parameter output: Holds the outbox's failures of this event-loop iteration. No caller waits for the failure of
    ///   a part, so a failure is added under the command's own sequence number.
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

    /// Cancels the large command with this sequence number; does nothing if no large command has it.
    mutating func withdraw(
        _ sequence: UInt64, from outbox: inout Outbox, into output: inout ReplicaOutput
    ) {
        if isEnding, waiting[0].end.command == sequence { outbox.withdraw(inFlight[0]) }
        reject(.cancelled, into: &output) { $0.end.command == sequence }
    }

    /// Fails all unfinished large commands, because the member is stopping. Call it after the outbox has added its own
    /// failures to `output`, because they decide the outcome of a command whose end record is in the outbox.
    mutating func close(_ rejection: ProposalError.Rejection, into output: inout ReplicaOutput) {
        reject(rejection, into: &output) { _ in true }
        noteFailures(in: &output)
    }

    /// Rejects the large commands that match a condition. One whose end record is in the outbox is left alone, because
    /// it may still take effect.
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

    /// Returns a writer that holds the header of a new command record, numbered with the outbox's next sequence number.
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
