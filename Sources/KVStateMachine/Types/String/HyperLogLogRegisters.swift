// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftBitmaps

/// The registers of a ``HyperLogLog`` with one byte each, for merging.
struct HyperLogLogRegisters {
    private var values: [UInt8] = Array(repeating: 0, count: HyperLogLog.registerCount)
    /// Counts the registers as they rise, which is faster than counting all of them later. It ends with a dense merge.
    private var runningHistogram: RegisterHistogram = RegisterHistogram()
    private var hasMergedDense: Bool = false

    init() { runningHistogram.add(0, times: HyperLogLog.registerCount) }

    init(_ log: HyperLogLog) throws(KVError) {
        self.init()
        try merge(log)
    }

    mutating func add(_ observation: HyperLogLog.Observation) {
        raise(observation.index, to: observation.value)
    }

    @inline(__always)
    private mutating func raise(_ index: Int, to value: UInt8) {
        guard value > values[index] else { return }
        runningHistogram.move(from: values[index], to: value)
        values[index] = value
    }

    mutating func merge(_ log: HyperLogLog) throws(KVError) {
        guard log.isDense else {
            return try log.forEachRun { value, indexes in
                guard value > 0 else { return }
                for index in indexes { raise(index, to: value) }
            }
        }
        hasMergedDense = true
        guard let packed = unsafe log.code.buffer.baseAddress else { return }
        unsafe cbitmaps_merge_registers(&values, packed, HyperLogLog.registerCount)
    }

    /// The value that a key stores.
    var encoded: [UInt8] {
        var dense: [UInt8] = Array(repeating: 0, count: HyperLogLog.denseBytes)
        dense.replaceSubrange(0..<HyperLogLog.headerBytes, with: HyperLogLog.denseHeader)
        unsafe dense.withUnsafeMutableBytes { bytes in
            guard let start = bytes.baseAddress else { return }
            unsafe cbitmaps_pack_registers(start + HyperLogLog.headerBytes, values, values.count)
        }
        if dense.withView({ HyperLogLog(encoded: $0).hasMoreRuns(than: SparseEncoder.mostRuns) }) {
            return dense
        }
        var encoder: SparseEncoder = SparseEncoder()
        forEach { encoder.append($0, times: $1) }
        return encoder.finish() ?? dense
    }

    var histogram: RegisterHistogram {
        hasMergedDense ? RegisterHistogram(of: values) : runningHistogram
    }

    /// Calls `body` with the registers in order: a value, and how many registers have it.
    @inline(__always)
    private func forEach(_ body: (UInt8, Int) -> Void) {
        values.withView { values in
            var offset: Int = 0
            while offset < values.count {
                let eight: UInt64 = values.load(UInt64.self, at: offset)
                offset &+= 8
                guard eight != 0 else {
                    body(0, 8)
                    continue
                }
                for place in 0..<8 { body(UInt8(truncatingIfNeeded: eight &>> (8 &* place)), 1) }
            }
        }
    }
}
