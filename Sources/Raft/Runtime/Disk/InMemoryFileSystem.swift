// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A ``FileSystem`` in memory, for tests and benchmarks of real nodes.
///
/// To restart a node, give it the same instance again. This class is thread-safe.
public final class InMemoryFileSystem: FileSystem {
    private struct State {
        var files: [String: MemoryFile] = [:]
        var directories: Set<String> = [""]
        var handles: [Int32: (file: MemoryFile, isWritable: Bool)] = [:]
        var lastHandle: Int32 = 0
        var locks: Set<String> = []
    }

    private let state: Locked<State> = Locked(State())

    /// Creates an empty directory.
    public init() {}

    /// The name of this file system in messages, which is always `memory`.
    public var location: String { "memory" }

    /// Returns `nil`, because a file system in memory has no fixed capacity.
    public func space() -> FileSystemSpace? { nil }

    /// Opens a file.
    public func open(_ path: String, _ mode: FileOpenMode) throws(FileError) -> FileHandle {
        try state.withLock { state throws(FileError) in
            if mode == .create, state.directories.contains(Self.parent(of: path)) {
                guard state.files[path] == nil else {
                    throw FileError("open", path, .alreadyExists)
                }
                state.files[path] = MemoryFile()
            }
            guard let file = state.files[path] else { throw FileError("open", path, .notFound) }
            state.lastHandle &+= 1
            state.handles[state.lastHandle] = (file, mode != .read)
            return FileHandle(rawValue: state.lastHandle)
        }
    }

    /// Closes a handle.
    public func close(_ file: FileHandle) { state.withLock { $0.handles[file.rawValue] = nil } }

    /// Returns the size of a file in bytes.
    public func size(of file: FileHandle) throws(FileError) -> Int { try access(file) { $0.size } }

    /// Reads up to `count` bytes and appends them to `buffer`.
    public func read(_ file: FileHandle, at offset: Int, count: Int, into buffer: inout [UInt8])
        throws(FileError) -> Int
    {
        try access(file) { $0.read(at: offset, count: count, into: &buffer) }
    }

    /// Writes all of `bytes`, growing the file as needed.
    public func write(_ file: FileHandle, at offset: Int, _ bytes: [UInt8]) throws(FileError) {
        try access(file, writing: true) { $0.write(bytes, at: offset) }
    }

    /// Does nothing, because a file in memory has no disk to sync to.
    public func sync(_ file: FileHandle) throws(FileError) {}

    /// Truncates a file to the given size, or extends it with zeros.
    public func truncate(_ file: FileHandle, to size: Int) throws(FileError) {
        try access(file, writing: true) { $0.resize(to: size) }
    }

    /// Renames a file or a directory.
    public func rename(_ path: String, to newPath: String) throws(FileError) {
        try state.withLock { state throws(FileError) in
            let moved: [String] = (state.files.keys.sorted() + state.directories.sorted()).filter {
                $0 == path || $0.hasPrefix(path + "/")
            }
            guard !moved.isEmpty else { throw FileError("rename", path, .notFound) }
            for old in moved {
                let new: String = newPath + old.dropFirst(path.count)
                if state.directories.remove(old) != nil { state.directories.insert(new) }
                if let file = state.files.removeValue(forKey: old) { state.files[new] = file }
            }
        }
    }

    /// Removes a file.
    public func remove(_ path: String) throws(FileError) {
        guard state.withLock({ $0.files.removeValue(forKey: path) != nil }) else {
            throw FileError("remove", path, .notFound)
        }
    }

    /// Returns the names in a directory, sorted.
    public func list(_ directory: String) throws(FileError) -> [String] {
        try state.withLock { state throws(FileError) in
            guard state.directories.contains(directory) else {
                throw FileError("list", directory, .notFound)
            }
            return state.directories.union(state.files.keys).sorted().filter {
                Self.parent(of: $0) == directory
            }
            .compactMap { $0.split(separator: "/").last.map(String.init) }
        }
    }

    /// Creates a directory unless it already exists.
    public func createDirectory(_ path: String) throws(FileError) {
        state.withLock { _ = $0.directories.insert(path) }
    }

    /// Does nothing, because a directory in memory has no disk to sync to.
    public func syncDirectory(_ path: String) throws(FileError) {}

    /// Acquires an exclusive lock.
    public func lock(_ path: String) throws(FileError) {
        guard state.withLock({ $0.locks.insert(path).inserted }) else {
            throw FileError("lock", path, .locked)
        }
    }

    /// Releases a lock.
    public func unlock(_ path: String) { state.withLock { _ = $0.locks.remove(path) } }

    private static func parent(of path: String) -> String {
        String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    }

    private func access<Value: Sendable>(
        _ handle: FileHandle, writing: Bool = false, _ body: (MemoryFile) -> Value
    ) throws(FileError) -> Value {
        try state.withLock { state throws(FileError) in
            guard let (file, isWritable) = state.handles[handle.rawValue], isWritable || !writing
            else {
                throw FileError("access", "file \(handle.rawValue)", .permissionDenied)
            }
            return body(file)
        }
    }
}

/// The contents of a file. Pages of zeros share their memory, because the log fills its segments in advance.
private final class MemoryFile {
    private(set) var size: Int = 0
    private var pages: [[UInt8]] = []

    private static var pageBytes: Int { 64 << 10 }
    private static let zeros: [UInt8] = Array(repeating: 0, count: pageBytes)

    func resize(to new: Int) {
        let count: Int = (new + Self.pageBytes - 1) / Self.pageBytes
        if count < pages.count { pages.removeLast(pages.count - count) }
        pages += repeatElement(Self.zeros, count: count - pages.count)
        let used: Int = new % Self.pageBytes
        if new < size, used > 0 {
            pages[count - 1].replaceSubrange(used..., with: Self.zeros[used...])
        }
        size = new
    }

    func read(at offset: Int, count: Int, into buffer: inout [UInt8]) -> Int {
        let available: Int = max(0, min(count, size - offset))
        forEachPage(at: offset, count: available) { page, range, _ in buffer += pages[page][range] }
        return available
    }

    func write(_ bytes: [UInt8], at offset: Int) {
        guard !bytes.isEmpty else { return }
        if offset + bytes.count > size { resize(to: offset + bytes.count) }
        forEachPage(at: offset, count: bytes.count) { page, range, done in
            unsafe bytes.withUnsafeBytes { all in
                let part: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
                    rebasing: all[done..<done + range.count])
                if range.count == Self.pageBytes,
                    stride(from: 0, to: range.count, by: 8).allSatisfy({
                        unsafe part.loadUnaligned(fromByteOffset: $0, as: UInt64.self) == 0
                    })
                {
                    return pages[page] = Self.zeros
                }
                unsafe pages[page].withUnsafeMutableBytes {
                    unsafe UnsafeMutableRawBufferPointer(rebasing: $0[range]).copyMemory(from: part)
                }
            }
        }
    }

    private func forEachPage(
        at offset: Int, count: Int, _ body: (_ page: Int, Range<Int>, _ done: Int) -> Void
    ) {
        var done: Int = 0
        while done < count {
            let (page, start): (Int, Int) = (offset + done).quotientAndRemainder(
                dividingBy: Self.pageBytes)
            let length: Int = min(Self.pageBytes - start, count - done)
            body(page, start..<start + length, done)
            done += length
        }
    }
}
