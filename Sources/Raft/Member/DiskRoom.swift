// SPDX-License-Identifier: Apache-2.0

/// Tracks which writes have failed for lack of disk space, and when to retry them.
struct DiskRoom: Sendable {
    /// A use of disk space.
    enum Need: Sendable {
        /// The writes queued on the log thread. The member appends nothing to its log until they succeed.
        case log
        /// The preallocated next segment. Until it exists, the log has only the rest of the current segment.
        case spare
        /// The values that are being moved to disk. Until there is space, they stay in memory.
        case values
        /// What snapshots and the compaction of value files need in order to free space.
        case reserve
    }

    private enum Attempt: Sendable, Equatable {
        case due(MonotonicTime)
        case underWay
        /// The retry waits until files have been deleted to free space.
        case awaitsRoom
    }

    private struct Lack: Sendable {
        let need: Need
        var attempt: Attempt
        /// True if the disk counts as full, because nothing is left that could be deleted right away to free space.
        let isCertain: Bool
    }

    /// The delay before a failed write is retried.
    private static let pause = Interval.seconds(1)

    private var lacks: [Lack] = []
    /// True if free space is low, and the warning has been reported.
    var isScarce = false

    /// True if a write lacks space, and no space can be freed right away.
    var isFull: Bool { lacks.contains { $0.isCertain } }

    func isLacking(_ need: Need) -> Bool { lacks.contains { $0.need == need } }

    /// The time of the next retry, if one is scheduled.
    var nextAttempt: MonotonicTime? {
        lacks.compactMap { if case .due(let time) = $0.attempt { time } else { nil } }.min()
    }

    /// Records that a write has failed for lack of disk space, and schedules its retry.
    /// - Parameters:
    ///   - isReclaiming: Whether this member is freeing space. If so, the retry waits for a call of ``spaceReclaimed(at:)``,
    ///     unless `mayPass` is true.
    ///   - mayPass: Whether the shortage may end by itself, because other nodes on the disk are about to free space.
    ///     The retry then follows after the fixed delay.
    mutating func lacks(
        _ need: Need, isReclaiming: Bool, mayPass: Bool = false, at now: MonotonicTime
    ) {
        let isCertain =
            !isReclaiming && !mayPass || lacks.contains { $0.need == need && $0.isCertain }
        found(need)
        lacks.append(
            Lack(
                need: need,
                attempt: isReclaiming && !mayPass ? .awaitsRoom : .due(now + Self.pause),
                isCertain: isCertain))
    }

    /// Records that one kind of write no longer lacks disk space.
    mutating func found(_ need: Need) { lacks.removeAll { $0.need == need } }

    /// Records that files have been deleted to free space, so the writes that waited for that can be retried.
    mutating func spaceReclaimed(at now: MonotonicTime) {
        for place in lacks.indices where lacks[place].attempt == .awaitsRoom {
            lacks[place].attempt = .due(now)
        }
    }

    @inline(__always)
    var lacksNothing: Bool { lacks.isEmpty }

    /// Returns the kinds of write that lacked disk space and are due for a retry, and marks those retries as in
    /// progress.
    mutating func takeDue(at now: MonotonicTime) -> [Need] {
        var due: [Need] = []
        for place in lacks.indices {
            guard case .due(let time) = lacks[place].attempt, time <= now else { continue }
            lacks[place].attempt = .underWay
            due.append(lacks[place].need)
        }
        return due
    }
}
