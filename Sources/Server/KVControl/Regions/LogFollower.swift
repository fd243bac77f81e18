// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Carries out the latest ``StandbyOrder`` on a group's leader: it fetches the source's snapshot and log, and submits them as
/// steps. All of its progress is in the replicated state, so the next leader continues.
final class LogFollower {
    let steps: StepWriter
    private(set) var pending: PendingOrder = PendingOrder()

    private let group: GroupNumber
    private let member: MemberState
    private unowned let calls: GroupCalls
    private let client: SourceClient
    /// The order, and the time in milliseconds after which it is no longer acted on.
    private var current: (order: StandbyOrder, until: UInt64)?
    /// The reply that has yet to be logged.
    private var fetched: (read: GroupRead, shipment: GroupShipment)?
    /// The source's end of the log and its clock, according to a recent reply.
    private var tail: (index: LogIndex, time: Int64)?
    private var replicatedTime: Int64 = 0
    private var clock: SourceClock
    private var verifier: CopyVerifier = CopyVerifier()
    /// Why this generation cannot go on.
    private var failure: String?
    /// Why it has to wait.
    private var obstacle: String?
    /// What ``pending`` was computed for.
    private var basis: (generation: UInt64, isInstalled: Bool) = (0, false)
    private var nextAdvance: UInt64 = .max

    private static var pollMilliseconds: UInt64 { 25 }

    init(_ group: GroupNumber, _ member: MemberState, _ calls: GroupCalls) {
        (self.group, self.member, self.calls) = (group, member, calls)
        steps = StepWriter(member)
        clock = SourceClock(member)
        client = SourceClient(member, calls, channel: group)
    }

    /// In milliseconds.
    var nextCheck: UInt64 { min(nextAdvance, steps.deadline) }

    /// Call it in every iteration while ``nextCheck`` is set.
    /// - Parameter afterStep: Gets the first turn with the writer when a step has ended.
    func resume(afterStep: () -> Void) {
        let hasStepped: Bool = steps.takeCompletion()
        if hasStepped { afterStep() }
        if hasStepped || member.now >= nextAdvance { advance() }
    }

    func take(_ order: StandbyOrder) {
        guard order.generation >= current?.order.generation ?? 0 else { return }
        if order.generation != current?.order.generation {
            (fetched, tail, failure, obstacle, replicatedTime) = (nil, nil, nil, nil, 0)
            verifier = CopyVerifier()
        }
        if order.generation != current?.order.generation || member.now >= current?.until ?? 0 {
            // Another leader may have logged a newer reading meanwhile.
            clock = SourceClock(member)
            client.reset()
        }
        (current, nextAdvance) = ((order, member.now + 3000), 0)
    }

    /// - Returns: nil if the group has not begun the order's generation, or is between two states.
    func progress(of order: StandbyOrder) -> StandbyProgress? {
        guard let (state, note) = refresh(), note.generation == order.generation else { return nil }
        var progress: StandbyProgress = StandbyProgress(
            generation: order.generation, isInstalled: note.isInstalled)
        if state.position != nil {
            (progress.frontier, progress.copyTime) = (
                pending.frontier, note.isInstalled ? nil : note.download?.time
            )
        }
        let isDone: Bool =
            switch order.task {
            case .stop, .promote: true
            case .copy: false
            case .follow:
                note.isInstalled ? pending.last(before: order.cut) == nil : state.position == nil
            }
        progress.wantedCut = pending.lastWriteTime.map { $0 + 1 } ?? 0
        progress.doneCut = isDone ? order.cut : nil
        progress.replicatedTime = max(replicatedTime, member.node.inspect { $0.orderTime })
        (progress.sourceIndex, progress.copiedBytes) = (
            state.appliedIndex?.rawValue ?? 0, state.copiedBytes ?? 0
        )
        (progress.verifiedIndex, progress.divergence) = (
            verifier.verifiedIndex.rawValue, verifier.failure
        )
        let isLost: Bool = note.isInstalled && state.position == nil
        progress.mustStartOver = state.failure != nil || failure != nil || isLost
        let isFetching: Bool = order.task == .copy || order.task == .follow
        progress.problem =
            state.failure ?? failure ?? obstacle ?? (isFetching ? client.problem : nil)
        return progress
    }

