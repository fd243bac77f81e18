// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// The cursor of `SCAN` in a sharded cluster: a slot in 14 bits, then the top bits of a ``SlotIndex`` position. A
/// short cursor has 22 of those, and a wide one 49.
///
/// All groups order a slot's keys in the same way, so a cursor stays valid when the slot moves.
package struct SlotCursor {
    package let format: CursorFormat
    /// The slot in the top bits, and then the position.
    private let bits: UInt64

    private static var slotBits: UInt64 { 14 }

    /// nil if the number names no slot.
    package init?(rawValue: UInt64) { self.init(rawValue, CursorFormat(of: rawValue)) }

    init?(_ rawValue: UInt64, _ format: CursorFormat) {
        guard rawValue <= Int64.max else { return nil }
        self.format = format
        bits = format == .wide ? rawValue << 1 : format.position(of: rawValue)
    }

    package init(slot: UInt16, position: UInt64 = 0, _ format: CursorFormat) {
        self.format = format
        bits = UInt64(slot) << (64 - Self.slotBits) | position >> Self.slotBits
    }

    package var rawValue: UInt64 { format == .wide ? bits >> 1 : format.cursor(at: bits) }

    package var slot: UInt16 { UInt16(bits >> (64 - Self.slotBits)) }

    package var position: UInt64 { bits << Self.slotBits }
}

extension SlotCursor {
    /// Visits keys in the order of their cursors, as far as this group serves consecutive slots.
    ///
    /// A cursor in another group's slot, which only a script can pass, continues at this group's next slot.
    /// - Parameter body: Returns false to stop at the next cursor.
    /// - Returns: The cursor from which to continue; 0 after the last slot.
    func visitKeys(of keyspace: borrowing Keyspace, _ format: CursorFormat, _ body: (Entry) -> Bool)
        -> UInt64
    {
        guard let slots = keyspace.sharding?.slots, let index = keyspace.shards.slotIndex else {
            return 0
        }
        let start: SlotCursor = self
        var (last, wantsMore): (UInt64?, Bool) = (nil, true)
        for slot in (start.slot...KeySlot.all.upperBound).drop(while: { !slots.serves($0) }) {
            guard slots.serves(slot) else { return SlotCursor(slot: slot, format).rawValue }
            var next: UInt64 = 0
            let isComplete: Bool = index.visit(slot, from: slot == start.slot ? start.position : 0)
            {
                next = SlotCursor(slot: slot, position: $0, format).rawValue
                guard wantsMore || next == last else { return false }
                last = next
                keyspace.shards.visit(slot, at: $0) { if !body($0) { wantsMore = false } }
                return true
            }
            guard isComplete else { return next }
        }
        return 0
    }

}

extension ShardCommands {
    /// `CLUSTER GETKEYSINSLOT`, which lists at most 10,000 keys.
    static func keys(in slot: UInt16, of keyspace: borrowing Keyspace, atMost count: Int)
        -> KVAnswer
    {
        var found: [KVAnswer] = []
        _ = keyspace.shards.slotIndex?.visit(slot, from: 0) { position in
            keyspace.shards.visit(slot, at: position) {
                if !$0.isDue(at: keyspace.now) { found.append(.value($0.key)) }
            }
            return found.count < min(count, 10_000)
        }
        return .array(Array(found.prefix(max(0, count))))
    }

}

extension KVStore {
    /// Returns the longest prefix of `slots` that stays within about `keyCount` keys and `byteCount` bytes.
    ///
    /// The result has at least one slot.
    package func prefix(of slots: SlotRange, keyCount: Int, byteCount: Int) -> SlotRange {
        guard slots.database == 0 else { return slots }
        var (keysLeft, bytesLeft): (Int, Int) = (keyCount, byteCount)
        for slot in slots {
            let fits: Bool? = databases.first.shards.slotIndex?.visit(slot, from: 0) { position in
                databases.first.shards.visit(slot, at: position) {
                    bytesLeft -= $0.key.count + $0.contentBytes
                }
                keysLeft -= 1
                return keysLeft >= 0 && bytesLeft >= 0
            }
            if fits == false { return slots.lowerBound...max(slots.lowerBound + 1, slot) - 1 }
        }
        return slots
    }
}
