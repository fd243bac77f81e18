// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// Creates backups for a durable state machine from data that it has not replicated.
extension Backup {
    /// Writes a backup of an existing database, from which you can start a new cluster.
    ///
    /// The state machine opens only the copy that you make in `fill`, so the original stays unchanged. This method
    /// blocks. See <doc:ImportingData>.
    /// - Parameters:
    ///   - path: The path of the new backup file.
    ///   - machine: The state machine that the new cluster runs.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - version: The machine version that the data has. The default is the lowest supported one.
    ///   - fill: Creates the state machine's files in an empty directory under `$TMPDIR`, and closes them.
    /// - Throws: The error of `fill`, or a ``RaftError``: `.invalidConfiguration` if the backup file exists, `fill`
    ///   has created no file or the files record another version, `.unsupportedMachineVersion`, `.noSpace` or `.inputOutput`.
    /// - Returns: A description of the backup. Its cluster, index and members are placeholders.
    @discardableResult
    public static func create<Machine: DurableStateMachine>(
        file path: String, for machine: Machine.Type, environment: Machine.Environment,
        version: MachineVersion = Machine.machineVersions.lowerBound,
        fill: (_ directory: String) throws -> Void
    ) throws -> Backup {
        // A cluster recognizes that it was bootstrapped from a backup by an index above zero.
        let origin: Origin = Origin(
            last: LogEnd(term: Term(1), index: LogIndex(1)),
            time: ClusterTime(milliseconds: SystemClock.wallMilliseconds()),
            members: [Peer(id: .highest, address: "import")], versions: Versions(machine: version))
        let cluster: ClusterID = ClusterID(high: SystemRandom.uint64(), low: SystemRandom.uint64())
        return try write(
            machine, environment, ReplicatedMetadata(sessions: SessionTable()), at: origin,
            of: Identity(cluster: cluster, group: .first, member: .highest),
            to: try newFile(path), fill: fill)
    }

    /// Writes a backup of an existing database for a state machine without an environment.
    /// - Parameters:
    ///   - path: The path of the new backup file.
    ///   - machine: The state machine that the new cluster runs.
    ///   - version: The machine version that the data has. The default is the lowest supported one.
    ///   - fill: Creates the state machine's files in an empty directory under `$TMPDIR`, and closes them.
    /// - Throws: As ``create(file:for:environment:version:fill:)``.
    /// - Returns: A description of the backup.
    @discardableResult
    public static func create<Machine: DurableStateMachine>(
        file path: String, for machine: Machine.Type,
        version: MachineVersion = Machine.machineVersions.lowerBound,
        fill: (_ directory: String) throws -> Void
    ) throws -> Backup where Machine.Environment == Void {
        try create(file: path, for: machine, environment: (), version: version, fill: fill)
    }

    /// Converts the backup of a state machine in memory into one for a durable state machine.
    ///
    /// The new backup keeps the sessions, idempotency tokens, cached replies, cluster time and machine version. The old
    /// one stays unchanged. This method blocks. See <doc:ImportingData>.
    /// - Parameters:
    ///   - path: The path of the existing backup file.
    ///   - old: The state machine that has written that backup.
    ///   - oldEnvironment: The value passed to the old state machine's initializer.
    ///   - newPath: The path of the new backup file.
    ///   - machine: The state machine that the new cluster runs.
    ///   - environment: The value passed to its initializer.
    ///   - fill: Creates its files from the old state in an empty directory under `$TMPDIR`, and closes them.
    /// - Throws: As ``create(file:for:environment:version:fill:)`` and ``init(file:)``. Also `.undecodableEntry` if `old`
    ///   cannot read the backup, and `.invalidConfiguration` for the backup of a standby.
    /// - Returns: A description of the new backup.
    @discardableResult
    public static func convert<Old: StateMachine & ~Copyable, Machine: DurableStateMachine>(
        file path: String, of old: Old.Type, environment oldEnvironment: Old.Environment,
        to newPath: String, for machine: Machine.Type, environment: Machine.Environment,
        fill: (_ state: borrowing Old, _ directory: String) throws -> Void
    ) throws -> Backup where Old.Output == Machine.Output {
        let (source, destination): (FilePath, FilePath) = (try FilePath(path), try newFile(newPath))
        let files: POSIXFileSystem = POSIXFileSystem(directory: source.directory)
        let backup: Backup = try Backup(source.name, in: files)
        let identity: Identity = Identity(
            cluster: backup.cluster, group: backup.group, member: .highest)
        let applier: Applier<Old> = try Applier<Old>.restore(
            SnapshotStore.open(source.name, in: files, identity: identity), oldEnvironment,
            sessions: SessionLimits(), abilities: Abilities(machine: Old.machineVersions),
            steps: 256, values: nil)
        var metadata: ReplicatedMetadata = applier.metadata
        guard !metadata.standby.isStandby else {
            throw RaftError(
                .invalidConfiguration,
                "\(path) is the backup of a standby. Convert a backup of its source cluster instead"
            )
        }
        // The old state machine may have its own encoding of outputs, but a durable one always uses `Codable`.
        metadata.sessions = try metadata.sessions.convertingReplies { bytes in
            var (reader, writer): (ByteReader, ByteWriter) = (ByteReader(bytes), ByteWriter())
            guard let output = try? Old.readOutput(from: &reader) else { return nil }
            Durable<Machine>.write(output: output, to: &writer)
            return writer.failure == nil ? writer.bytes : nil
        }
        return try write(
            machine, environment, metadata, at: backup.origin, of: identity, to: destination
        ) { directory in
            try fill(applier.machine, directory)
            if let failure = applier.stateFailure { throw failure }
        }
    }

