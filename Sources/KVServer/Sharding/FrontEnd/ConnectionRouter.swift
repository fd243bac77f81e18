// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns one connection's requests to the groups of a sharded cluster, and sends a request again when its slot has moved.
///
/// The commands for one slot take effect in order. All requests in flight were routed in the same way, so a group that
/// redirects one of them redirects the later ones too. They are sent again together, before any new request.
///
/// A request for several groups becomes a ``GroupOperation``, which runs alone.
final class ConnectionRouter {
    /// Where a request goes.
    enum Target: Equatable {
        /// To this node's back end of the directory, as in an unsharded cluster.
        case directory
        /// The same, for a change of users, functions or scripts. Its reply waits until the change has spread.
        case definitions(DefinitionScope)
        case slot(UInt16)
        /// To the groups of its keys, which are in several slots.
        case keys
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
    unowned let connection: Connection
    let links: GroupLinks
    /// True if a request waits for those in flight to other groups, as it does on the proxy port.
    private let keepsOrder: Bool
    var attachments: LinkAttachments
    private var backlog: RequestBacklog = RequestBacklog()
    private var operation: GroupOperation?
    /// Where the latest request has gone.
    private var destination: (group: GroupNumber, isLeader: Bool) = (.directory, false)
    private var isAdvancing: Bool = false
    private var inFlightBytes: Int = 0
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
    static var retryTimeout: UInt64 { 3000 }

    init(_ connection: Connection, _ links: GroupLinks, forwards: Bool, keepsOrder: Bool) {
        self.connection = connection
        self.keepsOrder = keepsOrder
        attachments = LinkAttachments(connection.id, clientID: connection.info.id)
        self.links = links
        self.forwards = forwards
        layout = KnownLayout(connection.context.view.ledSlots)
    }

    var placer: RequestPlacer { RequestPlacer(router: self) }

    var isIdle: Bool {
        inFlight.isEmpty && redirected.isEmpty && backlog.isEmpty && operation == nil
    }

    /// The blocking command that waits. The connection then has no other request.
    var blockingRequest: RoutedRequest? {
        let request: RoutedRequest? =
            operation?.requests.first ?? redirected.first ?? backlog.first ?? inFlight.first ?? nil
        return request?.isWaiting == true ? request : nil
    }

    /// The approximate memory of the kept requests and events.
    var byteCount: Int { inFlightBytes + backlog.byteCount + (watch?.bufferedBytes ?? 0) }

    var acceptsRequest: Bool {
        isIdle
            || redirected.isEmpty && !isOutdated
                && inFlightBytes + backlog.byteCount < Self.maximumBytes
    }

    // MARK: Sending

    /// Sends the command that is being started to ``next``, which ``SlotDispatcher`` has found reachable.
    func send(_ request: Request, _ details: RequestDetails?, _ bytes: [UInt8]) {
        let routed: RoutedRequest = RoutedRequest(
            reply: request.reply, version: request.version, body: request.body, details: details,
            bytes: bytes, target: next.target, isForwarded: next.isForwarded)
        next = (.directory, false)
        let isSimple: Bool = if case .slot = routed.target { true } else { isPlaceable(routed) }
        guard !isSimple || !backlog.isEmpty || operation != nil || !mayFollowThoseInFlight(routed)
        else { return placer.place(routed) }
        // It must not be answered before its handler has returned.
        if backlog.isEmpty, inFlight.isEmpty { links.scheduleAdvance(of: connection.id) }
        backlog.append(routed)
    }

    /// True if a new request goes to groups that are reachable, without an operation.
    @inline(never)
    private func isPlaceable(_ request: RoutedRequest) -> Bool {
        guard let table = connection.context.view.routing else { return false }
        if request.target == .keys { request.findSlots() }
        return !request.needsOperation(in: table)
            && request.slots.first.flatMap { table.refusal(of: $0, isForwarded: true) } == nil
    }

    @inline(__always)
    private func mayFollowThoseInFlight(_ request: RoutedRequest) -> Bool {
        guard !inFlight.isEmpty else { return true }
        guard !isOutdated, request.goesToLeader == destination.isLeader else { return false }
        guard keepsOrder || request.target == .keys,
            let owners = connection.context.view.routing?.map.owners
        else { return true }
        return request.group(by: owners).map { !keepsOrder || $0 == destination.group } ?? false
    }

