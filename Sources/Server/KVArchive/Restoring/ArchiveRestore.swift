// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Turns a point in a history into an ordinary backup file.
package struct ArchiveRestore {
    /// After ``write(to:using:)``, it names the same state however the archive grows.
    package private(set) var point: RestorePoint
    package private(set) var warnings: [String] = []
    private let archive: ArchivedHistory
    private let cut: Cut
    private let memoryBytes: Int

    /// - Parameter memoryBytes: Values beyond this size go to the scratch directory.
    package init(to point: RestorePoint, in archive: ArchivedHistory, memoryBytes: Int) throws {
        cut = try Cut(point, in: archive)
        (self.archive, self.memoryBytes) = (archive, memoryBytes)
        self.point = point == .latest ? .time(cut.time) : point
        if cut.undecidedCount > 0 {
            warnings.append(
                "left out \(cut.undecidedCount) more commands of the same millisecond, because their order across groups is unknown"
            )
        }
        guard point == .latest else { return }
        if archive.gaps.count == archive.ranges.count
            || archive.groups.contains(where: { $0.highest > $0.tail.sequence })
        {
            warnings.append(
                "the newest part of the archive cannot be restored: see kvcli archive verify")
        } else if archive.lastTime > cut.time + 5000 {
            warnings.append(
                "the restore ends at \(Timestamp(milliseconds: cut.time)), because only some groups are archived until \(Timestamp(milliseconds: archive.lastTime))"
            )
        }
    }

    /// - Parameter scratch: It must be on the same file system as the path.
    package mutating func write(to path: String, using scratch: ScratchDirectory) throws {
        let writer: BackupWriter = try BackupWriter(file: path)
        let file: String = try replay(.directory, in: scratch)
        let backup: Backup = try Backup(file: file)
        guard let directory = try GroupSnapshot(backup, at: file) else {
            if case .time = point, archive.directory?.isOnlyGroup == true {
                point = .before(ArchivePosition(.directory, backup.index.next, 0))
            }
            // The file is already durable, and takes the place of the writer's partial file.
            try Files.rename(file, to: path + ".part")
            return try writer.commitUnverified()
        }
        var sharded: ShardedBackupWriter = try ShardedBackupWriter(writer, file: path)
        try sharded.add(directory)
        for group in directory.outline.map?.groupsWithData ?? [] {
            guard let snapshot = try GroupSnapshot(file: replay(group.id, in: scratch)) else {
                throw ArchiveError.refused(
                    "group \(group.id) had not started at that point: choose a later one")
            }
            try sharded.add(snapshot)
        }
        if let problem = try sharded.finish().problem {
            throw ArchiveError.refused(
                "the groups do not hold every slot once at that point: \(problem)")
        }
        try writer.commitUnverified()
        scratch.discardProgress()
    }

    /// - Returns: The path of the group's snapshot at the cut. The next call may replace the file.
    private mutating func replay(_ number: GroupNumber, in scratch: ScratchDirectory) throws
        -> String
    {
        var failure: ArchiveError = archive.refusal(
            "that point is in a gap or outside the archive"
                + (number == .directory ? "" : " of group \(number)"))
        guard let group = archive.group(number) else { throw failure }
        let replay: GroupReplay = GroupReplay(group: group, cut: cut, memoryBytes: memoryBytes)
        for snapshot in replay.snapshots {
            do {
                if let path = try replay.run(from: snapshot, in: scratch) { return path }
            } catch ArchiveError.damaged(let key, let reason)
                where key == group.folder.key(of: snapshot)
            {
                failure = .damaged(key: key, reason: reason)
                warnings.append("used an earlier snapshot, because \(failure)")
            }
        }
        throw failure
    }
}
