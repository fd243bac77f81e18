// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Writes and reads a key in a manifest.
///
/// A key has the bytes that it has in any snapshot (``KVStore/write(_:to:)``), with references in place of its value and these
/// notes:
///
/// | Form | Note before the key | In place of the value |
/// | --- | --- | --- |
/// | inline | 0 | the value itself |
/// | cell | 1, the value's digest in 8 | one reference |
/// | tree | 2, the size of the secondary tree in 8; for a hash with field TTLs, ``FieldExpiry`` in 24 | the runs, and then those of the secondary tree |
///
/// A run is a reference and a note. The note has the element count in 4 bytes, the digest and the power of the run's
/// ``Extent`` in 8 each, and its ``FirstKey``. The runs of a sorted set's index are listed too, but are not part of the
/// ordinary snapshot that the manifest stands for.
enum ManifestEntry {
    private enum Form: UInt8 { case inline, cell, tree }

    // MARK: Writing

    /// Writes a key, or as many of its runs as there are steps for. Values that are only in memory are stored first.
    /// - Parameter written: How many bytes of the key's runs have been written. It is reset to 0 when the key is
    ///   complete.
    /// - Returns: Whether the key is complete.
    static func write(
        _ entry: Entry, from written: inout Int, _ steps: inout Int, _ manifest: ManifestWriter,
        to writer: inout ByteWriter
    ) -> Bool {
        if entry.isEvictable {
            let cell: ValueCell = entry.cell
            if cell.address == nil { steps -= entry.valueLength / CommandCall.bytesPerStep }
            let address: ValueAddress = cell.store()
            let digest: UInt64 = unsafe entry.header.pointee.digest.rawValue.littleEndian
            manifest.note(in: &writer) { writer in
                unsafe writer.write(upTo: 9) { free in
                    unsafe free[0] = Form.cell.rawValue
                    unsafe free.storeBytes(of: digest, toByteOffset: 1, as: UInt64.self)
                    return 9
                }
            }
            entry.writeHead(to: &writer)
            manifest.reference(address, in: &writer)
            return true
        }
        guard let tree = entry.tree else {
            manifest.note(in: &writer) { $0.write(Form.inline.rawValue) }
            entry.write(0..<entry.valueLength, to: &writer)
            return true
        }
        if written == 0 { writeHead(of: entry, tree, manifest, to: &writer) }
        repeat {
            let split: Int = tree.root.extent.bytes
            let root: TreeNode = written < split ? tree.root : tree.secondary?.root ?? tree.root
            let node: TreeNode = run(at: written < split ? written : written - split, below: root)
            steps -=
                1 + (node.run?.address == nil ? node.extent.bytes / CommandCall.bytesPerStep : 0)
            write(node, isContent: written < split || tree.hasExpiringFields, manifest, to: &writer)
            written += node.extent.bytes
        } while steps > 0 && written < tree.byteCount
        guard written == tree.byteCount else { return false }
        written = 0
        return true
    }

    private static func writeHead(
        of entry: Entry, _ tree: PackedTree, _ manifest: ManifestWriter, to writer: inout ByteWriter
    ) {
        manifest.note(in: &writer) { writer in
            writer.write(Form.tree.rawValue)
            writer.write(UInt64(tree.secondary?.root.extent.bytes ?? 0))
            writer.write(UInt8(entry.hasExpiringFields ? 1 : 0))
            guard entry.hasExpiringFields else { return }
            let expiry: FieldExpiry = entry.fieldExpiry
            for number in [expiry.earliest, expiry.latest, Int64(expiry.count)] {
                writer.write(number)
            }
        }
        entry.writeHead(to: &writer)
    }

    private static func run(at offset: Int, below root: TreeNode) -> TreeNode {
        var (node, rest): (TreeNode, Int) = (root, offset)
        while node.run == nil {
            var index: Int = 0
            while rest >= node.branches[index].extent.bytes {
                rest -= node.branches[index].extent.bytes
                index += 1
            }
            node = node.branches[index].node
        }
        precondition(rest == 0, "a collection has changed during a snapshot")
        return node
    }

