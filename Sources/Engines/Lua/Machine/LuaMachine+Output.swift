// SPDX-License-Identifier: Apache-2.0

// Building strings in `output`. Every byte is charged when it leaves the buffer, as a string or by being discarded.
extension LuaMachine {
    /// Begins to build a string of so many bytes.
    mutating func beginOutput(_ count: Int) throws(Fault) {
        discardOutput()
        try reserveOutput(count)
        try spend(count / 16)
        output.reserve(count)
    }

    /// Checks that the string does not become larger than the memory limit.
    func reserveOutput(_ more: Int) throws(Fault) {
        if more > limits.memory - output.count { throw .outOfMemory }
    }

    /// Appends a number.
    mutating func write(_ number: Double, precision: Int = 14) throws(Fault) {
        let start = output.count
        NumberText.appendGeneral(number, precision: precision, to: &output)
        if number != number.rounded() || abs(number) >= 1e14 {
            try prepay(Self.steps(forDigitsOf: number))
        } else if precision < 14 || number == 0 && number.sign == .minus {
            try surcharge(Self.steps(forDigitsOf: number))
        } else {
            try surcharge(2 * (output.count - start))
        }
    }

    /// Turns the buffer into a string.
    mutating func takeOutput() throws(Fault) -> Value {
        try prepay(output.count / 8)
        defer { output.truncate(to: 0) }
        return try heap.prepaidString(output.view)
    }

    /// Returns the buffer as the only result of a native function.
    mutating func finishOutput() throws(Fault) -> Outcome { try one(takeOutput()) }

    /// Empties the buffer, and charges for what an operation wrote before it failed.
    @inline(__always)
    mutating func discardOutput() {
        heap.budget.surchargeUnchecked(output.count / 8)
        output.truncate(to: 0)
    }
}
