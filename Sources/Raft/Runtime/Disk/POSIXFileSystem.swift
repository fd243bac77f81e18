// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A ``FileSystem`` backed by a local directory.
///
/// This class is thread-safe as the protocol requires. Its only state is the path and the lock.
public final class POSIXFileSystem: FileSystem {
    private let root: String
    /// The descriptors that hold the member's lock: the lock file and, if possible, the directory.
    private let lockFiles: Locked<[FileDescriptor]> = Locked([])

    private let readCount = Locked(0)

    /// The total number of bytes read so far. Use it to report progress while a member starts.
    public var bytesRead: Int { readCount.withLock { $0 } }

    /// Creates a file system for a directory. A missing directory is created on first use.
    /// - Parameter directory: An absolute path, or a path relative to the working directory.
    public init(directory: String) { root = directory }

    /// The directory's path, as passed to the initializer.
    public var location: String { root }

    deinit { unlock("") }

    private func path(_ path: String) -> String { path.isEmpty ? root : root + "/" + path }

    /// Opens a file. The handle is a file descriptor.
    public func open(_ path: String, _ mode: FileOpenMode) throws(FileError) -> FileHandle {
        let flags: Files.OpenFlags =
            switch mode {
            case .read: []
            case .update: [.write]
            case .create: [.write, .create, .exclusive]
            }
        return try attempt("open", path) { () throws(SystemError) in
            FileHandle(rawValue: try Files.open(self.path(path), flags).rawValue)
        }
    }

    /// Closes a handle.
    public func close(_ file: FileHandle) { FileDescriptor(rawValue: file.rawValue).close() }

    /// Returns the size of a file in bytes.
    public func size(of file: FileHandle) throws(FileError) -> Int {
        try attempt("size", file) { fd throws(SystemError) in try Files.size(fd) }
    }

    /// Returns the capacity and free space of the file system that holds, or will hold, the
    /// directory.
    ///
    /// Space that is still being reclaimed from removed files counts as free.
    public func space() -> FileSystemSpace? {
        // A file system without a size, such as ramfs, reports 0.
        guard let space = try? Files.space(at: root), space.capacity > 0 else { return nil }
        return FileSystemSpace(
            capacity: space.capacity,
            freeBytes: min(space.capacity, space.freeBytes + Files.returningBytes))
    }

    /// Reads up to `count` bytes and appends them to `buffer`.
    public func read(
        _ file: FileHandle, at offset: Int, count: Int, into buffer: inout [UInt8]
    ) throws(FileError) -> Int {
        // The buffer is allocated before the read, so a huge count is limited to what the file has.
        let count: Int = count > 1 << 26 ? min(count, try size(of: file)) : max(0, count)
        let bytes = try attempt("read", file) { fd throws(SystemError) in
            try Files.pread(fd, count: count, at: offset)
        }
        if buffer.isEmpty { buffer = bytes } else { buffer.append(contentsOf: bytes) }
        readCount.withLock { $0 += bytes.count }
        return bytes.count
    }

    /// Writes all of `bytes`, growing the file as needed.
    public func write(
        _ file: FileHandle, at offset: Int, _ bytes: [UInt8]
    ) throws(FileError) {
        try attempt("write", file) { fd throws(SystemError) in
            try Files.pwrite(fd, bytes, at: offset)
        }
    }

    /// Writes several arrays one after the other, without copying them (`pwritev`).
    public func write(_ file: FileHandle, at offset: Int, pieces: [[UInt8]]) throws(FileError) {
        _ = try attempt("write", file) { fd throws(SystemError) in
            try Files.pwrite(fd, pieces: pieces, at: offset)
        }
    }

    /// Makes everything written to the file durable (`fdatasync`).
    public func sync(_ file: FileHandle) throws(FileError) {
        try attempt("fdatasync", file) { fd throws(SystemError) in try Files.fdatasync(fd) }
    }

    /// Truncates a file to the given size, or extends it with zeros.
    public func truncate(_ file: FileHandle, to size: Int) throws(FileError) {
        try attempt("truncate", file) { fd throws(SystemError) in
            try Files.ftruncate(fd, size: size)
        }
    }

    /// Renames a file, replacing any file at the new path.
    public func rename(_ path: String, to newPath: String) throws(FileError) {
        try attempt("rename", path) { () throws(SystemError) in
            try Files.rename(self.path(path), to: self.path(newPath))
        }
    }

    /// Removes a file.
    ///
    /// Unless free space is low, a large file's space is reclaimed gradually, to avoid delaying
    /// syncs.
    public func remove(_ path: String) throws(FileError) {
        try attempt("remove", path) { () throws(SystemError) in
            try Files.unlinkGradually(self.path(path))
        }
    }

