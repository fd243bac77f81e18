// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftPlatform

/// Finds the files behind the path that the user gave, and decompresses them.
struct InputFiles {
    let report: any ImportReport

    /// Returns the files in the order in which Redis loads them.
    /// - Parameter path: A file, a pipe, `-` for standard input, or a multi-part AOF's directory or manifest.
    func open(_ path: String) throws -> [ImportFile] {
        if Files.isDirectory(path) { return try openParts(ofManifest: try manifest(in: path)) }
        if path.hasSuffix(".manifest") { return try openParts(ofManifest: path) }
        let file: ImportFile = try Compression.expanded(try openSingle(path), report)
        guard file.size > 0 else {
            throw file.unreadable(at: 0, "it is empty", advice: "Name an RDB or AOF file")
        }
        if [".base.rdb", ".base.aof", ".incr.aof"].contains(where: path.hasSuffix) {
            report.say(
                "\(path) is only one part of an AOF. To import all parts, name its directory.")
        }
        return [file]
    }

    private func openSingle(_ path: String) throws -> ImportFile {
        if path == "-" {
            guard !FileDescriptor.standardInput.isTerminal else {
                throw ImportError.inputIsTerminal
            }
            return try spool(.standardInput, as: "standard input")
        }
        if Files.isRegular(path) { return try ImportFile(path: path) }
        let pipe: FileDescriptor = try Files.open(path)
        defer { pipe.close() }
        return try spool(pipe, as: path)
    }

    /// Copies input that can be read only once.
    private func spool(_ source: FileDescriptor, as name: String) throws -> ImportFile {
        let file: ImportFile = try ImportFile(temporary: name)
        while true {
            var bytes: [UInt8] = []
            switch try source.read(appendingTo: &bytes) {
            case .bytes: try file.append(bytes)
            case .endOfFile, .bufferFull: return file
            case .wouldBlock: _ = try source.wait(for: .read, timeoutMilliseconds: -1)
            }
            report.progress("Receiving: \(file.size.megabytes)")
        }
    }

    /// Returns the path of the manifest in an AOF directory, or in Redis' working directory above it.
    private func manifest(in directory: String) throws -> String {
        let names: [String] = try Files.list(directory).sorted().filter {
            $0.hasSuffix(".manifest") && !$0.hasPrefix("temp-")
        }
        if names.count == 1 { return "\(directory)/\(names[0])" }
        let below: String = "\(directory)/appendonlydir"
        if names.isEmpty, Files.isDirectory(below) { return try manifest(in: below) }
        let problem: String =
            names.isEmpty
            ? "no AOF manifest. Name an RDB file, an AOF file, or the directory of a multi-part AOF"
            : "\(names.count) AOF manifests. Name one of them, such as \(names[0])"
        throw Complaint("the directory \(directory) has \(problem)", .invalidInput)
    }

    private func openParts(ofManifest path: String) throws -> [ImportFile] {
        let directory: Substring = path.lastIndex(of: "/").map { path[...$0] } ?? ""
        let names: [String] = try Self.parts(in: try Files.readAll(path, limit: 16 << 20), path)
        report.say("Reading the \(names.count.counting("file")) that \(path) lists.")
        // All files are opened first, because a running Redis may delete them in a rewrite.
        let files: [ImportFile] = try names.map { name in
            guard Files.isRegular(directory + name) else {
                throw Complaint(
                    "\(path) lists \(name), which is missing. Nothing was written. Copy the whole directory again",
                    .invalidInput)
            }
            return try ImportFile(path: directory + name)
        }
        return try files.map { try Compression.expanded($0, report) }
    }

    /// Returns the names of the base file and the incremental files. A line reads `file NAME seq NUMBER type b|i|h`.
    static func parts(in manifest: [UInt8], _ path: String) throws -> [String] {
        var base: [String] = []
        var increments: [String] = []
        var lastSequence: Int = 0
        let lines: [ArraySlice<UInt8>] = manifest.split(
            separator: 10, omittingEmptySubsequences: false)
        for (number, line) in zip(1..., lines)
        where !line.isEmpty && line.first != UInt8(ascii: "#") {
            let words: [[UInt8]] = InlineArguments.split(Array(line)) ?? []
            var fields: [String: String] = [:]
            for index in stride(from: 1, to: words.count, by: 2) {
                fields[words[index - 1].keyword] = words[index].text
            }
            let name: String = fields["FILE"] ?? ""
            let isPlain: Bool = !name.isEmpty && name.utf8.allSatisfy { $0 >= 32 && $0 != 47 }
            switch (fields["TYPE"], fields["SEQ"].flatMap { Int($0) }) {
            case ("b", _?) where isPlain && base.isEmpty: base = [name]
            case ("i", let sequence?) where isPlain && sequence > lastSequence:
                increments.append(name)
                lastSequence = sequence
            case ("h", _?): continue  // A rewrite has replaced this file.
            default:
                throw Complaint(
                    "cannot read \(path) at line \(number): expected \"file NAME seq NUMBER type b|i|h\", with one"
                        + " base and ascending numbers. Nothing was written", .invalidInput)
            }
        }
        guard base.count + increments.count > 0 else {
            throw Complaint("\(path) lists no files. Nothing was written", .invalidInput)
        }
        return base + increments
    }
}