    private func refresh() -> (state: StandbyState, note: GroupNote)? {
        let (state, note): (StandbyState, GroupNote) = (member.node.standby, steps.note)
        guard !note.isInstalled || state.copiedBytes == nil else { return nil }
        if basis != (note.generation, note.isInstalled) {
            (pending, basis) = (PendingOrder(), (note.generation, note.isInstalled))
        }
        pending.update(state, after: note.isInstalled ? member.node.inspect { $0.orderTime } : 0)
        if let known = tail, note.isInstalled, state.position?.index ?? .zero >= known.index,
            pending.hasOnlyStamps(through: known.index)
        {
            (replicatedTime, tail) = (known.time, nil)
        }
        return (state, note)
    }

    private func advance() {
        nextAdvance = .max
        guard let (order, until) = current, member.now < until, member.view.isLeader,
            member.view.supports(.regions), let (state, note) = refresh(),
            order.generation >= note.generation
        else { return }
        guard order.generation == note.generation else {
            return steps.isBusy ? () : begin(order, state)
        }
        // The lead is logged before the data of the same reply, so no leader has data without it.
        if state.isStandby, !steps.isBusy { clock.step(note, steps) }
        guard order.task == .copy || order.task == .follow else { return }
        if note.isInstalled { verifier.check(state, on: member.node) }

        let next: GroupRead? = nextRead(order, state, note)
        if fetched?.read != next { fetched = nil }
        if !steps.isBusy { step(order, state, note) }
        guard fetched == nil, let next, mayFetch(order, state) else { return }
        // Until the copy is installed, the state is that of another history.
        let needed: LogIndex? = note.isInstalled ? state.appliedIndex : note.download?.index
        fetch(
            next, on: state.position == nil ? note.download?.node : nil, holding: needed, for: order
        )
        nextAdvance = client.isReady ? .max : client.readyAt
    }

    private func begin(_ order: StandbyOrder, _ state: StandbyState) {
        var (step, fork): (StandbyStep, Fork?) = (state.isStandby ? .discard : .stop(), nil)
        if case .promote(var promotion) = order.task {
            promotion.storeTime = steps.note.clockLead.map { member.logTime - $0 }
            step = .promote(
                .encoding(promotion), keepingRetries: member.view.supports(.steadyTTLs))
            fork = Fork(
                epoch: promotion.epoch, sourceIndex: state.appliedIndex,
                ownIndex: member.appliedIndex,
                formerPrimary: promotion.isForced && state.appliedIndex != nil
                    ? order.source.cluster : nil)
        }
        steps.submit(step) { note in
            note = GroupNote(
                generation: order.generation, clockLead: fork == nil ? note.clockLead : nil,
                fork: fork ?? note.fork, record: note.record)
            if fork != nil { note.record?.phase = .primary }
        }
    }

    private func nextRead(_ order: StandbyOrder, _ state: StandbyState, _ note: GroupNote)
        -> GroupRead?
    {
        let count: Int = member.options.region.shipmentBytes
        guard state.failure == nil, failure == nil, verifier.failure == nil, !state.hasEnded else {
            return nil
        }
        if let position = state.position {
            return .entries(
                after: position.index, offset: position.offset, count: count, heartbeat: nil)
        }
        guard !note.isInstalled else { return nil }
        if let download = note.download {
            return .snapshot(download.index, offset: state.copiedBytes ?? 0, count: count)
        }
        // A group that the primary has just created is followed from its first entry, so that no cut is missed.
        return order.task == .follow ? .oldSnapshot(notAfter: .zero) : .newSnapshot
    }

    private func step(_ order: StandbyOrder, _ state: StandbyState, _ note: GroupNote) {
        if order.task == .follow, !note.isInstalled, state.position != nil {
            return steps.submit(.install) {
                ($0.isInstalled, $0.clockLead, $0.copyClockLead) = (true, $0.copyClockLead, nil)
            }
        }
        let last: LogIndex? =
            order.task == .follow && note.isInstalled ? lastToApply(order, state) : nil
        // On its own, so that the next fetch does not wait until the entries are applied.
        guard let (read, shipment) = fetched, last == nil else {
            if let last { steps.submit(.receive([], applyingThrough: last)) }
            return
        }
        let header: GroupShipment.Header = shipment.header
        switch read {
        case .entries: steps.submit(.receive(shipment.bytes, applyingThrough: .zero))
        case .snapshot(_, _, let count):
            steps.submit(.copy(shipment.bytes, isLast: shipment.bytes.count < count))
        case .newSnapshot:
            steps.submit(.annotate) {
                $0.download = GroupNote.Download(
                    node: header.node, index: header.index, time: header.time)
            }
        case .archiveProgress: break
        case .oldSnapshot:
            // The log of a promoted group begins with another history.
            guard header.index == .zero, header.fork == nil else {
                return failure = "the primary no longer has the start of the log of group \(group)"
            }
            steps.submit(.copy(shipment.bytes, isLast: true))
        }
    }

