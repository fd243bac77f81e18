// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// A view of a stored Bloom filter, valid until the store changes. Its bits are those that RedisBloom would set.
///
/// The first element, with the number 0, is the ``BloomHeader``. The others are ``BloomBlock``s.
struct BloomFilter {
    /// The two hashes of an item, from which its bits in every layer follow.
    struct Item {
        let first: UInt64
        let step: UInt64

        init(_ bytes: ByteView) {
            first = bytes.murmurHash(seed: 0xC6A4_A793_5BD1_E995)
            step = bytes.murmurHash(seed: first)
        }
    }

    /// What a lookup needs to know about a layer.
    struct Layer {
        /// The offset of its bytes among those of all layers.
        let start: Int
        let byteCount: Int
        let modulus: UInt64
        let hashCount: UInt64

        /// The offset of one of an item's bits among those of all layers.
        @inline(__always)
        func offset(ofBit index: UInt64, of item: Item) -> Int {
            8 &* start &+ Int((item.first &+ index &* item.step) % modulus)
        }

        @inline(__always)
        func bit(_ index: UInt64, of item: Item) -> (block: Int, byte: Int, mask: UInt8) {
            let bit: Int = offset(ofBit: index, of: item)
            let offset: Int = bit >> 3
            return (
                BloomBlock.number(holding: offset), offset % BloomBlock.byteCount,
                1 &<< UInt8(bit & 7)
            )
        }
    }

    let elements: Elements
    /// The encoded header. It is read in place, because decoding it would take longer than a lookup.
    private let headerBytes: ByteView

    /// - Throws: For a ``Placeholder``.
    init(_ elements: Elements) throws(KVError) {
        guard let first = elements.first, BloomBlock.number(of: first) == 0,
            first.value.count >= BloomHeader.fixedBytes + BloomHeader.layerBytes
        else { throw .badFilterData }
        (self.elements, headerBytes) = (elements, first.value)
    }

    var itemCount: UInt64 { headerBytes.load(UInt64.self, at: 0) }

    func header() throws(KVError) -> BloomHeader {
        guard let header = BloomHeader(headerBytes.bytes) else { throw .badFilterData }
        return header
    }

    private var layerCount: Int {
        (headerBytes.count - BloomHeader.fixedBytes) / BloomHeader.layerBytes
    }

    private var lastRecord: Int { headerBytes.count - BloomHeader.layerBytes }

    @inline(__always)
    private func layer(_ index: Int, start: Int) -> Layer {
        let record: Int = BloomHeader.fixedBytes + index * BloomHeader.layerBytes
        let (bits, shift): (UInt64, UInt8) = (
            headerBytes.load(UInt64.self, at: record + 8), headerBytes[record + 52]
        )
        return Layer(
            start: start, byteCount: Int(bits / 8), modulus: shift > 0 ? 1 << UInt64(shift) : bits,
            hashCount: UInt64(headerBytes.load(UInt32.self, at: record + 40)))
    }

    /// - Parameter lookups: Grows by the number of blocks that were looked up.
    func contains(_ item: Item, lookups: inout Int) -> Bool { search(item, &lookups).isFound }

    @inline(__always)
    private func search(_ item: Item, _ lookups: inout Int) -> (isFound: Bool, last: Layer) {
        var current: Layer = layer(0, start: 0)
        for index in 0..<layerCount {
            if index > 0 { current = layer(index, start: current.start + current.byteCount) }
            var hasAll: Bool = true
            for hash in 0..<current.hashCount {
                let (block, byte, mask): (Int, Int, UInt8) = current.bit(hash, of: item)
                lookups += 1
                if (BloomBlock.bytes(block, in: elements)?[byte] ?? 0) & mask != 0 { continue }
                hasAll = false
                // A probe that has met a cold block goes on, so that the blocks are loaded together.
                if elements.isCertain { break }
            }
            if hasAll { return (true, current) }
        }
        return (false, current)
    }

    /// Probes the blocks that adding an item will use.
    func probeAddition(of item: Item, lookups: inout Int) {
        let (isFound, last): (Bool, Layer) = search(item, &lookups)
        for hash in 0..<last.hashCount where !isFound {
            lookups += 1
            _ = BloomBlock.find(last.bit(hash, of: item).block, in: elements)
        }
        // Probe the end too, where the blocks of a new layer would be appended.
        elements.require(elements.count - 1)
    }

    /// - Returns: False if the filter seems to have the item already.
    /// - Throws: If the filter is full and cannot grow. Nothing has changed then.
    static func add(_ item: Item, to tree: PackedTree, lookups: inout Int) throws(KVError) -> Bool {
        guard let (layer, header) = try BloomFilter(tree.elements).prepare(item, &lookups) else {
            return false
        }
        for hash in 0..<layer.hashCount {
            let (block, byte, mask): (Int, Int, UInt8) = layer.bit(hash, of: item)
            let old: (place: Int, bytes: ByteView?) = BloomBlock.find(block, in: tree.elements)
            guard (old.bytes?[byte] ?? 0) & mask == 0 else { continue }
            unsafe BloomBlock.change(block, old, in: tree) {
                unsafe $0[byte] |= mask
                return true
            }
        }
        lookups += 2 * Int(layer.hashCount)
        store(header: header, in: tree)
        return true
    }

    /// The layer that takes a new item, and the header that counts the item; nil if the item is not new.
    private func prepare(_ item: Item, _ lookups: inout Int) throws(KVError) -> (Layer, [UInt8])? {
        let (isFound, last): (Bool, Layer) = search(item, &lookups)
        guard !isFound else { return nil }
        let count: UInt64 = headerBytes.load(UInt64.self, at: lastRecord + 16)
        guard count < headerBytes.load(UInt64.self, at: lastRecord + 44) else {
            lookups += layerCount
            var header: BloomHeader = try header()
            let new: BloomHeader.Layer = try header.grow(itemCount: 1)
            let layer: Layer = Layer(
                start: last.start + last.byteCount, byteCount: new.byteCount,
                modulus: new.bitCount, hashCount: new.hashCount)
            return (layer, header.bytes)
        }
        var bytes: [UInt8] = headerBytes.bytes
        unsafe bytes.withUnsafeMutableBytes {
            unsafe $0.storeBytes(of: (itemCount + 1).littleEndian, as: UInt64.self)
            unsafe $0.storeBytes(
                of: (count + 1).littleEndian, toByteOffset: lastRecord + 16, as: UInt64.self)
        }
        return (last, bytes)
    }

    static func store(header: [UInt8], in tree: PackedTree) {
        BloomBlock.withKey(0) { key in header.withView { _ = tree.put(key.name, $0) } }
    }
}

extension BloomFilter.Layer {
    init(_ index: Int, of header: BloomHeader) {
        let layer: BloomHeader.Layer = header.layers[index]
        self.init(
            start: header.layers[..<index].reduce(0) { $0 + $1.byteCount },
            byteCount: layer.byteCount,
            modulus: layer.shift > 0 ? 1 << layer.shift : layer.bitCount, hashCount: layer.hashCount
        )
    }
}
