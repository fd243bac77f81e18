// SPDX-License-Identifier: Apache-2.0

/// The steps that a script has left. One step is about 5 ns: one instruction, or copying 8 to 16 bytes.
///
/// Work whose size a script controls must be charged in proportion to that size, also when the operation then fails.
/// A loop whose length a script controls must use a method that throws.
struct StepBudget {
    /// Negative after the operation that exceeded the limit.
    var left = 0
    var revision = LuaRevision.original

    /// True if surcharges apply and a script stops as soon as its steps run out.
    @inline(__always)
    var isStrict: Bool { revision != .original }

    /// Takes steps that every revision charges. Only a strict budget stops the script here.
    @inline(__always)
    mutating func prepay(_ steps: Int) throws(Fault) {
        left -= steps
        if left <= 0, isStrict { throw .outOfSteps }
    }

    /// Takes steps that the original revision does not charge.
    @inline(__always)
    mutating func surcharge(_ steps: Int) throws(Fault) {
        if isStrict { try prepay(steps) }
    }

    /// A surcharge for work that cannot stop halfway. The script stops at the next check.
    @inline(__always)
    mutating func surchargeUnchecked(_ steps: Int) {
        if isStrict { left -= steps }
    }
}

extension LuaMachine {
    /// Takes steps, and stops the script in every revision if none are left.
    mutating func spend(_ steps: Int) throws(Fault) {
        // A script can ask for 2^55 steps. The host's sums of steps must not overflow.
        stepsLeft -= min(steps, max(limits.steps, 1 << 32))
        if stepsLeft <= 0 { throw .outOfSteps }
    }

    @inline(__always)
    mutating func prepay(_ steps: Int) throws(Fault) { try heap.budget.prepay(steps) }

    @inline(__always)
    mutating func surcharge(_ steps: Int) throws(Fault) { try heap.budget.surcharge(steps) }
}
