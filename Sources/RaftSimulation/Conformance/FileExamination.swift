// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks each operation of a file system against its contract.
struct FileExamination {
    let files: any FileSystem

    func run() throws(SimulationFailure) {
        try checkLock()
        try checkReading()
        try checkOpening()
        try checkWriting()
        try checkLengths()
        try checkNames()
    }

    private func demand(
        _ property: String, _ isSo: Bool, found: @autoclosure () -> String, expected: String
    ) throws(SimulationFailure) {
        guard !isSo else { return }
        throw SimulationFailure(property: property, found: found(), expected: expected)
    }

    /// Runs file operations that must succeed, and turns an error into a conformance failure.
    private func done<Value>(
        _ body: () throws(FileError) -> Value
    ) throws(SimulationFailure) -> Value {
        do throws(FileError) { return try body() } catch {
            throw SimulationFailure(
                property: "a file system does what it is asked to", found: "\(error)",
                expected: "no error")
        }
    }

    /// Runs a file operation that must fail with the given reason, or with any reason if `reason` is nil.
    private func refused(
        _ what: String, _ reason: FileError.Reason?, _ body: () throws(FileError) -> Void
    ) throws(SimulationFailure) {
        let expected = reason.map { "an error with the reason \($0)" } ?? "an error"
        do throws(FileError) { try body() } catch {
            if reason == nil || error.reason == reason { return }
            throw SimulationFailure(
                property: "\(what) is refused, with the right reason",
                found: "\(error) (\(error.reason))", expected: expected)
        }
        throw SimulationFailure(
            property: "\(what) is refused", found: "the operation succeeded", expected: expected)
    }

    private func pattern(_ count: Int, _ mark: UInt8 = 1) -> [UInt8] {
        (0..<count).map { mark &+ UInt8(truncatingIfNeeded: $0 &* 31 >> 3) }
    }

    private func make(_ path: String, _ bytes: [UInt8]) throws(SimulationFailure) -> FileHandle {
        try done { () throws(FileError) in
            let file = try files.open(path, .create)
            try files.write(file, at: 0, bytes)
            return file
        }
    }

    /// Returns the contents of a file, using a single read.
    private func contents(of file: FileHandle) throws(SimulationFailure) -> [UInt8] {
        try done { () throws(FileError) in
            var bytes: [UInt8] = []
            _ = try files.read(file, at: 0, count: 8 << 20, into: &bytes)
            return bytes
        }
    }

    private func demand(
        _ property: String, _ file: FileHandle, holds expected: [UInt8]
    ) throws(SimulationFailure) {
        let found = try contents(of: file)
        let first = zip(found, expected).enumerated().first { $1.0 != $1.1 }?.offset
        try demand(
            property, found == expected,
            found: "\(found.count) bytes"
                + (first.map { ", first difference at offset \($0)" } ?? ""),
            expected: "the \(expected.count) bytes that were written")
    }

    private func checkLock() throws(SimulationFailure) {
        try done { () throws(FileError) in try files.lock("LOCK") }
        try refused("a lock that is held", .locked) { () throws(FileError) in
            try files.lock("LOCK")
        }
        files.unlock("LOCK")
        try done { () throws(FileError) in try files.lock("LOCK") }
    }

    private func checkOpening() throws(SimulationFailure) {
        try refused("reading a file that is missing", .notFound) { () throws(FileError) in
            files.close(try files.open("missing", .read))
        }
        try refused("changing a file that is missing", .notFound) { () throws(FileError) in
            files.close(try files.open("missing", .update))
        }
        let file = try make("taken", [1, 2, 3])
        try refused("creating a file that exists", .alreadyExists) { () throws(FileError) in
            files.close(try files.open("taken", .create))
        }
        try demand("who may not create a file leaves it as it is", file, holds: [1, 2, 3])
        files.close(file)
        let reader = try done { () throws(FileError) in try files.open("taken", .read) }
        try refused("writing to a file opened for reading", nil) { () throws(FileError) in
            try files.write(reader, at: 0, [9])
        }
        files.close(reader)
    }

