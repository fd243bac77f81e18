// SPDX-License-Identifier: Apache-2.0

/// Changes the pending entries of one consumer group. It is fastest for ids in ascending order.
struct PendingEntryEditor {
    private let tree: PackedTree
    private let group: UInt64
    /// The indexes of the last entry's record, and of its elements under the old and the new owner.
    private var hints: (delivery: Int, removed: Int, added: Int) = (0, 0, 0)

    init(_ tree: PackedTree, group: UInt64) { (self.tree, self.group) = (tree, group) }

    /// Records an entry as pending, and removes it from its previous owner.
    /// - Parameter change: Gets the old record, if there is one, and returns the new one, or nil to change nothing.
    ///   It must not change the stream.
    mutating func change(_ id: EntryID, _ change: (Delivery?) -> Delivery?) {
        let name: ElementName = StreamElement.delivery.name(group, id: id)
        let (place, found): (Int, Element?) = tree.elements.search(name, hint: &hints.delivery)
        let old: Delivery? = found?.delivery
        guard let new = change(old) else { return }
        new.withValue { tree.write(name, $0, at: place, replacing: found?.bytes.count) }
        if old?.consumer != new.consumer {
            if let old { remove(id, from: old.consumer) }
            add(id, to: new.consumer)
        }
        tree.updateIdleIndex(of: group, id, from: old?.time, to: new.time)
    }

    /// - Returns: Whether the entry was pending.
    mutating func remove(_ id: EntryID) -> Bool {
        let name: ElementName = StreamElement.delivery.name(group, id: id)
        let (place, found): (Int, Element?) = tree.elements.search(name, hint: &hints.delivery)
        guard let old = found?.delivery else { return false }
        tree.remove(at: place)
        hints.removed -= 1
        remove(id, from: old.consumer)
        tree.updateIdleIndex(of: group, id, from: old.time, to: nil)
        return true
    }

    private mutating func add(_ id: EntryID, to consumer: UInt64) {
        let name: ElementName = StreamElement.pending.name(group, consumer, id: id)
        let (place, found): (Int, Element?) = tree.elements.search(name, hint: &hints.added)
        tree.write(name, .empty, at: place, replacing: found?.bytes.count)
    }

    private mutating func remove(_ id: EntryID, from consumer: UInt64) {
        let name: ElementName = StreamElement.pending.name(group, consumer, id: id)
        let (place, found): (Int, Element?) = tree.elements.search(name, hint: &hints.removed)
        if found != nil { tree.remove(at: place) }
    }
}

extension PackedTree {
    /// Records an entry as pending for a consumer, and removes it from its previous owner in the group.
    func setDelivery(of id: EntryID, to group: UInt64, _ delivery: Delivery) {
        var editor: PendingEntryEditor = PendingEntryEditor(self, group: group)
        editor.change(id) { _ in delivery }
    }

    /// Removes an entry from a group's pending entries.
    /// - Returns: Whether the entry was pending.
    func removeDelivery(of id: EntryID, to group: UInt64) -> Bool {
        var editor: PendingEntryEditor = PendingEntryEditor(self, group: group)
        return editor.remove(id)
    }
}
