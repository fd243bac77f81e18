// SPDX-License-Identifier: Apache-2.0

/// Finds the newest snapshot that can be read, and restores the state machine from it.
struct SnapshotLoader {
    /// An intact snapshot.
    struct Loaded {
        let snapshot: Snapshot
        let origin: Origin
        /// The restored state machine, or the reason why this release cannot run it. The error matters only if the
        /// member goes on to start from this snapshot.
        let restored: Result<any RestoredState, RaftError>
    }

    /// The newest intact snapshot; nil if there is none.
    private(set) var newest: Loaded?
    /// The damaged or unreadable snapshots that are newer than the one loaded, newest first.
    private(set) var damage: [(index: LogIndex, error: RaftError)] = []

    /// Restores the state machine from the newest intact snapshot, and records the damaged ones that it passes over.
    /// - Parameter lastTrusted: Snapshots after this index are renamed to `*.damaged`; nil if all can be trusted.
    /// - Throws: If a snapshot belongs to another cluster or has an unknown format, or the directory is unreadable.
    init(
        in fileSystem: any FileSystem, of identity: Identity, lastTrusted: LogIndex?,
        _ restore: Restoration
    ) throws(RaftError) {
        let values: ValueDirectory = restore.values ?? ValueDirectory(fileSystem)
        let collector: ValueCollector = ValueCollector(fileSystem: fileSystem, values: values)
        let indexes = try reporting { () throws(FileError) in
            try values.open()
            if let last = lastTrusted {
                try SnapshotStore.putAside(
                    SnapshotStore.indexes(in: fileSystem).filter { $0 > last }, in: fileSystem)
            }
            return try SnapshotStore.indexes(in: fileSystem)
        }
        collector.run()
        for index in indexes where newest == nil {
            do throws(RaftError) {
                let saved = try SnapshotStore.open(
                    SnapshotStore.path(index), in: fileSystem, identity: identity, values: values)
                let restored = Result { () throws(RaftError) in try restore(saved) }
                // Restoring has read the snapshot file a second time, and that read can fail too.
                if let failure = saved.failure { throw failure }
                if case .failure(let error) = restored, error.code == .noSpace {
                    // Free space for the next attempt. This snapshot has just been verified, so the older ones can
                    // go.
                    RetentionFiles.removeData(in: fileSystem)
                    try? SnapshotStore.removeAll(before: index, in: fileSystem)
                    throw error
                }
                // The state machine has read a damaged value that this manifest refers to, so the snapshot is damaged.
                if case .failure(let error) = restored, error.code == .logDamaged,
                    saved.local != nil
                {
                    throw error
                }
                if case .success = restored, !values.damage.isEnabled { values.clearSuspects() }
                newest = Loaded(snapshot: saved.snapshot, origin: saved.origin, restored: restored)
            } catch {
                // Only damage justifies falling back to an older snapshot. An unknown format or cluster is fatal.
                guard error.code == .logDamaged || error.code == .inputOutput else { throw error }
                damage.append((index, error))
            }
        }
    }
}
