// SPDX-License-Identifier: Apache-2.0

// A record maps a producer's token (the idempotent ID of `XADD … IDMP`) to the entry that was added for it. A record expires by
// the time in its entry's id. Expired records are ignored at once, and removed by later idempotent writes to the stream.

/// A stream's limits for remembering tokens, and its counters of idempotent additions.
struct IdempotencySettings: Equatable {
    /// In seconds.
    var duration: Int64 = 100
    /// The maximum number of records for one producer.
    var maximumSize: Int64 = 100
    var added: Int64 = 0
    var duplicates: Int64 = 0

    static let durations: ClosedRange<Int64> = 1...86400
    static let sizes: ClosedRange<Int64> = 1...10000

    /// Returns the lowest time in an entry's id for which the entry's record has not expired.
    func oldestMilliseconds(at now: Int64) -> UInt64 {
        UInt64(clamping: now &- duration &* 1000 &+ 1)
    }
}

extension Element {
    /// The contents of an element in ``Elements/producers``.
    var producer: (name: ByteView, number: UInt64) {
        (name(after: StreamSubelement.prefixBytes), value.number(0))
    }

    /// The contents of an element in ``Elements/records(of:)``.
    var record: (token: ByteView, id: EntryID) { (value, EntryID(nameNumber(1), nameNumber(2))) }
}

extension Elements {
    var idempotency: IdempotencySettings {
        guard let value = find(StreamSubelement.settings.name())?.value else {
            return IdempotencySettings()
        }
        return IdempotencySettings(
            duration: value.signed(0), maximumSize: value.signed(1), added: value.signed(2),
            duplicates: value.signed(3))
    }

    /// The indexes of a producer's records, oldest first, including expired ones.
    func records(of producer: UInt64) -> Range<Int> {
        places(
            from: StreamSubelement.record.name(producer),
            to: StreamSubelement.record.name(producer + 1))
    }

    /// The entry that was added for a token; nil if there is no record or the record has expired.
    func recordedID(of token: ByteView, by producer: ByteView, at now: Int64) -> EntryID? {
        guard let number = find(StreamSubelement.producer.name(text: producer))?.producer.number,
            let id = find(StreamSubelement.token.name(number, text: token))?.value.id(0),
            id.milliseconds >= idempotency.oldestMilliseconds(at: now)
        else { return nil }
        return id
    }

    /// The numbers of producers and of records that have not expired.
    func trackedCounts(at now: Int64) -> (producers: Int, records: Int) {
        let oldest: UInt64 = idempotency.oldestMilliseconds(at: now)
        let producers: Range<Int> = places(
            from: StreamSubelement.producerExpiry.name(oldest),
            to: StreamSubelement.idleIndex.name())
        let records: Range<Int> = places(
            from: StreamSubelement.recordExpiry.name(oldest),
            to: StreamSubelement.producerExpiry.name())
        return (producers.count, records.count)
    }
}

extension PackedTree {
    func setIdempotency(_ settings: IdempotencySettings) {
        put(
            StreamSubelement.settings.name(),
            numbers: [
                UInt64(bitPattern: settings.duration), UInt64(bitPattern: settings.maximumSize),
                UInt64(bitPattern: settings.added), UInt64(bitPattern: settings.duplicates),
            ])
    }

    /// Adds a record, which replaces an earlier one of the token. A producer that has too many loses its oldest.
    ///
    /// The counters of ``IdempotencySettings`` do not change.
    func addRecord(_ token: ByteView, of name: ByteView, _ id: EntryID) {
        let (producer, isNew): (UInt64, Bool) = noteProducer(name, with: id)
        if !isNew { removeRecord(StreamSubelement.token.name(producer, text: token), of: producer) }
        let number: UInt64 = takeNumber()
        put(
            StreamSubelement.token.name(producer, text: token),
            numbers: [id.milliseconds, id.sequence, number]
        )
        put(
            StreamSubelement.record.name(producer, id.milliseconds, id.sequence, number),
            value: token
        )
        put(StreamSubelement.recordExpiry.name(id.milliseconds, id.sequence, number), value: .empty)
        guard !isNew else { return }
        let records: Range<Int> = elements.records(of: producer)
        guard records.count > max(1, elements.idempotency.maximumSize) else { return }
        let oldest: ByteView = elements.element(at: records.lowerBound).record.token
        removeRecord(StreamSubelement.token.name(producer, text: oldest), of: producer)
    }

    /// Removes up to two producers whose records have all expired. A write adds at most one, so they cannot accumulate.
    /// - Complexity: O(log n).
    func removeExpiredProducers(at now: Int64) {
        let oldest: UInt64 = elements.idempotency.oldestMilliseconds(at: now)
        remove(
            elements.places(
                from: StreamSubelement.recordExpiry.name(),
                to: StreamSubelement.recordExpiry.name(oldest)))
        let firstLive: ElementName = StreamSubelement.producerExpiry.name(oldest)
        for _ in 0..<2 {
            let place: Int = elements.place(of: StreamSubelement.producerExpiry.name())
            guard place < count else { return }
            let element: Element = elements.element(at: place)
            guard firstLive.withView({ element.name < $0 }) else { return }
            let number: UInt64 = element.nameNumber(2)
            let name: ElementName = StreamSubelement.producer.name(text: element.value)
            remove(at: place)
            remove(name)
            for kind in [StreamSubelement.record, .token] {
                remove(elements.places(from: kind.name(number), to: kind.name(number + 1)))
            }
        }
    }

    /// - Complexity: O(log n).
    func removeAllRecords() {
        remove(
            elements.places(
                from: StreamSubelement.producer.name(), to: StreamSubelement.idleIndex.name()))
    }

    /// Creates a producer, or extends its lifetime to that of a new record.
    private func noteProducer(_ name: ByteView, with id: EntryID) -> (number: UInt64, isNew: Bool) {
        let key: ElementName = StreamSubelement.producer.name(text: name)
        let number: UInt64
        let known: Element? = elements.find(key)
        if let known {
            number = known.producer.number
            let latest: EntryID = known.value.id(1)
            guard id > latest else { return (number, false) }
            remove(
                StreamSubelement.producerExpiry.name(latest.milliseconds, latest.sequence, number))
        } else {
            number = takeNumber()
        }
        put(key, numbers: [number, id.milliseconds, id.sequence])
        put(StreamSubelement.producerExpiry.name(id.milliseconds, id.sequence, number), value: name)
        return (number, known == nil)
    }

    /// - Parameter token: The name of the record's ``StreamSubelement/token`` element, which need not exist.
    private func removeRecord(_ token: ElementName, of producer: UInt64) {
        guard let value = elements.find(token)?.value else { return }
        let (id, number): (EntryID, UInt64) = (value.id(0), value.number(2))
        remove(token)
        remove(StreamSubelement.record.name(producer, id.milliseconds, id.sequence, number))
        remove(StreamSubelement.recordExpiry.name(id.milliseconds, id.sequence, number))
    }
}
