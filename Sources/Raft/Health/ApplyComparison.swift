// SPDX-License-Identifier: Apache-2.0

/// How far a member has applied the log, and the total time that this has taken, including waits for its disk.
struct ApplyProgress: Sendable, Equatable {
    var index: LogIndex
    var nanoseconds: UInt64
    /// The total covers the entries after this one.
    var origin: LogIndex = .zero
}

/// The recent progress of a peer, oldest first.
struct ApplyHistory: Sendable {
    private var samples: [ApplyProgress] = []

    mutating func add(_ progress: ApplyProgress) {
        if let last = samples.last {
            // The peer has restarted.
            if progress.nanoseconds < last.nanoseconds || progress.origin != last.origin {
                samples = []
            } else if progress.index <= last.index {
                return
            }
        }
        if samples.count == 128 { samples.removeFirst(32) }
        samples.append(progress)
    }

    /// An upper bound for the time that the peer took for some entries; nil if it has not applied them.
    func nanoseconds(after start: LogIndex, through end: LogIndex) -> UInt64? {
        guard let last = samples.first(where: { $0.index >= end }), last.origin <= start else {
            return nil
        }
        // The total covers entries that are older than the history.
        return last.nanoseconds - (samples.last { $0.index <= start }?.nanoseconds ?? 0)
    }
}

/// Compares the time that this member takes to apply entries with the time that a majority of the others took.
///
/// Lagging behind is not enough: an overloaded leader lags because it also serves clients, and its successor would too.
struct ApplyComparison: Sendable {
    private var nanoseconds: UInt64 = 0
    /// When the state machine began to wait for the disk; nil if it is not waiting.
    private var waitingSince: MonotonicTime?
    private var origin: LogIndex?
    /// This member's progress when a majority of the others was ahead of it, and how far they were.
    private var lag: (start: ApplyProgress, target: LogIndex)?

    /// A member is degraded if it takes this many times as long.
    private static var factor: UInt64 { 4 }

    mutating func beginWait(at now: MonotonicTime) { waitingSince = waitingSince ?? now }

    /// Adds a slice of applying that began at `now`.
    /// - Parameter isTakingSnapshot: If true, the slice does not count against this member. It includes copies of the
    ///   changed values, which the others make at other times.
    mutating func add(_ slice: Interval, isTakingSnapshot: Bool, at now: MonotonicTime) {
        if isTakingSnapshot { lag?.start.nanoseconds &+= slice.nanoseconds }
        nanoseconds &+=
            slice.nanoseconds &+ (waitingSince.take().map { (now - $0).nanoseconds } ?? 0)
    }

    mutating func progress(through index: LogIndex, at now: MonotonicTime) -> ApplyProgress {
        origin = origin ?? index
        return ApplyProgress(
            index: index,
            nanoseconds: nanoseconds &+ (waitingSince.map { (now - $0).nanoseconds } ?? 0),
            origin: origin ?? index)
    }

    mutating func isSlow(
        _ own: ApplyProgress, _ core: RaftCore, _ peers: [PeerHealth], _ clock: HealthClock
    ) -> Bool {
        func peer(_ id: MemberID) -> PeerHealth? { peers.first { $0.id == id } }
        guard let (start, target) = lag, own.index < target else {
            lag = nil
            guard own.index < core.commitIndex else { return false }
            let ahead: LogIndex = core.configuration.reachedByQuorum {
                peer($0)?.report?.progress.index ?? .zero
            }
            if ahead > own.index { lag = (own, min(ahead, core.commitIndex)) }
            return false
        }
        let spent: UInt64 = own.nanoseconds &- start.nanoseconds
        return spent > clock.limit.nanoseconds
            && core.configuration.quorumSatisfies {
                peer($0)?.history.nanoseconds(after: start.index, through: own.index.next) ?? .max
                    < spent / Self.factor
            }
    }
}