    /// A directory without data groups needs no cut.
    private func lastToApply(_ order: StandbyOrder, _ state: StandbyState) -> LogIndex? {
        guard group == .directory, member.node.inspect({ $0.sourceMap?.groups.isEmpty ?? true })
        else { return pending.last(before: order.cut) }
        return pending.nextPlan?.index ?? state.pending.last?.entry.index
    }

    private func mayFetch(_ order: StandbyOrder, _ state: StandbyState) -> Bool {
        let limit: Int = member.options.region.pendingBytes
        guard !member.refusesGrowth else {
            obstacle = "a disk of this cluster is full"
            // Only a snapshot can free the log that a copy has filled.
            if state.copiedBytes != nil { failure = obstacle }
            return false
        }
        if state.position == nil, member.now > client.lastContact + 15_000, client.problem != nil,
            steps.note.download != nil
        {
            failure = client.problem
        }
        guard state.pendingBytes >= limit else { return true }
        guard pending.frontier <= order.cut else { return false }
        if state.pendingBytes > 16 * limit {
            failure = "group \(group) would need too much memory to reach the other groups"
        }
        return failure == nil
    }

    /// Asks for a stamp only if a write in some group waits for this one. Each stamp costs entries in both clusters.
    private func stamping(_ read: GroupRead, for order: StandbyOrder) -> GroupRead {
        guard case .entries(let index, let offset, let count, _) = read else { return read }
        let wanted: Int64 = max(order.wantedCut ?? .max, pending.lastWriteTime.map { $0 + 1 } ?? 0)
        return .entries(
            after: index, offset: offset, count: count,
            heartbeat: pending.frontier < wanted ? 20 : member.options.region.idleStampInterval)
    }

    private func fetch(
        _ read: GroupRead, on node: MemberID?, holding index: LogIndex?, for order: StandbyOrder
    ) {
        guard let cluster = order.source.cluster else { return }
        let start: UInt64 = member.now
        // Each data group has a cluster id of its own, but the source knows this cluster by the directory's.
        let own: ClusterID? = group == .directory ? member.status?.cluster : calls.table?.cluster
        let request: ShipRequest = .read(
            cluster: cluster, group: group, node: node, stamping(read, for: order),
            hold: own.flatMap { id in index.map { .cluster("\(id)", after: $0) } })
        client.send(request, to: member.options.region.addresses(of: order.source)) {
            try? GroupShipment($0)
        } completion: { [weak self] result in
            guard let self else { return }
            nextAdvance = 0
            guard order.generation == current?.order.generation else { return }
            switch result {
            case .success(let shipment): receive(shipment, for: read, sentAt: start)
            case .failure(let error): if error.isGone { failure = client.problem }
            }
        }
    }

    private func receive(_ shipment: GroupShipment, for read: GroupRead, sentAt start: UInt64) {
        let (theirs, own): (UInt32, MachineVersion) = (
            shipment.header.machineVersion, member.view.machineVersion
        )
        guard theirs <= own.rawValue else {
            obstacle =
                "the primary runs machine version \(theirs), and this cluster \(own): upgrade the standby"
            return client.pause(until: member.now + 1000)
        }
        (obstacle, fetched) = (nil, (read, shipment))
        if let time = shipment.header.storeTime { clock.heard(time, askedAt: start) }
        guard case .entries(let index, _, let count, _) = read else { return }
        verifier.add(shipment.header, after: index)
        guard verifier.failure == nil else { return }
        tail = (shipment.header.index, shipment.header.time)

        if shipment.bytes.isEmpty { fetched = nil }
        if shipment.bytes.count < count / 2 { client.pause(until: start + Self.pollMilliseconds) }
    }
}
