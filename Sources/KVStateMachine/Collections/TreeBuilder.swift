// SPDX-License-Identifier: Apache-2.0

/// Builds a tree with full nodes from elements that arrive in order, in linear time.
struct TreeBuilder {
    private var page: TreeNode
    private let pageBytes: Int
    /// For each level, starting with the pages, the finished nodes that have no parent yet.
    private var levels: [[TreeNode.Branch]] = []

    /// - Parameter byteCount: The size of all elements together.
    init(_ type: KVType, byteCount: Int, in allocator: SlabAllocator) {
        pageBytes = byteCount <= TreeNode.lonePageBytes ? byteCount : type.pageBytes
        page = TreeNode(type, capacity: pageBytes, in: allocator)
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
        if levels[level].count == TreeNode.fanout { closeNode(above: level) }
        levels[level].append(TreeNode.Branch(node))
    }

    private mutating func closeNode(above level: Int) {
        let parent = TreeNode(page.type, above: levels[level][...], in: page.allocator)
        levels[level].removeAll(keepingCapacity: true)
        add(parent, level: level + 1)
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
