// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftBitmaps

/// How many registers of a ``HyperLogLog`` have each value.
struct RegisterHistogram {
    private var counts: InlineArray<64, Int> = InlineArray(repeating: 0)

    init() {}

    /// - Parameter registers: All registers, with one byte each.
    init(of registers: [UInt8]) {
        unsafe withUnsafeMutablePointer(to: &counts) {
            unsafe cbitmaps_tally_registers($0, registers, registers.count)
        }
    }

    @inline(__always)
    mutating func add(_ value: UInt8, times count: Int) { counts[Int(value & 63)] &+= count }

    /// Counts one register under a new value.
    @inline(__always)
    mutating func move(from old: UInt8, to new: UInt8) {
        add(old, times: -1)
        add(new, times: 1)
    }

    /// The estimated number of distinct elements, with a standard error of 0.8 % (Ertl, arXiv:1702.01284).
    var estimate: Int64 {
        // Each subscript of the inline array would copy all of it.
        let counts: Span<Int> = self.counts.span
        let all = Double(HyperLogLog.registerCount)
        var sum = all * Self.tau((all - Double(counts[HyperLogLog.mostZeros + 1])) / all)
        for zeros in (1...HyperLogLog.mostZeros).reversed() {
            sum = (sum + Double(counts[zeros])) * 0.5
        }
        sum += all * Self.sigma(Double(counts[0]) / all)
        let estimate = (0.721347520444481703680 * all * all / sum).rounded()
        // A client can store arbitrary registers, whose estimate may be infinite.
        return estimate < 0x1p63 ? Int64(estimate) : .max
    }

    private static func tau(_ share: Double) -> Double {
        if share == 0 || share == 1 { return 0 }
        var (x, y, z, before) = (share, 1.0, 1 - share, 0.0)
        repeat {
            x = x.squareRoot()
            before = z
            y *= 0.5
            z -= (1 - x) * (1 - x) * y
        } while before != z
        return z / 3
    }

    private static func sigma(_ share: Double) -> Double {
        if share == 1 { return .infinity }
        var (x, y, z, before) = (share, 1.0, share, 0.0)
        repeat {
            x *= x
            before = z
            z += x * y
            y += y
        } while before != z
        return z
    }
}
