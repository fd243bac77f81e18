// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The elements of a key as the pages of a document. An element's bytes are a node's record.
struct StoredNodes: NodePages {
    let elements: Elements
    let nodeCount: Int

    init(_ elements: Elements) { (self.elements, nodeCount) = (elements, elements.count) }

    var byteCount: Int { elements.byteCount }

    func byteCount(of nodes: Range<Int>) -> Int { elements.byteCount(of: nodes) }

    func page(holding index: Int) -> (nodes: Range<Int>, records: ByteSpan) {
        let (nodes, page): (Range<Int>, ByteView) = elements.page(holding: index, count: nodeCount)
        return (nodes, ByteSpan(page))
    }
}

extension ByteSpan {
    init(_ view: ByteView) { unsafe self.init(view.buffer) }

    var view: ByteView { unsafe ByteView(buffer) }
}

extension Keyspace {
    /// Returns a read-only view of the elements of a key's document; nil if the key does not exist.
    func document(_ key: Key) throws(KVError) -> Elements? {
        let elements: Elements = try elements(of: key, .json)
        return elements.isEmpty ? nil : elements
    }
}

/// Builds the tree of a whole document.
enum DocumentBuilder {
    static func build(_ values: ParsedValues, in allocator: SlabAllocator, _ meter: WorkMeter)
        throws
        -> Sliced<PackedTree>
    {
        var builder: TreeBuilder = TreeBuilder(.json, byteCount: values.byteCount, in: allocator)
        var next: Int = 0
        return try meter.whileTrue {
            builder.append(values.record(at: next), meter)
            next += 1
            return next < values.nodeCount
        }.map { PackedTree(root: builder.finish(), secondary: nil) }
    }

    /// Builds a copy of a document with an edit.
    static func build(_ document: Document, with edit: Edit, in allocator: SlabAllocator) throws
        -> Sliced<PackedTree>
    {
        var builder: TreeBuilder = TreeBuilder(
            .json, byteCount: max(1, edit.byteCount), in: allocator)
        return try edit.forEachRecord(of: document) { record, _ in
            builder.append(record, document.meter)
        }.map { PackedTree(root: builder.finish(), secondary: nil) }
    }
}

extension TreeBuilder {
    fileprivate mutating func append(_ record: ByteSpan, _ meter: WorkMeter) {
        meter.charge(bytes: record.count)
        // A record is empty only if its page could not be read.
        if !record.isEmpty { append(record.view) }
    }
}

/// Applies an edit to a large document in place, from its end to its start, so that the other indexes stay valid.
struct SpliceRun {
    private let edit: Edit
    /// The number of splices that are not complete.
    private var left: Int
    /// How many nodes of the current splice have been inserted; nil before its old nodes are removed.
    private var inserted: Int?

    /// A change in the middle of a page takes as long as copying this many nodes.
    private static var stepsPerNode: Int { 32 }

    /// Returns nil if it takes less time to build the document anew.
    init?(_ edit: Edit, of document: Document) {
        guard document.pages.byteCount > TreeNode.lonePageBytes,
            (edit.insertedCount + edit.splices.count) * Self.stepsPerNode
                < document.nodeCount + document.pages.byteCount / 128
        else { return nil }
        (self.edit, left) = (edit, edit.splices.count)
    }

    /// - Returns: Whether the edit is complete.
    mutating func proceed(on tree: PackedTree, _ meter: WorkMeter) -> Bool {
        // An empty tree would remove the key, so a slice does not end between a removal and the first insertion.
        while left > 0, meter.hasSteps || inserted == 0 {
            let splice: Edit.Splice = edit.splices[left - 1]
            meter.charge(Self.stepsPerNode / 4)
            guard let done = inserted else {
                tree.remove(splice.removed.clamped(to: 0..<tree.count))
                inserted = 0
                continue
            }
            if done < splice.insertedCount {
                edit.withRecord(done, of: splice) { record in
                    meter.charge(bytes: record.count)
                    tree.insert(record.view, at: min(splice.removed.lowerBound + done, tree.count))
                }
            }
            (left, inserted) = done + 1 < splice.insertedCount ? (left, done + 1) : (left - 1, nil)
        }
        return left == 0
    }
}
