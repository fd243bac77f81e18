// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The cursor of a walk over all keys that finds the owners of damaged values. It reads no value.
struct OwnerSearch {
    private var database: UInt8 = 0
    private var place: KeyPlace = KeyPlace(rawValue: 0)

    /// Reports the owners of the strings and small collections that loads are waiting for. Finding those needs no walk.
    static func visitOwners(of search: ValueSearch, in store: borrowing KVStore) {
        for case let load as PendingLoad in search.owners {
            guard case .value(let cell)? = load.item else { continue }
            let key: Key = Key(cell.entry.key)
            for database in store.databases.positions {
                guard let entry = store.databases.read(database, { $0.storedEntry(key) }) else {
                    continue
                }
                visit(entry, in: database, of: store, search)
            }
        }
    }

    /// - Returns: Whether the search has ended.
    mutating func proceed(_ search: ValueSearch, in store: borrowing KVStore, steps: Int) -> Bool {
        var left: Int = steps
        while database < store.databases.positions.count, !search.isComplete {
            var next: KeyPlace?
            store.databases.read(database) { [database, place] keys in
                keys.visitEntries(from: place) { its, entry in
                    // Keys with the same `KeyPlace` are visited in one slice. Otherwise the cursor might never advance.
                    if left <= 0 && its != place || search.isComplete { next = its }
                    if next == nil { left -= Self.visit(entry, in: database, of: store, search) }
                    return next == nil
                }
            }
            if let next {
                place = next
                return search.isComplete
            }
            (database, place) = (database + 1, KeyPlace(rawValue: 0))
        }
        return true
    }

    /// - Returns: The steps that it took.
    @discardableResult
    private static func visit(
        _ entry: Entry, in database: UInt8, of store: borrowing KVStore, _ search: ValueSearch
    ) -> Int {
        if entry.isEvictable, let address = entry.cell.address {
            search.visit(address) {
                ValueDescription(
                    name: Databases.name(ofKey: entry.key.prefix(200).bytes, in: database),
                    locator: ValueLocator(.whole, of: entry.key.bytes).bytes,
                    isValue: Evictable.value(entry.cell).verifier)
            }
        }
        guard let tree = entry.tree else { return 1 }
        var steps: Int = 1
        for (part, root) in [
            (ValueLocator.Part.root, tree.root), (.secondary, tree.secondary?.root),
        ] {
            var (offset, described): (Int, IndexRunBuilder?) = (0, nil)
            root.map { Elements($0, secondary: nil) }?.visitRuns(0..<Int.max) { node, _ in
                described.take()?.lastWord = TreeNode.Branch(node).word
                defer { (offset, steps) = (offset + node.extent.bytes, steps + 1) }
                guard let run = node.run, let address = run.address else { return true }
                search.visit(address) {
                    var locator: ValueLocator = ValueLocator(part, of: entry.key.bytes)
                    (locator.offset, locator.extent) = (offset, node.extent)
                    locator.revision = store.databases.first.revision
                    var description: ValueDescription = ValueDescription(
                        name: Databases.name(ofKey: entry.key.prefix(200).bytes, in: database),
                        locator: locator.bytes, isValue: Evictable(run).verifier)
                    if part == .secondary, tree.type.layout == .scores {
                        described = IndexRunBuilder(for: node, of: tree.root)
                        description.rebuild = described?.proceed
                    }
                    store.allocator.cache?.damagedCollections.insert(locator.key)
                    return description
                }
                return true
            }
        }
        return steps
    }
}

extension ByteView {
    fileprivate func prefix(_ length: Int) -> ByteView { self[0..<min(count, length)] }
}

extension Evictable {
    /// A function that checks by the item's digest whether some bytes are its stored copy. It may outlive the item.
    var verifier: ([UInt8]) -> Bool {
        switch self {
        case .value(let cell):
            let (type, digest): (DataType, ValueDigest) = unsafe (
                cell.entry.type, cell.entry.header.pointee.digest
            )
            return { bytes in
                guard type == .string else {
                    return Extent(unchecked: bytes, type)?.digest(type) == digest
                }
                return unsafe bytes.withUnsafeBytes { unsafe ValueDigest(ByteView($0)) } == digest
            }
        case .run(let run):
            let (type, extent): (DataType, Extent) = unsafe run.takeUnretainedValue().summary
            return { Extent(unchecked: $0, type)?.hasSameElements(as: extent) == true }
        }
    }
}
