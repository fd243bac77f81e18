// SPDX-License-Identifier: Apache-2.0

import Raft

/// A command on the stream of a ``StreamWorkload``.
enum StreamCommand {
    /// Which entries are trimmed.
    enum Threshold {
        case length(Int)
        case minimum(StreamID)

        fileprivate var words: [String] {
            switch self {
            case .length(let count): ["MAXLEN", "\(count)"]
            case .minimum(let id): ["MINID", "\(id)"]
            }
        }
    }

    /// The arguments of `XCLAIM` and `XAUTOCLAIM`.
    struct Claim {
        let consumer: String
        let minimumIdle: Int64
        let isJustID: Bool
        var isForced = false
        var idle: Int64?
        var retryCount: Int?

        fileprivate var options: [String] {
            var words = isJustID ? ["JUSTID"] : []
            if isForced { words.append("FORCE") }
            if let idle { words += ["IDLE", "\(idle)"] }
            if let retryCount { words += ["RETRYCOUNT", "\(retryCount)"] }
            return words
        }
    }

    /// A command about one consumer group.
    enum GroupCommand {
        /// Without an id, at the end of the stream.
        case create(at: StreamID?)
        case setID(StreamID?)
        case destroy
        case createConsumer(String)
        case deleteConsumer(String)
        case readNew(consumer: String, count: Int, isNoAck: Bool)
        case readHistory(consumer: String, after: StreamID, count: Int)
        case acknowledge([StreamID])
        case claim([StreamID], Claim)
        case autoClaim(from: StreamID, count: Int, Claim)
        case pendingSummary
        case pending(from: StreamID, count: Int, minimumIdle: Int64, consumer: String?)
        case consumers
    }

    /// Without an id, the server generates one.
    case add(StreamID?, value: String, Threshold?)
    /// The server generates only the sequence number.
    case addInMillisecond(Int64, value: String)
    case delete([StreamID])
    case trim(Threshold)
    case range(after: StreamID, count: Int)
    case reverseRange(through: StreamID, count: Int)
    case read(after: StreamID, count: Int)
    case streamInfo
    case groupInfo
    case group(String, GroupCommand)

    func words(key: String) -> [String] {
        switch self {
        case .add(let id, let value, let threshold):
            ["XADD", key] + (threshold?.words ?? []) + [id?.description ?? "*", "f", value]
        case .delete(let ids): ["XDEL", key] + ids.map(\.description)
        case .addInMillisecond(let time, let value): ["XADD", key, "\(time)-*", "f", value]
        case .trim(let threshold): ["XTRIM", key] + threshold.words
        case .range(let id, let count): ["XRANGE", key, "(\(id)", "+", "COUNT", "\(count)"]
        case .reverseRange(let id, let count):
            ["XREVRANGE", key, "\(id)", "-", "COUNT", "\(count)"]
        case .read(let id, let count): ["XREAD", "COUNT", "\(count)", "STREAMS", key, "\(id)"]
        case .streamInfo: ["XINFO", "STREAM", key]
        case .groupInfo: ["XINFO", "GROUPS", key]
        case .group(let group, let command): Self.words(command, key, group)
        }
    }

    private static func words(_ command: GroupCommand, _ key: String, _ group: String) -> [String] {
        switch command {
        case .create(let id):
            return ["XGROUP", "CREATE", key, group, id?.description ?? "$", "MKSTREAM"]
        case .setID(let id): return ["XGROUP", "SETID", key, group, id?.description ?? "$"]
        case .destroy: return ["XGROUP", "DESTROY", key, group]
        case .createConsumer(let name): return ["XGROUP", "CREATECONSUMER", key, group, name]
        case .deleteConsumer(let name): return ["XGROUP", "DELCONSUMER", key, group, name]
        case .readNew(let consumer, let count, let isNoAck):
            let options = ["COUNT", "\(count)"] + (isNoAck ? ["NOACK"] : [])
            return ["XREADGROUP", "GROUP", group, consumer] + options + ["STREAMS", key, ">"]
        case .readHistory(let consumer, let id, let count):
            return [
                "XREADGROUP", "GROUP", group, consumer, "COUNT", "\(count)", "STREAMS", key,
                "\(id)",
            ]
        case .acknowledge(let ids): return ["XACK", key, group] + ids.map(\.description)
        case .claim(let ids, let claim):
            let head = ["XCLAIM", key, group, claim.consumer, "\(claim.minimumIdle)"]
            return head + ids.map(\.description) + claim.options
        case .autoClaim(let id, let count, let claim):
            let head = ["XAUTOCLAIM", key, group, claim.consumer, "\(claim.minimumIdle)"]
            return head + ["\(id)", "COUNT", "\(count)"] + claim.options
        case .pendingSummary: return ["XPENDING", key, group]
        case .pending(let id, let count, let idle, let consumer):
            let words = ["XPENDING", key, group, "IDLE", "\(idle)", "\(id)", "+", "\(count)"]
            return words + (consumer.map { [$0] } ?? [])
        case .consumers: return ["XINFO", "CONSUMERS", key, group]
        }
    }
}

