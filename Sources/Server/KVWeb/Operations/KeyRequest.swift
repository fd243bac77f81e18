// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP

/// Translates a request for a path below `/v1/key` into the commands for that part of a key.
struct KeyRequest {
    private let head: HTTPRequestHead
    private var query: QueryParameters
    private let key: [UInt8]

    /// Far enough from an overflow that `EXPIRE` cannot fail after the write that it follows.
    private static let ttlRange: ClosedRange<Int> = 1...10_000_000_000
    private static let indexRange: ClosedRange<Int> = -(1 << 32)...1 << 32

    /// The allowed methods, by the path after `/v1/key`.
    private static let methods: [String: [HTTPMethod]] = [
        "": [.get, .head, .delete], "/ttl": [.put, .delete], "/string": [.get, .head, .put],
        "/hash": [.get, .head, .put, .delete], "/list": [.get, .head, .post, .put, .delete],
        "/set": [.put, .delete], "/zset": [.put, .delete], "/stream": [.post, .delete],
        "/bloom": [.post], "/group": [.put, .delete], "/json": [.get, .head, .put, .delete],
    ]

    /// - Parameter part: The path after `/v1/key`.
    static func route(
        _ part: String, _ head: HTTPRequestHead, _ query: QueryParameters
    ) throws(WebError) -> WebRoute {
        guard let allowed = methods[part] else {
            throw .noSuchPath("/v1/key\(part)")
        }
        try WebRoute.allow(allowed, head.method)
        var query: QueryParameters = query
        let key: [UInt8] = try query.required("key")
        var request = KeyRequest(head: head, query: query, key: key)
        return head.method == .get || head.method == .head
            ? try request.read(part) : .edit(try request.edit(part))
    }

    private mutating func read(_ part: String) throws(WebError) -> WebRoute {
        let isStale: Bool = try query.isStale()
        let route: WebRoute =
            part.isEmpty
            ? .query(try KeyInspection(key: key, &query), isStale: isStale)
            : .read(key: key, isStale: isStale, element: try elementRead(part))
        try query.finish()
        return route
    }

    /// The command that reads one element; nil for a string, which is read as a whole.
    private mutating func elementRead(_ part: String) throws(WebError) -> StoreCommand? {
        switch part {
        case "/hash": StoreCommand("HGET", key, try query.required("field"))
        case "/list": StoreCommand("LINDEX", key, try index())
        case "/json": StoreCommand("JSON.GET", key, try jsonPath() ?? Array(".".utf8))
        default: nil
        }
    }

    private mutating func edit(_ part: String) throws(WebError) -> KeyEdit {
        var edit: KeyEdit = head.method == .delete ? try removal(part) : try write(part)
        let mayCreateKey: Bool =
            head.method == .post
            || head.method == .put && ["/hash", "/set", "/zset", "/json"].contains(part)
        let ttl: Int? = mayCreateKey ? try query.integer("ttl", in: Self.ttlRange) : nil
        edit.change = try WebRoute.change(of: key, head, query)
        if let ttl {
            // Otherwise the TTL would also be set on an existing key for which the write fails.
            guard edit.change.revision == "0" else {
                throw .badRequest("ttl is for a new key: add if-revision=0, or use PUT /v1/key/ttl")
            }
            edit.followUps.append(StoreCommand("EXPIRE", key, ttl))
        }
        return edit
    }

    private mutating func write(_ part: String) throws(WebError) -> KeyEdit {
        switch part {
        case "/string":
            return KeyEdit(
                command: StoreCommand("SET", key), takesValue: true, options: try expiry("ttl"))
        case "/hash": return try fieldWrite()
        case "/list" where head.method == .put:
            return KeyEdit(command: StoreCommand("LSET", key, try index()), takesValue: true)
        case "/list":
            let isHead: Bool = try query.choice("end", of: ["head", "tail"]) == "head"
            return KeyEdit(command: StoreCommand(isHead ? "LPUSH" : "RPUSH", key), takesValue: true)
        case "/set":
            let member: [UInt8] = try query.required("member")
            var edit = KeyEdit(command: StoreCommand("SADD", key, member))
            // Removing the old member last keeps the key, and so its TTL, if that member is the only one.
            if let old = try query.bytes("replace"), old != member {
                edit.followUps = [StoreCommand("SREM", key, old)]
            }
            return edit
        case "/zset":
            let isNew: Bool = try query.flag("nx")
            var command = isNew ? StoreCommand("ZADD", key, "NX") : StoreCommand("ZADD", key)
            command.append(try query.required("score"), try query.required("member"))
            return KeyEdit(command: command, reply: isNew ? .added : .ignored)
        case "/stream": return try entryWrite()
        case "/bloom": return KeyEdit(command: StoreCommand("BF.ADD", key), takesValue: true)
        case "/json":
            return KeyEdit(
                command: StoreCommand("JSON.SET", key, try jsonPath() ?? Array("$".utf8)),
                takesValue: true,
                reply: .written(orElse: "the path leads to no object that could get the member"))
        case "/group":
            let (group, id) = (try query.required("group"), try query.text("id") ?? "$")
            return KeyEdit(command: StoreCommand("XGROUP", "CREATE", key, group, id))
        default:
            guard let ttl = try query.integer("ttl", in: Self.ttlRange) else {
                throw .missingParameter("ttl")
            }
            guard let field = try query.bytes("field") else {
                return Self.finding("key not found", StoreCommand("EXPIRE", key, ttl))
            }
            return Self.finding(
                "field not found", StoreCommand("HEXPIRE", key, ttl, "FIELDS", 1, field))
        }
    }

