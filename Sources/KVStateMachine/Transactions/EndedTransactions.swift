// SPDX-License-Identifier: Apache-2.0

import Raft

/// Remembers the transactions that have ended in a group, so that their late steps do nothing.
struct EndedTransactions {
    /// No forgotten id has a later time.
    private(set) var floor: UInt64 = 0
    /// The encoded reply of each one's `commit`; empty if there is none.
    private var replies: [TransactionID: [UInt8]] = [:]
    private var order: Queue<TransactionID> = Queue()
    private var byteCount: Int = 0

    private static var capacity: Int { 4096 }
    private static var maximumBytes: Int { 4 << 20 }

    /// True if the transaction may have ended.
    func mayContain(_ id: TransactionID) -> Bool { id.time <= floor || replies[id] != nil }

    func reply(of id: TransactionID) -> KVReply? { try? replies[id]?.fromWire(KVReply.self) }

    mutating func add(_ id: TransactionID, reply: [UInt8] = []) {
        guard replies[id] == nil else { return }
        replies[id] = reply
        order.append(id)
        byteCount += reply.count
        while order.count > Self.capacity || byteCount > Self.maximumBytes,
            let oldest = order.popFirst()
        {
            byteCount -= replies.removeValue(forKey: oldest)?.count ?? 0
            floor = max(floor, oldest.time)
        }
    }
}

extension EndedTransactions: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        floor = UInt64(try reader.time())
        for _ in 0..<(try reader.read(UInt32.self)) {
            try add(reader.field(), reply: reader.readCounted())
        }
    }

    func write(to writer: inout ByteWriter) {
        writer.write(fields: floor, UInt32(order.count))
        for index in 0..<order.count {
            writer.write(fields: order[index])
            writer.write(counted: replies[order[index]] ?? [])
        }
    }
}
