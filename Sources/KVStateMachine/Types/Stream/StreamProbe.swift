// SPDX-License-Identifier: Apache-2.0

/// Probes the elements that changes of a large stream's groups and entries will look up.
struct StreamProbe {
    private let elements: Elements
    private let initialMisses: Int

    /// Groups, consumers and pending entries are loaded as a whole while they are fewer elements than this.
    private static var maximumWholeCount: Int { 32 << 10 }

    /// Probes the stream's head, and its end, where new entries are appended.
    init(_ elements: Elements) {
        self.elements = elements
        initialMisses = elements.root?.allocator.cache?.probe.missCount ?? 0
        elements.require(0)
        elements.require(elements.count - 1)
    }

    /// True if no lookup has met a cold run since this probe was created, so that all results are real.
    var isCertain: Bool { elements.root?.allocator.cache?.probe.missCount ?? 0 == initialMisses }

    /// Probes the groups and consumers.
    func groups() {
        let first: Int = elements.entries().lowerBound
        guard isCertain else { return }
        guard first > Self.maximumWholeCount else { return elements.require(0..<first) }
        let places: Range<Int> = elements.places(
            from: StreamElement.group.name(), to: StreamElement.delivery.name())
        if isCertain { elements.require(places.prefix(Self.maximumWholeCount)) }
    }

    /// Probes both ends of a group's pending entries in each of their orders: by id, by consumer and by idle time.
    func ends(of group: UInt64) {
        _ = elements.deliveries(of: group)
        _ = elements.places(
            from: StreamElement.pending.name(group), to: StreamElement.pending.name(group + 1))
        if elements.hasIdleIndex(group) { _ = elements.idleEntries(of: group) }
    }

    /// Returns the number of a consumer. A consumer that does not exist yet gets a number that sorts after all others.
    func number(ofConsumer name: [UInt8], of group: UInt64) -> UInt64 {
        unsafe name.withUnsafeBytes { unsafe elements.consumer(ByteView($0), of: group) }?.number
            ?? .max - 1
    }

    /// Probes the records of a pending entry.
    /// - Parameter owner: The consumer that will get the entry, if any.
    func delivery(of id: EntryID, to group: UInt64, owner: UInt64? = nil) {
        if let owner { _ = elements.find(StreamElement.pending.name(group, owner, id: id)) }
        guard let delivery = elements.delivery(of: id, to: group) else { return }
        _ = elements.find(StreamElement.pending.name(group, delivery.consumer, id: id))
        _ = elements.find(PackedTree.idleName(of: id, in: group, at: delivery.time))
    }

    /// Probes entries, and their records in a group.
    func entries(_ ids: some Sequence<EntryID>, of group: UInt64, owner: UInt64? = nil) {
        for id in ids {
            _ = elements.entry(id)
            delivery(of: id, to: group, owner: owner)
        }
    }

    /// Returns the entry ids at the end of the names of some elements. The result is empty until they are in memory.
    func ids(at places: Range<Int>) -> [EntryID] {
        if isCertain { elements.require(places) }
        guard isCertain else { return [] }
        var ids: [EntryID] = []
        elements.visit(places) {
            ids.append($0.entryID)
            return true
        }
        return ids
    }

    /// Probes the positions at which new deliveries to a consumer will be inserted.
    /// - Returns: The indexes of the entries that the group has not read; empty if they are not known yet.
    func undelivered(to consumer: UInt64, of group: StreamGroup) -> Range<Int> {
        let places: Range<Int> = elements.entries(after: group.last)
        _ = elements.deliveries(of: group.number, from: group.last)
        _ = elements.pending(of: consumer, in: group.number, from: group.last)
        return isCertain ? places : 0..<0
    }
}

extension Keyspace {
    /// ``prepareSlice(changing:_:)`` for a stream.
    func prepareSlice(changingStream key: [UInt8], _ probe: (Elements, StreamProbe) -> Void) -> Bool
    {
        prepareSlice(keeping: .nothing) { probeStream(key, probe) }
    }

    /// Calls `probe` with a large stream, once its groups are in memory.
    func probeStream(_ key: [UInt8], _ probe: (Elements, StreamProbe) -> Void) {
        probeChange(of: key) { elements in
            let stream: StreamProbe = StreamProbe(elements)
            stream.groups()
            if stream.isCertain { probe(elements, stream) }
        }
    }
}