    private mutating func fieldWrite() throws(WebError) -> KeyEdit {
        let isNew: Bool = try query.flag("nx")
        let expiry: [String] = try expiry("field-ttl")
        // HSETEX is used only where it is needed, because older machine versions lack it.
        var command = StoreCommand(!expiry.isEmpty ? "HSETEX" : isNew ? "HSETNX" : "HSET", key)
        if !expiry.isEmpty {
            for word in (isNew ? ["FNX"] : []) + expiry + ["FIELDS", "1"] { command.append(word) }
        }
        command.append(try query.required("field"))
        return KeyEdit(command: command, takesValue: true, reply: isNew ? .added : .ignored)
    }

    private mutating func entryWrite() throws(WebError) -> KeyEdit {
        let (fields, values) = (query.all("field"), query.all("value"))
        guard let last = fields.last, values.count == fields.count - 1 else {
            throw .badRequest(
                "give at least one field, and a value for each field but the last, whose value is the body"
            )
        }
        let id: String = try query.text("id") ?? "*"
        // XADD would take any other word for an option, such as MAXLEN.
        guard !id.isEmpty, id.utf8.allSatisfy({ "0123456789-*".utf8.contains($0) }) else {
            throw .invalid("id", id, expected: "an entry ID such as 1700000000000-0")
        }
        var command = StoreCommand("XADD", key, id)
        for (field, value) in zip(fields, values) { command.append(field, value) }
        command.append(last)
        return KeyEdit(command: command, takesValue: true, reply: .entryID)
    }

    private mutating func removal(_ part: String) throws(WebError) -> KeyEdit {
        switch part {
        case "/hash": return try removal(of: "field", by: StoreCommand("HDEL", key))
        case "/set": return try removal(of: "member", by: StoreCommand("SREM", key))
        case "/zset": return try removal(of: "member", by: StoreCommand("ZREM", key))
        case "/stream": return try removal(of: "id", by: StoreCommand("XDEL", key))
        case "/json":
            guard let path = try jsonPath() else { throw .missingParameter("path") }
            return Self.finding("path not found", StoreCommand("JSON.DEL", key, path))
        case "/group": return try removal(of: "group", by: StoreCommand("XGROUP", "DESTROY", key))
        case "/list":
            // No command removes by index. The transaction overwrites the element with a marker and removes that.
            let marker: String = "\0kvd:removed-element:6f1c9d0e72b84a35\0"
            return KeyEdit(
                command: StoreCommand("LSET", key, try index(), marker),
                followUps: [StoreCommand("LREM", key, 1, marker)])
        case "/ttl":
            guard let field = try query.bytes("field") else {
                return Self.finding(
                    "the key is missing or has no TTL", StoreCommand("PERSIST", key))
            }
            return Self.finding(
                "the field is missing or has no TTL",
                StoreCommand("HPERSIST", key, "FIELDS", 1, field))
        default: return Self.finding("key not found", StoreCommand("DEL", key))
        }
    }

    /// An edit whose command ends with the value of a parameter.
    private mutating func removal(
        of parameter: String, by command: StoreCommand
    ) throws(WebError) -> KeyEdit {
        var command: StoreCommand = command
        command.append(try query.required(parameter))
        return Self.finding("\(parameter) not found", command)
    }

    private static func finding(_ message: String, _ command: StoreCommand) -> KeyEdit {
        KeyEdit(command: command, reply: .found(orElse: message))
    }

    /// A legacy path is refused, because `JSON.GET` could take it for an option.
    private mutating func jsonPath() throws(WebError) -> [UInt8]? {
        guard let path = try query.bytes("path") else { return nil }
        guard path.first == UInt8(ascii: "$") else {
            throw .badRequest("path must be a JSONPath, which starts with $")
        }
        return path
    }

    private mutating func index() throws(WebError) -> Int {
        guard let index = try query.integer("index", in: Self.indexRange) else {
            throw .missingParameter("index")
        }
        return index
    }

    /// The options of `SET` or `HSETEX` for a parameter that is a number of seconds or `keep`.
    private mutating func expiry(_ name: String) throws(WebError) -> [String] {
        guard let text = try query.text(name) else { return [] }
        if text == "keep" { return ["KEEPTTL"] }
        guard let seconds = Int(text), Self.ttlRange.contains(seconds) else {
            throw .invalid(
                name, text, expected: "keep, or 1 to \(Self.ttlRange.upperBound) seconds")
        }
        return ["EX", String(seconds)]
    }
}
