// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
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
    /// The target of the command that is being started, and whether it is forwarded. ``SlotDispatcher`` sets them.
    var next: (target: RequestTarget, isForwarded: Bool) = (.directory, false)
    var forwards: Bool
    var selectedGroup: GroupNumber?
    var hasDirectoryCommand: Bool = false
    var scripts: ScriptRegistrations = ScriptRegistrations()
    var watch: MergedWatch?
    var unblocking: Unblocking?
    /// nil while `CLIENT TRACKING` is off.
    var tracking: GroupTracking?
    var subscriptions: ShardSubscriptions = ShardSubscriptions()
    var layout: KnownLayout
    var lastWatchRequest: UInt32 = 0
    unowned let connection: Connection
    let links: GroupLinks
    /// True if a request waits for those in flight to other groups, as it does on the proxy port.
    let keepsOrder: Bool
    var traffic: LinkTraffic
    var planner: PipelinePlanner = PipelinePlanner()
    /// Set while the operation is a ``Pipeline`` that sends the client's own requests.
    var pipeline: (any PipelineReceiver)?
    /// True if the routes have changed since the requests in flight were sent.
    var isOutdated: Bool = false
    private(set) var backlog: RequestBacklog = RequestBacklog()
    private(set) var operation: GroupOperation?
    private var operationBytes: Int = 0
    private var redirected: [RoutedRequest] = []
    /// The replies to the latest long request, and to the one that the ``LongRequestGate`` counts.
    private var longReplies: (latest: UInt32?, admitted: UInt32?)
    /// The memory of the copies that the replicas make of the admitted one.
    private var copiedBytes: Int = 0
    private var isAdvancing: Bool = false
    private var isRetryScheduled: Bool = false

    /// Request numbers leave the top bit to the ``MergedWatch``.
    static var numberMask: UInt32 { .max >> 1 }
    private static var maximumBytes: Int { 1 << 20 }
    /// For how long a request is sent again.
    static var retryTimeout: UInt64 { 3000 }

    init(_ connection: Connection, _ links: GroupLinks, forwards: Bool, keepsOrder: Bool) {
        self.connection = connection
        self.keepsOrder = keepsOrder && connection.context.options.proxyOrder == .connection
        traffic = LinkTraffic(connection)
        self.links = links
        self.forwards = forwards
        layout = KnownLayout(connection.context.view.ledSlots)
    }

    var placer: RequestPlacer { RequestPlacer(router: self) }
    var events: RouterEvents { RouterEvents(router: self) }

    var attachments: LinkAttachments {
        _read { yield traffic.attachments }
        _modify { yield &traffic.attachments }
    }

    /// The client's requests that wait or belong to the operation.
    var unsent: [RoutedRequest] { redirected + backlog.all + (operation?.requests ?? []) }

    var hasLongRequest: Bool {
        longReplies.latest.map { connection.replies.isAwaited($0) } ?? false
    }

    var isIdle: Bool {
        traffic.inFlight.isEmpty && redirected.isEmpty && backlog.isEmpty && operation == nil
    }

    /// The blocking command that waits. The connection then has no other request.
    var blockingRequest: RoutedRequest? {
        let request: RoutedRequest? =
            operation?.requests.first ?? redirected.first ?? backlog.first ?? traffic.inFlight.first
        return request?.isWaiting == true ? request : nil
    }

    var byteCount: Int {
        max(traffic.inFlight.byteCount, operationBytes) + backlog.byteCount
            + (longReplies.admitted.map { connection.replies.isAwaited($0) } == true
                ? copiedBytes : 0)
            + (pipeline?.byteCount ?? 0) + (watch?.bufferedBytes ?? 0) + traffic.parts.byteCount
    }

    var acceptsRequest: Bool {
        isIdle
            || redirected.isEmpty && !isOutdated
                && (pipeline == nil ? traffic.inFlight.byteCount : 0) + backlog.byteCount
                    < Self.maximumBytes
    }

    // MARK: Sending

    /// Makes a `PUBLISH` a part of the pipeline, so that it does not hold the later commands back.
    func takesMessage(_ id: CommandID) -> Bool {
        guard keepsOrder, id.name == "publish", !connection.subscriptions.isActive else {
            return false
        }
        next = (.message, true)
        return true
    }

    /// Sends the command that is being started, if it can take the way of the previous one.
    @inline(__always)
    func follow(with request: Request, _ bytes: UnsafeRawBufferPointer) -> Bool {
        guard case .slot(let slot) = next.target, backlog.isEmpty,
            unsafe traffic.follow(with: request, bytes, to: slot, isForwarded: next.isForwarded)
        else { return false }
        next = (.directory, false)
        return true
    }

    /// Sends the command that is being started to ``next``, which ``SlotDispatcher`` has found reachable.
    func send(_ request: Request, _ details: RequestDetails?, _ bytes: [UInt8]) {
        let routed: RoutedRequest = RoutedRequest(
            reply: request.reply, version: request.version, body: request.body, details: details,
            bytes: bytes, target: next.target, isForwarded: next.isForwarded)
        next = (.directory, false)
        if case .read(let id, _) = request.body, id.spec.usesIndexes,
            connection.context.view.routing?.supportsDatabases == true
        {
            RoutedQuery.mark(&routed.bytes, of: id)
        }
        if case .keys = routed.target { routed.findSlots(in: connection.context.view.routing) }
        if routed.isLong { longReplies.latest = routed.reply }
        if backlog.isEmpty, operation == nil, !planner.expectsPipeline || routed.isWaiting,
            mayFollowThoseInFlight(routed), placer.isPlaceable(routed)
        {
            return placer.place(routed)
        }
        // It must not be answered before its handler has returned.
        if backlog.isEmpty, operation == nil { links.scheduleAdvance(of: connection.id) }
        backlog.append(routed)
    }

    @inline(__always)
    private func mayFollowThoseInFlight(_ request: RoutedRequest) -> Bool {
        guard !traffic.inFlight.isEmpty else { return true }
        guard !isOutdated, request.goesToLeader == traffic.destination.isLeader else {
            return false
        }
        guard keepsOrder || request.target == .keys,
            let owners = connection.context.view.routing?.map.owners
        else { return true }
        return request.group(by: owners).map { !keepsOrder || $0 == traffic.destination.group }
            ?? false
    }

    /// Sends the requests of the backlog that need wait no longer.
    func advance() {
        guard !isAdvancing, let table = connection.context.view.routing else { return }
        isAdvancing = true
        defer { isAdvancing = false }
        while operation == nil, redirected.isEmpty, let request = backlog.first,
            mayFollowThoseInFlight(request)
        {
            guard !placer.dismiss(request, table) else {
                backlog.removeFirst()
                continue
            }
            // An operation must not take locks and then wait for its client to read.
            let mayBegin: Bool =
                traffic.inFlight.isEmpty
                && connection.limitedOutputBytes < connection.context.options.maximumOutputBytes
            if mayBegin, keepsOrder, let (method, count) = planner.plan(for: self, by: table) {
                Pipeline.start(backlog.removeFirst(count), method, on: self, table)
                continue
            }
            let needsOperation: Bool = request.needsOperation(in: table)
            guard mayBegin || !needsOperation, !request.isLong || admitLong(request) else {
                return scheduleRetry()
            }
            backlog.removeFirst()
            planner.noteStart(isPipeline: false)
            needsOperation ? beginOperation(for: [request]) : placer.resend(request)
        }
    }

    private func admitLong(_ request: RoutedRequest) -> Bool {
        if longReplies.admitted.take() != nil { links.finishLongRequest(of: connection.id) }
        guard links.admitsLongRequest(request.bytes.count, of: connection.id) else { return false }
        longReplies.admitted = request.reply
        copiedBytes = (ClientMemory.copiesInFlight - 1) * request.bytes.count
        connection.scheduleFlush()
        return true
    }

    // MARK: Operations

    func beginOperation(for requests: [RoutedRequest]) {
        CrossGroupDispatcher.start(openOperation(for: requests))
    }

    func openOperation(for requests: [RoutedRequest]) -> GroupOperation {
        let new: GroupOperation = GroupOperation(self, for: requests)
        (operation, isOutdated) = (new, false)
        operationBytes = requests.reduce(0) { $0 + $1.byteCount }
        traffic.inFlight.closeShortcut()
        return new
    }

    /// - Parameter unanswered: Those of its requests that have yet to run.
    func endOperation(resuming unanswered: [RoutedRequest]) {
        if !traffic.inFlight.isEmpty { attachments.breakAllChains() }
        traffic.inFlight.removeAll()
        (operation, pipeline, operationBytes) = (nil, nil, 0)
        backlog.prepend(unanswered)
        connection.scheduleFlush()
        advance()
    }

    // MARK: Links

    func send(_ request: RoutedRequest, _ route: SlotRoute, on link: GroupLink) {
        if traffic.inFlight.isEmpty { isOutdated = false }
        var route: SlotRoute = route
        route.definitions = links.stamp
        if request.isWaiting {
            request.updateTimeout(at: connection.context.now)
            // The move that has redirected it is over, however soon the next one follows.
            if exchange(&request.epoch, with: route.epoch) != route.epoch {
                request.deadline = .max
            }
        }
        tracking?.prepare(request, number: traffic.inFlight.nextNumber, on: link)
        traffic.send(request, route, on: link, mayBeFollowed: operation == nil && tracking == nil)
    }

    func send(_ requests: [RoutedRequest], by owners: SlotOwners, on link: GroupLink) {
        traffic.send(requests, by: owners, links.stamp, on: link)
    }

    func track(_ tracked: TrackedRequest, isTraced: Bool) {
        let unsent: RoutedRequest? = backlog.last ?? operation?.requests.last
        let sent: (number: UInt32, request: RoutedRequest)? =
            unsent == nil ? traffic.inFlight.suffix(1).first : nil
        guard let request = unsent ?? sent?.request,
            request.reply == tracked.reply
        else { return }
        request.tracked = tracked
        if isTraced { request.tracked?.fingerprint = request.fingerprint }
        if let sent, let link = request.link {
            tracking?.prepare(request, number: sent.number, on: link)
        }
    }

    func notify(_ notice: Notice, on link: GroupLink) { attachments.notify(notice, on: link) }

    func send(_ request: Request, _ details: RequestDetails?, on link: GroupLink) {
        attachments.attach(link)
        traffic.transmit(request, details, on: link)
    }

    func flushed() {
        if let reply = longReplies.admitted, !connection.replies.isAwaited(reply) {
            longReplies.admitted = nil
            links.finishLongRequest(of: connection.id)
        }
        let excused: ExcusedBytes = connection.excused
        var (unsent, early): (Int, Int) = (
            connection.replies.output.ownCount - excused.own, connection.replies.earlyBytes
        )
        // A pipeline holds locks, so it waits for its client only if its replies are far longer than measured.
        if pipeline != nil,
            unsent + early < connection.context.options.maximumOutputBytes + 3
                * PipelinePlanner.replyBytes
        {
            (unsent, early) = (0, 0)
        }
        if early < Self.maximumBytes || !redirected.isEmpty || operation != nil && pipeline == nil {
            early = 0
        }
        traffic.reportBacklog(unsent: unsent, early: early, excusedLoans: excused.lent, watch)
    }

    // MARK: Receiving

    /// True if the reply to a request goes to the client, and waits for no other group.
    func isNextReply(_ number: UInt32) -> Bool {
        traffic.inFlight.isFirst(number) && operation == nil && redirected.isEmpty
            && traffic.inFlight.first?.fanOut == nil
    }

    /// Ends a request that has taken the shortcut and has not been turned away, if nothing else waits for that.
    /// - Returns: The number of the reply, which the caller delivers.
    @inline(__always)
    func finishPlain(_ number: UInt32) -> UInt32? {
        guard number <= Self.numberMask, backlog.isEmpty else { return nil }
        return traffic.inFlight.removePlain(number)
    }

    func receive(_ reply: Reply, _ payload: UnsafeRawBufferPointer, number: UInt32) {
        guard number <= Self.numberMask else { return watch?.receive(reply, number: number) ?? () }
        guard let request = traffic.inFlight.remove(number) else { return }
        if let pipeline, request.completion == nil {
            if reply.isTurnedAway { request.link.map { attachments.breakChain(on: $0) } }
            unsafe pipeline.receive(reply, payload, for: request)
        } else if reply.isTurnedAway || request.fanOut != nil || request.completion != nil {
            unsafe receive(reply, payload, for: request)
        } else {
            unsafe links.replyRouter.complete(
                request.reply, with: reply, payload, on: connection.id)
        }
        guard traffic.inFlight.isEmpty else { return }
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
            traffic.inFlight.closeShortcut()
            request.link.map { attachments.breakChain(on: $0) }
            (request.fanOut?.request ?? request).goesToLeader = reply.success?.isLocked == true
        }
        if let fanOut = request.fanOut {
            let part: Reply = reply.isTurnedAway ? .redirected([]) : reply
            if unsafe fanOut.add(part, payload, to: request) { placer.finish(fanOut) }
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
        guard traffic.inFlight.isEmpty, !redirected.isEmpty else { return }
        let last: UInt32 = connection.replies.lastNumber
        let requests: [RoutedRequest] = redirected.sorted { last &- $0.reply > last &- $1.reply }
        redirected = []
        // The ``LockQueue`` decides when a wait for locks has failed.
        if requests.contains(where: \.goesToLeader) || placer.areDivided(requests) {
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
        var reply: Reply = reply
        if unblocking?.reply == number { reply = unblocking.take()?.finish(with: reply) ?? reply }
        unsafe links.replyRouter.complete(
            number, with: reply, UnsafeRawBufferPointer(start: nil, count: 0), on: connection.id)
    }
}
