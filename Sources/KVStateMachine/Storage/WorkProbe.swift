// SPDX-License-Identifier: Apache-2.0

/// Counts the work that the store really does, so that tests can compare it with what commands are charged.
///
/// The primitives that touch elements and bytes report here from inside `assert`, so release builds contain none of it.
package final class WorkProbe: @unchecked Sendable {
    /// Bytes that were hashed, compared or copied. An element or an argument counts as ``elementBytes``.
    private var bytes = 0

    static let elementBytes = 64
    private static let current = TaskLocal<WorkProbe?>(wrappedValue: nil)

    /// Runs `body` and counts the work that it does, in bytes.
    static func measure(_ body: () -> Void) -> Int {
        let probe = WorkProbe()
        current.withValue(probe, operation: body)
        return probe.bytes
    }

    /// Counts the elements of a table that were visited.
    /// - Returns: Always true, for `assert`.
    package static func note(visits count: Int) -> Bool { note(bytes: count * elementBytes) }

    /// - Returns: Always true, for `assert`.
    static func note(bytes count: Int = elementBytes) -> Bool {
        current.get()?.bytes += count
        return true
    }
}
