// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns one connection's requests to the groups of a sharded cluster, and sends a request again when its slot has moved.
///
/// The commands for one slot take effect in order. All requests in flight were routed in the same way, so a group that
/// redirects one of them redirects the later ones too. They are sent again together, before any new request.
final class ConnectionRouter {
    /// Where a request goes.
    enum Target: Equatable {
        /// To this node's back end of the directory, as in an unsharded cluster.
        case directory
        /// The same, for a change of users, functions or scripts. Its reply waits until the change has spread.
        case definitions(DefinitionScope)
        case slot(UInt16)
        /// To all groups, or for a cluster client to those that this node leads.
        case allGroups
        /// To the groups that the connection has written to.
        case writtenGroups
        /// To this node's replica of a group.
        case replica(GroupNumber)
    }

    /// The target of the command that is being started, and whether it is forwarded. ``SlotDispatcher`` sets them.
    var next: (target: Target, isForwarded: Bool) = (.directory, false)
    /// True if the client is never sent to another node: it knows nothing of slots, or has sent `KV.FORWARD`.
    var forwards: Bool
    /// Set by `KV.GROUP SELECT`.
    var selectedGroup: GroupNumber?
    /// True if a log command for the directory may be unanswered.
    var hasDirectoryCommand: Bool = false
    /// True if the script of the waiting command has been sent to the directory.
    var hasRegisteredScript: Bool = false
    var watch: MergedWatch?
    /// nil while `CLIENT TRACKING` is off.
    var tracking: GroupTracking?
    var subscriptions: ShardSubscriptions = ShardSubscriptions()
    var layout: KnownLayout
    var lastWatchRequest: UInt32 = 0
    /// The approximate memory of the kept requests.
    private(set) var byteCount: Int = 0
    unowned let connection: Connection
    let links: GroupLinks
    /// The links whose back ends know the connection, and the backlog that each was last told.
    private var attachments: [(link: GroupLink, backlog: Int)] = []
    private var writtenGroups: [GroupNumber] = []
    /// By request number, from `firstNumber` on; nil once answered.
    private var inFlight: Queue<RoutedRequest?> = Queue()
    private var firstNumber: UInt32 = 0
    private var redirected: [RoutedRequest] = []
    /// True if the routes have changed since the requests in flight were sent.
    private var isOutdated: Bool = false
    private var isRetryScheduled: Bool = false

    /// Request numbers leave the top bit to the ``MergedWatch``.
    static var numberMask: UInt32 { .max >> 1 }
    private static var maximumBytes: Int { 1 << 20 }
    /// For how long a request is sent again.
    private static var retryTimeout: UInt64 { 3000 }

    init(_ connection: Connection, _ links: GroupLinks, forwards: Bool) {
        self.connection = connection
        self.links = links
        self.forwards = forwards
        layout = KnownLayout(connection.context.view.ledSlots)
    }

    var isIdle: Bool { inFlight.isEmpty && redirected.isEmpty }

    var acceptsRequest: Bool {
        isIdle || redirected.isEmpty && !isOutdated && byteCount < Self.maximumBytes
    }

    // MARK: Sending

    /// Sends the command that is being started to ``next``, which ``SlotDispatcher`` has found reachable.
    func send(_ request: Request, _ details: RequestDetails?, _ bytes: [UInt8]) {
        let routed: RoutedRequest = RoutedRequest(
            reply: request.reply, version: request.version, body: request.body, details: details,
            bytes: bytes, target: next.target, isForwarded: next.isForwarded)
        next = (.directory, false)
        place(routed)
    }

    /// Sends a request by the current table, or answers it with an error.
    private func place(_ request: RoutedRequest) {
        guard let table = connection.context.view.routing else { return }
        if inFlight.isEmpty { isOutdated = false }
        switch request.target {
        case .directory, .definitions: preconditionFailure("a request for the directory was routed")
        case .replica(let group): send(request, .none, on: links.link(to: group, on: table.node))
        case .slot(let slot):
            let run: SlotOwners.Run = table.map.owners[slot]
            if let error = table.refusal(of: slot, isForwarded: request.isForwarded) {
                return fail(request, error)
            }
            guard let link = table[run.group].flatMap(links.link) else { return }
            if case .other(.subscribe) = request.details {
                subscriptions.add(slot, run.group, link)
            }
            send(request, SlotRoute(slot: slot, epoch: run.epoch), on: link)
        case .allGroups: placeInAllGroups(request, table)
        case .writtenGroups: spread(request, over: groupsToWaitFor(table), table)
        }
    }

    /// The groups that `WAIT` asks: those that the connection has written to, or else any one.
    func groupsToWaitFor(_ table: RoutingTable) -> [RoutingTable.Group] {
        let written: [RoutingTable.Group] = writtenGroups.compactMap { table[$0] }
        return written.isEmpty
            ? [table.groups.last(where: table.isServing) ?? table.groups[0]] : written
    }