    private static func write(
        _ node: TreeNode, isContent: Bool, _ manifest: ManifestWriter, to writer: inout ByteWriter
    ) {
        guard let run = node.run else { return }
        let address: ValueAddress = run.store()
        if isContent {
            manifest.reference(address, in: &writer)
        } else {
            manifest.keep(address, in: &writer)
        }
        manifest.note(in: &writer) {
            $0.write(UInt32(node.extent.count))
            $0.write(node.extent.digest)
            $0.write(node.extent.power)
            $0.write(counted: run.firstKey.bytes)
        }
    }

    // MARK: Reading

    /// Reads a key and adds it to a database, without reading its value.
    /// - Returns: False if the key is inline. The reader is then at its first byte.
    static func restore(
        from reader: inout ByteReader, into shards: inout Shards, _ cache: ValueCache
    ) throws(DecodingFailure) -> Bool {
        let failure: DecodingFailure = DecodingFailure("a key of a manifest", at: reader.position)
        guard let form = Form(rawValue: try reader.read()) else { throw failure }
        guard form != .inline else { return false }
        let number: UInt64 = try reader.read()
        var expiry: FieldExpiry?
        if form == .tree, try reader.read(UInt8.self) != 0 {
            expiry = FieldExpiry(
                earliest: try reader.read(), latest: try reader.read(),
                count: Int(try reader.read(Int64.self)))
        }
        let head: KeyHead = try KeyHead(from: &reader)
        let name: [UInt8] = unsafe reader.withBytes(in: head.key) { unsafe Array($0) }
        let length: UInt64 =
            head.type == .string ? UInt64(try reader.read(UInt32.self)) : try reader.read()
        if head.flags.contains(.expiringFields) { _ = try reader.read(UInt64.self) }
        let isUnsorted: Bool = head.flags.contains(.insertionOrder)
        let makeEntry: (ByteView) -> Entry
        if form == .cell {
            let address: ValueAddress = try cache.files.readAddress(from: &reader)
            let limit: Int = head.type == .string ? KVStore.largestValueBytes : LongValues.threshold
            guard address.length == length, length <= limit else {
                throw failure
            }
            makeEntry = {
                Entry(
                    key: $0, head.type, at: address, digest: ValueDigest(rawValue: number),
                    isUnsorted: isUnsorted, revision: head.revision,
                    canExpire: head.deadline != nil,
                    in: cache)
            }
        } else {
            let root: TreeNode = try restoreRuns(head.type, bytes: length, from: &reader, cache)
            let type: DataType = head.type.layout == .fields ? .orderedIndex : .nameIndex
            let secondary: TreeNode? =
                number == 0 ? nil : try restoreRuns(type, bytes: number, from: &reader, cache)
            let tree: PackedTree = PackedTree(
                root: root, secondary: secondary.map { PackedTree(root: $0, secondary: nil) })
            guard head.type != .string, !tree.isSmall, tree.hasExpiringFields == (expiry != nil)
            else { throw failure }
            tree.countBytes()
            if head.type.layout == .fields { tree.isUnsortedHash = isUnsorted }
            makeEntry = { [expiry] in
                Entry(key: $0, tree, revision: head.revision, canExpire: true, expiry: expiry)
            }
        }
        unsafe name.withUnsafeBytes { bytes in
            let key: Key = unsafe Key(ByteView(bytes))
            shards[key.hash].adopt(
                makeEntry(key.bytes), key.hash, deadline: head.deadline, revision: head.revision)
        }
        return true
    }

    private static func restoreRuns(
        _ type: DataType, bytes: UInt64, from reader: inout ByteReader, _ cache: ValueCache
    ) throws(DecodingFailure) -> TreeNode {
        guard bytes > 0 else {
            return type.layout == .fields
                ? cache.emptyPage(of: type) : TreeNode(type, in: cache.allocator)
        }
        var runs: [TreeNode] = []
        var sum: UInt64 = 0
        while sum < bytes {
            let address: ValueAddress = try cache.files.readAddress(from: &reader)
            var extent: Extent = Extent()
            (extent.count, extent.bytes) = (Int(try reader.read(UInt32.self)), Int(address.length))
            (extent.digest, extent.power) = (try reader.read(), try reader.read())
            runs.append(
                TreeNode(type, extent, at: address, firstKey: try reader.readCounted(), in: cache))
            sum += UInt64(address.length)
        }
        guard sum == bytes else {
            throw DecodingFailure("runs of \(bytes) bytes", at: reader.position)
        }
        if runs.count == 1 { runs[0].run?.markAsRoot() }
        return TreeBuilder.stack(runs)
    }
}
