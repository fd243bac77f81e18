// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Connects the back end of one local replica to the rest of a sharded cluster, and owns its links.
///
/// The directory has one too: it serves the slots that have not moved out yet, and takes the changes of the map.
final class GroupService: ShardObserver {
    let group: GroupNumber
    let calls: GroupCalls
    let responder: GroupResponder
    private let backEnd: BackEnd
    private let switchboard: Switchboard
    private let inbox: Inbox<GroupMessage>
    let admission: GroupAdmission
    private let mover: SlotMover
    let resolver: TransactionResolver
    let follower: LogFollower
    let retainer: LogRetainer
    private var steward: GroupSteward
    private var gate: ReplyGate
    private var clock: GroupClock = GroupClock()
    private let memory: ReplicaMemory
    let victims: VictimChooser
    /// In the order in which they were opened.
    private var links: [Link] = []
    private var report: GroupReport
    /// The latest term in which this member has been the leader.
    private var ledTerm: Term?
    private var slotChanges: Int = -1
    private var markers: [MoveMarker] = []
    private var isRetiring: Bool = false
    /// When to look at the status next, in milliseconds.
    private var nextCheck: UInt64 = .max

    private struct Link {
        let id: LinkID
        /// Its front end's index in the ``ClientTable``.
        let index: Int
        /// True if it was opened for a backup before the replica served.
        let isForBackup: Bool
        var receivedBatches: UInt64 = 0
    }

    init(
        _ group: GroupNumber, _ backEnd: BackEnd, _ switchboard: Switchboard, seed: UInt64,
        wake: @escaping @Sendable () -> Void
    ) {
        self.group = group
        self.backEnd = backEnd
        self.switchboard = switchboard
        inbox = Inbox(wake: wake)
        calls = GroupCalls(from: group, backEnd.member, switchboard, seed: seed)
        mover = SlotMover(group, backEnd, calls)
        admission = GroupAdmission(group, backEnd, calls, switchboard)
        resolver = TransactionResolver(backEnd, admission.locks, calls)
        follower = LogFollower(group, backEnd.member, calls)
        retainer = LogRetainer(group, backEnd.member, calls, switchboard, follower.steps)
        admission.locks.lastChain = seed
        steward = GroupSteward(group, backEnd, calls, switchboard)
        report = GroupReport(group: group)
        responder = GroupResponder(group, backEnd, admission, calls, switchboard)
        gate = ReplyGate(switchboard)
        memory = ReplicaMemory(group, backEnd.member, switchboard.memory)
        victims = VictimChooser(group, backEnd, switchboard, seed: seed)
        if group != .directory {
            shareMemory()
            // A restarted replica needs the directory's time before it has a leader.
            nextCheck = 0
        }
        backEnd.observer = self
        backEnd.admission.shard = admission
        switchboard.register(inbox, for: group)
    }

    /// Makes the memory of the nodes limit the back end's writes.
    private func shareMemory() {
        guard backEnd.dataLimit.shared == nil else { return }
        backEnd.dataLimit.shared = memory
        backEnd.evictor.requests = RoomRequests(
            group, backEnd.member, backEnd.inFlight, calls, switchboard)
    }

    var nextDeadline: MonotonicTime? {
        let next: UInt64 = min(
            nextCheck, calls.nextTimeout, min(mover.nextCheck, resolver.nextCheck),
            follower.nextCheck, gate.nextCheck,
            admission.definitions?.nextCheck ?? .max)
        return next == .max ? nil : MonotonicTime(nanoseconds: next * 1_000_000)
    }

    // MARK: One iteration

    @inline(__always)
    func receive() {
        let messages: [GroupMessage] = inbox.take()
        // Read memory use after taking the messages, so that it reflects every deletion that their senders saw.
        memory.beginIteration()
        if group != .directory {
            clock.align(backEnd, with: switchboard.directoryClock)
        } else if backEnd.member.view.shards != nil {
            clock.publish(to: switchboard.directoryClock, from: backEnd)
        }
        for message in messages { receive(message) }
        if gate.nextCheck != .max, let step = gate.resume(at: backEnd.member.now),
            backEnd.view.isLeader
        {
            backEnd.writes.append(own: KVCommand(step))
        }
    }

