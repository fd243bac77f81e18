// SPDX-License-Identifier: Apache-2.0

/// Builds a tree with full nodes from elements that arrive in order, in linear time.
struct TreeBuilder {
    private var page: TreeNode
    private let pageBytes: Int
    /// For each level, starting with the pages, the finished nodes that have no parent yet.
    private var levels: [[TreeNode.Branch]] = []

    /// The size of the pages that have no parent yet, and the size at which they get one.
    private var runBytes: Int = 0
    private let maximumRunBytes: Int

    /// - Parameter byteCount: The size of all elements together.
    init(_ type: DataType, byteCount: Int, in allocator: SlabAllocator) {
        pageBytes = byteCount <= TreeNode.lonePageBytes ? byteCount : type.layout.pageBytes
        page = TreeNode(type, capacity: pageBytes, in: allocator)
        maximumRunBytes = allocator.cache.map { $0.runBytes / 2 } ?? .max
    }

    mutating func append(_ element: ByteView) {
        let type = page.type
        if page.extent.count > 0, page.extent.bytes + element.count > pageBytes {
            page.fit()
            add(page, level: 0)
            page = TreeNode(type, capacity: pageBytes, in: page.allocator)
        }
        page.append(element, Extent(element, type))
    }

    private mutating func add(_ node: TreeNode, level: Int) {
        if level == levels.count { levels.append([]) }
        let isRun: Bool = level == 0 && maximumRunBytes != .max
        // A long page gets a run of its own.
        let endsRun: Bool =
            runBytes >= maximumRunBytes || runBytes > 0 && node.extent.bytes > LongValues.threshold
        if isRun ? endsRun : levels[level].count == TreeNode.fanout {
            closeNode(above: level)
        }
        if level == 0 { runBytes += node.extent.bytes }
        levels[level].append(TreeNode.Branch(node))
    }

    private mutating func closeNode(above level: Int) {
        let parent = TreeNode(page.type, above: levels[level][...], in: page.allocator)
        levels[level].removeAll(keepingCapacity: true)
        if level == 0 { runBytes = 0 }
        add(parent, level: level + 1)
    }

    /// Returns the root above nodes of equal height. There is at least one.
    static func stack(_ nodes: [TreeNode]) -> TreeNode {
        guard nodes.count > 1 else { return nodes[0] }
        let parents: [TreeNode] = stride(from: 0, to: nodes.count, by: TreeNode.fanout).map {
            start in
            let below: [TreeNode.Branch] = nodes[start...].prefix(TreeNode.fanout).map(
                TreeNode.Branch.init)
            return TreeNode(nodes[0].type, above: below[...], in: nodes[0].allocator)
        }
        return stack(parents)
    }

    /// Returns the root. The builder must not be used afterwards.
    mutating func finish() -> TreeNode {
        guard !levels.isEmpty else { return page }
        page.fit()
        add(page, level: 0)
        var level = 0
        while level + 1 < levels.count || levels[level].count > 1 {
            closeNode(above: level)
            level += 1
        }
        return levels[level][0].node
    }
}
