// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftBitmaps

// Commands that process many bits at once: `BITCOUNT`, `BITPOS` and `BITOP`.
enum BitRangeCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            210, "bitcount", -2, [], .string, since: "2.6.0",
            "Count the set bits of a string, or of a range of it",
            syntax: "key [start end [BYTE|BIT]]",
            complexity: valueCost, from: .bitmaps,
            check: afterKey { call throws(KVError) in _ = try BitRange(&call, isClosed: true) }
        ) { keyspace, call throws(KVError) in
            let (key, range) = (call.key(), try BitRange(&call, isClosed: true))
            guard let entry = keyspace.entry(of: key) else { return .reply(.integer(0)) }
            guard entry.isString else { throw .wrongType }
            keyspace.lookups.pass(bytes: entry.valueLength)
            let bits = range.isReversed ? 0..<0 : range.bits(ofBytes: entry.valueLength)
            guard let long = entry.longBytes else {
                return .reply(.integer(Int64(entry.value.countSetBits(in: bits))))
            }
            var count: Int = 0
            return scan(bits, of: long, in: keyspace) { value, part in
                count += value.countSetBits(in: part)
                return part.upperBound == bits.upperBound ? count : nil
            }
        }.inCategory(.bitmap).loading(.wholeKeys),
        .read(
            211, "bitpos", -3, [], .string, since: "2.8.7",
            "Find the first set or clear bit of a string",
            syntax: "key 0|1 [start [end [BYTE|BIT]]]",
            complexity: valueCost, from: .bitmaps,
            check: afterKey { call throws(KVError) in
                _ = try call.soughtBit()
                _ = try BitRange(&call)
            }
        ) { keyspace, call throws(KVError) in
            let (key, isSet, range) = (call.key(), try call.soughtBit(), try BitRange(&call))
            guard let entry = keyspace.entry(of: key) else {
                return .reply(.integer(isSet ? -1 : 0))
            }
            guard entry.isString else { throw .wrongType }
            keyspace.lookups.pass(bytes: entry.valueLength)
            let bits = range.bits(ofBytes: entry.valueLength)
            // Without an explicit end, the string counts as padded with zeros on the right.
            let isBehind = !isSet && range.end == nil && !bits.isEmpty
            let notFound: Int = isBehind ? bits.upperBound : -1
            guard let long = entry.longBytes else {
                return .reply(.integer(Int64(entry.value.firstBit(isSet, in: bits) ?? notFound)))
            }
            return scan(bits, of: long, in: keyspace) { value, part in
                value.firstBit(isSet, in: part)
                    ?? (part.upperBound == bits.upperBound ? notFound : nil)
            }
        }.inCategory(.bitmap).loading(.wholeKeys),
        .longWrite(
            212, "bitop", -4, [.denyoom, .expands], .string, since: "2.6.0",
            "Combine the bits of strings and store the result",
            syntax: "AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE destination key [key ...]",
            keys: .from(2, through: -1),
            complexity: "O(N) where N is the length of the longest value.", from: .bitmaps,
            check: { call throws(KVError) in
                let operation = try CombinedBits.Operation(&call)
                _ = call.next()
                guard operation != .not || call.count == 1 else {
                    throw KVError("ERR BITOP NOT must be called with a single source key.")
                }
                guard !operation.setsFirstApart || call.has(2) else {
                    throw KVError(
                        "ERR BITOP \(operation.rawValue) must be called with at least two source keys."
                    )
                }
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let (operation, target) = (try CombinedBits.Operation(&call), call.next().bytes)
            let sources = call.keys()
            guard operation != .not || sources.count == 1 else { throw .syntax }
            for source in sources where keyspace.entry(of: source)?.isString == false {
                throw .wrongType
            }
            return CombinedBits(operation, target, sources.map(\.bytes.bytes))
        }
        .inCategory(.bitmap)
        .using(.at(2, .overwrite), .from(3, .read))
        .overwriting.notifying("set")
        .loading(.strings),
    ]

    private static let valueCost: StaticString = "O(N) where N is the length of the value."

    /// Calls `body` with consecutive parts of a range of a long string's bits, until it returns the result.
    private static func scan(
        _ bits: Range<Int>, of string: [UInt8], in keyspace: borrowing Keyspace,
        _ body: @escaping (ByteView, Range<Int>) -> Int?
    ) -> KVAnswer {
        var rest: Range<Int> = bits
        return .inParts(in: keyspace) { _, steps in
            while steps > 0 {
                let part: Range<Int> = rest.prefix(8 * LongValues.byteCount(forSteps: 16))
                (rest, steps) = (part.upperBound..<rest.upperBound, steps - 16)
                if let result = string.withView({ body($0, part) }) {
                    return .reply(.integer(Int64(result)))
                }
            }
            return nil
        }
    }
}