    /// Sends the requests of the backlog that need wait no longer.
    func advance() {
        guard !isAdvancing, let table = connection.context.view.routing else { return }
        isAdvancing = true
        defer { isAdvancing = false }
        while operation == nil, redirected.isEmpty, let request = backlog.first,
            mayFollowThoseInFlight(request)
        {
            var count: Int = request.needsOperation(in: table) ? 1 : 0
            if count == 0, keepsOrder, table.supportsTransactions, inFlight.isEmpty {
                count = backlog.pipelineLength(by: table.map.owners)
            }
            guard count > 0 else {
                placer.resend(backlog.removeFirst()[0])
                continue
            }
            // A transaction must not take locks and then wait for its client to read.
            guard inFlight.isEmpty,
                connection.replies.outputBytes < connection.context.options.maximumOutputBytes
            else { return scheduleRetry() }
            beginOperation(for: backlog.removeFirst(count))
        }
    }

    // MARK: Operations

    func beginOperation(for requests: [RoutedRequest]) {
        CrossGroupDispatcher.start(openOperation(for: requests))
    }

    func openOperation(for requests: [RoutedRequest]) -> GroupOperation {
        let new: GroupOperation = GroupOperation(self, for: requests)
        (operation, isOutdated) = (new, false)
        return new
    }

    /// - Parameter unanswered: Those of its requests that now have to run one by one.
    func endOperation(resuming unanswered: [RoutedRequest]) {
        // Only a blocking command has requests left, whose replies are ignored.
        firstNumber &+= UInt32(inFlight.count)
        if !inFlight.isEmpty { attachments.breakAllChains() }
        (operation, inFlight, inFlightBytes) = (nil, Queue(), 0)
        for request in unanswered { request.runsAlone = true }
        backlog.prepend(unanswered)
        connection.scheduleFlush()
        advance()
    }

    // MARK: Links

    func send(_ request: RoutedRequest, _ route: SlotRoute, on link: GroupLink) {
        if inFlight.isEmpty { isOutdated = false }
        destination = (link.group, request.goesToLeader)
        let number: UInt32 = (firstNumber &+ UInt32(inFlight.count)) & Self.numberMask
        var route: SlotRoute = route
        route.definitions = links.stamp
        if request.isWaiting {
            request.updateTimeout(at: connection.context.now)
            // The move that has redirected it is over, however soon the next one follows.
            if exchange(&request.epoch, with: route.epoch) != route.epoch {
                request.deadline = .max
            }
        }
        attachments.prepare(link, isWrite: request.isWrite, usesChains: links.stamp != .none)
        tracking?.prepare(request, number: number, on: link)
        request.link = link
        inFlight.append(request)
        inFlightBytes += request.byteCount
        let start: Int = link.outbox.payload.bytes.count
        link.outbox.payload.bytes += request.bytes
        transmit(
            Request(
                reply: number, version: request.version, route: route,
                bytes: start..<start + request.bytes.count, body: request.body), request.details,
            on: link)
    }

    /// Tells a group what the request that has just been sent reads.
    func track(_ tracked: TrackedRequest, isTraced: Bool) {
        let unsent: RoutedRequest? = backlog.last ?? operation?.requests.last
        guard let request = unsent ?? (inFlight.isEmpty ? nil : inFlight[inFlight.count - 1]),
            request.reply == tracked.reply
        else { return }
        request.tracked = tracked
        if isTraced {
            request.tracked?.fingerprint = Fingerprint(
                Array(request.bytes.dropFirst(LogCommand.headerBytes)))
        }
        guard unsent == nil, let link = request.link else { return }
        tracking?.prepare(
            request, number: (firstNumber &+ UInt32(inFlight.count - 1)) & Self.numberMask, on: link
        )
    }

    func notify(_ notice: Notice, on link: GroupLink) { attachments.notify(notice, on: link) }

    func send(_ request: Request, _ details: RequestDetails?, on link: GroupLink) {
        attachments.attach(link)
        transmit(request, details, on: link)
    }

