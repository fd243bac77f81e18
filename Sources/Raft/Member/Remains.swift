// SPDX-License-Identifier: Apache-2.0

/// What a member has of a group whose majority is lost, to found another group with.
///
/// All entries of its log count, whether they were known to be committed or not: any of them may have been acknowledged.
/// For a directory that no process uses.
package struct Remains<Machine: StateMachine & ~Copyable>: ~Copyable {
    /// Entries that a member had, and that can't be read any more.
    package enum Loss: Sendable, Equatable {
        case through(LogIndex)
        /// How its log ended is lost with them.
        case unknown
    }

    /// Whose they are.
    package let identity: Identity
    /// What the member knows last; its members are those of the lost group.
    package let origin: Origin
    /// What is lost behind ``origin``, as it is damaged or follows what is; nil if nothing is.
    package let loss: Loss?
    private let fileSystem: any FileSystem
    /// Keeps others out of the directory.
    private var writer: LogWriter
    private var applier: Applier<Machine>

    /// Reads what there is, as a start would, and applies all of it that comes before any damage.
    /// - Parameter salt: See ``WriteAheadLog/recover(in:founding:from:salt:options:)``.
    /// - Throws: `.directoryUnusable` if there is no member's data, `.logDamaged` if no state is left to begin with, and whatever else would keep the member from starting.
    package init(
        in fileSystem: any FileSystem, _ environment: Machine.Environment, salt: UInt64
    ) throws(RaftError) {
        guard let founding = try Founding.load(from: fileSystem), founding.isEstablished else {
            throw RaftError(
                .directoryUnusable,
                "\(fileSystem.location) holds no data of a member that was part of a cluster")
        }
        let identity = founding.identity
        var writer = LogWriter(
            fileSystem: fileSystem, member: identity.member, group: identity.group,
            restore: Applier<Machine>.restoration(environment))
        let log = try Self.recover(
            founding, in: fileSystem.location, with: &writer, salt: salt)
        var applier: Applier<Machine>
        var base = founding.origin
        var last = base.last
        if let log, log.isWhole {
            last = LogEnd(term: log.lastTerm, index: log.lastIndex)
            applier = try Self.begin(with: log, environment)
            try Self.apply(log.map, through: last.index, to: &applier, from: fileSystem, identity)
        } else {
            applier = try Self.salvage(
                founding, from: fileSystem, environment, base: &base, last: &last)
        }
        while applier.clearLeftovers() {}
        loss =
            if let log { last.index < log.lastIndex ? .through(log.lastIndex) : nil } else {
                .unknown
            }
        let members = log?.configurations.newest ?? base.step
        origin = Origin(
            last: last, time: applier.now, configuration: members.configuration,
            configuredAt: members.index, versions: applier.versions)
        self.identity = identity
        self.fileSystem = fileSystem
        self.writer = writer
        self.applier = applier
    }

    /// - Returns: Nil if it is too damaged to say how it ends.
    private static func recover(
        _ founding: Founding, in location: String, with writer: inout LogWriter, salt: UInt64
    ) throws(RaftError) -> RecoveredLog? {
        var found: RecoveredLog?
        let request = LogWriter.RecoveryRequest(
            founding: founding, salt: salt, options: WriteAheadLog.Options())
        writer.run([.load, .recover(request)]) { done in
            if case .recovered(let log) = done { found = log }
        }
        if let failure = writer.failure {
            guard failure.code == .logDamaged else { throw failure }
            return nil
        }
        guard let found else {
            throw RaftError(
                .noSpace,
                "there is no room in \(location) to read the log: make some, or copy the "
                    + "directory to another disk and recover the copy")
        }
        return found
    }

    /// The newest snapshot that is whole, and as much of the log as follows it without damage.
    /// - Parameters:
    ///   - base: What that snapshot stands for; stays as it is if there is none.
    ///   - last: Up to where all that goes.
    private static func salvage(
        _ founding: Founding, from fileSystem: any FileSystem, _ environment: Machine.Environment,
        base origin: inout Origin, last: inout LogEnd
    ) throws(RaftError) -> Applier<Machine> {
        let identity = founding.identity
        let restoration = Applier<Machine>.restoration(environment)
        var saved: SavedState?
        for index in try reporting({ () throws(FileError) in
            try SnapshotStore.indexes(in: fileSystem)
        }) where saved == nil {
            saved = try? SnapshotStore.read(
                SnapshotStore.path(index), in: fileSystem, identity: identity,
                staysOnDisk: restoration.staysOnDisk)
        }
        origin = saved?.origin ?? origin
        var recovery = LogRecovery(
            fileSystem: fileSystem, identity: identity, origin: origin,
            options: WriteAheadLog.Options())
        let damage = recovery.scanUpToDamage(
            try reporting { () throws(FileError) in try Storage.segmentNumbers(in: fileSystem) })
        var applier = Applier<Machine>(environment)
        if let saved {
            let restored = try restoration(saved)
            guard let machine = restored as? Restored<Machine> else {
                preconditionFailure("a state of another machine")
            }
            applier = machine.take()
        } else if origin.last == .zero, recovery.replay.terms.base.index == .zero {
            try applier.begin(at: origin)
        } else {
            throw damage
                ?? .damage(
                    SnapshotStore.directory, at: 0, "no snapshot is whole that the log follows")
        }
        last = origin.last
        let terms = recovery.replay.terms
        guard case .term(let term) = terms.term(at: terms.lastIndex),
            terms.lastIndex > applier.index,
            terms.base.index <= applier.index
        else { return applier }
        try apply(
            recovery.replay.map, through: terms.lastIndex, to: &applier, from: fileSystem, identity)
        last = LogEnd(term: term, index: terms.lastIndex)
        return applier
    }

    private static func begin(
        with log: RecoveredLog, _ environment: Machine.Environment
    ) throws(RaftError) -> Applier<Machine> {
        if let state = log.state?.restored as? Restored<Machine> { return state.take() }
        var applier = Applier<Machine>(environment)
        try applier.begin(at: log.origin)
        return applier
    }

    private static func apply(
        _ map: LogMap, through last: LogIndex, to applier: inout Applier<Machine>,
        from fileSystem: any FileSystem, _ identity: Identity
    ) throws(RaftError) {
        while applier.index < last {
            let job = map.readJob(
                from: applier.index.next, through: last, maximumBytes: 4 << 20)
            guard let job else {
                preconditionFailure("no place is known for entry \(applier.index.next)")
            }
            for entry in try WriteAheadLog.read(job, in: fileSystem, identity: identity) {
                // Nobody waits for what comes of it.
                var applied = try applier.apply(entry, awaiting: StreamID(rawValue: 0))
                while applied == nil { applied = try applier.proceed() }
            }
        }
    }

    /// Leaves in the directory a backup of all this, for the member to found another group with, and puts what was there
    /// into a directory of its own.
    /// - Returns: That directory's name.
    package mutating func becomeBackup() throws(RaftError) -> String {
        defer { writer.close() }
        var store = SnapshotStore(fileSystem: fileSystem, identity: identity)
        try reporting { () throws(FileError) in
            try store.begin(origin)
            var need = Replica.SnapshotNeed.begin
            while let part = applier.capture(need, until: { $0 >= 1 << 20 }) {
                try store.append(part.bytes())
                if part.progress == .done { break }
                need = .part
            }
            _ = try store.finish()
            try fileSystem.rename(SnapshotStore.path(origin.last.index), to: Backup.path)
            try fileSystem.syncDirectory("")
        }
        return try Backup.putOthersAside(in: fileSystem)
    }
}

