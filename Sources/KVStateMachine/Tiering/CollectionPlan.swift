// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Reaches, during a probe, for the runs of a large collection that a write will use.
///
/// A lookup that meets a cold run returns a wrong result. So the lookups that depend on it wait for the next attempt.
struct CollectionPlan {
    enum Rule {
        /// Pushes and pops; nil for a command that may use either end.
        case listEnd(ListEnd?)
        case listIndex, listTrim, listSearch
        case setMembers, setPop
        case hashFields
        case scores, scoreIncrement, coordinates, members, scorePop
        case scoreRange(MemberRange.Kind)
        case rangeCopy
        case stream

        init?(of command: CommandID) {
            switch command.name {
            case "lpush", "lpushx", "lpop", "blpop": self = .listEnd(.first)
            case "rpush", "rpushx", "rpop", "brpop": self = .listEnd(.last)
            case "lmove", "blmove", "rpoplpush", "brpoplpush", "lmpop", "blmpop":
                self = .listEnd(nil)
            case "lset": self = .listIndex
            case "ltrim": self = .listTrim
            case "lrem", "linsert": self = .listSearch
            case "sadd", "srem", "smove": self = .setMembers
            case "spop": self = .setPop
            case "zadd": self = .scores
            case "zincrby": self = .scoreIncrement
            case "geoadd": self = .coordinates
            case "zrem": self = .members
            case "zpopmin", "zpopmax", "bzpopmin", "bzpopmax", "zmpop", "bzmpop": self = .scorePop
            case "zremrangebyrank": self = .scoreRange(.place)
            case "zremrangebyscore": self = .scoreRange(.score)
            case "zremrangebylex": self = .scoreRange(.name)
            case "zrangestore": self = .rangeCopy
            case _ where command.spec.group == .hash: self = .hashFields
            case _ where command.spec.group == .stream: self = .stream
            case _: return nil
            }
        }

        var type: KVType {
            switch self {
            case .listEnd, .listIndex, .listTrim, .listSearch: .list
            case .setMembers, .setPop: .set
            case .hashFields: .hash
            case .scores, .scoreIncrement, .coordinates, .members, .scorePop, .scoreRange,
                .rangeCopy:
                .sortedSet
            case .stream: .stream
            }
        }
    }

    /// The most elements of one command that are looked up in advance. A probe is not sliced.
    static var maximumLookups: Int { 4096 }
    /// The same for a command that prepares its later slices itself.
    static var lookupsPerSlice: Int { 256 }

    private let rule: Rule
    private let call: CommandCall
    private let key: ByteView
    private let elements: Elements
    private let byteCount: Int

    init(_ rule: Rule, _ call: CommandCall, key: ByteView, _ tree: PackedTree) {
        (self.rule, self.call, self.key) = (rule, call, key)
        (elements, byteCount) = (tree.elements, tree.byteCount)
    }

    func probe(in store: borrowing KVStore) {
        guard let cache = store.allocator.cache else { return }
        // A collection that is about to become small is rewritten as a whole.
        guard byteCount > cache.runBytes / 2 else { return elements.requireAll() }
        var rest: CommandCall = call
        rest.position = 0
        _ = rest.next()
        switch rule {
        case .listEnd(let end): probeEnds(end)
        case .listIndex:
            if let index = try? rest.integer(), let place = elements.place(index) {
                probeAround(place)
            }
        case .listTrim:
            guard let start = try? rest.integer(), let stop = try? rest.integer() else { return }
            let kept: Range<Int> = elements.places(from: start, through: stop)
            if !kept.isEmpty {
                for edge in [kept.lowerBound, kept.upperBound] { probeAround(edge) }
            }
        case .listSearch:
            let (all, isFromEnd): (Range<Int>, Bool) = (
                0..<elements.count, ((try? rest.integer()) ?? 0) < 0
            )
            elements.requireIfFew(
                isFromEnd ? all.suffix(Self.maximumLookups) : all.prefix(Self.maximumLookups))
            cache.probe.isPartial = true
        case .setMembers: forEach(&rest) { _ = elements.find($0.next()) }
        case .setPop:
            let count: Int? = try? rest.popCount()
            let random: SplitMix64 = store.withDatabase(call.command.database) {
                $0.generator(for: call, Key(key), index: store.index)
            }
            var places: RandomPlaces = RandomPlaces(
                min(count ?? 1, elements.count), below: elements.count, random)
            for _ in 0..<Self.lookupsPerSlice {
                guard let place = places.next() else { break }
                probeAround(place)
            }
        case .hashFields: probeFields(&rest, at: store.now)
        case .scores:
            let options: AddOptions = AddOptions(&rest)
            forEach(&rest, of: 2) {
                let score: Double? = $0.next().double
                probeMember($0.next(), to: score, adding: options.increments, cache)
            }
        case .scoreIncrement:
            let increment: Double? = rest.next().double
            probeMember(rest.next(), to: increment, adding: true, cache)
        case .coordinates:
            _ = AddOptions(&rest)
            forEach(&rest, of: 3) {
                guard let point = try? $0.geoPoint() else {
                    return $0.position = $0.arguments.count
                }
                probeMember($0.next(), to: point.score, cache)
            }
        case .members: forEach(&rest) { probeMember($0.next(), to: nil, cache) }
        case .scorePop:
            let (all, count): (Range<Int>, Int) = (0..<elements.count, popCount)
            let name: String = call.command.name
            if !name.hasSuffix("max") { probeRemoval(all.prefix(count), cache) }
            if !name.hasSuffix("min") { probeRemoval(all.suffix(count), cache) }
        case .scoreRange(let kind):
            guard let range = try? MemberRange(&rest, .init(kind), []) else { return }
            let misses: Int = cache.probe.missCount
            let places: Range<Int> = range.places(in: elements)
            if cache.probe.missCount == misses, places.count < elements.count {
                probeRemoval(places, cache)
            }
        case .rangeCopy:
            guard rest.next() == key,
                let range = try? MemberRange(&rest, .init(), [.order, .limit])
            else { return }
            elements.requireIfFew(range.places(in: elements))
        case .stream: StreamPlan(call, key: key, elements, cache).probe()
        }
    }

