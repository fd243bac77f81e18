// SPDX-License-Identifier: Apache-2.0

package import Synchronization

/// The directory's clock as this node's replica knows it. That replica sets it, and the data groups read it. It is thread-safe.
package final class DirectoryClock: Sendable {
    /// The directory's `ClockSetting.lead`.
    package let lead: Atomic<Int64> = Atomic(0)
    /// True if the directory's voters say that this machine's wall clock is wrong.
    package let isWallClockOutvoted: Atomic<Bool> = Atomic(false)

    private let storedOffset: Atomic<Int64> = Atomic(.min)
    private let storedOrigin: Atomic<Int64> = Atomic(.min)

    /// The directory's ``MemberState/majorityOffset``.
    package var majorityOffset: Int64? {
        get {
            let offset: Int64 = storedOffset.load(ordering: .relaxed)
            return offset == .min ? nil : offset
        }
        set { storedOffset.store(newValue ?? .min, ordering: .relaxed) }
    }

    /// The time of the directory's store minus the monotonic clock, in milliseconds; nil while it is not certain.
    package var origin: Int64? {
        get {
            let origin: Int64 = storedOrigin.load(ordering: .acquiring)
            return origin == .min ? nil : origin
        }
        set { storedOrigin.store(newValue ?? .min, ordering: .releasing) }
    }
}
