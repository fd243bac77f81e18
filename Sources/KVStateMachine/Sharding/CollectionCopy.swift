// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A large collection as a ``SlotExport`` has last sent it, and the edits that the target has yet to get.
///
/// It shares the collection's nodes. A write replaces the nodes that it changes, so the nodes that the next version does
/// not share are the difference. Neither side ever handles the whole collection in one step.
final class CollectionCopy {
    /// Some elements of the collection's own tree, or of its ``PackedTree/secondary``.
    private struct Stretch {
        let isSecondary: Bool
        var indexes: Range<Int>
    }

    /// An element that exceeds a chunk. It is staged as a string, which one edit then turns into the element.
    private struct LongElement {
        let place: Stretch
        let bytes: [UInt8]
        var sentCount: Int = 0
    }

    private let key: StagedKey
    private let tree: PackedTree
    private let removedNodes: RemovedNodes
    /// The name of the string that carries a long element; nil before ``StoreFeature/slicedMoves``.
    private let carrier: [UInt8]?
    /// What to remove from the previous version, from the last stretch to the first. The insertions follow.
    private var removals: [Stretch] = []
    private var insertions: ArraySlice<Stretch> = []
    private var long: LongElement?
    /// The name of the hash that carries the index of a sorted set, until the target has attached it.
    ///
    /// A target that built the index would insert in random order, and with cold values rewrite it for each chunk.
    private var indexCarrier: [UInt8]?

    /// Smaller collections are sent as a whole.
    private static var minimumBytes: Int { 32 << 10 }
    private static var removalsPerEdit: Int { 4096 }
    /// A shorter element is part of an edit, however small the chunks are.
    private static var minimumLongBytes: Int { 1024 }

    /// False unless the value is a large collection, of a kind that the machine version can send as edits.
    static func sends(_ entry: Entry, _ semantics: Semantics) -> Bool {
        entry.isTree && entry.contentBytes > minimumBytes
            && (semantics.has(.slicedMoves) || entry.hashFlags.isEmpty)
    }

    /// nil unless ``sends(_:_:)`` is true.
    init?(_ entry: Entry, _ semantics: Semantics, freeingInto removedNodes: RemovedNodes) {
        guard Self.sends(entry, semantics), let tree = entry.tree else { return nil }
        key = StagedKey(entry)
        self.tree = PackedTree(sharing: tree)
        self.removedNodes = removedNodes
        // If a client's key had this name, the digests would differ, and the move would be aborted.
        carrier =
            semantics.has(.slicedMoves)
            ? Array("element of \(entry.stateDigest(KeyHash(entry.key)))".utf8) : nil
    }

    deinit { removedNodes.add(tree.takeAll()) }

    /// The bytes of the elements to send.
    var byteCount: Int { tree.hasExpiringFields ? tree.byteCount : tree.root.extent.bytes }

    var isSent: Bool {
        removals.isEmpty && insertions.isEmpty && long == nil && indexCarrier == nil
    }

    private func root(isSecondary: Bool) -> TreeNode? {
        isSecondary ? tree.secondary?.root : tree.root
    }

    private func elements(of stretch: Stretch) -> Elements {
        Elements(root(isSecondary: stretch.isSecondary) ?? tree.root, secondary: nil)
    }

    /// Prepares the edits for a target that does not have the key.
    func start(with entry: Entry, to writer: inout ByteWriter) {
        if let carrier {
            if tree.type.layout == .scores { indexCarrier = Array("index and ".utf8) + carrier }
            insertions =
                [false, true].map {
                    Stretch(
                        isSecondary: $0, indexes: 0..<(root(isSecondary: $0)?.extent.count ?? 0))
                }.filter { !$0.indexes.isEmpty }[...]
            return
        }
        // A plain edit cannot create the key, so send that as in a snapshot, with its first element only.
        MoveRecord.key.write(to: &writer) { writer in
            let first: Element = tree.elements.element(at: 0)
            entry.writeHead(to: &writer)
            writer.overwrite(UInt64(first.bytes.count), at: writer.bytes.count - 8)
            unsafe writer.write(raw: first.bytes.buffer)
        }
        insertions = [Stretch(isSecondary: false, indexes: 1..<tree.count)]
    }

    /// Prepares the edits that lead from an earlier version to this one.
    /// - Returns: False if too little of that version is left.
    func follow(_ old: CollectionCopy) -> Bool {
        guard old.key.name == key.name, old.tree.type == tree.type else { return false }
        var (gone, new, goneBytes): ([Stretch], [Stretch], Int) = ([], [], 0)
        for isSecondary in tree.type.layout == .fields ? [false, true] : [false] {
            let difference: TreeDifference = TreeDifference(
                from: old.root(isSecondary: isSecondary), to: root(isSecondary: isSecondary))
            gone += difference.removed.map { Stretch(isSecondary: isSecondary, indexes: $0) }
            new += difference.added.map { Stretch(isSecondary: isSecondary, indexes: $0) }
            goneBytes += difference.removedBytes
        }
        guard 2 * goneBytes <= old.byteCount else { return false }
        removals = gone
        // An edit without elements still carries the revision and the expiry time.
        insertions = new.isEmpty ? [Stretch(isSecondary: false, indexes: 0..<0)] : new[...]
        return true
    }

