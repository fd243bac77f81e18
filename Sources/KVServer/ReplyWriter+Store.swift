// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

extension ReplyWriter {
    /// Appends what the store answered.
    @inline(__always)
    func append(_ reply: KVReply, to out: inout [UInt8]) {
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
        // A repeat: nobody has got the message again.
        case .published: integer(0, to: &out)
        case .boolean(let truth): boolean(truth, to: &out)
        case .marked(let text, .status):
            simpleString(String(decoding: text, as: UTF8.self), to: &out)
        case .marked(let digits, .bigNumber): bigNumber(digits, to: &out)
        case .marked(let text, .verbatim): verbatim(withFormat: text, to: &out)
        }
    }

    private func append(_ replies: [KVReply], _ grouping: KVGrouping, to out: inout [UInt8]) {
        beginGroup(replies.count, grouping, to: &out)
        for (index, reply) in replies.enumerated() {
            beginPair(index, grouping, to: &out)
            append(nested: reply, to: &out)
        }
    }

    /// Starts what `count` replies belong to.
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

    /// Starts a pair that the reply at an index is the first of, where pairs have a beginning.
    func beginPair(_ index: Int, _ grouping: KVGrouping?, to out: inout [UInt8]) {
        let version: ProtocolVersion? =
            switch grouping {
            case .pairs: .resp3
            case .keyed: .resp2
            case .set, .map, nil: nil
            }
        if self.version == version, index % 2 == 0 { beginArray(2, to: &out) }
    }

    /// Appends what the store answered to a transaction, and between it what was known before.
    func append(
        _ reply: KVReply, with asides: [ConnectionTransaction.Aside], to out: inout [UInt8]
    ) {
        // A repeat under the number of another transaction gets the reply to that one, which may be shorter.
        guard case .array(let replies) = reply,
            asides.last.map({ $0.place - (asides.count - 1) <= replies.count }) ?? true
        else { return append(reply, to: &out) }
        beginArray(replies.count + asides.count, to: &out)
        var at = 0
        for (number, aside) in asides.enumerated() {
            append(Array(replies[at..<aside.place - number]), to: &out)
            at = aside.place - number
            out += aside.reply
        }
        append(Array(replies[at...]), to: &out)
    }

    private func append(_ replies: [KVReply], to out: inout [UInt8]) {
        for reply in replies { append(nested: reply, to: &out) }
    }

    /// Not inlined, unlike its caller: arrays may contain arrays.
    private func append(nested reply: KVReply, to out: inout [UInt8]) {
        append(reply, to: &out)
    }

    /// Appends what the store answered, from where it lies.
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
            var place = 0
            _ = append(streams, from: &place, most: .max, to: &out)
        case .later: preconditionFailure("an answer that is not found yet")
        case .reply(let reply): append(reply, to: &out)
        }
    }

    /// Starts what elements belong to.
    func begin(_ elements: ElementAnswer, to out: inout [UInt8]) {
        beginGroup(elements.count, elements.grouping, to: &out)
    }

    /// Appends elements without what they belong to.
    /// - Parameter part: Which of them, if not all.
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
    /// Starts what entries of streams belong to.
    func begin(_ streams: [StreamAnswer], to out: inout [UInt8]) {
        beginGroup(2 * streams.count, .keyed, to: &out)
    }

    /// Appends entries of streams.
    /// - Parameters:
    ///   - place: How many are written already; then how many there are now.
    ///   - most: How many to write at most.
    /// - Returns: Whether that was all.
    func append(
        _ streams: [StreamAnswer], from place: inout Int, most: Int, to out: inout [UInt8]
    ) -> Bool {
        var start = 0
        var left = most
        for stream in streams {
            let count = stream.entries.elementCount
            if left > 0, place < start + count {
                if place == start {
                    beginPair(0, .keyed, to: &out)
                    bulk(stream.key, to: &out)
                    begin(stream.entries, to: &out)
                }
                let first = place - start
                let written = min(left, count - first)
                append(stream.entries, first..<first + written, to: &out)
                place += written
                left -= written
            }
            start += count
        }
        return place == start
    }
}

extension ProposalError {
    /// The line a client gets: whether the command was executed is the first thing it must know.
    func replyText(isQuery: Bool) -> String {
        switch self {
        case .outcomeUnknown:
            // A read that may have been executed has still done nothing.
            isQuery
                ? "CLUSTERDOWN the read was not answered in time; not executed"
                : "INDOUBT the write may or may not take effect: its outcome is not known"
        case .rejected(.noLeader): "CLUSTERDOWN no leader; not executed"
        case .rejected(.deadlineExceeded), .rejected(.cancelled):
            "CLUSTERDOWN not given to a leader in time; not executed"
        case .rejected(.stopped): "CLUSTERDOWN this member is stopping; not executed"
        case .rejected(.overloaded): "BUSY too many commands are waiting; not executed"
        case .rejected(.leaderBehind):
            "BUSY the leader takes no more: its disk or the network is slow; not executed"
        case .rejected(.tooLarge):
            "TOOLARGE the command does not fit an entry of the log; not executed"
        case .rejected(.malformed): "ERR the command can't be read back; not executed"
        case .rejected(.sessionEnded): "NOSESSION there is no such session; not executed"
        case .rejected(.outOfWindow):
            "OUTOFWINDOW the number is not among the 1024 after the acknowledged one; not executed"
        case .rejected(.tokenMismatch):
            "IDEMMISMATCH the token belongs to another command; not executed"
        case .rejected(.tooManyTokens): "BUSY too many tokens are remembered; not executed"
        case .sessionEnded:
            "INDOUBT the session has ended: whether the write took effect before is not known"
        case .executed(let index): "REPLYGONE applied at revision \(index)"
        case .acknowledged: "ACKNOWLEDGED the number was acknowledged before; not executed again"
        }
    }
}

extension ReadError {
    /// The line a client gets.
    var replyText: String {
        switch self {
        case .unavailable, .deadlineExceeded, .cancelled:
            "CLUSTERDOWN no leader confirmed the read; not executed"
        case .overloaded: "BUSY too many reads are waiting; not executed"
        case .stopped: "CLUSTERDOWN this member is stopping; not executed"
        }
    }
}
