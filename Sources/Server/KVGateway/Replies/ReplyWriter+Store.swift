// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP
package import Raft

extension ReplyWriter {
    /// Appends a reply of the store as RESP.
    @inline(__always)
    package func append(_ reply: KVReply, to out: inout [UInt8]) {
        switch reply {
        case .ok: ok(to: &out)
        case .null: null(to: &out)
        case .integer(let value): integer(value, to: &out)
        case .bytes(let bytes): bulk(bytes, to: &out)
        case .array(let replies):
            beginArray(replies.count, to: &out)
            append(replies, to: &out)
        case .type(let type): simpleString(type.name, to: &out)
        case .error(let error): self.error(error.text, to: &out)
        case .unmet, .noArray: nullArray(to: &out)
        case .grouped(let replies, let grouping): append(replies, grouping, to: &out)
        case .double(let number): double(number, to: &out)
        // This is the reply to a retry. The message was not delivered again, so it had no receivers.
        case .published: integer(0, to: &out)
        case .boolean(let truth): boolean(truth, to: &out)
        case .marked(let text, .status):
            simpleString(String(decoding: text, as: UTF8.self), to: &out)
        case .marked(let digits, .bigNumber): bigNumber(digits, to: &out)
        case .marked(let text, .verbatim): verbatim(withFormat: text, to: &out)
        }
    }

    private func append(_ replies: [KVReply], _ grouping: KVGrouping, to out: inout [UInt8]) {
        if let variant = KVReply.variant(of: replies, grouping, isRESP3: version == .resp3) {
            return append(nested: variant, to: &out)
        }
        beginGroup(replies.count, grouping, to: &out)
        for (index, reply) in replies.enumerated() {
            beginPair(index, grouping, to: &out)
            append(nested: reply, to: &out)
        }
    }

    /// Appends the header of an aggregate of `count` replies. A key and its value count as two.
    func beginGroup(_ count: Int, _ grouping: KVGrouping?, to out: inout [UInt8]) {
        switch grouping {
        case nil: beginArray(count, to: &out)
        case .set: beginSet(count, to: &out)
        case .map: beginMap(count / 2, to: &out)
        case .pairs: beginArray(version == .resp3 ? count / 2 : count, to: &out)
        case .keyed:
            version == .resp3 ? beginMap(count / 2, to: &out) : beginArray(count / 2, to: &out)
        }
    }

    /// Appends a two-element array header if the reply at `index` starts a pair, and the protocol version nests the
    /// pairs of this grouping.
    func beginPair(_ index: Int, _ grouping: KVGrouping?, to out: inout [UInt8]) {
        let version: ProtocolVersion? =
            switch grouping {
            case .pairs: .resp3
            case .keyed: .resp2
            case .set, .map, nil: nil
            }
        if self.version == version, index % 2 == 0 { beginArray(2, to: &out) }
    }

    /// Appends the store's reply to a transaction, with the replies that were known before it ran.
    func append(
        _ reply: KVReply, inserting inserted: [InsertedReply], to out: inout [UInt8]
    ) {
        guard case .array(let replies) = reply, inserted.fit(among: replies) else {
            return append(reply, to: &out)
        }
        beginArray(replies.count + inserted.count, to: &out)
        var at = 0
        for (number, known) in inserted.enumerated() {
            append(Array(replies[at..<known.position - number]), to: &out)
            at = known.position - number
            out += known.bytes
        }
        append(Array(replies[at...]), to: &out)
    }

    private func append(_ replies: [KVReply], to out: inout [UInt8]) {
        for index in replies.indices {
            if case .bytes(let bytes) = replies[index] {
                bulk(bytes, to: &out)
            } else {
                append(nested: replies[index], to: &out)
            }
        }
    }

    /// Not inlined, unlike its caller: arrays may contain arrays.
    private func append(nested reply: KVReply, to out: inout [UInt8]) {
        append(reply, to: &out)
    }

    /// Appends an answer as RESP, reading its values directly from the store's memory.
    func append(_ answer: KVAnswer, to out: inout [UInt8]) {
        switch answer {
        case .value(let value): unsafe bulk(value.buffer, to: &out)
        case .array(let answers):
            beginArray(answers.count, to: &out)
            for answer in answers { append(answer, to: &out) }
        case .elements(let elements):
            begin(elements, to: &out)
            append(elements, to: &out)
        case .streams(let streams):
            begin(streams, to: &out)
            for stream in streams {
                begin(stream, to: &out)
                append(.elements(stream.entries), to: &out)
            }
        case .later: preconditionFailure("an answer that is not found yet")
        case .reply(let reply): append(reply, to: &out)
        }
    }

