// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A large collection as a ``SlotExport`` has last sent it, and the edits that the target has yet to get.
///
/// It shares the collection's nodes. A write replaces the nodes that it changes, so the nodes that the next version does
/// not share are the difference. Neither side ever handles the whole collection in one step.
final class CollectionCopy {
    private let key: [UInt8]
    private let revision: UInt32
    private let deadline: Int64
    private let tree: PackedTree
    private let removedNodes: RemovedNodes
    /// The index ranges to remove from the previous version, highest first. The insertions follow them.
    private var removals: [Range<Int>] = []
    private var insertions: ArraySlice<Range<Int>> = []
    /// The rest of a long element with which the last record ends.
    private var lacking: ArraySlice<UInt8> = []

    /// Smaller collections are sent as a whole.
    private static var minimumBytes: Int { 32 << 10 }
    private static var removalsPerEdit: Int { 4096 }

    /// False if the value is no large collection, or is a hash with field TTLs or in insertion order.
    static func sends(_ entry: Entry) -> Bool {
        entry.isTree && entry.contentBytes > minimumBytes && entry.hashFlags.isEmpty
    }

    /// nil unless ``sends(_:)`` is true.
    init?(_ entry: Entry, freeingInto removedNodes: RemovedNodes) {
        guard Self.sends(entry), let tree = entry.tree else { return nil }
        key = entry.key.bytes
        revision = entry.revision
        deadline = entry.hasDeadline ? entry.deadline : .max
        self.tree = PackedTree(sharing: tree)
        self.removedNodes = removedNodes
    }

    deinit { removedNodes.add(tree.takeAll()) }

    var byteCount: Int { tree.root.extent.bytes }

    var isSent: Bool { removals.isEmpty && insertions.isEmpty && lacking.isEmpty }

    /// The number of bytes that complete the last record. They must follow before any other record.
    var lackingBytes: Int { lacking.count }

    func writeLacking(byteCount: Int, to writer: inout ByteWriter) {
        writer.bytes += lacking.prefix(max(1, byteCount))
        lacking = lacking.count > max(1, byteCount) ? lacking.dropFirst(max(1, byteCount)) : []
    }

    /// Writes an element, or leaves a long one for ``writeLacking(byteCount:to:)``.
    private func write(_ element: Element, to writer: inout ByteWriter) {
        guard element.bytes.isLong else { return unsafe writer.write(raw: element.bytes.buffer) }
        lacking = tree.allocator.longValues.array(of: element.bytes).bytes[...]
    }

    /// Writes the key with its first element only, as in a snapshot. The others follow as edits.
    func writeStart(of entry: Entry, to writer: inout ByteWriter) {
        let first: Element = tree.elements.element(at: 0)
        entry.writeHead(to: &writer)
        writer.overwrite(UInt64(first.bytes.count), at: writer.bytes.count - 8)
        write(first, to: &writer)
        insertions = [1..<tree.count]
    }

    /// Prepares the edits that lead from an earlier version to this one.
    /// - Returns: False if too little of that version is left.
    func follow(_ old: CollectionCopy) -> Bool {
        guard old.key == key, old.tree.type == tree.type else { return false }
        var (gone, new): ([Part], [Part]) = ([Part(old.tree.root)], [Part(tree.root)])
        while true {
            let shared: Set<UInt> = Set(gone.map(\.address)).intersection(new.map(\.address))
            gone.removeAll { shared.contains($0.address) }
            new.removeAll { shared.contains($0.address) }
            guard let height = (gone + new).map(\.height).max(), height > 0 else { break }
            gone = gone.flatMap { $0.height == height ? $0.children : [$0] }
            new = new.flatMap { $0.height == height ? $0.children : [$0] }
        }
        guard 2 * gone.reduce(0, { $0 + $1.node.extent.bytes }) <= old.tree.root.extent.bytes else {
            return false
        }
        removals = Self.ranges(of: gone)
        // An edit without elements still carries the revision and the expiry time.
        insertions = new.isEmpty ? [0..<0] : Self.ranges(of: new)[...]
        return true
    }