    /// Tells a probe which elements the next edits will need, for about `byteCount` bytes of edits.
    func requireEdits(byteCount: Int) {
        guard long == nil else { return }
        for stretch in insertions.prefix(16) where !stretch.indexes.isEmpty {
            let (elements, start): (Elements, Int) = (
                elements(of: stretch), stretch.indexes.lowerBound
            )
            let end: Int = elements.end(ofBytes: 2 * byteCount, from: start)
            elements.require(start..<min(end, stretch.indexes.upperBound))
        }
    }

    /// Writes at most one record.
    /// - Parameter byteCount: The size of the output at which to stop adding elements.
    /// - Returns: False after a long element, because the elements behind it have not been probed.
    func writeNext(byteCount: Int, to writer: inout ByteWriter) -> Bool {
        if var stretch = removals.popLast() {
            let part: Range<Int> = stretch.indexes.suffix(Self.removalsPerEdit)
            stretch.indexes = stretch.indexes.dropLast(part.count)
            if !stretch.indexes.isEmpty { removals.append(stretch) }
            edit(of: stretch, removing: part).write(to: &writer)
        } else if let element = long.take() {
            write(element, byteCount: byteCount, to: &writer)
            return long != nil
        } else if var stretch = insertions.popFirst() {
            insert(&stretch, byteCount: byteCount, to: &writer)
            if !stretch.indexes.isEmpty { insertions.insert(stretch, at: insertions.startIndex) }
        } else if let name = indexCarrier.take() {
            let details: CollectionEdit.Details = CollectionEdit.Details(
                type: tree.type, part: .index, carrier: name)
            CollectionEdit(key: key, range: 0..<0, details: details).write(to: &writer) {
                $0.write(tree.secondary?.root.extent.digest ?? 0)
            }
        }
        return true
    }

    private func edit(of stretch: Stretch, removing range: Range<Int>, carrier name: [UInt8] = [])
        -> CollectionEdit
    {
        if let indexCarrier, stretch.isSecondary {
            return CollectionEdit(
                key: StagedKey(name: indexCarrier), range: range,
                details: CollectionEdit.Details(type: .hash, part: .elements, carrier: name))
        }
        let part: CollectionEdit.Part =
            stretch.isSecondary ? .expiringFields : indexCarrier == nil ? .elements : .membersOnly
        let details: CollectionEdit.Details = CollectionEdit.Details(
            type: tree.type, part: part, carrier: name)
        return CollectionEdit(key: key, range: range, details: carrier == nil ? nil : details)
    }

    /// Sends the first elements of a stretch, and removes them from it.
    private func insert(_ stretch: inout Stretch, byteCount: Int, to writer: inout ByteWriter) {
        let elements: Elements = elements(of: stretch)
        let longBytes: Int = carrier == nil ? .max : max(byteCount, Self.minimumLongBytes)
        if let first = stretch.indexes.first.map(elements.element), first.bytes.count > longBytes {
            long = LongElement(
                place: stretch, bytes: tree.allocator.longValues.array(of: first.bytes).bytes)
            return stretch.indexes = stretch.indexes.dropFirst()
        }
        edit(of: stretch, removing: stretch.indexes.prefix(0)).write(to: &writer) { writer in
            guard !stretch.indexes.isEmpty else { return }
            elements.visit(stretch.indexes) { element in
                guard element.bytes.count <= longBytes else { return false }
                unsafe writer.write(raw: element.bytes.buffer)
                stretch.indexes.removeFirst()
                return writer.bytes.count < byteCount
            }
        }
    }

    private func write(_ element: LongElement, byteCount: Int, to writer: inout ByteWriter) {
        let name: [UInt8] = carrier ?? []
        // An element can be a little longer than the longest string.
        let rest: Range<Int> =
            element.sentCount..<min(element.bytes.count, KVStore.largestValueBytes)
        guard !rest.isEmpty else {
            return edit(of: element.place, removing: element.place.indexes.prefix(0), carrier: name)
                .write(to: &writer) { $0.bytes += element.bytes[element.sentCount...] }
        }
        let part: Range<Int> = rest.prefix(
            max(byteCount - writer.bytes.count, Self.minimumLongBytes))
        element.bytes.withView {
            StringPart.write(
                $0[part], at: part.lowerBound, of: StagedKey(name: name), finalLength: $0.count,
                to: &writer)
        }
        long = LongElement(place: element.place, bytes: element.bytes, sentCount: part.upperBound)
    }
}
