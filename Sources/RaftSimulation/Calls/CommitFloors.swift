// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A recent history of the commit index, which gives the lowest index that a read with bounded staleness may see.
struct CommitFloors {
    /// The divisor for clock error: a member's clock is wrong by at most a tenth of any interval.
    private static let error = UInt64(10)
    private static let memory = Interval.seconds(10)

    private var samples = Queue<(time: MonotonicTime, index: LogIndex)>()

    /// Records the current commit index.
    mutating func note(_ index: LogIndex, at now: MonotonicTime) {
        while let first = samples.first, now - first.time > Self.memory { samples.removeFirst(1) }
        if samples.last?.index != index { samples.append((now, index)) }
    }

    /// An index that was certainly committed `age` ago, as measured by any member's clock.
    func floor(at now: MonotonicTime, _ age: Interval) -> LogIndex {
        let age = Interval(nanoseconds: age.nanoseconds + age.nanoseconds / Self.error)
        return samples.elements.last { now - $0.time >= age }?.index ?? .zero
    }
}
