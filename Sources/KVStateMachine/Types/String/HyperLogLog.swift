// SPDX-License-Identifier: Apache-2.0

/// A view of a stored HyperLogLog, which estimates the number of distinct elements. The format is that of Redis.
///
/// An element's hash selects one of 16,384 registers. Each register holds the largest number of trailing zeros, plus
/// one, that it has seen in the remaining bits of a hash.
///
/// The dense encoding has 6 bits for each register, least significant bits first. The sparse one has runs of equal registers.
/// The bytes that a change stores depend only on the registers: they are sparse whenever ``SparseEncoder`` allows that.
struct HyperLogLog {
    /// The value that an element asks of its register.
    struct Observation {
        let index: Int
        let value: UInt8

        init(_ element: ByteView) {
            let hash: UInt64 = element.murmurHash(seed: 0xADC8_3B19)
            index = Int(hash % UInt64(registerCount))
            value = UInt8((hash >> indexBits | 1 << mostZeros).trailingZeroBitCount + 1)
        }
    }

    /// How a stored value has to change.
    enum Change {
        /// The low three bytes of `group` replace those at an offset.
        case group(UInt32, offset: Int)
        case value([UInt8])
    }

    private let bytes: ByteView

    static var registerCount: Int { 1 << indexBits }
    private static var indexBits: Int { 14 }
    /// The maximum number of trailing zeros in the hash bits that remain after the register index.
    static var mostZeros: Int { 64 - indexBits }
    static var headerBytes: Int { 16 }
    static var denseBytes: Int { headerBytes + registerCount * 6 / 8 }

    // The last eight bytes of a header are Redis' cached cardinality. Their highest bit marks the cache as invalid.
    static let denseHeader: [UInt8] = Array("HYLL".utf8) + [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x80]
    static let sparseHeader: [UInt8] = Array("HYLL".utf8) + [1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x80]
    /// The value without any elements.
    static let empty: [UInt8] = sparseHeader + [0x7F, 0xFF]

    /// Checks the header of a key's value.
    init(of entry: Entry) throws(KVError) {
        guard entry.isString else { throw .wrongType }
        bytes = entry.value
        guard bytes.count >= Self.headerBytes,
            Self.denseHeader.withView({ $0[0..<4] == bytes[0..<4] }),
            bytes[4] == 1 || bytes[4] == 0 && bytes.count == Self.denseBytes
        else {
            throw KVError("WRONGTYPE Key is not a valid HyperLogLog string value.")
        }
    }

    /// - Parameter bytes: A value that this program has encoded.
    init(encoded bytes: ByteView) { self.bytes = bytes }

    var isDense: Bool { bytes[4] == 0 }

    /// The bytes after the header.
    var code: ByteView { bytes[Self.headerBytes..<bytes.count] }

    /// Calls `body` with the value and the indexes of each run of the sparse encoding.
    /// - Throws: If the runs do not add up to all registers.
    @inline(__always)
    func forEachRun(_ body: (UInt8, Range<Int>) -> Void) throws(KVError) {
        let code: ByteView = code
        var (offset, start): (Int, Int) = (0, 0)
        while offset < code.count {
            // 00llllll and 01llllll llllllll are zeros, and 1vvvvvll is another value. Each field is stored minus 1.
            let opcode: UInt8 = code[offset]
            offset &+= 1
            let hasValue: UInt8 = 0 &- opcode >> 7
            var length: Int = Int(opcode & (0x3F ^ hasValue & 0x3C))
            if opcode >> 6 == 1 {
                guard offset < code.count else { throw Self.corruption }
                length = length << 8 | Int(code[offset])
                offset &+= 1
            }
            let end: Int = start &+ length &+ 1
            guard end <= Self.registerCount else { throw Self.corruption }
            body((opcode >> 2 & 0x1F &+ 1) & hasValue, start..<end)
            start = end
        }
        guard start == Self.registerCount else { throw Self.corruption }
    }

