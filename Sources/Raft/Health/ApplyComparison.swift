// SPDX-License-Identifier: Apache-2.0

/// How far a member has applied the log, and the total time that this has taken, including waits for its disk.
struct ApplyProgress: Sendable, Equatable {
    var index: LogIndex
    var nanoseconds: UInt64
    /// The applied index at which the member began to measure. ``nanoseconds`` covers the entries after it.
    var origin: LogIndex = .zero
}

/// The recent samples of how far a peer has applied the log and how long that took, oldest first.
struct ApplyHistory: Sendable {
    private var samples: [ApplyProgress] = []

    mutating func add(_ progress: ApplyProgress) {
        if let last = samples.last {
            // If the peer has restarted, its total apply time starts over, so discard the old samples.
            if progress.nanoseconds < last.nanoseconds || progress.origin != last.origin {
                samples = []
            } else if progress.index <= last.index {
                return
            }
        }
        if samples.count == 128 { samples.removeFirst(32) }
        samples.append(progress)
    }

    /// An upper bound for the time that the peer took to apply a range of entries; nil if it has not applied them.
    func nanoseconds(after start: LogIndex, through end: LogIndex) -> UInt64? {
        guard let last = samples.first(where: { $0.index >= end }), last.origin <= start else {
            return nil
        }
        // If none of the peer's progress samples is at or before `start`, use its total apply time. That includes older
        // entries, so it is still an upper bound.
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
    /// This member's apply progress at the moment when it fell behind a majority of the others, and the index that this
    /// majority had applied by then; nil while it is not behind.
    private var lag: (start: ApplyProgress, target: LogIndex)?

    /// A member counts as degraded if it takes this many times as long as a majority to apply the same entries.
    private static var factor: UInt64 { 4 }

    mutating func beginWait(at now: MonotonicTime) { waitingSince = waitingSince ?? now }

    /// Adds to this member's total apply time: a slice of applying that began at `now`, and any wait for the disk that
    /// preceded the slice.
    /// - Parameter isTakingSnapshot: If true, the slice does not count towards judging this member slow. It includes
    ///   copying changed values for the snapshot, which the other members do at other times.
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
