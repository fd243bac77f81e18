// SPDX-License-Identifier: Apache-2.0

/// `XINFO`
struct StreamQuestion {
    private enum Subject {
        /// `XINFO STREAM`. `full` is the maximum length of each list for `FULL`, and nil without that option.
        case stream(full: Int?)
        case groups
        case consumers(of: ByteView)
    }

    let key: ByteView
    private let subject: Subject

    init(_ call: inout CommandCall) throws(KVError) {
        func takeKey(_ subcommand: StaticString, isRight: (_ count: Int) -> Bool) throws(KVError)
            -> ByteView
        {
            guard isRight(call.count) else {
                throw KVError("ERR wrong number of arguments for 'xinfo|\(subcommand)' command")
            }
            return call.next()
        }
        if call.take("GROUPS") {
            key = try takeKey("groups") { $0 == 1 }
            subject = .groups
        } else if call.take("CONSUMERS") {
            key = try takeKey("consumers") { $0 == 2 }
            subject = .consumers(of: call.next())
        } else if call.take("STREAM") {
            key = try takeKey("stream") { $0 == 1 || $0 == 2 || $0 == 4 }
            subject = .stream(full: call.isEmpty ? nil : try Self.fullCount(&call))
        } else {
            throw KVError("ERR unknown subcommand '\(call.next().text)'. Try XINFO HELP.")
        }
    }

    /// Parses `FULL [COUNT count]`, and returns the maximum length of each list.
    private static func fullCount(_ call: inout CommandCall) throws(KVError) -> Int {
        guard call.take("FULL") else { throw .syntax }
        guard !call.isEmpty else { return 10 }
        guard call.take("COUNT") else { throw .syntax }
        let number: Int64 = try call.integer()
        return number < 0 ? 10 : number == 0 ? .max : Int(number)
    }

    func answer(
        of elements: Elements, at now: Int64, in keyspace: borrowing Keyspace,
        _ semantics: Semantics
    ) throws(KVError) -> KVAnswer {
        let progress = StreamProgress(elements, semantics)
        switch subject {
        case .stream(let full):
            var outline = Self.outline(of: elements, progress)
            if semantics.has(.redis8Replies) {
                outline += Self.idempotency(of: elements, at: now - keyspace.clock.lead)
            }
            guard let full else {
                return .reply(.grouped(outline + Self.edges(of: elements), .map))
            }
            let lead: Int64 = semantics.has(.steadyTTLs) ? keyspace.clock.lead : 0
            return StreamReport(elements, most: full, lead: lead, semantics).answer(
                after: outline, in: keyspace)
        case .groups:
            return .list(elements, elements.groups, in: keyspace, semantics) { element in
                let group = element.group
                return .grouped(
                    [
                        Label.name, .bytes(element.name(after: 1).bytes),
                        Label.consumers, .count(elements.consumers(of: group.number)),
                        Label.pending, .count(elements.deliveries(of: group.number)),
                        Label.lastDeliveredID, .bytes(group.last.text),
                        Label.entriesRead, .number(group.read),
                        Label.lag, .number(progress.lag(of: group)),
                    ], .map)
            }
        case .consumers(let name):
            guard let group = elements.group(name)?.number else {
                throw .noGroup(name, ofStream: key)
            }
            return .list(elements, elements.consumers(of: group), in: keyspace, semantics) {
                element in
                let consumer = element.consumer
                var fields: [KVReply] = [
                    Label.name, .bytes(element.name(after: 9).bytes),
                    Label.pending, .count(elements.pending(of: consumer.number, in: group)),
                    Label.idle, .integer(max(0, now - consumer.seen)),
                ]
                if semantics.has(.redis8Replies) {
                    fields += [
                        Label.inactive, .integer(consumer.active.map { max(0, now - $0) } ?? -1),
                    ]
                }
                return .grouped(fields, .map)
            }
        }
    }

