// SPDX-License-Identifier: Apache-2.0

/// One part of the state, captured to be written to a snapshot.
package struct CapturedPart: Sendable {
    /// True for the first part of a snapshot, at which the state was frozen.
    let isFirst: Bool
    /// Produces the bytes. It can be slow, so it is not called on the event loop.
    let bytes: @Sendable () throws(EncodingFailure) -> [UInt8]
    package let progress: CaptureProgress
    /// The number of metadata bytes that precede the state machine's bytes in the snapshot; nil unless the state
    /// machine reads its state from the snapshot file.
    var preamble: Int?
    /// The encoded ``ManifestMark``s, which tell where this part's bytes hold a value's address or a note for this
    /// member, instead of literal content; nil unless the snapshot refers to value files.
    var marks: [UInt8]?
}

/// The state of a snapshot capture that is in progress.
struct Capturing {
    /// The snapshot bytes that have been encoded but not yet handed out for writing.
    var written = ByteWriter()
    /// Encodes the state machine's frozen state all at once; nil if the machine writes its snapshot incrementally.
    var rest: (@Sendable () throws(EncodingFailure) -> [UInt8])?
    var isFirst = true
    /// The size of the previous snapshot part, which is used to reserve capacity for the next part.
    var lastPartBytes = 0
    /// The number of metadata bytes that precede the state machine's bytes in the snapshot.
    var preamble = 0
    /// The snapshot metadata that is not handed out yet, if it includes large commands of which only some parts have
    /// been applied. That metadata can be long, so it is handed out in slices, before `written`.
    var metadata: (start: ByteWriter, commands: UnfinishedCommands.Encoder)?
    /// True if the capture must be abandoned, because too much has changed since it began or the disk is full.
    var isOverrun = false
    /// True once the state machine has encoded a whole manifest (a snapshot that refers to value files). The capture
    /// then only waits for the values in those files to become durable.
    var awaitsValues = false

    /// Encodes and returns the next part of the snapshot's metadata; nil if only the state machine's bytes remain.
    mutating func takeMetadata() -> [UInt8]? {
        guard var (writer, commands) = metadata.take() else { return nil }
        commands.write(upTo: 1 << 20, to: &writer)
        if !commands.isFinished { metadata = (ByteWriter(), commands) }
        return writer.bytes
    }
}

extension Applier where Machine: ~Copyable {
    /// Begins, continues or ends the capture of a snapshot, as `need` requests.
    /// - Parameter isEnough: Called after each slice with the number of bytes written so far. Return true to end the
    ///   part.
    /// - Returns: The next part to write; nil if there is none.
    package mutating func capture(
        _ need: SnapshotNeed, until isEnough: (_ byteCount: Int) -> Bool
    ) -> CapturedPart? {
        switch need {
        case .nothing:
            if capturing != nil { endCapture() }
            return nil
        case .room: guard capturing?.isOverrun == true else { return nil }
        case .begin:
            // If an earlier snapshot has failed, end its capture first. The state machine cleans up after a capture in
            // later slices, so it may not be able to begin the new one yet.
            if capturing != nil { endCapture() }
            guard !isHalfway, machine.canBeginCapture else { return nil }
            guard values?.canBeginSnapshot ?? true else { return nil }
            beginCapture()
        case .part:
            guard let values, values.files.manifest != nil, values.holdsManifest,
                capturing?.isOverrun == false
            else { break }
            guard values.files.isDiskFull else { return nil }
            capturing?.isOverrun = true
        }
        guard var capturing = capturing.take() else { return nil }
        if !capturing.isOverrun, let bytes = capturing.takeMetadata() {
            defer { self.capturing = capturing }
            return CapturedPart(
                isFirst: exchange(&capturing.isFirst, with: false), bytes: { bytes },
                progress: .more, preamble: disk == nil ? nil : capturing.preamble,
                marks: values?.files.manifest == nil ? nil : [])
        }
        var progress = CaptureProgress.done
        if capturing.isOverrun {
            progress = .overrun
        } else if capturing.rest == nil, !capturing.awaitsValues {
            capturing.written.bytes.reserveCapacity(capturing.lastPartBytes * 3 / 2)
            repeat {
                progress = machine.writeCapture(steps, to: &capturing.written)
            } while progress == .more && !isEnough(capturing.written.bytes.count)
                && values?.files.isBackedUp != true
            // If the state machine could not read part of its state, it has written wrong bytes. Abandon the snapshot.
            if stateFailure != nil { progress = .overrun }
            if progress == .done, let values, values.files.manifest != nil {
                machine.endCapture()
                values.endManifest()
                (progress, capturing.awaitsValues) = (.more, true)
            }
        }
        var bytes: [UInt8] = []
        swap(&bytes, &capturing.written.bytes)
        let failure: EncodingFailure? = capturing.written.failure.take()
        let part = CapturedPart(
            isFirst: capturing.isFirst,
            bytes: { [bytes, rest = capturing.rest, failure] () throws(EncodingFailure) in
                if let failure { throw failure }
                guard let rest else { return bytes }
                return try bytes + rest()
            }, progress: progress, preamble: disk == nil ? nil : capturing.preamble,
            marks: values?.files.manifest?.takeMarks())
        capturing.isFirst = false
        capturing.lastPartBytes = bytes.count
        self.capturing = capturing
        if progress != .more { endCapture() }
        return part
    }

