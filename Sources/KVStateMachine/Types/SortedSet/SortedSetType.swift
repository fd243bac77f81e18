// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension DataType {
    static var sortedSet: DataType { DataType(number: 4, layout: .scores) }
}

extension TypeDescriptor {
    static let sortedSet: TypeDescriptor = TypeDescriptor(
        .sortedSet, name: "zset",
        commands: [
            SortedSetCommands.all, SortedSetRangeCommands.all, SortedSetOperationCommands.all,
            GeoCommands.all, SortedSetPopCommands.all,
        ].flatMap(\.self),
        encoding: { entry, _, _ in entry.elements.fitListpack ? "listpack" : "skiplist" },
        rdb: RDBCodec { key, layout, _ in
            SequenceEncoder(.sortedSet2, of: key, layout)
        } restorer: { first, allocator in
            if case .scoredMember = first { SortedSetRestorer(allocator) } else { nil }
        }, isSortable: true)
}

extension CommandSpec.Group {
    package static var sortedSet: Self {
        Self("sorted-set", .sortedSet, events: .sortedSets, of: .sortedSet, writeSteps: 1500)
    }
}

private final class SortedSetRestorer: CollectionRestorer {
    let tree: PackedTree
    let searches: Bool = true

    init(_ allocator: SlabAllocator) { tree = PackedTree(.sortedSet, in: allocator) }

    func add(_ element: RDBElement, at _: Int64) throws(KVError) {
        guard case .scoredMember(let member, let score) = element,
            member.withView({ tree.elements.score(of: $0) }) == nil
        else { throw .badPayload }
        member.withView { tree.setScore(of: $0, from: nil, to: score) }
    }

    func probe(_ element: RDBElement) {
        guard case .scoredMember(let member, let score) = element else { return }
        member.withView { tree.elements.probeMember($0) { _ in score } }
    }
}

extension LoadPlan {
    static let scores: LoadPlan = .collection(.sortedSet) { plan, rest in
        let options: AddOptions = AddOptions(&rest)
        plan.forEach(&rest, of: 2) {
            let score: Double? = $0.next().double
            plan.probeMember($0.next(), to: score, adding: options.increments)
        }
    }

    static let scoreIncrement: LoadPlan = .collection(.sortedSet) { plan, rest in
        let increment: Double? = rest.next().double
        plan.probeMember(rest.next(), to: increment, adding: true)
    }

    static let coordinates: LoadPlan = .collection(.sortedSet) { plan, rest in
        _ = AddOptions(&rest)
        plan.forEach(&rest, of: 3) {
            guard let point = try? $0.geoPoint() else { return $0.position = $0.arguments.count }
            plan.probeMember($0.next(), to: point.score)
        }
    }

    static let scoredMembers: LoadPlan = .collection(.sortedSet) { plan, rest in
        plan.forEach(&rest) { plan.probeMember($0.next(), to: nil) }
    }

    /// The parameters are those of ``listEnd(_:hasCount:)``.
    static func scoreEnd(_ end: ListEnd?, hasCount: Bool = false) -> LoadPlan {
        .collection(.sortedSet) { plan, _ in
            let (all, count): (Range<Int>, Int) = (
                0..<plan.elements.count, hasCount ? plan.popCount : 1
            )
            if end != .last { plan.probeRemoval(all.prefix(count)) }
            if end != .first { plan.probeRemoval(all.suffix(count)) }
        }
    }

    static func rangeRemoval(by kind: MemberRange.Kind) -> LoadPlan {
        .collection(.sortedSet) { plan, rest in
            guard let range = try? MemberRange(&rest, .init(kind), []) else { return }
            let misses: Int = plan.cache.probe.missCount
            let indexes: Range<Int> = range.places(in: plan.elements)
            if plan.cache.probe.missCount == misses, indexes.count < plan.elements.count {
                plan.probeRemoval(indexes)
            }
        }
    }

    static let rangeCopy: LoadPlan = .collection(.sortedSet) { plan, rest in
        guard rest.next() == plan.key,
            let range = try? MemberRange(&rest, .init(), [.order, .limit])
        else { return }
        plan.elements.requireIfFew(range.places(in: plan.elements))
    }

    /// For a command that stores the members in an area.
    static let area: LoadPlan = .sources { call, keyspace, _ in
        keyspace.visitKeys(of: call, skippingTargets: true) { $0.requireAllIfFew() }
        GeoCommands.probeArea(ofSearch: call, in: keyspace)
    }
}

extension CollectionPlan {
    /// Probes a member, and the position that its new score will give it.
    fileprivate func probeMember(_ name: ByteView, to score: Double?, adding: Bool = false) {
        let misses: Int = cache.probe.missCount
        elements.probeMember(name) { old in
            guard adding else { return score }
            return cache.probe.missCount == misses ? score.map { $0 + (old ?? 0) } : nil
        }
    }

    /// Probes members that are about to be removed, and their entries in the score index.
    fileprivate func probeRemoval(_ indexes: Range<Int>) {
        let (misses, isLong): (Int, Bool) = (
            cache.probe.missCount, indexes.count > Self.lookupsPerSlice
        )
        if isLong { elements.requireEnds(of: indexes) } else { elements.require(indexes) }
        guard cache.probe.missCount == misses else { return }
        elements.probeScores(at: isLong ? indexes.suffix(1) : indexes)
    }
}
