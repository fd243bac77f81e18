// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The whole state of a simulated disk. It is a value type, so cloning a disk only has to copy it.
struct SimulatedDiskState {
    struct OpenFile {
        let number: Int
        let path: String
        let isWritable: Bool
    }

    /// The files, indexed by file number, like inodes. Elements are never removed, so the numbers are stable.
    var files: [SimulatedFile] = []
    /// The directories by path. The path `""` is the member's data directory.
    var directories: [String: SimulatedDirectory] = ["": SimulatedDirectory()]
    var handles: [FileHandle: OpenFile] = [:]
    var locks: [String] = []
    var operationCount = 0
    /// The number of operations started, indexed by the raw value of the operation.
    var counts = Array(repeating: 0, count: SimulatedDisk.Operation.allCases.count)
    var stopsAfter: Int?
    var failures: [SimulatedDiskFailure] = []
    var fullness: FullDisk? {
        didSet { if fullness != oldValue { earlierFaults.shortages += 1 } }
    }
    var capacity: Int?
    /// True if the page cache may hide data loss, by showing bytes that are neither durable nor waiting for a sync.
    var hidesSomething = false
    /// The injected failures that have taken effect since the process started.
    var incidents = DiskIncidents()
    /// The counts of disk errors and space shortages that ``incidents`` lacks: those from before the last kill or power
    /// failure, and one shortage for each change of the disk's capacity or fullness.
    var earlierFaults: (errors: Int, shortages: Int) = (0, 0)
    /// The new names of the files that a power failure destroyed while they were being renamed.
    var namesLostInRenames: [String] = []
    private var lastHandle: Int32 = 0

    /// Returns what a path refers to. Like ``opened(_:_:)``, it is `mutating` only to avoid a copy of the state.
    mutating func entry(_ path: String) -> SimulatedDirectory.Target? {
        let (directory, name) = Self.split(path)
        return directories[directory]?.visible[name]
    }

    mutating func newHandle(_ number: Int, _ path: String, isWritable: Bool) -> FileHandle {
        // Handle numbers are never reused, so the use of a handle from an earlier incarnation fails.
        lastHandle += 1
        let handle = FileHandle(rawValue: lastHandle)
        handles[handle] = OpenFile(number: number, path: path, isWritable: isWritable)
        return handle
    }

    // Returns the open file for a handle. It is `mutating` only so that the call does not copy the disk's whole state.
    mutating func opened(
        _ file: FileHandle, _ operation: String
    ) throws(FileError) -> OpenFile {
        guard let open = handles[file] else {
            throw FileError(operation, "handle \(file.rawValue)", .other(9))
        }
        return open
    }

    /// Applies one unsynced change to the entries of a directory.
    mutating func change(
        _ directory: String, _ names: [(name: String, target: SimulatedDirectory.Target?)],
        _ operation: String
    ) throws(FileError) {
        guard directories[directory] != nil else {
            throw FileError(operation, "\(directory)/\(names[0].name)", .notFound)
        }
        directories[directory]?.change(names)
    }

    /// Moves a file, or a directory without subdirectories, to another directory.
    mutating func move(_ target: SimulatedDirectory.Target, from path: String, to newPath: String)
        throws(FileError)
    {
        for (place, value) in [(newPath, target), (path, nil)] {
            let (directory, name): (String, String) = Self.split(place)
            try change(directory, [(name, value)], "rename")
            directories[directory]?.sync()
        }
        if target == .directory { directories[newPath] = directories.removeValue(forKey: path) }
    }

    /// Counts an operation, and throws if a failure is scheduled for it or the machine has stopped.
    mutating func begin(_ operation: SimulatedDisk.Operation, _ path: String) throws(FileError) {
        do throws(SimulatedFailure) {
            try count(operation)
        } catch {
            throw FileError("\(operation)", path, error.reason)
        }
    }

    mutating func count(_ operation: SimulatedDisk.Operation) throws(SimulatedFailure) {
        if let stopsAfter, operationCount >= stopsAfter {
            throw SimulatedFailure(reason: SimulatedDisk.stopped, partial: 0, isInjected: false)
        }
        counts[operation.rawValue] += 1
        if operation.changesSomething { operationCount += 1 }
        guard !failures.isEmpty else { return }
        for slot in failures.indices where failures[slot].operation == operation {
            failures[slot].number -= 1
            guard failures[slot].number == 0 else { continue }
            let failure = failures.remove(at: slot)
            if failure.reason == .noSpace {
                incidents.refusedForSpace += 1
            } else {
                incidents.failedOperations += 1
            }
            throw SimulatedFailure(
                reason: failure.reason, partial: failure.partial, isInjected: true)
        }
    }

    /// Frees the contents of files that no directory entry (durable, visible or pending) and no open handle refers to.
    mutating func forgetUnnamed() {
        var isNamed = Array(repeating: false, count: files.count)
        func note(_ target: SimulatedDirectory.Target?) {
            if case .file(let number)? = target { isNamed[number] = true }
        }
        for directory in directories.values {  // unordered: a set of numbers is gathered
            for target in directory.durable.values { note(target) }  // unordered: as above
            for target in directory.visible.values { note(target) }  // unordered: as above
            for change in directory.pending {
                for (_, target) in change.names { note(target) }
            }
        }
        for handle in handles.values { isNamed[handle.number] = true }  // unordered: as above
        for number in files.indices where !isNamed[number] { files[number] = SimulatedFile() }
    }

    /// Splits a path into its directory and its last component.
    static func split(_ path: String) -> (directory: String, name: String) {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return ("", path) }
        return (String(path[..<slash]), String(path[path.utf8.index(after: slash)...]))
    }
}
