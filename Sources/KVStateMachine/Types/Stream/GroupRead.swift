// SPDX-License-Identifier: Apache-2.0

/// The remaining space in the reply of a command that delivers stream entries.
struct EntryRoom {
    private var bytes: Int
    /// False if only the bytes of the entries count, and not the items of the reply.
    private let countsItems: Bool
    /// The bytes that are counted for each item of the reply. Transactions and scripts drop a reply with too many
    /// items.
    private let itemBytes: Int
    /// The items of an entry besides its fields and values.
    private let fixedItems: Int
    private var isEmpty = true

    init(for call: CommandCall, _ semantics: Semantics, hasClaimFields: Bool = false) {
        fixedItems = hasClaimFields ? 5 : 3
        countsItems = semantics.has(.boundedWork)
        // Reserve some space for the keys of the streams.
        bytes = KVStore.maximumReplyBytes - (countsItems ? 1 << 20 : KVStore.maximumValueBytes)
        let inScript: Int = semantics.has(.scriptSettings) ? KVReply.overhead : 256
        itemBytes = call.turn > 0 ? inScript : call.isInTransaction ? KVReply.overhead : 0
    }

    /// Whether no further entry fits, however short.
    var isUsedUp: Bool { bytes <= 0 }

    /// Reserves space for an entry. The first entry always fits.
    /// - Parameter entry: nil for a deleted entry, of which the reply has only the id.
    /// - Returns: Whether it fits. If not, no later one does.
    mutating func take(_ entry: Element?) -> Bool {
        guard !isUsedUp else { return false }
        bytes -= entry?.bytes.count ?? 0
        guard countsItems else { return true }
        bytes -= KVReply.overhead
        if itemBytes > 0 { bytes -= itemBytes * (fixedItems + (entry?.wordCount ?? 0)) }
        defer { isEmpty = false }
        return bytes >= 0 || isEmpty
    }
}

extension Element {
    /// The number of fields plus the number of values in a stream entry.
    fileprivate var wordCount: Int {
        var (count, offset) = (0, 0)
        while offset < value.count {
            (count, offset) = (count + 1, value.run(at: offset).upperBound)
        }
        return count
    }
}

/// Executes `XREADGROUP` in slices. The caller has checked that all streams and groups exist.
///
/// New entries are delivered until the reply is full; the rest stays in the stream for the next call. A consumer's pending
/// entries are measured first and refused if they do not fit, because a shorter list would look complete.
struct GroupRead: LongWork {
    private typealias Stream = (key: [UInt8], id: EntryID?)

    private let group: [UInt8]
    private let consumer: [UInt8]
    private let count: Int
    private let isPending: Bool
    private let semantics: Semantics
    /// The streams that are still to be read; the next one is last. A nil id stands for `>`, the undelivered entries.
    private var streams: [Stream] = []
    /// The streams whose pending entries are still to be measured; the next one is last.
    private var unmeasured: [(key: [UInt8], id: EntryID)] = []
    /// The number of pending entries measured so far in the last stream of `unmeasured`.
    private var measuredCount = 0
    private var found: [KVReply] = []
    /// The replies for the entries read so far from the current stream.
    private var entries: [KVReply] = []
    private var room: EntryRoom
    /// The argument of `CLAIM`.
    private let minimumIdle: Int64?
    /// The state of the `CLAIM` option for the current stream; nil if nothing is left to claim.
    private var claim: IdleEntryClaim?

    init(_ request: StreamRequest, for call: CommandCall, _ semantics: Semantics) {
        group = request.group.bytes
        consumer = request.consumer.bytes
        count = request.count ?? (semantics.lacks(.boundedWork) ? StreamRequest.usualCount : .max)
        isPending = request.isPending
        self.semantics = semantics
        minimumIdle = request.minimumIdle
        room = EntryRoom(for: call, semantics, hasClaimFields: minimumIdle != nil)
        for stream in request.streams.reversed() {
            var id: EntryID?
            if case .entries(let its) = stream.start { id = its }
            streams.append((stream.key.bytes, id))
            if let id, semantics.has(.boundedWork) { unmeasured.append((stream.key.bytes, id)) }
        }
        claim = newClaim
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(keeping: .nothing) {
            var (left, skipped): (Int, Int) = (steps, measuredCount)
            for (key, id) in unmeasured.suffix(steps).reversed() where left > 0 {
                left -= probe(
                    (key, id), skipping: exchange(&skipped, with: 0), nil, left, in: keyspace)
            }
            var claim: IdleEntryClaim? = claim
            for stream in streams.suffix(steps).reversed() where left > 0 {
                left -= probe(
                    stream, skipping: 0, exchange(&claim, with: newClaim), left, in: keyspace)
            }
        }
    }

