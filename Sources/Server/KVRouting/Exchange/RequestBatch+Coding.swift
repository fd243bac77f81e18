// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

// A link to another node carries only the requests and notices that concern keys.
extension RequestBatch {
    func write(to writer: inout ByteWriter) {
        writer.write(header)
        isUrgent.write(to: &writer)
        writer.write(directoryIndex)
        writer.write(counted: payload.bytes)
        var next: Int = 0
        for entry in entries {
            switch entry {
            case .request(let slot, let request): request.write(nil, slot: slot, to: &writer)
            case .message:
                switch messages[next] {
                case .request(let slot, let request, let details):
                    request.write(details, slot: slot, to: &writer)
                case .notice(let slot, let notice): notice.write(slot: slot, to: &writer)
                case .surveyed: preconditionFailure("a survey on a link")
                }
                next += 1
            }
        }
    }

    static func read(from reader: inout ByteReader) throws(DecodingFailure) -> RequestBatch {
        let batch: RequestBatch = RequestBatch(frontEnd: 0)
        batch.header = try reader.header()
        batch.isUrgent = try reader.next()
        batch.directoryIndex = try reader.read()
        batch.payload.bytes = try reader.readCounted()
        while reader.remaining > 0 {
            let (tag, slot): (UInt8, UInt32) = (try reader.read(), try reader.read())
            guard slot < 1 << 24 else { throw reader.invalid("connection") }
            guard tag == 0 || tag == Request.stampedTag else {
                batch.add(.notice(slot: slot, try Notice(tag: tag, from: &reader)))
                continue
            }
            let (request, details) = try Request.read(
                from: &reader, isStamped: tag != 0, payload: batch.payload.bytes)
            if let details {
                batch.add(.request(slot: slot, request, details))
            } else {
                batch.entries.append(.request(slot: slot, request))
            }
        }
        return batch
    }

    private func add(_ message: Message) {
        entries.append(.message)
        messages.append(message)
    }
}

extension Notice {
    fileprivate func write(slot: UInt32, to writer: inout ByteWriter) {
        switch self {
        case .connected(let generation, _): writer.write(tag: 1, slot, generation)
        case .closing: writer.write(tag: 2, slot)
        case .disconnected: writer.write(tag: 3, slot)
        case .backlog(let backlog):
            writer.write(tag: 4, slot, UInt32(clamping: backlog.unsentBytes))
        case .unsubscribed(_, let names): writer.write(tag: 5, slot, names)
        case .stoppedWatching: writer.write(tag: 6, slot)
        case .permissionsChanged: writer.write(tag: 7, slot)
        case .tracking(let notice): writer.write(tag: 9, slot, notice)
        case .chain: writer.write(tag: 10, slot)
        case .lockedChain(let number): writer.write(tag: 12, slot, number)
        case .breakChain: writer.write(tag: 13, slot)
        case .operationEnded: writer.write(tag: 11, slot)
        case .requestPart(let part): writer.write(tag: 14, slot, part)
        case .largeTurn(let isWanted): writer.write(tag: 15, slot, isWanted)
        case .wantsMemory, .loanReturned, .forwards, .denied, .subscribesAlso, .monitored,
            .stoppedMonitoring, .inputEnded,
            .subscribed:
            preconditionFailure("a notice for the directory on a link")
        }
    }

    fileprivate init(tag: UInt8, from reader: inout ByteReader) throws(DecodingFailure) {
        switch tag {
        case 1: self = .connected(generation: try reader.read(), clientID: 0)
        case 2: self = .closing
        case 3: self = .disconnected
        case 4:
            let count: Int = try reader.size()
            self = .backlog(Backlog(unsentBytes: count, replyBytes: count))
        case 5: self = .unsubscribed(.shardChannel, try reader.next())
        case 6: self = .stoppedWatching
        // The user stays on its node, so all of its waiting requests are refused.
        case 7: self = .permissionsChanged(nil)
        case 9: self = .tracking(try reader.next())
        case 10: self = .chain
        case 11: self = .operationEnded
        case 12: self = .lockedChain(try reader.read())
        case 13: self = .breakChain
        case 14: self = .requestPart(try reader.next())
        case 15: self = .largeTurn(isWanted: try reader.next())
        case _: throw reader.invalid("notice")
        }
    }
}

extension Request {
    /// Marks a request whose route ends with a `DefinitionsStamp`.
    fileprivate static var stampedTag: UInt8 { 8 }