extension Backup {
    /// Goes on where ``Remains/becomeBackup()`` was interrupted.
    /// - Returns: As that does; nil if it was not.
    package static func finishRecovery(
        in fileSystem: any FileSystem
    ) throws(RaftError) -> String? {
        guard let names = try? fileSystem.list(""), names.contains(path),
            !names.contains(Founding.path),
            names.contains(Storage.logDirectory) || names.contains(SnapshotStore.directory)
        else { return nil }
        return try putOthersAside(in: fileSystem)
    }

    /// Puts everything of the member that a directory belonged to into another one, but for the backup.
    /// - Returns: The other one's name.
    fileprivate static func putOthersAside(
        in fileSystem: any FileSystem
    ) throws(RaftError) -> String {
        let backup = try Backup(path, in: fileSystem)
        let directory = "cluster-\(backup.cluster)"
        try reporting { () throws(FileError) in
            let names = try fileSystem.list("")
            try fileSystem.createDirectory(directory)
            // Without its identity nobody starts on the rest.
            for name in [Founding.path, Storage.logDirectory, SnapshotStore.directory]
            where names.contains(name) {
                try fileSystem.rename(name, to: "\(directory)/\(name)")
                try fileSystem.syncDirectory(directory)
                try fileSystem.syncDirectory("")
            }
        }
        return directory
    }
}
