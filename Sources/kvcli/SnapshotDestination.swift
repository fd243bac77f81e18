// SPDX-License-Identifier: Apache-2.0

import KVArchive
import Raft

/// The file that a backup or an export is saved to: a `BackupWriter` with kvcli's waiting and exit codes.
struct SnapshotDestination {
    let path: String
    private let writer: BackupWriter

    /// Creates the partial file.
    /// - Parameter timeout: How long to wait for another process that saves to the same file.
    init(_ path: String, timeout: Duration) async throws(Complaint) {
        self.path = path
        writer = try await Self.exclusively(path, timeout) {
            () throws(Complaint) -> BackupWriter? in
            do throws(RaftError) { return try BackupWriter(file: path) } catch {
                if error.code == .directoryLocked { return nil }
                throw error.code == .invalidConfiguration
                    ? Arguments.usage(error.message) : Complaint(error)
            }
        }
    }

    func append(_ bytes: [UInt8]) throws(Complaint) {
        do throws(RaftError) { try writer.append(bytes) } catch { throw Complaint(error) }
    }

    /// Discards what has been written.
    func restart() throws(Complaint) {
        do throws(RaftError) { try writer.restart() } catch { throw Complaint(error) }
    }

    /// Starts the file again, as the backup of a sharded cluster.
    func beginShardedBackup() throws(RaftError) -> ShardedBackupWriter {
        try ShardedBackupWriter(writer, file: path)
    }

    /// Verifies the backup and gives it its name, durably.
    func commit() throws(Complaint) -> BackupFile {
        do throws(RaftError) {
            let backup: BackupFile = try BackupFile(path + ".part")
            try writer.commitUnverified()
            return backup
        } catch {
            throw Complaint(error)
        }
    }

    /// Gives a file that is not a backup, or has been verified, its name, durably.
    func commitUnverified() throws(Complaint) {
        do throws(RaftError) { try writer.commitUnverified() } catch { throw Complaint(error) }
    }

    /// Repeats `claim` until it returns a value, which it does not while another process holds the lock.
    static func exclusively<Claim>(
        _ path: String, _ timeout: Duration, _ claim: () throws(Complaint) -> Claim?
    ) async throws(Complaint) -> Claim {
        let start = ContinuousClock.now
        repeat {
            if let claimed = try claim() { return claimed }
            try? await Task.sleep(for: .milliseconds(20))
        } while ContinuousClock.now - start < timeout
        throw Complaint(
            "another process is writing \(path). Wait for it, or raise --timeout",
            .failure)
    }
}