    /// Tells a probe which elements the next edits will need, for about `byteCount` bytes of edits.
    func requireEdits(byteCount: Int) {
        guard lacking.isEmpty else { return }
        for range in insertions.prefix(16) where !range.isEmpty {
            let end: Int = tree.elements.end(ofBytes: 2 * byteCount, from: range.lowerBound)
            tree.elements.require(range.lowerBound..<min(end, range.upperBound))
        }
    }

    /// Writes the next edit.
    ///
    /// An edit is the key, its revision in 4 bytes, and then its expiry time, an index and the number of elements to
    /// remove at that index in 8 bytes each. The elements to insert at the index follow.
    /// - Parameter byteCount: The size at which to stop adding elements.
    func writeEdit(byteCount: Int, to writer: inout ByteWriter) {
        writer.write(counted: key)
        writer.write(revision)
        writer.write(deadline)
        if let range = removals.popLast() {
            let part: Range<Int> = range.suffix(Self.removalsPerEdit)
            if part != range { removals.append(range.dropLast(part.count)) }
            writer.write(UInt64(part.lowerBound))
            return writer.write(UInt64(part.count))
        }
        guard var range = insertions.popFirst() else { return }
        writer.write(UInt64(range.lowerBound))
        writer.write(UInt64(0))
        let end: Int = writer.bytes.count + byteCount
        if !range.isEmpty {
            tree.elements.visit(range) { element in
                write(element, to: &writer)
                range.removeFirst()
                return writer.bytes.count < end && lacking.isEmpty
            }
        }
        if !range.isEmpty { insertions.insert(range, at: insertions.startIndex) }
    }

    /// Applies what ``writeEdit(byteCount:to:)`` has written to a staged collection.
    static func applyEdit(from reader: inout ByteReader, to shards: inout Shards)
        throws(DecodingFailure)
    {
        let failure: DecodingFailure = DecodingFailure(
            "an edit of a staged collection", at: reader.position)
        let allocator: SlabAllocator = shards[0].allocator
        let name: [UInt8] = try reader.readCounted()
        let (revision, deadline): (UInt32, Int64) = (try reader.read(), try reader.read())
        let (start, count): (UInt64, UInt64) = (try reader.read(), try reader.read())
        let bytes: Range<Int> = try reader.skip(reader.remaining)
        let isApplied: Bool = unsafe name.withUnsafeBytes { name in
            let key: Key = unsafe Key(ByteView(name))
            guard let position = shards[key.hash].find(key), !position.entry.isString,
                !position.entry.hasExpiringFields
            else { return false }
            let (type, total): (DataType, Int) = (
                position.entry.type, position.entry.elements.count
            )
            var loader: ElementLoader = ElementLoader(
                type, byteCount: bytes.count, in: allocator)
            guard count < total, start <= UInt64(total) - count,
                let added = loader.load(bytes, from: reader)
            else { return false }
            let tree: PackedTree = position.entry.openCollection(
                type, in: shards[key.hash].epoch, allocator)
            tree.replace(Int(start)..<Int(start + count), with: Elements(added, secondary: nil))
            shards[key.hash].store(tree, key, at: position, revision: revision)
            guard let stored = shards[key.hash].find(key) else { return false }
            let entry: Entry = shards[key.hash].changeableEntry(
                at: stored, key.hash, canExpire: deadline != .max)
            shards[key.hash].setDeadline(
                of: entry, key.hash, to: deadline == .max ? nil : deadline, revision: revision)
            return true
        }
        guard isApplied else { throw failure }
    }

    private static func ranges(of parts: [Part]) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        for part in parts {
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

extension PackedTree {
    fileprivate func replace(_ range: Range<Int>, with elements: Elements) {
        if !range.isEmpty {
            if type.layout == .scores { removeMembers(range) } else { remove(range) }
        }
        var index: Int = range.lowerBound
        elements.visit { element in
            if type.layout == .scores {
                setScore(of: element.name, from: nil, to: element.score)
            } else {
                insert(element.bytes, at: index)
            }
            index += 1
            return true
        }
    }
}
