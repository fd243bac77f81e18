// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Sends pipelined reads to all of their groups at once, and owns the replies until stamps show that no key has changed.
final class ReadPipeline: PipelineReceiver {
    private(set) var byteCount: Int = 0

    private let pipeline: Pipeline
    private let operation: GroupOperation
    /// Indexed by position in the pipeline. An encoded reply is a range of `payload`.
    private var replies: [Reply]
    private var payload: [UInt8] = []
    private var keptCount: Int = 0
    /// The number of unanswered reads, plus 1 until the first stamps have arrived.
    private var missingCount: Int
    private var links: [GroupLink] = []
    /// For each part, its keys as arguments, and their first stamp. Stale reads have none.
    private var keys: [[UInt8]] = []
    private var stamps: [GroupOperation.Answer] = []

    static func accepts(_ request: RoutedRequest) -> Bool {
        guard let id = request.body.commandID, id.kind == .read, id.database == 0 else {
            return false
        }
        return id.isOfOneKey || request.keys.wholeSlots.isEmpty && !request.keys.names.isEmpty
    }

    init(_ pipeline: Pipeline) {
        (self.pipeline, operation) = (pipeline, pipeline.operation)
        replies = Array(repeating: .short(.ok), count: pipeline.requests.count)
        missingCount = replies.count + 1
    }

    private var isTooLong: Bool { byteCount > PipelinePlanner.replyBytes }

    func start() {
        for part in pipeline.parts {
            guard let link = operation.link(to: part.group, toLeader: false) else {
                return pipeline.giveUp(at: part)
            }
            links.append(link)
        }
        pipeline.router.pipeline = self
        if pipeline.requests[0].consistency == .linearizable {
            keys = pipeline.parts.map(Self.keys)
        }
        operation.gather(keys.indices, stamp) { [self] answers in
            stamps = answers
            countAnswer()
        }
        for (part, link) in zip(pipeline.parts, links) {
            pipeline.router.send(part.requests, by: pipeline.owners, on: link)
        }
    }

    func receive(_ reply: Reply, _ bytes: UnsafeRawBufferPointer, for request: RoutedRequest) {
        defer { countAnswer() }
        guard !isTooLong else { return }
        if case .short(.encoded(let range)) = reply {
            replies[request.position] = .short(
                .encoded(payload.count..<payload.count + range.count))
            unsafe payload.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[range]))
            byteCount += range.count
        } else {
            replies[request.position] = reply
            if case .buffer(let buffer) = reply { byteCount += buffer.count }
            if case .spooled(let spooled) = reply { byteCount += spooled.middle.byteCount }
        }
        keptCount += 1
        guard isTooLong else { return }
        for link in links where pipeline.router.attachments.contains(link) {
            pipeline.router.notify(.breakChain, on: link)
        }
    }

    private static func keys(of part: Pipeline.Part) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        for request in part.requests {
            unsafe request.withCall { id, arguments in
                guard id.isOfOneKey, arguments.count >= 4 else {
                    for key in request.keys.names { writer.write(counted: key.name) }
                    return
                }
                let length: UInt32 = unsafe UInt32(
                    littleEndian: arguments.loadUnaligned(as: UInt32.self))
                unsafe writer.bytes.append(
                    contentsOf: UnsafeRawBufferPointer(rebasing: arguments.prefix(4 + Int(length))))
            }
        }
        return writer.bytes
    }

    private func stamp(_ index: Int, _ done: @escaping (GroupOperation.Answer) -> Void) {
        let part: Pipeline.Part = pipeline.parts[index]
        // A route for the whole group saves checking each key's slot, but is rejected while any slot is frozen.
        let route: SlotRoute =
            operation.table?.map.moves.isEmpty == true
            ? SlotRoute(slot: SlotRoute.wholeGroup, epoch: pipeline.owners.digest(of: part.group))
            : pipeline.owners.route(to: part.requests[0].slot).spanning
        operation.send(
            .read(CrossGroupCommands.stampCommand, .linearizable), nil, keys[index], route,
            on: operation.link(to: part.group, toLeader: false), completion: done)
    }

    private func countAnswer() {
        missingCount -= 1
        guard missingCount == 0 else { return }
        guard !isTooLong else {
            // If a few replies exceed the limit, sending each takes longer than a round trip, so a pipeline gains
            // nothing.
            for request in pipeline.requests { request.runsAlone = keptCount < 32 }
            pipeline.router.planner.shorten(to: keptCount / 2)
            return pipeline.end(resuming: pipeline.requests)
        }
        guard check(stamps) else { return }
        guard !replies.contains(where: \.isTurnedAway) else { return runWithLocks() }
        cover(.readPipelineAnswered)
        operation.gather(keys.indices, stamp) { [self] in if check($0) { deliver() } }
    }

    /// - Returns: True if the stamps equal the first ones. Otherwise the reads now run under locks, or have returned to
    ///   the router.
    private func check(_ answers: [GroupOperation.Answer]) -> Bool {
        for (index, answer) in answers.enumerated() {
            switch answer {
            case .value(let stamp) where stamp == stamps[index].value: continue
            case .value, .locked: runWithLocks()
            case .unavailable, .refused: pipeline.giveUp(at: pipeline.parts[index])
            case .unknown:
                cover(.readPipelineInDoubt)
                pipeline.giveUp(at: pipeline.parts[index])
            }
            return false
        }
        return true
    }

    private func runWithLocks() {
        keys.isEmpty ? pipeline.giveUp(at: nil) : LockedPipeline(pipeline).start()
    }

    private func deliver() {
        assert(keptCount == replies.count, "every read has replaced its placeholder reply")
        let (router, id): (ReplyRouter, ConnectionID) = (
            pipeline.router.links.replyRouter, pipeline.router.connection.id
        )
        unsafe payload.withUnsafeBytes { payload in
            for (request, reply) in zip(pipeline.requests, replies) {
                unsafe router.complete(request.reply, with: reply, payload, on: id)
            }
        }
        // A longer pipeline could exceed the limit.
        byteCount > PipelinePlanner.replyBytes / 4
            ? pipeline.end(resuming: []) : pipeline.end(after: replies.count)
    }
}
