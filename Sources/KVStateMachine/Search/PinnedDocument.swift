// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments
internal import SwiftRaftSearch

/// A copy of a document that stays the same while its key changes. A large or cold one shares the original's nodes or file.
final class PinnedDocument: HashContent, NodePages {
    let entry: Entry
    /// The time against which the TTLs of its fields are checked.
    private let now: Int64
    private let allocator: SlabAllocator
    private let removedNodes: RemovedNodes
    /// Copies of the pages that a JSON path has read, keyed by their range of nodes. Never iterated.
    ///
    /// Only a store with value files needs them: a paused path points into pages, and the originals may be evicted.
    private var pages: [Int: ByteBuffer] = [:]

    init(_ original: Entry, at now: Int64, _ allocator: SlabAllocator, _ removedNodes: RemovedNodes)
    {
        entry = Entry(
            original, key: original.key, revision: original.revision, canExpire: false,
            in: allocator)
        (self.now, self.allocator, self.removedNodes) = (now, allocator, removedNodes)
    }

    deinit { entry.free(into: removedNodes, allocator) }

    var content: Content { entry.hasType(.json) ? .json(self) : .hash(self) }

    var count: Int { entry.fields(at: now).count }

    func value(of name: ByteSpan) -> ByteSpan? { entry.fields(at: now).value(of: name) }

    func visit(_ indexes: Range<Int>, _ body: (ByteSpan, ByteSpan) -> Void) {
        entry.fields(at: now).visit(indexes, body)
    }

    private(set) lazy var nodeCount: Int = entry.elements.count
    var byteCount: Int { entry.contentBytes }

    func byteCount(of nodes: Range<Int>) -> Int { entry.elements.byteCount(of: nodes) }

    func page(holding index: Int) -> (nodes: Range<Int>, records: ByteSpan) {
        let (nodes, page): (Range<Int>, ByteView) = entry.elements.page(
            holding: index, count: nodeCount)
        guard allocator.isTiered else { return (nodes, ByteSpan(page)) }
        // The key includes the count, because a run that is loaded again may have different page boundaries.
        let name: Int = nodes.lowerBound << 32 | nodes.count
        let copy: ByteBuffer = pages[name] ?? ByteBuffer(ByteSpan(page))
        pages[name] = copy
        return (nodes, copy.bytes)
    }
}
