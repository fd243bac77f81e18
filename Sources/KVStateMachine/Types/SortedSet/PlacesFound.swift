// SPDX-License-Identifier: Apache-2.0

/// A resumable search for the members of a sorted set that are in an area.
struct PlacesFound {
    struct Place {
        let name: ByteView
        let score: Double
        let estimate: GeoRuler.Estimate

        var point: GeoPoint { GeoPoint(score: score) }
    }

    /// Orders places by their exact distances, and then by their names.
    private struct Order {
        let ruler: GeoRuler
        let isDescending: Bool
        let semantics: Semantics

        @inline(__always)
        func comes(_ a: Place, before b: Place, _ steps: inout Int) -> Bool {
            let (one, other): (Place, Place) = isDescending ? (b, a) : (a, b)
            let isNearer: Bool = one.estimate.most < other.estimate.least
            if isNearer != (other.estimate.most < one.estimate.least) { return isNearer }
            return comes(one, beforeClose: other, &steps)
        }

        @inline(never)
        private func comes(_ one: Place, beforeClose other: Place, _ steps: inout Int) -> Bool {
            if one.score != other.score {
                let first: Double = ruler.distance(to: one.point)
                let second: Double = ruler.distance(to: other.point)
                guard first == second else { return first < second }
            }
            steps -= semantics.steps(forBytes: min(one.name.count, other.name.count) / 4)
            return one.name < other.name
        }
    }

    let search: GeoSearch
    /// Holds copies of the names of the matches if the store has value files, because the set's pages may be evicted.
    let arena: ScratchArena?
    /// nil if the set is empty.
    private let area: (ruler: GeoRuler, bounds: GeoBounds)?
    private let members: Elements
    /// The index ranges that are still to be searched. The next range is the last one in the array.
    private var left: [Range<Int>] = []
    private var found = MergeSort<Place>()
    private let isOrdered: Bool
    /// The number of matches that `found` keeps, if `COUNT` needs only a few.
    private var keptCount: Int?
    private let semantics: Semantics

    /// The steps that are charged for computing one member's distance.
    private let stepsEach: Int
    /// The steps for finding the centre of a polygon, until they are charged.
    private var setupSteps: Int = 0

    init(
        _ search: GeoSearch, _ members: Elements, for call: CommandCall,
        in keyspace: borrowing Keyspace
    ) throws(KVError) {
        let isStored: Bool = call.command.kind != .read
        semantics = isStored ? keyspace.semantics : keyspace.semantics(of: call)
        // Scripts are charged less for the steps of reads. Long names make a slice end sooner.
        let revised: Int =
            (call.turn > 0 && !isStored ? 16 : 2) + members.byteCount / max(1, members.count) / 64
        stepsEach = (semantics.has(.revisedSteps) ? min(80, revised) : 80) + search.edgeCount / 8
        // `COUNT` without `ANY` returns the nearest matches, so it implies sorting. Without `COUNT`, a stored result
        // needs no sorting, because the destination is ordered by score anyway.
        isOrdered =
            search.limit == nil
            ? search.isDescending != nil && !isStored
            : search.isDescending != nil || !search.takesAny
        self.search = search
        self.members = members
        arena = ScratchArena(in: keyspace.allocator)
        let centre: GeoPoint?
        switch search.centre {
        case _ where members.isEmpty: centre = nil
        case .place(let place): centre = place
        case .middle(let polygon):
            centre = try polygon.centre()
            setupSteps = 80 * search.edgeCount
        case .member(let name):
            let score = unsafe name.withUnsafeBytes { unsafe members.score(of: ByteView($0)) }
            guard let score else {
                throw KVError("ERR could not decode requested zset member")
            }
            centre = GeoPoint(score: score)
        }
        area = centre.map {
            (GeoRuler(from: $0, roundsAsRedis: search.roundsAsRedis), search.bounds(around: $0))
        }
        guard let area else { return }
        // Many ranges end where the next one begins.
        var last: (score: UInt64, place: Int) = (.max, 0)
        func place(_ score: UInt64) -> Int {
            if score != last.score {
                let key: ElementKey = ElementKey(score: ElementKey.ordered(Double(score)), .empty)
                last = (score, members.search(key).place)
            }
            return last.place
        }
        left = area.bounds.scores.map { place($0.lowerBound)..<place($0.upperBound) }
        left.reverse()
        let nearby: Int = left.reduce(0) { $0 + $1.count }
        try keyspace.sortLimit.admit(
            search.takesAny ? min(nearby, search.limit ?? .max) : nearby, of: members)
        if let limit = search.limit, !search.takesAny, limit <= nearby / 4,
            semantics.has(.revisedSteps)
        {
            keptCount = limit
        }
        found.items.reserveCapacity(min(keptCount ?? nearby, 128))
    }

