// SPDX-License-Identifier: Apache-2.0

/// Reaches, during a probe, for the runs of a large stream that a write will use: see ``CollectionPlan``.
struct StreamPlan {
    private let call: CommandCall
    private let key: ByteView
    private let elements: Elements
    private let cache: ValueCache
    private let stream: StreamProbe

    init(_ call: CommandCall, key: ByteView, _ elements: Elements, _ cache: ValueCache) {
        (self.call, self.key, self.elements, self.cache) = (call, key, elements, cache)
        stream = StreamProbe(elements)
    }

    private var isCertain: Bool { stream.isCertain }

    /// Has the first slice prepared like the others, because only the command knows all that it will use.
    private func leaveRestToSlices() { cache.probe.isPartial = true }

    func probe() {
        var rest: CommandCall = call
        rest.position = 0
        switch call.command.name {
        case "xadd", "xtrim":
            _ = rest.next()
            let options: StreamOptions? = try? StreamOptions(
                &rest, ofAddition: call.command.makesDataGrow, isRedis8: call.isRedis8)
            if options?.idempotency != nil || options?.groupPolicy != nil { stream.groups() }
            if let trimming = options?.trimming {
                probe(trimming, looksAtEntries: options?.groupPolicy != nil)
            }
        case "xreadgroup":
            guard let request = try? StreamRequest(&rest) else { return }
            stream.groups()
            for stream in request.streams where stream.key == key {
                probe(request, from: stream.start)
            }
        case "xautoclaim":
            stream.groups()
            _ = rest.next()
            guard let group = elements.group(rest.next()), isCertain else { return }
            (_, _) = (rest.next(), rest.next())
            let start: EntryID = (try? rest.entryBound(isUpper: false)) ?? .zero
            var count: Int = 100
            while !rest.isEmpty {
                guard rest.next().matches("COUNT"), !rest.isEmpty else { continue }
                count = Int(min(max(1, (try? rest.integer()) ?? 1), 1 << 20))
            }
            // It looks at ten times as many as it may claim.
            probePending(
                elements.deliveries(of: group.number, from: start).prefix(10 * count + 1), of: group
            )
        case "xgroup":
            stream.groups()
            leaveRestToSlices()
            guard rest.has(3) else { return }
            (_, _) = (rest.next(), rest.next())
            if let group = elements.group(rest.next()) { stream.ends(of: group.number) }
        case let name:
            if name != "xdel", name != "xsetid" { stream.groups() }
            _ = elements.entries()
            _ = rest.next()
            let group: StreamGroup? = rest.isEmpty ? nil : elements.group(rest.peek())
            let hasSlices: Bool = name != "xdel" && name != "xack"
            if hasSlices { leaveRestToSlices() }
            var left: Int =
                hasSlices ? CollectionPlan.lookupsPerSlice : CollectionPlan.maximumLookups
            while left > 0, !rest.isEmpty {
                left -= 1
                guard let id = EntryID(rest.next()) else { continue }
                if name != "xack" { _ = elements.entry(id) }
                if let group { stream.delivery(of: id, to: group.number) }
            }
        }
    }

    private func probe(_ trimming: Trimming, looksAtEntries: Bool) {
        let entries: Range<Int> = elements.entries()
        var end: Int =
            switch trimming.threshold {
            case .length(let most): max(entries.lowerBound, entries.upperBound - most)
            case .id(let id): elements.entries(from: id).lowerBound
            }
        guard isCertain else { return }
        if trimming.isRough {
            end = entries.lowerBound + min(end - entries.lowerBound, trimming.limit)
        }
        // Rough trimming stops up to 100 entries early.
        let start: Int = looksAtEntries ? entries.lowerBound : end - (trimming.isRough ? 100 : 1)
        let places: Range<Int> = min(max(entries.lowerBound, start), end)..<end + 1
        if looksAtEntries { elements.requireEnds(of: places) } else { elements.require(places) }
    }

    private func probe(_ request: StreamRequest, from start: StreamRequest.Start) {
        guard let group = elements.group(request.group), isCertain else { return }
        let consumer: StreamConsumer? = elements.consumer(request.consumer, of: group.number)
        switch start {
        case .undelivered:
            let places: Range<Int> = stream.undelivered(to: consumer?.number ?? .max - 1, of: group)
            elements.requireIfFew(places.prefix(request.count ?? .max))
            guard request.minimumIdle != nil else { return }
            probePending(elements.deliveries(of: group.number), of: group)
        case .entries(let id):
            guard let consumer, let first = id.next else { return }
            let places: Range<Int> = elements.pending(
                of: consumer.number, in: group.number, from: first)
            probePending(places.prefix(request.count ?? .max), of: group)
        case .coming, .last: break
        }
    }

    /// Reaches for elements whose names end with the id of a pending entry, and for those entries.
    private func probePending(_ places: Range<Int>, of group: StreamGroup) {
        leaveRestToSlices()
        stream.entries(
            stream.ids(at: places.prefix(CollectionPlan.lookupsPerSlice)), of: group.number)
    }
}

extension CommandCall {
    /// The next argument, which is not taken.
    fileprivate func peek() -> ByteView {
        var copy: CommandCall = self
        return copy.next()
    }
}
