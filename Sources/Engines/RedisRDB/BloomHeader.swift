// SPDX-License-Identifier: Apache-2.0

/// The parameters of a scalable Bloom filter, as RedisBloom's `BF.SCANDUMP` returns them first.
///
/// All numbers are little-endian. After the total count (8 bytes), the number of layers, the options and the expansion (4
/// each), every layer has its bytes, bits, count, error rate and bits per item (8 each), hashes (4), capacity (8) and shift (1).
package struct BloomHeader: Equatable, Sendable {
    package struct Options: OptionSet, Sendable {
        package let rawValue: UInt32

        package init(rawValue: UInt32) { self.rawValue = rawValue }

        /// Layers are not rounded up to a power of two.
        package static let exactSize: Options = Options(rawValue: 1)
        package static let wideHashes: Options = Options(rawValue: 4)
        package static let nonScaling: Options = Options(rawValue: 8)
    }

    /// One of the plain Bloom filters. Only the last takes new items.
    package struct Layer: Equatable, Sendable {
        package var bitCount: UInt64 = 0
        package var itemCount: UInt64 = 0
        package var errorRate: Double = 0
        package var bitsPerItem: Double = 0
        package var hashCount: UInt64 = 0
        package var capacity: UInt64 = 0
        /// Unless it is 0, only the first 2^shift bits are used.
        package var shift: UInt64 = 0

        package init() {}

        package var byteCount: Int { Int(bitCount / 8) }
    }

    package var options: Options
    package var expansion: UInt32
    package var layers: [Layer] = []

    package static var fixedBytes: Int { 20 }
    package static var layerBytes: Int { 53 }
    package static var maximumBytes: Int { 4 << 30 }
    /// Each layer has half the error rate of the one before, which reaches 0 after about 1,075.
    private static var maximumLayers: Int { 2048 }
    /// For all layers together. It bounds the work for one item.
    package static var maximumHashes: Int { 1 << 16 }

    package init(options: Options, expansion: UInt32) {
        (self.options, self.expansion) = (options, expansion)
    }

    /// Returns nil if the bytes contradict each other. See also ``problem``.
    package init?(_ bytes: [UInt8]) {
        var position: Int = 0
        func take(_ width: Int) -> UInt64 {
            position += width
            return bytes[position - width..<position].reversed().reduce(0) { $0 << 8 | UInt64($1) }
        }
        guard bytes.count >= Self.fixedBytes else { return nil }
        let (total, count): (UInt64, UInt64) = (take(8), take(4))
        self.init(options: Options(rawValue: UInt32(take(4))), expansion: UInt32(take(4)))
        guard count <= Self.maximumLayers,
            bytes.count == Self.fixedBytes + Int(count) * Self.layerBytes
        else { return nil }
        for _ in 0..<count {
            var layer: Layer = Layer()
            let byteCount: UInt64 = take(8)
            (layer.bitCount, layer.itemCount) = (take(8), take(8))
            layer.errorRate = Double(bitPattern: take(8))
            layer.bitsPerItem = Double(bitPattern: take(8))
            (layer.hashCount, layer.capacity, layer.shift) = (take(4), take(8), take(1))
            guard byteCount == layer.bitCount / 8 else { return nil }
            layers.append(layer)
        }
        guard total == itemCount else { return nil }
    }

    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: itemCount, width: 8)
        for number in [UInt32(clamping: layers.count), options.rawValue, expansion] {
            bytes.append(littleEndian: UInt64(number), width: 4)
        }
        for layer in layers {
            let numbers: [UInt64] = [
                layer.bitCount / 8, layer.bitCount, layer.itemCount, layer.errorRate.bitPattern,
                layer.bitsPerItem.bitPattern, layer.hashCount, layer.capacity, layer.shift,
            ]
            for (number, width) in zip(numbers, [8, 8, 8, 8, 8, 4, 8, 1]) {
                bytes.append(littleEndian: number, width: width)
            }
        }
        return bytes
    }

    package var itemCount: UInt64 { layers.reduce(0) { $0 &+ $1.itemCount } }
    /// The size of all layers' bits. It needs a header without a ``problem``.
    package var byteCount: Int { layers.reduce(0) { $0 + $1.byteCount } }

    /// The number of hashes that RedisBloom derives from the bits per item, and insists on.
    package static func hashCount(bitsPerItem: Double) -> Double {
        (0.693147180559945 * bitsPerItem).rounded(.up)
    }

    /// Why the filter cannot be used, as a clause; nil if it can.
    package var problem: BloomProblem? {
        guard options.contains(.wideHashes),
            options.isSubset(of: [.exactSize, .wideHashes, .nonScaling])
        else {
            return BloomProblem(
                limit: "the filter has unknown options, or the 32-bit hashes of RedisBloom 1")
        }
        guard layers.count <= Self.maximumLayers else {
            return BloomProblem(limit: "the filter has too many layers")
        }
        guard !layers.isEmpty, layers.allSatisfy(\.isConsistent) else {
            return BloomProblem("the parameters of the filter contradict each other")
        }
        guard layers.allSatisfy({ $0.bitCount / 8 <= Self.maximumBytes }),
            byteCount <= Self.maximumBytes
        else { return .tooLarge }
        guard layers.reduce(0, { $0 + $1.hashCount }) <= Self.maximumHashes else {
            return BloomProblem(
                limit: "the filter needs more than \(Self.maximumHashes) hashes for each item")
        }
        return nil
    }
}

/// Why a ``BloomHeader`` cannot be used.
package struct BloomProblem: Equatable {
    package let reason: String
    /// True if RedisBloom could use the header.
    package let isLimit: Bool

    package init(_ reason: String) { (self.reason, isLimit) = (reason, false) }

    init(limit reason: String) { (self.reason, isLimit) = (reason, true) }

    package static var tooLarge: BloomProblem {
        BloomProblem(limit: "the filter has more than 4 GiB")
    }
}

extension BloomHeader.Layer {
    fileprivate var isConsistent: Bool {
        errorRate > 0 && errorRate < 1 && bitCount > 0 && bitCount.isMultiple(of: 8)
            && shift < 64 && bitCount >= 1 << shift && 1...UInt64(Int32.max) ~= hashCount
            && Double(hashCount) == BloomHeader.hashCount(bitsPerItem: bitsPerItem)
            && 1...1 << 46 ~= capacity && itemCount <= 1 << 46
    }
}
