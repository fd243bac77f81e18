// SPDX-License-Identifier: Apache-2.0

public import Raft

/// An in-memory file system that can lose data in the ways that a real one can.
///
/// Each file has durable contents and an ordered list of unsynced changes. Reads see both, as
/// through a page cache. Directories track their entries in the same way.
///
/// ``kill()`` simulates the end of the process, and ``crash(_:random:)`` a power failure. You can
/// also make an operation fail with ``fail(_:number:with:partial:)``, or stop the machine at a
/// given operation with ``stop(after:)``.
///
/// The disk is deterministic: the same calls and random numbers produce the same bytes. Use it from
/// one thread only.
public final class SimulatedDisk: FileSystem, @unchecked Sendable {
    // The class is not really thread-safe. `@unchecked Sendable` is sound because the simulation runs on one thread.
    var state = SimulatedDiskState()

    /// Creates an empty disk.
    public init() {}

    /// Returns a copy of the disk with the same contents, unsynced changes, open files, locks and faults.
    public func clone() -> SimulatedDisk {
        let copy = SimulatedDisk()
        copy.state = state
        return copy
    }

    /// The number of mutating operations started, which excludes reading, listing and closing.
    public var operationCount: Int { state.operationCount }

    /// Returns the number of operations of the given kind that have been started.
    public func count(of operation: Operation) -> Int { state.counts[operation.rawValue] }

    /// True if the page cache may hide data loss, by showing bytes that are neither durable nor waiting for a sync.
    var hidesSomething: Bool { state.hidesSomething }

    /// The injected disk failures that took effect since the last ``kill()`` or ``crash(_:random:)``.
    public internal(set) var incidents: DiskIncidents {
        get { state.incidents }
        set { state.incidents = newValue }
    }

    /// The maximum total size of all files in bytes, or nil for no limit.
    package var capacity: Int? {
        get { state.capacity }
        set {
            state.capacity = newValue
            state.earlierFaults.shortages += 1
        }
    }

    /// How often a disk operation has failed, and how often space was limited or refused, across all restarts.
    var faultHistory: (errors: Int, shortages: Int) {
        (
            state.earlierFaults.errors + incidents.failedOperations + incidents.failedReads,
            state.earlierFaults.shortages + incidents.refusedForSpace
        )
    }

    /// The total size in bytes of all files that are linked in a directory.
    package var usedBytes: Int {
        var sum: Int = 0
        for directory in state.directories.values {  // unordered: a sum
            for case .file(let number) in directory.visible.values {  // unordered: a sum
                sum += state.files[number].visible.count
            }
        }
        return sum
    }

    // MARK: FileSystem

    /// A fixed description, because a simulated disk has no path.
    public var location: String { "simulated disk" }

    /// Opens a file.
    public func open(_ path: String, _ mode: FileOpenMode) throws(FileError) -> FileHandle {
        switch mode {
        case .read, .update:
            try state.begin(.open, path)
            guard case .file(let number)? = state.entry(path) else {
                throw FileError("open", path, .notFound)
            }
            return state.newHandle(number, path, isWritable: mode == .update)
        case .create:
            try state.begin(.create, path)
            guard state.entry(path) == nil else { throw FileError("open", path, .alreadyExists) }
            if case .everything? = state.fullness { throw refused("open", path) }
            state.files.append(SimulatedFile())
            let number = state.files.count - 1
            let (directory, name) = SimulatedDiskState.split(path)
            try state.change(directory, [(name, .file(number))], "open")
            return state.newHandle(number, path, isWritable: true)
        }
    }

    /// Closes a handle.
    public func close(_ file: FileHandle) { state.handles[file] = nil }

    /// Returns the size of a file in bytes.
    public func size(of file: FileHandle) throws(FileError) -> Int {
        let open = try state.opened(file, "size")
        try state.begin(.read, open.path)
        return state.files[open.number].visible.count
    }

    /// Reports zero free bytes if all writes are refused, and otherwise returns `nil`.
    ///
    /// A disk that refuses only growth models a quota, which is not visible in the free space.
    public func space() -> FileSystemSpace? {
        if state.fullness == .everything { return FileSystemSpace(capacity: 1 << 40, freeBytes: 0) }
        return capacity.map { FileSystemSpace(capacity: $0, freeBytes: max(0, $0 - usedBytes)) }
    }

    /// Reads from a file, including its unsynced changes.
    public func read(
        _ file: FileHandle, at offset: Int, count: Int, into buffer: inout [UInt8]
    ) throws(FileError) -> Int {
        let open = try state.opened(file, "read")
        try state.begin(.read, open.path)
        let length = state.files[open.number].visible.count
        guard offset < length else { return 0 }
        let end = min(length, offset + count)
        if state.files[open.number].unreadable.contains(where: { $0.overlaps(offset..<end) }) {
            state.incidents.failedReads += 1
            throw FileError("read", open.path, .inputOutput)
        }
        buffer.append(contentsOf: state.files[open.number].visible[offset..<end])
        return end - offset
    }