    @inline(__always)
    private func transmit(_ request: Request, _ details: RequestDetails?, on link: GroupLink) {
        let id: ConnectionID = connection.id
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
            let unsent: [RoutedRequest] = redirected + backlog.all + (operation?.requests ?? [])
            for request in unsent + (0..<inFlight.count).compactMap({ inFlight[$0] }) {
                (request.fanOut?.request ?? request).recheck(as: user)
            }
            // Another node would make it queue again.
            if blockingRequest?.isPermitted == true { return }
        case .tracking(.stopped): tracking = nil
        case .stoppedWatching: watch.take()?.stop()
        case .unsubscribed(.shardChannel, _):
            if connection.subscriptions.count(of: .shardChannel) == 0 {
                subscriptions = ShardSubscriptions()
            }
        case .disconnected:
            operation?.onDisconnect?()
            operation?.discard()
        case .connected, .forwards, .backlog, .wantsMemory, .loanReturned, .subscribed,
            .unsubscribed,
            .tracking,
            .denied, .audit, .monitored, .stoppedMonitoring, .chain, .operationEnded:
            return
        }
        attachments.notifyAll(notice)
    }

    /// Tells each group how much output waits, so that it holds further replies back.
    func reportBacklog() {
        let unsent: Int = connection.replies.output.ownCount
        // Replies that wait for an earlier one count too, except in the group that owes that one.
        var early: Int = connection.replies.earlyBytes
        if early < Self.maximumBytes || !redirected.isEmpty || operation != nil { early = 0 }
        attachments.reportBacklog { link in
            let isAwaited: Bool = early > 0 && inFlight.first??.link === link
            return unsent + (isAwaited ? 0 : early) + (watch?.heldBytes(from: link) ?? 0)
        }
    }

    // MARK: Receiving

    func receive(_ reply: Reply, _ payload: UnsafeRawBufferPointer, number: UInt32) {
        guard number <= Self.numberMask else { return watch?.receive(reply, number: number) ?? () }
        let index: Int = Int((number &- firstNumber) & Self.numberMask)
        guard index < inFlight.count, let request = inFlight[index] else { return }
        inFlight[index] = nil
        inFlightBytes -= request.byteCount
        while case .some(nil) = inFlight.first {
            inFlight.removeFirst(1)
            firstNumber &+= 1
        }
        if reply.isTurnedAway || request.fanOut != nil || request.completion != nil {
            unsafe receive(reply, payload, for: request)
        } else {
            unsafe links.complete(request.reply, with: reply, payload, on: connection.id)
        }
        guard inFlight.isEmpty else { return }
        guard !redirected.isEmpty else { return backlog.isEmpty ? () : advance() }
        // A request that has met a lock waits at the leader, so it needs no pause.
        if isOutdated || redirected.contains(where: \.goesToLeader) {
            retry()
        } else {
            scheduleRetry()
        }
    }

    @inline(never)
    private func receive(
        _ reply: Reply, _ payload: UnsafeRawBufferPointer, for request: RoutedRequest
    ) {
        if reply.isTurnedAway {
            request.link.map { attachments.breakChain(on: $0) }
            (request.fanOut?.request ?? request).goesToLeader = reply.success?.isLocked == true
        }
        if let fanOut = request.fanOut {
            let part: Reply = reply.isTurnedAway ? .redirected([]) : reply
            if unsafe fanOut.add(part, payload, from: request.link?.group ?? .directory) {
                placer.finish(fanOut)
            }
        } else if let completion = request.completion.take() {
            guard case .short(.encoded(let range)) = reply else { return completion(reply) }
            completion(.buffer(unsafe Array(payload[range])))
        } else {
            if case .redirected(let bytes) = reply, !bytes.isEmpty {
                request.continueWaiting(as: bytes)
            }
            redirect(request)
        }
    }

    func redirect(_ request: RoutedRequest) {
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
        operation?.resume()
        defer { advance() }
        guard inFlight.isEmpty, !redirected.isEmpty else { return }
        let last: UInt32 = connection.replies.lastNumber
        let requests: [RoutedRequest] = redirected.sorted { last &- $0.reply > last &- $1.reply }
        redirected = []
        // The ``LockQueue`` decides when a wait for locks has failed.
        if requests.contains(where: \.goesToLeader) {
            for request in requests { request.deadline = .max }
        }
        // The request of a ``GroupFence`` must not wait for its own operation.
        if operation == nil {
            backlog.prepend(requests)
        } else {
            for request in requests { placer.resend(request) }
        }
    }

    func complete(_ number: UInt32, with reply: Reply) {
        unsafe links.complete(
            number, with: reply, UnsafeRawBufferPointer(start: nil, count: 0), on: connection.id)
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
        attachments.remove(link)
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