    /// Continues the work whose time has come.
    func resume() {
        let now: UInt64 = backEnd.member.now
        if now >= calls.nextTimeout { calls.expire() }
        if follower.nextCheck != .max { follower.resume { backEnd.agent?.regions.stepEnded() } }
        if now >= mover.nextCheck { mover.advance() }
        // Do not resolve during a barrier, or the backup could have a step without its cause in another group.
        if now >= resolver.nextCheck {
            resolver.advance(
                mayAct: backEnd.view.isLeader && backEnd.hasCaughtUp && isListed && !gate.isClosed
                    && !backEnd.member.isStandby)
        }
        admission.definitions?.resume()
        guard now >= nextCheck else { return }
        nextCheck = .max
        backEnd.refreshStatus()
    }

    /// The node routes requests around a replica that cannot search yet.
    private func publishIndexes() {
        let old: IndexStatus = exchange(&report.indexes, with: backEnd.member.indexes.status)
        guard old != report.indexes else { return }
        switchboard.publish(report)
        if old.isRestoring != report.indexes.isRestoring { switchboard.agent.add(.replicaChanged) }
    }

    func sendReplies() {
        if report.indexes.isRestoring != backEnd.member.indexes.status.isRestoring {
            publishIndexes()
        }
        if report.blockedCount != backEnd.blocked.count {
            report.blockedCount = backEnd.blocked.count
            switchboard.publish(report)
        }
        for link in links where backEnd.clients.outboxes[link.index].hasWork {
            if let batch = backEnd.takeReplies(for: link.index) {
                gate.send(batch, on: link.id)
            }
        }
    }

    func close() {
        switchboard.unregister(group)
        memory.close()
        backEnd.saves.cancel()
        sendReplies()
        for link in links {
            backEnd.memory.loans.copyAll(lentTo: link.index)
            switchboard.send(.broken(link.id, wasRefused: false), to: link.id.node)
        }
        for message in inbox.take() {
            switch message {
            case .requests(let id, let batch): switchboard.deliver(.requests(id, group, batch))
            case .call(let id, _), .question(let id, _):
                switchboard.send(.result(id, nil), to: id.node)
            case .close, .result, .nodeLost, .table, .limit, .retire: break
            }
        }
        links = []
        calls.discard()
        mover.discard()
    }

    private func receive(_ message: GroupMessage) {
        switch message {
        case .requests(let id, let batch): receive(batch, on: id)
        case .close(let id): closeLinks { $0 == id }
        case .call(let id, let command): answer(id, command)
        case .question(let id, let question): responder.answer(question, id)
        case .result(let id, let reply): calls.finish(id, with: reply)
        case .nodeLost(let node):
            closeLinks { $0.node == node }
            calls.fail(to: node)
        case .table(let table):
            calls.table = table
            admission.locks.routing = table
            victims.times.origin = table.map.group(group).flatMap {
                $0.createdAt > 0 ? $0.createdAt : nil
            }
            let state = table.map.group(group)?.replica(on: table.node)?.state
            backEnd.blocked.isLeaving = isRetiring || state == .leaving
            if backEnd.member.view.isLeader { nextCheck = 0 }
        case .limit(let settings):
            if group != .directory { backEnd.dataLimit.settings = settings }
            shareMemory()
            memory.activate()
            nextCheck = 0
        case .retire:
            isRetiring = true
            if backEnd.member.view.isLeader {
                backEnd.member.node.transferLeadership(to: nil) { _ in }
            }
        }
    }

    /// True if a current map lists the group. A repair may have replaced it while this node was stopped.
    private var isListed: Bool {
        group == .directory
            || calls.table?.isCurrent == true && calls.table?.map.group(group) != nil
    }

    /// A halted replica takes requests too, unless another replica can serve them.
    private var acceptsLinks: Bool {
        if case .installingSnapshot = backEnd.member.status?.halt?.resolution { return false }
        return backEnd.member.view.isServing && isListed
    }

