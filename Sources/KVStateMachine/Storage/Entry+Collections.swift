// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Entries that hold a collection.
///
/// A small collection is stored like any other value, as one page of elements. For a large collection, the value is the
/// address of its tree. Such an entry is marked as lent, so that its value is never overwritten in place.
extension Entry {
    /// Makes an entry with a collection and without a deadline.
    /// - Parameter expiry: The field expiry data of a hash with field TTLs, if known. Computing it may need the disk.
    init(
        key: ByteView, _ tree: PackedTree, revision: UInt32, canExpire: Bool,
        expiry: FieldExpiry? = nil
    ) {
        if tree.isSmall {
            let page = tree.root.page
            self.init(
                key: key, value: page, room: page.count, revision: revision, digest: tree.digest,
                canExpire: canExpire, in: tree.allocator)
            setType(tree.type)
        } else {
            if tree.hasExpiringFields { tree.fitLonePage() }
            self = Entry.withValue(owning: tree, expiry ?? FieldExpiry(tree)) {
                Entry(
                    key: key, value: $0, room: $0.count, revision: revision,
                    digest: tree.digest, canExpire: true, isInline: true, in: tree.allocator)
            }
            setType(tree.type)
            lend()
        }
    }

    /// Makes an entry with the value of another one and without a deadline.
    init(
        _ other: Entry, key: ByteView, revision: UInt32, canExpire: Bool,
        in allocator: SlabAllocator
    ) {
        if let tree = other.tree {
            var expiry: FieldExpiry? = other.hasExpiringFields ? other.fieldExpiry : nil
            expiry?.heapPosition = -1
            self.init(
                key: key, PackedTree(sharing: tree), revision: revision, canExpire: true,
                expiry: expiry)
        } else if other.isCold, let address = other.cell.address, let cache = allocator.cache {
            cache.files.retain(address)
            unsafe self.init(
                key: key, other.type, at: address, digest: other.header.pointee.digest,
                isUnsorted: other.header.pointee[.isUnsorted], revision: revision,
                canExpire: canExpire, in: cache)
        } else if let bytes = other.longBytes {
            self.init(
                key: key, long: bytes, digest: unsafe other.header.pointee.digest,
                revision: revision, in: allocator)
            if isEvictable, other.isEvictable { cell.shareAddress(of: other.cell) }
        } else {
            let value = other.value
            self.init(
                key: key, value: value, room: value.count, revision: revision,
                digest: unsafe other.header.pointee.digest, canExpire: canExpire, in: allocator)
            setType(other.type)
            if isEvictable, other.isEvictable { cell.shareAddress(of: other.cell) }
        }
    }

    /// Whether the value is the address of a large collection.
    @inline(__always)
    var isTree: Bool { isLent && !isString }

    /// The collection, if it is a large one.
    var tree: PackedTree? {
        guard isTree, let address = unsafe treeAddress else { return nil }
        return unsafe Unmanaged<PackedTree>.fromOpaque(address).takeUnretainedValue()
    }

    @unsafe private var treeAddress: UnsafeRawPointer? {
        unsafe UnsafeRawPointer(bitPattern: valueStart.loadUnaligned(as: UInt.self))
    }

    /// The elements of a collection.
    var elements: Elements { elements(of: type) }

    /// The same for a caller that knows the type.
    @inline(__always)
    func elements(of type: DataType) -> Elements { tree?.elements ?? Elements(type, page: page) }

    /// The elements of a small collection.
    @inline(__always)
    private var page: ByteView { isEvictable ? cell.page : value }

    /// The flags that a hash has in a snapshot. This never needs the disk.
    var hashFlags: HashFlags {
        guard type.layout == .fields else { return [] }
        if isEvictable, cell.address != nil {
            return unsafe header.pointee[.isUnsorted] ? .insertionOrder : []
        }
        guard let tree, let isUnsorted = tree.isUnsortedHash else { return HashFlags(of: elements) }
        let order: HashFlags = isUnsorted ? .insertionOrder : []
        return tree.hasExpiringFields ? order.union(.expiringFields) : order
    }

    /// Opens the collection for a change. Returns a copy if the collection is small, or if a snapshot still needs it.
    func openCollection(_ type: DataType, in epoch: Epoch, _ allocator: SlabAllocator) -> PackedTree
    {
        guard let tree else {
            return unsafe PackedTree(
                type, page: page, digest: header.pointee.digest, in: allocator)
        }
        tree.isChanged = false
        return epoch == self.epoch ? tree : PackedTree(sharing: tree)
    }

    /// Stores the changed collection in place. Returns false if that is impossible, and a new entry is needed.
    func update(_ tree: PackedTree, in epoch: Epoch) -> Bool {
        if tree.isSmall {
            let page = tree.root.page
            guard takes(page.count, in: epoch) else { return false }
            overwrite(page, digest: tree.digest)
            setType(tree.type)
        } else {
            guard self.tree === tree, updateFieldExpiry(from: tree) else { return false }
            unsafe header.pointee.digest = tree.digest
        }
        return true
    }

    /// Frees the entry like ``free(in:)``, but hands the nodes of a large collection to `nodes` to be freed gradually.
    func free(into nodes: RemovedNodes, _ allocator: SlabAllocator) {
        if isTree, let address = unsafe treeAddress {
            unsafe nodes.add(
                Unmanaged<PackedTree>.fromOpaque(address).takeRetainedValue().takeAll())
            giveBack(in: allocator)
        }
        free(in: allocator)
    }

    /// True if the stored digest matches the value. A value that is partly or wholly on disk is not checked.
    var isDigestRight: Bool {
        if isCold || tree?.hasColdRuns == true { return true }
        return unsafe header.pointee.digest
            == (isString ? ValueDigest(value) : elements.recountedDigest)
    }
}
