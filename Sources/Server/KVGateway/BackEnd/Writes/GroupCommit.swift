// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the decision of how long a small batch waits for more writes before it is proposed.
///
/// An entry costs every member a message and a sync, which is as much as about twenty short commands. Without a delay,
/// clients that wait for their replies drift apart into ever smaller entries. So a small batch waits while more writes are
/// in flight than it has. A batch of *steady* writers, which write again as soon as they are answered, waits as long as more
/// of them keep coming back. Up to eight clients that do not pipeline never wait for each other.
struct GroupCommit {
    /// The recent write pattern of one connection.
    struct Habit {
        /// The number of consecutive writes that followed the previous reply at once.
        fileprivate var streak: UInt8 = 0
        /// The number of the reply to its last write.
        fileprivate var reply: UInt32 = 0
        /// When that reply was sent; nil while it is owed.
        fileprivate var answeredAt: MonotonicTime?

        fileprivate var isSteady: Bool { streak == 3 }
    }

    /// The end of the batch's wait, if it waits.
    private(set) var deadline: MonotonicTime?
    /// The start of that wait.
    private var start: MonotonicTime?
    /// When a write last arrived or was answered.
    private var lastActivity = MonotonicTime.zero
    /// The number of proposed commands without an outcome.
    private var inFlight = 0
    /// The number of steady writers that were answered since the last proposal and have not written again.
    private var returning = 0
    /// True if all commands of the batch are from steady writers.
    private var isSteady = true

    /// The longest wait of a batch. A writer has to be back within this time to count as steady.
    private static let maximumWait = Interval.milliseconds(2)
    /// The gap after which no more writes are expected, so that slower clients do not set the pace for all.
    private static let maximumGap = Interval(nanoseconds: 100_000)

    /// Records that a connection has added a command to the batch.
    /// - Parameter reply: The number of the command's reply.
    mutating func add(_ habit: inout Habit, reply: UInt32, at now: MonotonicTime) {
        let answeredAt = habit.answeredAt.take()
        if habit.isSteady, answeredAt != nil, returning > 0 { returning -= 1 }
        if let answeredAt, now < answeredAt + Self.maximumWait, reply == habit.reply &+ 1 {
            if !habit.isSteady { habit.streak += 1 }
        } else {
            habit.streak = 0
        }
        habit.reply = reply
        lastActivity = now
        if !habit.isSteady { isSteady = false }
    }

    /// True if a batch should be proposed now.
    mutating func isDue(count: Int, byteCount: Int, at now: MonotonicTime) -> Bool {
        guard byteCount < 16 << 10 else { return true }
        let isPart = isSteady && count < 64 && count + inFlight + returning > 8
        let isBehind = isPart ? count <= inFlight : count < min(32, inFlight) && inFlight >= 8
        guard isBehind || isPart && returning > 0 else { return true }
        let start = start ?? now
        let last = start + Self.maximumWait
        let end = isBehind ? last : min(last, lastActivity + Self.maximumGap)
        (self.start, deadline) = (start, end)
        return now >= end
    }

    /// Records that the batch was proposed with `count` commands.
    mutating func take(_ count: Int) {
        inFlight += count
        (start, deadline, returning, isSteady) = (nil, nil, 0, true)
    }

    /// Records that `count` commands have their outcomes.
    mutating func finish(_ count: Int) { inFlight -= count }

    /// Records that all writes of a connection are answered.
    mutating func answer(_ habit: inout Habit, at now: MonotonicTime) {
        habit.answeredAt = now
        lastActivity = now
        if habit.isSteady { returning += 1 }
    }
}
