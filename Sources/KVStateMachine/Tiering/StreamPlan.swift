// SPDX-License-Identifier: Apache-2.0

/// Reaches, during a probe, for the runs of a large stream that a write will use: see ``CollectionPlan``.
struct StreamPlan {
    private let call: CommandCall
    private let key: ByteView
    private let elements: Elements
    private let cache: ValueCache
    private let initialMisses: Int

    /// Groups, consumers and pending entries are loaded as a whole while they are fewer elements than this.
    private static var maximumWholeCount: Int { 32 << 10 }

    init(_ call: CommandCall, key: ByteView, _ elements: Elements, _ cache: ValueCache) {
        (self.call, self.key, self.elements, self.cache) = (call, key, elements, cache)
        initialMisses = cache.probe.missCount
    }

    /// Whether all lookups so far have had their true results.
    private var isCertain: Bool { cache.probe.missCount == initialMisses }

    func probe() {
        // The head is first, and new entries go last.
        elements.require(0)
        elements.require(elements.count - 1)
        var rest: CommandCall = call
        rest.position = 0
        switch call.command.name {
        case "xadd", "xtrim":
            _ = rest.next()
            let options: StreamOptions? = try? StreamOptions(
                &rest, ofAddition: call.command.makesDataGrow, isRedis8: call.isRedis8)
            if options?.idempotency != nil || options?.groupPolicy != nil { probeGroups() }
            if let trimming = options?.trimming {
                probe(trimming, looksAtEntries: options?.groupPolicy != nil)
            }
        case "xreadgroup":
            guard let request = try? StreamRequest(&rest) else { return }
            probeGroups()
            for stream in request.streams where stream.key == key {
                probe(request, from: stream.start)
            }
        case "xautoclaim":
            probeGroups()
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
        case let name:
            if name != "xdel", name != "xsetid" { probeGroups() }
            _ = elements.entries()
            _ = rest.next()
            let group: StreamGroup? = rest.isEmpty ? nil : elements.group(rest.peek())
            for _ in 0..<CollectionPlan.maximumLookups where !rest.isEmpty {
                guard let id = EntryID(rest.next()) else { continue }
                if name != "xack" { _ = elements.entry(id) }
                if let group { probeDelivery(of: id, to: group) }
            }
        }
    }

    private func probeGroups() {
        let first: Int = elements.entries().lowerBound
        guard isCertain else { return }
        if first <= Self.maximumWholeCount { elements.require(0..<first) }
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
        elements.require(min(max(entries.lowerBound, start), end)..<end + 1)
    }

    private func probe(_ request: StreamRequest, from start: StreamRequest.Start) {
        guard let group = elements.group(request.group), isCertain else { return }
        let consumer: StreamConsumer? = elements.consumer(request.consumer, of: group.number)
        switch start {
        case .undelivered:
            let places: Range<Int> = elements.entries(after: group.last).prefix(
                request.count ?? .max)
            // Where the new deliveries go.
            _ = elements.delivery(of: group.last.next ?? .greatest, to: group.number)
            if let consumer {
                _ = elements.pending(of: consumer.number, in: group.number, from: group.last)
            }
            guard isCertain else { return }
            elements.require(places)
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
        guard isCertain else { return }
        let places: Range<Int> = places.prefix(CollectionPlan.maximumLookups)
        elements.require(places)
        guard isCertain else { return }
        elements.visit(places) { pending in
            _ = elements.entry(pending.entryID)
            probeDelivery(of: pending.entryID, to: group)
            return !cache.probe.isFull
        }
    }

    private func probeDelivery(of id: EntryID, to group: StreamGroup) {
        guard let delivery = elements.delivery(of: id, to: group.number) else { return }
        _ = elements.find(StreamElement.pending.name(group.number, delivery.consumer, id: id))
    }
}

extension CommandCall {
    /// The next argument, which is not taken.
    fileprivate func peek() -> ByteView {
        var copy: CommandCall = self
        return copy.next()
    }
}
