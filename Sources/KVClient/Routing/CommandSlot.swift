// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSlots

extension [[UInt8]] {
    /// The slot of the command's first key; nil if it has no key, or the client does not know the command.
    var slot: UInt16? {
        guard let index = firstKeyIndex, index < count else { return nil }
        return KeySlot.of(self[index])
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
