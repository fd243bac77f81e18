// SPDX-License-Identifier: Apache-2.0

import RESP

/// A model of one consumer group of a Redis stream. It shares no code with the store.
struct ConsumerGroupModel {
    private struct PendingEntry {
        var consumer: String
        var deliveredAt: Int64
        var deliveries = 1
    }

    private(set) var lastDelivered: StreamID
    /// True if the group started at 0-0 and has not been moved, so that the server can count what it has read.
    private(set) var isCounted: Bool
    private var pending: [StreamID: PendingEntry] = [:]
    /// When each consumer was last seen.
    private var consumers: [String: Int64] = [:]

    init(at id: StreamID) { (lastDelivered, isCounted) = (id, id == StreamID()) }

    var pendingIDs: [StreamID] { pending.keys.sorted() }
    var consumerCount: Int { consumers.count }

    /// Executes a command on a group that exists, and returns the reply.
    mutating func execute(
        _ command: StreamCommand.GroupCommand, in stream: StreamEntries, at now: Int64
    ) -> Value {
        switch command {
        case .create: return .error("BUSYGROUP")
        case .destroy: return .number(1)
        case .setID(let id):
            (lastDelivered, isCounted) = (id ?? stream.lastID, false)
            return .word("OK")
        case .createConsumer(let name):
            guard consumers[name] == nil else { return .number(0) }
            consumers[name] = now
            return .number(1)
        case .deleteConsumer(let name):
            let owned = pendingIDs(of: name)
            for id in owned { pending[id] = nil }
            consumers[name] = nil
            return .number(owned.count)
        case .readNew(let consumer, let count, let isNoAck):
            consumers[consumer] = now
            let ids = stream.ids.filter { $0 > lastDelivered }.prefix(count)
            guard let last = ids.last else { return .null }
            lastDelivered = last
            for id in ids where !isNoAck {
                pending[id] = PendingEntry(consumer: consumer, deliveredAt: now)
            }
            return stream.readReply(ids)
        case .readHistory(let consumer, let start, let count):
            consumers[consumer] = now
            let ids = pendingIDs(of: consumer).filter { $0 > start }.prefix(count)
            for id in ids where stream.contains(id) {
                pending[id]?.deliveredAt = now
                pending[id]?.deliveries += 1
            }
            return stream.readReply(ids)
        case .acknowledge(let ids):
            return .number(ids.compactMap { pending.removeValue(forKey: $0) }.count)
        case .claim(let ids, let claim):
            consumers[claim.consumer] = now
            return .array(ids.compactMap { take(claim, $0, in: stream, at: now) })
        case .autoClaim(let start, let count, let claim):
            consumers[claim.consumer] = now
            return autoClaim(claim, from: start, count: count, in: stream, at: now)
        case .pendingSummary: return summary
        case .pending(let start, let count, let minimumIdle, let consumer):
            let ids = consumer.map(pendingIDs(of:)) ?? pendingIDs
            let rows = ids.compactMap { id -> Value? in
                guard id >= start, let entry = pending[id], now - entry.deliveredAt >= minimumIdle
                else { return nil }
                return .array([
                    .word(id), .word(entry.consumer), .integer(now - entry.deliveredAt),
                    .number(entry.deliveries),
                ])
            }
            return .array(Array(rows.prefix(count)))
        case .consumers:
            return .array(
                consumers.sorted { $0.key < $1.key }.map { name, seen in
                    .array([.word(name), .number(pendingIDs(of: name).count), .integer(now - seen)])
                })
        }
    }

    private func pendingIDs(of consumer: String) -> [StreamID] {
        pendingIDs.filter { pending[$0]?.consumer == consumer }
    }

    private var summary: Value {
        let ids = pendingIDs
        guard let first = ids.first, let last = ids.last else {
            return .array([.number(0), .null, .null, .null])
        }
        let owners = Set(pending.values.map(\.consumer)).sorted().map {
            Value.array([.word($0), .number(pendingIDs(of: $0).count)])
        }
        return .array([.number(ids.count), .word(first), .word(last), .array(owners)])
    }

    /// Claims one entry, or drops it if it has been deleted from the stream.
    /// - Returns: The entry's part of the reply; nil if it was not claimed.
    private mutating func take(
        _ claim: StreamCommand.Claim, _ id: StreamID, in stream: StreamEntries, at now: Int64
    ) -> Value? {
        guard stream.contains(id) else {
            pending[id] = nil
            return nil
        }
        let old = pending[id]
        guard old.map({ now - $0.deliveredAt >= claim.minimumIdle }) ?? claim.isForced else {
            return nil
        }
        let deliveries = (old?.deliveries ?? 1) + (claim.isJustID ? 0 : 1)
        pending[id] = PendingEntry(
            consumer: claim.consumer, deliveredAt: now - (claim.idle ?? 0),
            deliveries: claim.retryCount ?? deliveries)
        return claim.isJustID ? .word(id) : stream.entry(id)
    }

    private mutating func autoClaim(
        _ claim: StreamCommand.Claim, from start: StreamID, count: Int, in stream: StreamEntries,
        at now: Int64
    ) -> Value {
        var rest = pendingIDs.filter { $0 >= start }[...]
        var claimed: [Value] = []
        var deleted: [Value] = []
        for _ in 0..<10 * count where claimed.count + deleted.count < count {
            guard let id = rest.popFirst() else { break }
            if let reply = take(claim, id, in: stream, at: now) { claimed.append(reply) }
            if !stream.contains(id) { deleted.append(.word(id)) }
        }
        return .array([.word(rest.first ?? StreamID()), .array(claimed), .array(deleted)])
    }
}
