// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Writes a backup file atomically, so that a failure never destroys an earlier file of the same name.
///
/// ``RaftNode/backup(to:consistency:timeout:)`` uses this type. Use it yourself if the parts of a
/// snapshot reach you in another way, for example over your own protocol.
///
/// The data goes to `NAME.part`, which is renamed at the end or removed when the writer is
/// destroyed. All methods block. This class is thread-safe.
@_documentation(visibility: internal)
public final class BackupWriter: Sendable {
    private let path: String
    private let directory: String
    private let partialPath: String
    /// The partial backup file. Its lock distinguishes a running writer's file from one that a
    /// killed writer left behind.
    private let file: FileDescriptor
    private let length = Locked(0)

    /// Creates the partial backup file, and replaces one that a killed process left behind.
    /// - Parameter path: The final path of the file, in a directory that exists.
    /// - Throws: `.directoryLocked` if another writer is writing the same file,
    ///   `.invalidConfiguration` if the path is not that of a regular file, `.noSpace` or
    ///   `.inputOutput`.
    public init(file path: String) throws(RaftError) {
        let directory = try FilePath(path).directory
        guard !Files.exists(path) || Files.isRegular(path) else {
            throw RaftError(.invalidConfiguration, "\(path) exists and is not a regular file")
        }
        let partialPath = path + ".part"
        let claimed = try Self.writing(path) { () throws(SystemError) in try Self.claim(partialPath)
        }
        guard let claimed else {
            throw RaftError(
                .directoryLocked,
                "another process or task is writing \(path). Wait for it, or choose another name")
        }
        self.path = path
        self.directory = directory
        self.partialPath = partialPath
        file = claimed
    }

    deinit {
        if Files.isNamed(file, partialPath) { try? Files.unlink(partialPath) }
        Files.unlockAndClose(file)
    }

    /// Appends bytes to the partial backup file.
    /// - Throws: `.noSpace` or `.inputOutput`.
    public func append(_ bytes: [UInt8]) throws(RaftError) {
        let offset = length.withLock { length in
            defer { length += bytes.count }
            return length
        }
        try Self.writing(path) { () throws(SystemError) in try Files.pwrite(file, bytes, at: offset)
        }
    }

    /// Empties the partial backup file, so that you can write the backup again from its start.
    /// - Throws: `.inputOutput`.
    public func restart() throws(RaftError) {
        try Self.writing(path) { () throws(SystemError) in try Files.ftruncate(file, size: 0) }
        length.withLock { $0 = 0 }
    }

    /// Verifies the backup, makes it durable and gives it its final name.
    /// - Throws: An error of ``Backup/init(file:)``, `.noSpace` or `.inputOutput`.
    /// - Returns: A description of the backup.
    public func commit() throws(RaftError) -> Backup {
        let backup = try Backup(file: partialPath)
        try commitUnverified()
        return backup
    }

    /// Makes the file durable and gives it its final name without verifying it, for data in a format of your own.
    /// - Throws: `.noSpace` or `.inputOutput`.
    public func commitUnverified() throws(RaftError) {
        try Self.writing(path) { () throws(SystemError) in
            try Files.fdatasync(file)
            try Files.rename(partialPath, to: path)
            try Files.syncDirectory(directory)
        }
    }

    /// Takes the lock of an open file. Also returns true on a file system that has no locks.
    private static func lock(_ file: FileDescriptor) -> Bool { (try? Files.tryLock(file)) ?? true }

    /// Creates and locks a partial backup file. Returns nil if another writer is writing that file.
    private static func claim(_ path: String) throws(SystemError) -> FileDescriptor? {
        // Remove a file that a killed writer left behind. Only the holder of a file's lock may remove its name.
        if let leftover = try? Files.open(path, .write) {
            defer { Files.unlockAndClose(leftover) }
            guard lock(leftover), Files.isNamed(leftover, path) else { return nil }
            try Files.unlink(path)
        }
        let file: FileDescriptor
        do throws(SystemError) {
            file = try Files.open(path, [.write, .create, .exclusive])
        } catch {
            guard error.isAlreadyPresent, let other = try? Files.open(path, .write) else {
                throw error
            }
            other.close()
            return nil
        }
        if lock(file), Files.isNamed(file, path) { return file }
        Files.unlockAndClose(file)
        return nil
    }

    private static func writing<Value>(
        _ path: String, _ body: () throws(SystemError) -> Value
    ) throws(RaftError) -> Value {
        do throws(SystemError) { return try body() } catch {
            throw RaftError(
                error.isOutOfSpace ? .noSpace : .inputOutput, "cannot write \(path): \(error)")
        }
    }
}
