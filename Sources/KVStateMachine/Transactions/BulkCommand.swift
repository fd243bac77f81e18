// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftNumerics

/// Splits a command or `MULTI` block among groups, if it has too many keys to lock one by one.
///
/// This works only for commands that treat each key independently.
///
/// The transaction locks all keys of database 0 in each of its groups. Splitting runs in slices, and makes no
/// allocation per key.
package struct BulkCommand {
    struct Part {
        let group: GroupNumber
        let firstKey: DatabaseKey
        var pieces: [KVCommand] = []
    }

    /// The progress of splitting one command.
    private struct Progress {
        var position: Int = 0
        var pieces: [UInt16] = []
        var writers: [ByteWriter] = []
        var order: [UInt16] = []
    }

    private(set) var parts: [Part] = []
    private(set) var items: [ReplyLayout.Item] = []
    private(set) var watches: [(part: Int, condition: KeyCondition)] = []
    package private(set) var isComplete: Bool = false
    package let owners: SlotOwners
    private let command: KVCommand
    /// The index of each slot's part; `UInt16.max` until the slot is first used.
    private var partOfSlot: [UInt16]
    private var conditions: [KeyCondition] = []
    /// The start of the first item of a `MULTI` block that is not yet divided.
    private var itemPosition: Int = 0
    private var progress: Progress = Progress()

    /// - Returns: nil for any other command.
    package init?(_ command: KVCommand, _ owners: SlotOwners) {
        guard command.withCall(at: 0, { Self.isBulk($0) }) else { return nil }
        (self.command, self.owners) = (command, owners)
        partOfSlot = Array(repeating: .max, count: KeySlot.count)
    }

    /// Divides about `keyCount` more keys. Long keys and values count several times.
    package mutating func advance(keyCount: Int) {
        guard !isComplete else { return }
        let whole: KVCommand = command
        var budget: Int = keyCount
        let isDivided: Bool = whole.withCall(at: 0) { call in
            call.command.kind == .transaction
                ? addItems(of: call, budget: &budget) : add(call, budget: &budget)
        }
        guard isDivided else { return }
        for condition in exchange(&conditions, with: []) {
            let index: Int = condition.key.name.withView { part(of: $0) }
            watches.append((index, condition))
        }
        isComplete = true
    }

    /// True for a command such as `DEL` with more keys than a transaction locks one by one, if its first keys are in several groups.
    /// - Parameter arguments: In their log format.
    package static func isSpread(
        _ id: CommandID, _ arguments: UnsafeRawBufferPointer, over owners: SlotOwners
    ) -> Bool {
        var rest: CommandCall = CommandCall(id, unsafe ByteView(arguments), now: 0)
        guard id.spec.keys.areIndependent,
            rest.has(TransactionLimits.keyCount * id.spec.keys.step + 1)
        else { return false }
        let first: GroupNumber = owners[nextKey(of: &rest).slot].group
        for _ in 0..<4096 where owners[nextKey(of: &rest).slot].group != first { return true }
        return false
    }

    /// The distinct slots of a bulk command, starting with that of its first key; nil for any other command.
    package static func slots(of command: KVCommand) -> [UInt16]? {
        command.withCall(at: 0) { call in
            guard !command.isTransaction, isBulk(call) else { return nil }
            var (slots, isSeen): ([UInt16], [Bool]) = (
                [], Array(repeating: false, count: KeySlot.count)
            )
            visitKeys(of: call) { key in
                let slot: UInt16 = key.slot
                if !exchange(&isSeen[Int(slot)], with: true) { slots.append(slot) }
            }
            return slots
        }
    }

    /// The size below which a command cannot have enough keys to be a bulk command.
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
                visitKeys(of: item) { key in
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

    private static func visitKeys(of call: CommandCall, _ body: (ByteView) -> Void) {
        var rest: CommandCall = call
        while !rest.isEmpty { body(nextKey(of: &rest)) }
    }

    /// Reads a key, and the arguments that belong to it.
    @inline(__always)
    private static func nextKey(of rest: inout CommandCall) -> ByteView {
        let key: ByteView = rest.next()
        if !rest.command.spec.keys.areIndependent {
            rest.position = rest.arguments.count
        } else if rest.command.spec.keys.step == 2 {
            _ = rest.next()
        }
        return key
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

    /// - Returns: False if the budget has ended first.
    private mutating func addItems(of block: CommandCall, budget: inout Int) -> Bool {
        var rest: CommandCall = block
        rest.position = itemPosition
        while !rest.isEmpty {
            switch rest.item() {
            case .command(let item): guard add(item, budget: &budget) else { return false }
            case .watched(let key, _, let revision):
                conditions.append(
                    KeyCondition(
                        key: DatabaseKey(key.bytes.bytes, in: 0), test: .revision(revision)))
            }
            itemPosition = rest.position
        }
        return true
    }

    /// - Returns: False if the budget has ended first.
    private mutating func add(_ call: CommandCall, budget: inout Int) -> Bool {
        var rest: CommandCall = call
        rest.position = progress.position
        let listsValues: Bool = call.command.name == "mget"
        while !rest.isEmpty {
            guard budget > 0 else { return false }
            let index: UInt16 = UInt16(part(of: Self.nextKey(of: &rest)))
            let piece: Int = progress.pieces.firstIndex(of: index) ?? progress.pieces.count
            if piece == progress.pieces.count {
                progress.pieces.append(index)
                progress.writers.append(ByteWriter())
                progress.writers[piece].write(call.command.logged)
            }
            let arguments: ByteView = call.arguments[progress.position..<rest.position]
            unsafe progress.writers[piece].write(raw: arguments.buffer)
            if listsValues { progress.order.append(UInt16(piece)) }
            budget -= 1 + arguments.count / 64
            progress.position = rest.position
        }
        let done: Progress = exchange(&progress, with: Progress())
        for (index, writer) in zip(done.pieces, done.writers) {
            parts[Int(index)].pieces.append(KVCommand(checked: ByteReader(writer.bytes)))
        }
        items.append(ReplyLayout.Item(pieces: done.pieces, order: done.order))
        return true
    }
}
