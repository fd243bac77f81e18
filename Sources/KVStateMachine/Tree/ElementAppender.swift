// SPDX-License-Identifier: Apache-2.0

/// Appends elements to a collection that no key has yet. It passes several at once down the tree, which saves most of the time.
struct ElementAppender {
    private var elements: [UInt8] = []

    /// A few groups of this size fill a page of any layout.
    private static var groupBytes: Int { 512 }

    /// Appends an encoded element. The collection may lack it until ``flush(to:)``.
    mutating func append(_ element: ByteView, to tree: PackedTree) {
        if elements.count + element.count > Self.groupBytes { flush(to: tree) }
        guard element.count <= Self.groupBytes else { return tree.insert(element, at: tree.count) }
        if elements.isEmpty { elements.reserveCapacity(Self.groupBytes) }
        unsafe elements.append(contentsOf: element.buffer)
    }

    mutating func flush(to tree: PackedTree) {
        guard !elements.isEmpty else { return }
        elements.withView { tree.append(page: $0) }
        elements.removeAll(keepingCapacity: true)
    }
}
