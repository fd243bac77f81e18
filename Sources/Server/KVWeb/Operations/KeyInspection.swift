// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP
internal import SwiftRaftJSON

/// `GET /v1/key`: the type, size, TTL and revision of a key, and a page of its contents.
struct KeyInspection: WebOperation {
    private enum Round {
        case start, type
        case contents(KeyType)
        case fieldTTLs([(StoreReply, StoreReply)])
    }

    private let key: [UInt8]
    private let limit: Int
    private let after: String?
    private var round: Round = .start
    private var members: [(name: String, value: JSON)] = []
    private var next: String?
    private var warnings = Warnings()

    init(key: [UInt8], _ query: inout QueryParameters) throws(WebError) {
        self.key = key
        limit = try query.integer("limit", in: 0...1000) ?? 100
        after = try query.text("after")
    }

    mutating func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep {
        switch round {
        case .start:
            round = .type
            return .send([StoreCommand("TYPE", key)])
        case .type:
            guard let type = KeyType(try replies[0].checked()) else { throw .keyNotFound }
            round = .contents(type)
            // The revision is read first. If the key changes during the round, a write with that revision fails.
            let facts: [StoreCommand] = [
                StoreCommand("KV.REVISION", key), StoreCommand("PTTL", key),
                StoreCommand("MEMORY", "USAGE", key), type.sizeCommand(for: key),
            ]
            return .send(facts + (limit == 0 ? [] : try pageCommands(for: type)))
        case .contents(let type):
            let size: Int = try takeFacts(replies, of: type)
            return limit == 0 ? respond() : try takePage(Array(replies[4...]), of: type, size: size)
        case .fieldTTLs(let fields): return try takeFieldTTLs(replies[0], of: fields)
        }
    }

    /// The index of the page's first element in a list or sorted set.
    private var offset: Int { after.flatMap { Int($0) } ?? 0 }

    private func pageCommands(for type: KeyType) throws(WebError) -> [StoreCommand] {
        if let after, type != .stream, UInt64(after).map({ $0 < 1 << 62 }) != true {
            throw .invalidCursor(after)
        }
        let last: Int = offset &+ limit &- 1
        return switch type {
        case .string: [StoreCommand("GETRANGE", key, 0, longestString - 1)]
        case .json: [StoreCommand("JSON.GET", key)]
        case .bloom: [StoreCommand("BF.INFO", key)]
        case .hash: [StoreCommand("HSCAN", key, offset, "COUNT", limit)]
        case .set: [StoreCommand("SSCAN", key, offset, "COUNT", limit)]
        case .list: [StoreCommand("LRANGE", key, offset, last)]
        case .zset: [StoreCommand("ZRANGE", key, offset, last, "WITHSCORES")]
        case .stream:
            [
                // The extra entry shows whether another page follows.
                StoreCommand("XRANGE", key, after.map { "(" + $0 } ?? "-", "+", "COUNT", limit + 1),
                StoreCommand("XINFO", "GROUPS", key),
            ]
        }
    }

    /// - Returns: The size of the key.
    private mutating func takeFacts(_ replies: [StoreReply], of type: KeyType) throws(WebError)
        -> Int
    {
        guard !replies.contains(where: { $0.error?.hasPrefix("WRONGTYPE") == true }) else {
            throw WebError(.conflict, "CHANGED", "the key's type has just changed; read it again")
        }
        guard let revision = try replies[0].checked().integer, revision != 0 else {
            throw .keyNotFound
        }
        members = [
            ("key", ByteString(bytes: key, length: key.count).json),
            ("type", .string(type.rawValue)), ("size", try replies[3].checked().json),
            ("memoryBytes", try warnings.tolerate(replies[2], for: "memory").json),
            ("ttl", try replies[1].checked().ttl), ("revision", .string(String(revision))),
        ]
        return Int(replies[3].integer ?? 0)
    }

    private mutating func takePage(
        _ replies: [StoreReply], of type: KeyType, size: Int
    ) throws(WebError) -> OperationStep {
        let page: StoreReply = try replies[0].checked()
        if type == .hash || type == .set, page[0].text != "0" { next = page[0].text }
        if type == .list || type == .zset, offset + limit < size { next = String(offset + limit) }
        switch type {
        case .string:
            let bytes: [UInt8] = page.string?.bytes ?? []
            members.append(("value", ByteString(bytes: bytes, length: max(size, bytes.count)).json))
            return respond()
        case .json:
            members.append(("value", page.json))
            return respond()
        case .hash:
            let fields: [(StoreReply, StoreReply)] = page[1].pairs
            guard !fields.isEmpty else { return respond(elements: []) }
            var command = StoreCommand("HPTTL", key, "FIELDS", fields.count)
            for (name, _) in fields { command.append(name.string?.bytes ?? []) }
            round = .fieldTTLs(fields)
            return .send([command])
        case .bloom:
            return respond(elements: page.pairs.map { ["property": $0.json, "number": $1.json] })
        case .set: return respond(elements: page[1].elements.map { ["member": $0.json] })
        case .list:
            return respond(
                elements: zip(offset..., page.elements).map {
                    ["index": .integer($0), "value": $1.json]
                })
        case .zset:
            return respond(elements: page.pairs.map { ["member": $0.json, "score": $1.json] })
        case .stream:
            if page.elements.count > limit { next = page[limit - 1][0].text }
            let groups: StoreReply = try warnings.tolerate(replies[1], for: "consumer groups")
            members.append(("groups", .array(groups.elements.map(Self.group))))
            return respond(elements: page.elements.prefix(limit).map(Self.entry))
        }
    }

    private mutating func takeFieldTTLs(
        _ reply: StoreReply, of fields: [(StoreReply, StoreReply)]
    ) throws(WebError) -> OperationStep {
        let ttls: StoreReply = try warnings.tolerate(reply, for: "field TTLs")
        // A machine version that refuses HPTTL has no field TTLs. After NOPERM, the TTLs are unknown.
        let areKnown: Bool = reply.error?.hasPrefix("NOPERM") != true
        return respond(
            elements: fields.enumerated().map { index, field in
                let hasTTL: Bool = areKnown && field.0.string?.isComplete == true
                return .object(
                    [("field", field.0.json), ("value", field.1.json)]
                        + (hasTTL ? [("ttl", ttls[index].ttl)] : []))
            })
    }

    private static func entry(_ entry: StoreReply) -> JSON {
        ["id": entry[0].json, "fields": entry[1].fieldsJSON]
    }

    private static func group(_ group: StoreReply) -> JSON {
        func value(_ name: String) -> JSON {
            group.pairs.first { $0.0.text == name }?.1.json ?? .null
        }
        return [
            "name": value("name"), "consumers": value("consumers"), "pending": value("pending"),
            "lastDeliveredId": value("last-delivered-id"), "lag": value("lag"),
        ]
    }

    private func respond(elements: [JSON]? = nil) -> OperationStep {
        var all: [(name: String, value: JSON)] = members
        if let elements { all.append(("elements", .array(elements))) }
        return .respond(.object(all + [("next", .string(next)), ("warnings", warnings.json)]))
    }
}
