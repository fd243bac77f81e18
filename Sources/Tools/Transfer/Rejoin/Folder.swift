// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// A directory that a rejoin has created.
struct Folder {
    let path: String

    /// Creates a directory with a name that no other has.
    init(in parent: String, prefix: String) throws {
        path = "\(parent)/\(prefix)-\(SystemRandom.hexadecimal(byteCount: 4))"
        try Files.makeDurableDirectory(path)
    }

    subscript(name: String) -> String { path + "/" + name }

    func remove() { Self.remove(path) }

    private static func remove(_ path: String) {
        guard (try? Files.unlink(path)) == nil else { return }
        for name in (try? Files.list(path)) ?? [] { remove(path + "/" + name) }
        try? Files.removeDirectory(path)
    }

    func read(_ name: String, _ range: Range<Int>) throws -> [UInt8] {
        let file: FileDescriptor = try Files.open(self[name])
        defer { file.close() }
        return try Files.pread(file, count: range.count, at: range.lowerBound)
    }
}

/// A buffered file, which gets its name only when it is complete and durable.
final class OutputFile {
    private let writer: BackupWriter
    private var buffer: [UInt8] = []

    init(_ path: String) throws { writer = try BackupWriter(file: path) }

    func append(_ bytes: some Sequence<UInt8>) throws {
        buffer += bytes
        if buffer.count >= 1 << 20 { try writer.append(exchange(&buffer, with: [])) }
    }

    func append(line: String) throws { try append((line + "\n").utf8) }

    func commit() throws {
        try writer.append(exchange(&buffer, with: []))
        try writer.commitUnverified()
    }
}
