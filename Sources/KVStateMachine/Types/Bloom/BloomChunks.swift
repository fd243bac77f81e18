// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// `BF.SCANDUMP` and `BF.LOADCHUNK`, which copy a filter in chunks.
///
/// The header has the iterator 1. The iterator of any other chunk is its end offset plus 1.
enum BloomChunks: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            719, "bf.scandump", 3, .fast, .bloom, since: "1.0.0",
            "Get the next chunk of a Bloom filter, for BF.LOADCHUNK", syntax: "key iterator",
            complexity: complexity, from: .bloomFilters, check: answersValues
        ) { keyspace, call throws(KVError) in
            guard let filter = try keyspace.filter(call.key()) else { throw .noFilter }
            let (header, iterator): (BloomHeader, Int) = (try filter.header(), try iterator(&call))
            keyspace.charge(elements: header.layers.count)
            guard iterator != 0 else { return .reply(.array([.integer(1), .bytes(header.bytes)])) }
            guard iterator > 0, let rest = header.restOfLayer(from: iterator - 1) else {
                return .reply(.array([.integer(0), .bytes([])]))
            }
            return chunk(rest.prefix(chunkBytes), of: filter.elements, in: keyspace)
        },
        .longWrite(
            720, "bf.loadchunk", 4, [.denyoom, .expands], .bloom, since: "1.0.0",
            "Restore a chunk of a Bloom filter from BF.SCANDUMP", syntax: "key iterator data",
            complexity: complexity, from: .bloomFilters,
            check: afterKey { call throws(KVError) in _ = try iterator(&call) }
        ) { keyspace, call throws(KVError) in try load(&call, in: &keyspace) }
        .loading(
            .collection(.bloom) { plan, rest in
                _ = plan.elements.first
                guard let end = try? iterator(&rest), end > 1, !rest.isEmpty else { return }
                let count: Int = rest.next().count
                guard count < end, end <= BloomHeader.maximumBytes + 1 else { return }
                let first: Int = min(count, CollectionPlan.lookupsPerSlice * BloomBlock.byteCount)
                let start: Int = end - 1 - count
                plan.elements.require(
                    BloomBlock.places(of: start..<start + first, in: plan.elements))
            }),
    ]

    private static var complexity: StaticString { "O(N) where N is the size of the chunk." }
    private static var chunkBytes: Int { 1 << 20 }

    private static func iterator(_ call: inout CommandCall) throws(KVError) -> Int {
        guard let number = IntegerText.parse(call.next()) else {
            throw KVError("ERR Second argument must be numeric")
        }
        return Int(number)
    }

    private static func chunk(
        _ range: Range<Int>, of elements: Elements, in keyspace: borrowing Keyspace
    ) -> KVAnswer {
        var bytes: [UInt8] = []
        func next(_ steps: Int) -> Range<Int> {
            range.dropFirst(bytes.count).prefix(
                max(0, min(steps, chunkBytes)) * BloomBlock.byteCount)
        }
        return .inParts(in: keyspace) { _, steps in
            let part: Range<Int> = next(steps)
            bytes += BloomBlock.read(part, from: elements)
            steps -= 1 + part.count / BloomBlock.byteCount
            guard bytes.count >= range.count else { return nil }
            return .reply(.array([.integer(Int64(range.upperBound + 1)), .bytes(bytes)]))
        } isReady: { keyspace, steps in
            keyspace.prepareSlice(reading: elements) {
                elements.require(BloomBlock.places(of: next(steps), in: elements))
            }
        }
    }

    private static func load(_ call: inout CommandCall, in keyspace: inout Keyspace)
        throws(KVError) -> any LongWork
    {
        let (key, iterator, data): (Key, Int, ByteView) = (
            call.key(), try iterator(&call), call.next()
        )
        var layerCount: Int = 0
        defer { keyspace.charge(elements: layerCount, bytes: data.count) }
        let offset: Int? = try keyspace.change(key, .bloom) { tree throws(KVError) in
            guard !tree.isEmpty else {
                guard iterator == 1 else { throw .noFilter }
                guard let header = BloomHeader(data.bytes) else { throw .badFilterData }
                layerCount = header.layers.count
                if let problem = header.problem {
                    throw KVError("\(KVError.badFilterData.message): ", problem)
                }
                BloomFilter.store(header: header.bytes, in: tree)
                return nil
            }
            guard iterator > 0, iterator >= data.count else { throw .badFilterData }
            let header: BloomHeader = try BloomFilter(tree.elements).header()
            layerCount = header.layers.count
            guard let rest = header.restOfLayer(from: iterator - 1 - data.count) else {
                throw KVError("ERR invalid offset - no link found")
            }
            guard data.count <= rest.count else {
                throw KVError("ERR invalid chunk - Too big for current filter")
            }
            return rest.lowerBound
        }
        guard let offset else { return FinishedWork(reply: .ok) }
        return ChunkLoad(key: key.bytes.bytes, chunk: BloomChunk(data.bytes, at: offset))
    }
}

/// Bytes of a filter that are written in slices.
struct BloomChunk {
    private let bytes: [UInt8]
    private let offset: Int
    private var doneCount: Int = 0

    /// Writing a block takes about as long as two lookups.
    private static var bytesPerStep: Int { BloomBlock.byteCount / 2 }

    init(_ bytes: [UInt8], at offset: Int) { (self.bytes, self.offset) = (bytes, offset) }

    private func next(_ steps: Int) -> Range<Int> {
        (doneCount..<bytes.count).prefix(max(0, min(steps, bytes.count)) * Self.bytesPerStep)
    }

    func probe(_ steps: Int, in elements: Elements) {
        let part: Range<Int> = next(steps)
        elements.require(
            BloomBlock.places(of: offset + part.lowerBound..<offset + part.upperBound, in: elements)
        )
    }

    /// - Returns: Whether all bytes are written.
    mutating func write(_ steps: inout Int, to tree: PackedTree) -> Bool {
        let part: Range<Int> = next(steps)
        steps -=
            2
            * bytes.withView { BloomBlock.write($0[part], at: offset + part.lowerBound, in: tree) }
        doneCount = part.upperBound
        return doneCount == bytes.count
    }
}

private struct ChunkLoad: LongWork {
    let key: [UInt8]
    var chunk: BloomChunk

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changing: key) { chunk.probe(steps, in: $0) }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard steps > 0 else { return nil }
        return keyspace.changeAgain(key, .bloom) { chunk.write(&steps, to: $0) } ? .ok : nil
    }
}

extension BloomHeader {
    /// The bytes from an offset to the end of its layer; nil if no layer has that offset.
    fileprivate func restOfLayer(from offset: Int) -> Range<Int>? {
        var end: Int = 0
        for layer in layers where offset >= 0 {
            end += layer.byteCount
            if offset < end { return offset..<end }
        }
        return nil
    }
}