    private func receive(_ batch: RequestBatch, on id: LinkID) {
        let isBackup: Bool = !backEnd.hasCaughtUp && batch.onlyBacksUp
        // Until the replica has caught up, nothing else refreshes its status.
        if isBackup { nextCheck = 0 }
        if batch.header.number == 1, acceptsLinks || isBackup && backEnd.view.hasReplayedLog,
            !links.contains(where: { $0.id == id })
        {
            links.append(
                Link(id: id, index: backEnd.clients.openLink(), isForBackup: !acceptsLinks))
        }
        guard let index = links.firstIndex(where: { $0.id == id }),
            batch.header.number == links[index].receivedBatches + 1,
            !links[index].isForBackup || acceptsLinks || batch.onlyBacksUp
        else {
            let wasRefused: Bool = batch.header.number == 1 && !links.contains { $0.id == id }
            closeLinks { $0 == id }
            return switchboard.send(.broken(id, wasRefused: wasRefused), to: id.node)
        }
        links[index].receivedBatches += 1
        batch.frontEnd = links[index].index
        let outbox: ReplyOutbox = backEnd.clients.outboxes[batch.frontEnd]
        outbox.isRemote = id.node != switchboard.node
        if outbox.isRemote { outbox.downloadOptions = backEnd.member.downloadOptions }
        if batch.directoryIndex > outbox.directoryIndex.value {
            outbox.directoryIndex = (batch.directoryIndex, backEnd.member.now)
        }
        responder.load.count(batch, at: backEnd.member.now)
        backEnd.receive(batch)
    }

    private func closeLinks(where isClosed: (LinkID) -> Bool) {
        for link in links where isClosed(link.id) {
            backEnd.memory.loans.copyAll(lentTo: link.index)
            backEnd.closeLink(link.index)
        }
        links.removeAll { isClosed($0.id) }
    }

    private func answer(_ id: GroupCallID, _ command: KVCommand?) {
        let finish: (KVReply?) -> Void = { [switchboard] in
            switchboard.send(.result(id, $0), to: id.node)
        }
        guard backEnd.hasCaughtUp, isListed else { return finish(nil) }
        guard let command else {
            return finish(.number(backEnd.member.node.inspect { $0.totalCount }))
        }
        if backEnd.member.awaitsAlignment, MoveStep.isHandover(command) {
            return calls.after(milliseconds: 10) { [weak self] in self?.answer(id, command) }
        }
        guard command.id.spec.number == TransactionStep.number else {
            return backEnd.writes.append(own: command, completion: finish)
        }
        guard backEnd.view.supports(.crossGroupTransactions) else { return finish(nil) }
        guard id != .unanswered(from: id.node) else { return resolver.post(command) }
        backEnd.writes.append(own: command) { [weak self] reply in
            guard let self else { return }
            if gate.isClosed { gate.postpone { finish(reply) } } else { finish(reply) }
        }
    }

    // MARK: Observing the replica

    /// The new state may not be sharded yet.
    func stateWasReplaced() {
        mover.discard()
        admission.locks.table = nil
    }

    func applied(_ store: borrowing KVStore, isNext: Bool, _ messages: [News.Message]) {
        if admission.locks.table == nil || store.shardChanges.slots != slotChanges {
            slotChanges = store.shardChanges.slots
            admission.locks.table = store.transactions
            backEnd.blocked.haveSlotsChanged = true
            let wasClosed: Bool = gate.isClosed
            gate.observe(store.slots?.barrier)
            if wasClosed, !gate.isClosed { admission.locks.drainsUntil = 0 }
            let release: UInt64 = store.slots?.lastRelease ?? 0
            // Another group changes those keys from now on.
            if release != backEnd.watchers.lastRelease { backEnd.tracking.flushAll() }
            backEnd.watchers.lastRelease = release
            relayMarkers(of: store.slots, isNext: isNext)
        }
        backEnd.writes.stamper.observe(store, on: switchboard.clock)
        resolver.applied()
        memory.measure(store)
        victims.times.record(store, isNext: isNext)
        if !messages.isEmpty { relay(messages, of: store) }
    }

