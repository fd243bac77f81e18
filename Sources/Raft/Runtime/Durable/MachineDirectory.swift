// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The directory of a ``DurableStateMachine``.
///
/// It is either in a member's data directory, or a temporary directory that is deleted with this
/// object.
final class MachineDirectory {
    let path: String
    private let dataDirectory: String?

    init(in dataDirectory: String?) throws(SystemError) {
        if let dataDirectory {
            path = "\(dataDirectory)/\(DurableLocation.name)"
        } else {
            path = try FileTree.makeTemporary()
        }
        self.dataDirectory = dataDirectory
    }

    deinit { if dataDirectory == nil { FileTree.discard(path) } }

    /// Whether the library has finished creating the files, and has not given them up since.
    var isComplete: Bool { hasMarker(DurableLocation.marker) }

    /// Whether there are no files, or only files that the library has marked for deletion.
    var isReplaceable: Bool {
        get throws(SystemError) {
            // Release 0.4.0 ignores the second marker, so both can exist after a rollback.
            if !isComplete, hasMarker(DurableLocation.replaceableMarker) { return true }
            guard Files.exists(path) else { return true }
            return try Files.list(path).allSatisfy { $0 == "lost+found" }
        }
    }

    /// Syncs the files, and then marks them as complete. The state machine must be closed.
    func markComplete() throws(SystemError) {
        try FileTree.sync(path)
        try replaceMarker(DurableLocation.replaceableMarker, by: DurableLocation.marker)
    }

    /// Allows the deletion of the files. The caller must know another source of all that they contain.
    func markReplaceable() throws(SystemError) {
        try replaceMarker(DurableLocation.marker, by: DurableLocation.replaceableMarker)
    }

    /// Deletes the files, under the same condition as ``markReplaceable()``.
    func empty() throws(SystemError) {
        guard dataDirectory != nil else { return }
        try markReplaceable()
        try Files.makeDurableDirectory(path)
        try FileTree.empty(path)
    }

    /// The path of the files that ``setAside()`` has kept; nil if there are none.
    var previousFiles: String? {
        dataDirectory.map { "\($0)/\(DurableLocation.previousName)" }.flatMap {
            Files.exists($0) ? $0 : nil
        }
    }

    /// Keeps the files in another directory, in place of those that were kept before. The state machine must be closed.
    func setAside() throws(SystemError) {
        guard let dataDirectory else { return }
        let destination: String = "\(dataDirectory)/\(DurableLocation.previousName)"
        try Files.makeDurableDirectory(destination)
        try FileTree.empty(destination)
        // A symbolic link or a mount point has to stay in place, so its files are copied.
        if (try? Files.readLink(path)) != nil || (try? Files.rename(path, to: destination)) == nil {
            try FileTree.copy(path, to: destination)
            try FileTree.sync(destination)
        }
        try Files.syncDirectory(dataDirectory)
    }

    /// Throws if the disk is nearly full, or if a test write to it fails.
    func checkDisk() throws {
        guard dataDirectory != nil else { return }
        // A failed transaction may have returned its space, so a disk that is nearly full counts as full. A file system
        // without a size, such as ramfs, reports a capacity of 0.
        let (capacity, freeBytes): (Int, Int) = try Files.space(at: path)
        guard capacity == 0 || freeBytes >= 64 << 20 else {
            throw RaftError(.noSpace, "only \(freeBytes) bytes are free in \(path)")
        }
        let name: String = "\(path)/.raft-disk-check"
        let file: FileDescriptor = try Files.open(name, [.write, .create])
        defer { file.close() }
        try Files.unlink(name)
        try Files.pwrite(file, [UInt8](repeating: 0xFF, count: 1 << 20), at: 0)
        try Files.fsync(file)
    }

    private func hasMarker(_ name: String) -> Bool {
        dataDirectory.map { Files.exists("\($0)/\(name)") } ?? false
    }

    private func replaceMarker(_ old: String, by new: String) throws(SystemError) {
        guard let dataDirectory else { return }
        if hasMarker(old) {
            try Files.rename("\(dataDirectory)/\(old)", to: "\(dataDirectory)/\(new)")
        } else {
            try Files.open("\(dataDirectory)/\(new)", [.write, .create]).close()
        }
        try Files.syncDirectory(dataDirectory)
    }
}
