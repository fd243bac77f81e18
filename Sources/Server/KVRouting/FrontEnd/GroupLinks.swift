// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// Owns the batch that a front end is filling for one replica of a group.
final class GroupLink {
    let id: LinkID
    let group: GroupNumber
    /// The node of the replica.
    let node: MemberID
    var outbox: RequestOutbox = RequestOutbox(frontEnd: 0)
    /// The slots of the connections that the replica's back end knows.
    var connections: Set<UInt32> = []
    /// True if the replica is on another node.
    let isRemote: Bool
    /// Only one connection of a member has a large command at a time. So all but the last one have yet to be ended.
    var uploads: [RequestUpload] = []
    fileprivate var receivedBatches: UInt64 = 0

    init(_ id: LinkID, group: GroupNumber, node: MemberID) {
        self.id = id
        self.group = group
        self.node = node
        isRemote = node != id.node
    }

    func endLoan(_ id: UInt64, of connection: ConnectionID) {
        outbox.send(.notice(slot: connection.index, .loanReturned(id)))
    }
}

/// Owns a front end's links to the groups, and passes what arrives on them to the connections' routers.
final class GroupLinks: FrontEndLinks {
    private unowned let context: FrontEndContext
    private unowned let connections: ConnectionTable
    let switchboard: Switchboard
    let transactions: TransactionQueue = TransactionQueue()
    let searches: SpreadSearches = SpreadSearches()
    var contention: PipelineContention = PipelineContention()
    /// What requests carry to show by which users they were authorized.
    private(set) var stamp: DefinitionsStamp = .none
    private let frontEnd: UInt16
    private var lastNumber: UInt64
    /// A lower bound for the times in the ids of transactions.
    private var transactionTime: UInt64 = 1
    private var links: [GroupLink] = []
    private var longRequests: LongRequestGate
    /// By group number: the link that was used last.
    private var recent: [GroupLink?] = []
    /// How often a replica of each group has refused a link since the table changed. So many are passed over.
    private var refusals: [GroupNumber: Int] = [:]
    /// The groups whose leaders have refused a link since then. Only looked up.
    private var refusingLeaders: Set<GroupNumber> = []
    /// For each group, the other node that has failed to answer, until the group sends another reply. Only looked up.
    private var silentNodes: [GroupNumber: MemberID] = [:]
    /// The connections that have requests to send again, and when to look at them, in milliseconds.
    private var waiting: [ConnectionID] = []
    private var nextRetry: UInt64 = .max
    /// The connections whose backlogs can advance now.
    private var advancing: [ConnectionID] = []

    /// The time after which a redirected request is sent again, if the table has not changed before.
    static var retryMilliseconds: UInt64 { 20 }

    init(
        _ context: FrontEndContext, _ connections: ConnectionTable, _ switchboard: Switchboard,
        frontEnd: Int, seed: UInt64
    ) {
        self.context = context
        self.connections = connections
        self.switchboard = switchboard
        self.frontEnd = UInt16(frontEnd)
        lastNumber = seed
        longRequests = LongRequestGate(context.options)
    }

    var hasWork: Bool {
        !advancing.isEmpty || transactions.hasWork || searches.hasWork
            || links.contains { $0.outbox.isUrgent }
    }

    var nextCheck: UInt64 { min(nextRetry, searches.nextCheck) }

    func makeRouting(for connection: Connection, _ kind: FrontEnd.Kind) -> any ConnectionRouting {
        ConnectionRouter(
            connection, self, forwards: kind != .client,
            keepsOrder: kind == .proxy || kind == .sentinel)
    }

    private func addInternalRouter() -> ConnectionRouter {
        let connection: Connection = connections.addInternal(in: context)
        let router: ConnectionRouter = ConnectionRouter(
            connection, self, forwards: true, keepsOrder: true)
        connection.routing = router
        return router
    }

    /// The link for a group's requests; nil if no replica is reachable.
    @inline(__always)
    func link(to group: RoutingTable.Group) -> GroupLink? {
        guard let node = node(of: group) else { return nil }
        if group.id < recent.count, let link = recent[Int(group.id)], link.node == node {
            return link
        }
        return link(to: group.id, on: node)
    }

