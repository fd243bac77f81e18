// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension DataType {
    static var hash: DataType { DataType(number: 5, layout: .fields) }
}

extension TypeDescriptor {
    static let hash: TypeDescriptor = TypeDescriptor(
        .hash, name: "hash", commands: HashCommands.all + FieldExpiryCommands.all,
        encoding: { entry, keyspace, semantics in
            if semantics.has(.redis8Replies) { return entry.fields(at: keyspace.now).encoding }
            return entry.elements.fitListpack ? "listpack" : "hashtable"
        },
        rdb: RDBCodec { key, layout, now in
            guard layout.expiringBytes > 0 else { return SequenceEncoder(.hash, of: key, layout) }
            return HashEncoder(of: key, layout, at: now)
        } restorer: { first, allocator in
            if case .field = first { HashRestorer(allocator) } else { nil }
        })
}

extension CommandSpec.Group {
    package static var hash: Self { Self("hash", .hash, events: .hashes, of: .hash) }
}

private final class HashRestorer: CollectionRestorer {
    let tree: PackedTree
    let searches: Bool = true
    /// The highest ``ElementKey/word`` so far. The payload of a large hash from kvd has them in ascending order.
    private var highestWord: UInt64 = 0
    /// A bit for the hash of each name so far. It saves most of the linear searches for duplicates in a ``SmallHash``.
    private var seen: InlineArray<64, UInt64> = InlineArray(repeating: 0)

    init(_ allocator: SlabAllocator) { tree = PackedTree(.hash, in: allocator) }

    func add(_ element: RDBElement, at now: Int64) throws(KVError) {
        guard case .field(let name, let value, let expiry) = element else { throw .badPayload }
        let hash: HashEditor = HashEditor(tree, now: now)
        let isNew: Bool = name.withView { name in
            value.withView { value in
                let key: ElementKey = ElementKey(name)
                let isLast: Bool = key.word > highestWord
                guard note(key) || isLast, expiry == nil else {
                    return hash.set(name, value, deadline: expiry)
                }
                hash.add(key, value, isLast: isLast)
                return true
            }
        }
        guard isNew else { throw .badPayload }
    }

    /// - Returns: True if the name's bit was not set yet, so that it cannot be a duplicate.
    private func note(_ key: ElementKey) -> Bool {
        let (index, bit): (Int, UInt64) = (Int(key.word >> 58), 1 &<< (key.word >> 52))
        let isFirst: Bool = seen[index] & bit == 0
        seen[index] |= bit
        highestWord = max(highestWord, key.word)
        return isFirst
    }

    func probe(_ element: RDBElement) {
        guard case .field(let name, _, let expiry) = element else { return }
        name.withView { tree.elements.probeField($0, expiringAt: expiry) }
    }
}

extension LoadPlan {
    /// For a command whose fields follow the key.
    /// - Parameter hasValues: Whether one more argument follows each field.
    static func hashFields(hasValues: Bool) -> LoadPlan {
        .collection(.hash) { plan, rest in
            plan.probeFields(&rest, hasValues, limit: CollectionPlan.maximumLookups)
        }
    }

    /// The plan for a command with a `FIELDS` clause, which prepares its later slices itself.
    static func fieldsClause(hasValues: Bool = false) -> LoadPlan {
        .collection(.hash) { plan, rest in
            while !rest.isEmpty, !rest.take("FIELDS") { _ = rest.next() }
            if !rest.isEmpty { _ = rest.next() }
            guard !rest.has(SmallHash.maximumFields) else { return plan.leaveToSlices() }
            plan.probeFields(&rest, hasValues, limit: CollectionPlan.lookupsPerSlice)
        }
    }
}

extension CollectionPlan {
    fileprivate func probeFields(_ rest: inout CommandCall, _ hasValues: Bool, limit: Int) {
        elements.probeHash(at: now)
        forEach(&rest, of: hasValues ? 2 : 1, limit: limit) { rest in
            elements.probeField(rest.next())
            if hasValues { _ = rest.next() }
        }
    }
}
