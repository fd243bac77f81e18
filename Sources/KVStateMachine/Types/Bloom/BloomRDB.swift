// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension RDBCodec {
    static let bloom: RDBCodec = RDBCodec { key, layout, _ in
        FilterEncoder(key, byteCount: layout.byteCount)
    } restorer: { first, allocator in
        if case .filter = first { FilterRestorer(allocator) } else { nil }
    }
}

/// Writes all bits of each layer, with zeros for the blocks that are not stored.
private final class FilterEncoder: CollectionEncoder {
    private let key: RDBKey?
    private let byteCount: Int
    private var position: ElementPosition = ElementPosition()
    /// The layers that have not been written completely.
    private var layers: ArraySlice<BloomHeader.Layer> = []
    /// The bytes of all layers that have been written, and where the current layer ends.
    private var (offset, layerEnd): (Int, Int) = (0, 0)
    /// The next stored block, which is held back until the zeros before it have been written.
    private var block: (start: Int, bytes: [UInt8])?

    init(_ key: RDBKey?, byteCount: Int) { (self.key, self.byteCount) = (key, byteCount) }

    var need: EncoderNeed {
        if position.index > 0, layers.isEmpty { return .nothing }
        return block == nil && position.offset < byteCount ? .element(position) : .steps
    }

    func take(_ element: Element, to output: inout RDBOutput) {
        defer { position.move(past: element) }
        guard position.index > 0 else {
            // The first element is always a valid header, unless it is a placeholder.
            guard let header = BloomHeader(element.value.bytes), header.problem == nil else {
                return
            }
            output.beginFilter(header, of: key)
            layers = header.layers[...]
            return beginLayer(in: &output)
        }
        let start: Int = ((BloomBlock.number(of: element) ?? 0) - 1) * BloomBlock.byteCount
        if start == offset { return write(element.value.bytes[...], to: &output) }
        if start > offset { block = (start, element.value.bytes) }
    }

    func proceed(_ steps: inout Int, to output: inout RDBOutput) {
        let zeros: Int =
            min(block?.start ?? layerEnd, offset + 256 * min(max(steps, 1), 4096)) - offset
        write(ArraySlice(repeating: 0, count: zeros), to: &output)
        steps -= 1 + zeros / 256
        if block?.start == offset, let bytes = block.take()?.bytes {
            write(bytes[...], to: &output)
        }
    }

    /// Drops what lies beyond the last layer.
    private func write(_ bytes: ArraySlice<UInt8>, to output: inout RDBOutput) {
        var rest: ArraySlice<UInt8> = bytes
        while !rest.isEmpty, let layer = layers.first {
            let part: ArraySlice<UInt8> = rest.prefix(layerEnd - offset)
            output.write(bits: part)
            (rest, offset) = (rest.dropFirst(part.count), offset + part.count)
            guard offset == layerEnd else { return }
            layers.removeFirst()
            output.endLayer(layer, isLast: layers.isEmpty)
            beginLayer(in: &output)
        }
    }

    private func beginLayer(in output: inout RDBOutput) {
        guard let layer = layers.first else { return }
        output.beginLayer(layer)
        layerEnd += layer.byteCount
    }
}

private final class FilterRestorer: CollectionRestorer {
    let tree: PackedTree
    private var offset: Int = 0
    private var chunk: BloomChunk?

    init(_ allocator: SlabAllocator) { tree = PackedTree(.bloom, in: allocator) }

    /// False, because the header is restored last and is inserted before the first block.
    var allowsEviction: Bool { false }

    func add(_ element: RDBElement, at _: Int64) throws(KVError) {
        guard case .filter(let part) = element else { throw .badPayload }
        switch part {
        case .bits(let bytes):
            (chunk, offset) = (BloomChunk(bytes, at: offset), offset + bytes.count)
        case .header(let header): BloomFilter.store(header: header.bytes, in: tree)
        }
    }

    func proceed(_ steps: inout Int) -> Bool {
        if chunk?.write(&steps, to: tree) == true { chunk = nil }
        return chunk == nil
    }
}
