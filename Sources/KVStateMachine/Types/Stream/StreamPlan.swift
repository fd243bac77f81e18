// SPDX-License-Identifier: Apache-2.0

extension LoadPlan {
    static let streamTrimming: LoadPlan = stream { $0.probeTrimming(&$1) }
    static let groupRead: LoadPlan = stream { plan, _ in plan.probeGroupRead() }
    static let autoClaim: LoadPlan = stream { $0.probeAutoClaim(&$1) }
    static let streamGroup: LoadPlan = stream { plan, _ in plan.probeGroup() }

    /// For a command that names entries by their ids, after the name of a group if it uses one.
    /// - Parameter hasSlices: Whether it prepares its later slices itself.
    static func streamIDs(usesGroups: Bool = true, usesEntries: Bool = true, hasSlices: Bool = true)
        -> LoadPlan
    {
        stream {
            $0.probeIDs(&$1, usesGroups: usesGroups, usesEntries: usesEntries, hasSlices: hasSlices)
        }
    }

    private static func stream(_ probe: @escaping @Sendable (StreamPlan, inout CommandCall) -> Void)
        -> LoadPlan
    {
        .collection(.stream) { probe(StreamPlan($0), &$1) }
    }
}

/// Probes the runs of a large stream that a write will use: see ``CollectionPlan``.
private struct StreamPlan {
    private let call: CommandCall
    private let key: ByteView
    private let elements: Elements
    private let cache: ValueCache
    private let stream: StreamProbe

    init(_ plan: CollectionPlan) {
        (call, key, elements, cache) = (plan.call, plan.key, plan.elements, plan.cache)
        stream = StreamProbe(elements)
    }

    private var isCertain: Bool { stream.isCertain }

    /// Marks the probe as partial, so that the first slice is prepared like the later ones.
    ///
    /// Only the running command knows all the elements that it will use.
    private func leaveRestToSlices() { cache.probe.isPartial = true }

    func probeTrimming(_ rest: inout CommandCall) {
        let options: StreamOptions? = try? StreamOptions(
            &rest, ofAddition: call.command.makesDataGrow)
        if options?.idempotency != nil || options?.groupPolicy != nil { stream.groups() }
        if let trimming = options?.trimming {
            probe(trimming, looksAtEntries: options?.groupPolicy != nil)
        }
    }

    func probeGroupRead() {
        var rest: CommandCall = call
        rest.position = 0
        guard let request = try? StreamRequest(&rest) else { return }
        stream.groups()
        for stream in request.streams where stream.key == key { probe(request, from: stream.start) }
    }

    func probeAutoClaim(_ rest: inout CommandCall) {
        stream.groups()
        guard let group = elements.group(rest.next()), isCertain else { return }
        (_, _) = (rest.next(), rest.next())
        let start: EntryID = (try? rest.entryBound(isUpper: false)) ?? .zero
        var count: Int = 100
        while !rest.isEmpty {
            guard rest.next().matches("COUNT"), !rest.isEmpty else { continue }
            count = Int(min(max(1, (try? rest.integer()) ?? 1), 1 << 20))
        }
        // `XAUTOCLAIM` scans up to ten times as many pending entries as it may claim.
        probePending(
            elements.deliveries(of: group.number, from: start).prefix(10 * count + 1), of: group)
    }

    func probeGroup() {
        stream.groups()
        leaveRestToSlices()
        var rest: CommandCall = call
        rest.position = 0
        guard rest.has(3) else { return }
        (_, _) = (rest.next(), rest.next())
        if let group = elements.group(rest.next()) { stream.ends(of: group.number) }
    }

    func probeIDs(_ rest: inout CommandCall, usesGroups: Bool, usesEntries: Bool, hasSlices: Bool) {
        if usesGroups { stream.groups() }
        _ = elements.entries()
        let group: StreamGroup? = rest.isEmpty ? nil : elements.group(rest.peek())
        if hasSlices { leaveRestToSlices() }
        var left: Int = hasSlices ? CollectionPlan.lookupsPerSlice : CollectionPlan.maximumLookups
        while left > 0, !rest.isEmpty {
            left -= 1
            guard let id = EntryID(rest.next()) else { continue }
            if usesEntries { _ = elements.entry(id) }
            if let group { stream.delivery(of: id, to: group.number) }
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
        // Approximate trimming (`~`) stops up to 100 entries early.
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

    /// Probes elements whose names end with the id of a pending entry, and those entries themselves.
    private func probePending(_ places: Range<Int>, of group: StreamGroup) {
        leaveRestToSlices()
        stream.entries(
            stream.ids(at: places.prefix(CollectionPlan.lookupsPerSlice)), of: group.number)
    }
}

extension CommandCall {
    /// Returns the next argument without consuming it.
    fileprivate func peek() -> ByteView {
        var copy: CommandCall = self
        return copy.next()
    }
}
