// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
public import Raft
internal import SwiftRaftHTTP

/// What the shell is to find out for a session.
public enum WebQuestion: Sendable, Equatable {
    /// How the cluster is, as far as this member knows.
    case cluster
    /// The groups, slots and moves of a sharded cluster.
    case groups
    /// All figures.
    case metrics
    /// The newest snapshot, when it has all that was acknowledged before.
    case snapshot
    /// Whether this member can answer commands; `verbose` if each reason is wanted.
    case readiness(verbose: Bool)
    /// Whether a member may stop now; nil for this one.
    case canStop(MemberID?)
    /// Another member's answer to ``cluster``.
    case report(of: MemberID)
}

/// What a request asks for.
enum WebRoute {
    case page(WebPage)
    /// The process runs.
    case liveness
    case question(WebQuestion)
    /// The bytes of a string, or of the element that a command reads.
    case read(key: [UInt8], isStale: Bool, element: StoreCommand? = nil)
    /// Some of the keys with a prefix.
    case list(scan: StoreCommand)
    /// The changes of keys with a prefix, as `KV.WATCH` takes it.
    case events(StoreCommand, WebSocketHandshake?)
    case write(KeyChange)
    case delete(KeyChange)
    /// A write to a key of any type.
    case edit(KeyEdit)
    /// Any other request whose response is computed from the replies to commands.
    case query(any WebOperation, isStale: Bool = false)
    /// What may be asked for from other pages of the cluster.
    case options(allowedMethods: String?)

    static let keyPrefix = "/v1/kv/"

    /// Understands a request.
    /// - Parameter database: Is set to the database of a request about keys.
    /// - Throws: What the client is to be told.
    init(_ head: HTTPRequestHead, database: inout Int?) throws(WebError) {
        do throws(WebError) {
            self = try WebRoute(resourceOf: head, database: &database)
        } catch {
            // Every resource refuses OPTIONS, and names the methods that it has.
            guard head.method == .options else { throw error }
            self = .options(allowedMethods: error.allowedMethods)
        }
        if isWrite { try Preconditions.check(write: head) }
    }

    private init(resourceOf head: HTTPRequestHead, database: inout Int?) throws(WebError) {
        let target = head.target
        var query: QueryParameters = try QueryParameters(target)
        if target.path.starts(with: Self.keyPrefix.utf8) {
            database = try query.database()
            guard let key = target.path(after: Self.keyPrefix), !key.isEmpty else {
                throw .badRequest("the key is empty or has invalid percent-encoding")
            }
            self = try Self.key(key, head, query)
            return
        }
        let path = String(decoding: target.path, as: UTF8.self)
        if let page = WebPage(path: path) {
            self = .page(page)
        } else {
            switch path {
            case "/livez": self = .liveness
            case "/readyz":
                self = .question(.readiness(verbose: !query.all("verbose").isEmpty))
            case "/metrics": self = .question(.metrics)
            case "/v1/cluster": self = .question(.cluster)
            case "/v1/groups": self = .question(.groups)
            case "/v1/snapshot":
                self = .question(.snapshot)
                try Self.allow([.get], head.method)
            case "/v1/kv":
                database = try query.database()
                self = .list(scan: try Self.scan(query))
            case "/v1/keys":
                database = try query.database()
                let isStale: Bool = try query.isStale()
                self = .query(KeySummaries(scan: try Self.scan(query)), isStale: isStale)
            case _ where path == "/v1/key" || path.hasPrefix("/v1/key/"):
                database = try query.database()
                self = try KeyRequest.route(String(path.dropFirst(7)), head, query)
                return
            case "/v1/indexes":
                database = 0
                try query.finish()
                self = .query(IndexQuery.list)
            case "/v1/search":
                database = 0
                let isStale: Bool = try query.isStale()
                self = .query(try IndexQuery(search: &query), isStale: isStale)
                try query.finish()
            case "/v1/slowlog", "/v1/clients",
                _ where path.hasPrefix("/v1/clients/"):
                self = .query(try MemberQuery(path, head.method, query))
                return
            case "/v1/events":
                database = try query.database()
                self = try Self.events(query, head)
                try Self.allow([.get], head.method)
            case _ where path.hasPrefix("/v1/cluster/"):
                if let question = try Self.question(about: path.dropFirst(12)) {
                    try query.finish()
                    self = .question(question)
                    break
                }
                self = try Self.change(String(path.dropFirst(12)), head.method, query)
                return
            default: throw .noSuchPath(path)
            }
        }
        try Self.allow([.get, .head], head.method)
    }

