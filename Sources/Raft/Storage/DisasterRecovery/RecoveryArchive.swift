// SPDX-License-Identifier: Apache-2.0

/// Moves a member's old files into an archive subdirectory during disaster recovery, once the backup that replaces them
/// is durable.
///
/// The identity file moves first and the log last. If the move is interrupted while the identity file is in place, the
/// directory is still the member's, and disaster recovery starts over. If it is interrupted later, no member starts
/// until ``finish()`` has moved the rest.
package struct RecoveryArchive {
    private let fileSystem: any FileSystem

    package init(in fileSystem: any FileSystem) { self.fileSystem = fileSystem }

    /// Completes an earlier disaster recovery, if it was interrupted, and makes it durable.
    /// - Returns: The name of the subdirectory; nil if the directory has not been recovered.
    /// - Throws: `.directoryLocked`, `.logDamaged` if the backup is damaged, `.inputOutput`.
    package func finish() throws(RaftError) -> String? {
        guard isRecovered() else { return nil }
        try Storage.lock(fileSystem)
        defer { Storage.unlock(fileSystem) }
        guard isRecovered() else { return nil }
        let cluster = try Backup(Backup.path, in: fileSystem).cluster
        return try reporting { () throws(FileError) -> String? in
            // Without an archive directory, the backup file comes from a restore and not from a disaster recovery.
            guard try fileSystem.list("").contains(Self.name(cluster, 1)) else { return nil }
            return try move(of: cluster)
        }
    }

    private func isRecovered() -> Bool {
        let names = (try? fileSystem.list("")) ?? []
        return names.contains(Backup.path) && !names.contains(Founding.path)
    }

    /// Moves the old member's remaining files into the archive subdirectory. The caller holds the directory's lock.
    /// - Returns: The name of the subdirectory.
    func move(of cluster: ClusterID) throws(FileError) -> String {
        let names = try fileSystem.list("")
        // Move the start record too. Without it, the archived data directory would be refused as an old copy.
        let companions =
            [
                Founding.path, KnownMembers.path, CrashFile.path, SavedCommands.directory,
                DurableLocation.marker, DurableLocation.replaceableMarker, DurableLocation.name,
            ]
            + names.filter(StartRecord.owns)
        let data = [SnapshotStore.directory, ValueDirectory.name, Storage.logDirectory].filter(
            names.contains)
        // If the identity file and all data are gone, the move is complete. Any remaining files, such as a start
        // record, were created by a later start and stay in place.
        let isDone = data.isEmpty && !names.contains(Founding.path)
        let moving = isDone ? [] : companions.filter(names.contains) + data
        var number = 1
        while names.contains(Self.name(cluster, number + 1)) { number += 1 }
        // If the last archive directory already has a file of the same name, an operator has copied files back from it.
        // Use a new directory, so that the archive is not overwritten.
        if names.contains(Self.name(cluster, number)),
            try fileSystem.list(Self.name(cluster, number)).contains(where: moving.contains)
        {
            number += 1
        }
        let archive = Self.name(cluster, number)
        try fileSystem.createDirectory(archive)
        try sync(archive)
        for name in moving {
            try fileSystem.rename(name, to: "\(archive)/\(name)")
            try sync(archive)
        }
        return archive
    }

    private func sync(_ archive: String) throws(FileError) {
        try fileSystem.syncDirectory(archive)
        try fileSystem.syncDirectory("")
    }

    private static func name(_ cluster: ClusterID, _ number: Int) -> String {
        "cluster-\(cluster)" + (number == 1 ? "" : "-\(number)")
    }
}