    /// Only one member ever passes an entry's messages on: its term's leader.
    func relay(_ messages: [News.Message], of store: borrowing KVStore) {
        guard group != .directory, store.commandTerm == ledTerm else { return }
        MessageRelay(calls: calls).send(messages, of: store, through: &gate)
    }

    /// Keyspace notifications show a write as its reply does, so they wait for a backup too.
    func relayKeyEvents(_ changes: [UInt8], at position: KeyEventPosition) {
        guard gate.isClosed else { return responder.relayKeyEvents(changes, at: position) }
        gate.postpone { [responder] in responder.relayKeyEvents(changes, at: position) }
    }

    private func relayMarkers(of slots: GroupSlots?, isNext: Bool) {
        let old: [MoveMarker] = exchange(&markers, with: MoveMarker.all(in: slots))
        for marker in markers where !old.contains(marker) {
            // Skip a move found in a snapshot. It may be so old that listeners have forgotten its release.
            if case .owned = marker, !isNext { continue }
            if gate.isClosed {
                gate.postpone { [responder] in responder.relay(marker) }
            } else {
                responder.relay(marker)
            }
        }
    }

    var relaysKeyEvents: Bool { responder.relaysKeyEvents }

    /// The directory's back end keeps the node's `ACL LOG`.
    func relay(_ refusal: Refusal, of user: [UInt8]) {
        switchboard.agent.add(.denied(user: user, refusal))
        if backEnd.view.isLeader {
            MessageRelay(calls: calls).send(refusal, of: user, in: group, switchboard)
        }
    }

    func observe(_ status: NodeStatus) {
        let version: MachineVersion = max(
            backEnd.view.machineVersion, switchboard.machineVersion.withLock { $0 })
        let awaitsLimit: Bool = group != .directory && clock.awaitsLimit
        clock.observe(status, version: version, isStandby: calls.table?.isStandby == true)
        publishIndexes()
        let isLeader: Bool = status.role == .leader
        if isLeader { ledTerm = status.term }
        let leader: MemberID? =
            group == .directory ? status.leader : status.leader.flatMap(status.node(of:))
        let hasChanged: Bool = (report.leader, report.isServing) != (leader, backEnd.isServing)
        (report.leader, report.isServing, report.status) = (leader, backEnd.isServing, status)
        report.statistics = backEnd.member.node.inspect { $0.statistics }
        (report.requests, report.moves) = (backEnd.statistics, mover.statistics)
        report.databases = backEnd.member.node.inspect { $0.isSharded ? $0.keyspace : [] }
        report.users = backEnd.member.node.inspect { ($0.users, $0.definitionsVersion, $0.era) }
        if backEnd.member.node.inspect({ $0.isSharded }) {
            report.waits = backEnd.blocked.waits
            report.upkeep = backEnd.member.node.inspect { $0.upkeep }
        }
        report.transactions = resolver.statistics
        memory.publish()
        report.datasetLimit = memory.datasetLimit
        report.writeTimes = backEnd.member.node.writeTimes
        report.readTimes = backEnd.member.node.readTimes
        switchboard.publish(report)
        if hasChanged { switchboard.agent.add(.replicaChanged) }
        backEnd.agent?.regions.observe()
        retainer.observe(status, hasCaughtUp: backEnd.hasCaughtUp)
        backEnd.writes.stamper.isLogHeld = !status.retention.activeHolds.isEmpty
        let isWaiting: Bool = backEnd.saves.isWaiting || awaitsLimit
        defer { if isWaiting { nextCheck = min(nextCheck, backEnd.member.now + 50) } }
        guard let table = calls.table else { return }
        if isLeader, backEnd.hasCaughtUp, isListed { mover.advance() }
        if isRetiring, !isLeader { backEnd.blocked.isLeaving = true }
        guard group != .directory else { return }
        let isBusy: Bool = steward.review(
            status, table, mayAct: isLeader && backEnd.isServing && !isRetiring && isListed)
        // A member without followers has no heartbeats to wake it.
        if isBusy || status.voters.count == 1 {
            nextCheck = backEnd.member.now + (isBusy ? 50 : 500)
        }
    }
}
