// SPDX-License-Identifier: Apache-2.0

// The calls with which the event loop serves a state machine that keeps values in files.
// For any other machine, each call does nothing.
extension Applier where Machine: ~Copyable {
    /// How many entries past the applied index get their values preloaded from disk.
    /// Values for later entries would be evicted before their use.
    private static var preloadedEntries: UInt64 { 256 }

    package var hasValueFiles: Bool { values != nil }

    /// Whether the snapshot in progress, or the next one, will free much disk space, because it no longer refers to
    /// value files that can then be deleted.
    var hasFilesToFree: Bool { values?.awaitsSnapshot ?? false }

    /// Starts to load from disk the values that will be needed by entries that are being appended to the log.
    package func preload(_ entries: [LogEntry]) {
        guard let values, let tiering else { return }
        for entry in entries where entry.index.rawValue <= index.rawValue + Self.preloadedEntries {
            let commands: UpcomingCommands = UpcomingCommands(
                records: ByteReader(entry.bytes, in: LogEntry.headerLength..<entry.bytes.count),
                count: entry.kind == .commands ? entry.commandCount : 0)
            values.preload(entry.index) { tiering.preload(machine, commands, entry.time) }
        }
    }

    /// Whether applying the next entry, or the rest of the current one, must wait for disk work on the value files.
    package var waitsForValues: Bool { values?.holds(index.next) ?? false }

    /// Records the result of disk work on the value files. The job may belong to a state that has since been replaced.
    package func finish(_ done: ValueJob.Done, at now: Moment) {
        values?.finish(done, at: now.monotonic)
    }

    /// Does one event-loop iteration's loading, writing and repair of values on disk.
    /// Call it last in the iteration, and then take the member's actions.
    /// - Parameter isBeingRead: Whether a read is paused. Such a read may hold pointers into cached values.
    package mutating func serveValues(
        of member: inout Member, isBeingRead: Bool, at now: Moment
    ) -> ValueWork {
        guard member.isParticipating else { return ValueWork() }
        var hasMore: Bool =
            (donor != nil || member.hasValueMessages) && exchangeValues(with: &member, at: now)
        guard let values, let tiering else { return ValueWork(hasMore: hasMore) }
        values.inform(&member, at: now)
        let repairs: ValueWork = repairValues(of: &member, at: now)
        if !isHalfway, !isBeingRead, tiering.maintain(&machine, steps) { hasMore = true }
        var work: ValueWork = values.takeWork(at: now.monotonic)
        work.jobs += repairs.jobs
        work.skipCause = repairs.skipCause
        if let next = repairs.deadline { work.deadline = min(next, work.deadline ?? next) }
        if hasMore || repairs.hasMore { work.hasMore = true }
        return work
    }

    /// Does all work for the value files on this thread, for a caller that has no event loop.
    package mutating func settleValues() throws(RaftError) {
        guard let values, let tiering else { return }
        var hasMore: Bool = true
        while hasMore {
            hasMore = !isHalfway && tiering.maintain(&machine, steps)
            for job in values.takeWork(at: .zero).jobs {
                let done: ValueJob.Done = job.run()
                if case .written(let error?, _) = done.outcome { throw RaftError(error) }
                values.finish(done, at: .zero)
                hasMore = true
            }
            if let failure = values.files.failure ?? values.files.damaged.all.first?.error {
                throw failure
            }
        }
    }
}