    private func placeInAllGroups(_ request: RoutedRequest, _ table: RoutingTable) {
        let generation: UInt32 = connection.context.view.ledSlots.generation
        guard
            request.isForwarded
                || exchange(&request.generation, with: generation) ?? generation == generation
        else { return fail(request, ErrorText.layoutChanged) }
        let groups: [RoutingTable.Group] = table.groupsWithKeys(isForwarded: request.isForwarded)
        guard !request.isRead else { return spread(request, over: groups, table) }
        request.flush = request.flush ?? FlushProgress(groups.map(\.id), in: table.map)
        guard let next = request.flush?.nextGroups(in: table.map) else {
            return fail(request, ErrorText.notServed(.allGroups))
        }
        spread(request, over: table.groups.filter { next.contains($0.id) }, table)
    }

    private func spread(
        _ request: RoutedRequest, over groups: [RoutingTable.Group], _ table: RoutingTable
    ) {
        if let lost = groups.first(where: \.replicas.isEmpty) {
            return fail(request, ErrorText.unreachable(lost.id))
        }
        let fanOut: FanOut = FanOut(request, partCount: groups.count, table.map.owners)
        if groups.isEmpty { finish(fanOut) }
        for group in groups {
            guard let link = links.link(to: group) else { continue }
            send(
                fanOut.makePart(), SlotRoute(slot: SlotRoute.wholeGroup, epoch: group.digest ?? 0),
                on: link)
        }
    }

    private func send(_ request: RoutedRequest, _ route: SlotRoute, on link: GroupLink) {
        let number: UInt32 = (firstNumber &+ UInt32(inFlight.count)) & Self.numberMask
        var route: SlotRoute = route
        route.definitions = links.stamp
        if request.isWrite, !writtenGroups.contains(link.group) { writtenGroups.append(link.group) }
        tracking?.prepare(request, number: number, on: link)
        request.link = link
        inFlight.append(request)
        byteCount += request.byteCount
        let start: Int = link.outbox.payload.bytes.count
        link.outbox.payload.bytes += request.bytes
        send(
            Request(
                reply: number, version: request.version, route: route,
                bytes: start..<start + request.bytes.count, body: request.body), request.details,
            on: link)
    }

    /// Tells a group what the request that has just been sent reads.
    func track(_ tracked: TrackedRequest, isTraced: Bool) {
        guard !inFlight.isEmpty, let request = inFlight[inFlight.count - 1],
            request.reply == tracked.reply,
            let link = request.link
        else { return }
        request.tracked = tracked
        if isTraced {
            request.tracked?.fingerprint = Fingerprint(
                Array(request.bytes.dropFirst(LogCommand.headerBytes)))
        }
        tracking?.prepare(
            request, number: (firstNumber &+ UInt32(inFlight.count - 1)) & Self.numberMask, on: link
        )
    }

    func notify(_ notice: Notice, on link: GroupLink) {
        attach(link)
        link.outbox.send(.notice(slot: connection.id.index, notice))
    }

    private func attach(_ link: GroupLink) {
        guard !attachments.contains(where: { $0.link === link }) else { return }
        attachments.append((link, 0))
        link.connections.insert(connection.id.index)
        notify(
            .connected(generation: connection.id.generation, clientID: connection.info.id), on: link
        )
    }

    func send(_ request: Request, _ details: RequestDetails?, on link: GroupLink) {
        let id: ConnectionID = connection.id
        attach(link)
        if let details {
            link.outbox.send(.request(slot: id.index, request, details))
        } else {
            link.outbox.send(request, slot: id.index)
        }
    }

    /// Repeats a notice to the groups, if it concerns them.
    func repeatToGroups(_ notice: Notice) {
        switch notice {
        case .closing: break
        case .permissionsChanged(let user):
            for request in redirected + (0..<inFlight.count).compactMap({ inFlight[$0] }) {
                (request.fanOut?.request ?? request).recheck(as: user)
            }
        case .tracking(.stopped): tracking = nil
        case .stoppedWatching: watch.take()?.stop()
        case .unsubscribed(.shardChannel, _):
            if connection.subscriptions.count(of: .shardChannel) == 0 {
                subscriptions = ShardSubscriptions()
            }
        case .disconnected:
            for (link, _) in attachments { link.connections.remove(connection.id.index) }
        case .connected, .forwards, .backlog, .wantsMemory, .loanReturned, .subscribed,
            .unsubscribed,
            .tracking,
            .denied, .audit, .monitored, .stoppedMonitoring:
            return
        }
        for (link, _) in attachments {
            link.outbox.send(.notice(slot: connection.id.index, notice))
        }
    }

