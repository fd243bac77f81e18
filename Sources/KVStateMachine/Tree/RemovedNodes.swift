// SPDX-License-Identifier: Apache-2.0

/// Nodes of large collections that no key refers to any more. A few are freed in each event-loop iteration.
final class RemovedNodes {
    private var nodes: [TreeNode] = []
    /// Bytes of the elements in and below these nodes.
    private(set) var byteCount = 0

    /// A subtree of up to this many bytes is freed immediately by the command that removes it.
    static let bytesFreedAtOnce = 64 << 10

    var isEmpty: Bool { nodes.isEmpty }
    var count: Int { nodes.count }

    /// Queues subtrees for deferred freeing. Small subtrees are not queued.
    func add(_ more: [TreeNode]) {
        for node in more where node.extent.bytes > Self.bytesFreedAtOnce {
            nodes.append(node)
            byteCount += node.extent.bytes
        }
    }

    /// Moves all queued nodes to another queue.
    func move(to other: RemovedNodes) {
        other.add(exchange(&nodes, with: []))
        byteCount = 0
    }

    /// Frees some nodes.
    /// - Parameter steps: The work budget, which this call reduces. A node costs one step, or more if it is large.
    /// - Returns: Whether none is left.
    func free(_ steps: inout Int) -> Bool {
        while steps > 0, var node = nodes.popLast() {
            steps -= 1 + node.memoryBytes / Shard.bytesFreedPerStep
            // A snapshot or a copy may still share this node. In that case, drop only this reference.
            guard !node.branches.isEmpty, isKnownUniquelyReferenced(&node) else {
                byteCount -= node.extent.bytes
                continue
            }
            for branch in node.branches { nodes.append(branch.node) }
        }
        return nodes.isEmpty
    }
}
