// SPDX-License-Identifier: Apache-2.0

extension Shard {
    /// Stores a changed collection under a key, or removes the key if the collection is empty.
    /// - Parameters:
    ///   - tree: The result of ``Entry/openCollection(_:in:_:)``, or a new tree.
    ///   - position: The key's position in the table; nil if the key does not exist.
    ///   - deadline: The expiry time, which is used only if the key is new.
    mutating func store(
        _ tree: PackedTree, _ key: Key, at position: KeyTable.Position?, deadline: Int64? = nil,
        revision: UInt32
    ) {
        assert(tree.allocator === allocator, "a collection of another store")
        tree.flatten()
        if allocator.isTiered { tree.prepareForEviction() }
        if tree.hasRemoved { removedNodes.add(tree.takeRemoved()) }
        let copiedBytes = tree.takeCopiedBytes()
        if isCaptured { keptNodeBytes += copiedBytes }
        guard !tree.isEmpty else {
            if let position { remove(at: position, key.hash) }
            return
        }
        guard let position else {
            tree.countBytes()
            let entry = Entry(key: key.bytes, tree, revision: revision, canExpire: deadline != nil)
            return adopt(entry, key.hash, deadline: deadline, revision: revision)
        }
        let entry = position.entry
        subtract(entry, key.hash)
        tree.countBytes()
        if entry.update(tree, in: epoch) {
            entry.revision = revision
            add(entry, key.hash)
        } else {
            let other = Entry(
                key: entry.key, tree, revision: revision, canExpire: entry.hasDeadline)
            replace(at: position, key.hash, with: other)
            add(other, key.hash)
        }
    }
}
