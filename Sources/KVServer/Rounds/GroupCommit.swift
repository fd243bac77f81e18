// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Decides how long a few writes wait for others before they are proposed.
///
/// An entry costs every member a message and a sync, as much as some twenty short commands do. Left alone, clients that
/// wait for their replies drift apart into ever smaller entries. So a small batch waits while more writes than its own are
/// under way; and one of steady writers, who do nothing but write again as soon as they are answered, waits as long as
/// more of these keep coming back. Eight that don't pipeline never wait for each other.
struct GroupCommit {
    /// How a connection has written of late.
    struct Habit {
        /// How many writes in a row have followed the reply to the one before at once.
        fileprivate var streak: UInt8 = 0
        /// The number of the reply to its last write.
        fileprivate var reply: UInt32 = 0
        /// When that was given; nil while it is owed.
        fileprivate var answeredAt: MonotonicTime?

        fileprivate var isSteady: Bool { streak == 3 }
    }

    /// Until when the batch waits for more, if it does.
    private(set) var deadline: MonotonicTime?
    /// Since when it does.
    private var start: MonotonicTime?
    /// When a write has come or was answered last.
    private var lastHeard = MonotonicTime.zero
    /// How many commands were taken whose outcomes are not told yet.
    private var underWay = 0
    /// How many steady writers were answered since the last batch was taken, and have not written again.
    private var returning = 0
    /// Whether all commands of the batch are of steady writers.
    private var isSteady = true

    /// How long a batch waits at most, and so how soon a writer has to be back to be waited for.
    private static let patience = Interval.milliseconds(2)
    /// After how long without a write no more are expected: who is slower must not set the pace for all.
    private static let lull = Interval(nanoseconds: 100_000)

    /// Notes that a connection has added a command to the batch.
    /// - Parameter reply: The number of the reply that it is owed for that.
    mutating func add(_ habit: inout Habit, reply: UInt32, at now: MonotonicTime) {
        let answeredAt = habit.answeredAt.take()
        if habit.isSteady, answeredAt != nil, returning > 0 { returning -= 1 }
        if let answeredAt, now < answeredAt + Self.patience, reply == habit.reply &+ 1 {
            if !habit.isSteady { habit.streak += 1 }
        } else {
            habit.streak = 0
        }
        habit.reply = reply
        lastHeard = now
        if !habit.isSteady { isSteady = false }
    }

    /// Whether a batch is to be proposed now.
    mutating func isDue(count: Int, byteCount: Int, at now: MonotonicTime) -> Bool {
        guard byteCount < 16 << 10 else { return true }
        let isPart = isSteady && count < 64 && count + underWay + returning > 8
        let isBehind = isPart ? count <= underWay : count < min(32, underWay) && underWay >= 8
        guard isBehind || isPart && returning > 0 else { return true }
        let start = start ?? now
        let last = start + Self.patience
        let end = isBehind ? last : min(last, lastHeard + Self.lull)
        (self.start, deadline) = (start, end)
        return now >= end
    }

    /// Notes that the batch was taken, with so many commands.
    mutating func take(_ count: Int) {
        underWay += count
        (start, deadline, returning, isSteady) = (nil, nil, 0, true)
    }

    /// Notes that so many outcomes were told.
    mutating func finish(_ count: Int) { underWay -= count }

    /// Notes that all writes of a connection are answered.
    mutating func answer(_ habit: inout Habit, at now: MonotonicTime) {
        habit.answeredAt = now
        lastHeard = now
        if habit.isSteady { returning += 1 }
    }
}