    /// The link to a group's leader, or the usual one while the leader cannot be used.
    func leaderLink(to group: RoutingTable.Group) -> GroupLink? {
        guard let leader = group.leader, group.replicas.contains(leader),
            !refusingLeaders.contains(group.id)
        else { return link(to: group) }
        return link(to: group.id, on: leader)
    }

    /// True if the latest request for a group has timed out on the node that would get the next one too.
    func isSilent(_ group: GroupNumber) -> Bool {
        guard !silentNodes.isEmpty, let silent = silentNodes[group] else { return false }
        return context.view.routing?[group].flatMap(node) == silent
    }

    /// The routing table already says whether a local replica has a leader.
    func noteSilence(on link: GroupLink) {
        if link.node != switchboard.node { silentNodes[link.group] = link.node }
    }

    func newTransactionID() -> TransactionID {
        lastNumber &+= 1
        return TransactionID(
            time: max(transactionTime, UInt64(clamping: context.clusterTime)), nonce: lastNumber)
    }

    /// Follows a group that has forgotten ids from a node whose clock is ahead.
    func raiseTransactionTime(above floor: UInt64) {
        transactionTime = max(transactionTime, min(floor, 1 << 52) + 100)
    }

    /// The node of the replica that gets a group's requests.
    @inline(__always)
    private func node(of group: RoutingTable.Group) -> MemberID? {
        guard !group.replicas.isEmpty else { return nil }
        let skipped: Int = refusals.isEmpty ? 0 : refusals[group.id, default: 0]
        return group.replicas[skipped % group.replicas.count]
    }

    func link(to group: GroupNumber, on node: MemberID) -> GroupLink {
        let known: GroupLink? = links.first { $0.group == group && $0.node == node }
        lastNumber &+= 1
        let link: GroupLink =
            known
            ?? GroupLink(
                LinkID(node: switchboard.node, frontEnd: frontEnd, number: lastNumber),
                group: group,
                node: node)
        if known == nil { links.append(link) }
        while recent.count <= group { recent.append(nil) }
        recent[Int(group)] = link
        return link
    }

    /// Has ``ConnectionRouter/retry()`` called soon.
    func scheduleRetry(of id: ConnectionID) {
        waiting.append(id)
        nextRetry = min(nextRetry, context.now + Self.retryMilliseconds)
    }

    /// Has ``ConnectionRouter/advance()`` called in this iteration or the next.
    func scheduleAdvance(of id: ConnectionID) { advancing.append(id) }

    var replyRouter: ReplyRouter {
        ReplyRouter(connections: connections, context: context, meter: context.meter)
    }

    func admitsLongRequest(_ byteCount: Int, of id: ConnectionID) -> Bool {
        guard longRequests.admits(byteCount, of: id, at: context.now) else { return false }
        longRequests.next.map(scheduleAdvance)
        return true
    }

    func finishLongRequest(of id: ConnectionID) {
        longRequests.finish(id)
        longRequests.next.map(scheduleAdvance)
    }

    // MARK: One iteration

    func viewChanged(from old: MemberView) {
        guard let table = context.view.routing else { return }
        let new: DefinitionsStamp =
            table.supportsHealing ? DefinitionsStamp(version: context.view.usersVersion) : .none
        guard exchange(&stamp, with: new) != new || old.routing?.routesLike(table) != true else {
            return
        }
        (refusals, refusingLeaders) = ([:], [])
        for connection in connections.all { connection.router?.events.routesChanged() }
        if !waiting.isEmpty { nextRetry = 0 }
    }

    func receive() {
        let inbox: Inbox<FrontEndMessage> = switchboard.frontEnds[Int(frontEnd)]
        guard
            !inbox.isEmpty || transactions.hasWork || !advancing.isEmpty || searches.hasWork
                || context.now >= nextCheck
        else { return }
        context.meter.beginReplies(at: context.options.process.services.currentTime?())
        defer {
            transactions.startBatches { addInternalRouter() }
            context.meter.endRun()
        }
        for message in inbox.take() {
            switch message {
            case .replies(let id, let batch):
                if let link = links.first(where: { $0.id == id }) { receive(batch, on: link) }
            case .broken(let id, let wasRefused):
                if let link = links.first(where: { $0.id == id }) {
                    close(link, wasRefused: wasRefused)
                }
            case .nodeLost(let node):
                for link in links where link.node == node {
                    // The first loss may be a crash, after which another node takes over.
                    let hangs: Bool = isSilent(link.group)
                    noteSilence(on: link)
                    close(link, wasRefused: false, hasTimedOut: hangs)
                }
            }
        }
        searches.resume(in: context)
        for id in exchange(&advancing, with: []) { connections[id]?.router?.advance() }
        guard context.now >= nextRetry else { return }
        let due: [ConnectionID] = waiting
        (waiting, nextRetry) = ([], .max)
        for id in due { connections[id]?.router?.retry() }
    }

