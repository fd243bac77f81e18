// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension DataType {
    static var list: DataType { DataType(number: 2, layout: .sequence) }
}

extension TypeDescriptor {
    static let list: TypeDescriptor = TypeDescriptor(
        .list, name: "list", commands: ListCommands.all + ListPopCommands.all,
        encoding: { _, _, _ in "quicklist" },
        rdb: RDBCodec { key, layout, _ in
            SequenceEncoder(.list, of: key, layout)
        } restorer: { first, allocator in
            if case .listItem = first { ListRestorer(allocator) } else { nil }
        }, isSortable: true)
}

extension CommandSpec.Group {
    package static var list: Self { Self("list", .list, events: .lists, of: .list) }
}

private final class ListRestorer: CollectionRestorer {
    let tree: PackedTree

    init(_ allocator: SlabAllocator) { tree = PackedTree(.list, in: allocator) }

    func add(_ element: RDBElement, at _: Int64) throws(KVError) {
        guard case .listItem(let item) = element else { throw .badPayload }
        item.withView { item in
            ElementKey(inOrder: item).withElement(.list, for: tree) {
                tree.insert($0, at: tree.count)
            }
        }
    }
}

extension LoadPlan {
    /// For pushes and pops.
    /// - Parameters:
    ///   - end: nil for a command that may use either end.
    ///   - hasCount: Whether the last argument may be the number of elements.
    static func listEnd(_ end: ListEnd?, hasCount: Bool = false) -> LoadPlan {
        .collection(.list) { plan, _ in
            let (all, count): (Range<Int>, Int) = (
                0..<plan.elements.count, hasCount ? plan.popCount : 1
            )
            func require(_ indexes: Range<Int>) {
                count > CollectionPlan.lookupsPerSlice
                    ? plan.elements.requireIfFew(indexes) : plan.elements.require(indexes)
            }
            if end != .last { require(all.prefix(count)) }
            if end != .first { require(all.suffix(count)) }
        }
    }

    static let listIndex: LoadPlan = .collection(.list) { plan, rest in
        if let index = try? rest.integer(), let place = plan.elements.place(index) {
            plan.probeAround(place)
        }
    }

    static let listTrim: LoadPlan = .collection(.list) { plan, rest in
        guard let start = try? rest.integer(), let stop = try? rest.integer() else { return }
        let kept: Range<Int> = plan.elements.places(from: start, through: stop)
        guard !kept.isEmpty else { return }
        for edge in [kept.lowerBound, kept.upperBound] { plan.probeAround(edge) }
    }

    static let listSearch: LoadPlan = .collection(.list) { plan, rest in
        let (all, most): (Range<Int>, Int) = (
            0..<plan.elements.count, CollectionPlan.maximumLookups
        )
        let isFromEnd: Bool = ((try? rest.integer()) ?? 0) < 0
        plan.elements.requireIfFew(isFromEnd ? all.suffix(most) : all.prefix(most))
        plan.cache.probe.isPartial = true
    }
}
