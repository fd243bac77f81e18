// SPDX-License-Identifier: Apache-2.0

/// Applies committed entries to a state machine, and holds the sessions, the active versions and the applied index.
///
/// This is the part of a member that is generic over the state machine. The thread that applies entries owns it.
/// ``Replica`` hands out the entries and is told the results.
package struct Applier<Machine: StateMachine & ~Copyable>: ~Copyable {
    /// The table of client sessions, which records the commands that have been executed.
    package var sessions: SessionTable { holder.table }
    /// The commands that were failed instead of executed, for example because they crash members. Each stays listed
    /// until the later log entry that records the decision to skip it is applied.
    package var skipped: [CommandPosition] { holder.skipped }
    let holder: ApplierState
    /// The versions of the state machine's and the framework's behavior under which entries are applied now.
    package internal(set) var versions = Versions()
    /// The state machine and framework versions that this program can run.
    package let abilities: Abilities
    /// The last entry applied.
    package internal(set) var index: LogIndex = .zero
    /// The cluster time of the last entry applied.
    package internal(set) var now: ClusterTime = .zero
    /// A shared empty array. Generic code would need a type metadata lookup to create one for each entry.
    private let noOutputs: [AppliedCommand<Machine.Output>] = []
    /// The units of work, of about a microsecond each, after which applying an entry pauses. See ``ApplyContext/steps``.
    let steps: Int
    /// The entry that is partly applied, if any.
    var begun: Begun?
    /// On a standby, the progress within a partly applied entry that carries data from the source cluster; otherwise
    /// nil.
    var standbyWork: StandbyApplier<Machine>?
    /// True while the entry after ``index`` is partly applied, so that the state corresponds to no log index.
    ///
    /// It is a stored property, because unspecialized generic code would copy ``begun`` just to compare it with nil.
    package internal(set) var isHalfway: Bool = false
    /// The snapshot capture in progress, if any.
    var capturing: Capturing?
    /// The hooks of a state machine that keeps its state on disk; nil for other state machines.
    let disk = Machine._disk
    /// The snapshot from which a disk-backed state machine reads; nil if there is none.
    var stored: StoredState?
    /// A newer snapshot for a disk-backed state machine to read from, once the partly applied entry is finished.
    var awaited: StoredState?

    /// The hooks of a state machine that supports value files; nil for other state machines.
    let tiering = Machine._tiering
    /// Loads and writes the values that the state machine keeps on disk; nil unless the machine has value files.
    var values: ValueService?
    /// Controls a state machine that persists its own state; nil unless the machine is ``Durable``.
    let durable: (any DurableControl)?
    /// Answers other members' requests for copies of their damaged values; nil while no request waits.
    var donor: ValueDonor?

    /// Whether entries that begin to be applied from now on report their executed commands in ``Applied/recorded``.
    var recordsCommands = false
    /// Notes which command is running, so that a crash can be attributed to it; nil if the member records no crashes.
    var cursor: CommandCursor?

    /// The state machine. It is declared last, so that the other properties have fixed offsets in generic code.
    package var machine: Machine

    struct Begun {
        let entry: LogEntry
        var batch: ApplyBatch<Machine>
    }

    /// The result of applying one entry.
    package struct Applied: Sendable {
        /// The outcomes of the entry's commands from the stream that the caller passed as `awaiting`, in log order.
        /// Normally those are the commands that this member has proposed since it started.
        package let outputs: [AppliedCommand<Machine.Output>]
        /// The sequence number of the entry's last command from the stream that the caller passed as `awaiting`, if
        /// any.
        package let lastSequence: UInt64?
        /// Whether any of the entry's commands involved client sessions.
        package let hasSessions: Bool
        /// The state machine's next timer, if any.
        package let deadline: ClusterTime?
        /// The machine version that is active after the entry.
        package let version: MachineVersion
        /// Whether the state machine holds much data in memory that it could read from a snapshot instead.
        package let wantsSnapshot: Bool
        /// The entry's executed commands, whichever member proposed them; nil unless commands are being recorded.
        let recorded: RecordedEntry?
    }

    /// Creates an applier with the initial state, before the first entry.
    /// - Parameters:
    ///   - abilities: The versions that this program can run.
    ///   - steps: The number of steps after which applying an entry pauses. See ``ApplyContext/steps``.
    ///   - directory: The member's value files. They are used if the machine supports them and the directory has
    ///     options.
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

    /// A check of whether encoded bytes are a command that this state machine can apply.
    package static var commandCheck: CommandCheck {
        { Machine.canApply($0, keepsOutput: $1) }
    }

    /// Activates the versions with which the group was bootstrapped. Call it before the first entry.
    /// - Throws: `unsupportedMachineVersion` if this program cannot run those versions.
    package mutating func begin(at origin: Origin) throws(RaftError) {
        precondition(index == .zero, "entries up to \(index) are applied")
        precondition(origin.last == .zero, "there is no state that stands for \(origin.last)")
        versions = origin.versions
        guard abilities.include(versions) else {
            throw Self.unsupported("the cluster was created with \(versions)", abilities)
        }
        machine.adopt(versions.machine)
        durable?.commit()
    }

    /// Sets the versions, index and time from the metadata of the snapshot that the state machine was restored from.
    mutating func begin(restored origin: Origin) {
        versions = origin.versions
        index = origin.last.index
        now = origin.time
        durable?.resume(in: holder.standby.stateVersion(own: versions))
        guard holder.standby.isStandby else { return }
        Machine._standby?.restore(&machine, exchange(&holder.standby.localState, with: []))
    }

    /// Applies the next entry, or its first slice.
    /// - Parameters:
    ///   - entry: The committed entry after ``index``.
    ///   - stream: The stream whose commands' outputs are returned; nil for all streams.
    ///   - precautions: The commands of the entry to skip after a crash, from ``Replica/precautions(for:)``.
    /// - Returns: nil if the entry is only partly applied. Continue it with ``proceed()``.
    /// - Throws: `undecodableEntry` if this version of the state machine cannot decode the entry, or
    ///   `unsupportedMachineVersion` if the entry raises the machine version to one that this program cannot run. The
    ///   member must then stop, because its state would diverge if it skipped an entry that others apply.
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

    /// Begins to apply an entry, or continues the partly applied one.
    ///
    /// One method does both to save a call, because unspecialized generic code looks up this type's metadata for each.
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
                entry, batch.outputs, through: batch.lastSequence, hasSessions: batch.hasSessions,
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

    /// Applies the next slice of the partly applied entry.
    /// - Returns: nil if the entry is still not finished.
    /// - Throws: The same errors as ``apply(_:awaiting:)``.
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
            begun.entry, begun.batch.outputs, through: begun.batch.lastSequence,
            hasSessions: begun.batch.hasSessions,
            recorded: begun.batch.recorded)
    }

    /// The command that has begun and not finished, if any.
    var pausedCommand: CommandPosition? {
        guard let begun, let offset = begun.batch.pausedOffset else { return nil }
        return CommandPosition(index: begun.entry.index, offset: offset)
    }

    /// Records in ``ReplicatedMetadata/skipped`` that a command of the entry being applied was failed instead of
    /// executed.
    mutating func noteSkip(of command: CommandPosition) { holder.skipped.append(command) }

    /// Removes a command from ``skipped``. Call it when applying the later log entry that records the group's decision
    /// to skip that command.
    package mutating func forgetSkip(of command: CommandPosition) {
        holder.skipped.removeAll { $0 == command }
    }

    /// Does one slice of the state machine's deferred work, such as freeing memory.
    /// - Returns: Whether deferred work remains.
    package mutating func clearLeftovers() -> Bool {
        guard machine.hasLeftovers else { return false }
        if !isHalfway { _ = machine.proceed(steps) }
        return machine.hasLeftovers
    }

    /// Applies an entry's commands to the state machine, until they are finished or applying pauses.
    /// - Returns: Whether the whole entry is applied.
    @inline(__always)
    private mutating func carryOut(
        _ batch: inout ApplyBatch<Machine>, of entry: LogEntry
    ) throws(RaftError) -> Bool {
        // Swap the session table's record of each member's command stream into the batch, instead of assigning it. With
        // a second reference, the first write would copy it.
        swap(&batch.streams, &holder.table.streams)
        machine.applyBatch(&batch)
        if batch.skipped != nil { skipCommands(of: &batch) }
        if batch.begun == nil { cursor?.move(to: .max) }
        swap(&batch.streams, &holder.table.streams)
        if let failure = batch.failure {
            throw durable?.failure ?? Self.undecodable(entry, "\(failure)")
        }
        values?.files.failedValue?.requiredBy = entry.index
        // If a command waits for a value on disk, the commands after it probably will too, so preload their values. Do
        // not preload while a damaged value is being repaired, because they would be loaded and evicted repeatedly.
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

    /// Fails, without executing them, the commands that the group has decided to skip because they crash members.
    /// The batch pauses at each of them, and this method resumes it with the next command.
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
        if !holder.largeCommands.isEmpty { holder.largeCommands = [] }
        if capturing != nil { checkCapture() }
        if let state = awaited.take() { rest(on: state) }
        return Applied(
            outputs: outputs, lastSequence: lastSequence, hasSessions: hasSessions,
            deadline: holder.standby.isStandby ? nil : holder.deadline(after: machine.nextDeadline),
            version: versions.machine, wantsSnapshot: disk?.wantsSnapshot(machine) ?? false,
            recorded: recorded)
    }

    /// Returns the versions of the library and of the state machine that are active after an entry. Only a `versions` entry raises them.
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
            "\(why), but this program supports \(abilities.words); start this member with a release that "
                + "supports that version")
    }

    static func undecodable(_ entry: LogEntry, _ why: String) -> RaftError {
        RaftError(
            .undecodableEntry,
            "committed entry \(entry.index) of term \(entry.term) cannot be applied: \(why); "
                + "run the version of this program that wrote it, or a newer one")
    }
}