    private func checkReading() throws(SimulationFailure) {
        let bytes = pattern(3 << 20 | 5)
        let file = try make("long", bytes)
        defer { files.close(file) }
        let size = try done { () throws(FileError) in try files.size(of: file) }
        try demand(
            "a file is as long as what was written", size == bytes.count, found: "\(size) bytes",
            expected: "\(bytes.count) bytes")
        for (offset, count) in [
            (0, bytes.count), (1, 4096), (511, 2 << 20), (size - 7, 100), (size, 1),
        ] {
            let expected = bytes[offset..<min(size, offset + count)]
            var buffer: [UInt8] = [7]
            let number = try done { () throws(FileError) in
                try files.read(file, at: offset, count: count, into: &buffer)
            }
            let what = "\(count) bytes at offset \(offset) of a \(size)-byte file"
            try demand(
                "a read gives all that was asked for, but at the end of the file",
                number == expected.count, found: "\(number) of \(what)",
                expected: "\(expected.count)")
            try demand(
                "a read appends what it has read to the buffer, and says how much",
                buffer.count == 1 + number && buffer[0] == 7,
                found: "a 1-byte buffer has \(buffer.count) bytes after a read of \(number)",
                expected: "the original byte, followed by the bytes that were read")
            try demand(
                "a read gives what was written", buffer.dropFirst() == expected,
                found: "wrong data when reading \(what)", expected: "the bytes that were written")
        }
    }

    private func checkWriting() throws(SimulationFailure) {
        var bytes = pattern(5000)
        let file = try make("changed", bytes)
        // A member writes and reads its log through separate handles, so a second handle must see the writes.
        let reader = try done { () throws(FileError) in try files.open("changed", .read) }
        defer { files.close(reader) }
        let middle = pattern(1024, 90)
        bytes.replaceSubrange(1024..<2048, with: middle)
        try done { () throws(FileError) in try files.write(file, at: 1024, middle) }
        try demand("a write changes what it covers and nothing else", file, holds: bytes)
        try demand("whoever has opened a file sees what is written to it", reader, holds: bytes)
        bytes += [UInt8](repeating: 0, count: 1000) + [5]
        try done { () throws(FileError) in
            try files.write(file, at: 6000, [5])
            try files.sync(file)
        }
        try demand("a gap before what is written reads as zeros", file, holds: bytes)
        let pieces: [[UInt8]] = [pattern(700, 3), [], pattern(1, 4), pattern(2000, 5)]
        bytes.replaceSubrange(5000..., with: pieces.joined())
        try done { () throws(FileError) in try files.write(file, at: 5000, pieces: pieces) }
        try demand("pieces are written one after the other", file, holds: bytes)
        files.close(file)
    }

    private func checkLengths() throws(SimulationFailure) {
        let file = try make("cut", pattern(3000))
        defer { files.close(file) }
        try done { () throws(FileError) in try files.truncate(file, to: 1000) }
        try demand("a file can be cut", file, holds: pattern(1000))
        try done { () throws(FileError) in try files.truncate(file, to: 2000) }
        try demand(
            "a file that is extended has zeros there", file,
            holds: pattern(1000) + [UInt8](repeating: 0, count: 1000))
    }

    private func checkNames() throws(SimulationFailure) {
        try done { () throws(FileError) in
            try files.createDirectory("names")
            try files.createDirectory("names")
        }
        let names = (10..<40).map { "\($0 * 7 % 30 + 10)" }
        for name in names { files.close(try make("names/\(name)", Array(name.utf8))) }
        try demand("names are listed in order", are: names.sorted())
        try done { () throws(FileError) in
            try files.rename("names/10", to: "names/11")
            try files.remove("names/12")
            try files.syncDirectory("names")
            try files.syncDirectory("")
        }
        try demand(
            "a file that was renamed or removed has no longer its old name",
            are: names.filter { $0 != "10" && $0 != "12" }.sorted())
        let file = try done { () throws(FileError) in try files.open("names/11", .read) }
        defer { files.close(file) }
        try demand("a renamed file takes the place of another", file, holds: Array("10".utf8))
        try refused("renaming a file that is missing", .notFound) { () throws(FileError) in
            try files.rename("names/10", to: "names/13")
        }
        try refused("removing a file that is missing", .notFound) { () throws(FileError) in
            try files.remove("names/12")
        }
        try refused("listing a directory that is missing", .notFound) { () throws(FileError) in
            _ = try files.list("nobody")
        }
    }

    private func demand(_ property: String, are expected: [String]) throws(SimulationFailure) {
        let found = try done { () throws(FileError) in try files.list("names") }
        try demand(
            property, found == expected, found: found.joined(separator: " "),
            expected: expected.joined(separator: " "))
    }
}