    fileprivate func write(_ details: RequestDetails?, slot: UInt32, to writer: inout ByteWriter) {
        writer.write(route.definitions == .none ? 0 : Self.stampedTag)
        writer.write(slot)
        writer.write(reply)
        (version == .resp3).write(to: &writer)
        writer.write(route.code)
        writer.write(route.epoch)
        if route.definitions != .none { writer.write(route.definitions.rawValue) }
        writer.write(range: bytes)
        switch (body, details) {
        case (.read(let command, let consistency), _):
            writer.write(UInt8(1))
            writer.write(command.logged)
            writer.write(consistency)
        case (.log(let command), .log(let extra)) where extra.large != nil:
            writer.write(tag: 14, command.id.logged)
            command.write(extra, to: &writer)
        case (.log(let command), _):
            writer.write(UInt8(2))
            var extra: LogDetails?
            if case .log(let details) = details { extra = details }
            command.write(extra, to: &writer)
        case (.other, .other(.blocking(let command, let details, let wait, let isStale))):
            writer.write(tag: 3, isStale)
            command.write(details, to: &writer)
            // Only node protocol 2 has stamps, and what is left of the timeout.
            if route.definitions != .none { writer.write(wait.timeout) }
        case (.other, .other(.revisions(_, let keys, let consistency))):
            writer.write(tag: 4, keys)
            writer.write(consistency)
        case (.other, .other(.subscribe(_, let names))): writer.write(tag: 5, names)
        case (.other, .other(.watchChanges(let watch))):
            if watch.database == 0 {
                writer.write(tag: 6, watch.prefix)
            } else {
                writer.write(tag: 9, watch.database, watch.prefix)
            }
            switch watch.start {
            case .beginning: "".write(to: &writer)
            case .now: "now".write(to: &writer)
            case .after(_, let text): text.write(to: &writer)
            }
        case (.other, .other(.admin(.operations(.wait(let wait))))):
            writer.write(tag: 7, wait.needsOwnDisk, wait.otherMembers, wait.milliseconds)
        case (.other, .other(.reserve)): writer.write(UInt8(12))
        case (.other, .other(.turn(let command, _, let turn))):
            writer.write(tag: 8, turn.keyIndexes, turn.milliseconds)
            command.write(nil, to: &writer)
        case (.other, .other(.measure(let limit))): writer.write(tag: 13, limit)
        case (.other, _): preconditionFailure("a request for the local node on a link to another")
        }
    }

    fileprivate static func read(from reader: inout ByteReader, isStamped: Bool, payload: [UInt8])
        throws(DecodingFailure) -> (Request, RequestDetails?)
    {
        let (reply, isRESP3): (UInt32, Bool) = (try reader.read(), try reader.next())
        let route: SlotRoute = SlotRoute(
            slot: try reader.read(), epoch: try reader.read(),
            definitions: isStamped ? DefinitionsStamp(rawValue: try reader.read()) : .none)
        let range: Range<Int> = try reader.range(upTo: payload.count)
        var (body, details): (Body, RequestDetails?) = (.other, nil)
        switch try reader.read(UInt8.self) {
        case 1:
            var wordCount: Int = 0
            unsafe payload[range].withUnsafeBytes { arguments in
                guard unsafe EncodedArguments.isWellFormed(arguments) else { return }
                wordCount = 1
                unsafe EncodedArguments.forEach(in: arguments) { _, _ in wordCount += 1 }
            }
            guard let command = CommandID(logged: try reader.read()), command.kind == .read,
                command.spec.wordCounts.contains(wordCount)
            else { throw reader.invalid("read") }
            body = .read(command, try reader.consistency())
        case 2:
            let (command, extra) = try LogCommand.read(
                from: &reader, ByteReader(payload, in: range))
            (body, details) = (.log(command), extra.map { .log($0) })
        case 3:
            let isStale: Bool = try reader.next()
            let (command, extra) = try LogCommand.read(
                from: &reader, ByteReader(payload, in: range))
            var wait: BlockingRequest = try command.blockingRequest(payload[range], reader)
            if isStamped { wait.timeout = max(0, try reader.read(Int64.self)) }
            details = .other(.blocking(command, extra, wait, isStale: isStale))
        case 4:
            details = .other(
                .revisions(
                    database: DatabaseSlot.database(of: route.slot), keys: try reader.next(),
                    try reader.consistency()))
        case 5: details = .other(.subscribe(.shardChannel, try reader.next()))
        case let tag where tag == 6 || tag == 9:
            let database: UInt8 = tag == 6 ? 0 : try reader.read()
            guard database < KVStore.databaseCount else { throw reader.invalid("database") }
            let (prefix, text): ([UInt8], String) = (try reader.next(), try reader.next())
            let start: WatchRequest.Start =
                ChangePosition(text).map { .after($0, text: text) }
                ?? (text.isEmpty ? .beginning : .now)
            details = .other(
                .watchChanges(WatchRequest(database: database, prefix: prefix, start: start)))
        case 7:
            let wait: DurabilityRequest = DurabilityRequest(
                needsOwnDisk: try reader.next(), otherMembers: try reader.read(),
                milliseconds: (try reader.next() as UInt64?).map { min($0, .max / 2) })
            details = .other(.admin(.operations(.wait(wait))))
        case 8:
            let turn: TurnRequest = TurnRequest(
                keyIndexes: try reader.next(), milliseconds: max(0, try reader.read(Int64.self)))
            let (command, _) = try LogCommand.read(from: &reader, ByteReader(payload, in: range))
            details = .other(
                .turn(command, try command.blockingRequest(payload[range], reader), turn))
        case 12: details = .other(.reserve)
        case 13: details = .other(.measure(replyBytes: try reader.read()))
        case 14:
            guard range.isEmpty, let id = CommandID(logged: try reader.read()),
                case (let command, let extra?) = try LogCommand.read(
                    id, from: &reader, argumentBytes: .max), command.readConsistency == nil
            else { throw reader.invalid("large command") }
            extra.large = LargeRequest(capacity: 0)
            (body, details) = (.log(command), .log(extra))
        case _: throw reader.invalid("request")
        }
        let request: Request = Request(
            reply: reply, version: isRESP3 ? .resp3 : .resp2, route: route, bytes: range, body: body
        )
        return (request, details)
    }
}

