// SPDX-License-Identifier: Apache-2.0

/// Encodes a leader's append messages, and caches the last one because followers usually get the same message.
struct ReplicationHandler: Sendable {
    private struct EncodedAppend: Sendable {
        let append: AppendHeader
        let last: LogIndex
        let header: FrameHeader
        let head: [UInt8]
        let tail: [UInt8]
    }

    private var lastAppend: EncodedAppend?

    /// Sends an append message with the entries through `last` to a follower.
    /// - Parameter fetched: Those entries as read from disk, if they are no longer in memory.
    @inline(__always)
    mutating func send(
        _ append: AppendHeader, through last: LogIndex, to peer: MemberID, _ header: FrameHeader,
        _ window: LogWindow, fetched: [LogEntry], _ health: inout HealthMonitor,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        if let twin = lastAppend, twin.append == append, twin.last == last, twin.header == header {
            output.frames.append(
                Frame(peer: peer, channel: .bulk, head: twin.head, tail: twin.tail))
            return
        }
        let range: Range<LogIndex> = append.previous.index.next..<last.next
        let isInMemory: Bool = range.lowerBound >= window.first || range.isEmpty
        let (head, tail): ([UInt8], [UInt8]) = WireMessage.encodedEntries(
            append, isInMemory ? window.entries(range) : fetched[...], header)
        if tail.count > 1 << 19 { health.sending(byteCount: tail.count, at: now) }
        lastAppend = EncodedAppend(
            append: append, last: last, header: header, head: head, tail: tail)
        output.frames.append(Frame(peer: peer, channel: .bulk, head: head, tail: tail))
    }

    /// Frees the cached append message at the end of an event-loop iteration.
    mutating func reset() { lastAppend = nil }
}
