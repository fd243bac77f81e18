// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The rate at which the background scrubs of one or more nodes may read together.
///
/// Give the nodes on one disk the same object. This class is thread-safe.
public final class ScrubRate: Sendable {
    /// The rate in bytes per second.
    ///
    /// Reading a stored value that is smaller than 4 KiB counts as reading 4 KiB.
    public let bytesPerSecond: Int
    /// The time at which all reads so far would have finished at this rate.
    private let paidAt: Locked<MonotonicTime> = Locked(.zero)

    /// Creates a rate. A scrub that you request reads eight times as fast.
    /// - Parameter bytesPerSecond: The rate. Less than 1,024 counts as 1,024.
    public init(bytesPerSecond: Int) { self.bytesPerSecond = max(1024, bytesPerSecond) }

    /// Counts a read against the rate.
    /// - Returns: When the next read may begin.
    func charge(_ bytes: Int, at now: MonotonicTime) -> MonotonicTime {
        let time: Interval = Interval(nanoseconds: UInt64(bytes * 1_000_000_000 / bytesPerSecond))
        return paidAt.withLock { paidAt in
            paidAt = max(paidAt, now) + time
            return paidAt
        }
    }
}