// MARK: - Drawing

extension StreamCommand {
    static let consumers = ["a", "b", "c"]

    /// Draws a command whose ids are mostly those of the model's recent or pending entries.
    static func draw(_ random: inout SplitMix64, for model: StreamModel, value: String) -> Self {
        let ids = (0..<random.number(in: 1...3)).map { _ in random.one(of: model.recentIDs) }
        let count = random.number(in: 1...8)
        let threshold: Threshold =
            random.isOne(in: 3) ? .minimum(model.recentIDs[0]) : .length(random.number(in: 0...60))
        switch random.next(below: 54) {
        case 0..<10, 18..<23: return .add(nil, value: value, nil)
        case 23: return .delete([random.one(of: model.recentIDs.suffix(3))])
        case 10: return .add(nil, value: value, threshold)
        case 11: return .add(model.recentIDs.last?.next, value: value, nil)
        case 24: return .addInMillisecond(ids[0].milliseconds + Int64(count) / 4, value: value)
        case 12: return .delete(ids)
        case 13: return .trim(threshold)
        case 14: return .range(after: ids[0], count: count)
        case 15: return .reverseRange(through: ids[0], count: count)
        case 16: return .read(after: ids[0], count: count)
        case 17: return .streamInfo
        case _:
            let group = random.isOne(in: 4) ? "second" : "first"
            let pending = model.pendingIDs(of: group)
            let chosen = ids.map {
                pending.isEmpty || random.isOne(in: 4) ? $0 : random.one(of: pending)
            }
            return .group(group, draw(&random, ids: chosen, count: count))
        }
    }

    private static func draw(_ random: inout SplitMix64, ids: [StreamID], count: Int)
        -> GroupCommand
    {
        let consumer = random.one(of: consumers)
        let start = random.isOne(in: 2) ? StreamID() : ids[0]
        let idle: Int64 = random.one(of: [0, 0, 1, 500, 2000])
        var claim = Claim(consumer: consumer, minimumIdle: idle, isJustID: random.isOne(in: 2))
        switch random.next(below: 48) {
        case 0..<12: return .readNew(consumer: consumer, count: count, isNoAck: random.isOne(in: 6))
        case 12..<17: return .readHistory(consumer: consumer, after: start, count: count)
        case 17..<23: return .acknowledge(ids)
        case 23..<29:
            claim.isForced = random.isOne(in: 3)
            if random.isOne(in: 4) { claim.idle = random.one(of: [1, 500, 2000]) }
            if random.isOne(in: 4) { claim.retryCount = random.number(in: 0...5) }
            return .claim(ids, claim)
        case 29..<35: return .autoClaim(from: start, count: random.one(of: [1, 2, count]), claim)
        case 35..<37: return .pendingSummary
        case 37..<40:
            let owner = random.isOne(in: 2) ? consumer : nil
            return .pending(from: start, count: count, minimumIdle: idle, consumer: owner)
        case 40: return .createConsumer(consumer)
        case 41, 42: return .deleteConsumer(consumer)
        case 43, 44: return .setID(random.isOne(in: 4) ? nil : ids[0])
        case 45 where random.isOne(in: 3): return .destroy
        case _: return .create(at: random.isOne(in: 2) ? nil : start)
        }
    }
}
