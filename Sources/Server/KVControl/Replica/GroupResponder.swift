// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Answers the ``GroupQuestion``s for one replica.
final class GroupResponder {
    private typealias Answer = (KVReply?) -> Void

    var load: SlotLoad = SlotLoad()

    private let group: GroupNumber
    private let backEnd: BackEnd
    private let member: MemberState
    private let admission: GroupAdmission
    private unowned let calls: GroupCalls
    private let switchboard: Switchboard
    private let shipments: ShipmentSource
    private let sessions: SessionDirectory
    /// The nodes that want the keyspace events, and until when in milliseconds.
    private var listeners: [(node: MemberID, until: UInt64)] = []

    /// The time after which the asking node no longer waits for an answer, in milliseconds.
    private static var timeout: UInt64 { GroupCalls.timeout }

    init(
        _ group: GroupNumber, _ backEnd: BackEnd, _ admission: GroupAdmission, _ calls: GroupCalls,
        _ switchboard: Switchboard
    ) {
        (self.group, self.backEnd, member) = (group, backEnd, backEnd.member)
        self.admission = admission
        self.calls = calls
        self.switchboard = switchboard
        sessions = SessionDirectory(backEnd.member)
        shipments = ShipmentSource(backEnd, calls, switchboard)
    }

    func answer(_ question: GroupQuestion, _ id: GroupCallID) {
        let answer: Answer = { [switchboard] in switchboard.send(.result(id, $0), to: id.node) }
        let deadline: UInt64 = member.now + Self.timeout
        switch question {
        case .state: member.node.status { [weak self] in answer(self?.describe($0)) }
        case .usage(let sizes): measure(sizes, SlotSurvey(), until: deadline, answer)
        case .applied(let index): awaitEntry(index, pause: 1, answer)
        case .snapshot(let barrier): beginSnapshot(behind: barrier, answer)
        case .abandon(let time, let nonce):
            backEnd.service?.resolver.abandon(TransactionID(time: time, nonce: nonce))
        case .drain:
            admission.locks.drainsUntil = member.now + LockQueue.drainMilliseconds
            awaitDrain(answer)
        case .save:
            member.node.takeSnapshot()
            awaitSave(of: member.appliedIndex, until: deadline, answer)
        case .eviction(let question): backEnd.service?.victims.answer(question, id)
        case .session(let id, let isFirstUse):
            sessions.renew(SessionID(id), isFirstUse: isFirstUse, answer)
        case .sessionClosed(let id): admission.sessions.close(SessionID(id), answer)
        case .keyspace: GroupKeyspace.measure(backEnd, answer)
        case .saveCurrent: backEnd.saves.saveCurrent { answer($0 ? .ok : nil) }
        case .denied(let user, let refusal): backEnd.logScriptRefusal(refusal, of: user)
        case .capacity:
            answer(.bytes(.encoding(NodeCapacity(backEnd.dataLimit, switchboard.reports))))
        case .transactions:
            // A replica that replays its log would report transactions that have ended.
            guard backEnd.hasCaughtUp, let service = backEnd.service else { return answer(nil) }
            answer(.bytes(.encoding(service.resolver.statistics)))
        case .ship(let read):
            if backEnd.hasCaughtUp { shipments.answer(read, answer) } else { answer(nil) }
        case .position(let hold): backEnd.service?.retainer.report(hold)
        case .holds(let holds): backEnd.service?.retainer.learn(holds)
        case .clients(let question):
            guard group == .directory else { return answer(nil) }
            backEnd.admin.survey.answer(question, answer)
        case .reach(let nodes): NodeProbe(member: member, calls: calls).reach(nodes, answer)
        case .relayed(let question): backEnd.agent?.relay.answer(question, answer)
        case .idleTime(let key, let database):
            answer(backEnd.admin.idleTimes.report(on: DatabaseKey(key, in: database)))
        case .region(let change): backEnd.agent?.regions.lead(change, answer)
        case .regionCheck(let request):
            answer(backEnd.agent?.regions.checker.check(request).map { .bytes(.encoding($0)) })
        case .standby(let order):
            guard backEnd.hasCaughtUp, member.view.isLeader,
                let follower = backEnd.service?.follower
            else { return answer(nil) }
            follower.take(order)
            answer(follower.progress(of: order).map { .bytes(.encoding($0)) })
        case .keyEvents:
            listeners = listeners.filter { $0.node != id.node } + [(id.node, deadline)]
            answer(.ok)
        }
    }

    /// True if a client of any node may listen to this replica's keyspace notifications.
    var relaysKeyEvents: Bool {
        !listeners.isEmpty || switchboard.wantsKeyEvents.load(ordering: .relaxed)
    }

    /// Passes an entry's changes on to the nodes whose clients listen to keyspace notifications.
    func relayKeyEvents(_ changes: [UInt8], at position: KeyEventPosition) {
        if group != .directory { relay(markers(for: position) + KeyEvent.all(in: changes)) }
    }

    private func markers(for position: KeyEventPosition) -> [KeyEvent] {
        switchboard.machineVersion.withLock { $0 } >= StoreFeature.steadyTTLs.version
            ? [KeyEventPositions.marker(for: position)] : []
    }

    func relay(_ marker: MoveMarker) {
        if switchboard.machineVersion.withLock({ $0 }) >= StoreFeature.clusterWideClients.version {
            relay([marker.event])
        }
    }

