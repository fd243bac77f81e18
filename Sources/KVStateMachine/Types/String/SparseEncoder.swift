// SPDX-License-Identifier: Apache-2.0

/// Writes the sparse encoding of a ``HyperLogLog``. The result does not depend on how the caller divides the runs.
struct SparseEncoder {
    private var code: InlineArray<3001, UInt8> = InlineArray(repeating: 0)
    private var count: Int = 0
    /// The registers that have not been written.
    private var run: (value: UInt8, length: Int) = (0, 0)
    private var hasFailed: Bool = false

    /// Every opcode has to begin within this many bytes, so there are no more runs than that.
    static var mostRuns: Int { 3000 }

    @inline(__always)
    mutating func append(_ value: UInt8, times length: Int) {
        guard length > 0 else { return }
        if value != run.value {
            writeRun()
            run = (value, 0)
        }
        run.length &+= length
    }

    @inline(__always)
    private mutating func writeRun() {
        // Runs of zeros and of other values alternate at random, so a mask selects between them instead of a branch.
        let hasValue: UInt8 = UInt8(truncatingIfNeeded: (0 &- Int(run.value)) >> 8)
        let longest: Int = Int(64 ^ hasValue & (64 ^ 4))
        while run.length > 0 {
            guard count < Self.mostRuns, run.value <= 32 else { return hasFailed = true }
            if run.length > longest, run.value == 0 {
                code[count] = 0x40 | UInt8((run.length - 1) >> 8)
                code[count + 1] = UInt8(truncatingIfNeeded: run.length - 1)
                (count, run.length) = (count + 2, 0)
            } else {
                let length: Int = min(run.length, longest)
                code[count] =
                    hasValue & (0x80 | (run.value &- 1) << 2)
                    | UInt8(truncatingIfNeeded: length &- 1)
                (count, run.length) = (count &+ 1, run.length &- length)
            }
        }
    }

    /// - Returns: The whole value; nil if it would be too long, or if a register exceeds 32, which it cannot represent.
    mutating func finish() -> [UInt8]? {
        writeRun()
        guard !hasFailed else { return nil }
        var value: [UInt8] = []
        value.reserveCapacity(HyperLogLog.headerBytes + count)
        value += HyperLogLog.sparseHeader
        unsafe code.span.withUnsafeBytes {
            unsafe value.append(contentsOf: ByteView($0)[0..<count].buffer)
        }
        return value
    }
}
