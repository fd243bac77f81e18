// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// All threads of a ``RaftHost``. They end when the host and its nodes have released this object.
final class HostThreads: Sendable {
    /// Runs the groups' event loops.
    let loops: ThreadPool
    let disk = DiskPools()

    /// Starts the thread pool that runs the event loops of the host's groups.
    init(loopThreads: Int) {
        loops = ThreadPool(name: "raft-host", threads: loopThreads, hasTimer: true)
    }

    deinit {
        loops.stop()
        disk.stop()
    }
}

/// The thread pools that do the disk work of all Raft groups on a ``RaftHost``.
struct DiskPools: Sendable {
    /// Writes and syncs logs. These threads mostly wait, and there are enough for syncs to overlap.
    let log = ThreadPool(name: "raft-log", threads: 8)
    /// Reads old entries, prepares segments, and writes and loads snapshots.
    let background = ThreadPool(name: "raft-reader", threads: 4)
    private let valuePool: Locked<ThreadPool?> = Locked(nil)

    /// Reads and writes value files, which must not wait behind snapshots. Its threads start at the first use.
    var values: ThreadPool {
        valuePool.withLock { pool in
            let started: ThreadPool = pool ?? ThreadPool(name: "raft-values", threads: 16)
            pool = started
            return started
        }
    }

    func stop() {
        log.stop()
        background.stop()
        valuePool.withLock { $0?.stop() }
    }

    /// Returns the background pool for a batch of log jobs that may load a snapshot.
    ///
    /// On the log pool, a few such batches would stall every group's log, and a leader with a
    /// stalled log resigns.
    func offload(_ batch: [LogWriter.Job]) -> ThreadPool? {
        let isSlow = batch.contains { job in
            switch job {
            case .load, .recover, .store: true
            case .perform, .mark, .spare, .tryAgain, .check, .recordPromise: false
            }
        }
        return isSlow ? background : nil
    }

    /// Runs a batch of log jobs on the pool that ``offload(_:)`` has chosen.
    ///
    /// A restore can take hours. Without an extra thread, a few restores would occupy the whole background pool, and no
    /// other group could start or write a snapshot.
    func run(
        _ batch: inout [LogWriter.Job], in fileSystem: any FileSystem,
        _ body: (inout [LogWriter.Job]) -> Void
    ) {
        let recovers: Bool = batch.contains { if case .recover = $0 { true } else { false } }
        guard recovers, (try? SnapshotStore.indexes(in: fileSystem))?.isEmpty == false else {
            return body(&batch)
        }
        background.withExtraThread { body(&batch) }
    }
}
