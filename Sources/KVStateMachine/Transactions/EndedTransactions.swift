// SPDX-License-Identifier: Apache-2.0

import Raft

/// Remembers the transactions that have ended in a group, so that their late steps do nothing.
struct EndedTransactions {
    /// The encoded reply of a `commit`. It moves with its slot, so a group can have those of several participants.
    private typealias KeptReply = (slot: UInt16, bytes: [UInt8])

    /// An upper bound on the times of the ids that have been forgotten.
    private(set) var floor: UInt64 = 0
    private var replies: [TransactionID: [KeptReply]] = [:]
    private var order: Queue<TransactionID> = Queue()
    private var byteCount: Int = 0

    private static var capacity: Int { 4096 }
    private static var maximumBytes: Int { 4 << 20 }

    /// True if the transaction may have ended.
    func mayContain(_ id: TransactionID) -> Bool { id.time <= floor || replies[id] != nil }

    func reply(of id: TransactionID, in slot: UInt16) -> KVReply? {
        try? replies[id]?.first { $0.slot == slot }?.bytes.fromWire(KVReply.self)
    }

    /// - Parameter reply: Empty if there is none to keep.
    mutating func add(_ id: TransactionID, reply: [UInt8] = [], in slot: UInt16 = 0) {
        if replies[id] == nil {
            replies[id] = []
            order.append(id)
        }
        if !reply.isEmpty, replies[id]?.contains(where: { $0.slot == slot }) == false {
            replies[id]?.append((slot, reply))
            byteCount += reply.count
        }
        while order.count > Self.capacity || byteCount > Self.maximumBytes,
            let oldest = order.popFirst()
        {
            for kept in replies.removeValue(forKey: oldest) ?? [] { byteCount -= kept.bytes.count }
            floor = max(floor, oldest.time)
        }
        assert(mayContain(id), "an ended id is refused even if it was evicted at once")
        assert(order.count == replies.count, "every remembered id is queued for eviction once")
    }

    /// Writes the replies for some slots, or nothing if there are none.
    func write(_ slots: SlotRange, to writer: inout ByteWriter) {
        let moving: [(TransactionID, KeptReply)] = records.filter {
            !$1.bytes.isEmpty && slots.contains($1.slot)
        }
        if !moving.isEmpty { Self.write(moving, to: &writer) }
    }

    /// Adds what ``write(_:to:)`` has written.
    mutating func merge(from reader: inout ByteReader) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt32.self)) {
            try add(reader.field(), reply: reader.readCounted(), in: reader.read())
        }
    }

    private var records: [(TransactionID, KeptReply)] {
        (0..<order.count).flatMap { index -> [(TransactionID, KeptReply)] in
            let kept: [KeptReply] = replies[order[index]] ?? []
            return kept.isEmpty ? [(order[index], (0, []))] : kept.map { (order[index], $0) }
        }
    }

    private static func write(_ records: [(TransactionID, KeptReply)], to writer: inout ByteWriter)
    {
        writer.write(UInt32(records.count))
        for (id, kept) in records {
            id.write(to: &writer)
            writer.write(counted: kept.bytes)
            writer.write(kept.slot)
        }
    }
}

extension EndedTransactions: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        floor = UInt64(try reader.time())
        try merge(from: &reader)
    }

    func write(to writer: inout ByteWriter) {
        writer.write(floor)
        Self.write(records, to: &writer)
    }
}
