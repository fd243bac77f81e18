// SPDX-License-Identifier: Apache-2.0

/// The type of a key, by the name that `TYPE` replies.
enum KeyType: String {
    case string, hash, list, set, zset, stream
    case json = "ReJSON-RL"
    case bloom = "MBbloom--"

    /// Returns nil if the reply names no type, as for a missing key.
    init?(_ reply: StoreReply) { self.init(rawValue: reply.text ?? "") }

    /// The command that returns the number of elements, or of bytes in a string or a document.
    func sizeCommand(for key: [UInt8]) -> StoreCommand {
        switch self {
        case .string: StoreCommand("STRLEN", key)
        case .hash: StoreCommand("HLEN", key)
        case .list: StoreCommand("LLEN", key)
        case .set: StoreCommand("SCARD", key)
        case .zset: StoreCommand("ZCARD", key)
        case .stream: StoreCommand("XLEN", key)
        case .bloom: StoreCommand("BF.CARD", key)
        case .json: StoreCommand("JSON.DEBUG", "MEMORY", key)
        }
    }
}
