// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Recognizes compressed files by their first bytes, and decompresses them into temporary files.
enum Compression {
    /// The formats that a program of the same name decompresses.
    private static let programs: [(name: String, magic: [UInt8])] = [
        ("zstd", [0x28, 0xB5, 0x2F, 0xFD]),
        ("zstd", [0x50, 0x2A, 0x4D, 0x18]),  // The skippable frame that pzstd starts with.
        ("xz", [0xFD, 0x37, 0x7A, 0x58, 0x5A, 0x00]),
        ("bzip2", "BZh".word),
        ("lz4", [0x04, 0x22, 0x4D, 0x18]),
        ("lz4", [0x02, 0x21, 0x4C, 0x18]),
    ]
    private static let advice: String = "Copy or compress the file again"

    /// Returns `file` itself if it is not compressed.
    static func expanded(_ file: ImportFile, _ report: any ImportReport) throws -> ImportFile {
        let head: [UInt8] = try file.read(at: 0)
        var result: ImportFile = file
        if head.starts(with: GzipDecoder.magic) {
            result = try gunzip(file, report)
        } else if let program = programs.first(where: { head.starts(with: $0.magic) }) {
            result = try run(program.name, on: file, report)
        }
        guard !isArchive(try result.read(at: 0)) else {
            throw file.unreadable(
                at: nil, "it is a tar or zip archive",
                advice: "Extract it, and import the RDB file or AOF directory")
        }
        return result
    }

    private static func isArchive(_ head: [UInt8]) -> Bool {
        let isData: Bool = ["REDIS0", "VALKEY0", "*", "#"].contains { head.starts(with: $0.utf8) }
        return head.starts(with: [0x50, 0x4B, 3, 4])
            || !isData && head.dropFirst(257).starts(with: "ustar".utf8)
    }

    private static func gunzip(_ file: ImportFile, _ report: any ImportReport) throws -> ImportFile
    {
        let output: ImportFile = try ImportFile(temporary: "\(file.name) (decompressed)")
        var decoder: GzipDecoder = GzipDecoder(read: file.read) { bytes in
            try output.append(bytes)
            report.progress("Decompressing: \(output.size.megabytes)")
        }
        do { try decoder.run() } catch let damage as GzipDecoder.Damage {
            throw file.unreadable(at: decoder.position, damage.reason, advice: advice)
        }
        return output
    }

    private static func run(_ program: String, on file: ImportFile, _ report: any ImportReport)
        throws -> ImportFile
    {
        let output: ImportFile = try ImportFile(temporary: "\(file.name) (decompressed)")
        let errors: ImportFile = try ImportFile(temporary: "the messages of \(program)")
        let child: ChildProcess = try Process.spawn(
            "/bin/sh",
            arguments: ["-c", "exec \(program) -d -c </dev/fd/\(file.descriptor.rawValue)"],
            inheriting: [file.descriptor], standardOutput: .descriptor(output.descriptor),
            standardError: .descriptor(errors.descriptor))
        var status: ChildProcess.ExitStatus?
        while status == nil {
            status = try child.wait(timeoutMilliseconds: 200)
            try output.updateSize()
            report.progress("Decompressing: \(output.size.megabytes)")
        }
        if status == .exited(0) { return output }
        if status == .exited(127) {
            throw file.unreadable(
                at: nil, "it is compressed with \(program), which is not installed",
                advice: "Install \(program), or decompress the file elsewhere")
        }
        try errors.updateSize()
        let lines: [ArraySlice<UInt8>] = try errors.read(at: 0).split(separator: 10)
        let message: String = Array(lines.first ?? []).printable(atMost: 200)
        throw file.unreadable(
            at: nil,
            "\(program) failed after \(output.size.counting("byte")) of output: \(message)",
            advice: "\(advice), or set TMPDIR to a directory with more free space")
    }
}
