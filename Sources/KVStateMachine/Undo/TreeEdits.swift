// SPDX-License-Identifier: Apache-2.0

/// Records how commands change large collections, element by element, so that the changes can be reversed.
///
/// Keeping the old root would do the same, but then each change would copy a path of nodes. That is still the fallback for
/// changes of many elements, and once the record ``isFull``.
final class TreeEdits {
    private enum Edit {
        case inserted(at: Int)
        /// The ranges refer to ``TreeEdits/bytes``.
        case removed(Range<Int>, at: Int)
        case overwritten(Range<Int>, at: Int)
        case root(TreeNode)
        case secondary(PackedTree?)
    }

    private var edits: [(edit: Edit, isOfSecondary: Bool)] = []
    private var bytes: [UInt8] = []
    /// The size of the trees whose roots are kept.
    private var keptBytes: Int = 0
    /// The collection that is being changed.
    private var primary: PackedTree?
    private var hasKeptRoot: Bool = false
    private var hasKeptSecondary: Bool = false

    private static var maximumEdits: Int { 512 }
    private static var maximumBytes: Int { 64 << 10 }

    var count: Int { edits.count }
    var isFull: Bool {
        edits.count >= Self.maximumEdits || bytes.count + keptBytes >= Self.maximumBytes
    }

    func begin(_ tree: PackedTree) {
        (primary, hasKeptRoot, hasKeptSecondary) = (tree, false, false)
        tree.isRecorded = true
        tree.secondary?.isRecorded = true
    }

    func end(_ tree: PackedTree) {
        // A sorted set that has become small is about to lose its index.
        if tree.isSmall { keepSecondary(of: tree) }
        primary = nil
        tree.isRecorded = false
        tree.secondary?.isRecorded = false
    }

    /// Call it before a tree changes.
    /// - Returns: Whether the change has to be noted. Otherwise the old root is kept.
    @inline(never)
    func admit(_ tree: PackedTree) -> Bool {
        if isFull { keepRoot(of: tree) }
        return needsEdits(tree)
    }

    @inline(never)
    func willInsert(at place: Int, in tree: PackedTree) {
        if admit(tree) { add(.inserted(at: place), of: tree) }
    }

    @inline(never)
    func willRemove(_ places: Range<Int>, from tree: PackedTree) {
        guard places.count <= Self.maximumEdits / 4,
            tree.elements.byteCount(of: places) <= Self.maximumBytes
        else { return keepRoot(of: tree) }
        guard admit(tree) else { return }
        tree.elements.visit(places) { element in
            add(.removed(keep(element.bytes), at: places.lowerBound), of: tree)
            return true
        }
    }

    /// Call it only if ``admit(_:)`` has returned true.
    @inline(never)
    func willRemove(_ element: ByteView, at place: Int, from tree: PackedTree) {
        add(.removed(keep(element), at: place), of: tree)
    }

    /// Call it only if ``admit(_:)`` has returned true.
    @inline(never)
    func willOverwrite(_ element: ByteView, at place: Int, in tree: PackedTree) {
        add(.overwritten(keep(element), at: place), of: tree)
    }

    /// Keeps all elements as they are now, so that the command's further changes of this tree need no record.
    @inline(never)
    func keepRoot(of tree: PackedTree) {
        guard needsEdits(tree) else { return }
        add(.root(tree.root), of: tree)
        keptBytes += tree.byteCount
        if tree === primary { hasKeptRoot = true } else { tree.isRecorded = false }
    }

    /// Keeps the secondary tree as it is now, so that the command may change, add or remove it without further records.
    @inline(never)
    func keepSecondary(of tree: PackedTree) {
        guard !exchange(&hasKeptSecondary, with: true) else { return }
        add(.secondary(tree.secondary.map(PackedTree.init(sharing:))), of: tree)
        keptBytes += tree.secondary?.byteCount ?? 0
        tree.secondary?.isRecorded = false
    }

    /// Reverses and removes the edits from an index on. They must all belong to this collection.
    func undo(from start: Int, in collection: PackedTree) {
        while edits.count > start, let (edit, isOfSecondary) = edits.popLast() {
            guard let tree = isOfSecondary ? collection.secondary : collection else {
                preconditionFailure("an edit of a secondary tree that does not exist")
            }
            switch edit {
            case .inserted(let place): tree.remove(at: place)
            case .removed(let old, let place): bytes.withView { tree.insert($0[old], at: place) }
            case .overwritten(let old, let place):
                tree.remove(at: place)
                bytes.withView { tree.insert($0[old], at: place) }
            case .root(let root): tree.replaceRoot(with: root)
            case .secondary(let secondary): tree.replaceSecondary(with: secondary)
            }
        }
    }

    func removeAll(into nodes: RemovedNodes) {
        for (edit, _) in edits {
            switch edit {
            case .inserted, .removed, .overwritten: break
            case .root(let root): nodes.add([root])
            case .secondary(let secondary): nodes.add(secondary?.takeAll() ?? [])
            }
        }
        keptBytes = 0
        edits.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: bytes.count <= 2 * Self.maximumBytes)
    }

    private func needsEdits(_ tree: PackedTree) -> Bool {
        tree === primary ? !hasKeptRoot : tree.isRecorded
    }

    private func add(_ edit: Edit, of tree: PackedTree) {
        edits.append((edit, tree !== primary))
    }

    private func keep(_ element: ByteView) -> Range<Int> {
        unsafe bytes.append(contentsOf: element.buffer)
        return bytes.count - element.count..<bytes.count
    }
}
