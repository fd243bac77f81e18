// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RESP
import Raft
import Testing

@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine

private let tokens: [[UInt8]] = [
    [0], [255], [0x19, 255, 255], [0x1B] + Array(repeating: 255, count: 8), [0x20], [0x9F], [0xF6],
    [255, 255, 255, 255],
]

@Suite struct `Messages between nodes` {
    private let node: MemberID
    private let link: LinkID
    private let connection: ConnectionID = ConnectionID(index: 3, generation: 4)

    init() throws {
        node = try #require(MemberID(2))
        link = LinkID(node: node, frontEnd: 1, number: .max)
    }

    private func requests() throws -> RequestBatch {
        let batch: RequestBatch = RequestBatch(frontEnd: 0)
        batch.header = BatchSequence.Header(number: 5, acknowledges: 4, wantsAcknowledgement: true)
        (batch.isUrgent, batch.directoryIndex) = (true, 9)
        func add(_ bytes: [UInt8], _ body: Request.Body, _ details: RequestDetails? = nil) {
            let start: Int = batch.payload.bytes.count
            batch.payload.write(raw: bytes)
            let request: Request = Request(
                reply: UInt32(start), version: .resp3, route: SlotRoute(slot: 7, epoch: 8),
                bytes: start..<start + bytes.count, body: body)
            batch.entries.append(details == nil ? .request(slot: 3, request) : .message)
            if let details { batch.messages.append(.request(slot: 3, request, details)) }
        }
        func log(_ name: String) throws -> LogCommand {
            LogCommand(
                id: try #require(CommandID(named: name.bytes)), makesDataGrow: true, expands: false,
                hasScripts: true, answerElements: 5)
        }
        let get: [UInt8] = try KVCommand("GET", "a").bytes
        let pop: [UInt8] = try KVCommand("BLPOP", "a", "1").bytes
        let stamp = SessionStamp(session: SessionID(1), sequence: 3, acknowledgedThrough: 2)
        add(Array(get[2...]), .read(try log("get").id, .recent(within: .seconds(1))))
        add(get, .log(try log("get")))
        let read = TransactionRead(
            command: try log("get").id, arguments: 0..<5, elements: 1, minimumBytes: 2)
        add(
            pop, .log(try log("blpop")),
            .log(LogDetails(.numbered(stamp), reads: [read], insertedBytes: 6)))
        let wait: BlockingRequest = try #require(
            try BlockingRequest(try log("blpop").id, Array(pop[2...])))
        let named: LogDetails? = LogDetails.of(.named(CommandToken([1])))
        add(pop, .other, .other(.blocking(try log("blpop"), named, wait, isStale: true)))
        add([], .other, .other(.revisions(database: 0, keys: [[1], []], .stale)))
        add([], .other, .other(.subscribe(.shardChannel, [[2]])))
        add([], .other, .other(.watchChanges(WatchRequest(database: 0, prefix: [3], start: .now))))
        let notices: [Notice] = [
            .connected(generation: 4, clientID: 0), .closing, .disconnected, .stoppedWatching,
            .backlog(Backlog(unsentBytes: 5, replyBytes: 5)), .unsubscribed(.shardChannel, [[2]]),
            .permissionsChanged(nil),
        ]
        for notice in notices {
            batch.entries.append(.message)
            batch.messages.append(.notice(slot: 3, notice))
        }
        return batch
    }

    private func replies() -> ReplyBatch {
        let batch: ReplyBatch = ReplyBatch(frontEnd: 0)
        batch.payload = "+OK\r\n".bytes
        let short: [ShortReply] = [.encoded(0..<5), .ok, .integer(-1)]
        batch.entries = short.map { .reply(connection, number: 1, $0) }
        let long: [Reply] = [
            .buffer([1]), .output(.array([.null, .text("a"), .redirect])), .refused([2]),
            .failed(.rejected(.noLeader)), .failed(.outcomeUnknown), .revisions([1, .max]),
            .redirected([3]),
        ]
        let change: Change = Change(.set, key: [1], value: [2], deadline: 3)
        let events: [ConnectionEvent] = [
            .message(count: 3, [4], isOnlyForSentinelClients: false), .close,
            .evict(.unreadMessages),
            .change(ChangeEvent(name: "set", revision: "1.2", change: change)),
            .change(ChangeEvent(name: "progress", revision: "7")),
        ]
        batch.messages =
            long.map { .reply(connection, number: 2, $0) } + events.map { .event(connection, $0) }
            + [.broadcast(.messagesLost)]
        batch.entries += batch.messages.map { _ in .message }
        return batch
    }

    private func messages() throws -> [NodeMessage] {
        let call: GroupCallID = GroupCallID(node: node, caller: 5, number: 6)
        return [
            .requests(link, 3, try requests()), .replies(link, replies()), .close(link, 3),
            .broken(link, wasRefused: true), .call(call, 3, nil), .result(call, nil),
            .call(call, 3, KVCommand(MoveStep.copy(id: 2, chunk: 1), [1, 2])),
            .result(call, .outdated),
        ]
    }

    private func encoded(_ message: NodeMessage) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        message.write(to: &writer)
        return writer.bytes
    }

    @Test func `are decoded as they were encoded`() throws {
        for message in try messages() {
            let decoded: NodeMessage = try NodeMessage(encoded(message))
            #expect(encoded(decoded) == encoded(message))
            switch (message, decoded) {
            case (.requests(_, _, let sent), .requests(let id, let group, let batch)):
                #expect(id == link && group == 3 && batch.isUrgent && batch.directoryIndex == 9)
                #expect(batch.entries.count == 14 && batch.payload.bytes == sent.payload.bytes)
            case (.replies(_, let sent), .replies(_, let batch)):
                #expect("\(batch.entries)" == "\(sent.entries)")
                #expect("\(batch.messages)" == "\(sent.messages)")
            case _: #expect("\(decoded)" == "\(message)")
            }
        }
    }

    @Test func `are refused if a back end could not run them`() throws {
        let get: CommandID = try #require(CommandID(named: "get".bytes))
        let batch: RequestBatch = RequestBatch(frontEnd: 0)
        let request = Request(reply: 0, version: .resp2, bytes: 0..<0, body: .read(get, .stale))
        batch.entries = [.request(slot: 0, request)]
        #expect(throws: DecodingFailure.self) {
            try NodeMessage(encoded(.requests(link, 1, batch)))
        }

        let pop: CommandID = try #require(CommandID(named: "blpop".bytes))
        let wait: BlockingRequest = try #require(
            try BlockingRequest(
                pop,
                Array(KVCommand("BLPOP", "a", "1").bytes[2...])))
        let command = LogCommand(id: get, makesDataGrow: false, expands: false, hasScripts: false)
        batch.payload.bytes = try KVCommand("DBSIZE").bytes
        batch.entries = [.message]
        batch.messages = [
            .request(
                slot: 0, Request(reply: 0, version: .resp2, bytes: 0..<2, body: .other),
                .other(.blocking(command, nil, wait, isStale: false)))
        ]
        #expect(throws: DecodingFailure.self) {
            try NodeMessage(encoded(.requests(link, 1, batch)))
        }
    }

    @Test func `that were altered are refused, or can be encoded again`() throws {
        let sound: [[UInt8]] = try messages().map(encoded)
        for seed in FuzzingRounds(3) {
            var fuzzer: CommandFuzzer = CommandFuzzer(seed: seed)
            var refusals: Int = 0
            for _ in 0..<1000 {
                var bytes: [UInt8] =
                    fuzzer.chance(4) ? fuzzer.pick(sound) : sound[fuzzer.pick([0, 1])]
                repeat { bytes.alter(with: tokens, using: &fuzzer.random) } while fuzzer.chance(3)
                guard let message = try? NodeMessage(bytes) else {
                    refusals += 1
                    continue
                }
                let again: [UInt8] = encoded(message)
                try #require(encoded(try NodeMessage(again)) == again, "seed \(seed)")
            }
            #expect(refusals > 300 && refusals < 1000)
        }
    }
}