    /// Probes the next entries of one stream.
    /// - Returns: A lower bound for the steps that reading them takes.
    private func probe(
        _ stream: Stream, skipping skipped: Int, _ claim: IdleEntryClaim?, _ steps: Int,
        in keyspace: borrowing Keyspace
    ) -> Int {
        var places: Range<Int> = 0..<0
        keyspace.probeStream(stream.key) { elements, probe in
            guard let group = withMember({ elements.group($0.group) }) else { return }
            let owner: UInt64 = probe.number(ofConsumer: consumer, of: group.number)
            probe.ends(of: group.number)
            if let id = stream.id {
                places = elements.pending(of: owner, in: group.number, from: id.next ?? id).prefix(
                    count
                ).dropFirst(skipped).prefix(steps)
                probe.entries(probe.ids(at: places), of: group.number)
            } else {
                // The read looks at one entry more than it delivers.
                places = probe.undelivered(to: owner, of: group).prefix(min(steps, count) + 1)
                elements.require(places, from: .first, steps: 2 * steps)
                claim?.probe(for: owner, of: group.number, elements, probe, steps)
            }
        }
        return max(1, min(places.count, count - entries.count))
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        while let (key, id) = unmeasured.last {
            guard steps > 0 else { return nil }
            steps -= priceOfStream(key)
            let fits = keyspace.changeAgain(key, .stream) {
                measure($0.elements, after: id, &steps)
            }
            guard fits else { return .error(.replyTooLarge) }
        }
        while let stream = streams.last, semantics.has(.boundedWork) || !room.isUsedUp {
            guard steps > 0 else { return nil }
            guard claimIdleEntries(of: stream, &steps, in: &keyspace), steps > 0 else { return nil }
            guard read(stream, &steps, in: &keyspace) else { continue }
            streams.removeLast()
            if stream.id != nil || !entries.isEmpty {
                found += [.bytes(stream.key), .array(entries)]
            }
            entries = []
            claim = newClaim
        }
        return found.isEmpty ? .noArray : .grouped(found, .keyed)
    }

    private var newClaim: IdleEntryClaim? {
        minimumIdle.map {
            IdleEntryClaim(
                minimumIdle: $0 == 0 && semantics.has(.release4Replies) ? nil : $0, count: count)
        }
    }

    /// Continues with the `CLAIM` option, which does not apply to a read of the consumer's own pending entries.
    /// - Returns: Whether nothing is left to claim in this stream.
    private mutating func claimIdleEntries(
        of stream: Stream, _ steps: inout Int, in keyspace: inout Keyspace
    ) -> Bool {
        guard stream.id == nil, var work = claim.take() else { return true }
        let now: Int64 = keyspace.now
        var room: EntryRoom = room
        let isDone: Bool = keyspace.changeGroups(of: stream.key) { tree in
            withMember { work.proceed(for: $0, in: tree, at: now, &room, &steps) }
        }
        self.room = room
        steps -= priceOfStream(stream.key)
        if isDone { entries = work.replies } else { claim = work }
        return isDone
    }

    private func priceOfStream(_ key: [UInt8]) -> Int {
        1 + semantics.steps(forBytes: 4 * (key.count + group.count + consumer.count))
    }

    /// Reserves reply space for the next pending entries of the consumer, at least one.
    /// - Returns: Whether they fit.
    private mutating func measure(_ elements: Elements, after id: EntryID, _ steps: inout Int)
        -> Bool
    {
        let pending = withMember { member -> Range<Int> in
            guard let first = id.next, let group = elements.group(member.group)?.number,
                let consumer = elements.consumer(member.consumer, of: group)?.number
            else { return 0..<0 }
            return elements.pending(of: consumer, in: group, from: first).prefix(count)
        }
        var fits = true
        elements.visit(pending.dropFirst(measuredCount)) { element in
            let entry = elements.entry(element.entryID)
            steps -= 1 + semantics.steps(forBytes: entry?.bytes.count ?? 0)
            measuredCount += 1
            fits = room.take(entry)
            return fits && steps > 0
        }
        if measuredCount == pending.count {
            unmeasured.removeLast()
            measuredCount = 0
        }
        return fits
    }

    /// Reads some more entries of a stream.
    /// - Returns: Whether the stream is done.
    private mutating func read(_ stream: Stream, _ steps: inout Int, in keyspace: inout Keyspace)
        -> Bool
    {
        let (now, most, budget) = (keyspace.now, min(steps, count - entries.count), steps)
        var (room, byteSteps, isPaused) = (room, 0, false)
        func admits(_ entry: Element?) -> Bool {
            isPaused = byteSteps >= budget
            let isMeasured = stream.id != nil && semantics.has(.boundedWork)
            guard !isPaused, isMeasured || room.take(entry) else { return false }
            byteSteps += semantics.steps(forBytes: entry?.bytes.count ?? 0)
            return true
        }
        let part = keyspace.changeGroups(of: stream.key) { tree in
            withMember { member in
                guard let id = stream.id else {
                    return tree.deliver(
                        to: member, most: most, isPending: isPending, at: now, semantics,
                        admits: admits)
                }
                return tree.deliverAgain(
                    to: member, after: id, most: most, at: now, semantics, admits: admits)
            }
        }
        self.room = room
        let hasClaimFields: Bool = minimumIdle != nil && stream.id == nil
        entries +=
            hasClaimFields
            ? part.replies.map { $0.withClaimFields(idle: 0, count: 0) } : part.replies
        steps -= part.replies.count + byteSteps + priceOfStream(stream.key)
        if stream.id != nil, let last = part.last { streams[streams.count - 1].id = last }
        return part.replies.count < most && !isPaused || entries.count == count
            || semantics.lacks(.boundedWork) && room.isUsedUp
    }

    private func withMember<Result>(_ body: (StreamMember) -> Result) -> Result {
        unsafe group.withUnsafeBytes { group in
            unsafe consumer.withUnsafeBytes { consumer in
                body(unsafe StreamMember(ByteView(consumer), of: ByteView(group)))
            }
        }
    }
}
