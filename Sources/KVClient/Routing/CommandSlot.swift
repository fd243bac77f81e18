// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

extension [[UInt8]] {
    /// The slot of the command's first key; nil if it has no key, or the client does not know the command.
    var slot: UInt16? {
        guard let index = firstKeyIndex, index < count else { return nil }
        return KeySlot.of(self[index])
    }

    /// Whether the keys of a read or write are in several slots.
    var spansSlots: Bool {
        guard let first = firstKeyIndex, first < count else { return false }
        return laterKeyIndexes(after: first).contains {
            $0 < count && KeySlot.of(self[$0]) != KeySlot.of(self[first])
        }
    }

    /// A test compares this with the server's command table. Indexes can be past the end.
    private func laterKeyIndexes(after first: Int) -> [Int] {
        func keys(to end: Int, step: Int = 1) -> [Int] {
            [Int](stride(from: first + step, to: end, by: step))
        }
        func number(at index: Int) -> Int {
            Swift.max(0, Swift.min(count, Int(word(at: index)) ?? 0))
        }
        switch name {
        case "BITOP", "DEL", "EXISTS", "MGET", "PFCOUNT", "PFMERGE", "SDIFF", "SDIFFSTORE",
            "SINTER", "SINTERSTORE", "SUNION", "SUNIONSTORE", "TOUCH", "UNLINK":
            return keys(to: count)
        case "BLPOP", "BRPOP", "BZPOPMAX", "BZPOPMIN", "JSON.MGET": return keys(to: count - 1)
        case "BLMOVE", "BRPOPLPUSH", "COPY", "GEOSEARCHSTORE", "LCS", "LMOVE", "RENAME",
            "RENAMENX", "RPOPLPUSH", "SMOVE", "ZRANGESTORE":
            return [2]
        case "MSET", "MSETNX": return keys(to: count, step: 2)
        case "JSON.MSET": return keys(to: count, step: 3)
        case "MSETEX": return keys(to: first + 2 * number(at: 1), step: 2)
        case "BLMPOP", "BZMPOP", "LMPOP", "SINTERCARD", "ZDIFF", "ZINTER", "ZINTERCARD", "ZMPOP",
            "ZUNION":
            return keys(to: first + number(at: first - 1))
        case "ZDIFFSTORE", "ZINTERSTORE", "ZUNIONSTORE": return [Int](3..<3 + number(at: 2))
        case "XREAD", "XREADGROUP": return keys(to: first + (count - first) / 2)
        case "SORT", "GEORADIUS", "GEORADIUSBYMEMBER":
            return indices.dropFirst(3).filter {
                ["STORE", "STOREDIST"].contains(word(at: $0 - 1))
            }
        default: return []
        }
    }

    private var firstKeyIndex: Int? {
        let name: String = name
        if name == "KV.REVISION" { return 1 }
        if name == "XREAD" || name == "XREADGROUP" { return streamOptions.firstKey }
        switch CommandKind(of: self) {
        case .read, .write: return StoreCommands.byName[name]?.firstKey
        case .script: return word(at: 2) == "0" ? nil : 3
        case .query, .other: return nil
        }
    }

    /// For `XREAD` and `XREADGROUP`: the indexes of the first key and of the `BLOCK` timeout.
    var streamOptions: (firstKey: Int, timeout: Int?) {
        var (next, timeout): (Int, Int?) = (1, nil)
        while next < count, word(at: next) != "STREAMS" {
            let option = word(at: next)
            if option == "BLOCK" { timeout = next + 1 }
            next += option == "GROUP" ? 3 : option == "NOACK" ? 1 : 2
        }
        return (next + 1, timeout)
    }
}