    /// Returns the names in a directory, sorted.
    public func list(_ directory: String) throws(FileError) -> [String] {
        try attempt("list", directory) { () throws(SystemError) in
            try Files.list(self.path(directory))
        }
    }

    /// Creates a directory and any missing parent directories.
    public func createDirectory(_ path: String) throws(FileError) {
        try attempt("create", path) { () throws(SystemError) in
            try Files.makeDirectory(self.path(path), intermediates: true)
        }
    }

    /// Makes a directory's entries durable.
    public func syncDirectory(_ path: String) throws(FileError) {
        try attempt("sync", path) { () throws(SystemError) in
            try Files.syncDirectory(self.path(path))
        }
    }

    /// Locks the directory with `flock`. This is a member's first file operation.
    public func lock(_ path: String) throws(FileError) {
        guard !root.isEmpty else { throw FileError("lock", "an empty path", .notADirectory) }
        // The lock file is created after the directory is durable. If the process is killed in
        // between, the next start repeats the sync.
        if !Files.exists(self.path(path)) {
            try attempt("create", "") { () throws(SystemError) in
                try Files.makeDurableDirectory(root)
            }
        }
        let isLocked = try attempt("lock", path) { () throws(SystemError) in
            let fd = try Files.open(self.path(path), [.write, .create])
            guard try Files.tryLock(fd) else {
                fd.close()
                return false
            }
            // Also lock the directory itself, because that lock outlasts a deleted lock file. Not
            // every file system supports it.
            let directory: FileDescriptor? = try? Files.open(root, .directory)
            if let directory, (try? Files.tryLock(directory)) == false {
                directory.close()
                Files.unlockAndClose(fd)
                return false
            }
            lockFiles.withLock { $0 += [fd, directory].compactMap { $0 } }
            return true
        }
        if !isLocked { throw FileError("lock", path, .locked) }
    }

    /// Releases the lock on the directory.
    public func unlock(_ path: String) {
        for file in lockFiles.withLock({ exchange(&$0, with: []) }) { Files.unlockAndClose(file) }
    }

    private func attempt<Result>(
        _ operation: String, _ path: String, _ body: () throws(SystemError) -> Result
    ) throws(FileError) -> Result {
        do throws(SystemError) { return try body() } catch {
            throw FileError(operation, self.path(path), error.reason)
        }
    }

    private func attempt<Result>(
        _ operation: String, _ file: FileHandle,
        _ body: (FileDescriptor) throws(SystemError) -> Result
    ) throws(FileError) -> Result {
        do throws(SystemError) {
            return try body(FileDescriptor(rawValue: file.rawValue))
        } catch {
            throw FileError(operation, root, error.reason)
        }
    }
}

extension SystemError {
    fileprivate var reason: FileError.Reason {
        if isOutOfSpace { return .noSpace }
        if isNotFound { return .notFound }
        if isAlreadyPresent { return .alreadyExists }
        if isInputOutput { return .inputOutput }
        switch SystemError.name(of: errno) {
        case "ENOTDIR": return .notADirectory
        case "EROFS": return .readOnly
        default: return isPermissionDenied ? .permissionDenied : .other(errno)
        }
    }
}

extension POSIXFileSystem: BulkFileSystem {
    func preallocate(_ file: FileHandle, _ part: Range<Int>) -> Bool {
        let descriptor: FileDescriptor = FileDescriptor(rawValue: file.rawValue)
        return (try? Files.fallocate(descriptor, offset: part.lowerBound, count: part.count)) != nil
    }

    func evict(_ file: FileHandle, _ part: Range<Int>) {
        Files.evict(FileDescriptor(rawValue: file.rawValue), part)
    }

    func readIfCached(_ file: FileHandle, _ part: Range<Int>) -> [UInt8]? {
        Files.readIfCached(FileDescriptor(rawValue: file.rawValue), part)
    }

    func uncachedWriter(for file: FileHandle) -> (any UncachedWriter)? {
        DirectWriter(FileDescriptor(rawValue: file.rawValue), blockBytes: Storage.bytesPerSync)
            .map { Uncached(fileSystem: self, file: file, writer: $0) }
    }

    private struct Uncached: UncachedWriter {
        let fileSystem: POSIXFileSystem
        let file: FileHandle
        let writer: DirectWriter

        func append(_ bytes: [UInt8]) throws(FileError) {
            try fileSystem.attempt("write", file) { _ throws(SystemError) in
                try writer.append(bytes)
            }
        }

        func finish() throws(FileError) {
            try fileSystem.attempt("write", file) { _ throws(SystemError) in try writer.finish() }
        }
    }
}
