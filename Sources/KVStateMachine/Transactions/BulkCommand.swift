// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftSlots

/// Divides a command or `MULTI` block with too many keys to lock one by one, if it treats each key by itself.
///
/// Its transaction locks all that its groups have of database 0. Dividing allocates nothing for a key.
package struct BulkCommand {
    struct Part {
        let group: GroupNumber
        let firstKey: DatabaseKey
        var pieces: [KVCommand] = []
    }

    private(set) var parts: [Part] = []
    private(set) var items: [ReplyLayout.Item] = []
    private(set) var watches: [(part: Int, condition: KeyCondition)] = []
    private let owners: SlotOwners
    /// The index of each slot's part; the maximum until the slot is first used.
    private var partOfSlot: [UInt16]

    /// - Returns: nil for any other command.
    init?(_ command: KVCommand, _ owners: SlotOwners) {
        guard command.withCall(at: 0, { Self.isBulk($0) }) else { return nil }
        (self.owners, partOfSlot) = (owners, Array(repeating: .max, count: KeySlot.count))
        var conditions: [KeyCondition] = []
        command.withCall(at: 0) { call in
            Self.visitItems(of: call) { item in
                switch item {
                case .command(let item): add(item)
                case .watched(let key, _, let revision):
                    conditions.append(
                        KeyCondition(
                            key: DatabaseKey(key.bytes.bytes, in: 0), test: .revision(revision)))
                }
            }
        }
        watches = conditions.map { condition in
            (condition.key.name.withView { part(of: $0) }, condition)
        }
    }

    /// The slots of such a command, each once and that of its first key first; nil for any other command.
    package static func slots(of command: KVCommand) -> [UInt16]? {
        command.withCall(at: 0) { call in
            guard !command.isTransaction, isBulk(call) else { return nil }
            var (slots, isSeen): ([UInt16], [Bool]) = (
                [], Array(repeating: false, count: KeySlot.count)
            )
            visitKeys(of: call) { key, _ in
                let slot: UInt16 = key.slot
                if !exchange(&isSeen[Int(slot)], with: true) { slots.append(slot) }
            }
            return slots
        }
    }

    /// No shorter command has enough keys.
    package static var minimumBytes: Int { TransactionLimits.keyCount * CommandCall.lengthBytes }

    private static func isBulk(_ call: CommandCall) -> Bool {
        guard call.arguments.count > minimumBytes else { return false }
        var (count, bytes, isDivisible): (Int, Int, Bool) = (0, 0, true)
        visitItems(of: call) { item in
            switch item {
            case .watched(_, let database, _): if database != 0 { isDivisible = false }
            case .command(let item):
                guard item.command.database == 0, !item.isEmpty,
                    item.command.isOfOneKey || item.command.spec.keys.areIndependent
                else { return isDivisible = false }
                visitKeys(of: item) { key, _ in
                    (count, bytes) = (count + 1, bytes + key.count)
                    if key.count > KVStore.maximumKeyBytes { isDivisible = false }
                }
            }
        }
        return isDivisible
            && (count > TransactionLimits.keyCount || bytes > TransactionLimits.keyBytes)
    }

    private static func visitItems(of call: CommandCall, _ body: (CommandCall.Item) -> Void) {
        guard call.command.kind == .transaction else { return body(.command(call)) }
        var rest: CommandCall = call
        while !rest.isEmpty { body(rest.item()) }
    }

    /// Calls `body` with each key, and with the encoded arguments that belong to it.
    @inline(__always)
    private static func visitKeys(of call: CommandCall, _ body: (ByteView, ByteView) -> Void) {
        var rest: CommandCall = call
        guard call.command.spec.keys.areIndependent else {
            return body(rest.next(), call.arguments)
        }
        let hasValues: Bool = call.command.spec.keys.step == 2
        while !rest.isEmpty {
            let (start, key): (Int, ByteView) = (rest.position, rest.next())
            if hasValues { _ = rest.next() }
            body(key, call.arguments[start..<rest.position])
        }
    }

    private mutating func part(of key: ByteView) -> Int {
        let slot: Int = Int(key.slot)
        if partOfSlot[slot] == .max {
            let group: GroupNumber = owners[UInt16(slot)].group
            let index: Int = parts.firstIndex { $0.group == group } ?? parts.count
            if index == parts.count {
                parts.append(Part(group: group, firstKey: DatabaseKey(key.bytes, in: 0)))
            }
            partOfSlot[slot] = UInt16(index)
        }
        return Int(partOfSlot[slot])
    }

    private mutating func add(_ call: CommandCall) {
        var (pieces, writers, order): ([UInt16], [ByteWriter], [UInt16]) = ([], [], [])
        let listsValues: Bool = call.command.name == "mget"
        Self.visitKeys(of: call) { key, arguments in
            let part: UInt16 = UInt16(part(of: key))
            let piece: Int = pieces.firstIndex(of: part) ?? pieces.count
            if piece == pieces.count {
                pieces.append(part)
                writers.append(ByteWriter())
                writers[piece].write(call.command.logged)
            }
            unsafe writers[piece].write(raw: arguments.buffer)
            if listsValues { order.append(UInt16(piece)) }
        }
        for (part, writer) in zip(pieces, writers) {
            parts[Int(part)].pieces.append(KVCommand(checked: ByteReader(writer.bytes)))
        }
        items.append(ReplyLayout.Item(pieces: pieces, order: order))
    }
}
