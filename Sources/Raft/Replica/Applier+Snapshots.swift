// SPDX-License-Identifier: Apache-2.0

/// A part of a state that is captured, on its way into a snapshot.
package struct CapturedPart: Sendable {
    /// Whether the state was frozen for it.
    let isFirst: Bool
    /// Makes the bytes; not called on the loop, as it may take long.
    let bytes: @Sendable () throws(EncodingFailure) -> [UInt8]
    package let progress: CaptureProgress
    /// How many bytes come before the machine's, if it will read these on disk.
    var preamble: Int?
    /// If the snapshot is a manifest, the ``ManifestMark`` values of the bytes.
    var marks: [UInt8]?
}

/// A capture under way.
struct Capturing {
    /// What is written and not taken yet.
    var written = ByteWriter()
    /// Makes the rest, if the machine is frozen in one go.
    var rest: (@Sendable () throws(EncodingFailure) -> [UInt8])?
    var isFirst = true
    /// The next part will be about as long.
    var lastPartBytes = 0
    /// How many bytes come before the machine's.
    var preamble = 0
    /// Whether the machine could not keep what it would take.
    var isOverrun = false
    /// True once the machine has written all of a manifest, whose values may not be durable yet.
    var awaitsValues = false
}

extension Applier where Machine: ~Copyable {
    /// Does what is to be done for a snapshot.
    /// - Parameter isEnough: Asked after every slice, with the bytes that there are.
    /// - Returns: What is ready to be written.
    package mutating func capture(
        _ need: SnapshotNeed, until isEnough: (_ byteCount: Int) -> Bool
    ) -> CapturedPart? {
        switch need {
        case .nothing:
            if capturing != nil { endCapture() }
            return nil
        case .room: guard capturing?.isOverrun == true else { return nil }
        case .begin:
            // What one that has failed leaves over is cleared in parts, too.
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
        var progress = CaptureProgress.done
        if capturing.isOverrun {
            progress = .overrun
        } else if capturing.rest == nil, !capturing.awaitsValues {
            capturing.written.bytes.reserveCapacity(capturing.lastPartBytes * 3 / 2)
            repeat {
                progress = machine.writeCapture(steps, to: &capturing.written)
            } while progress == .more && !isEnough(capturing.written.bytes.count)
                && values?.files.isBackedUp != true
            // What it could not read is not what it has written.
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

    /// Gives a capture up that takes too much, however slow the disk is that it is written to.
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
        metadata.write(to: &capturing.written)
        capturing.preamble = capturing.written.bytes.count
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

/// A state machine and its sessions as a snapshot has them, built by the lane that reads it.
///
/// Handed over as a whole, once: nobody else has it.
package final class Restored<Machine: StateMachine & ~Copyable>: RestoredState, @unchecked Sendable
{
    private var applier: Applier<Machine>?
    package let deadline: ClusterTime?
    package let skipped: [CommandPosition]

    init(_ applier: consuming Applier<Machine>) {
        deadline = applier.standby.isStandby ? nil : applier.machine.nextDeadline
        skipped = applier.skipped
        self.applier = consume applier
    }

    /// Gives the machine away.
    package func take() -> Applier<Machine> {
        guard let applier = applier.take() else {
            preconditionFailure("a restored state is taken twice")
        }
        return applier
    }
}

extension Applier where Machine: ~Copyable {
    /// What builds a machine from a snapshot.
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

    /// The machine and its sessions as a snapshot that was taken now would have them.
    /// - Throws: If the machine can't read what it writes.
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

    /// An applier at the same entry, with the sessions and the machine that the body of a snapshot holds.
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

    /// Creates the machine as a snapshot has it.
    /// - Throws: `undecodableEntry` if this program cannot read it, `unsupportedMachineVersion` if it cannot run the
    ///   version that is in force there, `logDamaged` or `inputOutput` if the file has become unreadable.
    static func restore(
        _ saved: SavedState, _ environment: Machine.Environment, sessions: SessionLimits,
        abilities: Abilities, steps: Int, values directory: ValueDirectory?,
        durableDirectory: String? = nil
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
                location: durableDirectory.map {
                    DurableLocation(
                        dataDirectory: $0, cluster: saved.cluster, snapshot: origin.last.index)
                })
        } catch {
            throw saved.failure ?? values?.files.failure
                ?? RaftError(
                    .undecodableEntry,
                    "the snapshot at index \(origin.last.index) cannot be read: \(error); run "
                        + "the version of this program that wrote it, or a newer one")
        }
        // Not every read can throw, so the machine may have been built from bytes that could not be read.
        values?.endRestoring()
        if let failure = saved.failure ?? values?.files.failure ?? applier.durable?.failure {
            throw failure
        }
        applier.values = values
        applier.begin(restored: origin)
        return applier
    }

    /// Builds the sessions and the machine, without holding the snapshot in memory beside them.
    private static func load(
        _ state: StoredState, _ environment: Machine.Environment, sessions limits: SessionLimits,
        abilities: Abilities, steps: Int, values: ValueService?, location: DurableLocation?
    ) throws(DecodingFailure) -> Applier {
        func decode(_ reader: consuming ByteReader) throws(DecodingFailure) -> Applier {
            let table = try ReplicatedMetadata(from: &reader, limits)
            if let values, let tiering = Machine._tiering {
                let machine = try tiering.restore(
                    &reader, !values.needsManifest, values.files, environment)
                try reader.finish()
                return Applier(machine, table, abilities: abilities, steps: steps)
            }
            if let location, let durable = Machine._durable {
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
        // The machine has kept its reader to decode later, when a disk error could not be reported.
        _ = consume applier
        return try decode(ByteReader(try stream.read(0..<stream.count)))
    }

    /// Has a machine that stays on disk read its last capture there, as soon as it stands between two entries.
    package mutating func rest(on state: StoredState) {
        guard let disk else { return }
        guard !isHalfway else { return awaited = state }
        stored = state
        disk.rest(&machine, state)
    }

    /// Why some of the state could not be read where it lies.
    package var stateFailure: RaftError? {
        stored?.failure ?? values?.files.failure ?? durable?.failure
    }
}