    private static var corruption: KVError { KVError("INVALIDOBJ Corrupted HLL object detected") }

    /// The estimated number of distinct elements.
    func estimate() throws(KVError) -> Int64 {
        guard !isDense else { return try HyperLogLogRegisters(self).histogram.estimate }
        var histogram: RegisterHistogram = RegisterHistogram()
        try forEachRun { histogram.add($0, times: $1.count) }
        return histogram.estimate
    }
}

// MARK: - Adding elements

extension HyperLogLog {
    /// - Parameter allowsGroup: False if the caller needs the whole new value.
    /// - Returns: nil if no register rises.
    func change(adding observations: consuming [Observation], allowsGroup: Bool) throws(KVError)
        -> Change?
    {
        var observations: [Observation] = observations
        if isDense {
            observations.removeAll { $0.value <= group(of: $0) >> Self.shift(of: $0) & 63 }
            guard let first = observations.first else { return nil }
            // One register can end two runs.
            if allowsGroup, observations.count == 1, hasMoreRuns(than: SparseEncoder.mostRuns + 2),
                Self.denseHeader.withView({ $0 == bytes[0..<Self.headerBytes] })
            {
                let others: UInt32 = group(of: first) & ~(63 << Self.shift(of: first))
                return .group(
                    others | UInt32(first.value) << Self.shift(of: first),
                    offset: Self.headerBytes + first.index / 4 * 3)
            }
        } else {
            if observations.count > 1 { observations.sort { $0.index < $1.index } }
            var encoder: SparseEncoder = SparseEncoder()
            guard try encodeRuns(adding: observations, to: &encoder) else { return nil }
            if let value = encoder.finish() { return .value(value) }
        }
        var registers: HyperLogLogRegisters = try HyperLogLogRegisters(self)
        for observation in observations { registers.add(observation) }
        return .value(registers.encoded)
    }

    /// - Parameter observations: In the order of their registers.
    /// - Returns: Whether a register has risen.
    private func encodeRuns(adding observations: [Observation], to encoder: inout SparseEncoder)
        throws(KVError) -> Bool
    {
        var (next, hasRisen): (Int, Bool) = (0, false)
        var nextIndex: Int = observations.first?.index ?? .max
        try forEachRun { value, indexes in
            var start: Int = indexes.lowerBound
            while nextIndex < indexes.upperBound {
                let index: Int = nextIndex
                var highest: UInt8 = value
                while nextIndex == index {
                    highest = max(highest, observations[next].value)
                    next += 1
                    nextIndex = next < observations.count ? observations[next].index : .max
                }
                guard highest > value else { continue }
                encoder.append(value, times: index - start)
                encoder.append(highest, times: 1)
                (start, hasRisen) = (index + 1, true)
            }
            encoder.append(value, times: indexes.upperBound &- start)
        }
        return hasRisen
    }

    /// The three bytes of the dense encoding that hold a register and three others.
    private func group(of observation: Observation) -> UInt32 {
        UInt32(code.paddedWord(at: observation.index / 4 * 3) & 0xFF_FFFF)
    }

    private static func shift(of observation: Observation) -> Int { observation.index % 4 * 6 }

    /// True if the dense encoding certainly has more runs of equal registers than `limit`.
    func hasMoreRuns(than limit: Int) -> Bool {
        let code: ByteView = code
        // The lowest bit of each of eight registers.
        let ones: UInt64 = 0x0410_4104_1041
        var (offset, runs): (Int, Int) = (0, 1)
        while offset <= code.count - 8, runs <= limit {
            let word: UInt64 = code.load(UInt64.self, at: offset)
            let differences: UInt64 = word ^ word >> 6
            let flags: UInt64 = ((differences & (31 * ones) &+ 31 * ones) | differences) >> 5 & ones
            // The product has the sum of the eight flags in its eighth field.
            runs &+= Int((flags &* ones) >> 42 & 63)
            offset &+= 6
        }
        return runs > limit
    }
}
