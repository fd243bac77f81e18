// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Writes a backup of the state to a file, while the node keeps serving.
    ///
    /// You can call this method on any member. The file gets its name only when it is complete,
    /// verified and durable, and then replaces an earlier file.
    /// - Parameters:
    ///   - path: The path of the file, in a directory that exists. A path inside a data directory is refused.
    ///   - consistency: With the default, the backup contains every command that was acknowledged
    ///     before the call. With `.stale`, it contains this member's state and needs no majority.
    ///   - timeout: How long to wait for a state of that consistency, as for a read. It does not
    ///     limit the time for writing; cancel the task for that.
    /// - Throws: ``BackupError``.
    /// - Returns: A description of the backup.
    /// - Complexity: O(n) in the size of the state. The file is copied in parts of 1 MiB.
    @discardableResult
    public func backup(
        to path: String, consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(BackupError) -> Backup {
        let data: String = lane.disk.fileSystem.location
        let writer = try await writing { () throws(RaftError) in
            try BackupDestination.check(path, isOutside: data)
            return try BackupWriter(file: path)
        }
        var index = try await snapshot(consistency, timeout: timeout)
        for _ in 0..<SnapshotWait.maximumAttempts {
            if try await copySnapshot(at: index, to: writer) {
                return try await writing { () throws(RaftError) in try writer.commit() }
            }
            // The snapshot was replaced, or it is damaged and the node is writing another one.
            try await writing { () throws(RaftError) in try writer.restart() }
            var status = await status()
            while status.snapshotIndex == index, status.isTakingSnapshot {
                status = try await nextStatus()
            }
            index = status.snapshotIndex
        }
        throw news.end == nil ? .snapshotFailed : .unavailable(.stopped)
    }

    /// Waits until a snapshot of the current state is on this member's disk, and takes one if needed.
    ///
    /// To send a backup elsewhere than to a local file, pass the result to
    /// ``readSnapshot(at:from:count:completion:)``.
    /// - Parameters:
    ///   - consistency: The snapshot contains at least what a read of this consistency would see.
    ///   - timeout: How long to wait for that read.
    /// - Throws: ``BackupError``.
    /// - Returns: The index of the last entry that the snapshot covers.
    @discardableResult
    public func snapshot(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(BackupError) -> LogIndex {
        let replayEnd: LogIndex?
        do throws(ReadError) {
            replayEnd = try await read(consistency, timeout: timeout) { $0.durableReplayEnd }
        } catch {
            throw .unavailable(error)
        }
        var wait: SnapshotWait = SnapshotWait(replayEnd: replayEnd)
        var status: NodeStatus = await status()
        while true {
            switch try wait.next(after: status) {
            case .wait: break
            case .request: takeSnapshot()
            case .done(let index): return index
            }
            status = try await nextStatus()
        }
    }

    /// Returns the status after a short pause. A snapshot can end without an event, so callers poll.
    private func nextStatus() async throws(BackupError) -> NodeStatus {
        try? await Task.sleep(for: .milliseconds(10))
        guard !Task.isCancelled else { throw .unavailable(.cancelled) }
        guard news.end == nil else { throw .unavailable(.stopped) }
        return await status()
    }

    /// Copies a snapshot file to a backup, in parts.
    /// - Returns: False if the node could not read the whole snapshot.
    private func copySnapshot(
        at index: LogIndex, to writer: BackupWriter
    ) async throws(BackupError) -> Bool {
        let partBytes = 1 << 20
        var offset = 0
        while !Task.isCancelled {
            let part: [UInt8]? = await withCheckedContinuation { continuation in
                readSnapshot(at: index, from: offset, count: partBytes) {
                    continuation.resume(returning: $0)
                }
            }
            guard let part else { return false }
            try await writing { () throws(RaftError) in try writer.append(part) }
            if part.count < partBytes { return true }
            offset += part.count
        }
        throw .unavailable(.cancelled)
    }
}

private func writing<Value: Sendable>(
    _ body: @escaping @Sendable () throws(RaftError) -> Value
) async throws(BackupError) -> Value {
    do throws(RaftError) { return try await runBlocking(body) } catch { throw .file(error) }
}