    func send(isFlushed: Bool) {
        for link in links {
            if isFlushed { link.outbox.acknowledge() }
            if link.isRemote, !link.uploads.isEmpty { continueUploads(on: link) }
            guard isFlushed || link.outbox.isUrgent, let batch = link.outbox.takeBatch() else {
                continue
            }
            batch.directoryIndex = context.view.definitions?.index.rawValue ?? 0
            switchboard.send(.requests(link.id, link.group, batch), to: link.node)
        }
    }

    private func continueUploads(on link: GroupLink) {
        for var upload in exchange(&link.uploads, with: []) {
            // The back end ends the turn of a connection that it has forgotten.
            guard let router = connections[upload.connection]?.router,
                link.connections.contains(upload.connection.index)
            else { continue }
            guard router.traffic.inFlight.contains(upload.number) else {
                upload.end(&link.outbox)
                continue
            }
            upload.proceed(partBytes: context.options.largeValues.partBytes, &link.outbox)
            link.uploads.append(upload)
        }
    }

    private func receive(_ batch: ReplyBatch, on link: GroupLink) {
        link.receivedBatches += 1
        guard batch.header.number == link.receivedBatches else {
            return close(link, wasRefused: false)
        }
        link.outbox.receive(batch.header)
        if !silentNodes.isEmpty, !batch.entries.isEmpty { silentNodes[link.group] = nil }
        let replies: ReplyRouter = replyRouter
        unsafe batch.payload.withUnsafeBytes { payload in
            var next: Int = 0
            for entry in batch.entries {
                switch entry {
                case .reply(let id, let number, let reply):
                    guard let router = replies.connections[id]?.router else { continue }
                    if let own = router.finishPlain(number) {
                        unsafe replies.deliver(reply, payload, number: own, to: id)
                    } else {
                        unsafe router.receive(.short(reply), payload, number: number)
                    }
                case .message:
                    unsafe receive(batch.messages[next], payload, on: link)
                    next += 1
                }
            }
        }
    }

    private func receive(
        _ message: ReplyBatch.Message, _ payload: UnsafeRawBufferPointer, on link: GroupLink
    ) {
        switch message {
        case .reply(let id, let number, let reply):
            unsafe connections[id]?.router?.events.receive(reply, payload, number: number, on: link)
        case .event(let id, .change(let event)):
            connections[id]?.router?.watch?.receive(event, on: link)
        case .event(let id, .replyPart(let part)):
            connections[id]?.router?.traffic.parts.add(part, from: link.id)
        case .event(let id, .largeTurnGranted):
            for index in link.uploads.indices where link.uploads[index].connection == id {
                link.uploads[index].takeTurn()
            }
        // A router limits its requests in flight by itself.
        case .event(_, .pause): break
        case .event:
            unsafe replyRouter.deliver(message, payload)
        case .broadcast:
            for slot in link.connections.sorted() {
                connections[slot: slot]?.router?.events.messagesLost(on: link)
            }
        }
    }

    private func close(_ link: GroupLink, wasRefused: Bool, hasTimedOut: Bool = false) {
        links.removeAll { $0 === link }
        if recent[Int(link.group)] === link { recent[Int(link.group)] = nil }
        if wasRefused, context.view.routing?[link.group]?.leader == link.node {
            refusingLeaders.insert(link.group)
        }
        // If another link is in use, a change of replica would let new requests overtake those in flight on it.
        if wasRefused, let group = context.view.routing?[link.group], node(of: group) == link.node {
            refusals[link.group, default: 0] += 1
        }
        if link.node == switchboard.node
            || context.view.routing?.place(of: link.node)?.isDown == false
        {
            switchboard.send(.close(link.id, link.group), to: link.node)
        }
        for slot in link.connections.sorted() {
            connections[slot: slot]?.router?.events.closed(
                link, wasRefused: wasRefused, hasTimedOut: hasTimedOut)
        }
    }
}
