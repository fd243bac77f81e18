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
        let word = call.next().text
        let subcommand = word.lowercased()
        let isRight =
            switch subcommand {
            case "stream": [1, 2, 4].contains(call.count)
            case "groups": call.count == 1
            case "consumers": call.count == 2
            case _: throw KVError("ERR unknown subcommand '\(word)'. Try XINFO HELP.")
            }
        guard isRight else {
            throw KVError("ERR wrong number of arguments for 'xinfo|\(subcommand)' command")
        }
        key = call.next()
        switch subcommand {
        case "groups": subject = .groups
        case "consumers": subject = .consumers(of: call.next())
        case _ where call.isEmpty: subject = .stream(full: nil)
        case _:
            guard call.take("FULL") else { throw .syntax }
            var count = 10
            if !call.isEmpty {
                guard call.take("COUNT") else { throw .syntax }
                let number = try call.integer()
                if number >= 0 { count = Int(number) }
            }
            subject = .stream(full: count == 0 ? .max : count)
        }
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
                        .word("name"), .bytes(element.name(after: 1).bytes),
                        .word("consumers"), .count(elements.consumers(of: group.number)),
                        .word("pending"), .count(elements.deliveries(of: group.number)),
                        .word("last-delivered-id"), .bytes(group.last.text),
                        .word("entries-read"), .number(group.read),
                        .word("lag"), .number(progress.lag(of: group)),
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
                    .word("name"), .bytes(element.name(after: 9).bytes),
                    .word("pending"), .count(elements.pending(of: consumer.number, in: group)),
                    .word("idle"), .integer(max(0, now - consumer.seen)),
                ]
                if semantics.has(.redis8Replies) {
                    fields += [
                        .word("inactive"), .integer(consumer.active.map { max(0, now - $0) } ?? -1),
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
            .word("length"), .integer(Int64(count)),
            .word("radix-tree-keys"), .integer(pieces),
            .word("radix-tree-nodes"), .integer(pieces + 1),
            .word("last-generated-id"), .bytes(head.last.text),
            .word("max-deleted-entry-id"), .bytes(head.lastDeleted.text),
            .word("entries-added"), .integer(head.added),
            .word("recorded-first-entry-id"), .bytes(progress.first.text),
        ]
    }

    private static func idempotency(of elements: Elements, at now: Int64) -> [KVReply] {
        let (settings, tracked) = (elements.idempotency, elements.trackedCounts(at: now))
        return [
            .word("idmp-duration"), .integer(settings.duration),
            .word("idmp-maxsize"), .integer(settings.maximumSize),
            .word("pids-tracked"), .integer(Int64(tracked.producers)),
            .word("iids-tracked"), .integer(Int64(tracked.records)),
            .word("iids-added"), .integer(settings.added),
            .word("iids-duplicates"), .integer(settings.duplicates),
        ]
    }

    /// The number of groups, and the first and the last entry.
    private static func edges(of elements: Elements) -> [KVReply] {
        let entries = elements.entries()
        func entry(_ place: Int) -> KVReply {
            entries.isEmpty ? .null : KVReply(elements.element(at: place).entry)
        }
        return [
            .word("groups"), .count(elements.groups),
            .word("first-entry"), entry(entries.lowerBound),
            .word("last-entry"), entry(entries.upperBound - 1),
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
                .answer(.reply(.word("groups"))), list(elements.groups, group))
            let builder = ReplyBuilder(report, semantics, isLimited: true)
            return .inParts(in: keyspace) { builder.proceed(&$1).map(KVAnswer.reply) }
        }
        let head = outline + [.word("entries"), KVReply(.elements(entries)), .word("groups")]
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
                    .word("name"), .bytes(element.name(after: 9).bytes),
                    .word("seen-time"), clientTime(element.consumer.seen),
                ] + newerField("active-time", clientTime(element.consumer.active ?? -1)) + [
                    .word("pel-count"), .count(pending), .word("pending"),
                ], list(shown) { delivery($0, of: group.number, withOwner: false) })
        }
        let released: Range<Int> = elements.pending(of: Delivery.noConsumer, in: group.number)
        return Self.map(
            [
                .word("name"), .bytes(element.name(after: 1).bytes),
                .word("last-delivered-id"), .bytes(group.last.text),
                .word("entries-read"), .number(group.read),
                .word("lag"), .number(progress.lag(of: group)),
                .word("pel-count"), .count(deliveries),
            ] + newerField("nacked-count", .count(released)) + [.word("pending")],
            list(deliveries.prefix(most)) { delivery($0, of: group.number, withOwner: true) },
            .answer(.reply(.word("consumers"))), consumers)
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

extension KVReply {
    fileprivate static func word(_ text: StaticString) -> KVReply {
        .bytes(Array(text.description.utf8))
    }

    fileprivate static func number(_ number: Int64?) -> KVReply {
        number.map { .integer($0) } ?? .null
    }

    fileprivate static func count(_ places: Range<Int>) -> KVReply {
        .integer(Int64(places.count))
    }
}
