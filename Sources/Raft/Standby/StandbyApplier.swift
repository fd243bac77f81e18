// SPDX-License-Identifier: Apache-2.0

/// Applies one entry of a standby's own log, or a ``StandbyStep`` of any group.
///
/// Only the source's entries reach the sessions and the state machine. For each slice of those entries, the source's
/// index, time, versions and member streams are swapped into the applier, and swapped out again afterwards.
final class StandbyApplier<Machine: StateMachine & ~Copyable> {
    typealias Applied = Applier<Machine>.Applied

    private let entry: LogEntry
    private let step: StandbyStep?
    private let holder: ApplierState
    /// The source cluster's entry that is partly applied, if any.
    private var begun: Applier<Machine>.Begun?

    init(_ entry: LogEntry, _ holder: ApplierState) {
        (self.entry, self.holder, step) = (entry, holder, StandbyStep(entry))
    }

    /// Starts to apply an entry of this group's own log, as opposed to an entry of the source cluster that it follows.
    /// - Returns: nil if the entry is unfinished, so that the applier has to call ``proceed(_:)``.
    func begin(_ applier: inout Applier<Machine>, awaiting stream: StreamID?) throws(RaftError)
        -> Applied?
    {
        guard holder.completedCopy == nil else {
            throw RaftError(
                .undecodableEntry,
                "entry \(applier.index) installs a standby's copy, which only a running member can do; start the member once"
            )
        }
        if let step { return try begin(step, &applier) }
        let risen: Versions = try applier.risenVersions(entry)
        if risen.rises(above: applier.versions) {
            applier.versions = risen
            // A durable state without a source migrates now, because a snapshot records no other version for it.
            applier.durable?.adopt(holder.standby.stateVersion(own: risen))
        }
        if let command = entry.skippedCommand { applier.forgetSkip(of: command) }
        let outputs: [AppliedCommand<Machine.Output>]
        let last: UInt64?
        do throws(DecodingFailure) {
            (outputs, last) = try applyCommands(&applier, awaiting: stream)
        } catch {
            throw Applier<Machine>.undecodable(entry, "\(error)")
        }
        return try applier.finish(
            entry, outputs, through: last, hasSessions: false)
    }

    /// Applies the source cluster's entries for one event-loop iteration. Returns nil if more remain.
    func proceed(_ applier: inout Applier<Machine>) throws(RaftError) -> Applied? {
        guard try applySlice(&applier) else {
            (applier.standbyWork, applier.isHalfway) = (self, true)
            return nil
        }
        (applier.standbyWork, applier.isHalfway) = (nil, false)
        return try finish(&applier)
    }

    private func begin(_ step: StandbyStep, _ applier: inout Applier<Machine>) throws(RaftError)
        -> Applied?
    {
        guard holder.standby.isStandby else {
            // This group is a primary, not a standby. It applies the standby step as a tick, which only advances time,
            // because any standbys that follow this group will do the same with the entry.
            holder.table.begin(.tick, at: entry.time)
            applier.machine.advance(to: entry.time)
            if step.action == .stop {
                holder.standby.isStandby = true
                Machine._standby?.stop(&applier.machine, step.bytes)
            }
            return try finish(&applier)
        }
        switch step.action {
        case .annotate, .stop, .install: break
        case .copy:
            holder.standby.addToCopy(step, at: entry.index, supporting: applier.versions)
        case .discard: holder.standby.discard()
        case .receive:
            holder.standby.receive(step.bytes, supporting: applier.versions)
            return try proceed(&applier)
        case .promote:
            holder.standby.discard()
            (holder.standby.isStandby, holder.standby.source) = (false, nil)
            holder.table.unfinished = UnfinishedCommands()
            holder.table.skipSessionIDs(salt: entry.checksum)
            if step.number == 1 { holder.table.skipTime(to: entry.time) }
            holder.table.begin(.termStart, at: entry.time)
            applier.machine.adopt(applier.versions.machine)
            let context: ApplyContext = context(of: applier)
            Machine._standby?.promote(&applier.machine, step.bytes, context)
            applier.machine.advance(to: entry.time)
        }
        return try finish(&applier)
    }

    private func finish(_ applier: inout Applier<Machine>) throws(RaftError) -> Applied {
        holder.standby.stepCount += 1
        if let note = step?.note { holder.standby.note = note }
        if step?.action == .install { holder.completedCopy = CompletedCopy(applier.metadata) }
        return try applier.finish(entry, [], through: nil, hasSessions: true)
    }

