// SPDX-License-Identifier: Apache-2.0

/// Synchronous access to the files in a member's data directory.
///
/// The caller provides the asynchrony: whole jobs run on a separate thread in production, and at
/// one instant of virtual time in simulation.
///
/// A power failure can lose written data until ``sync(_:)`` returns. It can undo the creation,
/// renaming or removal of a file until ``syncDirectory(_:)`` returns.
///
/// Paths are relative to the data directory and use `/`. An implementation must be safe to call
/// from several threads, provided that they do not use the same handle concurrently.
public protocol FileSystem: Sendable {
    /// A description of the directory, used only in human-readable messages.
    var location: String { get }

    /// Opens a file.
    /// - Parameters:
    ///   - path: The path, relative to the data directory.
    ///   - mode: Whether the file must exist, and whether it is writable.
    /// - Throws: `notFound` if a required file is missing, or `alreadyExists` if a new file exists.
    func open(_ path: String, _ mode: FileOpenMode) throws(FileError) -> FileHandle

    /// Closes a handle. Closing does not make data durable.
    func close(_ file: FileHandle)

    /// Returns the size of a file in bytes.
    /// - Throws: The system's error, such as `inputOutput`.
    func size(of file: FileHandle) throws(FileError) -> Int

    /// Returns the file system's capacity and free space, or `nil` if they are unknown.
    ///
    /// A quota may allow less, which becomes apparent only when an operation runs out of space.
    func space() -> FileSystemSpace?

    /// Reads up to `count` bytes and appends them to `buffer`.
    /// - Parameters:
    ///   - file: A file that is open in any mode.
    ///   - offset: The byte offset at which to start.
    ///   - count: The number of bytes to read.
    ///   - buffer: The destination, whose existing contents are kept.
    /// - Returns: The number of bytes read, which is less than `count` only at the end of the file.
    /// - Throws: The system's error, such as `inputOutput`.
    func read(
        _ file: FileHandle, at offset: Int, count: Int, into buffer: inout [UInt8]
    ) throws(FileError) -> Int

    /// Writes all of `bytes`, growing the file as needed.
    /// - Parameters:
    ///   - file: A file that is open for writing.
    ///   - offset: The byte offset at which to start. Any gap before it reads as zeros.
    ///   - bytes: The data to write.
    /// - Throws: `noSpace` or another error. Any part of the data may have been written.
    func write(_ file: FileHandle, at offset: Int, _ bytes: [UInt8]) throws(FileError)

    /// Writes several arrays one after the other, like ``write(_:at:_:)`` with their concatenation.
    ///
    /// The default implementation concatenates them.
    /// - Parameters:
    ///   - file: A file that is open for writing.
    ///   - offset: The byte offset of the first piece.
    ///   - pieces: The data to write.
    /// - Throws: `noSpace` or another error. Any part of the data may have been written.
    func write(_ file: FileHandle, at offset: Int, pieces: [[UInt8]]) throws(FileError)

    /// Makes everything written to the file durable (`fdatasync`).
    ///
    /// After an error, all data written since the last successful sync is in an unknown state. Do
    /// not use the handle again, and do not treat unsynced data that you read back as durable.
    /// - Throws: If any data written since the last successful sync may be lost.
    func sync(_ file: FileHandle) throws(FileError)

    /// Truncates a file to the given size, or extends it with zeros.
    /// - Parameters:
    ///   - file: A file that is open for writing.
    ///   - size: The new size in bytes.
    /// - Throws: The system's error, such as `inputOutput`.
    func truncate(_ file: FileHandle, to size: Int) throws(FileError)

    /// Renames a file atomically, replacing any file at the new path.
    /// - Parameters:
    ///   - path: The current path.
    ///   - newPath: A path in the same directory. It refers to either the old file or the new one
    ///     at all times, even after a power failure. Only ``DisasterRecovery`` also moves files and
    ///     directories into a subdirectory.
    /// - Throws: `notFound` if there is no such file.
    func rename(_ path: String, to newPath: String) throws(FileError)

