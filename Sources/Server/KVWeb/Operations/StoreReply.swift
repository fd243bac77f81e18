// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftJSON

/// A RESP2 reply whose strings may be truncated.
enum StoreReply {
    case error(String)
    case integer(Int64)
    case null
    case string(ByteString)
    case list([StoreReply])

    var error: String? { if case .error(let text) = self { text } else { nil } }
    var integer: Int64? { if case .integer(let number) = self { number } else { nil } }
    var string: ByteString? { if case .string(let string) = self { string } else { nil } }
    var text: String? { string.map { String(decoding: $0.bytes, as: UTF8.self) } }
    /// The elements of a list; none for any other reply.
    var elements: [StoreReply] { if case .list(let elements) = self { elements } else { [] } }

    /// The elements of a list, two at a time.
    var pairs: [(StoreReply, StoreReply)] {
        let all: [StoreReply] = elements
        return (0..<all.count / 2).map { (all[2 * $0], all[2 * $0 + 1]) }
    }

    /// An element of a list; null if there is none at that index.
    subscript(index: Int) -> StoreReply {
        elements.indices.contains(index) ? elements[index] : .null
    }

    /// A string or an integer as JSON; null for any other reply.
    var json: JSON { string?.json ?? .integer(integer) }

    /// A list of alternating fields and values as JSON.
    var fieldsJSON: JSON { .array(pairs.map { ["field": $0.json, "value": $1.json] }) }

    /// A reply of `PTTL` or `HPTTL` in seconds; null if there is no TTL.
    var ttl: JSON {
        guard let milliseconds = integer, milliseconds >= 0 else { return .null }
        return .verbatim(Self.seconds(fromMilliseconds: milliseconds))
    }

    /// A decimal number with three fraction digits.
    static func seconds(fromMilliseconds milliseconds: Int64) -> String {
        "\(milliseconds / 1000).\(String(milliseconds % 1000 + 1000).dropFirst())"
    }

    /// Returns the reply, or throws it if it is an error.
    @discardableResult
    func checked() throws(WebError) -> StoreReply {
        if let error { throw WebError(reply: error) }
        return self
    }
}

/// A key or value, or its first bytes.
struct ByteString {
    var bytes: [UInt8]
    /// The length of the whole string.
    var length: Int

    var isComplete: Bool { bytes.count == length }

    /// A JSON string for complete text, and otherwise an object with `base64` and `length`.
    var json: JSON {
        // JSON needs six bytes for most control characters.
        let hasControls: Bool = bytes.contains { $0 < 0x20 && $0 != 9 && $0 != 10 && $0 != 13 }
        if isComplete, !hasControls, let text = String(validating: bytes, as: UTF8.self) {
            return .string(text)
        }
        return ["base64": .string(Base64.encode(bytes)), "length": .integer(length)]
    }
}

/// The optional parts of a response that are missing, because the store refused their commands.
struct Warnings {
    private var messages: [String] = []

    var json: JSON { .array(messages.map { .string($0) }) }

    /// Returns the reply, or null with a warning if the user or the machine version lacks the command.
    /// - Throws: Any other error reply, such as `CLUSTERDOWN`.
    mutating func tolerate(_ reply: StoreReply, for subject: String) throws(WebError) -> StoreReply
    {
        guard let text = reply.error else { return reply }
        let error = WebError(reply: text)
        guard text.hasPrefix("NOPERM") || text.hasPrefix("ERR") else { throw error }
        let opening: String = "cannot read \(subject): "
        if !messages.contains(where: { $0.hasPrefix(opening) }) {
            messages.append(opening + error.message)
        }
        return .null
    }
}
