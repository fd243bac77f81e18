// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension DataType {
    static var set: DataType { DataType(number: 3, layout: .names) }
}

extension TypeDescriptor {
    static let set: TypeDescriptor = TypeDescriptor(
        .set, name: "set", commands: SetCommands.all + SetOperationCommands.all,
        encoding: { entry, _, _ in
            let isIntset: Bool = entry.elements.areFew(atMost: IntegerSet.mostMembers) {
                IntegerText.parse($0.name) != nil
            }
            return isIntset ? "intset" : "hashtable"
        },
        rdb: RDBCodec { key, layout, _ in
            SequenceEncoder(.set, of: key, layout)
        } restorer: { first, allocator in
            if case .setMember = first { SetRestorer(allocator) } else { nil }
        }, isSortable: true)
}

extension CommandSpec.Group {
    package static var set: Self { Self("set", .set, events: .sets, of: .set) }
}

private final class SetRestorer: CollectionRestorer {
    let tree: PackedTree
    let searches: Bool = true

    init(_ allocator: SlabAllocator) { tree = PackedTree(.set, in: allocator) }

    func add(_ element: RDBElement, at _: Int64) throws(KVError) {
        guard case .setMember(let member) = element, member.withView({ tree.put($0) }) else {
            throw .badPayload
        }
    }

    func probe(_ element: RDBElement) {
        if case .setMember(let member) = element { _ = tree.elements.find(member) }
    }
}

extension LoadPlan {
    static let setMembers: LoadPlan = .collection(.set) { plan, rest in
        plan.forEach(&rest) { _ = plan.elements.find($0.next()) }
    }

    static let setPop: LoadPlan = .sources { call, keyspace, cache in
        CollectionPlan.probe(.set, of: call, in: keyspace, cache) { plan, rest in
            let (count, size): (Int?, Int) = (try? rest.popCount(), plan.elements.count)
            guard count ?? 1 <= CollectionPlan.lookupsPerSlice else { return plan.leaveToSlices() }
            var places: RandomPlaces = RandomPlaces(
                min(count ?? 1, size), below: size, keyspace.generator(for: call, Key(plan.key)))
            while let place = places.next() { plan.probeAround(place) }
        }
    }
}
