// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A record that replaces a range of the elements of a staged collection.
///
/// It is a ``StagedKey``, an index and the number of elements to remove there in 8 bytes each, the ``Details``, and the
/// elements to insert at the index.
///
/// The ``ExpiringFields`` of a hash are edited like any other elements. So until the last edit of a pass, their two
/// halves need not match.
struct CollectionEdit {
    /// What an edit changes.
    enum Part: UInt8 {
        /// The collection's own tree, and with it the index of a sorted set.
        case elements
        case expiringFields
        /// The members of a sorted set, which then has no valid index until it gets one.
        case membersOnly
        /// The index of a sorted set, which is replaced by the tree of the carrier. That tree's digest follows in 8 bytes.
        case index
    }

    /// The numbers of the type and the part in 1 byte each, and a counted name.
    struct Details {
        /// The key is created with this type if it is not staged yet.
        let type: DataType
        let part: Part
        /// Unless it is empty, the name of a staged key that the edit removes: a string with the first bytes of the
        /// elements, or a hash with an index.
        var carrier: [UInt8] = []
    }

    let key: StagedKey
    /// The indexes of the elements to remove.
    let range: Range<Int>
    /// nil before ``StoreFeature/slicedMoves``.
    let details: Details?

    func write(to writer: inout ByteWriter, elements: (inout ByteWriter) -> Void = { _ in }) {
        (details == nil ? MoveRecord.plainEdit : .edit).write(to: &writer) { writer in
            key.write(to: &writer)
            writer.write(UInt64(range.lowerBound))
            writer.write(UInt64(range.count))
            if let details {
                writer.write(details.type.number)
                writer.write(details.part.rawValue)
                writer.write(counted: details.carrier)
            }
            elements(&writer)
        }
    }

    /// Reads the elements, and applies the edit.
    func apply(from reader: inout ByteReader, to shards: inout Shards) throws(DecodingFailure) {
        let failure: DecodingFailure = DecodingFailure(
            "an edit of a staged collection", at: reader.position)
        if let details, details.part == .index {
            guard attachIndex(details.carrier, digest: try reader.read(), in: &shards) else {
                throw failure
            }
            return
        }
        let rest: Range<Int> = try reader.skip(reader.remaining)
        guard let carrier = details?.carrier, !carrier.isEmpty else {
            guard apply(rest, of: reader, to: &shards) else { throw failure }
            return
        }
        let taken: [UInt8]? = Self.take(carrier, from: &shards) {
            $0.isString ? $0.longBytes ?? $0.value.bytes : nil
        }
        guard var bytes = taken else { throw failure }
        if !rest.isEmpty { unsafe reader.withBytes(in: rest) { unsafe bytes += $0 } }
        // A long element takes over the array.
        let values: LongValues = shards[0].allocator.longValues
        let isApplied: Bool = values.offering(bytes) { _ in
            apply(bytes.indices, of: ByteReader(bytes), to: &shards)
        }
        guard isApplied else { throw failure }
    }

    /// Removes a staged key, and returns what `contents` has made of it.
    private static func take<Contents>(
        _ name: [UInt8], from shards: inout Shards, _ contents: (Entry) -> Contents?
    ) -> Contents? {
        name.withView { name in
            let key: Key = Key(name)
            guard let position = shards[key.hash].find(key) else { return nil }
            defer { shards[key.hash].remove(at: position, key.hash) }
            return contents(position.entry)
        }
    }

    /// An index has the layout of a large hash.
    private func attachIndex(_ carrier: [UInt8], digest: UInt64, in shards: inout Shards) -> Bool {
        let root: TreeNode? = Self.take(carrier, from: &shards) {
            $0.hasType(.hash) ? $0.tree?.root : nil
        }
        guard let root, root.extent.digest == digest else { return false }
        return change(in: &shards) { tree in
            guard tree.type.layout == .scores, tree.count == root.extent.count else { return false }
            tree.replaceSecondary(with: PackedTree(root: root, secondary: nil))
            return true
        }
    }

    private func apply(_ bytes: Range<Int>, of reader: ByteReader, to shards: inout Shards) -> Bool
    {
        change(in: &shards) { tree in
            guard let added = load(bytes, of: reader, for: tree) else { return false }
            switch details?.part ?? .elements {
            case .elements where tree.type.layout == .scores:
                tree.replaceMembers(range, with: added)
            case .elements, .membersOnly: tree.replace(range, with: added)
            case .expiringFields: tree.changeSecondary { $0.replace(range, with: added) }
            case .index: return false
            }
            return true
        }
    }

    /// - Parameter body: Returns false if it has refused to change the collection.
    private func change(in shards: inout Shards, _ body: (PackedTree) -> Bool) -> Bool {
        key.name.withView { view in
            let name: Key = Key(view)
            let allocator: SlabAllocator = shards[name.hash].allocator
            let position: KeyTable.Position? = shards[name.hash].find(name)
            guard let type = details?.type ?? position?.entry.type, type != .string,
                position?.entry.hasType(type) ?? true
            else { return false }
            let tree: PackedTree =
                position?.entry.openCollection(type, in: shards[name.hash].epoch, allocator)
                ?? PackedTree(type, in: allocator)
            guard body(tree) else { return false }
            shards[name.hash].store(tree, name, at: position, revision: key.revision)
            return key.stamp(name, in: &shards[name.hash]) != nil
        }
    }

    /// - Returns: The elements to insert; nil if they or the range do not fit the collection.
    private func load(_ bytes: Range<Int>, of reader: ByteReader, for tree: PackedTree) -> Elements?
    {
        let (isHash, isExpiring): (Bool, Bool) = (
            tree.type.layout == .fields, details?.part == .expiringFields
        )
        let count: Int = isExpiring ? tree.secondary?.count ?? 0 : tree.count
        guard isHash || !isExpiring, range.upperBound <= count else { return nil }
        // The fields of a small hash are in insertion order.
        let mayBeUnsorted: Bool =
            isHash && details != nil && tree.isSmallHash && bytes.count <= SmallHash.maximumBytes
        var loader: ElementLoader = ElementLoader(
            isExpiring ? .orderedIndex : tree.type, byteCount: bytes.count,
            checks: isExpiring ? .order : mayBeUnsorted ? .contents : .all, in: tree.allocator)
        return loader.load(bytes, from: reader).map { Elements($0, secondary: nil) }
    }
}

extension CollectionEdit {
    /// Reads a record up to its elements.
    init(_ kind: MoveRecord, from reader: inout ByteReader) throws(DecodingFailure) {
        key = try StagedKey(from: &reader)
        let (start, count): (UInt64, UInt64) = (try reader.read(), try reader.read())
        guard max(start, count) < 1 << 62 else {
            throw DecodingFailure("a range of elements", at: reader.position)
        }
        range = Int(start)..<Int(start + count)
        guard kind == .edit else {
            details = nil
            return
        }
        guard let type = DataType.numbered(try reader.read()),
            let part = Part(rawValue: try reader.read())
        else { throw DecodingFailure("a type of value and a part", at: reader.position) }
        details = Details(type: type, part: part, carrier: try reader.readCounted())
    }
}

extension PackedTree {
    fileprivate func replace(_ range: Range<Int>, with elements: Elements) {
        remove(range)
        var index: Int = range.lowerBound
        elements.visit { element in
            insert(element.bytes, at: index)
            index += 1
            return true
        }
    }

    fileprivate func replaceMembers(_ range: Range<Int>, with members: Elements) {
        if !range.isEmpty { removeMembers(range) }
        members.visit { member in
            setScore(of: member.name, from: nil, to: member.score)
            return true
        }
    }
}
