// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The JSON reads that apply to values of any type or to objects.
enum DocumentReads: CommandFamily {
    static let all: [CommandSpec] = [
        .documentRead(
            630, "json.get", -2, "Get a JSON document, or values in it",
            syntax:
                "key [INDENT indent] [NEWLINE newline] [SPACE space] [FORMAT <STRING | EXPAND1 | EXPAND>] [path ...]",
            check: answersValues
        ) { keyspace, call, meter in
            let key: Key = call.key()
            let request: TextRequest = try TextRequest(&call)
            guard let elements = try keyspace.document(key) else { return { .done(.null) } }
            return { try request.answer(Document(StoredNodes(elements), meter)) }
        },
        .documentRead(
            631, "json.mget", -3, "Get the values at a path of several JSON documents",
            syntax: "key [key ...] path", keys: .allButLast, check: answersValues
        ) { keyspace, call, meter in
            var documents: [Elements?] = []
            while call.has(2) { documents.append(try? keyspace.document(call.key())) }
            let path: Path = try call.path(meter)
            return { try TextRequest.answer(path, inEachOf: documents, meter) }
        },
        .documentRead(
            632, "json.type", -2, "Get the types of values in a JSON document", syntax: "key [path]"
        ) { keyspace, call, meter in
            let query: DocumentQuery = try keyspace.query(
                call.key(), try call.path(meter), noKey: .null, meter
            ) {
                try $0.read(missing: .null, mismatch: .noPath) {
                    .done(.bytes(Array($0.node.kind.name.utf8)))
                }
            }
            return { try query().map { .byProtocol(resp2: $0, resp3: .array([$0])) } }
        },
        .documentRead(
            633, "json.objlen", -2, "Get the numbers of members of objects in a JSON document",
            syntax: "key [path]"
        ) { keyspace, call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            let noKey: KVReply = path.isLegacy ? .null : .error(.noPath(to: "an object"))
            return try keyspace.query(key, path, noKey: noKey, meter) {
                try $0.read(missing: .null, mismatch: .wrongValue(expected: "object")) {
                    .done($0.node.kind == .object ? .integer(Int64($0.node.count)) : nil)
                }
            }
        },
        .documentRead(
            634, "json.objkeys", -2, "Get the names of the members of objects in a JSON document",
            syntax: "key [path]", check: answersValues
        ) { keyspace, call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            return try keyspace.query(
                key, path, noKey: path.isLegacy ? .null : .error(.noDocument), meter
            ) {
                let builder: ValueReplies = ValueReplies($0.document)
                return try $0.read(
                    missing: .null, mismatch: .noPath(to: "an object"), builder.names)
            }
        },
        .documentRead(
            635, "json.resp", -2, "Get values of a JSON document as nested RESP arrays",
            syntax: "key [path]",
            check: answersValues
        ) { keyspace, call, meter in
            try keyspace.query(call.key(), try call.path(meter), noKey: .null, meter) {
                let builder: ValueReplies = ValueReplies($0.document)
                return try $0.read(missing: .error(.noPath), mismatch: .noPath) {
                    try builder.value(at: $0.index, $0.node).map { $0 }
                }
            }
        },
        .documentRead(
            636, "json.debug", -2, "Get the bytes that values of a JSON document take",
            syntax: "MEMORY key [path]", keys: KeyPositions(first: 2, last: 2, step: 1),
            check: { call throws(KVError) in
                try call.takeMemorySubcommand()
                return .values
            }
        ) { keyspace, call, meter in
            try call.takeMemorySubcommand()
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            return try keyspace.query(
                key, path, noKey: path.isLegacy ? .integer(0) : .array([]), meter
            ) { selection in
                try selection.read(missing: .error(.noPath), mismatch: .noPath) {
                    meter.charge(8)
                    return .done(.integer(Int64(selection.document.pages.byteCount(of: $0.nodes))))
                }
            }
        }.containing(
            .init("memory", -3, "readonly module", [.json, .read], key: .read),
            .init("help", 2, "readonly module", [.json, .read], from: .release4JSON)
        ).reporting(flags: "readonly"),
    ]
}

extension CommandCall {
    fileprivate mutating func takeMemorySubcommand() throws(KVError) {
        guard take("MEMORY") else {
            throw KVError("ERR unknown subcommand - try `JSON.DEBUG HELP`")
        }
        guard !isEmpty else { throw .wrongArity(command) }
    }
}
