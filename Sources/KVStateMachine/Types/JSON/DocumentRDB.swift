// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments
internal import SwiftRaftRDB

extension RDBCodec {
    /// A document is its compact text, as RedisJSON 2 stores it.
    static let json: RDBCodec = RDBCodec { key, layout, _ in
        DocumentEncoder(key, byteCount: layout.byteCount)
    } restorer: { first, allocator in
        if case .document = first { DocumentRestorer(allocator) } else { nil }
    }
}

private final class DocumentEncoder: CollectionEncoder {
    private let key: RDBKey?
    private let byteCount: Int
    private var position: ElementPosition = ElementPosition()
    private let writer: TextWriter = TextWriter(limit: .max, WorkMeter())

    init(_ key: RDBKey?, byteCount: Int) { (self.key, self.byteCount) = (key, byteCount) }

    var need: EncoderNeed { position.offset < byteCount ? .element(position) : .nothing }

    func take(_ element: Element, to output: inout RDBOutput) {
        position.move(past: element)
        // Every element is a valid node, except a placeholder. The writer has no limit, so it cannot throw.
        if let node = Node(record: ByteSpan(element.bytes)) {
            try? writer.add(node, label: node.label)
        }
        if position.offset >= byteCount { output.write(document: writer.text, of: key) }
    }

    func proceed(_: inout Int, to _: inout RDBOutput) {}
}

private final class DocumentRestorer: CollectionRestorer {
    private(set) var tree: PackedTree
    private let meter: WorkMeter = WorkMeter()
    private var building: Sliced<PackedTree>?

    init(_ allocator: SlabAllocator) { tree = PackedTree(.json, in: allocator) }

    /// False, because the builder holds nodes that belong to no tree yet.
    var allowsEviction: Bool { false }

    func add(_ element: RDBElement, at _: Int64) throws(KVError) {
        guard case .document(let text) = element else { throw .badPayload }
        let (meter, allocator): (WorkMeter, SlabAllocator) = (meter, tree.allocator)
        // The meter has no steps yet, so the work pauses before it begins.
        do {
            building = try TextParser.parse([ByteBuffer(text)], meter).then {
                try DocumentBuilder.build($0, in: allocator, meter)
            }
        } catch { throw KVError(document: error) }
    }

    func proceed(_ steps: inout Int) throws(KVError) -> Bool {
        guard let building else { return true }
        do {
            guard let built = try meter.slice(&steps, building.resume) else { return false }
            (tree, self.building) = (built, nil)
            return true
        } catch { throw KVError(document: error) }
    }
}