    /// Calls `body` while enough arguments are left for it to take.
    private func forEach(
        _ rest: inout CommandCall, of count: Int = 1, limit: Int = maximumLookups,
        _ body: (inout CommandCall) -> Void
    ) {
        var left: Int = limit
        while left > 0, rest.has(count) {
            body(&rest)
            left -= 1
        }
    }

    /// An insertion goes behind the previous element, and a search may pass through it.
    private func probeAround(_ place: Int) {
        elements.require(max(0, place - 1)..<place)
    }

    /// How many elements a pop takes at most. If the command has a count, it is the last argument.
    private var popCount: Int {
        let name: String = call.command.name
        guard
            name.hasSuffix("mpop")
                || !name.hasPrefix("b") && name.utf8.dropFirst().starts(with: "pop".utf8)
        else { return 1 }
        var (rest, last): (CommandCall, ByteView) = (call, .empty)
        rest.position = 0
        _ = rest.next()
        while !rest.isEmpty { last = rest.next() }
        return Int(clamping: max(1, IntegerText.parse(last) ?? 1))
    }

    private func probeEnds(_ end: ListEnd?) {
        let all: Range<Int> = 0..<elements.count
        let count: Int = call.command.makesDataGrow ? 1 : popCount
        func require(_ places: Range<Int>) {
            count > Self.lookupsPerSlice ? elements.requireIfFew(places) : elements.require(places)
        }
        if end != .last { require(all.prefix(count)) }
        if end != .first { require(all.suffix(count)) }
    }

    private func probeFields(_ rest: inout CommandCall, at now: Int64) {
        elements.probeHash(at: now)
        var limit: Int = Self.maximumLookups
        var step: Int = call.command.spec.keys.argumentsPerElement
        if step == 0, call.command.spec.syntax.description.utf8.contains(UInt8(ascii: "F")) {
            while !rest.isEmpty, !rest.take("FIELDS") { _ = rest.next() }
            if !rest.isEmpty { _ = rest.next() }
            step = call.command.name == "hsetex" ? 2 : 1
            limit = Self.lookupsPerSlice
        }
        // The other commands have one field and one more argument.
        forEach(&rest, of: step == 0 ? 2 : step, limit: limit) { rest in
            elements.probeField(rest.next())
            if step != 1 { _ = rest.next() }
        }
    }

    /// Reaches for a member of a sorted set, and for the place of its new score.
    private func probeMember(
        _ name: ByteView, to score: Double?, adding: Bool = false, _ cache: ValueCache
    ) {
        let misses: Int = cache.probe.missCount
        elements.probeMember(name) { old in
            guard adding else { return score }
            return cache.probe.missCount == misses ? score.map { $0 + (old ?? 0) } : nil
        }
    }

    /// Reaches for members of a sorted set that are about to be removed, and for their scores in the index.
    private func probeRemoval(_ places: Range<Int>, _ cache: ValueCache) {
        let (misses, isLong): (Int, Bool) = (
            cache.probe.missCount, places.count > Self.lookupsPerSlice
        )
        if isLong { elements.requireEnds(of: places) } else { elements.require(places) }
        guard cache.probe.missCount == misses else { return }
        elements.probeScores(at: isLong ? places.suffix(1) : places)
    }
}
