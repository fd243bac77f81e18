// SPDX-License-Identifier: Apache-2.0

/// Decodes a value of RedisBloom: the bits of each layer, and then the header, whose counts follow the bits.
struct BloomDecoder {
    private var header: BloomHeader
    private let itemCount: UInt64
    private var layersLeft: UInt64
    private var byteCount: Int = 0
    private var isDone: Bool = false

    /// - Parameter encoding: From 2 to 4. Encoding 4 has added the expansion.
    init(from input: inout RDBInput, encoding: Int) throws(RDBError) {
        (itemCount, layersLeft) = (try Self.number(&input), try Self.number(&input))
        let options: UInt64 = try Self.number(&input)
        let expansion: UInt64 = encoding < 4 ? 2 : try Self.number(&input)
        header = BloomHeader(
            options: BloomHeader.Options(rawValue: UInt32(clamping: options)),
            expansion: UInt32(clamping: expansion))
    }

    /// Returns nil after the header, or after the reason why the filter is unsupported. The rest has to be skipped then.
    mutating func next(from input: inout RDBInput) throws(RDBError) -> RDBElement? {
        guard !isDone else { return nil }
        guard layersLeft > 0 else {
            isDone = true
            guard header.itemCount == itemCount else { throw Self.malformed }
            return header.problem.map { .unsupported($0.reason) } ?? .filter(.header(header))
        }
        layersLeft -= 1
        var layer: BloomHeader.Layer = BloomHeader.Layer()
        (layer.capacity, layer.errorRate) = (try Self.number(&input), try Self.double(&input))
        (layer.hashCount, layer.bitsPerItem) = (try Self.number(&input), try Self.double(&input))
        (layer.bitCount, layer.shift) = (try Self.number(&input), try Self.number(&input))
        guard try input.number() == 5 else { throw Self.malformed }
        let limit: Int = input.limits.filterBytes
        guard let bits = try input.string(atMost: limit - byteCount),
            header.layers.count < BloomHeader.maximumHashes
        else {
            isDone = true
            return .unsupported(
                "it is a Bloom filter of more than \(RDBLimits.describe(bytes: limit))")
        }
        layer.itemCount = try Self.number(&input)
        guard bits.count == layer.byteCount else { throw Self.malformed }
        header.layers.append(layer)
        byteCount += bits.count
        return .filter(.bits(bits))
    }

    private static var malformed: RDBError { RDBError("a Bloom filter is malformed") }

    private static func number(_ input: inout RDBInput) throws(RDBError) -> UInt64 {
        guard try input.number() == 2 else { throw malformed }
        return try input.number()
    }

    private static func double(_ input: inout RDBInput) throws(RDBError) -> Double {
        guard try input.number() == 4 else { throw malformed }
        return Double(bitPattern: try input.bigEndian(8).byteSwapped)
    }
}
