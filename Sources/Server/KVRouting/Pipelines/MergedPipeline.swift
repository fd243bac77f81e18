// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Runs pipelined commands across groups as one transaction. If that is refused, they run in smaller pipelines or alone.
struct MergedPipeline {
    let pipeline: Pipeline

    /// The limit on each group's replies. It is well below what a participant keeps if the resolver commits first.
    private static var replyBytes: Int { 1 << 20 }

    /// True if a request does the same inside `MULTI` as alone, and ships no more there.
    /// - Parameter hasScripts: True if the transaction has a script across groups, and so ships values anyway.
    static func accepts(_ request: RoutedRequest, isAcrossGroups: Bool, hasScripts: Bool) -> Bool {
        guard !request.isMessage else { return true }
        guard !request.identity.isSome, let command = request.command,
            let items = TransactionPlan.unconditionalItems(of: command), !items.isEmpty
        else { return false }
        return isAcrossGroups
            ? KeyChoice(command)?.isRead != false
            : request.keys.wholeSlots.isEmpty
                || hasScripts && request.body.commandID?.isScript == true && request.slots.count > 1
    }

    func start() {
        var count: Int = pipeline.requests.count
        let all: Countdown = Countdown { run(first: count) }
        for part in pipeline.parts where pipeline.operation.table?.supportsDatabases == true {
            all.enter()
            let link: GroupLink? = pipeline.operation.link(to: part.group, toLeader: false)
            pipeline.measure(part, atMost: Self.replyBytes, on: link) {
                count = min(count, $0)
                all.leave()
            }
        }
        all.leave()
    }

    private func run(first count: Int) {
        let requests: [RoutedRequest] = pipeline.requests[..<count].filter { !$0.isMessage }
        guard requests.count > 1 else { return pipeline.giveUp(at: nil) }
        let items: [[KVCommand]] = requests.map {
            $0.command.flatMap(TransactionPlan.unconditionalItems) ?? []
        }
        let coordinator: TransactionCoordinator = TransactionCoordinator(
            KVCommand(atomically: Array(items.joined())), in: pipeline.operation
        ) { result in
            guard case .done(let reply) = result,
                let replies = Self.divide(reply, among: requests, items.map(\.count))
            else {
                return pipeline.giveUp(at: nil)
            }
            for (request, reply) in zip(requests, replies) {
                pipeline.router.complete(request.reply, with: reply)
            }
            pipeline.end(after: count)
        }
        (coordinator.isOptional, coordinator.consistency) = (true, requests[0].consistency)
        coordinator.hints.isBatch = true
        coordinator.hints.requests = RequestSlots(
            requests.filter(\.isWrite).map { $0.slots.isEmpty ? [$0.slot] : $0.slots })
        cover(.mergedPipelineStarted)
        coordinator.start()
    }

    /// - Returns: nil for reads that have failed, and can be repeated.
    private static func divide(_ reply: Reply, among requests: [RoutedRequest], _ counts: [Int])
        -> [Reply]?
    {
        let hasWrites: Bool = requests.contains(where: \.isWrite)
        guard case .output(.array(let replies)) = reply else {
            if hasWrites { cover(.mergedPipelineInDoubt) }
            return hasWrites ? requests.map { _ in reply } : nil
        }
        guard hasWrites || !replies.contains(where: \.isTooLarge) else { return nil }
        var rest: ArraySlice<KVReply> = replies[...]
        return zip(requests, counts).map { request, count in
            let own: [KVReply] = (0..<count).map { _ in
                rest.popFirst() ?? .error(.transactionReplyLost)
            }
            return .output(
                request.body.commandID?.kind == .transaction ? .array(own) : own.first ?? .null)
        }
    }
}
