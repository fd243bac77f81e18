// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// `GET /v1/indexes` or `GET /v1/search`, which take one command each.
enum IndexQuery: WebOperation {
    case list
    case search(StoreCommand, hasFields: Bool)

    init(search query: inout QueryParameters) throws(WebError) {
        var command: StoreCommand = StoreCommand(
            "FT.SEARCH", try query.required("index"), try query.bytes("query") ?? Array("*".utf8),
            "DIALECT", 2, "LIMIT", try query.integer("offset", in: 0...1_000_000) ?? 0,
            try query.integer("limit", in: 0...1000) ?? 10)
        if let field = try query.bytes("sort") {
            command.append("SORTBY", field, try query.flag("descending") ? "DESC" : "ASC")
        }
        let hasFields: Bool = try !query.flag("keys-only")
        let fields: [[UInt8]] = hasFields ? query.all("field") : []
        if !hasFields { command.append("NOCONTENT") }
        if !fields.isEmpty { command.append("RETURN", fields.count) }
        for field in fields { command.append(field) }
        self = .search(command, hasFields: hasFields)
    }

    func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep {
        switch self {
        case .list:
            guard let reply = replies.first else { return .send([StoreCommand("FT._LIST")]) }
            var warnings: Warnings = Warnings()
            let names: [JSON] = try warnings.tolerate(reply, for: "the indexes").elements.map(
                \.json)
            return .respond(["indexes": .array(names), "warnings": warnings.json])
        case .search(let command, let hasFields):
            guard let reply = try replies.first?.checked() else { return .send([command]) }
            let items: [StoreReply] = Array(reply.elements.dropFirst())
            let results: [(StoreReply, StoreReply)] =
                hasFields ? StoreReply.list(items).pairs : items.map { ($0, .null) }
            let keys: [JSON] = results.map { ["key": $0.json, "fields": $1.fieldsJSON] }
            return .respond(["total": reply[0].json, "keys": .array(keys)])
        }
    }
}
