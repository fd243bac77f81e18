// SPDX-License-Identifier: Apache-2.0

/// A state machine, the versions in force, the sessions of its clients, and how far all have come: the
/// half of a member that is generic.
///
/// Owned by whoever applies; ``Replica`` hands out the entries and is told of the results.
package struct Applier<Machine: StateMachine & ~Copyable>: ~Copyable {
    /// What clients have had carried out.
    package var sessions: SessionTable { holder.table }
    /// See ``ReplicatedMetadata/skipped``.
    package var skipped: [CommandPosition] { holder.skipped }
    let holder: ApplierState
    /// What is in force.
    package internal(set) var versions = Versions()
    /// What this program can run.
    package let abilities: Abilities
    /// The last entry applied.
    package internal(set) var index: LogIndex = .zero
    /// The cluster time of the last entry applied.
    package internal(set) var now: ClusterTime = .zero
    /// Made once: generic code has to look types up to make an array.
    private let noOutputs: [AppliedCommand<Machine.Output>] = []
    /// After how many steps applying an entry pauses, see ``ApplyContext/steps``.
    let steps: Int
    /// An entry of which a part is applied.
    var begun: Begun?
    /// A standby's step of which a part is applied.
    var standbyWork: StandbyApplier<Machine>?
    /// Whether a part of the entry after ``index`` is applied: the machine shows what no index stands for.
    ///
    /// It is stored, because generic code would copy ``begun`` to look at it.
    package internal(set) var isHalfway: Bool = false
    /// A snapshot of the state on its way out.
    var capturing: Capturing?
    /// What the machine can do if it stays on disk.
    let disk = Machine._disk
    /// Where it reads then, if there is a snapshot.
    var stored: StoredState?
    /// Where it will when the entry is done that was begun.
    var awaited: StoredState?

    /// What the machine can do if it has value files.
    let tiering = Machine._tiering
    /// nil unless the machine has value files.
    var values: ValueService?
    /// nil unless the state machine is ``Durable``.
    let durable: (any DurableControl)?
    /// nil unless another member waits for a value.
    var donor: ValueDonor?

    /// Whether entries that begin from now on report their commands in ``Applied/recorded``.
    var recordsCommands = false
    /// nil if the member records no crashes.
    var cursor: CommandCursor?

    /// The state machine. It comes last, so that generic code knows where the other properties are.
    package var machine: Machine

    struct Begun {
        let entry: LogEntry
        var batch: ApplyBatch<Machine>
    }

    /// What applying an entry gave.
    package struct Applied: Sendable {
        /// The outcomes of this life's own commands, in log order.
        package let outputs: [AppliedCommand<Machine.Output>]
        /// The sequence of the last of the outputs, if any.
        let lastSequence: UInt64?
        /// Whether some of the entry's commands had to do with clients' sessions.
        package let hasSessions: Bool
        /// When the machine wants to be woken.
        package let deadline: ClusterTime?
        /// The machine version in force from here on.
        package let version: MachineVersion
        /// Whether the machine holds much that it could read in a snapshot.
        package let wantsSnapshot: Bool
        /// The executed commands of all members, if the entry was recorded.
        let recorded: RecordedEntry?
    }

    /// Creates the machine as it is before the first entry.
    /// - Parameters:
    ///   - abilities: What this program can run.
    ///   - steps: After how many of them applying an entry pauses, see ``ApplyContext/steps``.
    ///   - directory: The member's value files, which the machine uses if it can and they have options.
    package init(
        _ environment: Machine.Environment, sessions: SessionLimits = SessionLimits(),
        abilities: Abilities = Abilities(machine: Machine.machineVersions), steps: Int = 256,
        values directory: ValueDirectory? = nil
    ) {
        let table: ReplicatedMetadata = ReplicatedMetadata(sessions: SessionTable(sessions))
        guard let tiering = Machine._tiering, let directory, let options = directory.options else {
            self.init(Machine(environment), table, abilities: abilities, steps: steps)
            return
        }
        Self.enableRepairs(in: directory)
        let service: ValueService = ValueService(directory, options)
        self.init(
            tiering.create(service.files, environment), table, abilities: abilities, steps: steps)
        values = service
    }

    init(
        _ machine: consuming Machine, _ metadata: ReplicatedMetadata, abilities: Abilities,
        steps: Int
    ) {
        durable = Machine._durable?.control(machine)
        self.machine = machine
        holder = ApplierState(metadata)
        self.abilities = abilities
        self.steps = steps
    }

    /// Whether bytes can be applied as a command.
    package static var commandCheck: CommandCheck {
        { Machine.canApply($0, keepsOutput: $1) }
    }

    /// Puts in force what holds where the group begins; before the first entry.
    /// - Throws: `unsupportedMachineVersion` if this program cannot run the version there.
    package mutating func begin(at origin: Origin) throws(RaftError) {
        precondition(index == .zero, "entries up to \(index) are applied")
        precondition(origin.last == .zero, "there is no state that stands for \(origin.last)")
        versions = origin.versions
        guard abilities.include(versions) else {
            throw Self.unsupported("the cluster was created with \(versions)", abilities)
        }
        machine.adopt(versions.machine)
    }

    /// Goes on from the origin that the machine was restored at.
    mutating func begin(restored origin: Origin) {
        versions = origin.versions
        index = origin.last.index
        now = origin.time
        guard holder.standby.isStandby else { return }
        Machine._standby?.restore(&machine, exchange(&holder.standby.localState, with: []))
    }

    /// Applies the next entry, or begins to.
    /// - Parameters:
    ///   - entry: Committed; the one after ``index``.
    ///   - stream: Whose commands' outputs are wanted; nil for everybody's.
    ///   - precautions: From ``Replica/precautions(for:)``.
    /// - Returns: nil if there is more of it to do: see ``proceed()``.
    /// - Throws: `undecodableEntry` if this version of the machine cannot read the entry,
    ///   `unsupportedMachineVersion` if it raises the machine version to one that this program cannot run. The
    ///   member must stop: skipping what others apply would make its state another.
    package mutating func apply(
        _ entry: LogEntry, awaiting stream: StreamID?, _ precautions: Precautions? = nil
    ) throws(RaftError) -> Applied? {
        precondition(entry.index == index.next, "entry \(entry.index) after \(index)")
        precondition(!isHalfway, "entry \(entry.index) is begun already")
        guard !holder.standby.isStandby, entry.standbyAction == nil else {
            return try StandbyApplier(entry, holder).begin(&self, awaiting: stream)
        }
        return try execute(entry, awaiting: stream, precautions)
    }

    /// Begins or continues an entry. It is one call, because generic code looks this type up for each.
    @inline(never)
    mutating func applyOrProceed(
        _ entry: LogEntry, awaiting stream: StreamID, _ precautions: Precautions?,
        hasLeftovers: inout Bool
    ) throws(RaftError) -> Applied? {
        defer { hasLeftovers = machine.hasLeftovers }
        if isHalfway { return try proceed() }
        return try apply(entry, awaiting: stream, precautions)
    }

    /// Applies an entry to the sessions and the state machine, or begins to.
    @inline(__always)
    mutating func execute(
        _ entry: LogEntry, awaiting stream: StreamID?, _ precautions: Precautions?
    ) throws(RaftError) -> Applied? {
        let risen = try risenVersions(entry)
        holder.table.begin(entry.kind, at: entry.time)
        if let precautions {
            holder.skipped += precautions.skipped.sorted().map {
                CommandPosition(index: entry.index, offset: $0)
            }
        }
        switch entry.kind {
        case .termStart:
            machine.advance(to: entry.time)
            if let secret = entry.secret { machine.take(secret: secret, in: versions.machine) }
        case .tick, .configuration:
            if let command = entry.skippedCommand { forgetSkip(of: command) }
            machine.advance(to: entry.time)
        case .commands:
            var batch = ApplyBatch<Machine>(
                to: noOutputs, entry, awaiting: stream, version: versions.machine, steps: steps,
                sessions: holder)
            if recordsCommands { batch.startRecording(entry) }
            batch.cursor = cursor
            if let precautions { batch.take(precautions) }
            guard try carryOut(&batch, of: entry) else {
                begun = Begun(entry: entry, batch: batch)
                isHalfway = true
                return nil
            }
            return try finish(
                entry, batch.outputs, through: batch.lastKept, hasSessions: batch.hasSessions,
                recorded: batch.recorded)
        case .versions:
            machine.advance(to: entry.time)
            if risen.rises(above: versions) {
                let isNew = risen.machine > versions.machine
                versions = risen
                if isNew { machine.adopt(risen.machine) }
            }
        }
        return try finish(entry, noOutputs, through: nil, hasSessions: false)
    }

    /// Applies more of the entry that was begun.
    /// - Returns: nil if there is still more to do.
    /// - Throws: As ``apply(_:awaiting:)`` does.
    package mutating func proceed() throws(RaftError) -> Applied? {
        if let standbyWork { return try standbyWork.proceed(&self) }
        return try proceedWithEntry()
    }

    mutating func proceedWithEntry() throws(RaftError) -> Applied? {
        guard var begun = begun.take() else {
            preconditionFailure("no entry after \(index) is begun")
        }
        isHalfway = false
        begun.batch.goOn()
        guard try carryOut(&begun.batch, of: begun.entry) else {
            self.begun = begun
            isHalfway = true
            return nil
        }
        return try finish(
            begun.entry, begun.batch.outputs, through: begun.batch.lastKept,
            hasSessions: begun.batch.hasSessions,
            recorded: begun.batch.recorded)
    }

    /// The command that has begun and not finished, if any.
    var pausedCommand: CommandPosition? {
        guard let begun, let offset = begun.batch.pausedOffset else { return nil }
        return CommandPosition(index: begun.entry.index, offset: offset)
    }

    /// Adds a command of the entry in progress to ``ReplicatedMetadata/skipped``.
    mutating func noteSkip(of command: CommandPosition) { holder.skipped.append(command) }

    /// Removes a command from ``ReplicatedMetadata/skipped``.
    package mutating func forgetSkip(of command: CommandPosition) {
        holder.skipped.removeAll { $0 == command }
    }

    /// Does some of what no command waits for.
    /// - Returns: Whether there is more.
    package mutating func clearLeftovers() -> Bool {
        guard machine.hasLeftovers else { return false }
        if !isHalfway { _ = machine.proceed(steps) }
        return machine.hasLeftovers
    }

    /// - Returns: Whether the whole entry is applied.
    @inline(__always)
    private mutating func carryOut(
        _ batch: inout ApplyBatch<Machine>, of entry: LogEntry
    ) throws(RaftError) -> Bool {
        // Lent, not copied: a second reference would have them copied at the first change.
        swap(&batch.streams, &holder.table.streams)
        machine.applyBatch(&batch)
        if batch.skipped != nil { skipCommands(of: &batch) }
        if batch.begun == nil { cursor?.move(to: .max) }
        swap(&batch.streams, &holder.table.streams)
        if let failure = batch.failure {
            throw durable?.failure ?? Self.undecodable(entry, "\(failure)")
        }
        values?.files.failedValue?.requiredBy = entry.index
        // The commands behind one that waits for the disk are likely to wait too. During a repair, their values would be
        // loaded and evicted over and over.
        if let files = values?.files, files.isSuspended, files.damaged.isEmpty,
            batch.precautions == nil
        {
            tiering?.preload(machine, batch.rest, entry.time)
        }
        if batch.isFinished, machine.wantsCachedOutputs {
            machine.take(CachedOutputs(holder.table))
        }
        return batch.isFinished
    }

    /// Fails each skipped command at which the batch pauses, and goes on after it.
    @inline(never)
    private mutating func skipCommands(of batch: inout ApplyBatch<Machine>) {
        while let head = batch.skipped.take() {
            var reader: ByteReader = batch.payload(of: head)
            do throws(DecodingFailure) {
                if let output = machine.skip(try Machine.readCommand(from: &reader), batch.context)
                {
                    if head.isAwaited { batch.finish(head, with: output) }
                } else {
                    batch.reject(skipped: head)
                }
            } catch {
                return batch.stop(at: head, error)
            }
            batch.goOn()
            machine.applyBatch(&batch)
        }
    }

    mutating func finish(
        _ entry: LogEntry, _ outputs: [AppliedCommand<Machine.Output>],
        through lastSequence: UInt64?, hasSessions: Bool,
        recorded: RecordedEntry? = nil
    ) throws(RaftError) -> Applied {
        if let failure = stateFailure {
            values?.files.failedValue?.requiredBy = entry.index
            throw failure
        }
        index = entry.index
        now = entry.time
        if capturing != nil { checkCapture() }
        if let state = awaited.take() { rest(on: state) }
        return Applied(
            outputs: outputs, lastSequence: lastSequence, hasSessions: hasSessions,
            deadline: holder.standby.isStandby ? nil : machine.nextDeadline,
            version: versions.machine, wantsSnapshot: disk?.wantsSnapshot(machine) ?? false,
            recorded: recorded)
    }

    /// What is in force after an entry.
    func risenVersions(_ entry: LogEntry) throws(RaftError) -> Versions {
        guard entry.kind == .versions else { return versions }
        let risen: Versions
        do throws(DecodingFailure) {
            risen = try entry.versions()
        } catch {
            throw Self.undecodable(entry, "\(error)")
        }
        guard abilities.include(risen) else {
            throw Self.unsupported("entry \(entry.index) activates \(risen)", abilities)
        }
        return risen
    }

    static func unsupported(_ why: String, _ abilities: Abilities) -> RaftError {
        RaftError(
            .unsupportedMachineVersion,
            "\(why), but this program supports \(abilities.words); start this member with the release that "
                + "the other members run")
    }

    static func undecodable(_ entry: LogEntry, _ why: String) -> RaftError {
        RaftError(
            .undecodableEntry,
            "committed entry \(entry.index) of term \(entry.term) cannot be applied: \(why); "
                + "run the version of this program that wrote it, or a newer one")
    }
}
