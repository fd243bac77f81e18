// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua
internal import SwiftRaftNumerics

extension LuaReply {
    /// Converts the reply of a command into the value that the calling script receives.
    init(_ reply: KVReply, isRESP3: Bool, _ semantics: Semantics) {
        func list(_ replies: [KVReply]) -> [LuaReply] {
            replies.map { LuaReply($0, isRESP3: isRESP3, semantics) }
        }
        switch reply {
        case .ok: self = .status([UInt8(ascii: "O"), UInt8(ascii: "K")])
        case .null, .noArray, .unmet: self = .null
        case .integer(let number): self = .integer(number)
        case .bytes(let bytes): self = .bulk(bytes)
        case .array(let replies): self = .array(list(replies))
        case .type(let type): self = .status(Array(type.name.utf8))
        case .error(let error): self = .error(error.text)
        case .double(let number):
            self = isRESP3 ? .double(number) : .bulk(number.replyText(semantics))
        case .boolean(let truth): self = isRESP3 ? .boolean(truth) : .integer(truth ? 1 : 0)
        // The number of receivers is known only after the entry has been applied.
        case .published: self = .integer(0)
        case .marked(let text, let mark): self = mark == .status ? .status(text) : .bulk(text)
        case .grouped(let replies, let grouping):
            if let variant = KVReply.variant(of: replies, grouping, isRESP3: isRESP3) {
                self = LuaReply(variant, isRESP3: isRESP3, semantics)
                return
            }
            let items = list(replies)
            var pairs: LuaReply {
                let starts = stride(from: 0, to: items.count - 1, by: 2)
                return .array(starts.map { .array(Array(items[$0...$0 + 1])) })
            }
            switch grouping {
            case .set: self = isRESP3 ? .set(items) : .array(items)
            case .map: self = isRESP3 ? .map(items) : .array(items)
            case .pairs: self = isRESP3 ? pairs : .array(items)
            case .keyed: self = isRESP3 ? .map(items) : pairs
            }
        }
    }
}

extension KVReply {
    /// The number of nested items, at any depth.
    var itemCount: Int {
        switch self {
        case .array(let replies), .grouped(let replies, _):
            replies.reduce(replies.count) { $0 + $1.itemCount }
        case .ok, .null, .integer, .bytes, .type, .error, .unmet, .double, .noArray, .published,
            .marked, .boolean:
            0
        }
    }

    /// Converts a script's result into the reply for the client.
    init(_ reply: LuaReply) {
        func replies(_ items: [LuaReply]) -> [KVReply] { items.map { KVReply($0) } }
        switch reply {
        case .integer(let number): self = .integer(number)
        case .bulk(let bytes): self = .bytes(bytes)
        case .null: self = .null
        case .status(let text): self = text == Array("OK".utf8) ? .ok : .marked(text, .status)
        case .error(let text): self = .error(KVError(text: text))
        case .array(let items): self = .array(replies(items))
        case .map(let items): self = .grouped(replies(items), .map)
        case .set(let items): self = .grouped(replies(items), .set)
        case .double(let number): self = .double(number)
        case .boolean(let truth): self = .boolean(truth)
        case .bigNumber(let digits): self = .marked(digits, .bigNumber)
        case .verbatim(let format, let text):
            let letters = Array((format + Array("   ".utf8)).prefix(3))
            self = .marked(letters + Array(":".utf8) + text, .verbatim)
        }
    }
}

extension Double {
    /// The number as text, as a RESP2 client receives it.
    fileprivate func replyText(_ semantics: Semantics) -> [UInt8] {
        if semantics.has(.redis8Scripting) { return Array(DoubleText.text(of: self).utf8) }
        if isInfinite { return Array((self < 0 ? "-inf" : "inf").utf8) }
        if abs(self) < 1e17, let whole = Int64(exactly: self) { return Array("\(whole)".utf8) }
        return Array("\(self)".utf8)
    }
}
