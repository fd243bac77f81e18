// SPDX-License-Identifier: Apache-2.0

/// Tracks where a replica's entries are: in memory, on their way to disk, or at a position on disk.
package struct ReplicaLog: Sendable {
    /// A batch of log writes that has not been submitted to the disk yet, and still collects further writes.
    private struct OpenJob: Sendable {
        var token: UInt64
        var hardState: HardState
        var truncateFrom: LogIndex?
        var entries: [LogEntry] = []
    }

    package private(set) var window: LogWindow
    private(set) var map: LogMap
    private var openJob: OpenJob?
    /// The sequence numbers of the batches of log writes that are submitted and not yet durable.
    private var jobsInFlight: Queue<UInt64> = Queue()

    init(_ recovered: RecoveredLog) {
        map = recovered.map
        window = LogWindow(
            first: LogIndex(recovered.lastIndex.rawValue - UInt64(recovered.tail.count)).next)
        for entry in recovered.tail { window.append(entry) }
    }

    mutating func append(_ entry: LogEntry) { window.append(entry) }

    /// Removes the entries from `index` on from memory.
    ///
    /// A batch of log writes (a job) truncates before it appends. So if the job that is still collecting writes has
    /// entries, it is closed, and the truncation goes into the next job.
    /// - Parameter commit: The commit index. It may already cover entries that replace those of the closed job.
    /// - Returns: The job that was closed, if any.
    mutating func truncate(from index: LogIndex, commit: LogIndex) -> LogJob? {
        defer { window.truncate(from: index) }
        guard openJob?.entries.isEmpty == false else { return nil }
        return closeJob(commit: min(commit, index.previous))
    }

    /// Adds a write to the next batch of log writes. The entries to write must be in memory.
    mutating func write(_ request: PersistRequest) {
        var job: OpenJob = openJob ?? OpenJob(token: request.token, hardState: request.hardState)
        assert(
            request.token > (openJob?.token ?? jobsInFlight.last ?? 0), "writes must be in order")
        assert(request.hardState.follows(job.hardState), "a write must not undo a term or vote")
        assert(
            request.truncateFrom == nil || job.entries.isEmpty,
            "a job must truncate before it appends")
        assert(
            job.entries.isEmpty || job.entries.last?.index.next == request.appended.lowerBound,
            "a job's entries must be consecutive")
        job.token = request.token
        job.hardState = request.hardState
        if let index = request.truncateFrom {
            job.truncateFrom = min(index, job.truncateFrom ?? index)
        }
        job.entries.append(contentsOf: window.entries(request.appended))
        openJob = job
    }

    /// Closes and returns the open batch of log writes, unless `limit` such jobs are in flight.
    ///
    /// While the job stays open, it collects further writes. So even a long disk stall queues only a few jobs.
    mutating func closeJob(commit: LogIndex, limit: Int = .max) -> LogJob? {
        guard jobsInFlight.count < limit, let job = openJob else { return nil }
        assert(
            commit <= (job.entries.last?.index ?? window.last),
            "a job must not record a commit index beyond its log")
        openJob = nil
        jobsInFlight.append(job.token)
        return LogJob(
            sequence: job.token, hardState: job.hardState, truncateFrom: job.truncateFrom,
            entries: job.entries, commit: commit)
    }

    /// Records that log writes are durable, and where on disk their entries are.
    mutating func finish(_ done: LogJobsDone) {
        while let oldest = jobsInFlight.first, oldest <= done.through {
            jobsInFlight.removeFirst(1)
        }
        for placement in done.placements { map.note(placement) }
    }

    /// Drops the oldest entries from memory while they exceed `byteCount` bytes, and returns the last index dropped.
    mutating func evict(through index: LogIndex, keeping byteCount: Int) -> LogIndex? {
        window.evict(through: index, keeping: byteCount)
    }

    /// Forgets the oldest log segments, and returns the job that deletes their files.
    mutating func removeSegments(before segment: UInt64) -> LogReader.Job {
        map.remove(before: segment)
        return .removeSegments(before: segment)
    }
}