    /// The steps that are left if all candidates match, including those for sorting them and for the reply.
    var expectedSteps: Int { setupSteps + (stepsEach + 14) * left.reduce(0) { $0 + $1.count } }

    private var isEnough: Bool { search.takesAny && found.items.count >= search.limit ?? .max }

    var pinned: PinnedValues { arena?.pinned(reading: members) ?? .all }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(keeping: pinned) {
            var count: Int = isEnough ? 0 : steps / stepsEach + 1
            for range in left.reversed() where count > 0 && !range.isEmpty {
                members.require(range.prefix(count))
                count -= range.count
            }
        }
    }

    /// - Returns: Whether ``result`` is complete.
    mutating func proceed(_ steps: inout Int) -> Bool {
        (steps, setupSteps) = (steps - setupSteps, 0)
        guard let (ruler, bounds) = area else { return true }
        let order: Order = Order(
            ruler: ruler, isDescending: search.isDescending ?? false, semantics: semantics)
        guard find(in: bounds, order, &steps) else { return false }
        guard isOrdered else { return true }
        // Earlier machine versions do not charge steps for sorting.
        var left = semantics.lacks(.boundedWork) ? .max : steps
        defer { if semantics.has(.boundedWork) { steps = left } }
        return found.proceed(&left) { order.comes($0, before: $1, &$2) }
    }

    private mutating func find(in bounds: GeoBounds, _ order: Order, _ steps: inout Int) -> Bool {
        while let range = left.popLast(), !isEnough {
            guard !range.isEmpty else { continue }
            guard steps > 0 else {
                left.append(range)
                return false
            }
            let end = range.lowerBound + min(range.count, max(1, steps / stepsEach))
            steps -= stepsEach * (end - range.lowerBound)
            members.visit(range.lowerBound..<end) { member in
                let point: GeoPoint = GeoPoint(score: member.score)
                guard bounds.mayContain(point),
                    let estimate = search.distance(to: point, by: order.ruler)
                else { return true }
                let place: Place = Place(
                    name: arena?.copy(member.name) ?? member.name, score: member.score,
                    estimate: estimate)
                if let keptCount {
                    found.add(place, keeping: keptCount, &steps) {
                        order.comes($0, before: $1, &$2)
                    }
                } else {
                    found.items.append(place)
                }
                arena?.count(3 * MemoryLayout<Place>.stride)
                return !isEnough
            }
            left.append(end..<range.upperBound)
        }
        return true
    }

    /// The exact distance of a match, in metres.
    func distance(to place: Place) -> Double { area?.ruler.distance(to: place.point) ?? 0 }

    func reply(for place: Place) -> KVReply {
        let member: KVReply = .bytes(place.name.bytes)
        guard search.hasDistances || search.hasScores || search.hasPlaces else { return member }
        var parts: [KVReply] = []
        parts.reserveCapacity(4)
        parts.append(member)
        if search.hasDistances, let ruler = area?.ruler {
            parts.append(ruler.reply(for: place.point, place.estimate, in: search.unit))
        }
        if search.hasScores { parts.append(.integer(Int64(place.score))) }
        if search.hasPlaces {
            parts.append(.array([.double(place.point.longitude), .double(place.point.latitude)]))
        }
        return .array(parts)
    }

    /// The matches, in the requested order.
    var result: ArraySlice<Place> { found.items.prefix(search.limit ?? .max) }
}
