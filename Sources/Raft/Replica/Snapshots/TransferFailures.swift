// SPDX-License-Identifier: Apache-2.0

/// Counts the snapshot transfers that a running follower could not store, and spaces out the next attempts.
///
/// The usual cause is a full disk. The leader sees only that the follower starts the transfer over, which also happens
/// after a restart. So it delays transfers only from the second failure on.
struct TransferFailures: Sendable {
    private struct Record: Sendable {
        let follower: MemberID
        var count: Int = 0
        /// When the next snapshot transfer to the follower may start; nil unless transfers are suspended.
        var retryAt: MonotonicTime?
    }

    private var records: [Record] = []

    var isAnySuspended: Bool { records.contains { $0.retryAt != nil } }

    func isSuspended(_ follower: MemberID) -> Bool {
        records.contains { $0.follower == follower && $0.retryAt != nil }
    }

    func isFailing(_ follower: MemberID) -> Bool {
        records.contains { $0.follower == follower && $0.count > 1 }
    }

    /// Counts a failed snapshot transfer, in which the follower has started over.
    /// - Returns: True if transfers to the follower are now suspended.
    mutating func add(_ follower: MemberID, at now: MonotonicTime) -> Bool {
        guard records.contains(where: { $0.follower == follower }) else {
            records.append(Record(follower: follower, count: 1))
            return false
        }
        suspend(follower, at: now)
        return true
    }

    /// Delays the next snapshot transfer to a follower by 1 s at first, and by twice as long each time, up to 16 s.
    mutating func suspend(_ follower: MemberID, at now: MonotonicTime) {
        let earlier: Int = records.first { $0.follower == follower }?.count ?? 1
        let pause: Interval = .seconds(1 << UInt64(min(earlier - 1, 4)))
        forget(follower)
        records.append(Record(follower: follower, count: earlier + 1, retryAt: now + pause))
    }

    /// Allows snapshot transfers to a follower again, if their delay has passed.
    /// - Returns: True once when a follower's suspension has ended.
    mutating func resume(_ follower: MemberID, at now: MonotonicTime) -> Bool {
        guard let index = records.firstIndex(where: { $0.follower == follower }),
            let due = records[index].retryAt, now >= due
        else { return false }
        records[index].retryAt = nil
        return true
    }

    mutating func forget(_ follower: MemberID) { records.removeAll { $0.follower == follower } }

    mutating func forgetAll(except peers: [Peer]) {
        records.removeAll { record in !peers.contains { $0.id == record.follower } }
    }
}
