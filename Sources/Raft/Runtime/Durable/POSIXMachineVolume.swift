// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The operating system's files, as a ``MachineVolume``.
struct POSIXMachineVolume: MachineVolume {
    func list(_ directory: String) throws -> [String] { try Files.list(directory) }

    func createFile(_ path: String) throws { try Files.open(path, [.write, .create]).close() }

    func removeFile(_ path: String) throws { try Files.unlink(path) }

    func makeDurableDirectory(_ path: String) throws { try Files.makeDurableDirectory(path) }

    func syncDirectory(_ path: String) throws { try Files.syncDirectory(path) }

    func syncTree(_ directory: String) throws { try FileTree.sync(directory) }

    func emptyTree(_ directory: String) throws { try FileTree.empty(directory) }

    func moveTree(_ directory: String, to destination: String) throws {
        // A symbolic link or a mount point has to stay in place, so its files are copied.
        if (try? Files.readLink(directory)) != nil
            || (try? Files.rename(directory, to: destination)) == nil
        {
            // An interrupted copy must not pass for a whole one. The original is still there, so it can be redone.
            let partial: String = destination + ".partial"
            // After a failure, the copy would keep the log's disk full.
            defer { FileTree.discard(partial) }
            try Files.makeDurableDirectory(partial)
            try FileTree.empty(partial)
            try FileTree.copy(directory, to: partial)
            try FileTree.sync(partial)
            try Files.rename(partial, to: destination)
        }
    }

    func space(at directory: String) throws -> FileSystemSpace {
        let (capacity, freeBytes): (Int, Int) = try Files.space(at: directory)
        return FileSystemSpace(capacity: capacity, freeBytes: freeBytes)
    }

    func testWrite(in directory: String) throws {
        let name: String = "\(directory)/.raft-disk-check"
        let file: FileDescriptor = try Files.open(name, [.write, .create])
        defer { file.close() }
        try Files.unlink(name)
        try Files.pwrite(file, [UInt8](repeating: 0xFF, count: 1 << 20), at: 0)
        try Files.fsync(file)
    }
}
