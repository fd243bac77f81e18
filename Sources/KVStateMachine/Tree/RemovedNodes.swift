// SPDX-License-Identifier: Apache-2.0

/// Nodes of large collections that no key has any more: freed a few in every turn.
final class RemovedNodes {
    private var nodes: [TreeNode] = []
    /// Bytes of the elements in and below these nodes.
    private(set) var byteCount = 0

    /// What is less than that is freed with the command that removes it.
    static let bytesFreedAtOnce = 64 << 10

    var isEmpty: Bool { nodes.isEmpty }

    /// Takes nodes over that nobody else needs, with all that is below them.
    func add(_ more: [TreeNode]) {
        for node in more where node.extent.bytes > Self.bytesFreedAtOnce {
            nodes.append(node)
            byteCount += node.extent.bytes
        }
    }

    /// Leaves all nodes to another owner.
    func move(to other: RemovedNodes) {
        other.add(exchange(&nodes, with: []))
        byteCount = 0
    }

    /// Frees some nodes.
    /// - Parameter steps: How many at most, fewer if they are large; then how many are left over.
    /// - Returns: Whether none is left.
    func free(_ steps: inout Int) -> Bool {
        while steps > 0, var node = nodes.popLast() {
            steps -= 1 + node.memoryBytes / Shard.bytesFreedPerStep
            // A capture or a copy may have it still, and what is below it.
            guard !node.branches.isEmpty, isKnownUniquelyReferenced(&node) else {
                byteCount -= node.extent.bytes
                continue
            }
            for branch in node.branches { nodes.append(branch.node) }
        }
        return nodes.isEmpty
    }
}
