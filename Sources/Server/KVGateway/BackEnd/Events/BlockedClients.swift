// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the clients that wait in a blocking pop or stream read, and wakes them when their keys have elements.
///
/// The store knows nothing about waiting. A woken command is proposed like any write, and never blocks in the log. If
/// another client was faster, the command keeps its position and waits again.
///
/// A pop cannot be withdrawn from the log. So it is proposed only after this member has applied the push, when it is known
/// that the client still waits and is still permitted.
package final class BlockedClients {
    private let member: MemberState
    private let reads: ReadBatcher
    private let admission: WriteAdmission
    private let heartbeats: ConsumerHeartbeats
    /// The commands that another group counts as blocked, because it has their first key.
    private var uncounted: Int = 0
    /// By client id.
    private var commands: [UInt64: BlockedCommand] = [:]
    private(set) var queues = KeyQueues()
    /// The commands in the stage `waiting`, by deadline.
    private var timeouts: [BlockedCommand] = []
    /// The commands whose slots may have changed before they began to wait.
    private var unverified: [BlockedCommand] = []
    private var nextNumber: UInt64 = 0
    /// True if the group's slots have changed since the waiting commands were checked.
    package var haveSlotsChanged = false
    /// True if clients are to wait on another replica, because this one is about to stop.
    package var isLeaving = false

    init(
        _ member: MemberState, _ reads: ReadBatcher, _ admission: WriteAdmission,
        _ writes: WriteBatcher
    ) {
        self.member = member
        self.reads = reads
        self.admission = admission
        heartbeats = ConsumerHeartbeats(member: member, writes: writes)
        writes.popOutcome = { [weak self] in self?.keepsWaiting($0, after: $1) ?? false }
    }

    package var count: Int { commands.count - uncounted }
    var isEmpty: Bool { commands.isEmpty }

    package var waits: WaitCounts {
        let keys: (all: Int, ofGroups: Int) = queues.keyCounts
        return WaitCounts(timeouts: timeouts.count, keys: keys.all, keysOfGroups: keys.ofGroups)
    }

    func contains(clientID: UInt64) -> Bool { commands[clientID] != nil }

    var hasClientsToWake: Bool { queues.hasChanges }

    /// The next deadline in milliseconds.
    var nextTimeout: UInt64 {
        let timeout: UInt64 = timeouts.first?.deadline ?? .max
        guard let claimTime = queues.nextClaimTime else { return timeout }
        return min(timeout, member.now + UInt64(clamping: claimTime - member.clusterTime))
    }

    /// Starts a blocking command. Its client has no other request until it is answered.
    /// - Parameter isStale: True if the client accepts stale reads.
    func begin(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: [UInt8], _ request: BlockingRequest,
        isStale: Bool,
        _ ticket: Ticket
    ) {
        guard ticket.client.wantsEvents else { return ticket.confirm() }
        let blocked = BlockedCommand(
            command, details, bytes, request, ticket, number: nextNumber, now: member.now)
        nextNumber += 1
        commands[ticket.client.id] = blocked
        queues.add(blocked)
        if blocked.isRead { return check(blocked, isStale ? .stale : .linearizable) }
        // The local state may be stale. If it has an element, the log will tell whether that is still true.
        let isChecked: Bool = member.node.inspect { store in
            guard isLoaded(blocked, in: store) else { return false }
            for key in blocked.keys { queues.check(key, in: store) }
            return true
        }
        // The local state may be stale, so a linearizable read has to confirm that there is no element.
        guard isChecked, queues.hasSomething(for: blocked) else {
            return check(blocked, .linearizable)
        }
        blocked.stage = .woken
        resume(ticket.client)
    }

    /// Queues a command for those of its keys that this group has. A client that has had its turn in vain keeps its position.
    func queue(
        _ command: LogCommand, _ request: BlockingRequest, _ turn: TurnRequest, _ ticket: Ticket
    ) {
        guard ticket.client.wantsEvents else { return ticket.confirm() }
        let earlier: BlockedCommand? = commands[ticket.client.id]
        earlier.map(end)
        let blocked: BlockedCommand = BlockedCommand(
            command, nil, [], request, ticket, number: earlier?.number ?? nextNumber,
            now: member.now)
        nextNumber += 1
        blocked.queue(for: turn, at: member.now)
        if turn.keyIndexes.first != 0 { uncounted += 1 }
        commands[ticket.client.id] = blocked
        queues.add(blocked)
        check(blocked, .linearizable)
    }

    /// Runs the client's command if it has been woken.
    func resume(_ client: Client) {
        guard !commands.isEmpty, let blocked = commands[client.id] else { return }
        if blocked.lease?.isWaiting != true, let consistency = blocked.pendingCheck.take() {
            return check(blocked, consistency)
        }
        guard blocked.stage == .woken else { return }
        blocked.recheck(among: member.view.users)
        guard !blocked.isRevoked else { return revoke(blocked) }
        guard blocked.turn == nil else {
            blocked.stage = .notified
            return blocked.ticket.send(output: .ok, byteCount: 0)
        }
        if blocked.isRead {
            blocked.stage = .running
            // The local state has an entry, so it is newer than the command.
            return check(blocked, .stale)
        }
        let step =
            unsafe admission.shard?.admit(blocked)
            ?? blocked.bytes.withUnsafeBytes {
                unsafe admission.propose(
                    blocked.command, blocked.details, $0, blocked.ticket, isBlockingPop: true)
            }
        guard case .done = step else { return }
        let isRefused = client.writes.count == 0
        if isRefused { end(blocked) } else { blocked.stage = .running }
    }

    /// Ends a client's wait without a reply. A command that is in the log is still answered.
    func cancel(_ client: Client) {
        guard let blocked = commands[client.id] else { return }
        end(blocked)
        let isOwed: Bool =
            blocked.turn == nil ? client.writes.count == 0 : blocked.stage != .notified
        if isOwed { blocked.ticket.confirm() }
        if blocked.turn == nil { admission.shard?.release(client) }
    }

    /// Ends a client's wait if its user may no longer run the command. A command that is in the log is still answered.
    func recheck(_ client: Client, as user: User?) {
        guard let blocked = commands[client.id], blocked.stage != .notified else { return }
        blocked.recheck(as: user)
        if blocked.isRevoked, blocked.turn != nil || client.writes.count == 0 { revoke(blocked) }
    }

    private func revoke(_ blocked: BlockedCommand) {
        // The front end knows the user, and whether the client has been unblocked.
        guard !blocked.ticket.client.outbox.isLink else { return redirect(blocked) }
        end(blocked)
        blocked.ticket.refuse(ErrorText.permissionsChanged)
    }

    /// Makes a client's command time out as soon as it is known that there is nothing for it.
    /// - Returns: False if the client is not waiting.
    func unblock(clientID: UInt64, withError: Bool) -> Bool {
        guard let blocked = commands[clientID], blocked.deadline > member.now,
            blocked.stage == .checking || blocked.stage == .waiting
        else { return false }
        let isWaiting = blocked.stage == .waiting
        if isWaiting { timeouts.remove(at: timeoutIndex(of: blocked)) }
        blocked.deadline = member.now
        blocked.endsWithError = withError
        if isWaiting { wait(blocked) }
        return true
    }

    /// Looks up those of an entry's changed keys that clients wait for.
    @inline(__always)
    func checkKeys(in changes: [UInt8], of store: borrowing KVStore) {
        guard !commands.isEmpty else { return }
        // One script may replace databases thousands of times.
        var isReplaced = false
        queues.beginRound()
        Change.visitCollections(in: changes, withStrings: queues.awaitsGroups, withGroups: false) {
            database, bytes in
            guard let bytes else { return isReplaced = true }
            queues.check(DatabaseKey(bytes, in: database), in: store)
        }
        if isReplaced { checkAllKeys(of: store) }
    }

    func checkGroups(of store: borrowing KVStore) {
        if !queues.checkChangedGroups(of: store) { checkAllKeys(of: store) }
    }

    /// Looks up all keys that clients wait for, because any of them may have changed.
    func checkAllKeys(of store: borrowing KVStore) {
        for blocked in commands.values.sorted(by: { $0.number < $1.number }) {
            for key in blocked.keys { queues.check(key, in: store) }
        }
    }

    /// Wakes as many clients as there are elements, and ends the waits that have timed out.
    func wakeClients() {
        if haveSlotsChanged || isLeaving || !unverified.isEmpty { redirectWaiting() }
        queues.advance(toClusterTime: member.clusterTime)
        while queues.hasChanges {
            for queue in queues.takeChanged() { wake(queue) }
        }
        while let blocked = timeouts.first, blocked.deadline <= member.now || member.view.isRetiring
        {
            end(blocked)
            if blocked.deadline == .max {
                // Such a client expects no empty reply. It reconnects elsewhere when its connection closes.
                blocked.ticket.client.send(.close)
                blocked.ticket.confirm()
            } else if blocked.endsWithError {
                blocked.ticket.refuse(ErrorText.unblocked)
            } else {
                blocked.ticket.answer { $0.nullArray(to: &$1) }
            }
        }
    }

    @inline(never)
    private func redirectWaiting() {
        let suspects: [BlockedCommand] = haveSlotsChanged || isLeaving ? timeouts : unverified
        (haveSlotsChanged, unverified) = (false, [])
        member.node.withStore { store in
            for blocked in suspects
            where blocked.stage == .waiting && commands[blocked.ticket.client.id] === blocked {
                // A redirection costs the command its position. The users are checked when the command wakes.
                var route: SlotRoute = blocked.ticket.route
                route.definitions = .none
                let hasMoved: Bool =
                    store.obstacle(to: route, ignoresLocks: true) { blocked.commandKeys } != nil
                if isLeaving || hasMoved || !store.serves(route) { redirect(blocked) }
            }
        }
    }

    /// Ends the waits, because the writes that they wait for go to another cluster from now on.
    func refuseWaiting() {
        for blocked in timeouts {
            end(blocked)
            blocked.ticket.refuse(ErrorText.standbyWrite)
        }
    }

    private func redirect(_ blocked: BlockedCommand) {
        end(blocked)
        blocked.ticket.redirect(blocked.isRead ? blocked.bytes : [])
    }

    private func wake(_ queue: BlockedQueue) {
        var left = queue.count
        guard left > 0 else { return }
        var earlier: BlockedCommand?
        // Serving many clients one after the other would take too long.
        let keepsOrder: Bool = min(left, queue.commands.count) <= 8
        for blocked in queue.commands where blocked.type == queue.type {
            guard left > 0 else { return }
            if keepsOrder, blocked.share > 0, let earlier = exchange(&earlier, with: blocked),
                blocked.mustFollow(earlier)
            {
                return
            }
            left -= min(left, blocked.share)
            guard blocked.stage == .waiting else { continue }
            timeouts.remove(at: timeoutIndex(of: blocked))
            // A degraded member may be far behind. It would pop an element long before it could deliver it.
            if member.isDegraded, !blocked.isRead {
                (blocked.stage, blocked.wasChosen) = (.checking, true)
                check(blocked, .linearizable)
                continue
            }
            blocked.stage = .woken
            blocked.ticket.client.schedule()
        }
    }

    /// Reads the command's keys, and then runs it or lets it wait.
    private func check(_ blocked: BlockedCommand, _ consistency: ReadConsistency) {
        let client = blocked.ticket.client
        reads.add(for: blocked.ticket, consistency) { [self] store in
            guard commands[client.id] === blocked else { return }
            guard store.serves(blocked.ticket.route) else { return redirect(blocked) }
            if let reason = blocked.ticket.obstacle(in: store, { blocked.commandKeys }) {
                guard reason.isLocked else { return redirect(blocked) }
                // The lock's transaction may have added an element. A coordinator checks that at the timeout.
                guard blocked.turn != nil else {
                    // The client has no later request that could overtake a retry.
                    if client.chain.number == 0 { return redirect(blocked) }
                    end(blocked)
                    return blocked.ticket.turnAway(reason)
                }
            }
            guard !store.hasFailed, blocked.lease?.hasFailed != true else {
                end(blocked)
                return blocked.ticket.refuse(store.unreadableError.text)
            }
            guard isLoaded(blocked, in: store) else { return blocked.pendingCheck = consistency }
            if blocked.isRead, blocked.stage == .checking {
                queues.resolveLastIDs(of: blocked, in: store)
            }
            for key in blocked.keys { queues.check(key, in: store) }
            guard queues.hasSomething(for: blocked) else { return beginWaiting(blocked, in: store) }
            if blocked.isRead { return answer(blocked, from: store) }
            blocked.stage = .woken
            client.schedule()
        } fail: { [self] error in
            guard commands[client.id] === blocked else { return }
            end(blocked)
            blocked.ticket.refuse(error.replyText)
        }
    }

    /// Lets a command wait, after its consumer's heartbeat. So the heartbeat cannot undo the client's next command.
    private func beginWaiting(_ blocked: BlockedCommand, in store: borrowing KVStore) {
        guard blocked.consumer != nil else { return wait(blocked) }
        let isProposed: Bool = heartbeats.propose(for: blocked, in: store) { [weak self] in
            guard let self, commands[blocked.ticket.client.id] === blocked else { return }
            wait(blocked)
            // Both changes reach only the commands that are already waiting.
            if blocked.ticket.route.isRouted { unverified.append(blocked) }
            if member.isStandby { refuseWaiting() }
        }
        if !isProposed { wait(blocked) }
    }

    /// Whether the command's keys can be looked at without the disk. If not, its client is resumed when they can.
    private func isLoaded(_ blocked: BlockedCommand, in store: borrowing KVStore) -> Bool {
        guard store.isTiered else { return true }
        let isLoaded: Bool = store.isLoaded(lease: &blocked.lease) {
            for awaited in blocked.keys {
                let (key, database): ([UInt8], UInt8) = (awaited.key.name, awaited.key.database)
                _ = awaited.subject.find(under: key, in: database, of: store)
                _ = awaited.subject.claimableEntries(under: key, in: database, of: store)
            }
            _ = heartbeats.due(for: blocked, in: store)
            guard blocked.isRead, blocked.stage == .checking else { return }
            _ = BlockingRequest.resolveLastIDs(
                of: blocked.command.id, Array(blocked.bytes[LogCommand.headerBytes...]), in: store)
        }
        if isLoaded { blocked.lease = nil }
        blocked.lease?.onReady = { [weak client = blocked.ticket.client] in client?.schedule() }
        return isLoaded
    }

    private func answer(_ blocked: BlockedCommand, from store: borrowing KVStore) {
        end(blocked)
        blocked.ticket.client.reads.count += 1
        unsafe blocked.bytes[LogCommand.headerBytes...].withUnsafeBytes {
            unsafe reads.answerer.answerOrHold(blocked.command.id, $0, blocked.ticket, from: store)
        }
    }

    /// Takes the outcome of a proposed command. It is true if the result was empty because other clients were faster.
    private func keepsWaiting(
        _ client: Client, after result: Result<Applied<KVReply>, ProposalError>
    ) -> Bool {
        guard let blocked = commands[client.id] else { return false }
        if case .success(let applied) = result, applied.output.isLocked {
            // The client has no other request, so the command can wait here and keep its position.
            if client.chain.number != 0 { admission.shard?.beginChain(of: client) }
            blocked.stage = .woken
            client.schedule()
            return true
        }
        if case .success(let applied) = result, !blocked.isStamped,
            applied.output == .noArray || applied.output == .null
        {
            wait(blocked)
            return true
        }
        end(blocked)
        return false
    }

    private func wait(_ blocked: BlockedCommand) {
        guard !blocked.isRevoked else { return revoke(blocked) }
        blocked.stage = .waiting
        timeouts.insert(blocked, at: timeoutIndex(of: blocked))
        queues.markChanged(blocked)
    }

    private func end(_ blocked: BlockedCommand) {
        if blocked.stage == .waiting { timeouts.remove(at: timeoutIndex(of: blocked)) }
        commands[blocked.ticket.client.id] = nil
        if let turn = blocked.turn, turn.keyIndexes.first != 0 { uncounted -= 1 }
        queues.remove(blocked)
    }

    private func timeoutIndex(of blocked: BlockedCommand) -> Int {
        timeouts.partitionPoint { ($0.deadline, $0.number) < (blocked.deadline, blocked.number) }
    }
}
