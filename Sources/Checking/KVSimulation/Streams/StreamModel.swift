// SPDX-License-Identifier: Apache-2.0

import RESP

/// The entries of a ``StreamModel``.
struct StreamEntries {
    let key: String
    /// The ids of all entries that were ever added, in order.
    fileprivate(set) var added: [StreamID] = []
    fileprivate var values: [StreamID: String] = [:]

    var ids: [StreamID] { values.keys.sorted() }
    var lastID: StreamID { added.last ?? StreamID() }

    func contains(_ id: StreamID) -> Bool { values[id] != nil }

    /// An entry as it appears in a reply. A deleted entry has no fields.
    func entry(_ id: StreamID) -> Value {
        .array([.word(id), values[id].map { .array([.word("f"), .word($0)]) } ?? .null])
    }

    /// The reply of `XREAD` or `XREADGROUP`.
    func readReply(_ ids: some Sequence<StreamID>) -> Value {
        .array([.array([.word(key), .array(ids.map(entry))])])
    }
}

/// A model of a Redis stream with its consumer groups. It shares no code with the store.
struct StreamModel {
    private var entries: StreamEntries
    private var groups: [String: ConsumerGroupModel] = [:]
    private var highestDeleted = StreamID()

    init(key: String) { entries = StreamEntries(key: key) }

    /// The ids of the latest entries, deleted or not. There is at least one.
    var recentIDs: [StreamID] { entries.added.isEmpty ? [StreamID()] : entries.added.suffix(24) }

    func pendingIDs(of group: String) -> [StreamID] { groups[group]?.pendingIDs ?? [] }

    /// Executes a command at a cluster time.
    /// - Parameter reply: The server's reply, or null if it is not known.
    /// - Returns: The part of that reply which the model predicts, and the prediction.
    mutating func execute(_ command: StreamCommand, at now: Int64, reply: Value) -> (
        found: Value, expected: Value
    ) {
        switch command {
        case .add(let wanted, let value, let threshold):
            let id = wanted ?? max(StreamID(milliseconds: now), entries.lastID.next)
            guard id > entries.lastID else { return (reply, .error("ERR")) }
            entries.added.append(id)
            entries.values[id] = value
            if let threshold { _ = trim(threshold) }
            return (reply, .word(id))
        case .addInMillisecond(let time, let value):
            let id =
                time == entries.lastID.milliseconds
                ? entries.lastID.next : StreamID(milliseconds: time)
            return execute(.add(id, value: value, nil), at: now, reply: reply)
        case .delete(let ids):
            let deleted = Set(ids).filter(entries.contains)
            for id in deleted { entries.values[id] = nil }
            highestDeleted = deleted.reduce(highestDeleted, max)
            return (reply, .number(deleted.count))
        case .trim(let threshold): return (reply, .number(trim(threshold)))
        case .range(let start, let count):
            return (
                reply, .array(entries.ids.filter { $0 > start }.prefix(count).map(entries.entry))
            )
        case .reverseRange(let end, let count):
            let ids = entries.ids.filter { $0 <= end }.reversed().prefix(count)
            return (reply, .array(ids.map(entries.entry)))
        case .read(let start, let count):
            let ids = entries.ids.filter { $0 > start }.prefix(count)
            return (reply, ids.isEmpty ? .null : entries.readReply(ids))
        case .streamInfo: return streamInfo(reply)
        case .groupInfo: return groupInfo(reply)
        case .group(let name, let command):
            let expected = execute(command, on: name, at: now)
            guard case .consumers = command, let rows = reply.elements else {
                return (reply, expected)
            }
            return (
                .array(rows.map { Self.fields(["name", "pending", "idle"], of: $0) }), expected
            )
        }
    }

    private mutating func execute(
        _ command: StreamCommand.GroupCommand, on name: String, at now: Int64
    ) -> Value {
        if let reply = groups[name]?.execute(command, in: entries, at: now) {
            if case .destroy = command { groups[name] = nil }
            return reply
        }
        switch command {
        case .create(let id):
            groups[name] = ConsumerGroupModel(at: id ?? entries.lastID)
            return .word("OK")
        case .destroy, .acknowledge: return .number(0)
        case .setID, .createConsumer, .deleteConsumer, .readNew, .readHistory, .claim, .autoClaim,
            .pendingSummary, .pending, .consumers:
            return .error("NOGROUP")
        }
    }

    private mutating func trim(_ threshold: StreamCommand.Threshold) -> Int {
        let trimmed: [StreamID] =
            switch threshold {
            case .length(let count): entries.ids.dropLast(count)
            case .minimum(let id): entries.ids.filter { $0 < id }
            }
        for id in trimmed { entries.values[id] = nil }
        return trimmed.count
    }

    private static func fields(_ names: [String], of map: Value) -> Value {
        .array(names.map { map[field: $0] })
    }

    private func streamInfo(_ reply: Value) -> (found: Value, expected: Value) {
        let ids = entries.ids
        let fields: [(name: String, value: Value)] = [
            ("length", .number(ids.count)), ("last-generated-id", .word(entries.lastID)),
            ("max-deleted-entry-id", .word(highestDeleted)),
            ("entries-added", .number(entries.added.count)), ("groups", .number(groups.count)),
            ("recorded-first-entry-id", .word(ids.first ?? StreamID())),
            ("first-entry", ids.first.map(entries.entry) ?? .null),
            ("last-entry", ids.last.map(entries.entry) ?? .null),
        ]
        return (Self.fields(fields.map(\.name), of: reply), .array(fields.map(\.value)))
    }

    /// `entries-read` and `lag` must be the true numbers. They may be nil after `XDEL`, or for a group that was placed at an id.
    private func groupInfo(_ reply: Value) -> (found: Value, expected: Value) {
        let names = ["name", "consumers", "pending", "last-delivered-id", "entries-read", "lag"]
        let rows = groups.sorted { $0.key < $1.key }.enumerated().map { position, item -> Value in
            let (group, row) = (item.value, reply[position: position])
            let read = entries.added.count { $0 <= group.lastDelivered }
            let lag = entries.ids.count { $0 > group.lastDelivered }
            let isKnown = group.isCounted && highestDeleted == StreamID()
            return .array([
                .word(item.key), .number(group.consumerCount), .number(group.pendingIDs.count),
                .word(group.lastDelivered),
                row[field: "entries-read"] == .null && (!isKnown || read == 0)
                    ? .null : .number(read),
                row[field: "lag"] == .null && !isKnown ? .null : .number(lag),
            ])
        }
        return (.array((reply.elements ?? []).map { Self.fields(names, of: $0) }), .array(rows))
    }
}

extension Value {
    static func word(_ text: some CustomStringConvertible) -> Value {
        .simpleString(text.description)
    }

    static func number(_ count: Int) -> Value { .integer(Int64(count)) }
}
