// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The file that a backup or an export is saved to. It is written as `NAME.part`, and gets its name once it is durable and verified.
///
/// The writer holds a lock on the partial file. That tells a running save, which has to be waited for, from the
/// leftover of a killed one, which is replaced.
final class SnapshotDestination {
    private let place: FilePlace
    private let partial: FilePlace
    private let file: FileDescriptor
    private var length = 0

    /// Creates the partial file.
    /// - Parameter timeout: How long to wait for another process that saves to the same file.
    init(_ place: FilePlace, timeout: Duration) async throws(Complaint) {
        let partial = place.sibling(".part")
        file = try await Self.exclusively(place.path, timeout) { () throws(SystemError) in
            try Self.claim(partial.path)
        }
        self.place = place
        self.partial = partial
    }

    deinit {
        if Files.isNamed(file, partial.path) { try? Files.unlink(partial.path) }
        file.close()
    }

    func append(_ bytes: [UInt8]) throws(Complaint) {
        try writing { () throws(SystemError) in try Files.pwrite(file, bytes, at: length) }
        length += bytes.count
    }

    /// Discards what has been written.
    func restart() throws(Complaint) {
        try writing { () throws(SystemError) in try Files.ftruncate(file, size: 0) }
        length = 0
    }

    /// Verifies the backup and gives it its name, durably.
    func commit() throws(Complaint) -> Backup { try commit(verifying: SnapshotCommand.look) }

    /// Gives the file its name, durably, if `verify` accepts the partial file.
    func commit<Result>(
        verifying verify: (FilePlace) throws(Complaint) -> Result
    ) throws(Complaint) -> Result {
        try writing { () throws(SystemError) in try Files.fdatasync(file) }
        let result: Result = try verify(partial)
        try writing { () throws(SystemError) in
            try Files.rename(partial.path, to: place.path)
            try Files.syncDirectory(place.fileSystem.location)
        }
        return result
    }

    /// Repeats `claim` until it gives a locked file.
    static func exclusively(
        _ path: String, _ timeout: Duration, _ claim: () throws(SystemError) -> FileDescriptor?
    ) async throws(Complaint) -> FileDescriptor {
        let start = ContinuousClock.now
        repeat {
            do throws(SystemError) {
                if let file = try claim() { return file }
            } catch {
                throw unwritable(path, error)
            }
            try? await Task.sleep(for: .milliseconds(20))
        } while ContinuousClock.now - start < timeout
        throw Complaint(
            "another process is writing \(path). Wait for it, or raise --timeout",
            .failure)
    }

    /// Takes the lock of an open file; true also on a file system that has no locks.
    static func lock(_ file: FileDescriptor) -> Bool { (try? Files.tryLock(file)) ?? true }

    /// Creates and locks a file; nil if that has to be tried again.
    private static func claim(_ path: String) throws(SystemError) -> FileDescriptor? {
        // Only the holder of a file's lock may remove its name.
        if let leftover = try? Files.open(path, .write) {
            defer { leftover.close() }
            guard lock(leftover), Files.isNamed(leftover, path) else { return nil }
            try Files.unlink(path)
        }
        let file: FileDescriptor
        do throws(SystemError) { file = try Files.open(path, [.write, .create, .exclusive]) } catch
        {
            guard error.isAlreadyPresent, let other = try? Files.open(path, .write) else {
                throw error
            }
            other.close()
            return nil
        }
        if lock(file), Files.isNamed(file, path) { return file }
        file.close()
        return nil
    }

    private func writing(_ body: () throws(SystemError) -> Void) throws(Complaint) {
        do throws(SystemError) { try body() } catch { throw Self.unwritable(place.path, error) }
    }

    private static func unwritable(_ path: String, _ error: SystemError) -> Complaint {
        Complaint("cannot write \(path): \(error)", .inputOutput)
    }
}