    private static func outline(of elements: Elements, _ progress: StreamProgress) -> [KVReply] {
        let head = elements.stream
        let count = elements.entries().count
        // Approximate the radix tree of Redis, whose nodes hold up to 100 entries each.
        let pieces = Int64((count + 99) / 100)
        return [
            Label.length, .integer(Int64(count)),
            Label.radixTreeKeys, .integer(pieces),
            Label.radixTreeNodes, .integer(pieces + 1),
            Label.lastGeneratedID, .bytes(head.last.text),
            Label.maxDeletedEntryID, .bytes(head.lastDeleted.text),
            Label.entriesAdded, .integer(head.added),
            Label.recordedFirstEntryID, .bytes(progress.first.text),
        ]
    }

    private static func idempotency(of elements: Elements, at now: Int64) -> [KVReply] {
        let (settings, tracked) = (elements.idempotency, elements.trackedCounts(at: now))
        return [
            Label.idmpDuration, .integer(settings.duration),
            Label.idmpMaxsize, .integer(settings.maximumSize),
            Label.pidsTracked, .integer(Int64(tracked.producers)),
            Label.iidsTracked, .integer(Int64(tracked.records)),
            Label.iidsAdded, .integer(settings.added),
            Label.iidsDuplicates, .integer(settings.duplicates),
        ]
    }

    /// The number of groups, and the first and the last entry.
    private static func edges(of elements: Elements) -> [KVReply] {
        let entries = elements.entries()
        func entry(_ place: Int) -> KVReply {
            entries.isEmpty ? .null : KVReply(elements.element(at: place).entry)
        }
        return [
            Label.groups, .count(elements.groups),
            Label.firstEntry, entry(entries.lowerBound),
            Label.lastEntry, entry(entries.upperBound - 1),
        ]
    }
}

/// `XINFO STREAM FULL`: the entries, and every group with its consumers and pending entries.
private struct StreamReport {
    private typealias Part = ReplyBuilder.Part

    private let elements: Elements
    private let progress: StreamProgress
    private let semantics: Semantics
    /// How many entries each list has at most.
    private let most: Int
    /// The length at which earlier machine versions truncate every list.
    private let cap: Int
    /// See ``ClockSetting/lead``.
    private let lead: Int64

    init(_ elements: Elements, most: Int, lead: Int64, _ semantics: Semantics) {
        (self.elements, self.lead, self.semantics) = (elements, lead, semantics)
        progress = StreamProgress(elements, semantics)
        cap = semantics.lacks(.boundedWork) ? 1000 : .max
        self.most = min(most, cap)
    }

    func answer(after outline: [KVReply], in keyspace: borrowing Keyspace) -> KVAnswer {
        let entries = ElementAnswer(elements, .entry, shownEntries)
        guard semantics.lacks(.boundedWork) else {
            let report = Self.map(
                outline + [.word("entries")], .answer(.elements(entries)),
                .answer(.reply(Label.groups)), list(elements.groups, group))
            let builder = ReplyBuilder(report, semantics, isLimited: true)
            return .inParts(in: keyspace) { builder.proceed(&$1).map(KVAnswer.reply) }
        }
        let head = outline + [.word("entries"), KVReply(.elements(entries)), Label.groups]
        return .list(elements, elements.groups, stepsEach: most + 10, in: keyspace, semantics) {
            .grouped(head + [.array($0)], .map)
        } _: {
            ReplyBuilder.whole(group($0))
        }
    }

    private var shownEntries: Range<Int> {
        let places = elements.entries().prefix(most)
        guard semantics.lacks(.boundedWork) else { return places }
        var (count, room) = (0, KVStore.maximumValueBytes)
        elements.visit(places) { element in
            (count, room) = (count + 1, room - element.bytes.count)
            return room > 0
        }
        return places.prefix(count)
    }

