// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// An open file that an import can read more than once.
final class ImportFile {
    /// What messages call the file.
    let name: String
    let descriptor: FileDescriptor
    /// Later growth of the file is ignored, so that each pass reads the same bytes.
    private(set) var size: Int
    private let isTemporary: Bool

    init(path: String) throws {
        (name, isTemporary) = (path, false)
        descriptor = try Files.open(path)
        size = try Files.size(descriptor)
    }

    /// Creates an empty temporary file. It has no path, so it is never left behind.
    init(temporary name: String) throws {
        let folder: String = Process.environment["TMPDIR"] ?? "/var/tmp"
        let path: String = "\(folder)/kvcli-\(SystemRandom.hexadecimal(byteCount: 8)).rdb"
        (self.name, size, isTemporary) = (name, 0, true)
        do {
            descriptor = try Files.open(path, [.write, .create, .exclusive, .secret])
        } catch { throw Self.cannotStore(name, error) }
        try Files.unlink(path)
    }

    deinit { descriptor.close() }

    /// Returns up to 64 KiB, and no bytes at the end.
    func read(at offset: Int) throws -> [UInt8] {
        guard offset < size else { return [] }
        return try Files.pread(descriptor, count: min(64 << 10, size - offset), at: offset)
    }

    func append(_ bytes: [UInt8]) throws {
        do { try Files.pwrite(descriptor, bytes, at: size) } catch {
            throw Self.cannotStore(name, error)
        }
        size += bytes.count
    }

    /// Frees the disk space of a temporary file.
    func discardIfTemporary() throws {
        if isTemporary { try Files.ftruncate(descriptor, size: 0) }
    }

    /// Takes over what another process has written to the file.
    func updateSize() throws {
        size = try Files.size(descriptor)
    }

    /// Returns the complaint about a file that is damaged or in an unknown format.
    func unreadable(at position: Int?, _ reason: String, advice: String) -> Complaint {
        let place: String = position.map { " at byte \($0)" } ?? ""
        return Complaint(
            "cannot read \(name)\(place): \(reason). Nothing was written. \(advice)", .invalidInput)
    }

    private static func cannotStore(_ name: String, _ error: SystemError) -> Complaint {
        Complaint("cannot store \(name): \(error). Set TMPDIR to another directory", .inputOutput)
    }
}
