// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments
internal import SwiftRaftSearch

/// A copy of a document that stays the same while its key changes. A large or cold one shares the original's nodes or file.
final class PinnedDocument: HashContent, NodePages {
    let entry: Entry
    /// The time by which its fields expire.
    private let now: Int64
    private let allocator: SlabAllocator
    private let removedNodes: RemovedNodes
    /// With value files, copies of the pages that a path has read, by their first node. A paused path points into them, and the
    /// originals may be evicted. Only looked up.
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
        // A run that is loaded again may have other pages.
        let name: Int = nodes.lowerBound << 32 | nodes.count
        let copy: ByteBuffer = pages[name] ?? ByteBuffer(ByteSpan(page))
        pages[name] = copy
        return (nodes, copy.bytes)
    }
}