    private func group(_ element: Element) -> Part {
        let group = element.group
        let deliveries = elements.deliveries(of: group.number)
        var left = cap
        let consumers = list(elements.consumers(of: group.number).prefix(cap)) { element in
            let pending = elements.pending(of: element.consumer.number, in: group.number)
            let shown = pending.prefix(min(most, left))
            left -= shown.count
            return Self.map(
                [
                    Label.name, .bytes(element.name(after: 9).bytes),
                    .word("seen-time"), clientTime(element.consumer.seen),
                ] + newerField("active-time", clientTime(element.consumer.active ?? -1)) + [
                    .word("pel-count"), .count(pending), Label.pending,
                ], list(shown) { delivery($0, of: group.number, withOwner: false) })
        }
        let released: Range<Int> = elements.pending(of: Delivery.noConsumer, in: group.number)
        return Self.map(
            [
                Label.name, .bytes(element.name(after: 1).bytes),
                Label.lastDeliveredID, .bytes(group.last.text),
                Label.entriesRead, .number(group.read),
                Label.lag, .number(progress.lag(of: group)),
                .word("pel-count"), .count(deliveries),
            ] + newerField("nacked-count", .count(released)) + [Label.pending],
            list(deliveries.prefix(most)) { delivery($0, of: group.number, withOwner: true) },
            .answer(.reply(Label.consumers)), consumers)
    }

    /// A field that machine versions before 11 leave out.
    private func newerField(_ name: StaticString, _ value: KVReply) -> [KVReply] {
        semantics.has(.redis8Replies) ? [.word(name), value] : []
    }

    private func delivery(_ element: Element, of group: UInt64, withOwner: Bool) -> Part {
        let id = element.entryID
        guard let its = elements.delivery(of: id, to: group) else { return .answer(.reply(.null)) }
        var fields = [KVReply.bytes(id.text)]
        if withOwner {
            fields.append(.bytes(elements.name(ofConsumer: its.consumer, of: group).bytes))
        }
        return .answer(
            .reply(.array(fields + [clientTime(its.reportedTime), .integer(its.count)])))
    }

    /// Converts a cluster time to the time that clients see. The values 0 and -1 mean no time, and stay unchanged.
    private func clientTime(_ time: Int64) -> KVReply {
        .integer(time > 0 ? max(0, time.shifted(by: -lead)) : time)
    }

    private func list(_ places: Range<Int>, _ item: @escaping (Element) -> Part) -> Part {
        .list(count: places.count, nil) { item(elements.element(at: places.lowerBound + $0)) }
    }

    private static func map(_ first: [KVReply], _ rest: Part...) -> Part {
        let items = first.map { Part.answer(.reply($0)) } + rest
        return .list(count: items.count, .map) { items[$0] }
    }
}

/// The names in the replies. Allocating them for each reply would cost more than its lookups.
private enum Label {
    static let name: KVReply = .word("name")
    static let consumers: KVReply = .word("consumers")
    static let pending: KVReply = .word("pending")
    static let lastDeliveredID: KVReply = .word("last-delivered-id")
    static let entriesRead: KVReply = .word("entries-read")
    static let lag: KVReply = .word("lag")
    static let idle: KVReply = .word("idle")
    static let inactive: KVReply = .word("inactive")
    static let length: KVReply = .word("length")
    static let radixTreeKeys: KVReply = .word("radix-tree-keys")
    static let radixTreeNodes: KVReply = .word("radix-tree-nodes")
    static let lastGeneratedID: KVReply = .word("last-generated-id")
    static let maxDeletedEntryID: KVReply = .word("max-deleted-entry-id")
    static let entriesAdded: KVReply = .word("entries-added")
    static let recordedFirstEntryID: KVReply = .word("recorded-first-entry-id")
    static let idmpDuration: KVReply = .word("idmp-duration")
    static let idmpMaxsize: KVReply = .word("idmp-maxsize")
    static let pidsTracked: KVReply = .word("pids-tracked")
    static let iidsTracked: KVReply = .word("iids-tracked")
    static let iidsAdded: KVReply = .word("iids-added")
    static let iidsDuplicates: KVReply = .word("iids-duplicates")
    static let groups: KVReply = .word("groups")
    static let firstEntry: KVReply = .word("first-entry")
    static let lastEntry: KVReply = .word("last-entry")
}

extension KVReply {
    fileprivate static func word(_ text: StaticString) -> KVReply {
        .bytes(text.withUTF8Buffer { unsafe Array($0) })
    }

    fileprivate static func number(_ number: Int64?) -> KVReply {
        number.map { .integer($0) } ?? .null
    }

    fileprivate static func count(_ places: Range<Int>) -> KVReply {
        .integer(Int64(places.count))
    }
}
