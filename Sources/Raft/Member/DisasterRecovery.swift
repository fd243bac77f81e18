// SPDX-License-Identifier: Apache-2.0

/// Turns one member's data directory into a backup for a new cluster, after a majority is lost for good.
///
/// ```swift
/// try DisasterRecovery<Counter>.recover(in: POSIXFileSystem(directory: "data"))
/// ```
/// To inspect a directory before you decide, create a value, read its properties, and then call
/// ``commit()``. The directory stays locked until then, or until the value is destroyed.
///
/// Recovery applies every readable entry of the log, committed or not, because any of them may have
/// been acknowledged. Commands that only other members had are lost. All methods block. See
/// <doc:BackupAndRecovery>.
public struct DisasterRecovery<Machine: StateMachine & ~Copyable>: ~Copyable {
    /// Entries that the member had, but that cannot be read.
    public enum Loss: Sendable, Equatable {
        /// The entries after ``DisasterRecovery/index``, through the given one, are lost.
        case through(LogIndex)
        /// The end of the log is damaged, so there may have been more entries.
        case unknown
    }

    /// The member that owns the directory.
    public var owner: StoredMember { StoredMember(identity) }
    /// The index of the last recovered entry.
    public var index: LogIndex { origin.last.index }
    /// The term of the last recovered entry. Of several survivors, recover the one with the highest term, and among
    /// those the one with the highest index.
    public var term: Term { origin.last.term }
    /// The cluster time of the last recovered entry.
    public var time: ClusterTime { origin.time }
    /// The members of the lost cluster at the last recovered entry.
    public var members: [Peer] { origin.members }
    /// The entries that damage has made unreadable, or `nil` if there are none.
    public let loss: Loss?
    /// Descriptions of the items that the state machine has removed because their values on disk are damaged. They were
    /// removed from the snapshot's state before the later log entries were applied. See
    /// ``TieredStateMachine/removeUnreadableValues()``.
    public let lostValues: [String]
    /// The commands that were not executed because the member kept crashing at them, although its group
    /// had not decided to skip them. To try them again, delete the file `crashes` in the directory first.
    public let skippedCommands: [CommandPosition]

    let identity: Identity
    let origin: Origin
    private let source: RecoverySource
    private var applier: Applier<Machine>
    private var isFinished = false

    /// Loads the newest intact snapshot and applies the log after it, without changing any file.
    /// - Parameters:
    ///   - fileSystem: The data directory of a stopped member.
    ///   - environment: The value passed to the state machine's initializer.
    /// - Throws: `.directoryUnusable` if the directory holds no member's data, `.directoryLocked`,
    ///   `.logDamaged` if no state can be read, or the error of a start if a newer release wrote
    ///   the files.
    public init(
        in fileSystem: any FileSystem, environment: Machine.Environment
    ) throws(RaftError) {
        try self.init(in: fileSystem, environment: environment, memoryBudget: nil)
    }

    /// Does the same as ``init(in:environment:)`` for a state that may not fit in memory.
    /// - Parameters:
    ///   - fileSystem: The data directory of a stopped member.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - memoryBudget: The memory for a ``TieredStateMachine``. Values that do not fit go to new
    ///     files in the directory, which the member's next start deletes.
    /// - Throws: As ``init(in:environment:)``, or `.noSpace`.
    public init(
        in fileSystem: any FileSystem, environment: Machine.Environment, memoryBudget: MemoryBudget?
    ) throws(RaftError) {
        let source: RecoverySource = try RecoverySource(fileSystem)
        let replay: Replay = try Self.read(source, environment, memoryBudget)
        (origin, loss, lostValues) = (replay.origin, replay.loss, replay.lostValues)
        skippedCommands = replay.skippedCommands
        identity = source.identity
        self.source = source
        applier = replay.applier
    }

    /// The state after the last readable entry.
    private struct Replay: ~Copyable {
        var applier: Applier<Machine>
        let origin: Origin
        let loss: Loss?
        let lostValues: [String]
        /// Whether a read of a value file has failed. That need not mean a loss: the state machine may have rebuilt the
        /// value from others.
        let hasDamagedValues: Bool
        let skippedCommands: [CommandPosition]
    }

    /// Replays the directory. If damage makes that fail, it replays again and drops the unreadable values.
    private static func read(
        _ source: RecoverySource, _ environment: Machine.Environment, _ budget: MemoryBudget?
    ) throws(RaftError) -> Replay {
        var options: ValueOptions = ValueOptions(budget ?? MemoryBudget(bytes: 1 << 30))
        options.writesManifests = false
        do throws(RaftError) {
            return try replay(source, environment, budget == nil ? nil : options)
        } catch {
            guard error.code == .logDamaged, Machine._tiering != nil else { throw error }
            options.toleratesDamage = true
            let salvaged: Replay = try replay(source, environment, options)
            // Only the second replay uses a snapshot that the member has set aside. If none of its values is damaged,
            // it was set aside because it differed from the state of other members. It cannot be trusted then, so throw
            // the first replay's error.
            guard salvaged.hasDamagedValues else { throw error }
            return salvaged
        }
    }

