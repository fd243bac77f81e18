// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Owns everything that serves clients from one Raft group, and connects it to the node and the front ends.
///
/// It runs on the thread that applies the log, and is the only part of the gateway that touches the store. All commands of
/// one iteration, from all connections, become one proposal and one read. It does no I/O and reads no clock.
package final class BackEnd {
    package let member: MemberState
    package let clients: ClientTable
    package let memory: ClientMemory
    package let inFlight: InFlightLimit
    private let reads: ReadBatcher
    let longReads: LongReads
    package let writes: WriteBatcher
    package let dataLimit: DataLimit
    package let evictor: Evictor
    package let pubSub: PubSub
    package let subscribers: SubscriberReporter
    package let watchers: Watchers
    package let blocked: BlockedClients
    package let tracking: KeyTracking
    private let operations: OperatorRequests
    package let admin: AdminRequests
    private let exports: Exports
    private let runner: RequestRunner
    private let notices: NoticeReceiver
    private lazy var eventListeners: EventListeners = EventListeners(self)
    package let admission: WriteAdmission
    package let fence: PermissionFence
    private let events: EntryEvents
    /// Set if the back end can serve slots of a sharded cluster.
    package weak var observer: (any ShardObserver)?
    /// True once the member has applied everything that was committed before it started.
    package private(set) var hasCaughtUp = false
    private var hasServed = false
    private var heldUsers: HeldUserChanges = HeldUserChanges()
    /// When the status is next refreshed, in milliseconds; never before the member serves.
    private var nextStatusAt = UInt64.max
    private var statusBackoff: IdleBackoff = IdleBackoff(after: 10, factor: 4)

    /// The interval at which changes of other members' health are noticed. Heartbeats wake the loop for it.
    static var statusMilliseconds: UInt64 { 500 }

    package init(
        _ options: GatewayOptions, node: any GroupNode, frontEnds: Int, counter: ConnectionCounter,
        now: MonotonicTime
    ) {
        clients = ClientTable(frontEnds: frontEnds)
        member = MemberState(options, node: node, clients: clients, counter: counter, now: now)
        memory = ClientMemory(member, clients)
        inFlight = InFlightLimit(options.maximumInFlightBytes)
        longReads = LongReads(member)
        let lease: StateLease = StateLease(member)
        reads = ReadBatcher(member, inFlight, ReadAnswerer(member, memory, longReads), lease)
        fence = PermissionFence(member, clients, reads, lease)
        pubSub = PubSub(member, memory, reads)
        writes = WriteBatcher(member, memory, inFlight, pubSub, lease)
        writes.awaitMembers = { [weak fence] in fence?.awaitMembers($0) }
        subscribers = SubscriberReporter(member, writes)
        pubSub.reporter = subscribers
        dataLimit = DataLimit(member, writes)
        evictor = Evictor(member, dataLimit, writes)
        admission = WriteAdmission(
            member, memory, inFlight, dataLimit, evictor, writes, subscribers)
        watchers = Watchers(member, reads)
        exports = Exports(member, reads)
        blocked = BlockedClients(member, reads, admission, writes)
        tracking = KeyTracking(member, memory, clients, writes)
        operations = OperatorRequests(member, memory, reads, writes, dataLimit)
        let info = InfoReport(
            member, memory, inFlight, dataLimit, pubSub, blocked, operations.saves)
        admin = AdminRequests(
            member, clients, reads, dataLimit, pubSub, blocked, info, operations, writes, memory)
        notices = NoticeReceiver(
            clients: clients, memory: memory, pubSub: pubSub, watchers: watchers, blocked: blocked,
            tracking: tracking, operations: operations, admin: admin, exports: exports,
            admission: admission, longReads: longReads, fence: fence)
        runner = RequestRunner(
            member, inFlight, reads, writes, admission, pubSub, watchers, blocked, admin, tracking,
            exports, fence)
        events = EntryEvents(
            clients: clients, pubSub: pubSub, watchers: watchers, blocked: blocked,
            tracking: tracking)
    }

    deinit {
        // Pending work refers back to the objects that hold it.
        reads.discard()
        clients.discard()
    }

    // MARK: Control

    /// Lists the members' client addresses, for Sentinel and Cluster clients.
    package var locate: (() -> [MemberPlace])? {
        get { member.locate }
        set { member.locate = newValue }
    }

    /// Receives the administrative commands of a batch, before any of them starts.
    package var audit: (([AuditRecord]) -> Void)?

    /// Starts to accept data commands. Call it when the node is ready.
    package func startServing() {
        member.node.status { [self] status in
            observe(status)
            hasCaughtUp = true
            member.node.withStore { member.indexes.caughtUp($0, at: member.now) }
            nextStatusAt = member.now
            serveIfReady()
            observer?.observe(status)
        }
    }

    /// Accepts data commands, unless a new cluster is still creating its groups.
    package func serveIfReady() {
        guard hasCaughtUp, !hasServed, member.control?.delaysServing != true else { return }
        hasServed = true
        member.changeView { $0.isServing = $0.diversion == nil }
    }

    /// Gets the node's status. Call it when the leader, the membership or the machine version changes.
    package func refreshStatus() { member.node.status { [self] in observe($0) } }

    /// A status waits for the entry that is being applied, which can take long on a degraded member.
    package func learn(_ health: GroupHealth) { member.learn(health) }

    /// Takes over the settings that can change while the member runs.
    package func change(from old: GatewayOptions, to new: GatewayOptions) {
        // A limit from CONFIG SET stays unless the setting has changed.
        if new.dataset.maximumBytes != old.dataset.maximumBytes {
            dataLimit.own = new.dataset.maximumBytes
        }
        if new.dataset.evictionPolicy != old.dataset.evictionPolicy {
            dataLimit.policy = new.dataset.evictionPolicy
        }
        for change in new.parameters.changes(from: old.parameters) { admin.apply(change) }
        member.changeView {
            $0.maximumClients = new.maximumClients
            $0.password = new.password
            $0.passwordAlias = new.passwordAlias
        }
    }

    /// Sends clients to other members, because this member's disk keeps it from following the log.
    ///
    /// Open connections are closed once they have their replies, so that subscribers, blocked clients and connection pools
    /// reconnect. Until ``endDiversion()``, data commands are refused at once.
    package func divertClients() {
        member.changeView {
            $0.diversion = ErrorText.diskStalled
            $0.isServing = false
        }
        clients.broadcast(.closeAll)
    }

    package func endDiversion() {
        member.changeView {
            $0.diversion = nil
            $0.isServing = true
        }
    }

    /// Refuses new connections, and closes each open one together with its next reply after which it is owed nothing.
    ///
    /// The client learns both at once, so it does not send its next command into a closed connection.
    package func retire() {
        writes.delaysSmallBatches = false
        member.changeView { $0.isRetiring = true }
    }

    /// Closes all connections once they have their replies. Commands that were not parsed are not executed.
    package func drain() {
        retire()
        clients.broadcast(.closeAll)
    }

    /// Observes the state after every applied entry, before its outcomes are reported, and after a snapshot is installed.
    ///
    /// So a client that gets a message can read what was written before it from this member.
    package func applied(_ store: borrowing KVStore, at index: LogIndex) {
        if member.isHalted { member.setHaltError(nil, hasServed: hasServed) }
        if member.isStandby != store.isStandby { changeRole() }
        member.learnUsers(of: store)
        dataLimit.learn(from: store)
        subscribers.learn(from: store)
        admin.clock.learn(from: store)
        pubSub.releaseHeldMessages()
        if dataLimit.policy.usesRecency { store.recordReads(true) }
        for (user, refusal) in store.news.takeRefusals() { logScriptRefusal(refusal, of: user) }
        operations.applied(store.news.operations)
        // A snapshot may be just one entry ahead, but it carries no record of changes or messages.
        let isNext = index == member.appliedIndex.next && store.news.isWatched
        longReads.applied(isNext: isNext)
        admin.idleTimes.applied(store, at: index, isNext: isNext)
        fence.applied(store, at: index, isNext: isNext)
        member.appliedIndex = index
        statusBackoff.noteActivity()
        let messages = store.news.takeMessages()
        if !isNext { self.observer?.stateWasReplaced() }
        let observer: (any ShardObserver)? = store.isSharded ? observer : nil
        observer?.applied(store, isNext: isNext, messages)
        if observer != nil { member.control?.applied(store, at: index, isNext: isNext) }
        guard isNext else { return stateWasReplaced(by: store) }
        events.distribute(from: store, at: index, messages, through: observer)
    }

    @inline(never)
    private func changeRole() {
        member.isStandby.toggle()
        admin.idleTimes.restart()
        refreshStatus()
        guard member.isStandby else { return }
        blocked.refuseWaiting()
        tracking.flushAll()
    }

    package func logScriptRefusal(_ refusal: Refusal, of user: [UInt8]) {
        if let observer, observer.group != .directory { return observer.relay(refusal, of: user) }
        admin.logRefusal(refusal, .script, user: user, client: "")
    }

    private func stateWasReplaced(by store: borrowing KVStore) {
        store.news.hasEventListeners = { [weak eventListeners] in eventListeners?.exist == true }
        store.report(activeVersion: member.view.machineVersion)
        events.restart(from: store, for: self)
        member.indexes.stateWasReplaced(by: store, at: member.now)
    }

    /// Observes a command that a halt keeps the member from applying.
    package func held(_ command: HeldCommand) {
        if let users = heldUsers.apply(command, to: member.view.users) { member.learn(users) }
    }

    private func observe(_ status: NodeStatus) {
        member.learn(status)
        member.setHaltError(status.halt?.replyText, hasServed: hasServed)
        for event in member.takeSentinelEvents() { pubSub.publish(event) }
        operations.saves.observe(status)
        admin.info.sample(status)
        dataLimit.reconcile(status)
        admin.scriptLimits.reconcile(status)
        admin.clock.reconcile(status)
        admin.idleTimes.observe(status)
        // Some writes wait until the time is certain.
        inFlight.release(0)
        subscribers.observe(status)
        exports.observe(status)
        observer?.observe(status)
        evictor.enforceLimit()
    }

    package var saves: SaveRequests { operations.saves }

    // MARK: One iteration

    /// `Gateway.collect` calls this. The simulator also does, in an iteration that only the node has caused.
    package func beginIteration(now: MonotonicTime) {
        member.beginIteration(now: now)
        memory.beginIteration()
    }

    package func receive(_ batch: RequestBatch) {
        clients.receive(headerOf: batch)
        if !batch.entries.isEmpty { fence.lease.noteArrival() }
        statusBackoff.noteActivity()
        member.statistics.add(frontEnd: batch.statistics)
        member.options.clientTraffic?.add(byteCount: batch.statistics.outputBytes)
        member.diagnostics.add(batch.commands, at: member.clientTime)
        if !batch.audited.isEmpty { audit?(batch.audited) }
        let frontEnd = batch.frontEnd
        unsafe batch.payload.bytes.withUnsafeBytes { payload in
            var next = 0
            for entry in batch.entries {
                switch entry {
                case .request(let slot, let request):
                    unsafe runner.receive(request, nil, payload, from: clients[frontEnd, slot])
                case .message:
                    unsafe receive(batch.messages[next], payload, frontEnd)
                    next += 1
                }
            }
        }
        fence.receivedBatch()
    }

    @inline(never)
    private func receive(
        _ message: RequestBatch.Message, _ payload: UnsafeRawBufferPointer, _ frontEnd: Int
    ) {
        switch message {
        case .request(let slot, let request, let details):
            unsafe runner.receive(request, details, payload, from: clients[frontEnd, slot])
        case .notice(let slot, let notice): notices.receive(notice, frontEnd, slot)
        case .surveyed(let number, let matches): admin.control.add(matches, toSurvey: number)
        }
    }

    /// Disconnects the clients of a link, and forgets it.
    package func closeLink(_ index: Int) {
        for slot in clients.slots(of: index) { notices.receive(.disconnected, index, slot) }
        clients.closeLink(index)
    }

    /// Starts one read in a way that lets the node answer it at once.
    /// - Returns: True if it was answered.
    package func readInline() -> Bool {
        if reads.takeWantsStatus() { refreshStatus() }
        return reads.submitInline()
    }

    package var hasLongWrites: Bool { writes.hasLongBatch }

    /// Hands the gathered commands to the node.
    package func submit(includingWrites: Bool) {
        if includingWrites { writes.submitIfDue() }
        if reads.takeWantsStatus() { refreshStatus() }
        reads.submitAll()
        longReads.submit()
    }

    /// Continues the work of clients whose wait may be over.
    package func resumeClients() {
        if member.now >= nextStatusAt {
            nextStatusAt = member.now + Self.statusMilliseconds
            if statusBackoff.isDue(
                isIdle: observer != nil && member.control == nil && member.isPassive)
            {
                refreshStatus()
            }
        }
        pubSub.releaseHeldMessages()
        if member.now >= member.indexes.nextCheck { member.reviewIndexes() }
        tracking.resume()
        admin.control.endPauseIfDue()
        admission.shard?.resume()
        longReads.resume()
        repeat {
            blocked.wakeClients()
            while let client = writes.scripts.takeNext() ?? clients.nextScheduled() {
                client.continueDownloads()
                reads.retryHeldReads(of: client)
                blocked.resume(client)
                runner.resume(client)
                watchers.resume(client)
                exports.resume(client)
                memory.settle(client)
            }
            memory.grantWaiting()
        } while clients.hasScheduled || blocked.hasClientsToWake
        operations.waits.checkIfDue()
        subscribers.resume()
        watchers.sendNewChanges()
    }

    package func takeReplies(for frontEnd: Int) -> ReplyBatch? {
        pubSub.releaseHeldMessages()
        let outbox = clients.outboxes[frontEnd]
        let load = MemberLoad(
            isOverDataLimit: dataLimit.mayBeExceeded && !evictor.isEnabled,
            isShortOfMemory: memory.isShort,
            isLargeTurnAwaited: memory.largeTurns.hasWaitingClients,
            collectedElsewhere: clients.collectedBytes - outbox.usage.collectedBytes)
        return outbox.takeBatch(
            load, tolerance: member.options.collectedLimit / 16, at: member.clusterTime)
    }

    package func reuse(_ batch: ReplyBatch) { clients.outboxes[batch.frontEnd].reuse(batch) }

    /// True if the next iteration must follow without sleeping.
    package var hasWork: Bool {
        clients.hasWork || blocked.hasClientsToWake || operations.waits.nextCheck == 0
            || pubSub.hasHeldMessages || subscribers.nextCheck == 0 || writes.scripts.hasNext
    }

    package var nextDeadline: MonotonicTime? {
        let next = min(
            memory.nextCheck, blocked.nextTimeout, tracking.nextCheck, admin.control.pauseEnd,
            min(
                operations.waits.nextCheck, admission.shard?.nextCheck ?? .max,
                subscribers.nextCheck),
            member.indexes.nextCheck, longReads.nextCheck)
        // Later times would overflow, and never come.
        guard next < .max / 1_000_000 else { return writes.deadline }
        let time = MonotonicTime(nanoseconds: next * 1_000_000)
        return min(time, writes.deadline ?? time)
    }
}