    /// Removes a file.
    /// - Throws: `notFound` if there is no such file.
    func remove(_ path: String) throws(FileError)

    /// Returns the names in a directory, sorted. The path `""` is the data directory.
    /// - Throws: `notFound` if there is no such directory.
    func list(_ directory: String) throws(FileError) -> [String]

    /// Creates a directory unless it already exists.
    /// - Throws: The system's error, such as `inputOutput`.
    func createDirectory(_ path: String) throws(FileError)

    /// Makes a directory's entries durable. The path `""` is the data directory.
    /// - Throws: If changes to the directory may be lost.
    func syncDirectory(_ path: String) throws(FileError)

    /// Acquires an exclusive lock, which is held until it is released or the process exits.
    /// - Throws: `locked` if the lock is already held.
    func lock(_ path: String) throws(FileError)

    /// Releases a lock; does nothing if it is not held.
    func unlock(_ path: String)
}

extension FileSystem {
    /// Concatenates the pieces, and writes them at once.
    public func write(_ file: FileHandle, at offset: Int, pieces: [[UInt8]]) throws(FileError) {
        try write(file, at: offset, pieces.reduce(into: []) { $0 += $1 })
    }
}

/// The capacity and free space of a file system.
public struct FileSystemSpace: Hashable, Sendable {
    /// The total size in bytes.
    public let capacity: Int
    /// The number of bytes available for writing.
    public let freeBytes: Int

    /// Creates a value from a capacity and a number of free bytes.
    public init(capacity: Int, freeBytes: Int) {
        self.capacity = capacity
        self.freeBytes = freeBytes
    }
}

/// An open file.
public struct FileHandle: Hashable, Sendable {
    /// A number that is meaningful only to the file system that issued it.
    public let rawValue: Int32

    /// Creates a handle. Only file system implementations call this initializer.
    public init(rawValue: Int32) { self.rawValue = rawValue }
}

/// Another name for ``FileHandle``, for files that also import Foundation.
///
/// To make the plain name mean Foundation's class there, add `import class Foundation.FileHandle`.
@_documentation(visibility: internal)
public typealias RaftFileHandle = FileHandle

/// How a file is opened.
public enum FileOpenMode: Sendable {
    /// Opens an existing file for reading.
    case read
    /// Opens an existing file for reading and writing.
    case update
    /// Creates a file for reading and writing. The file must not exist yet.
    case create
}

/// An error from a file operation, with the operation, the path and the reason.
public struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The failure reasons that a caller can act on.
    public enum Reason: Hashable, Sendable {
        /// No such file or directory.
        case notFound
        /// The file or directory already exists.
        case alreadyExists
        /// The device or quota is full.
        case noSpace
        /// The device reported an I/O error.
        case inputOutput
        /// Another process holds the lock.
        case locked
        /// The process lacks permission.
        case permissionDenied
        /// A component of the path is a file where a directory is required.
        case notADirectory
        /// The file system is mounted read-only.
        case readOnly
        /// Any other error, with the system's error number.
        case other(Int32)
    }

    /// The operation, such as `"open"`.
    public let operation: String
    /// The file, relative to the member's directory.
    public let path: String
    /// The reason for the failure.
    public let reason: Reason

    /// Creates an error.
    public init(_ operation: String, _ path: String, _ reason: Reason) {
        self.operation = operation
        self.path = path
        self.reason = reason
    }

    /// A one-line description for logging.
    public var description: String {
        let why =
            switch reason {
            case .notFound: "no such file or directory"
            case .alreadyExists: "already exists"
            case .noSpace: "no space left on the device"
            case .inputOutput: "input/output error"
            case .locked: "locked by another process"
            case .permissionDenied: "permission denied"
            case .notADirectory: "not a directory"
            case .readOnly: "on a read-only file system"
            case .other(let number): "error \(number)"
            }
        return "\(operation) \(path.isEmpty ? "." : path): \(why)"
    }
}