    private static func replay(
        _ source: RecoverySource, _ environment: Machine.Environment, _ options: ValueOptions?
    ) throws(RaftError) -> Replay {
        let values: ValueDirectory = ValueDirectory(source.fileSystem, options: options)
        try reporting { () throws(FileError) in try values.open() }
        let restoration = Applier<Machine>.restoration(environment, values: values)
        let (saved, base) = try source.newestState(values)
        var applier = try Self.applier(from: saved, at: base, restoration, environment)
        var lostValues: [String] = []
        if options?.toleratesDamage == true, let tiering = Machine._tiering {
            applier.values?.files.isRestoring = true
            lostValues = tiering.removeUnreadableValues(&applier.machine)
            applier.values?.endRestoring()
        }
        var members = base.step
        let log = try source.log(commands: restoration.migrateCommand)
        var skips: RecoverySkips = try RecoverySkips(
            log, after: base.last, in: source.fileSystem, CommandInspector(Machine.self))
        let last = try log.replay(after: base.last) { entry throws(RaftError) in
            try applier.applyAtOnce(entry, skips.precautions(for: entry))
            if entry.kind == .configuration, let configuration = try? entry.configuration() {
                members = .init(index: entry.index, configuration: configuration)
            }
        }
        while applier.clearLeftovers() {}
        let loss: Loss? =
            if let end = try source.lastIndex(after: base) {
                end > last.index ? .through(end) : nil
            } else { .unknown }
        guard last != .zero || loss == nil else { throw source.nothingReadable }
        let origin: Origin = Origin(
            last: last, time: applier.now, configuration: members.configuration,
            configuredAt: members.index, versions: applier.versions)
        return Replay(
            applier: applier, origin: origin, loss: loss, lostValues: lostValues,
            hasDamagedValues: !values.suspects.isEmpty, skippedCommands: skips.undecided)
    }

    private static func applier(
        from saved: SavedState?, at base: Origin, _ restoration: Restoration,
        _ environment: Machine.Environment
    ) throws(RaftError) -> Applier<Machine> {
        guard let saved else {
            var applier = Applier<Machine>(environment, values: restoration.values)
            try applier.begin(at: base)
            return applier
        }
        guard let restored = try restoration(saved) as? Restored<Machine> else {
            preconditionFailure("a state of another machine")
        }
        return restored.take()
    }

    /// Writes the state to the file `backup` in the directory, and moves the member's files into a
    /// subdirectory.
    ///
    /// The directory is then like one into which you have restored that backup.
    /// - Throws: `.noSpace` or `.inputOutput`. You can then repeat the recovery with a new value.
    ///   Also `.invalidConfiguration` if you call this method twice.
    /// - Returns: The name of the subdirectory.
    @discardableResult
    public mutating func commit() throws(RaftError) -> String {
        guard !isFinished else {
            throw RaftError(.invalidConfiguration, "a recovery can be committed only once")
        }
        isFinished = true
        let (source, identity) = (source, identity)
        defer { source.unlock() }
        try applier.writeBackup(at: origin, of: identity, in: source.fileSystem)
        let archive = RecoveryArchive(in: source.fileSystem)
        return try reporting { () throws(FileError) in try archive.move(of: identity.cluster) }
    }

    /// Completes a recovery that was interrupted while it moved the member's files.
    ///
    /// Call this method before you create a value.
    /// - Parameter fileSystem: The data directory.
    /// - Throws: `.directoryLocked`, `.logDamaged` if the recovered backup is damaged, or
    ///   `.inputOutput`.
    /// - Returns: The name of the subdirectory with the member's files if the directory is now
    ///   recovered, or `nil` if it still needs recovery.
    public static func resume(in fileSystem: any FileSystem) throws(RaftError) -> String? {
        try RecoveryArchive(in: fileSystem).finish()
    }

    /// Recovers a directory in one step. You can repeat the call until the member first starts.
    /// - Parameters:
    ///   - fileSystem: The data directory of a stopped member.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - acceptingLoss: Whether to continue if damage has made some of the member's entries
    ///     unreadable, or if there are ``skippedCommands``.
    /// - Throws: `.logDamaged` for such damage unless you accept it, or an error of
    ///   ``init(in:environment:)`` or ``commit()``.
    /// - Returns: A description of the file `backup` in the directory.
    @discardableResult
    public static func recover(
        in fileSystem: any FileSystem, environment: Machine.Environment, acceptingLoss: Bool = false
    ) throws(RaftError) -> Backup {
        if try resume(in: fileSystem) == nil {
            var recovery = try Self(in: fileSystem, environment: environment)
            if recovery.loss != nil || !recovery.lostValues.isEmpty, !acceptingLoss {
                let lost: String =
                    recovery.loss == nil ? "some values" : "entries after \(recovery.index)"
                throw RaftError(
                    .logDamaged,
                    "\(fileSystem.location) is damaged: \(lost) cannot be read. No file "
                        + "was changed. Recover another member's directory, or pass acceptingLoss: true"
                )
            }
            if let command = recovery.skippedCommands.first, !acceptingLoss {
                throw RaftError(
                    .undecodableEntry,
                    "this member kept crashing at command \(command). No file was changed. To skip "
                        + "the command, pass acceptingLoss: true")
            }
            try recovery.commit()
        }
        return try Backup(Backup.path, in: fileSystem)
    }
}

extension DisasterRecovery where Machine: ~Copyable, Machine.Environment == Void {
    /// Reads the data directory of a stopped member, without changing any file.
    /// - Parameter fileSystem: The data directory.
    /// - Throws: As ``init(in:environment:)``.
    public init(in fileSystem: any FileSystem) throws(RaftError) {
        try self.init(in: fileSystem, environment: ())
    }

    /// Recovers a directory in one step. You can repeat the call until the member first starts.
    /// - Parameters:
    ///   - fileSystem: The data directory of a stopped member.
    ///   - acceptingLoss: Whether to continue if damage has made some of the member's entries
    ///     unreadable, or if there are ``skippedCommands``.
    /// - Throws: As ``recover(in:environment:acceptingLoss:)``.
    /// - Returns: A description of the file `backup` in the directory.
    @discardableResult
    public static func recover(
        in fileSystem: any FileSystem, acceptingLoss: Bool = false
    ) throws(RaftError) -> Backup {
        try recover(in: fileSystem, environment: (), acceptingLoss: acceptingLoss)
    }
}
