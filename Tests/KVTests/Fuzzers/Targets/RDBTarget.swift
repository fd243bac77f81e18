// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import SwiftRaftRDB

/// Decodes RDB files, and restores payloads into a ``StorePair``.
struct RDBTarget: FuzzTarget {
    let name = "rdb"

    private static let limits = RDBLimits(stringBytes: 1000, packedBytes: 100_000, entryFields: 100)
    /// Commands that rely on the invariants of a restored value.
    private static let uses = [
        "XINFO STREAM k FULL", "XINFO GROUPS k", "XINFO CONSUMERS k g", "XPENDING k g IDLE 1 - + 9",
        "XAUTOCLAIM k g d 0 0", "XREADGROUP GROUP g e CLAIM 1 STREAMS k >", "XADD k IDMP p t * a 1",
        "XTRIM k MAXLEN 1", "HTTL k FIELDS 1 a", "HINCRBY k a 1", "ZPOPMIN k", "SPOP k", "RPOP k",
        "PFCOUNT k", "PFADD k a", "JSON.GET k", "JSON.DEL k $..a",
    ].map(\.words)

    func run(_ input: [UInt8]) throws -> Bool {
        let (entryPoint, bytes) = input.entryPoint
        // A checksum of zero is not verified, so mutations reach the decoder.
        let unchecked = bytes + [UInt8](repeating: 0, count: 8)
        switch entryPoint {
        case "file":
            var pieces = unchecked.inPieces[...]
            let whole = try? records(RDBInput(unchecked, limits: Self.limits))
            let cut = try? records(RDBInput(limits: Self.limits) { pieces.popFirst() ?? [] })
            try FuzzFinding.unless(whole == cut, "the records depend on how the file is read")
            return whole != nil
        case "value": return try restore(unchecked)
        case "functions":
            guard let command = try? KVCommand("FUNCTION RESTORE".words + [unchecked]) else {
                return false
            }
            let stores = try StorePair()
            guard try stores.apply(command) == .ok else { return false }
            try stores.restart()
            return true
        default: return false
        }
    }

    private func records(_ input: RDBInput) throws -> [RDBRecord] {
        var decoder = RDBFileDecoder(input)
        var records: [RDBRecord] = []
        while let record = try decoder.next() { records.append(record) }
        return records
    }

    private func restore(_ payload: [UInt8]) throws -> Bool {
        guard let command = try? KVCommand("RESTORE k 0".words + [payload]) else { return false }
        let stores = try StorePair()
        guard try stores.apply(command) == .ok else {
            let size = try stores.apply(try KVCommand("DBSIZE"))
            try FuzzFinding.unless(size == .integer(0), "a refused payload left a key")
            return false
        }
        if stores.isLarge { return true }
        try stores.restart()
        if case .bytes(let dump) = try stores.apply(try KVCommand("DUMP", "k")) {
            let reply = try stores.apply(try KVCommand("RESTORE copy 0".words + [dump]))
            try FuzzFinding.unless(reply == .ok, "the store refuses its own dump: \(reply)")
        }
        for words in Self.uses { try stores.apply(try KVCommand(words)) }
        try stores.restart()
        return true
    }
}
