// SPDX-License-Identifier: Apache-2.0

/// The records of a document, in pages of consecutive nodes.
package protocol NodePages {
    var nodeCount: Int { get }
    var byteCount: Int { get }

    /// The page that has a node, and the indexes of all nodes in it.
    func page(holding index: Int) -> (nodes: Range<Int>, records: ByteSpan)
    func byteCount(of nodes: Range<Int>) -> Int
}

/// Reads the nodes of a document by their indexes, and charges for it.
///
/// Pages may hold placeholders for data that is on disk. So no page leads to a trap or to an endless loop, whatever it holds.
package final class Document {
    package let pages: any NodePages
    package let meter: WorkMeter
    package let nodeCount: Int

    private var page: (nodes: Range<Int>, records: ByteSpan) = (0..<0, .empty)
    /// The offsets of the page's records, as far as they have been needed, except that of the first.
    private var offsets: [Int] = []
    private var latest: Int = 0

    package init(_ pages: any NodePages, _ meter: WorkMeter) {
        (self.pages, self.meter, nodeCount) = (pages, meter, pages.nodeCount)
    }

    package func node(at index: Int) -> Node {
        var node: Node = Node(record: record(at: index)) ?? .missing
        node.limit(toSpan: nodeCount - index)
        return node
    }

    /// The record of a node; empty if there is none.
    package func record(at index: Int) -> ByteSpan {
        guard index >= 0, index < nodeCount else { return .empty }
        // A distant node is likely to be in another page. Whether it is differs between members, so it must not be charged.
        if abs(index - latest) > 32 { meter.charge(8) }
        latest = index
        if !page.nodes.contains(index) {
            page = pages.page(holding: index)
            offsets.removeAll(keepingCapacity: true)
            guard page.nodes.contains(index) else { return .empty }
        }
        let position: Int = index - page.nodes.lowerBound
        while offsets.count <= position {
            guard let next = page.records.counted(at: offsets.last ?? 0) else { return .empty }
            offsets.append(next.upperBound)
        }
        return page.records.part((position == 0 ? 0 : offsets[position - 1])..<offsets[position])
    }

    /// Compares bytes of a node with others, and charges for it.
    func areEqual(_ a: ByteSpan, _ b: ByteSpan) -> Bool {
        if a.count == b.count { meter.charge(bytes: a.count) }
        return a == b
    }

    /// The index of a container's element or member by its position. For a position after the last, the container's end.
    /// - Complexity: O(1) at the ends, and if the container holds only scalars. Otherwise O(position).
    package func index(ofChild position: Int, in container: Int) throws -> Sliced<Int> {
        let node: Node = node(at: container)
        if position >= node.count { return .done(container + node.span) }
        if position == 0 || node.span == node.count + 1 { return .done(container + 1 + position) }
        var (children, left): (Children, Int) = (Children(of: container, node), position)
        return try meter.whileTrue {
            left -= 1
            return children.next(in: self) != nil && left > 0
        }.map { children.nextIndex }
    }
}

/// Goes through the elements of an array or the members of an object. A scalar has none.
package struct Children {
    private(set) var nextIndex: Int
    private let end: Int

    package init(of container: Int, _ node: Node) {
        (nextIndex, end) = (container + 1, container + node.span)
    }

    /// Begins with a later child.
    package init(of container: Int, _ node: Node, from child: Int) {
        (nextIndex, end) = (child, container + node.span)
    }

    package mutating func next(in document: Document) -> (index: Int, node: Node)? {
        guard nextIndex < end else { return nil }
        var node: Node = document.node(at: nextIndex)
        node.limit(toSpan: end - nextIndex)
        defer { nextIndex += node.span }
        return (nextIndex, node)
    }
}
