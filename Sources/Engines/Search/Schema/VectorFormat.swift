// SPDX-License-Identifier: Apache-2.0

/// The attributes of a `VECTOR` field. Every vector is kept as the bytes of 32-bit floats.
struct VectorFormat {
    enum Element: String, CaseIterable {
        case float32 = "FLOAT32"
        case float64 = "FLOAT64"
        case float16 = "FLOAT16"
        case bfloat16 = "BFLOAT16"
        case int8 = "INT8"
        case uint8 = "UINT8"

        var byteCount: Int {
            switch self {
            case .float64: 8
            case .float32: 4
            case .float16, .bfloat16: 2
            case .int8, .uint8: 1
            }
        }

        func value(_ bits: UInt64) -> Float {
            switch self {
            case .float32: Float(bitPattern: UInt32(truncatingIfNeeded: bits))
            case .float64: Float(Double(bitPattern: bits))
            case .float16: Self.widen(half: UInt32(truncatingIfNeeded: bits))
            case .bfloat16: Float(bitPattern: UInt32(truncatingIfNeeded: bits << 16))
            case .int8: Float(Int8(truncatingIfNeeded: bits))
            case .uint8: Float(UInt8(truncatingIfNeeded: bits))
            }
        }

        /// Converts a half-precision number exactly. Swift has no `Float16` on an Intel Mac.
        private static func widen(half: UInt32) -> Float {
            let shifted: UInt32 = (half & 0x7FFF) << 13
            let magnitude: Float =
                half & 0x7C00 == 0x7C00
                ? Float(bitPattern: 0x7F80_0000 | shifted) : Float(bitPattern: shifted) * 0x1p112
            return half & 0x8000 == 0 ? magnitude : -magnitude
        }
    }

    enum Metric: String, CaseIterable {
        case euclidean = "L2"
        case innerProduct = "IP"
        case cosine = "COSINE"
    }

    /// `FLAT` or `HNSW`. Both are searched exactly.
    let algorithm: String
    let element: Element
    let dimensions: Int
    let metric: Metric
    /// The attributes that tune an approximate index, for `FT.INFO`.
    private(set) var tuning: [(name: String, value: Double)] = []

    init(from outer: inout Arguments) throws {
        let name: [UInt8] = try outer.next(for: "VECTOR")
        algorithm = name.keyword
        guard algorithm == "FLAT" || algorithm == "HNSW" else {
            throw SearchError.unsupported(name, in: "a VECTOR field; use FLAT or HNSW")
        }
        var arguments: Arguments = Arguments(try outer.list(for: "VECTOR", atMost: 32))
        var found: (element: Element?, dimensions: Int?, metric: Metric?)
        while !arguments.isEmpty {
            let attribute: [UInt8] = try arguments.next(for: "VECTOR")
            switch attribute.keyword {
            case "TYPE": found.element = try Self.choose("TYPE", from: &arguments)
            case "DISTANCE_METRIC":
                found.metric = try Self.choose("DISTANCE_METRIC", from: &arguments)
            case "DIM":
                found.dimensions = try arguments.integer(
                    for: "DIM", in: 1...SearchLimits.dimensions)
            case "M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON", "INITIAL_CAP", "BLOCK_SIZE":
                let name: String = attribute.keyword
                tuning.append((name, try arguments.number(for: name, in: 0...1e12)))
            default: throw SearchError.unsupported(attribute, in: "a VECTOR field")
            }
        }
        guard case (let element?, let dimensions?, let metric?) = found else {
            throw SearchError("a VECTOR field needs TYPE, DIM and DISTANCE_METRIC")
        }
        (self.element, self.dimensions, self.metric) = (element, dimensions, metric)
    }

    private static func choose<Choice: RawRepresentable<String> & CaseIterable>(
        _ attribute: String, from arguments: inout Arguments
    ) throws -> Choice {
        let word: [UInt8] = try arguments.next(for: attribute)
        guard let choice = Choice(rawValue: word.keyword) else {
            let names: String = Choice.allCases.map(\.rawValue).joined(separator: ", ")
            throw SearchError("\(attribute) needs one of \(names), not \(word.quoted)")
        }
        return choice
    }

    /// Converts the little-endian elements of a hash's value or of a parameter.
    func vector(fromBlob blob: [UInt8]) throws -> [UInt8] {
        let size: Int = element.byteCount
        guard blob.count == size * dimensions else {
            throw SearchError("a vector has \(blob.count) bytes instead of \(size * dimensions)")
        }
        return try vector(
            from: blob.withRaw { bytes in
                (0..<dimensions).map {
                    element.value(bytes[$0 * size..<$0 * size + size].word(at: 0))
                }
            })
    }

    func check(elementCount count: Int) throws {
        guard count == dimensions else {
            throw SearchError("a vector has \(count) elements instead of \(dimensions)")
        }
    }

    /// For the cosine, the result has the length 1.
    func vector(from values: [Float]) throws -> [UInt8] {
        let squares: Double = values.reduce(0) { $0 + Double($1) * Double($1) }
        guard squares.isFinite else {
            throw SearchError("a vector has an element that is not a finite 32-bit number")
        }
        let length: Double = squares.squareRoot()
        let scaled: [Float] =
            metric == .cosine && squares > 0 ? values.map { Float(Double($0) / length) } : values
        return unsafe scaled.withUnsafeBytes { unsafe Array($0) }
    }

    /// The distance between two vectors.
    ///
    /// The order of the additions is fixed, and none is fused with a multiplication, so every processor gets the same bits.
    func distance(from query: RawBytes, to other: RawBytes) -> Double {
        precondition(query.count == other.count)
        let sum: Float =
            metric == .euclidean
            ? unsafe Self.sum(query.buffer, other.buffer) { ($0 - $1) * ($0 - $1) }
            : unsafe Self.sum(query.buffer, other.buffer) { $0 * $1 }
        return sum.isNaN ? .infinity : Double(metric == .euclidean ? sum : 1 - sum)
    }

    @inline(__always)
    private static func sum(
        _ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer,
        _ term: (SIMD16<Float>, SIMD16<Float>) -> SIMD16<Float>
    ) -> Float {
        var (lanes, offset): (SIMD16<Float>, Int) = (.zero, 0)
        while offset &+ 64 <= left.count {
            lanes += unsafe term(
                left.loadUnaligned(fromByteOffset: offset, as: SIMD16<Float>.self),
                right.loadUnaligned(fromByteOffset: offset, as: SIMD16<Float>.self))
            offset &+= 64
        }
        if offset < left.count {
            var rest: (left: SIMD16<Float>, right: SIMD16<Float>) = (.zero, .zero)
            for lane in 0..<(left.count - offset) / 4 {
                let at: Int = offset + 4 * lane
                rest.left[lane] = unsafe left.loadUnaligned(fromByteOffset: at, as: Float.self)
                rest.right[lane] = unsafe right.loadUnaligned(fromByteOffset: at, as: Float.self)
            }
            lanes += term(rest.left, rest.right)
        }
        let eight: SIMD8<Float> = lanes.lowHalf + lanes.highHalf
        let four: SIMD4<Float> = eight.lowHalf + eight.highHalf
        return (four[0] + four[2]) + (four[1] + four[3])
    }
}
