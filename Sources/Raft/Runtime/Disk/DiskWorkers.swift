// SPDX-License-Identifier: Apache-2.0

/// A request to read part of a file, for a backup or for log shipping.
struct SnapshotRead: Sendable {
    let job: LogReader.SnapshotJob
    let completion: @Sendable ([UInt8]?) -> Void
}

/// Starts, feeds and stops the threads that do a node's disk work. Only its constants may be used off the event loop.
final class DiskWorkers {
    let fileSystem: any FileSystem
    let valueDirectory: ValueDirectory
    private let logOptions: WriteAheadLog.Options
    /// The thread pools that the node shares with the other groups of a ``RaftHost``; nil if it starts its own threads.
    private let pools: DiskPools?
    private var log: LogLane?
    private var reader: ReaderLane?
    /// The threads that read and write value files; nil until their first job.
    private var values: ValueLane?
    /// The pending reads for backups and log shipping. Only the first is submitted to the reader
    /// thread, so that they do not delay reads for other members.
    private var snapshotReads: Queue<SnapshotRead> = Queue()

    init(
        _ fileSystem: any FileSystem, values: ValueDirectory, logOptions: WriteAheadLog.Options,
        pools: DiskPools?
    ) {
        self.fileSystem = fileSystem
        valueDirectory = values
        self.logOptions = logOptions
        self.pools = pools
    }

    var isStarted: Bool { log != nil }
    var hasValueThreads: Bool { values != nil }
    var logWriteTimes: DurationHistogram { log?.writeTimes ?? DurationHistogram() }

    func startLog(
        _ configuration: NodeConfiguration, restore: Restoration, copyGuard: CopyGuard,
        report: @escaping @Sendable (LaneReport) -> Void
    ) {
        log = LogLane(
            fileSystem: fileSystem, configuration: configuration, restore: restore,
            copyGuard: copyGuard, pools: pools, report: report)
    }

    func startReader(
        as identity: Identity, retention: LogRetentionBudget,
        report: @escaping @Sendable (LogReader.Done) -> Void
    ) {
        let logReader: LogReader = LogReader(
            fileSystem: fileSystem, identity: identity, options: logOptions, values: valueDirectory,
            retention: retention)
        reader = ReaderLane(logReader, pools: pools, report: report)
    }

    func startValueThreads(report: @escaping @Sendable (ValueJob.Done) -> Void) {
        values = ValueLane(pools: pools, report: report)
    }

    /// Returns false if the log thread takes no more jobs.
    func submit(_ job: LogWriter.Job) -> Bool { log?.submit(job) == true }

    /// Returns false if the reader thread takes no more jobs.
    func submit(_ job: LogReader.Job) -> Bool { reader?.submit(job) == true }

    func submit(_ job: ValueJob) { values?.submit(job) }

    /// Queues a read of part of a file, for a backup or for log shipping. The read fails if `isServing` is false.
    func submit(_ read: SnapshotRead, isServing: Bool) {
        snapshotReads.append(read)
        if snapshotReads.count == 1 { startSnapshotRead(isServing: isServing) }
    }

    /// Completes the current read for a backup, and starts the next.
    func finishSnapshotRead(_ bytes: [UInt8]?, isServing: Bool) {
        snapshotReads.popFirst()?.completion(bytes)
        startSnapshotRead(isServing: isServing)
    }

    func failSnapshotReads() {
        while let read = snapshotReads.popFirst() { read.completion(nil) }
    }

    /// Stops the threads. The log thread is last, because it unlocks the directory.
    func stop(onStopped: @escaping @Sendable (RaftError?) -> Void) {
        guard let log else { return onStopped(nil) }
        let stopLog: @Sendable () -> Void = { log.stop(onStopped: onStopped) }
        let stopReader: @Sendable () -> Void = { [reader] in
            guard let reader else { return stopLog() }
            reader.stop(onStopped: stopLog)
        }
        guard let values else { return stopReader() }
        values.stop(onStopped: stopReader)
    }

    private func startSnapshotRead(isServing: Bool) {
        while let read = snapshotReads.first {
            if isServing, reader?.submit(.snapshot(read.job)) == true { return }
            snapshotReads.removeFirst(1)
            read.completion(nil)
        }
    }
}
