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
            HashEncoder(of: key, layout, at: now)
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

    init(_ allocator: SlabAllocator) { tree = PackedTree(.hash, in: allocator) }

    func add(_ element: RDBElement, at now: Int64) throws(KVError) {
        guard case .field(let name, let value, let expiry) = element else { throw .badPayload }
        let hash: HashEditor = HashEditor(tree, now: now)
        let isNew: Bool = name.withView { name in
            value.withView { hash.set(name, $0, deadline: expiry) }
        }
        guard isNew else { throw .badPayload }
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
