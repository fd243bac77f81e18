// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP
internal import SwiftRaftJSON

/// A request about a member's slow log or clients, which takes one command.
struct MemberQuery: WebOperation {
    private enum Subject {
        case slowLog(limit: Int)
        case clients
        case disconnect(client: Int)
    }

    private let subject: Subject
    /// nil for this member.
    private let member: Int?

    /// Parses a request for `/v1/slowlog`, `/v1/clients` or `/v1/clients/ID`.
    init(_ path: String, _ method: HTTPMethod, _ query: QueryParameters) throws(WebError) {
        var query: QueryParameters = query
        member = try query.integer("member", in: 1...65535)
        switch path {
        case "/v1/slowlog":
            subject = .slowLog(limit: try query.integer("limit", in: 1...1000) ?? 100)
        case "/v1/clients": subject = .clients
        default:
            let text = String(path.dropFirst("/v1/clients/".count))
            guard let id = Int(text), id > 0 else {
                throw .invalid("client id", text, expected: "an id from GET /v1/clients")
            }
            subject = .disconnect(client: id)
        }
        try WebRoute.allow(isWrite ? [.delete] : [.get, .head], method)
        try query.finish()
    }

    var isWrite: Bool { if case .disconnect = subject { true } else { false } }

    /// `CLIENT LIST` replies with one string for all clients.
    var longestString: Int {
        if case .clients = subject {
            ReplyCollector.softLimit
        } else {
            ReplyCollector.longestString
        }
    }

    func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep {
        guard let reply = try replies.first?.checked() else {
            var command: StoreCommand = command
            if let member {
                command.words = StoreCommand("KV.MEMBER", "RELAY", member).words + command.words
            }
            return .send([command])
        }
        switch subject {
        case .slowLog: return .respond(["entries": .array(reply.elements.map(Self.slowEntry))])
        case .clients: return .respond(Self.clientList(reply))
        case .disconnect(let id):
            guard reply.integer != 0 else {
                throw .notFound("the member has no other client with the id \(id)")
            }
            return .respond(nil)
        }
    }

    private var command: StoreCommand {
        switch subject {
        case .slowLog(let limit): StoreCommand("SLOWLOG", "GET", limit)
        case .clients: StoreCommand("CLIENT", "LIST")
        case .disconnect(let id): StoreCommand("CLIENT", "KILL", "ID", id)
        }
    }

    private static func slowEntry(_ entry: StoreReply) -> JSON {
        [
            "id": entry[0].json, "time": entry[1].json, "microseconds": entry[2].json,
            "command": .array(entry[3].elements.map(\.json)), "address": .string(entry[4].text),
            "name": .string(entry[5].text),
        ]
    }

    private static func clientList(_ reply: StoreReply) -> JSON {
        let list: ByteString = reply.string ?? ByteString(bytes: [], length: 0)
        // What follows the last line feed is empty, or is a truncated line.
        let lines: [ArraySlice<UInt8>] = list.bytes
            .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropLast()
        return ["clients": .array(lines.map(client)), "truncated": .bool(!list.isComplete)]
    }

    private static func client(_ line: ArraySlice<UInt8>) -> JSON {
        var fields: [String: String] = [:]
        for field in line.split(separator: UInt8(ascii: " ")) {
            guard let equals = field.firstIndex(of: UInt8(ascii: "=")) else { continue }
            fields[String(decoding: field[..<equals], as: UTF8.self)] =
                String(decoding: field[(equals + 1)...], as: UTF8.self)
        }
        func number(_ name: String) -> JSON { .integer(fields[name].flatMap { Int64($0) }) }
        return [
            "id": number("id"), "address": .string(fields["addr"]), "name": .string(fields["name"]),
            "user": .string(fields["user"]), "db": number("db"), "ageSeconds": number("age"),
            "idleSeconds": number("idle"), "command": .string(fields["cmd"]),
            "library": .string(fields["lib-name"]),
        ]
    }
}
