// SPDX-License-Identifier: Apache-2.0

public import Raft

extension Conformance {
    /// Checks that a file system meets its contract, as far as can be tested without a power
    /// failure.
    ///
    /// The check takes a few milliseconds and a few MiB of space.
    /// - Parameter files: An empty scratch directory. Small files and directories are left in it.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func failure(of files: any FileSystem) -> SimulationFailure? {
        do throws(SimulationFailure) { try FileExamination(files: files).run() } catch {
            return error
        }
        return nil
    }

    /// Checks that a file system layered on another one meets its contract, even on power failure.
    ///
    /// The check simulates a power failure after every operation, under each policy for unsynced
    /// data.
    ///
    /// ```swift
    /// #expect(Conformance.failure(ofFileSystemOn: { disk in EncryptedFiles(in: disk, key) }) == nil)
    /// ```
    /// It takes about a second.
    /// - Parameter make: Creates the file system, and is called again after each power failure. The
    ///   file system must keep all persistent state on the given disk.
    /// - Returns: The first violation, or `nil` if there is none.
    public static func failure(
        ofFileSystemOn make: (SimulatedDisk) -> any FileSystem
    ) -> SimulationFailure? {
        if let failure = failure(of: make(SimulatedDisk())) { return failure }
        var random = SplitMix64(seed: 1)
        let whole = SimulatedDisk()
        var diary = Diary(files: make(whole))
        do throws(FileError) { try diary.write() } catch {
            return SimulationFailure(
                property: "files can be written", found: "\(error)", expected: "no error")
        }
        for operation in 0...whole.operationCount {
            let disk = SimulatedDisk()
            disk.stop(after: operation)
            var diary = Diary(files: make(disk))
            do throws(FileError) { try diary.write() } catch {
                // This error is expected: the disk has stopped at the chosen operation.
            }
            for policy in CrashPolicy.all {
                let copy = disk.clone()
                copy.crash(policy, random: &random)
                do throws(SimulationFailure) { try diary.check(make(copy)) } catch { return error }
            }
        }
        return nil
    }
}

/// The contents that a file must have after a power failure.
private enum Remains {
    /// The file has exactly one of these contents, where nil means that it does not exist.
    case oneOf([[UInt8]?])
    /// The file starts with these bytes, and may continue with any others.
    case beginning([UInt8])
}

/// Writes files in the way that members do, and records what each must contain after a power failure.
private struct Diary {
    let files: any FileSystem
    /// The contents that each file must have after a power failure, with the operation that made them required. The
    /// latest update is last.
    private var remains: [(path: String, what: Remains, step: String)] = []

    init(files: any FileSystem) { self.files = files }

    private mutating func rely(on path: String, _ what: Remains?, after step: String) {
        remains.removeAll { $0.path == path }
        if let what { remains.append((path, what, step)) }
    }

    /// Returns `count` blocks of 512 bytes, filled with a pattern that differs for each `mark`.
    private func blocks(_ count: Int, _ mark: UInt8) -> [UInt8] {
        (0..<count * 512).map { mark &+ UInt8(truncatingIfNeeded: $0 * 7) }
    }

    mutating func write() throws(FileError) {
        try files.createDirectory("log")
        try files.syncDirectory("")
        let log = try files.open("log/1", .create)
        try files.syncDirectory("log")
        rely(on: "log/1", .beginning([]), after: "its directory was synced")
        var written: [UInt8] = []
        for number in UInt8(1)...3 {
            let record = blocks(Int(number), number)
            try files.write(log, at: written.count, record)
            try files.sync(log)
            written += record
            rely(on: "log/1", .beginning(written), after: "it was synced")
            try replaceSettings(number)
        }
        files.close(log)
        try files.remove("log/1")
        rely(on: "log/1", nil, after: "it was removed")
        try files.syncDirectory("log")
        rely(on: "log/1", .oneOf([nil]), after: "it was removed and its directory synced")
    }

    private mutating func replaceSettings(_ number: UInt8) throws(FileError) {
        let old = number == 1 ? nil : blocks(2, 100 + number - 1)
        let new = blocks(2, 100 + number)
        let file = try files.open("settings.new", .create)
        try files.write(file, at: 0, new)
        try files.sync(file)
        files.close(file)
        rely(on: "settings", .oneOf([old, new]), after: "another file was renamed to it")
        try files.rename("settings.new", to: "settings")
        try files.syncDirectory("")
        rely(
            on: "settings", .oneOf([new]),
            after: "a file was renamed to it and the directory synced")
    }

    /// Checks that the files have the required contents after a power failure.
    func check(_ files: any FileSystem) throws(SimulationFailure) {
        for (path, what, step) in remains {
            let found: [UInt8]?
            do throws(FileError) { found = try Self.read(path, in: files) } catch {
                throw failure(path, after: step, "\(error)", "a readable file")
            }
            switch what {
            case .oneOf(let choices):
                if !choices.contains(found) {
                    let words = choices.map { Self.words($0) }.joined(separator: ", or ")
                    throw failure(path, after: step, Self.words(found), words)
                }
            case .beginning(let bytes):
                if found?.starts(with: bytes) != true {
                    throw failure(
                        path, after: step, Self.words(found),
                        "\(Self.words(bytes)), possibly followed by more data")
                }
            }
        }
    }

    private func failure(
        _ path: String, after step: String, _ found: String, _ expected: String
    ) -> SimulationFailure {
        SimulationFailure(
            property: "what was synced is there after a power cut",
            found: "\(path): \(found), when the power was cut after \(step)", expected: expected)
    }

    private static func words(_ bytes: [UInt8]?) -> String {
        guard let bytes else { return "no such file" }
        let checksum = String(CRC32C.checksum(bytes, in: 0..<bytes.count), radix: 16)
        return "\(bytes.count) bytes with the checksum \(checksum)"
    }

    private static func read(_ path: String, in files: any FileSystem) throws(FileError) -> [UInt8]?
    {
        do throws(FileError) {
            let file = try files.open(path, .read)
            defer { files.close(file) }
            var bytes: [UInt8] = []
            _ = try files.read(file, at: 0, count: try files.size(of: file), into: &bytes)
            return bytes
        } catch {
            if error.reason == .notFound { return nil }
            throw error
        }
    }
}
