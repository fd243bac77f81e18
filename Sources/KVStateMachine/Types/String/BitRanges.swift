// SPDX-License-Identifier: Apache-2.0

internal import Raft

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
            return .reply(.integer(Int64(entry.value.countSetBits(in: bits))))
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
            if let place = entry.value.firstBit(isSet, in: bits) {
                return .reply(.integer(Int64(place)))
            }
            // Without an explicit end, the string counts as padded with zeros on the right.
            let isBehind = !isSet && range.end == nil && !bits.isEmpty
            return .reply(.integer(isBehind ? Int64(bits.upperBound) : -1))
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
        var count = 0
        for place in stride(from: 0, to: bytes.count, by: 8) {
            count += bytes.paddedWord(at: place).nonzeroBitCount
        }
        // Subtract the bits of the first and last byte that are outside the range.
        let before = bytes[0] & ~(0xFF >> UInt8(bits.lowerBound % 8))
        let behind = bytes[bytes.count - 1] & (0xFF >> UInt8((bits.upperBound - 1) % 8 + 1))
        return count - before.nonzeroBitCount - behind.nonzeroBitCount
    }

    /// Returns the position of the first bit in the range that is 1 if `isSet`, or 0 otherwise.
    fileprivate func firstBit(_ isSet: Bool, in bits: Range<Int>) -> Int? {
        var place = bits.lowerBound
        while place < bits.upperBound {
            let byte = place / 8
            if place % 8 == 0, byte + 8 <= count,
                load(UInt64.self, at: byte) == (isSet ? 0 : .max)
            {
                place += 64
                continue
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

/// `BITOP`: combines the source values into the result, one at a time.
private struct CombinedBits: LongWork {
    enum Operation: String {
        case and, or, xor, not
        /// The bits that are set in exactly one source.
        case one
        /// The bits that are set in the first source and in no other.
        case onlyFirst = "DIFF"
        /// The bits that are set in another source, but not in the first.
        case onlyOthers = "DIFF1"
        /// The bits that are set in the first source and in another.
        case firstAndOthers = "ANDOR"

        /// True if the first source is combined with the union of the others.
        var setsFirstApart: Bool {
            self == .onlyFirst || self == .onlyOthers || self == .firstAndOthers
        }

        init(_ call: inout CommandCall) throws(KVError) {
            if call.take("AND") {
                self = .and
            } else if call.take("OR") {
                self = .or
            } else if call.take("XOR") {
                self = .xor
            } else if call.take("NOT") {
                self = .not
            } else if call.semantics.has(.redis8Options), call.take("ONE") {
                self = .one
            } else if call.semantics.has(.redis8Options), call.take("DIFF") {
                self = .onlyFirst
            } else if call.semantics.has(.redis8Options), call.take("DIFF1") {
                self = .onlyOthers
            } else if call.semantics.has(.redis8Options), call.take("ANDOR") {
                self = .firstAndOthers
            } else {
                throw .syntax
            }
        }
    }

    private let operation: Operation
    private let target: [UInt8]
    private let sources: [[UInt8]]
    private var taken = 0
    private var byteCount = 0
    private var result: [UInt8] = []
    /// The length of the shortest value so far. Beyond it, the result of `AND` is already zero.
    private var shortest = 0
    /// For `ONE`, the bits that were set in more than one value so far.
    private var repeated: [UInt8] = []

    init(_ operation: Operation, _ target: [UInt8], _ sources: [[UInt8]]) {
        self.operation = operation
        self.target = target
        self.sources = operation.setsFirstApart ? Array(sources[1...]) + [sources[0]] : sources
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(forStrings: sources[taken...], steps: steps) {
            1 + 16 * $1 / CommandCall.bytesPerStep
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        while taken < sources.count {
            guard steps > 0 else { return nil }
            let before = byteCount
            unsafe sources[taken].withUnsafeBytes { key in
                let entry = unsafe keyspace.entry(of: Key(ByteView(key)))
                byteCount += entry?.valueLength ?? 0
                combine(entry?.value ?? .empty)
            }
            guard byteCount <= KVStore.maximumBitOperationBytes else { return .error(.tooManyBits) }
            // The charge per byte is high because touching new memory takes longer than the operation itself.
            let bytes = keyspace.semantics.lacks(.boundedWork) ? result.count : byteCount - before
            steps -= 1 + 16 * bytes / CommandCall.bytesPerStep
            taken += 1
        }
        unsafe target.withUnsafeBytes { target in
            let key = unsafe Key(ByteView(target))
            let position = keyspace.find(key)
            if !result.isEmpty {
                unsafe result.withUnsafeBytes {
                    unsafe keyspace.store(key, at: position, ByteView($0), deadline: nil)
                }
            } else if let position {
                keyspace.remove(key, at: position)
            }
        }
        return .integer(Int64(result.count))
    }

    private mutating func combine(_ value: ByteView) {
        guard taken > 0 else {
            (result, shortest) = (value.bytes, value.count)
            if operation == .not { for place in result.indices { result[place] = ~result[place] } }
            return
        }
        // The shorter value counts as padded with zeros.
        if result.count < value.count {
            result += Array(repeating: 0, count: value.count - result.count)
        }
        assert(WorkProbe.note(bytes: value.count))
        let isLast: Bool = taken == sources.count - 1
        switch operation {
        case .and:
            let shared = min(shortest, value.count)
            for place in 0..<shared { result[place] &= value[place] }
            let cleared = shared..<shortest
            assert(WorkProbe.note(bytes: cleared.count))
            for place in cleared { result[place] = 0 }
            shortest = shared
        case .onlyFirst where isLast:
            for place in result.indices {
                result[place] = ~result[place] & (place < value.count ? value[place] : 0)
            }
        case .firstAndOthers where isLast:
            for place in result.indices { result[place] &= place < value.count ? value[place] : 0 }
        case .onlyOthers where isLast:
            for place in 0..<value.count { result[place] &= ~value[place] }
        case .one:
            repeated += repeatElement(0, count: result.count - repeated.count)
            for place in 0..<value.count {
                repeated[place] |= result[place] & value[place]
                result[place] = (result[place] | value[place]) & ~repeated[place]
            }
        case .or, .onlyFirst, .onlyOthers, .firstAndOthers:
            for place in 0..<value.count { result[place] |= value[place] }
        case .xor: for place in 0..<value.count { result[place] ^= value[place] }
        case .not: preconditionFailure("BITOP NOT has one source")
        }
    }
}
