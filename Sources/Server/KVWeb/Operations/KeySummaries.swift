// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// `GET /v1/keys`: a page of keys with their types, sizes and TTLs.
struct KeySummaries: WebOperation {
    private enum Round { case start, scan, types, sizes }

    private struct Summary {
        let key: ByteString
        /// Nil if the user may not read the key.
        var type: KeyType?
        var ttl: JSON = .null
        var memory: JSON = .null
        var size: JSON = .null
    }

    private let scan: StoreCommand
    private var round: Round = .start
    private var summaries: [Summary] = []
    private var next: String?
    private var warnings = Warnings()

    init(scan: StoreCommand) { self.scan = scan }

    mutating func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep {
        let commands: [StoreCommand]
        switch round {
        case .start: (round, commands) = (.scan, [scan])
        case .scan: (round, commands) = (.types, try takeKeys(replies[0]))
        case .types: (round, commands) = (.sizes, try takeTypes(replies))
        case .sizes:
            try takeSizes(replies)
            commands = []
        }
        return commands.isEmpty ? .respond(json) : .send(commands)
    }

    private mutating func takeKeys(_ reply: StoreReply) throws(WebError) -> [StoreCommand] {
        try reply.checked()
        next = reply[0].text == "0" ? nil : reply[0].text
        summaries = reply[1].elements.compactMap(\.string).map { Summary(key: $0) }
        return summaries.flatMap { summary -> [StoreCommand] in
            let key: [UInt8] = summary.key.bytes
            return [
                StoreCommand("TYPE", key), StoreCommand("PTTL", key),
                StoreCommand("MEMORY", "USAGE", key),
            ]
        }
    }

    private mutating func takeTypes(_ replies: [StoreReply]) throws(WebError) -> [StoreCommand] {
        var existing: [Summary] = []
        for (index, var summary) in summaries.enumerated() where replies[3 * index].text != "none" {
            summary.type = KeyType(try warnings.tolerate(replies[3 * index], for: "some keys"))
            if summary.type != nil {
                summary.ttl = try warnings.tolerate(replies[3 * index + 1], for: "TTLs").ttl
                summary.memory = try warnings.tolerate(replies[3 * index + 2], for: "memory").json
            }
            existing.append(summary)
        }
        summaries = existing
        return summaries.compactMap { $0.type?.sizeCommand(for: $0.key.bytes) }
    }

    private mutating func takeSizes(_ replies: [StoreReply]) throws(WebError) {
        let typed: [Int] = summaries.indices.filter { summaries[$0].type != nil }
        // A key may have been replaced by one of another type since the previous round.
        for (index, reply) in zip(typed, replies) where reply.error?.hasPrefix("WRONGTYPE") != true
        {
            summaries[index].size = try warnings.tolerate(reply, for: "sizes").json
        }
    }

    private var json: JSON {
        let keys: [JSON] = summaries.map {
            [
                "key": $0.key.json, "type": .string($0.type?.rawValue), "size": $0.size,
                "memoryBytes": $0.memory, "ttl": $0.ttl,
            ]
        }
        return ["keys": .array(keys), "next": .string(next), "warnings": warnings.json]
    }
}