    /// Appends the aggregate header for a collection's elements.
    func begin(_ elements: ElementAnswer, to out: inout [UInt8]) {
        beginGroup(elements.count, elements.grouping, to: &out)
    }

    /// Appends a collection's elements without the aggregate header.
    /// - Parameter part: The range of elements to append; nil for all.
    func append(
        _ elements: ElementAnswer, _ part: Range<Int>? = nil, to out: inout [UInt8]
    ) {
        var index = 0
        elements.forEach(part) { answer in
            beginPair(index, elements.grouping, to: &out)
            index += 1
            append(answer, to: &out)
        }
    }
}

extension ReplyWriter {
    /// Appends the aggregate header for the entries of one or more streams.
    func begin(_ streams: [StreamAnswer], to out: inout [UInt8]) {
        beginGroup(2 * streams.count, .keyed, to: &out)
    }

    /// Appends what precedes the entries of one stream.
    func begin(_ stream: StreamAnswer, to out: inout [UInt8]) {
        beginPair(0, .keyed, to: &out)
        bulk(stream.key, to: &out)
    }
}

extension [InsertedReply] {
    /// False if a retry has reused another transaction's sequence number, and has got that transaction's shorter reply.
    func fit(among replies: [KVReply]) -> Bool {
        last.map { $0.position - (count - 1) <= replies.count } ?? true
    }
}

extension ProposalError {
    /// True if the command may have taken effect and its client will never know.
    package var isInDoubt: Bool {
        switch self {
        case .outcomeUnknown, .sessionEnded: true
        case .rejected, .executed, .acknowledged: false
        }
    }

    /// Returns the error text for the client. The text says whether the command was executed, which the client needs to
    /// know first.
    func replyText(isQuery: Bool) -> String {
        switch self {
        case .outcomeUnknown:
            // A read has no effect even if it was executed, so its outcome is never in doubt.
            isQuery
                ? "CLUSTERDOWN the read timed out: retry, and check that a majority of members is reachable; not executed"
                : "INDOUBT the write may or may not take effect: check its result before you retry, or send writes with KV.IDEM to make retries safe"
        case .rejected(.noLeader):
            "CLUSTERDOWN no leader: retry, and check that a majority of members is reachable; not executed"
        case .rejected(.deadlineExceeded), .rejected(.cancelled):
            "CLUSTERDOWN the command timed out before it reached a leader: retry, or use another member; not executed"
        case .rejected(.stopped):
            "CLUSTERDOWN this member is shutting down: use another member; not executed"
        case .rejected(.overloaded):
            "BUSY this member's write queue is full: retry later; not executed"
        case .rejected(.leaderBehind):
            "BUSY the leader's write queue is full because its disk or the network is slow: retry later; not executed"
        case .rejected(.tooLarge):
            "TOOLARGE the command exceeds the maximum size of a log entry: split it into smaller commands; not executed"
        case .rejected(.malformed):
            // The gateway has validated the command and its version, so it is a copy of a skipped one.
            KVError.skipped.message
        case .rejected(.sessionEnded):
            KVError.noSession.message
        case .rejected(.outOfWindow):
            "OUTOFWINDOW the sequence number is more than 1024 past the last acknowledged one: acknowledge earlier replies with ACK; not executed"
        case .rejected(.tokenMismatch):
            "IDEMMISMATCH the idempotency token was already used for a different command: use a new token for each command; not executed"
        case .rejected(.tooManyTokens):
            "BUSY the cluster's table of idempotency tokens is full: retry later; not executed"
        case .sessionEnded:
            "INDOUBT the session has ended: an earlier attempt of this write may have taken effect, so check its result, then open a new session"
        case .executed(let index):
            "REPLYGONE applied at revision \(index), but the reply was too long to keep: do not repeat the write"
        case .acknowledged:
            "ACKNOWLEDGED this sequence number was already acknowledged and its reply discarded: use a higher number for a new write; not executed again"
        }
    }
}

extension ReadError {
    /// The error text for the client.
    package var replyText: String {
        switch self {
        case .unavailable, .deadlineExceeded, .cancelled:
            "CLUSTERDOWN no leader confirmed the read: retry, or send READONLY to allow stale reads; not executed"
        case .overloaded:
            "BUSY this member is busy with long commands or too many reads: retry later; not executed"
        case .stopped: "CLUSTERDOWN this member is shutting down: use another member; not executed"
        }
    }
}