    private func context(of applier: borrowing Applier<Machine>) -> ApplyContext {
        ApplyContext(
            index: entry.index, term: entry.term, now: entry.time, version: applier.versions.machine
        )
    }

    /// - Returns: The outcomes of the awaited commands, and the sequence number of the last awaited record.
    private func applyCommands(_ applier: inout Applier<Machine>, awaiting stream: StreamID?)
        throws(DecodingFailure)
        -> ([AppliedCommand<Machine.Output>], UInt64?)
    {
        var outputs: [AppliedCommand<Machine.Output>] = []
        var last: UInt64?
        var context: ApplyContext = context(of: applier)
        for record in try CommandRecord.all(in: entry) {
            defer { context.offset += 1 }
            var outcome: CommandOutcome<Machine.Output> = .refused(.rejected(.malformed))
            var payload: ByteReader = record.payload
            if !holder.table.streams.admit(record.stream, record.sequence) {
                guard stream == nil else { continue }
                outcome = .refused(.outcomeUnknown)
            } else if record.head.form == .plain,
                let output = Machine._standby?.apply(
                    &applier.machine, try Machine.readCommand(from: &payload), context)
            {
                outcome = .executed(output)
            }
            if stream == nil || stream == record.stream {
                let sequence: UInt64 = record.end?.command ?? record.sequence
                outputs.append(AppliedCommand(sequence: sequence, outcome: outcome))
                last = record.sequence
            }
        }
        return (outputs, last)
    }

    /// Applies as many of the source cluster's pending entries as fit in one event-loop iteration.
    /// - Returns: Whether all entries that the standby step asks for are applied.
    private func applySlice(_ applier: inout Applier<Machine>) throws(RaftError) -> Bool {
        guard var source = holder.standby.source, let step else { return true }
        // Stop recording which command is running, so that a crash is not attributed to one of the source cluster's
        // commands. The standby then never decides on its own to skip one, which would make its state differ.
        let (cursor, records): (CommandCursor?, Bool) = (
            applier.cursor.take(), exchange(&applier.recordsCommands, with: false)
        )
        swapPosition(of: &applier, with: &source)
        defer {
            swapPosition(of: &applier, with: &source)
            (applier.cursor, applier.recordsCommands, holder.standby.source) = (
                cursor, records, source
            )
            applier.values?.files.failedValue?.requiredBy = entry.index
        }
        applier.isHalfway = applier.begun != nil
        if applier.isHalfway, try applier.proceedWithEntry() == nil { return false }
        var steps: Int = applier.steps
        while steps > 0 {
            guard let next = holder.standby.next(through: LogIndex(step.number)) else {
                return true
            }
            if let command = next.skipDecision, !holder.skipped.contains(command) {
                holder.standby.failure =
                    "the source has skipped command \(command) after shipping it"
            }
            guard
                try applier.execute(next.entry, awaiting: StreamID(rawValue: 0), next.precautions)
                    != nil
            else { return false }
            // Charge every entry a base cost against this slice's work budget, because even an entry without commands
            // can expire many keys.
            steps -= 16 + next.entry.bytes.count / 128
            if holder.hasTime?() == false { break }
        }
        return false
    }

    private func swapPosition(of applier: inout Applier<Machine>, with source: inout SourceCursor) {
        swap(&applier.index, &source.index)
        swap(&applier.now, &source.time)
        swap(&applier.versions, &source.versions)
        swap(&holder.table.streams, &source.streams)
        swap(&holder.skipped, &source.skipped)
        swap(&applier.begun, &begun)
    }
}

extension Applier where Machine: ~Copyable {
    package var standby: StandbyState { holder.standby }

    /// The source cluster's snapshot that must replace this standby's state before the next entry is applied, if any.
    package var completedCopy: CompletedCopy? { holder.completedCopy }

    /// The replicated metadata, in the form in which a snapshot stores it.
    package var metadata: ReplicatedMetadata {
        var standby: StandbyState = holder.standby
        if standby.isStandby { standby.localState = Machine._standby?.localState(machine) ?? [] }
        return ReplicatedMetadata(sessions: holder.table, skipped: holder.skipped, standby: standby)
    }
}
