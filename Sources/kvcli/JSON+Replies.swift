// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftJSON
import SwiftRaftSupport

extension JSON {
    /// The value as kvcli prints it: on one line, and safe to show in a terminal.
    var outputLine: String { text(.terminal) + "\n" }

    /// Converts a reply. An error becomes `{"error":"…"}`.
    init(reply: RESP.Value) {
        switch reply {
        case .simpleString(let text), .bigNumber(let text): self = .string(text)
        case .error(let text): self = ["error": .string(text)]
        case .integer(let number): self = .integer(number)
        case .double(let number):
            self = number.isFinite ? .verbatim(reply.text ?? "0") : .string(reply.text)
        case .boolean(let isTrue): self = .bool(isTrue)
        case .null: self = .null
        case .bulk(let bytes), .verbatim(_, let bytes): self = .bytes(bytes)
        case .array(let elements), .set(let elements), .push(let elements):
            self = .array(elements.map(JSON.init(reply:)))
        case .map(let entries):
            self = .object(
                entries.map { ($0.key.text ?? JSON(reply: $0.key).text(), JSON(reply: $0.value)) })
        }
    }

    /// A string, or `{"base64":"…"}` if the bytes are not UTF-8.
    static func bytes(_ bytes: [UInt8]?) -> JSON {
        guard let bytes else { return .null }
        if let text = String(validating: bytes, as: UTF8.self) { return .string(text) }
        return ["base64": .string(Base64.encode(bytes))]
    }
}