extension LogCommand {
    fileprivate func blockingRequest(_ bytes: ArraySlice<UInt8>, _ reader: ByteReader)
        throws(DecodingFailure) -> BlockingRequest
    {
        guard id.spec.flags.contains(.blocking),
            let wait = try? BlockingRequest(id, Array(bytes.dropFirst(Self.headerBytes)))
        else { throw reader.invalid("blocking command") }
        return wait
    }

    fileprivate func write(_ details: LogDetails?, to writer: inout ByteWriter) {
        (readConsistency != nil).write(to: &writer)
        if let readConsistency { writer.write(readConsistency) }
        makesDataGrow.write(to: &writer)
        expands.write(to: &writer)
        hasScripts.write(to: &writer)
        answerElements.map { Int64($0) }.write(to: &writer)
        (details != nil).write(to: &writer)
        guard let details else { return }
        details.identity.retryIdentity.write(to: &writer)
        writer.write(UInt32(details.insertedBytes))
        writer.write(UInt32(details.reads.count))
        for read in details.reads {
            writer.write(read.command.logged)
            writer.write(range: read.arguments)
            writer.write(Int64(read.elements))
            writer.write(UInt32(read.minimumBytes))
        }
    }

    /// - Parameter bytes: The command, which is checked because it is proposed without another check.
    fileprivate static func read(from reader: inout ByteReader, _ bytes: ByteReader)
        throws(DecodingFailure) -> (LogCommand, LogDetails?)
    {
        var (whole, arguments): (ByteReader, ByteReader) = (bytes, bytes)
        _ = try KVCommand(from: &whole)
        guard let id = CommandID(logged: try arguments.read()) else {
            throw reader.invalid("command")
        }
        return try read(id, from: &reader, argumentBytes: arguments.remaining)
    }

    fileprivate static func read(_ id: CommandID, from reader: inout ByteReader, argumentBytes: Int)
        throws(DecodingFailure) -> (LogCommand, LogDetails?)
    {
        let command: LogCommand = LogCommand(
            id: id, readConsistency: try reader.next() as Bool ? try reader.consistency() : nil,
            makesDataGrow: try reader.next(), expands: try reader.next(),
            hasScripts: try reader.next(),
            answerElements: (try reader.next() as Int64?).map { Int($0) })
        guard try reader.next() as Bool else { return (command, nil) }
        let identity: CommandIdentity =
            switch try reader.next() as RetryIdentity {
            case .none: .none
            case .session(let stamp): .numbered(stamp)
            case .token(let token): .named(token)
            }
        let insertedBytes: Int = try reader.size()
        var reads: [TransactionRead] = []
        for _ in 0..<(try reader.size()) {
            guard let read = CommandID(logged: try reader.read()) else {
                throw reader.invalid("command")
            }
            reads.append(
                TransactionRead(
                    command: read, arguments: try reader.range(upTo: argumentBytes),
                    elements: Int(try reader.read(Int64.self)), minimumBytes: try reader.size()))
        }
        return (command, LogDetails(identity, reads: reads, insertedBytes: insertedBytes))
    }
}

extension ByteWriter {
    fileprivate mutating func write(_ consistency: ReadConsistency) {
        switch consistency {
        case .linearizable: write(UInt8(0))
        case .stale: write(UInt8(1))
        case .recent(let age): write(tag: 2, age.nanoseconds)
        }
    }
}

extension ByteReader {
    fileprivate mutating func consistency() throws(DecodingFailure) -> ReadConsistency {
        switch try read(UInt8.self) {
        case 0: return .linearizable
        case 1: return .stale
        case 2: return .recent(within: Interval(nanoseconds: try read()))
        case _: throw invalid("read mode")
        }
    }
}