    /// Converts a backup between two state machines without an environment.
    /// - Parameters:
    ///   - path: The path of the existing backup file.
    ///   - old: The state machine that has written that backup.
    ///   - newPath: The path of the new backup file.
    ///   - machine: The state machine that the new cluster runs.
    ///   - fill: Creates its files from the old state in an empty directory under `$TMPDIR`, and closes them.
    /// - Throws: As ``convert(file:of:environment:to:for:environment:fill:)``.
    /// - Returns: A description of the new backup.
    @discardableResult
    public static func convert<Old: StateMachine & ~Copyable, Machine: DurableStateMachine>(
        file path: String, of old: Old.Type, to newPath: String, for machine: Machine.Type,
        fill: (_ state: borrowing Old, _ directory: String) throws -> Void
    ) throws -> Backup
    where Old.Output == Machine.Output, Old.Environment == Void, Machine.Environment == Void {
        try convert(
            file: path, of: old, environment: (), to: newPath, for: machine, environment: (),
            fill: fill)
    }

    /// Refuses a path at which writing a backup would replace a file, which could be the original data.
    private static func newFile(_ path: String) throws(RaftError) -> FilePath {
        if let taken = [path, temporaryPath(for: path)].first(where: Files.exists) {
            throw RaftError(
                .invalidConfiguration,
                "\(taken) already exists. Nothing was changed. Remove it, or choose another name for the backup"
            )
        }
        return try FilePath(path)
    }

    /// Opens the files that `fill` creates in a temporary directory, and writes their snapshot as a backup.
    private static func write<Machine: DurableStateMachine>(
        _: Machine.Type, _ environment: Machine.Environment, _ metadata: ReplicatedMetadata,
        at origin: Origin, of identity: Identity, to file: FilePath, fill: (String) throws -> Void
    ) throws -> Backup {
        let abilities: Abilities = Abilities(machine: Machine.machineVersions)
        guard abilities.include(origin.versions) else {
            throw RaftError(
                .unsupportedMachineVersion,
                "the data has \(origin.versions), but \(Machine.self) supports \(abilities.words)")
        }
        var filling: Result<Void, any Error> = .success(())
        let store: DurableStore<Machine> = DurableStore(
            at: nil, environment, snapshot: .imported(as: SystemRandom.uint64()),
            restore: { directory in
                filling = Result {
                    try fill(directory)
                    guard try Files.list(directory).isEmpty else { return }
                    throw RaftError(
                        .invalidConfiguration,
                        "there is nothing to import. Create the state machine's files in the given directory"
                    )
                }
                try filling.get()
            })
        try filling.get()
        if let cause = store.openingError {
            throw RaftError(
                .inputOutput, "\(Machine.self) cannot open the imported files: \(cause)")
        }
        // The files of a former member know their version. With another one, migrations would run twice or never.
        if Machine.hasMigrations,
            let version = DurableHeader(try store.machine?.metadata(for: 0))?.version,
            version >= .first, version != origin.versions.machine
        {
            throw RaftError(
                .invalidConfiguration,
                "the imported files have machine version \(version), not \(origin.versions.machine). Pass "
                    + "`version: \(version)`")
        }
        var applier: Applier<Durable<Machine>> = Applier(
            Durable(store: store), metadata, abilities: abilities, steps: 256)
        applier.begin(restored: origin)
        return try applier.writeBackup(
            at: origin, of: identity, as: file.name, in: POSIXFileSystem(directory: file.directory))
    }
}
