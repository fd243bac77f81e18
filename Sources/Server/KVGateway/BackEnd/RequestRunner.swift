// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Starts the requests of each connection in order, and defers those that have to wait. It owns no state of its own.
///
/// The commands of one connection take effect in the order in which they were sent. A write waits for the connection's
/// earlier reads, unless they can precede it in the log.
/// A read behind unfinished writes follows them through the log, unless it may take long or its reply is long: then it waits for them.
final class RequestRunner {
    private let member: MemberState
    private let inFlight: InFlightLimit
    private let reads: ReadBatcher
    private let writes: WriteBatcher
    private let admission: WriteAdmission
    private let pubSub: PubSub
    private let watchers: Watchers
    private let blocked: BlockedClients
    private let admin: AdminRequests
    private let tracking: KeyTracking
    private let exports: Exports
    private let fence: PermissionFence

    init(
        _ member: MemberState, _ inFlight: InFlightLimit, _ reads: ReadBatcher,
        _ writes: WriteBatcher, _ admission: WriteAdmission, _ pubSub: PubSub, _ watchers: Watchers,
        _ blocked: BlockedClients, _ admin: AdminRequests, _ tracking: KeyTracking,
        _ exports: Exports, _ fence: PermissionFence
    ) {
        self.fence = fence
        self.member = member
        self.inFlight = inFlight
        self.reads = reads
        self.writes = writes
        self.admission = admission
        self.pubSub = pubSub
        self.watchers = watchers
        self.blocked = blocked
        self.admin = admin
        self.tracking = tracking
        self.exports = exports
    }

    @inline(__always)
    func receive(
        _ request: Request, _ details: RequestDetails?, _ payload: UnsafeRawBufferPointer,
        from client: Client
    ) {
        let bytes = unsafe UnsafeRawBufferPointer(rebasing: payload[request.bytes])
        if case .log(let command) = request.body, client.reads.count > 0,
            command.readConsistency == nil
        {
            logGatheredReads(of: client)
        }
        if client.deferred.isEmpty, case .done = unsafe start(request, details, bytes, of: client) {
            return
        }
        var request: Request = request
        request.deferredAt = fence.lease.now
        unsafe client.deferRequest(
            request, details, bytes, limit: member.options.maximumUnreadBytes)
    }

