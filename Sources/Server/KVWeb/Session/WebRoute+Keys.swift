// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftHTTP

// Requests about keys.
extension WebRoute {
    /// The command that finds a page of keys.
    static func scan(_ query: QueryParameters) throws(WebError) -> StoreCommand {
        var (prefix, limit, after): ([UInt8], Int, String) = ([], 100, "0")
        for (name, value) in query.remaining {
            let text = String(decoding: value, as: UTF8.self)
            switch name {
            case "prefix": prefix = value
            case "limit":
                guard let number = Int(text), (1...1000).contains(number) else {
                    throw .invalid("limit", text, expected: "1 to 1000")
                }
                limit = number
            case "after":
                guard let cursor = UInt64(text) else { throw .invalidCursor(text) }
                after = String(cursor)
            default: throw .unknownParameter(name)
            }
        }
        let pattern: [UInt8] =
            prefix.flatMap { "*?[\\".utf8.contains($0) ? [UInt8(ascii: "\\"), $0] : [$0] }
            + [UInt8(ascii: "*")]
        // COUNT bounds the keys that one page examines, because other clients wait meanwhile.
        return StoreCommand("SCAN", after, "COUNT", 10_000, "LIMIT", limit, "MATCH", pattern)
    }

    static func key(
        _ key: [UInt8], _ head: HTTPRequestHead, _ query: QueryParameters
    ) throws(WebError) -> WebRoute {
        switch head.method {
        case .get, .head:
            var isStale = false
            for (name, value) in query.remaining {
                guard name == "consistency" else { throw .unknownParameter(name) }
                switch String(decoding: value, as: UTF8.self) {
                case "linearizable": isStale = false
                case "stale": isStale = true
                default: throw .badRequest("invalid consistency: expected linearizable or stale")
                }
            }
            return .read(key: key, isStale: isStale)
        case .put: return .write(try change(of: key, head, query, options: ["nx", "ttl"]))
        case .delete: return .delete(try change(of: key, head, query))
        case .post, .options: throw notAllowed([.get, .head, .put, .delete])
        }
    }

    /// - Parameter options: The parameters that are allowed besides a condition.
    static func change(
        of key: [UInt8], _ head: HTTPRequestHead, _ query: QueryParameters, options: [String] = []
    ) throws(WebError) -> KeyChange {
        var change = KeyChange(key: key)
        if let token = head["idempotency-key"] {
            guard CommandToken.lengths.contains(token.count) else {
                throw .badRequest("Idempotency-Key must have 1 to 64 bytes")
            }
            change.token = Array(token)
        }
        for (name, value) in query.remaining {
            let text = String(decoding: value, as: UTF8.self)
            switch name {
            case "if-revision":
                guard let revision = Int64(text), revision >= 0 else {
                    throw .invalid(
                        "if-revision", text,
                        expected: "an X-KV-Revision value, or 0 for a missing key")
                }
                guard change.revision == nil || change.revision == String(revision) else {
                    throw .badRequest("repeated query parameter 'if-revision'")
                }
                change.revision = String(revision)
            case "nx" where options.contains(name):
                try QueryParameters.checkFlag(name, text)
                change.isNew = true
            case "ttl" where options.contains(name):
                guard let seconds = Int64(text), seconds > 0 else {
                    throw .invalid("ttl", text, expected: "a whole number of seconds, at least 1")
                }
                change.ttl = String(seconds)
            default: throw .unknownParameter(name)
            }
        }
        return change
    }
}
