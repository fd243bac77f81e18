// SPDX-License-Identifier: Apache-2.0

/// The elements in the nodes that two versions of a tree do not share. Finding them never needs the disk.
struct TreeDifference {
    /// Ascending index ranges of the old version.
    let removed: [Range<Int>]
    let removedBytes: Int
    /// Ascending index ranges of the new version.
    let added: [Range<Int>]

    /// A root of nil stands for an empty tree.
    init(from old: TreeNode?, to current: TreeNode?) {
        var gone: [Part] = old.map { [Part($0)] } ?? []
        var new: [Part] = current.map { [Part($0)] } ?? []
        while true {
            let shared: Set<UInt> = Set(gone.map(\.address)).intersection(new.map(\.address))
            gone.removeAll { shared.contains($0.address) }
            new.removeAll { shared.contains($0.address) }
            guard let height = (gone + new).map(\.height).max(), height > 0 else { break }
            gone = gone.flatMap { $0.height == height ? $0.children : [$0] }
            new = new.flatMap { $0.height == height ? $0.children : [$0] }
        }
        (removed, added) = (Self.ranges(of: gone), Self.ranges(of: new))
        removedBytes = gone.reduce(0) { $0 + $1.node.extent.bytes }
    }

    private static func ranges(of parts: [Part]) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        for part in parts where part.node.extent.count > 0 {
            let start: Int =
                ranges.last?.upperBound == part.start ? ranges.removeLast().lowerBound : part.start
            ranges.append(start..<part.start + part.node.extent.count)
        }
        return ranges
    }
}

/// A node of a tree, and the index of its first element.
private struct Part {
    let node: TreeNode
    let start: Int
    /// 0 for a page. Also 0 for a run, whose pages are new objects after each load and so cannot be compared.
    let height: Int

    var address: UInt { unsafe UInt(bitPattern: Unmanaged.passUnretained(node).toOpaque()) }

    var children: [Part] {
        var next: Int = start
        return node.branches.map { branch in
            defer { next += branch.node.extent.count }
            return Part(node: branch.node, start: next, height: height - 1)
        }
    }
}

extension Part {
    init(_ root: TreeNode) {
        let below: TreeNode? = root.run == nil ? root.branches.first?.node : nil
        self.init(node: root, start: 0, height: below.map { Part($0).height + 1 } ?? 0)
    }
}
