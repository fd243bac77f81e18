// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// What was committed when: a read that may be old has to know what was committed so long before it.
struct CommitFloors {
    /// Members' clocks go no more wrong than this part of a time.
    private static let error = UInt64(10)
    private static let memory = Interval.seconds(10)

    private var samples = Queue<(time: MonotonicTime, index: LogIndex)>()

    /// Notes what is committed now.
    mutating func note(_ index: LogIndex, at now: MonotonicTime) {
        while let first = samples.first, now - first.time > Self.memory { samples.removeFirst(1) }
        if samples.last?.index != index { samples.append((now, index)) }
    }

    /// What was certainly committed at a time before now, by whatever clock that was measured.
    func floor(at now: MonotonicTime, _ age: Interval) -> LogIndex {
        let age = Interval(nanoseconds: age.nanoseconds + age.nanoseconds / Self.error)
        return samples.elements.last { now - $0.time >= age }?.index ?? .zero
    }
}