    /// Abandons the snapshot in progress if the state machine reports that too much has changed since it began.
    ///
    /// This is checked after every entry, so that a slow disk cannot make the capture retain unbounded memory.
    @inline(never)
    mutating func checkCapture() {
        guard var capturing = capturing.take() else { return }
        if capturing.rest == nil, !capturing.isOverrun, !capturing.awaitsValues,
            machine.writeCapture(0, to: &capturing.written) == .overrun
        {
            machine.endCapture()
            capturing.isOverrun = true
        }
        self.capturing = capturing
    }

    private mutating func beginCapture() {
        var capturing = Capturing()
        metadata.writeStart(to: &capturing.written)
        capturing.preamble = capturing.written.bytes.count
        let unfinished: UnfinishedCommands = holder.table.unfinished
        if !unfinished.isEmpty {
            capturing.preamble += unfinished.encodedBytes
            capturing.metadata = (
                exchange(&capturing.written, with: ByteWriter()),
                UnfinishedCommands.Encoder(unfinished)
            )
        }
        let isIncremental: Bool = machine.beginCapture()
        values?.beginSnapshot(isIncremental: isIncremental)
        if !isIncremental {
            let frozen = machine.capture()
            capturing.rest = { () throws(EncodingFailure) in
                var writer = ByteWriter()
                writer.verifiesState = true
                Machine.write(frozen, to: &writer)
                if let failure = writer.failure { throw failure }
                return writer.bytes
            }
        }
        self.capturing = capturing
    }

    private mutating func endCapture() {
        if capturing?.rest == nil, capturing?.awaitsValues != true { machine.endCapture() }
        values?.files.manifest = nil
        capturing = nil
    }
}

/// A state machine and its sessions, restored from a snapshot by the thread that reads the file.
///
/// It is safe to send between threads because it has one owner at a time, and its applier is taken only once.
package final class Restored<Machine: StateMachine & ~Copyable>: RestoredState, @unchecked Sendable
{
    private var applier: Applier<Machine>?
    package let deadline: ClusterTime?
    package let skipped: [CommandPosition]

    init(_ applier: consuming Applier<Machine>) {
        deadline =
            applier.standby.isStandby
            ? nil : applier.holder.deadline(after: applier.machine.nextDeadline)
        skipped = applier.skipped
        self.applier = consume applier
    }

    /// Transfers ownership of the applier to the caller. Call it only once.
    package func take() -> Applier<Machine> {
        guard let applier = applier.take() else {
            preconditionFailure("a restored state is taken twice")
        }
        return applier
    }
}

extension Applier where Machine: ~Copyable {
    /// Returns the closures with which recovery builds a state machine of this type from a snapshot.
    package static func restoration(
        _ environment: Machine.Environment, sessions: SessionLimits = SessionLimits(),
        abilities: Abilities = Abilities(machine: Machine.machineVersions), steps: Int = 256,
        values: ValueDirectory? = nil
    ) -> Restoration {
        let migrate: CommandMigration = { bytes throws(DecodingFailure) in
            try Machine._migrateCommand(bytes)
        }
        if let values { enableRepairs(in: values) }
        return Restoration(migrateCommand: migrate, values: values) { saved throws(RaftError) in
            Restored(
                try restore(
                    saved, environment, sessions: sessions, abilities: abilities,
                    steps: steps, values: values))
        }
    }

    /// Returns a copy of this applier, made by writing a snapshot in memory and restoring it.
    /// - Throws: If the state machine cannot encode its state, or cannot read what it wrote.
    package mutating func restored(
        _ environment: Machine.Environment, sessions limits: SessionLimits
    ) throws(DecodingFailure) -> Applier {
        var writer = ByteWriter()
        metadata.write(to: &writer)
        Machine.write(machine.capture(), to: &writer)
        if let failure = writer.failure {
            throw DecodingFailure(
                "a state that can be encoded (\(failure))", at: writer.bytes.count)
        }
        return try restored(from: writer.bytes, environment, sessions: limits)
    }

