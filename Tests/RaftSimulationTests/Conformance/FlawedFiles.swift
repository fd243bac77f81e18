// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation
import SwiftRaftPlatform

/// A file system on a simulated disk, with one mistake.
final class FlawedFiles: FileSystem {
    enum Mistake: String, CaseIterable {
        case syncDoesNothing = "a sync that does nothing"
        case directorySyncDoesNothing = "a sync of a directory that does nothing"
        case renameRemovesFirst = "a rename that removes its target first"
        case renameCopies = "a rename that copies, and syncs nothing"
        case writesAreShifted = "writes that are moved, and so share blocks"
        case writesWait = "writes that wait in memory until the file is closed"
        case readsAreShort = "a read that returns less than there is"
        case readsReplace = "a read that replaces what is in the buffer"
        case createTruncates = "creating a file that empties the one that is there"
        case gapsAreClosed = "a write beyond the end that leaves no gap"
        case extensionKeepsBytes = "extending a file shows what was cut off"
        case listIsUnordered = "names in no order"
        case lockIsForAll = "a lock that everybody gets"
        case missingIsOther = "a missing file called something else"
    }

    private let disk: SimulatedDisk
    private let mistake: Mistake
    private let waiting = Locked<[FileHandle: [(offset: Int, bytes: [UInt8])]]>([:])

    init(_ disk: SimulatedDisk, _ mistake: Mistake) {
        self.disk = disk
        self.mistake = mistake
    }

    var location: String { disk.location }
    func space() -> FileSystemSpace? { disk.space() }

    func open(_ path: String, _ mode: FileOpenMode) throws(FileError) -> FileHandle {
        if mistake == .createTruncates, case .create = mode,
            let file = try? disk.open(path, .update)
        {
            try disk.truncate(file, to: 0)
            return file
        }
        do throws(FileError) { return try disk.open(path, mode) } catch {
            throw mistake == .missingIsOther ? FileError("open", path, .other(1)) : error
        }
    }

    func close(_ file: FileHandle) {
        for write in waiting.withLock({ $0.removeValue(forKey: file) ?? [] }) {
            try? disk.write(file, at: write.offset, write.bytes)
        }
        disk.close(file)
    }

    func size(of file: FileHandle) throws(FileError) -> Int {
        try disk.size(of: file) - (mistake == .writesAreShifted ? 16 : 0)
    }

    func read(
        _ file: FileHandle, at offset: Int, count: Int, into buffer: inout [UInt8]
    ) throws(FileError) -> Int {
        if mistake == .readsReplace { buffer = [] }
        let most = mistake == .readsAreShort ? 1 << 20 : .max
        let shift = mistake == .writesAreShifted ? 16 : 0
        return try disk.read(file, at: offset + shift, count: min(count, most), into: &buffer)
    }

    func write(_ file: FileHandle, at offset: Int, _ bytes: [UInt8]) throws(FileError) {
        if mistake == .writesWait {
            return waiting.withLock { $0[file, default: []].append((offset, bytes)) }
        }
        let shift = mistake == .writesAreShifted ? 16 : 0
        if shift > 0, offset == 0 { try disk.write(file, at: 0, [UInt8](repeating: 1, count: 16)) }
        let end = mistake == .gapsAreClosed ? try disk.size(of: file) : .max
        try disk.write(file, at: min(offset + shift, end), bytes)
    }

    func sync(_ file: FileHandle) throws(FileError) {
        if mistake != .syncDoesNothing { try disk.sync(file) }
    }

    func truncate(_ file: FileHandle, to size: Int) throws(FileError) {
        if mistake == .extensionKeepsBytes, size > (try disk.size(of: file)) {
            return try disk.write(file, at: size - 1, [1])
        }
        try disk.truncate(file, to: size + (mistake == .writesAreShifted ? 16 : 0))
    }

    func rename(_ path: String, to newPath: String) throws(FileError) {
        if mistake == .renameRemovesFirst, (try? disk.remove(newPath)) != nil {
            try disk.syncDirectory("")
        }
        guard mistake == .renameCopies else { return try disk.rename(path, to: newPath) }
        let old = try disk.open(path, .read)
        var bytes: [UInt8] = []
        _ = try disk.read(old, at: 0, count: 8 << 20, into: &bytes)
        try? disk.remove(newPath)
        try disk.write(try disk.open(newPath, .create), at: 0, bytes)
        try disk.remove(path)
    }

    func remove(_ path: String) throws(FileError) { try disk.remove(path) }

    func list(_ directory: String) throws(FileError) -> [String] {
        let names = try disk.list(directory)
        return mistake == .listIsUnordered ? names.reversed() : names
    }

    func createDirectory(_ path: String) throws(FileError) { try disk.createDirectory(path) }

    func syncDirectory(_ path: String) throws(FileError) {
        if mistake != .directorySyncDoesNothing { try disk.syncDirectory(path) }
    }

    func lock(_ path: String) throws(FileError) {
        if mistake != .lockIsForAll { try disk.lock(path) }
    }

    func unlock(_ path: String) { disk.unlock(path) }
}