    /// Tells each group how much output waits, so that it holds further replies back.
    func reportBacklog() {
        let unsent: Int = connection.replies.output.ownCount
        // Replies that wait for an earlier one count too, except in the group that owes that one.
        var early: Int = connection.replies.earlyBytes
        if early < Self.maximumBytes || !redirected.isEmpty { early = 0 }
        for (index, (link, known)) in attachments.enumerated() {
            let isAwaited: Bool = early > 0 && inFlight.first??.link === link
            let count: Int = unsent + (isAwaited ? 0 : early) + (watch?.heldBytes(from: link) ?? 0)
            guard count != known else { continue }
            attachments[index].backlog = count
            link.outbox.send(
                .notice(
                    slot: connection.id.index,
                    .backlog(Backlog(unsentBytes: count, replyBytes: count))))
        }
    }

    // MARK: Receiving

    func receive(_ reply: Reply, _ payload: UnsafeRawBufferPointer, number: UInt32) {
        guard number <= Self.numberMask else { return watch?.receive(reply, number: number) ?? () }
        let index: Int = Int((number &- firstNumber) & Self.numberMask)
        guard index < inFlight.count, let request = inFlight[index] else { return }
        inFlight[index] = nil
        byteCount -= request.byteCount
        while case .some(nil) = inFlight.first {
            inFlight.removeFirst(1)
            firstNumber &+= 1
        }
        if let fanOut = request.fanOut {
            if unsafe fanOut.add(reply, payload, from: request.link?.group ?? .directory) {
                finish(fanOut)
            }
        } else if case .redirected(let bytes) = reply {
            if !bytes.isEmpty { request.continueWaiting(as: bytes) }
            redirect(request)
        } else {
            unsafe links.complete(request.reply, with: reply, payload, on: connection.id)
        }
        guard inFlight.isEmpty, !redirected.isEmpty else { return }
        if isOutdated { retry() } else { scheduleRetry() }
    }

    private func finish(_ fanOut: FanOut) {
        guard let reply = fanOut.reply(choosingBy: connection.info.commandCount) else {
            return fanOut.isRedirected || !fanOut.request.isPermitted
                ? redirect(fanOut.request) : place(fanOut.request)
        }
        complete(fanOut.request.reply, with: reply)
    }

    private func redirect(_ request: RoutedRequest) {
        let now: UInt64 = connection.context.now
        // A blocking command that has waited in between meets another move.
        if now - request.sentAt > Self.retryTimeout / 4, request.isWaiting {
            request.deadline = .max
        }
        request.deadline = min(request.deadline, now + Self.retryTimeout)
        redirected.append(request)
    }

    func scheduleRetry() {
        if !isRetryScheduled { links.scheduleRetry(of: connection.id) }
        isRetryScheduled = true
    }

    /// Sends the redirected requests again, in their order.
    func retry() {
        isRetryScheduled = false
        watch?.connect()
        tracking?.connect()
        guard inFlight.isEmpty, !redirected.isEmpty else { return }
        let last: UInt32 = connection.replies.lastNumber
        let requests: [RoutedRequest] = redirected.sorted { last &- $0.reply > last &- $1.reply }
        redirected = []
        for request in requests {
            if connection.isClosing, case .other(.blocking) = request.details {
                complete(request.reply, with: .short(.encoded(0..<0)))
            } else if !request.isPermitted {
                fail(request, ErrorText.permissionsChanged)
            } else if connection.context.now >= request.deadline {
                fail(request, ErrorText.notServed(request.target))
            } else {
                request.sentAt = connection.context.now
                place(request)
            }
        }
    }

    func complete(_ number: UInt32, with reply: Reply) {
        unsafe links.complete(
            number, with: reply, UnsafeRawBufferPointer(start: nil, count: 0), on: connection.id)
    }

    private func fail(_ request: RoutedRequest, _ text: String) {
        if request.flush?.hasBegun == true {
            return complete(request.reply, with: .failed(.outcomeUnknown))
        }
        complete(request.reply, with: .refused(Array(text.utf8)))
    }

    // MARK: Changes

    func routesChanged() {
        isOutdated = true
        watch?.connect()
        tracking?.connect()
        guard let owners = connection.context.view.routing?.map.owners else { return }
        ShardSubscriptions.end(
            subscriptions.removeMoved(by: owners), on: connection, forwards: forwards)
    }

    func messagesLost(on link: GroupLink) {
        if subscriptions.uses(link) { connection.beginClosing() }
    }

    /// - Parameter wasRefused: True if none of the link's requests was executed.
    func closed(_ link: GroupLink, wasRefused: Bool) {
        attachments.removeAll { $0.link === link }
        if !wasRefused { messagesLost(on: link) }
        watch?.closed(link)
        tracking?.closed(link, wasRefused: wasRefused)
        let numbers: [UInt32] = (0..<inFlight.count).filter { inFlight[$0]?.link === link }.map {
            (firstNumber &+ UInt32($0)) & Self.numberMask
        }
        for number in numbers {
            unsafe receive(
                wasRefused ? .redirected([]) : .failed(.outcomeUnknown),
                UnsafeRawBufferPointer(start: nil, count: 0), number: number)
        }
    }
}
