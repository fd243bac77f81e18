// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Says how the replies of a transaction's groups combine into the reply for its client.
package struct ReplyLayout {
    /// One command of the client.
    struct Item {
        /// The index of the part that runs each of its pieces.
        let pieces: [UInt16]
        /// For `MGET`: the index of the piece that has each key.
        var order: [UInt16] = []
    }

    /// True for `MULTI`, whose reply is an array.
    package let isBlock: Bool
    var items: [Item] = []
    /// The replies of ``CombinedReads``, by item index. They are not encoded, and never iterated.
    package var combined: [Int: KVReply] = [:]

    /// True for an `MGET` with more keys than a transaction locks one by one.
    package var isLong: Bool { items.contains { $0.order.count > TransactionLimits.keyCount } }

    /// - Parameter replies: The reply to the commands of each part, that of the home first.
    package func merge(_ replies: [KVReply]) -> KVReply {
        if let error = replies.first(where: \.isError) { return error }
        var parts: [ArraySlice<KVReply>] = replies.map { $0.elements[...] }
        let merged: [KVReply] = items.enumerated().map { index, item in
            combined[index]
                ?? Self.merge(
                    item.pieces.map { Self.next(from: $0, of: &parts) }, order: item.order)
        }
        return isBlock ? .array(merged) : merged.first ?? .null
    }

    private static func merge(_ pieces: [KVReply], order: [UInt16]) -> KVReply {
        guard pieces.count > 1 else { return pieces.first ?? .null }
        if let error = pieces.first(where: \.isError) { return error }
        guard order.isEmpty else {
            var lists: [ArraySlice<KVReply>] = pieces.map { $0.elements[...] }
            return .array(order.map { next(from: $0, of: &lists) })
        }
        // Streams without new entries are left out.
        let first: KVReply = pieces.first { !$0.isNull } ?? pieces[0]
        if case .array = first { return .array(pieces.flatMap(\.elements)) }
        if case .grouped(_, let grouping) = first {
            return .grouped(pieces.flatMap(\.elements), grouping)
        }
        guard case .integer = first else { return first }
        var sum: Int64 = 0
        for case .integer(let count) in pieces { sum &+= count }
        return .integer(sum)
    }

    private static func next(from index: UInt16, of lists: inout [ArraySlice<KVReply>]) -> KVReply {
        (index < lists.count ? lists[Int(index)].popFirst() : nil) ?? .error(.transactionReplyLost)
    }
}

extension ReplyLayout: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(isBlock: reader.field(), items: reader.field())
    }

    package func write(to writer: inout ByteWriter) { writer.write(fields: isBlock, items) }
}

extension ReplyLayout.Item: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(pieces: reader.field(), order: reader.field())
    }

    func write(to writer: inout ByteWriter) { writer.write(fields: pieces, order) }
}

extension KVReply {
    package var isError: Bool { if case .error = self { true } else { false } }

    package var isNull: Bool { self == .null || self == .noArray }

    /// The elements of an aggregate; none for any other reply.
    package var elements: [KVReply] {
        if case .array(let replies) = self { return replies }
        if case .grouped(let replies, _) = self { return replies }
        return []
    }
}
