// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The rate at which the background scrubs of one or more nodes, which check their files for damage, may read together.
///
/// Give the nodes on one disk the same object. This class is thread-safe.
public final class ScrubRate: Sendable {
    /// The most bytes per second that the scrubs may read from disk.
    ///
    /// Reading a stored value that is smaller than 4 KiB counts as reading 4 KiB.
    public let bytesPerSecond: Int
    /// The time at which all of the scrubs' reads so far would have finished at the allowed rate.
    private let paidAt: Locked<MonotonicTime> = Locked(.zero)

    /// Creates a rate limit for background scrubs. A scrub that you request reads eight times as fast.
    /// - Parameter bytesPerSecond: The rate. Less than 1,024 counts as 1,024.
    public init(bytesPerSecond: Int) { self.bytesPerSecond = max(1024, bytesPerSecond) }

    /// Counts a scrub's disk read against the rate limit.
    /// - Returns: When the next read may begin.
    func charge(_ bytes: Int, at now: MonotonicTime) -> MonotonicTime {
        let time: Interval = Interval(nanoseconds: UInt64(bytes * 1_000_000_000 / bytesPerSecond))
        return paidAt.withLock { paidAt in
            paidAt = max(paidAt, now) + time
            return paidAt
        }
    }
}