@Suite struct `The log commands of sharding` {
    private func decoded(_ bytes: [UInt8]) -> KVCommand? {
        var reader: ByteReader = ByteReader(bytes)
        return try? KVCommand(from: &reader)
    }

    @Test func `an envelope carries one sound command, with its route and identity`() throws {
        let (command, route) = (try KVCommand("SET", "a", "1"), SlotRoute(slot: 9, epoch: 1 << 31))
        for identity: RetryIdentity in [.none, .stamp(3, ack: 2), .named("t", window: 5)] {
            let bytes: [UInt8] = command.routed(route, as: identity).bytes
            let envelope: SlotEnvelope = try #require(decoded(bytes)?.envelope)
            #expect(envelope.route == route && "\(envelope.identity)" == "\(identity)")
            #expect(KVCommand(checked: envelope.contents) == command)
            #expect(bytes.indices.allSatisfy { decoded(Array(bytes[..<$0])) == nil })
        }
        #expect(decoded(command.routed(route).routed(route).bytes) == nil)
        let unsound: KVCommand = KVCommand(checked: ByteReader(Array(command.bytes.dropLast(5))))
        #expect(decoded(unsound.routed(route).bytes) == nil)
        var transaction: Transaction = Transaction()
        transaction.append(
            try #require(CommandID(named: "kv.slot".bytes)), command.routed(route).bytes)
        #expect(decoded(KVCommand(transaction).bytes) == nil)
    }

    @Test func `a handover with impossible values is refused`() throws {
        let (source, target): (GroupBench, GroupBench) = (try .owningAll(), try .dataGroup(2))
        try MoveBench(0...9, from: source, to: target).finish()
        try MoveBench(10...19, from: source, to: target, id: 4).freeze()
        let cases: [(slots: SlotRange, time: Int64, revision: UInt64)] = [
            (10...19, 0, .max), (10...19, .max, 0), (10...20_000, 0, 0), (0...19, 0, 0),
        ]
        for (slots, time, revision) in cases {
            let handover = Handover(
                source: 1, slots: slots, time: time, revision: revision, logIndex: 1)
            #expect(try target.step(.own(id: 4, handover)).text?.contains("invalid") == true)
        }
        #expect(target.slots?.incoming?.stage == .ready)
    }

    @Test func `a damaged chunk ends the move in the target`() throws {
        let target: GroupBench = try .dataGroup(2)
        let chunk: [UInt8] = [9] + Array(repeating: 0, count: 8)
        #expect(try target.step(.copy(id: 3, chunk: 0), chunk).text?.contains("damaged") == true)
        #expect(try target.step(.verify(id: 3, chunks: 1, digest: 0)) == .outdated)
    }

    @Test func `an arriving key replaces one that was written with a wrong route`() throws {
        let (source, target): (GroupBench, GroupBench) = (try .owningAll(), try .dataGroup(2))
        try source.run("SET a right")
        try MoveBench(0...9, from: source, to: target).finish()
        try target.require(KVCommand("SET", "a", "wrong").routed(target.route(0)))
        try MoveBench("a".slots, from: source, to: target, id: 4).finish()
        #expect(try target.run("GET a") == .text("right"))
        target.check()
    }

    @Test(.slow, arguments: ShardedLog.allCases)
    func `altered ones never stop a store, nor make its replicas differ`(log: ShardedLog) throws {
        let commands: [KVCommand] = try log.record()
        for seed in FuzzingRounds(4) {
            var fuzzer: CommandFuzzer = CommandFuzzer(seed: seed)
            let group: GroupBench = GroupBench()
            for command in commands {
                let count: Int = command.envelope == nil ? 6 : 1
                for _ in 0..<count where group.slots != nil {
                    guard let altered = alter(command, with: &fuzzer) else { continue }
                    try group.apply(altered)
                }
                group.disturbance = fuzzer.chance(20) ? .restore : .none
                try group.apply(command)
            }
            group.leader.store._checkInvariants()
        }
    }

    /// Alters one argument and keeps its length right, so that most results can stand in a log.
    private func alter(_ command: KVCommand, with fuzzer: inout CommandFuzzer) -> KVCommand? {
        var reader: ByteReader = ByteReader(command.bytes)
        var writer: ByteWriter = ByteWriter()
        writer.write((try? reader.read(UInt16.self)) ?? 0)
        while var argument = try? reader.readCounted() {
            if !argument.isEmpty, fuzzer.chance(2) {
                argument.alter(with: tokens, using: &fuzzer.random)
            }
            writer.write(counted: argument)
        }
        return decoded(writer.bytes).flatMap { $0 == command ? nil : $0 }
    }
}
