// SPDX-License-Identifier: Apache-2.0

/// `BITOP`: combines the source values into the result, one at a time.
struct CombinedBits: LongWork {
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
    /// The current source and how much of it is done, if it or the result is long.
    private var long: (bytes: [UInt8], done: Int)?

    init(_ operation: Operation, _ target: [UInt8], _ sources: [[UInt8]]) {
        self.operation = operation
        self.target = target
        self.sources = operation.setsFirstApart ? Array(sources[1...]) + [sources[0]] : sources
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        long != nil
            || keyspace.prepareSlice(forStrings: sources[taken...], steps: steps) {
                1 + 16 * $1 / CommandCall.bytesPerStep
            }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        while taken < sources.count {
            guard steps > 0 else { return nil }
            guard long == nil else {
                if continueLong(&steps) { taken += 1 }
                continue
            }
            let entry: Entry? = sources[taken].withView { keyspace.entry(of: Key($0)) }
            let value: ByteView = entry?.value ?? .empty
            byteCount += value.count
            guard byteCount <= KVStore.maximumBitOperationBytes else { return .error(.tooManyBits) }
            guard max(value.count, result.count) <= LongValues.threshold else {
                long = (entry?.longBytes ?? value.bytes, done: 0)
                continue
            }
            combine(value, 0..<max(value.count, result.count))
            let bytes: Int = keyspace.semantics.lacks(.boundedWork) ? result.count : value.count
            steps -= 1 + Self.steps(forBytes: bytes)
            taken += 1
        }
        target.withView { target in
            let key = Key(target)
            let position = keyspace.find(key)
            if !result.isEmpty {
                let values: LongValues = keyspace.allocator.longValues
                values.offering(result) {
                    keyspace.store(key, at: position, $0, deadline: nil)
                }
            } else if let position {
                keyspace.remove(key, at: position)
            }
        }
        return .integer(Int64(result.count))
    }

    /// The charge per byte is high because touching new memory takes longer than the operation itself.
    private static func steps(forBytes count: Int) -> Int { 16 * count / CommandCall.bytesPerStep }

    /// Combines the next part of ``long``.
    /// - Returns: Whether that was the last part.
    private mutating func continueLong(_ steps: inout Int) -> Bool {
        guard let (source, done) = long else { return true }
        if result.capacity < source.count {
            // Later sources may be longer still, and memory that is never touched costs nothing.
            var larger: [UInt8] = LongValues.array(
                capacity: taken == sources.count - 1 ? source.count : KVStore.largestValueBytes)
            result.withView { larger.append($0) }
            result = larger
        }
        // Most operations leave the rest of a longer result as it is.
        let changesRest: Bool = operation.setsFirstApart && taken == sources.count - 1
        let end: Int = max(
            source.count, changesRest ? result.count : operation == .and ? shortest : 0)
        let part: Range<Int> = (done..<end).prefix(64 << 10)
        let isLast: Bool = part.upperBound == end
        source.withView { combine($0, part, isLast: isLast) }
        steps -= 1 + Self.steps(forBytes: part.count)
        long = isLast ? nil : (source, part.upperBound)
        return isLast
    }

    /// Combines the bytes at some offsets of a value with the result. The shorter of the two counts as padded with zeros.
    /// - Parameter isLast: True for the last part of the value.
    private mutating func combine(_ value: ByteView, _ part: Range<Int>, isLast: Bool = true) {
        let own: Range<Int> = part.clamped(to: 0..<value.count)
        guard taken > 0 else {
            result.append(value[own])
            shortest = value.count
            if operation == .not { update(own, with: value) { _, byte in ~byte } }
            return
        }
        if result.count < part.upperBound { result.append(zeros: part.upperBound - result.count) }
        assert(WorkProbe.note(bytes: own.count))
        let isFirstSource: Bool = taken == sources.count - 1
        switch operation {
        case .and:
            let shared = min(shortest, value.count)
            update(part.clamped(to: 0..<shared), with: value) { $0 & $1 }
            let cleared = part.clamped(to: shared..<shortest)
            assert(WorkProbe.note(bytes: cleared.count))
            for place in cleared { result[place] = 0 }
            if isLast { shortest = shared }
        case .onlyFirst where isFirstSource:
            for place in part {
                result[place] = ~result[place] & (place < value.count ? value[place] : 0)
            }
        case .firstAndOthers where isFirstSource:
            for place in part { result[place] &= place < value.count ? value[place] : 0 }
        case .onlyOthers where isFirstSource:
            update(own, with: value) { $0 & ~$1 }
        case .one:
            if repeated.count < own.upperBound {
                repeated.append(zeros: own.upperBound - repeated.count)
            }
            for place in own {
                repeated[place] |= result[place] & value[place]
                result[place] = (result[place] | value[place]) & ~repeated[place]
            }
        case .or, .onlyFirst, .onlyOthers, .firstAndOthers:
            update(own, with: value) { $0 | $1 }
        case .xor: update(own, with: value) { $0 ^ $1 }
        case .not: preconditionFailure("BITOP NOT has one source")
        }
    }

    /// Replaces bytes of the result by a function of them and of the value's. The loop has no checks, so it is vectorized.
    @inline(__always)
    private mutating func update(
        _ places: Range<Int>, with value: ByteView, _ body: (UInt8, UInt8) -> UInt8
    ) {
        guard !places.isEmpty else { return }
        precondition(places.upperBound <= result.count, "bytes \(places) of \(result.count)")
        let source: UnsafeRawBufferPointer = unsafe value[places].buffer
        unsafe result.withUnsafeMutableBytes { all in
            let target = unsafe UnsafeMutableRawBufferPointer(rebasing: all[places])
            for index in 0..<places.count {
                unsafe target[index] = body(target[index], source[index])
            }
        }
    }
}
