// SPDX-License-Identifier: Apache-2.0

/// Runs a periodic task less often once nothing has happened for a while.
package struct IdleBackoff {
    /// The idle periods after which the task slows down, and by which factor.
    let threshold: Int
    let factor: Int
    private var idleCount: Int = 0

    package init(after threshold: Int, factor: Int) {
        (self.threshold, self.factor) = (threshold, factor)
    }

    @inline(__always)
    package mutating func noteActivity() { idleCount = 0 }

    /// Call it once per period.
    package mutating func isDue(isIdle: Bool) -> Bool {
        idleCount = isIdle ? idleCount + 1 : 0
        return idleCount <= threshold || idleCount.isMultiple(of: factor)
    }
}