extension CommandCall {
    fileprivate mutating func soughtBit() throws(KVError) -> Bool {
        let bit = try integer()
        guard 0...1 ~= bit else { throw KVError("ERR The bit argument must be 1 or 0.") }
        return bit == 1
    }
}

/// `[start [end [BYTE | BIT]]]`. A negative index counts from the end, where −1 is the last byte or bit.
private struct BitRange {
    private var start: Int64 = 0
    private(set) var end: Int64?
    private var countsBits = false

    /// - Parameter isClosed: Whether a start without an end is a syntax error.
    init(_ call: inout CommandCall, isClosed: Bool = false) throws(KVError) {
        guard !call.isEmpty else { return }
        start = try call.integer()
        guard !call.isEmpty else {
            if isClosed { throw .syntax }
            return
        }
        end = try call.integer()
        countsBits = call.take("BIT")
        guard countsBits || call.isEmpty || call.take("BYTE"), call.isEmpty else { throw .syntax }
    }

    /// True if both indexes are negative and the start is after the end.
    var isReversed: Bool { start < 0 && end.map { $0 < 0 && start > $0 } ?? false }

    /// Returns the range in bits, clamped to a string of `count` bytes.
    func bits(ofBytes count: Int) -> Range<Int> {
        let all = Int64(countsBits ? 8 * count : count)
        func place(_ given: Int64) -> Int64 { max(0, given < 0 ? given &+ all : given) }
        let (first, last) = (place(start), min(all - 1, end.map(place) ?? all - 1))
        guard first <= last else { return 0..<0 }
        let unit = countsBits ? 1 : 8
        return Int(first) * unit..<(Int(last) + 1) * unit
    }
}

extension ByteView {
    fileprivate func countSetBits(in bits: Range<Int>) -> Int {
        guard !bits.isEmpty else { return 0 }
        let bytes = self[bits.lowerBound / 8..<(bits.upperBound + 7) / 8]
        guard let start = unsafe bytes.buffer.baseAddress else { return 0 }
        let count: Int = unsafe cbitmaps_count(start, bytes.count)
        // Subtract the bits of the first and last byte that are outside the range.
        let before = bytes[0] & ~(0xFF >> UInt8(bits.lowerBound % 8))
        let behind = bytes[bytes.count - 1] & (0xFF >> UInt8((bits.upperBound - 1) % 8 + 1))
        return count - before.nonzeroBitCount - behind.nonzeroBitCount
    }

    /// Returns the position of the first bit in the range that is 1 if `isSet`, or 0 otherwise.
    fileprivate func firstBit(_ isSet: Bool, in bits: Range<Int>) -> Int? {
        var place = bits.lowerBound
        let (end, skipped): (Int, UInt64) = (min(count, bits.upperBound / 8), isSet ? 0 : .max)
        while place < bits.upperBound {
            var byte: Int = place / 8
            if place % 8 == 0 {
                // At least one byte remains.
                while byte &+ 32 < end {
                    let block: ByteView = view(at: byte, count: 32)
                    let others: UInt64 = (0..<4).reduce(0) {
                        $0 | (block.load(UInt64.self, at: 8 * $1) ^ skipped)
                    }
                    guard others == 0 else { break }
                    byte &+= 32
                }
                place = 8 * byte
            }
            let sought = (isSet ? self[byte] : ~self[byte]) & (0xFF >> UInt8(place % 8))
            if sought != 0 {
                let found = 8 * byte + sought.leadingZeroBitCount
                return found < bits.upperBound ? found : nil
            }
            place = 8 * (byte + 1)
        }
        return nil
    }
}
