// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The directory of a ``DurableStateMachine``.
///
/// It is either in a member's data directory, or a temporary directory that is deleted with this
/// object.
final class MachineDirectory {
    let path: String
    /// Whether the library has finished creating the files, and has not given them up since.
    private(set) var isComplete: Bool = false
    private let dataDirectory: String?
    private let volume: any MachineVolume

    /// - Parameter location: nil for a temporary directory.
    init(at location: DurableLocation?) throws {
        (dataDirectory, volume) = (
            location?.dataDirectory, location?.volume ?? POSIXMachineVolume()
        )
        if let location {
            path = "\(location.dataDirectory)/\(DurableLocation.name)"
        } else {
            path = try FileTree.makeTemporary()
        }
        guard let dataDirectory else { return }
        let names: [String] = try volume.list(dataDirectory)
        isComplete = names.contains(DurableLocation.marker)
        // Both markers can exist after a crash, or after a rollback to release 0.4.0, which ignores the second one. If
        // it stayed, losing the first one would allow the deletion of files that are in use.
        if isComplete, names.contains(DurableLocation.replaceableMarker) {
            try replaceMarker(DurableLocation.replaceableMarker, by: DurableLocation.marker)
        }
    }

    deinit { if dataDirectory == nil { FileTree.discard(path) } }

    /// Whether there are no files, or only files that the library has marked for deletion.
    var isReplaceable: Bool {
        get throws {
            if !isComplete, try has(DurableLocation.replaceableMarker) { return true }
            guard try has(DurableLocation.name) else { return true }
            return try volume.list(path).allSatisfy { $0 == "lost+found" }
        }
    }

    /// Syncs the files, and then marks them as complete. The state machine must be closed.
    func markComplete() throws {
        try volume.syncTree(path)
        try replaceMarker(DurableLocation.replaceableMarker, by: DurableLocation.marker)
        isComplete = true
    }

    /// Allows the deletion of the files. The caller must know another source of all that they contain.
    func markReplaceable() throws {
        try replaceMarker(DurableLocation.marker, by: DurableLocation.replaceableMarker)
        isComplete = false
    }

    /// Deletes the files, under the same condition as ``markReplaceable()``.
    func empty() throws {
        guard dataDirectory != nil else { return }
        try markReplaceable()
        try volume.makeDurableDirectory(path)
        try volume.emptyTree(path)
    }

    /// The paths of the files that ``setAside()`` has kept, separated by commas; nil if there are none.
    var previousFiles: String? {
        guard let dataDirectory, let names = try? volume.list(dataDirectory) else { return nil }
        let kept: [String] = DurableLocation.previousNames.filter(names.contains)
            .map { "\(dataDirectory)/\($0)" }.filter { (try? volume.list($0).isEmpty) != true }
        return kept.isEmpty ? nil : kept.joined(separator: ", ")
    }

    /// Keeps the files in another directory. The state machine must be closed.
    /// - Returns: False if all such directories are in use. Nothing has changed then.
    func setAside() throws -> Bool {
        guard let dataDirectory else { return true }
        for name in DurableLocation.previousNames {
            let destination: String = "\(dataDirectory)/\(name)"
            guard try !has(name) || volume.list(destination).isEmpty else { continue }
            try volume.makeDurableDirectory(destination)
            try volume.moveTree(path, to: destination)
            try volume.syncDirectory(dataDirectory)
            return true
        }
        return false
    }

    /// Throws if the disk is nearly full, or if a test write to it fails.
    func checkDisk() throws {
        guard dataDirectory != nil else { return }
        // A failed transaction may have returned its space, so a disk that is nearly full counts as full. A file system
        // without a size, such as ramfs, reports a capacity of 0.
        let space: FileSystemSpace = try volume.space(at: path)
        guard space.capacity == 0 || space.freeBytes >= 64 << 20 else {
            throw RaftError(.noSpace, "only \(space.freeBytes) bytes are free in \(path)")
        }
        try volume.testWrite(in: path)
    }

    /// Whether the data directory has an entry. A disk error is thrown, so that it cannot pass for missing files.
    private func has(_ name: String) throws -> Bool {
        guard let dataDirectory else { return false }
        return try volume.list(dataDirectory).contains(name)
    }

    private func replaceMarker(_ old: String, by new: String) throws {
        guard let dataDirectory else { return }
        // A power cut during a rename can lose both names. With both markers, the files count as complete.
        try volume.createFile("\(dataDirectory)/\(new)")
        try volume.syncDirectory(dataDirectory)
        guard try has(old) else { return }
        try volume.removeFile("\(dataDirectory)/\(old)")
        try volume.syncDirectory(dataDirectory)
    }
}
