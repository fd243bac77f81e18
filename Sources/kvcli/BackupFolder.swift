// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// Where backups go that are taken again and again: each is called by its time, so that names sort as times do.
struct BackupFolder {
    private let path: String
    private static let ending = "Z.kvd"

    /// - Returns: nil if the path is that of a file.
    init?(_ path: String) {
        guard path.hasSuffix("/") || Files.isDirectory(path) else { return nil }
        self.path = path.hasSuffix("/") ? path : path + "/"
    }

    private var files: POSIXFileSystem { POSIXFileSystem(directory: path) }

    /// The backup at a path: of a folder the newest.
    static func backup(at path: String) throws(Complaint) -> String {
        guard let folder = BackupFolder(path) else { return path }
        var newest: String?
        try folder.changing { files throws(FileError) in
            newest = try files.list("").filter { isOwn($0, ending) }.max()
        }
        guard let newest else { throw Complaint("there is no backup in \(path)", .inputOutput) }
        return folder.path + newest
    }

    /// Saves a new backup, and then removes the oldest; the folder is created if it is missing.
    ///
    /// One process at a time does so: two at once could each remove the other's new backup.
    /// - Parameter count: How many backups to keep; nil for all.
    func save(
        keeping count: Int?, _ arguments: Arguments
    ) async throws(Complaint) -> (backup: BackupFile, file: String) {
        let lock = try await SnapshotDestination.exclusively(path, arguments.timeout) {
            () throws(Complaint) -> FileDescriptor? in
            do throws(SystemError) {
                try Files.makeDurableDirectory(path)
                let folder = try Files.open(path, .directory)
                // Some file systems have no locks.
                if (try? Files.tryLock(folder)) ?? true { return folder }
                folder.close()
                return nil
            } catch {
                throw Complaint("cannot write \(path): \(error)", .inputOutput)
            }
        }
        defer { Files.unlockAndClose(lock) }
        let time = Timestamp(milliseconds: SystemClock.wallMilliseconds()).description
        let file = path + time.prefix(23).map { $0 == ":" ? "-" : $0 } + Self.ending
        let backup = try await SnapshotSaver.save(to: file, arguments)
        if let count { try keep(count, with: file) }
        return (backup, file)
    }

    /// Removes the oldest backups, so that so many are left, and what earlier ones left that did not get done. Other
    /// files stay.
    /// - Parameter newest: The one that was just saved: it stays, whatever clocks have said before.
    private func keep(_ count: Int, with newest: String) throws(Complaint) {
        let newest = newest.dropFirst(path.count)
        try changing { files throws(FileError) in
            let names = try files.list("").filter { $0 != newest }
            let older = names.filter { Self.isOwn($0, Self.ending) }.sorted()
            let endings = [
                Self.ending + ".part", Self.ending + GroupDownloader.temporaryEnding + ".part",
            ]
            let unfinished = names.filter { name in
                endings.contains { Self.isOwn(name, $0) } && name < newest
            }
            for name in older.dropLast(count - 1) + unfinished { try files.remove(name) }
        }
    }

    /// Whether a name is a time with an ending.
    private static func isOwn(_ name: String, _ ending: String) -> Bool {
        let form = "0000-00-00T00-00-00.000" + ending
        return name.utf8.count == form.utf8.count
            && zip(name, form).allSatisfy { $1 == "0" ? $0.isNumber : $0 == $1 }
    }

    private func changing(
        _ body: (POSIXFileSystem) throws(FileError) -> Void
    ) throws(Complaint) {
        do throws(FileError) { try body(files) } catch {
            throw Complaint("cannot use the backup folder \(path): \(error)", .inputOutput)
        }
    }
}
