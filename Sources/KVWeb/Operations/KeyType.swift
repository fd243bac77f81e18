// SPDX-License-Identifier: Apache-2.0

/// The type of a key, by the name that `TYPE` replies.
enum KeyType: String {
    case string, hash, list, set, zset, stream

    /// Returns nil if the reply names no type, as for a missing key.
    init?(_ reply: StoreReply) { self.init(rawValue: reply.text ?? "") }

    /// The command that returns the number of elements, or of bytes in a string.
    var sizeCommand: String {
        switch self {
        case .string: "STRLEN"
        case .hash: "HLEN"
        case .list: "LLEN"
        case .set: "SCARD"
        case .zset: "ZCARD"
        case .stream: "XLEN"
        }
    }
}
