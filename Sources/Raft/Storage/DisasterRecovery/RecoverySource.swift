// SPDX-License-Identifier: Apache-2.0

/// A member's directory, locked, and read for disaster recovery without changing it.
final class RecoverySource {
    let fileSystem: any FileSystem
    let identity: Identity
    /// The group's initial snapshot metadata, or the error that kept it from being read from the identity file.
    private let initial: Result<Origin, RaftError>
    private let segments: [UInt64]
    /// The snapshot files with their last entries, newest first.
    private let snapshots: [(index: LogIndex, path: String)]
    private var isLocked = true

    /// Locks the directory and lists what it holds.
    /// - Throws: `.directoryUnusable` if it holds no member's data, `.directoryLocked`, `.logDamaged`.
    init(_ fileSystem: any FileSystem) throws(RaftError) {
        // Check first that the directory exists, because locking would create it.
        do throws(FileError) { _ = try fileSystem.list("") } catch {
            throw error.reason == .notFound ? Self.noData(in: fileSystem) : RaftError(error)
        }
        try Storage.lock(fileSystem)
        let segments: [UInt64]
        let owner: (identity: Identity, initial: Result<Origin, RaftError>)
        let snapshots: [(index: LogIndex, path: String)]
        do throws(RaftError) {
            segments = try Storage.existingSegmentNumbers(in: fileSystem)
            owner = try Self.owner(of: fileSystem, segments)
            snapshots = try Self.snapshots(in: fileSystem, of: owner.identity)
        } catch {
            Storage.unlock(fileSystem)
            throw error
        }
        self.fileSystem = fileSystem
        self.segments = segments
        self.snapshots = snapshots
        identity = owner.identity
        initial = owner.initial
    }

    deinit { unlock() }

    func unlock() {
        if isLocked { Storage.unlock(fileSystem) }
        isLocked = false
    }

    /// The newest intact snapshot and its metadata; without one, the group's initial metadata.
    ///
    /// If damaged values are tolerated, the manifests that the member has renamed to `*.damaged` because of such values
    /// count too, unless it has another snapshot by now.
    func newestState(_ values: ValueDirectory) throws(RaftError) -> (SavedState?, Origin) {
        var paths: [String] = snapshots.map(\.path)
        if paths.isEmpty, values.options?.toleratesDamage == true {
            paths = try reporting { () throws(FileError) in
                try SnapshotStore.indexes(in: fileSystem, named: SnapshotStore.damagedPath)
            }.map(SnapshotStore.damagedPath)
        }
        for path in paths {
            do throws(RaftError) {
                let saved = try SnapshotStore.open(
                    path, in: fileSystem, identity: identity, values: values)
                return (saved, saved.origin)
            } catch {
                guard error.code == .logDamaged || error.code == .inputOutput else { throw error }
            }
        }
        let origin = try initial.get()
        guard origin.last == .zero else { throw nothingReadable }
        return (nil, origin)
    }

    func log(commands: @escaping CommandMigration) throws(RaftError) -> LogSalvage {
        try LogSalvage(segments, in: fileSystem, of: identity, commands: commands)
    }

    /// The last entry that the member had made durable; nil if damage hides the end of the log.
    func lastIndex(after origin: Origin) throws(RaftError) -> LogIndex? {
        guard !segments.isEmpty else { return nil }
        var options: WriteAheadLog.Options = WriteAheadLog.Options()
        options.windowBytes = 0
        var recovery = LogRecovery(
            fileSystem: fileSystem, identity: identity, origin: origin, options: options)
        recovery.acceptsLegacy = true
        do throws(RaftError) { _ = try recovery.scanAroundDamage(segments) } catch {
            guard error.code == .logDamaged else { throw error }
            return nil
        }
        return max(recovery.replay.state.lastIndex, snapshots.first?.index ?? .zero)
    }

    var nothingReadable: RaftError {
        RaftError(
            .logDamaged,
            "cannot recover \(fileSystem.location): it has no intact snapshot, and the first entry of its "
                + "log is missing or damaged. No file was changed. Recover another member's data "
                + "directory, or restore a backup")
    }

    /// Reads the identity file; if that is lost, the segment headers still name the member.
    private static func owner(
        of fileSystem: any FileSystem, _ segments: [UInt64]
    ) throws(RaftError) -> (identity: Identity, initial: Result<Origin, RaftError>) {
        do throws(RaftError) {
            guard let founding = try Founding.read(from: fileSystem), founding.isEstablished else {
                throw noData(in: fileSystem)
            }
            return (founding.identity, .success(founding.origin))
        } catch {
            guard error.code == .logDamaged else { throw error }
            for number in segments.reversed() {
                guard let identity = try? owner(ofSegment: number, in: fileSystem) else { continue }
                return (identity, .failure(error))
            }
            throw error
        }
    }

    private static func owner(
        ofSegment number: UInt64, in fileSystem: any FileSystem
    ) throws -> Identity {
        let file = try fileSystem.open(Storage.segmentPath(number), .read)
        defer { fileSystem.close(file) }
        var block: [UInt8] = []
        _ = try fileSystem.read(file, at: 0, count: SegmentHeader.blockLength, into: &block)
        var reader = ByteReader(block)
        _ = try reader.skip(16)
        return try SegmentHeader(block, number: number, identity: Identity(from: &reader)).identity
    }

    /// Lists the snapshots, newest first. That includes the backup file of an interrupted disaster recovery, which the
    /// new recovery will replace.
    private static func snapshots(
        in fileSystem: any FileSystem, of identity: Identity
    ) throws(RaftError) -> [(index: LogIndex, path: String)] {
        let (indexes, names) = try reporting { () throws(FileError) in
            (try SnapshotStore.indexes(in: fileSystem), try fileSystem.list(""))
        }
        var snapshots = indexes.map { (index: $0, path: SnapshotStore.path($0)) }
        guard names.contains(Backup.path) else { return snapshots }
        guard let backup = try? Backup(Backup.path, in: fileSystem),
            backup.cluster == identity.cluster
        else {
            throw RaftError(
                .directoryUnusable,
                "recovery would overwrite \(fileSystem.location)/\(Backup.path), which is not an intact "
                    + "backup of this cluster. No file was changed. Move that file elsewhere and try again"
            )
        }
        snapshots.append((backup.origin.last.index, Backup.path))
        return snapshots.sorted { $0.index > $1.index }
    }

    private static func noData(in fileSystem: any FileSystem) -> RaftError {
        RaftError(
            .directoryUnusable,
            "nothing to recover: \(fileSystem.location) is not the data directory of a cluster member. "
                + "Check the path")
    }
}
