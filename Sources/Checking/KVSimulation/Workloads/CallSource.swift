// SPDX-License-Identifier: Apache-2.0

import Raft

/// Decides when, where and which calls a ``WorkloadUser`` makes.
protocol CallSource: AnyObject {
    var violations: Violations { get }

    /// The monitor of the blocking commands on a member; nil if no call blocks.
    func monitor(ofMemberAt position: Int) -> WaitMonitor?

    /// The time until a user's next call.
    func pause(for user: Int, at now: MonotonicTime, _ random: inout SplitMix64) -> Interval

    /// The member for a user's next call, modulo the number of members.
    func member(
        for user: Int, after current: Int, at now: MonotonicTime, _ random: inout SplitMix64
    ) -> Int

    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall
}