    private func relay(_ makeEvents: @autoclosure () -> [KeyEvent]) {
        guard backEnd.hasCaughtUp else { return }
        if !listeners.isEmpty { listeners.removeAll { $0.until <= member.now } }
        let isLed: Bool = member.view.isLeader
        let isWanted: Bool =
            isLed && switchboard.wantsKeyEvents.load(ordering: .relaxed)
            || switchboard.wantsAllKeyEvents.load(ordering: .relaxed)
        guard isWanted || !listeners.isEmpty else { return }
        let events: [KeyEvent] = makeEvents()
        if isWanted {
            switchboard.agent.add(
                .keyEvents(events, of: group, from: switchboard.node, isLed: isLed))
        }
        for (node, _) in listeners {
            switchboard.send(.keyEvents(events, of: group, from: switchboard.node), to: node)
        }
    }

    private func describe(_ status: NodeStatus) -> KVReply {
        let state: ReplicaState = member.node.inspect { store in
            ReplicaState(
                hasLeader: status.leader != nil, isServing: backEnd.isServing,
                isTakingSnapshot: status.isTakingSnapshot, voters: status.voters,
                lastTerm: status.lastTerm.rawValue, lastIndex: status.lastIndex.rawValue,
                keyCount: store.totalCount, slots: store.slots,
                awaitsIndexes: !member.isHalted
                    && (!backEnd.hasCaughtUp || member.indexes.status.isRestoring),
                standing: ReplicaStanding(status, of: group, backEnd))
        }
        return .bytes(.encoding(state))
    }

    /// Takes one step of the survey in each iteration.
    private func measure(
        _ sizes: GroupQuestion.Sizes, _ survey: SlotSurvey, until deadline: UInt64,
        _ answer: @escaping Answer
    ) {
        guard backEnd.hasCaughtUp, member.now < deadline else { return answer(nil) }
        member.node.readOnce(.stale) { [weak self] store in
            guard let self else { return }
            var survey: SlotSurvey = survey
            guard sizes != .slots || survey.proceed(in: store) else {
                return calls.after(milliseconds: 0) { [weak self, survey] in
                    self?.measure(sizes, survey, until: deadline, answer)
                }
            }
            var usage: SlotUsage = load.usage(at: member.now)
            usage.bytes = survey.bytes
            for figures in store.keyspace where figures.database != 0 && sizes != .none {
                usage.databases[figures.database].bytes = figures.datasetBytes
            }
            if sizes == .total, let owners = store.slots?.owners {
                let inSlots: Int = usage.databases.reduce(store.datasetBytes) { $0 - $1.bytes }
                let average: Int = max(0, inSlots) / max(1, owners.count(of: group))
                for slot in owners.slots(of: group).joined() { usage.bytes[Int(slot)] = average }
            }
            answer(.bytes(usage.encoded))
        } failure: {
            answer(nil)
        }
    }

    private func awaitEntry(_ index: UInt64, pause: UInt64, _ answer: @escaping Answer) {
        // A node that is starting catches up before it serves.
        guard backEnd.hasCaughtUp, member.appliedIndex.rawValue < index else { return answer(.ok) }
        guard pause < 500 else { return answer(nil) }
        calls.after(milliseconds: pause) { [weak self] in
            self?.awaitEntry(index, pause: 2 * pause, answer)
        }
    }

    private func awaitSave(of index: LogIndex, until deadline: UInt64, _ answer: @escaping Answer) {
        member.node.status { [weak self] status in
            guard let self, member.now < deadline else { return answer(nil) }
            guard status.snapshotIndex < index else { return answer(.ok) }
            calls.after(milliseconds: 20) { [weak self] in
                self?.awaitSave(of: index, until: deadline, answer)
            }
        }
    }

    private func awaitDrain(_ answer: @escaping Answer) {
        guard !admission.locks.isDrained, member.now < admission.locks.drainsUntil else {
            return answer(.ok)
        }
        calls.after(milliseconds: 1) { [weak self] in self?.awaitDrain(answer) }
    }

    private func beginSnapshot(behind barrier: BackupBarrier, _ answer: @escaping Answer) {
        guard backEnd.hasCaughtUp, member.view.supports(.selfHealing) else { return answer(nil) }
        let deadline: UInt64 = member.now + UInt64(barrier.milliseconds)
        backEnd.writes.append(own: KVCommand(MoveStep.hold(barrier))) { [weak self] reply in
            guard let self, reply == .ok else { return answer(nil) }
            // Refuse while a lock exists. The home's snapshot could include the transaction, and this one would lack
            // its commit.
            guard admission.locks.table?.locks.isEmpty != false else { return answer(nil) }
            member.node.takeSnapshot()
            awaitSnapshot(from: member.appliedIndex, until: deadline, answer)
        }
    }

    private func awaitSnapshot(
        from index: LogIndex, until deadline: UInt64, _ answer: @escaping Answer
    ) {
        member.node.status { [weak self] status in
            guard let self, member.now < deadline else { return answer(nil) }
            guard status.pendingSnapshotIndex >= index else {
                return calls.after(milliseconds: 1) { [weak self] in
                    self?.awaitSnapshot(from: index, until: deadline, answer)
                }
            }
            backEnd.saves.keep(status.pendingSnapshotIndex) { [weak calls] in
                calls?.table?.map.pausedUntil ?? 0
            }
            answer(.number(status.pendingSnapshotIndex.rawValue))
        }
    }
}