    /// Returns an applier at the same index, with the sessions and the state machine decoded from a snapshot body.
    package func restored(
        from body: [UInt8], _ environment: Machine.Environment, sessions limits: SessionLimits
    ) throws(DecodingFailure) -> Applier {
        var reader = ByteReader(body)
        let table = try ReplicatedMetadata(from: &reader, limits)
        let machine = try Machine(restoring: &reader, environment)
        try reader.finish()
        var copy = Applier(machine, table, abilities: abilities, steps: steps)
        copy.begin(
            restored: Origin(
                last: LogEnd(term: .zero, index: index), time: now, members: [], versions: versions)
        )
        return copy
    }

    /// Restores an applier from a snapshot.
    /// - Throws: `undecodableEntry` if this program cannot decode the snapshot, `unsupportedMachineVersion` if it
    ///   cannot run the version that is active in the snapshot, and `logDamaged` or `inputOutput` if the file has
    ///   become unreadable.
    static func restore(
        _ saved: SavedState, _ environment: Machine.Environment, sessions: SessionLimits,
        abilities: Abilities, steps: Int, values directory: ValueDirectory?,
        location: DurableLocation? = nil
    ) throws(RaftError) -> Applier {
        let origin = saved.origin
        guard abilities.include(origin.versions) else {
            throw Self.unsupported(
                "the snapshot at index \(origin.last.index) needs \(origin.versions)", abilities)
        }
        var values: ValueService?
        if Machine._tiering != nil, let directory, let options = directory.options {
            enableRepairs(in: directory)
            values = ValueService(directory, options, restoring: saved.local?.files)
            values?.files.restoredVersion = origin.versions.machine
        }
        var applier: Applier
        do throws(DecodingFailure) {
            applier = try load(
                (values == nil ? nil : saved.local?.body) ?? saved.body, environment,
                sessions: sessions, abilities: abilities, steps: steps, values: values,
                location: location, versions: origin.versions)
        } catch {
            throw saved.failure ?? values?.files.failure
                ?? RaftError(
                    .undecodableEntry,
                    "the snapshot at index \(origin.last.index) cannot be read: \(error); run "
                        + "the version of this program that wrote it, or a newer one")
        }
        // Check for a disk error: not every read can throw, so the machine may have been built from unreadable bytes.
        values?.endRestoring()
        if let failure = saved.failure ?? values?.files.failure { throw failure }
        if let failure = applier.durable?.failure {
            // Damaged files do not fail the recovery. The member repairs them once it knows the other members.
            guard case .damage = applier.durable?.fault else { throw failure }
        }
        applier.values = values
        applier.begin(restored: origin)
        return applier
    }

    /// Decodes the sessions and the state machine from a stream, so that the whole snapshot need not be in memory.
    private static func load(
        _ state: StoredState, _ environment: Machine.Environment, sessions limits: SessionLimits,
        abilities: Abilities, steps: Int, values: ValueService?, location: DurableLocation?,
        versions: Versions
    ) throws(DecodingFailure) -> Applier {
        func decode(_ reader: consuming ByteReader) throws(DecodingFailure) -> Applier {
            let table = try ReplicatedMetadata(from: &reader, limits)
            if let values, let tiering = Machine._tiering {
                let machine = try tiering.restore(
                    &reader, !values.needsManifest, values.files, environment)
                try reader.finish()
                return Applier(machine, table, abilities: abilities, steps: steps)
            }
            if var location, let durable = Machine._durable {
                location.version = table.standby.stateVersion(own: versions)
                return Applier(
                    try durable.restore(&reader, location, environment), table,
                    abilities: abilities, steps: steps)
            }
            guard let disk = Machine._disk else {
                let machine = try Machine(restoring: &reader, environment)
                try reader.finish()
                return Applier(machine, table, abilities: abilities, steps: steps)
            }
            let rest = state.dropFirst(reader.position)
            var applier = Applier(
                try disk.restore(rest, environment), table, abilities: abilities, steps: steps)
            applier.stored = rest
            return applier
        }
        var stream = state.stream()
        let applier = try decode(ByteReader(streaming: stream))
        if isKnownUniquelyReferenced(&stream) { return applier }
        // The state machine has kept a reference to the file's reader in order to decode lazily, when a disk error
        // could no longer be reported. So decode again, from a copy of the whole snapshot in memory.
        _ = consume applier
        return try decode(ByteReader(try stream.read(0..<stream.count)))
    }

    /// Tells a disk-backed state machine that its latest snapshot is on disk, so that it can read that state from the
    /// snapshot file from now on.
    ///
    /// If an entry is partly applied, this is postponed until the entry is finished.
    package mutating func rest(on state: StoredState) {
        guard let disk else { return }
        guard !isHalfway else { return awaited = state }
        stored = state
        disk.rest(&machine, state)
    }

    /// The error, if part of the state could not be read from disk.
    package var stateFailure: RaftError? {
        stored?.failure ?? values?.files.failure ?? durable?.failure
    }
}
