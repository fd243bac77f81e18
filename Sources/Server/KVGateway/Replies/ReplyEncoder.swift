// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP

/// Owns a long reply that does not point into the store. In slices, it first measures the reply, and then encodes and frees it.
package final class ReplyEncoder {
    /// An aggregate that is being visited.
    private struct Level {
        var replies: [KVReply]
        var grouping: KVGrouping?
        /// False for the variant of the other protocol, which is only freed.
        var isSent: Bool
        var next: Int = 0
    }

    /// The approximate size of the encoded reply, as far as it has been measured.
    private(set) var byteCount: Int = 0
    /// What is encoded so far. The owner may remove bytes from the start.
    package var bytes: [UInt8] = []
    private let writer: ReplyWriter
    /// nil once the encoding has begun.
    private var reply: KVReply?
    private var levels: [Level]
    private var pending: PendingStrings = PendingStrings()

    package init(_ reply: KVReply, _ writer: ReplyWriter) {
        (self.reply, self.writer) = (reply, writer)
        levels = [Level(replies: [reply], isSent: true)]
    }

    /// - Returns: True if ``byteCount`` is complete.
    func measure(_ steps: inout Int) -> Bool { reply == nil || visit(&steps, valuesPerStep: 32) }

    /// - Returns: True if ``bytes`` is complete.
    package func encode(_ steps: inout Int) -> Bool {
        guard measure(&steps) else { return false }
        if reply != nil { beginEncoding() }
        guard !pending.isEmpty else { return visit(&steps, valuesPerStep: 8) }
        pending.copy(
            PendingStrings.sliceBytes / 1024 * max(1, exchange(&steps, with: 0)), to: &bytes)
        return false
    }

    private func beginEncoding() {
        levels = [Level(replies: [reply.take() ?? .null], isSent: true)]
        bytes.reserveCapacity(byteCount)
    }

    private func visit(_ steps: inout Int, valuesPerStep: Int) -> Bool {
        var left: Int = steps * valuesPerStep
        while left > 0, pending.isEmpty, let top = levels.indices.last {
            let (index, start): (Int, Int) = (levels[top].next, bytes.count)
            guard index < levels[top].replies.count else {
                levels.removeLast()
                continue
            }
            levels[top].next += 1
            let isSent: Bool = levels[top].isSent
            if reply == nil {
                if isSent { writer.beginPair(index, levels[top].grouping, to: &bytes) }
                visit(exchange(&levels[top].replies[index], with: .null), isSent: isSent)
            } else if isSent {
                visit(levels[top].replies[index], isSent: true)
            }
            left -= 1 + (bytes.count - start) / 128
        }
        steps = left / valuesPerStep
        return levels.isEmpty && pending.isEmpty
    }

    private func visit(_ value: KVReply, isSent: Bool) {
        if reply != nil { byteCount += 16 }
        switch value {
        case .array(let replies): open(replies, nil, isSent: isSent)
        case .grouped(let replies, let grouping):
            let isRESP3: Bool = writer.version == .resp3
            guard let variant = KVReply.variant(of: replies, grouping, isRESP3: isRESP3),
                let other = KVReply.variant(of: replies, grouping, isRESP3: !isRESP3)
            else { return open(replies, grouping, isSent: isSent) }
            levels.append(Level(replies: [other], isSent: false))
            levels.append(Level(replies: [variant], isSent: isSent))
        case .bytes(let text) where reply != nil, .marked(let text, _) where reply != nil:
            byteCount += text.count
        case .ok, .null, .integer, .bytes, .type, .error, .unmet, .double, .noArray, .published,
            .marked, .boolean:
            if reply == nil, isSent { pending.append(.reply(value), writer, to: &bytes) }
        }
    }

    private func open(_ replies: [KVReply], _ grouping: KVGrouping?, isSent: Bool) {
        if reply == nil, isSent { writer.beginGroup(replies.count, grouping, to: &bytes) }
        levels.append(Level(replies: replies, grouping: grouping, isSent: isSent))
    }
}