    /// Sends the reads that arrived together with a write through the log, so that the write need not wait for them.
    @inline(never)
    private func logGatheredReads(of client: Client) {
        guard client.deferred.isEmpty, admission.shard?.isQuiet != false, !client.chain.isBroken,
            !member.isStandby,
            !member.isHalted, fence.isOpen
        else { return }
        var logged: LoggedReads = LoggedReads(at: member.clusterTime)
        let areLoggable: Bool = member.node.inspect { store in
            unsafe reads.visitGathered(of: client) { unsafe logged.add($0, $1, $2, in: store) }
        }
        guard areLoggable, let first = logged.requests.first, case .log(let command) = first.body,
            admission.wouldAccept(command)
        else { return }
        let count: Int = exchange(&client.reads.count, with: 0)
        unsafe logged.payload.bytes.withUnsafeBytes { payload in
            let ticket: Ticket = Ticket(
                client: client, reply: first.reply, version: first.version, route: first.route)
            let bytes: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
                rebasing: payload[first.bytes])
            guard case .done = unsafe admission.propose(command, nil, bytes, ticket) else {
                return client.reads.count = count
            }
            reads.removeGathered(count)
            member.statistics.keyspaceHits += logged.lookups.hits
            member.statistics.keyspaceMisses += logged.lookups.misses
            for request in logged.requests.dropFirst() {
                unsafe receive(request, nil, payload, from: client)
            }
        }
    }

    /// Starts the client's deferred requests, until one has to wait again.
    func resume(_ client: Client) {
        assert(WorkProbe.note(visits: 1))
        unsafe client.resumeDeferred { unsafe start($0, $1, $2, of: client) }
    }

    private func start(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer,
        of client: Client
    )
        -> Step
    {
        let ticket = Ticket(
            client: client, reply: request.reply, version: request.version, route: request.route)
        if case .log(let extra) = details, extra.large != nil, bytes.count == 0 {
            return start(large: request, extra, ticket)
        }
        if member.isHalted, request.needsCurrentState(details), let error = member.view.haltError {
            ticket.refuse(error)
            return .done
        }
        if member.isStandby, let error = request.refusal(onStandby: member, details) {
            ticket.refuse(error)
            return .done
        }
        // Until the group is upgraded, its log has no stamps. A write must not pass where an earlier read was redirected.
        if request.route.definitions != .none,
            !member.view.supports(StoreFeature.selfHealing.version),
            request.route.isRouted,
            request.route.definitions.isOlder(than: member.node.inspect { $0.definitionsVersion })
        {
            ticket.redirect()
            return .done
        }
        if request.route.isRouted,
            let step = unsafe admission.shard?.admit(request, details, bytes, ticket)
        {
            return step
        }
        switch request.body {
        case .read(let command, let consistency):
            return unsafe read(command, bytes, consistency, ticket)
        case .log(let command):
            if let consistency = command.readConsistency,
                unsafe client.writes.count == 0
                    || ReadCost.mayBeHigh(command.id) && isCostly(command.id, bytes, of: client)
            {
                let arguments = unsafe UnsafeRawBufferPointer(
                    rebasing: bytes[LogCommand.headerBytes...])
                return unsafe read(command.id, arguments, consistency, ticket)
            }
            if !fence.isOpen, let step = fence.admit(request, ticket) { return step }
            let extra: LogDetails? = if case .log(let extra) = details { extra } else { nil }
            return unsafe admission.propose(command, extra, bytes, ticket)
        case .other:
            guard case .other(let other) = details else {
                preconditionFailure("a request lacks its details")
            }
            if !fence.isOpen, other.mayWrite, let step = fence.admit(request, ticket) {
                return step
            }
            return unsafe start(other, bytes, ticket)
        }
    }

    /// Starts a request whose command is a ``LargeRequest``. One at a time goes through the log.
    @inline(never)
    private func start(large request: Request, _ details: LogDetails, _ ticket: Ticket) -> Step {
        if details.large?.count == 0, case .log(let command) = request.body {
            details.large = ticket.client.takeUpload(of: command, details)
        }
        guard let large = details.large, large.count > 0 else {
            ticket.refuse("ERR the command was damaged on its way to its group; not executed")
            return .done
        }
        // A data group follows the directory's machine version a moment later.
        guard member.view.supportsLargeValues else {
            ticket.refuse("TRYAGAIN the group of this key is being upgraded: retry; not executed")
            return .done
        }
        guard inFlight.largeBytes == 0 else {
            inFlight.awaitRelease(ticket.client)
            return .wait
        }
        return unsafe large.withBytes {
            unsafe start(request, .log(details), $0, of: ticket.client)
        }
    }

    @inline(never)
    private func isCostly(_ read: CommandID, _ bytes: UnsafeRawBufferPointer, of client: Client)
        -> Bool
    {
        let arguments: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
            rebasing: bytes[LogCommand.headerBytes...])
        return member.node.inspect {
            unsafe ReadCost.isHigh(read, arguments, in: $0, keysMayGrow: client.writes.isExpanding)
        }
    }

    @inline(__always)
    private func read(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ consistency: ReadConsistency,
        _ ticket: Ticket
    ) -> Step {
        guard mayRead(ticket.client) else { return .wait }
        // A stale state may not have the lock of the read's pipeline yet.
        let needed: ReadConsistency = ticket.client.chain.isLocked ? .linearizable : consistency
        unsafe reads.add(command, arguments, needed, ticket)
        return .done
    }

    @inline(__always)
    private func mayRead(_ client: Client) -> Bool {
        client.writes.count == 0 && client.reads.held.isEmpty && inFlight.admits(client)
    }

    @inline(never)
    private func start(_ request: OtherRequest, _ bytes: UnsafeRawBufferPointer, _ ticket: Ticket)
        -> Step
    {
        let client = ticket.client
        switch request {
        case .session(let operation):
            // It is proposed on its own, ahead of the iteration's batch.
            guard client.reads.count == 0, client.writes.count == 0 else { return .wait }
            writes.submit(operation, ticket)
        case .blocking(let command, let details, let request, let isStale):
            guard inFlight.admits(client) else { return .wait }
            blocked.begin(command, details, unsafe Array(bytes), request, isStale: isStale, ticket)
        case .reserve: ticket.send(output: .ok, byteCount: 0)
        case .turn(let command, let request, let turn):
            blocked.queue(command, request, turn, ticket)
        case .revisions(let database, let keys, let consistency):
            guard mayRead(client) else { return .wait }
            let byteCount = keys.reduce(0) { $0 + $1.count }
            reads.add(for: ticket, consistency, byteCount: byteCount) { store in
                guard store.serves(ticket.route) else { return ticket.redirect() }
                if let reason = ticket.obstacle(
                    in: store, { CommandKeys(names: keys, in: database) })
                {
                    return ticket.turnAway(reason)
                }
                let revisions = keys.map { key in
                    unsafe key.withUnsafeBytes { unsafe store.revision(of: $0, in: database) }
                }
                ticket.send(.revisions(revisions))
            }
        case .measure(let limit):
            let count: Int = member.node.inspect {
                unsafe PipelineCost.count(of: bytes, within: Int(limit), in: $0)
            }
            ticket.send(output: .number(count), byteCount: 0)
        case .subscribe(let topic, let names): pubSub.subscribe(to: topic, names, ticket)
        case .unsubscribe(let topic, let names):
            pubSub.remove(client, from: topic, names)
            pubSub.confirm(ticket)
        case .watchChanges(let request): watchers.begin(request, ticket)
        case .track(let settings): tracking.start(settings, ticket)
        case .batched(let request):
            return client.startBatched(limit: member.options.assuredBytes) {
                admin.start(request, ticket)
                return .done
            }
        case .inquiry(let shared):
            let step: Step = client.startBatched(limit: member.options.assuredBytes) {
                admin.inquiries.answer(shared, ticket)
            }
            // The memory budget does not count an answer that waits for the client to read, so it is found again then.
            if step == .wait, case .answered = shared.state { shared.state = .new }
            return step
        case .export(let options, let consistency): exports.begin(options, consistency, ticket)
        case .admin(let request):
            if case .time = request {
                // The connection's earlier scripts have to read the time first.
                guard client.writes.count == 0 else { return .wait }
                guard !member.awaitsCorrection else {
                    inFlight.awaitRelease(client)
                    return .wait
                }
            }
            admin.start(request, ticket)
        }
        return .done
    }
}
