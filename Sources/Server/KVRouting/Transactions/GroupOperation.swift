// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
package import KVStateMachine
import RESP
import Raft

/// Work of a connection that takes several rounds of requests to groups. The connection's later requests wait until it ends.
///
/// It gives the coordinating types their access to the groups, and owns their timer and their deadline.
final class GroupOperation {
    /// What has become of one request.
    enum Answer {
        case value(KVReply)
        /// It was not executed, because a key is locked.
        case locked
        /// It was not executed, and may succeed after a pause.
        case unavailable
        /// It was not executed. This is the error for the client.
        case refused([UInt8])
        case unknown

        var value: KVReply? { if case .value(let value) = self { value } else { nil } }

        var refusal: [UInt8]? { if case .refused(let text) = self { text } else { nil } }
    }

    unowned let router: ConnectionRouter
    /// The client's requests that it answers.
    let requests: [RoutedRequest]
    /// Called if the connection ends first.
    var onDisconnect: (() -> Void)?
    /// Asked just before a transaction is decided.
    var mayDecide: () -> Bool = { true }
    /// True if the decision and the commits go through this node's replicas. See ``KeyReservation``.
    var survivesFailover: Bool = false
    /// True once it has been answered, or its connection has ended. ``router`` may then be gone.
    private(set) var hasEnded: Bool = false
    private var deadline: UInt64 = 0
    /// The slot owners when a serving group first failed to take a request; nil after any progress.
    private var stalledOwners: SlotOwners?
    /// How many more failed attempts may restart the deadline. It bounds an attempt that always fails in the same way.
    private var repetitionsLeft: Int = 32
    private var timer: (() -> Void)?
    /// The links whose back ends hold a reservation, a fence or a queue position for this operation.
    private var holders: [GroupLink] = []

    init(_ router: ConnectionRouter, for requests: [RoutedRequest]) {
        (self.router, self.requests) = (router, requests)
        restartDeadline()
    }

    var table: RoutingTable? { router.connection.context.view.routing }

    var now: UInt64 { router.connection.context.now }

    /// True if it is too late for another attempt.
    var isOverdue: Bool { now >= deadline }

    func restartDeadline() {
        (deadline, stalledOwners) = (now + ConnectionRouter.retryTimeout, nil)
    }

    /// Restarts the deadline if an attempt has failed only because other transactions or moves are making progress.
    func noteProgress(in answer: Answer, from group: GroupNumber) {
        switch answer {
        case .locked: restartDeadline()
        case .value(let reply):
            if case .conditionFailed = StepOutcome(reply) { return restartDeadline() }
            repetitionsLeft -= 1
            if repetitionsLeft >= 0 { restartDeadline() }
        case .unavailable, .unknown:
            guard isServing(group), stalledOwners != table?.map.owners else { return }
            restartDeadline()
            stalledOwners = table?.map.owners
        case .refused: break
        }
    }

    /// Calls `body` when the routes have changed, or after a short pause.
    func pause(_ body: @escaping () -> Void) {
        timer = body
        router.scheduleRetry()
    }

    func resume() { timer.take()?() }

    /// The link to a group; nil if no replica is reachable.
    /// - Parameter toLeader: True for the replica whose ``LockQueue`` orders the transactions.
    func link(to group: GroupNumber, toLeader: Bool) -> GroupLink? {
        table?[group].flatMap(toLeader ? router.links.leaderLink : router.links.link)
    }

    /// Records that the link's back end holds state for this operation. ``releaseHolders()`` tells it to drop that
    /// state.
    func noteHolder(_ link: GroupLink?) {
        if let link, !holders.contains(where: { $0 === link }) { holders.append(link) }
    }

    func releaseHolders() {
        for link in exchange(&holders, with: []) where router.attachments.contains(link) {
            router.notify(.operationEnded, on: link)
        }
    }

    /// Answers the requests.
    func end(with replies: [Reply]) {
        discard()
        releaseHolders()
        for (request, reply) in zip(requests, replies) {
            router.complete(request.reply, with: reply)
        }
        router.endOperation(resuming: Array(requests.dropFirst(replies.count)))
    }