    /// `members/ID/can-stop` and `members/ID/status`; nil for any other path.
    private static func question(about path: Substring) throws(WebError) -> WebQuestion? {
        let words: [Substring] = path.split(separator: "/", omittingEmptySubsequences: false)
        guard words.count == 3, words[0] == "members", ["can-stop", "status"].contains(words[2])
        else { return nil }
        if words[1] == "self" { return words[2] == "status" ? .cluster : .canStop(nil) }
        guard let id = UInt64(words[1]).flatMap({ MemberID($0) }) else {
            throw .invalid(
                "member id", String(words[1]), expected: "a number from 1 to 65535, or self")
        }
        return words[2] == "status" ? .report(of: id) : .canStop(id)
    }

    /// `POST members?address=H:P[&learner]`, `POST members/ID/promote` and `…/demote`, `DELETE members/ID`, `POST transfer-leadership[?to=ID]`
    private static func change(
        _ path: String, _ method: HTTPMethod, _ query: QueryParameters
    ) throws(WebError) -> WebRoute {
        var parameters = Dictionary(
            query.remaining.map { ($0.name, String(decoding: $0.value, as: UTF8.self)) }
        ) { first, _ in first }
        var command: StoreCommand
        if path == "members" {
            try allow([.post], method)
            guard let address = parameters.removeValue(forKey: "address") else {
                throw .badRequest(
                    "missing parameter: give the new member's peer address as ?address=HOST:PORT")
            }
            command = StoreCommand("KV.MEMBER", "ADD", address)
            if parameters.removeValue(forKey: "learner") != nil { command.append("LEARNER") }
        } else if path.hasPrefix("members/") {
            let words = path.dropFirst(8).split(separator: "/", omittingEmptySubsequences: false)
            let action = words.count == 2 ? String(words[1]) : ""
            switch action {
            case "promote", "demote": try allow([.post], method)
            case "" where words.count == 1: try allow([.delete], method)
            default: throw .noSuchPath("/v1/cluster/\(path)")
            }
            command = StoreCommand(
                "KV.MEMBER", action.isEmpty ? "REMOVE" : action, String(words[0]))
        } else if path == "transfer-leadership" {
            try allow([.post], method)
            command = StoreCommand("KV.MOVELEADER")
            if let successor = parameters.removeValue(forKey: "to") { command.append(successor) }
        } else {
            throw .noSuchPath("/v1/cluster/\(path)")
        }
        if let name = parameters.keys.min() { throw .unknownParameter(name) }
        return .query(ClusterChange(command: command))
    }

    /// - Parameter head: A browser that has lost its connection says there what it has got last.
    private static func events(
        _ query: QueryParameters, _ head: HTTPRequestHead
    ) throws(WebError) -> WebRoute {
        var watch = StoreCommand("KV.WATCH")
        var since = head["last-event-id"].map { Array($0) }
        for (name, value) in query.remaining {
            switch name {
            case "prefix": watch.append("PREFIX", value)
            case "since": since = since ?? value
            default: throw .unknownParameter(name)
            }
        }
        if let since { watch.append("SINCE", since) }
        return .events(watch, try WebSocketHandshake(head))
    }

    static func allow(_ methods: [HTTPMethod], _ method: HTTPMethod) throws(WebError) {
        guard methods.contains(method) else { throw notAllowed(methods) }
    }

    static func notAllowed(_ methods: [HTTPMethod]) -> WebError {
        let names = methods.map(\.rawValue).joined(separator: ", ")
        var error = WebError(.methodNotAllowed, "BADREQUEST", "method not allowed; use \(names)")
        error.allowedMethods = names
        return error
    }

    /// Whether it may change something.
    var isWrite: Bool {
        switch self {
        case .write, .delete, .edit: true
        case .query(let operation, _): operation.isWrite
        case .page, .liveness, .question, .read, .list, .events, .options: false
        }
    }

    /// Whether the request's body is a value to store.
    var takesValue: Bool {
        if case .edit(let edit) = self { return edit.takesValue }
        if case .write = self { return true }
        return false
    }
}
