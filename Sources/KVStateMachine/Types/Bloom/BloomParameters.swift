// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics
internal import SwiftRaftRDB

/// The parameters of a new filter. The defaults and ranges are those of Redis 8.
struct BloomParameters {
    private var errorRate: Double = 0.01
    private var capacity: Int64 = 100
    private var expansion: Int64 = 2
    private var isNonScaling: Bool = false
    private(set) var mayCreate: Bool = true

    init() {}

    /// Parses what follows the key of `BF.RESERVE`.
    init(reserving call: inout CommandCall) throws(KVError) {
        try takeErrorRate(&call)
        capacity = try Self.take("capacity", in: 1...1 << 30, &call)
        var expands: Bool = false
        while !call.isEmpty {
            if call.take("NONSCALING") {
                isNonScaling = true
            } else if call.take("EXPANSION") {
                guard !call.isEmpty else { throw KVError("ERR no expansion") }
                expansion = try Self.take("expansion", in: 0...32768, &call)
                expands = expansion > 0
            } else {
                throw .syntax
            }
        }
        if expands, isNonScaling { throw KVError("ERR Nonscaling filters cannot expand") }
    }

    /// Parses what follows the key of `BF.INSERT`, up to the first item.
    init(inserting call: inout CommandCall) throws(KVError) {
        while !call.take("ITEMS") {
            guard call.has(2) else { throw .wrongArity(call.command) }
            if call.take("NOCREATE") {
                mayCreate = false
            } else if call.take("NONSCALING") {
                isNonScaling = true
            } else if call.take("ERROR") {
                try takeErrorRate(&call)
            } else if call.take("CAPACITY") {
                capacity = try Self.take("capacity", in: 1...1 << 30, &call)
            } else if call.take("EXPANSION") {
                expansion = try Self.take("expansion", in: 0...32768, &call)
            } else {
                throw KVError("ERR Unknown argument received")
            }
        }
        guard !call.isEmpty else { throw .wrongArity(call.command) }
    }

    private mutating func takeErrorRate(_ call: inout CommandCall) throws(KVError) {
        let rate: Double = try call.double(orElse: KVError("ERR bad error rate"))
        guard rate > 0, rate < 1 else {
            throw KVError("ERR error rate must be in the range (0.000000, 1.000000)")
        }
        errorRate = min(rate, 0.25)
    }

    private static func take(
        _ name: String, in range: ClosedRange<Int64>, _ call: inout CommandCall
    )
        throws(KVError) -> Int64
    {
        guard let number = IntegerText.parse(call.next()) else { throw KVError("ERR bad \(name)") }
        guard range.contains(number) else {
            throw KVError(
                "ERR \(name) must be in the range [\(range.lowerBound), \(range.upperBound)]")
        }
        return number
    }

    /// The header of the empty filter.
    func header() throws(KVError) -> BloomHeader {
        let scales: Bool = !isNonScaling && expansion > 0
        var header: BloomHeader = BloomHeader(
            options: scales ? [.exactSize, .wideHashes] : [.exactSize, .wideHashes, .nonScaling],
            expansion: UInt32(expansion))
        // Each layer has half the rate of the one before, so that all together stay below the chosen rate.
        if let problem = header.addLayer(Double(capacity), scales ? errorRate / 2 : errorRate) {
            throw KVError("ERR could not create filter: ", problem)
        }
        return header
    }
}

extension BloomHeader {
    /// Adds the layer that follows a full one, and returns it.
    mutating func grow(itemCount: UInt64) throws(KVError) -> Layer {
        guard let last = layers.last, !options.contains(.nonScaling) else { throw .filterIsFull }
        if let problem = addLayer(Double(last.capacity) * Double(expansion), last.errorRate / 2) {
            throw KVError("ERR problem inserting into filter: with another layer, ", problem)
        }
        layers[layers.count - 1].itemCount = itemCount
        return layers[layers.count - 1]
    }

    /// Sizes a layer with the arithmetic of RedisBloom.
    /// - Returns: The problem that makes the header unusable, if any.
    fileprivate mutating func addLayer(_ capacity: Double, _ errorRate: Double) -> BloomProblem? {
        guard errorRate > 0, capacity >= 1 else {
            return BloomProblem("the error rate or capacity would be 0")
        }
        var layer: Layer = Layer()
        layer.errorRate = errorRate
        layer.bitsPerItem = -Maths.log(errorRate) / 0.480453013918201
        layer.hashCount = UInt64(Self.hashCount(bitsPerItem: layer.bitsPerItem))
        let needed: Double = capacity * layer.bitsPerItem
        guard needed <= 8 * Double(Self.maximumBytes), capacity < 0x1p46 else {
            return .tooLarge
        }
        var bits: UInt64 = max(1, UInt64(needed))
        layer.capacity = UInt64(capacity)
        if !options.contains(.exactSize) {
            layer.shift = UInt64(max(6, needed.exponent + 1))
            bits = 1 << layer.shift
            layer.capacity += UInt64((Double(bits) - needed).rounded(.down) / layer.bitsPerItem)
        }
        layer.bitCount = (bits + 63) / 64 * 64
        layers.append(layer)
        return problem
    }
}
