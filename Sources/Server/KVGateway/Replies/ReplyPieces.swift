// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Owns a large reply in RESP as a list of arrays, so that a front end sends it without copying its long strings.
final class ReplyPieces {
    /// The size of the pieces.
    private(set) var count: Int = 0
    /// What follows the pieces. It is never empty.
    private(set) var tail: [UInt8] = []
    private var pieces: [ArraySlice<UInt8>] = []
    /// The first piece that is not sent completely, and its offset in the reply.
    private var current: (index: Int, start: Int) = (0, 0)

    init(encoded bytes: [UInt8]) {
        add(bytes.dropLast())
        tail = Array(bytes.suffix(1))
    }

    /// - Parameters:
    ///   - inserted: The replies of a transaction that the front end has given itself.
    ///   - stringBytes: The length from which a string is shared.
    init(
        _ reply: KVReply, inserting inserted: [InsertedReply], _ writer: ReplyWriter,
        stringBytes: Int
    ) {
        guard case .array(let replies) = reply, inserted.fit(among: replies) else {
            append(reply, writer, stringBytes)
            return
        }
        writer.beginArray(replies.count + inserted.count, to: &tail)
        var next: Int = 0
        for position in 0..<replies.count + inserted.count {
            if next < inserted.count, inserted[next].position == position {
                tail += inserted[next].bytes
                next += 1
            } else {
                append(replies[position - next], writer, stringBytes)
            }
        }
    }

    /// The bytes from an offset to the end of its piece. Earlier pieces are freed, so the offset must never fall.
    func bytes(from offset: Int) -> ArraySlice<UInt8> {
        while offset >= current.start + pieces[current.index].count {
            let sent: Int = exchange(&pieces[current.index], with: []).count
            current = (current.index + 1, current.start + sent)
        }
        return pieces[current.index].dropFirst(offset - current.start)
    }

    private func add(_ piece: ArraySlice<UInt8>) {
        pieces.append(piece)
        count += piece.count
    }

    private func append(_ reply: KVReply, _ writer: ReplyWriter, _ stringBytes: Int) {
        switch reply {
        case .bytes(let bytes) where bytes.count >= stringBytes:
            let offset: Int = writer.bulk(ofCount: bytes.count, to: &tail)
            add(tail[..<offset])
            add(bytes[...])
            tail = Array(tail[offset...])
        case .array(let replies):
            writer.beginArray(replies.count, to: &tail)
            for reply in replies { append(reply, writer, stringBytes) }
        case .grouped(let replies, let grouping):
            let isRESP3: Bool = writer.version == .resp3
            if let variant = KVReply.variant(of: replies, grouping, isRESP3: isRESP3) {
                return append(variant, writer, stringBytes)
            }
            writer.beginGroup(replies.count, grouping, to: &tail)
            for (index, reply) in replies.enumerated() {
                writer.beginPair(index, grouping, to: &tail)
                append(reply, writer, stringBytes)
            }
        case .ok, .null, .integer, .bytes, .type, .error, .unmet, .double, .noArray, .published,
            .marked, .boolean:
            writer.append(reply, to: &tail)
        }
    }
}