    /// Writes to the page cache.
    public func write(_ file: FileHandle, at offset: Int, _ bytes: [UInt8]) throws(FileError) {
        let open = try state.opened(file, "write")
        guard open.isWritable else { throw FileError("write", open.path, .permissionDenied) }
        do throws(SimulatedFailure) {
            try state.count(.write)
        } catch {
            // A write that fails may be partial: the bytes that were written before the failure stay in the file.
            write(bytes.prefix(error.partial), at: offset, open)
            throw FileError("write", open.path, error.reason)
        }
        let growth: Int = offset + bytes.count - state.files[open.number].visible.count
        let exceedsCapacity: Bool = capacity.map { growth > 0 && usedBytes + growth > $0 } ?? false
        if let fullness = state.fullness ?? (exceedsCapacity ? .growth : nil) {
            let room = room(at: offset, for: bytes.count, in: open, fullness)
            if room < bytes.count {
                write(bytes.prefix(room), at: offset, open)
                throw refused("write", open.path)
            }
        }
        state.files[open.number].change(.write(offset: offset, bytes))
    }

    private func write(
        _ part: ArraySlice<UInt8>, at offset: Int, _ open: SimulatedDiskState.OpenFile
    ) {
        guard !part.isEmpty else { return }
        state.files[open.number].change(.write(offset: offset, Array(part)))
    }

    /// Returns how many bytes of a write still fit on a full disk.
    private func room(
        at offset: Int, for count: Int, in open: SimulatedDiskState.OpenFile, _ fullness: FullDisk
    ) -> Int {
        switch fullness {
        case .everything: return 0
        case .growth:
            // The file's last block is already allocated, so the file can grow to the end of that block.
            let block = Self.sectorLength
            let size = (state.files[open.number].visible.count + block - 1) / block * block
            return max(0, min(count, size - offset))
        }
    }

    private func refused(_ operation: String, _ path: String) -> FileError {
        state.incidents.refusedForSpace += 1
        return FileError(operation, path, .noSpace)
    }

    /// Makes a file's changes durable.
    ///
    /// An injected failure drops the changes instead, as on Linux. They stay visible until
    /// ``dropCaches()`` or ``crash(_:random:)`` but are never written, and the next sync succeeds.
    public func sync(_ file: FileHandle) throws(FileError) {
        let open = try state.opened(file, "sync")
        do throws(SimulatedFailure) {
            try state.count(.sync)
        } catch {
            if error.isInjected, !state.files[open.number].pending.isEmpty {
                state.files[open.number].pending.removeAll()
                state.hidesSomething = true
                state.incidents.droppedSyncs += 1
            }
            throw FileError("sync", open.path, error.reason)
        }
        state.files[open.number].sync()
    }

    /// Truncates a file to the given size, or extends it with zeros.
    public func truncate(_ file: FileHandle, to size: Int) throws(FileError) {
        let open = try state.opened(file, "truncate")
        guard open.isWritable else { throw FileError("truncate", open.path, .permissionDenied) }
        try state.begin(.truncate, open.path)
        state.files[open.number].change(.truncate(size))
    }

    /// Renames a file or directory. A move to another directory syncs both directories.
    public func rename(_ path: String, to newPath: String) throws(FileError) {
        try state.begin(.rename, path)
        let (directory, name) = SimulatedDiskState.split(newPath)

        guard let target = state.entry(path) else {
            throw FileError("rename", path, .notFound)
        }
        guard SimulatedDiskState.split(path).directory == directory else {
            return try state.move(target, from: path, to: newPath)
        }
        let oldName = SimulatedDiskState.split(path).name
        try state.change(directory, [(oldName, nil), (name, target)], "rename")
        if case .file(let number) = target { state.files[number].named() }
    }

    /// Unlinks a file. Open handles can still use it.
    public func remove(_ path: String) throws(FileError) {
        try state.begin(.remove, path)
        guard case .file? = state.entry(path) else { throw FileError("remove", path, .notFound) }
        let (directory, name) = SimulatedDiskState.split(path)
        try state.change(directory, [(name, nil)], "remove")
    }

    /// Returns the names in a directory, sorted.
    public func list(_ directory: String) throws(FileError) -> [String] {
        try state.begin(.list, directory)
        guard let names = state.directories[directory]?.visible.keys else {
            throw FileError("list", directory, .notFound)
        }
        return names.sorted()
    }

    /// Creates a directory.
    public func createDirectory(_ path: String) throws(FileError) {
        try state.begin(.createDirectory, path)
        guard state.directories[path] == nil else { return }
        let (directory, name) = SimulatedDiskState.split(path)
        try state.change(directory, [(name, .directory)], "createDirectory")
        state.directories[path] = SimulatedDirectory()
    }

    /// Makes the changes to a directory's entries durable.
    public func syncDirectory(_ path: String) throws(FileError) {
        try state.begin(.syncDirectory, path)
        guard state.directories[path] != nil else {
            throw FileError("syncDirectory", path, .notFound)
        }
        state.directories[path]?.sync()
    }

    /// Releases the file lock at a path.
    public func unlock(_ path: String) { state.locks.removeAll { $0 == path } }

    /// Acquires the file lock at a path, which is held until ``unlock(_:)``, ``kill()`` or ``crash(_:random:)``.
    public func lock(_ path: String) throws(FileError) {
        try state.begin(.lock, path)
        guard !state.locks.contains(path) else { throw FileError("lock", path, .locked) }
        state.locks.append(path)
    }
}