    /// Drops the closures, which refer back to the operation.
    func discard() {
        (timer, onDisconnect, hasEnded) = (nil, nil, true)
        for request in requests { request.completion = nil }
    }

    // MARK: Requests

    func send(
        _ body: Request.Body, _ details: RequestDetails?, _ bytes: [UInt8], _ route: SlotRoute,
        on link: GroupLink?, completion: @escaping (Answer) -> Void
    ) {
        guard let link else { return completion(.unavailable) }
        let request: RoutedRequest = RoutedRequest(
            reply: 0, version: requests.first?.version ?? .resp2, body: body, details: details,
            bytes: bytes, target: .replica(link.group), isForwarded: true)
        request.completion = { completion(Answer($0)) }
        router.send(request, route, on: link)
    }

    /// Sends a read, or a `MULTI` block of reads.
    func read(
        _ command: KVCommand, _ consistency: ReadConsistency = .linearizable, _ route: SlotRoute,
        on link: GroupLink?, completion: @escaping (Answer) -> Void
    ) {
        guard command.id.kind == .transaction else {
            let arguments: [UInt8] = Array(command.encoded.dropFirst(LogCommand.headerBytes))
            return send(
                .read(command.id, consistency), nil, arguments, route, on: link,
                completion: completion)
        }
        let logged: LogCommand = LogCommand(
            id: command.id, readConsistency: consistency, makesDataGrow: false, expands: false,
            hasScripts: false)
        send(.log(logged), nil, command.encoded, route, on: link, completion: completion)
    }

    /// Sends a step without waiting for it. If it is lost, a ``TransactionResolver`` repeats it.
    func post(_ step: TransactionStep, to group: GroupNumber) {
        guard let node = link(to: group, toLeader: true)?.node else { return }
        let switchboard: Switchboard = router.links.switchboard
        switchboard.send(
            .call(.unanswered(from: switchboard.node), group, KVCommand(step)), to: node)
    }

    /// Sends some requests at once, and calls `completion` with their answers in the same order.
    func gather<Item>(
        _ items: some Collection<Item>, _ send: (Item, @escaping (Answer) -> Void) -> Void,
        completion: @escaping ([Answer]) -> Void
    ) {
        var answers: [Answer] = items.map { _ in .unknown }
        let all: Countdown = Countdown { completion(answers) }
        for (index, item) in items.enumerated() {
            all.enter()
            send(item) {
                answers[index] = $0
                all.leave()
            }
        }
        all.leave()
    }

    /// False if a group is known to have no majority.
    func isServing(_ group: GroupNumber) -> Bool {
        table?[group].flatMap { table?.isServing($0) } ?? false
    }

    /// The error for a group that has not served a request in time.
    func refusal(by group: GroupNumber) -> Reply {
        let busy: String =
            "TRYAGAIN group \(group) has no leader, is moving slots, or is busy with these keys: retry; not executed"
        return .refused(Array((isServing(group) ? busy : ErrorText.noMajority(group)).utf8))
    }
}

extension GroupOperation.Answer {
    fileprivate init(_ reply: Reply) {
        switch reply {
        case .short: self = .value(reply.success ?? .null)
        case .buffer(let bytes): self = .value(KVReply(parsing: bytes) ?? .null)
        case .spooled(let spooled): self.init(spooled.loaded)
        case .output(.error(let error)): self = .refused(error.text)
        case .output(let output): self = output.isLocked ? .locked : .value(output)
        case .revisions(let revisions):
            self = .value(.array(revisions.map { .integer(Int64(bitPattern: $0)) }))
        case .redirected: self = .unavailable
        case .refused(let text):
            self = text.starts(with: "CLUSTERDOWN".utf8) ? .unavailable : .refused(text)
        case .failed(let error): self = error.isInDoubt ? .unknown : .unavailable
        case .lent: self = .unknown
        }
    }
}

extension SlotOwners {
    package func route(to slot: UInt16) -> SlotRoute {
        SlotRoute(slot: slot, epoch: self[slot].epoch)
    }
}
