// SPDX-License-Identifier: Apache-2.0

/// Bounds how often compaction passes over the value files start, and how fast they copy.
struct CompactionPace {
    private(set) var isActive: Bool = false
    /// The bytes that compaction may copy now under its rate limit. It is negative after a large value.
    private var credit: Int = 0
    private var now: MonotonicTime = .zero
    /// The earliest time at which the value files are checked again for the need to compact.
    private var nextCheck: MonotonicTime = .zero
    private let bytesPerSecond: Int

    private static var checkInterval: Interval { .milliseconds(100) }
    /// The pause after a compaction pass, because a pass walks the whole state and may not have emptied its files.
    private static var restInterval: Interval { .seconds(1) }

    init(bytesPerSecond: Int) { self.bytesPerSecond = bytesPerSecond }

    var hasCredit: Bool { credit > 0 }

    /// When a compaction pass that has reached its rate limit can continue.
    var deadline: MonotonicTime? { isActive && !hasCredit ? now + .milliseconds(10) : nil }

    mutating func advance(to time: MonotonicTime) {
        let milliseconds: Int = Int(min(1000, (time - now).nanoseconds / 1_000_000))
        guard milliseconds > 0 else { return }
        now = time
        earn(max(1, bytesPerSecond * milliseconds / 1000))
    }

    mutating func earn(_ bytes: Int) { credit = min(credit + bytes, bytesPerSecond / 4) }

    mutating func spend(_ bytes: Int) { credit -= bytes }

    /// Returns whether it is time to check if the value files need compacting. It returns true at most once per
    /// `checkInterval`, and never during a compaction pass.
    mutating func isTimeToCheck() -> Bool {
        guard !isActive, now >= nextCheck else { return false }
        nextCheck = now + Self.checkInterval
        return true
    }

    mutating func begin() { isActive = true }

    mutating func end() {
        isActive = false
        nextCheck = now + Self.restInterval
    }
}
