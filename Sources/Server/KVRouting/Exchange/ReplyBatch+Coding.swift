// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

// Events that a front end ignores on a link, such as `pause`, are left out.
extension ReplyBatch {
    func write(to writer: inout ByteWriter) {
        writer.write(header)
        writer.write(counted: payload)
        var next: Int = 0
        for entry in entries {
            switch entry {
            case .reply(let id, let number, let reply): writer.write(.short(reply), number, to: id)
            case .message:
                switch messages[next] {
                case .reply(let id, let number, let reply): writer.write(reply, number, to: id)
                case .event(let id, let event): writer.write(event, to: id)
                case .broadcast(.messagesLost): writer.write(UInt8(0))
                case .broadcast: break
                }
                next += 1
            }
        }
    }

    static func read(from reader: inout ByteReader) throws(DecodingFailure) -> ReplyBatch {
        let batch: ReplyBatch = ReplyBatch(frontEnd: 0)
        batch.header = try reader.header()
        batch.payload = try reader.readCounted()
        while reader.remaining > 0 {
            var message: Message = .broadcast(.messagesLost)
            let kind: UInt8 = try reader.read()
            if kind != 0 {
                let id: ConnectionID = ConnectionID(
                    index: try reader.read(), generation: try reader.read())
                message =
                    kind == 1
                    ? .reply(
                        id, number: try reader.read(),
                        try reader.reply(payloadBytes: batch.payload.count))
                    : .event(id, try reader.event())
            }
            if case .reply(let id, let number, .short(let reply)) = message {
                batch.entries.append(.reply(id, number: number, reply))
            } else {
                batch.entries.append(.message)
                batch.messages.append(message)
            }
        }
        return batch
    }
}

/// The failures of a proposal without an identity for the library, by their numbers on the wire.
private let proposalErrors: [ProposalError] = [
    .outcomeUnknown, .rejected(.noLeader), .rejected(.overloaded), .rejected(.leaderBehind),
    .rejected(.tooLarge), .rejected(.malformed), .rejected(.stopped), .rejected(.deadlineExceeded),
    .rejected(.cancelled),
]

/// The names of change events, by their numbers on the wire.
private let changeNames: [StaticString] = [
    "begin", "key", "ready", "set", "deleted", "expired", "arrived", "progress",
]

extension ByteWriter {
    fileprivate mutating func write(_ reply: Reply, _ number: UInt32, to id: ConnectionID) {
        write(UInt8(1))
        write(id.index)
        write(id.generation)
        write(number)
        write(reply: reply)
    }

    private mutating func write(reply: Reply) {
        switch reply {
        case .short(.encoded(let range)):
            write(UInt8(0))
            write(range: range)
        case .short(.ok): write(UInt8(1))
        case .short(.integer(let value)): write(tag: 2, value)
        case .buffer(let bytes): write(tag: 3, bytes: bytes)
        case .output(let output): write(tag: 4, output)
        case .failed(let error): write(tag: 5, UInt8(proposalErrors.firstIndex(of: error) ?? 0))
        case .refused(let text): write(tag: 6, bytes: text)
        case .revisions(let revisions): write(tag: 7, revisions)
        case .redirected(let bytes): write(tag: 8, bytes: bytes)
        case .spooled(let spooled): write(reply: spooled.loaded)
        case .lent: preconditionFailure("a lent value on a link")
        }
    }

    fileprivate mutating func write(_ event: ConnectionEvent, to id: ConnectionID) {
        switch event {
        case .message(let count, let text, _):
            write(tag: 2, id.index, id.generation, UInt8(0), UInt32(count))
            write(counted: text)
        case .change(let event):
            let name: Int = changeNames.firstIndex { $0.description == event.name.description } ?? 0
            write(tag: 2, id.index, id.generation, UInt8(1), UInt8(name), event.revision)
            write(event.change?.kind.rawValue ?? UInt8.max)
            guard let change = event.change else { return }
            write(counted: change.key)
            change.value.write(to: &self)
            change.deadline.write(to: &self)
        case .close: write(tag: 2, id.index, id.generation, UInt8(2))
        case .evict: write(tag: 2, id.index, id.generation, UInt8(3))
        case .tracking(.invalidate(.keys(let keys))):
            write(tag: 2, id.index, id.generation, UInt8(4), keys)
        case .tracking(.invalidate(.all)): write(tag: 2, id.index, id.generation, UInt8(5))
        case .replyPart(let part): write(tag: 2, id.index, id.generation, UInt8(6), part)
        case .largeTurnGranted: write(tag: 2, id.index, id.generation, UInt8(7))
        case .tracking, .raw, .pause, .monitorLine, .memoryGranted: break
        }
    }

    private mutating func write(tag: UInt8, bytes: [UInt8]) {
        write(tag)
        write(counted: bytes)
    }
}

extension ByteReader {
    fileprivate mutating func reply(payloadBytes: Int) throws(DecodingFailure) -> Reply {
        switch try read(UInt8.self) {
        case 0: return .short(.encoded(try range(upTo: payloadBytes)))
        case 1: return .short(.ok)
        case 2: return .short(.integer(try read()))
        case 3: return .buffer(try readCounted())
        case 4: return .output(try next())
        case 5:
            return .failed(
                proposalErrors.dropFirst(Int(try read(UInt8.self))).first ?? .outcomeUnknown)
        case 6: return .refused(try readCounted())
        case 7: return .revisions(try next())
        case 8: return .redirected(try readCounted())
        case _: throw invalid("reply")
        }
    }

    fileprivate mutating func event() throws(DecodingFailure) -> ConnectionEvent {
        switch try read(UInt8.self) {
        case 0:
            return .message(count: try size(), try readCounted(), isOnlyForSentinelClients: false)
        case 1:
            guard let name = changeNames.dropFirst(Int(try read(UInt8.self))).first else {
                throw invalid("change event")
            }
            var event: ChangeEvent = ChangeEvent(name: name, revision: try next())
            if let kind = Change.Kind(rawValue: try read()) {
                event.change = Change(
                    kind, key: try readCounted(), value: try next(), deadline: try next())
            }
            return .change(event)
        case 2: return .close
        // Another node lends no values, so it evicts only subscribers and tracking clients.
        case 3: return .evict(.unreadMessages)
        case 4: return .tracking(.invalidate(.keys(try next())))
        case 5: return .tracking(.invalidate(.all))
        case 6: return .replyPart(try next())
        case 7: return .largeTurnGranted
        case _: throw invalid("event")
        }
    }
}
