// SPDX-License-Identifier: Apache-2.0

/// How a clock has differed from the simulator's true time. All numbers are milliseconds.
package struct ClockRecord {
    /// The range of the clock's reading less true time; nil before the first reading.
    package private(set) var errors: ClosedRange<Int64>?
    /// The sum of what the clock has gained on true time. Times at which it fell behind do not count against that.
    package private(set) var gain: Int64 = 0
    /// The error up to which ``gain`` has been counted.
    private var counted: Int64?

    /// Readings are rounded, so smaller changes of the error are not counted until they add up to this.
    package static var precision: Int64 { 5 }

    package init() {}

    package mutating func note(error: Int64) {
        errors = min(errors?.lowerBound ?? error, error)...max(errors?.upperBound ?? error, error)
        guard abs(error - (counted ?? error + Self.precision)) >= Self.precision else { return }
        gain += max(0, error - (counted ?? error))
        counted = error
    }
}
