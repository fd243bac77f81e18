// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Drives a cluster's ``RegionRecord`` on the directory's leader: it gives the groups their orders, and logs what the
/// ``RegionPlanner`` makes of their answers.
final class RegionCoordinator {
    /// nil until this member has led a cluster that has a record.
    private(set) var status: RegionStatus?

    private let member: MemberState
    private unowned let calls: GroupCalls
    private let follower: LogFollower
    private let monitor: PrimaryMonitor
    private let notifier: PromotionNotifier
    private let changes: RecentChanges
    private let replicaCount: Int?
    /// The groups' answers in the current stage. Only looked up.
    private var progress: [GroupNumber: StandbyProgress] = [:]
    private var asking: Set<GroupNumber> = []
    /// The record without its cut and its lineage, and the time in milliseconds before which descriptions of the source are too old.
    private var stage: (record: RegionRecord, since: UInt64)?
    /// When the copy, or the directory's log, was first seen to be complete.
    private var completedAt: UInt64?

    private var request: (change: RegionChange, since: UInt64, answer: (KVReply?) -> Void)?
    /// The number of copies that have failed in a row, and why the last one has.
    private var failures: (count: UInt64, reason: String?) = (0, nil)

    init(_ member: MemberState, _ calls: GroupCalls, _ follower: LogFollower, replicaCount: Int?) {
        (self.member, self.calls, self.follower, self.replicaCount) = (
            member, calls, follower, replicaCount
        )
        (monitor, changes) = (PrimaryMonitor(member, calls), RecentChanges(calls, member))
        notifier = PromotionNotifier(member, calls)
    }

    var hasRequest: Bool { request != nil }

    func start(_ change: RegionChange, _ answer: @escaping (KVReply?) -> Void) {
        request?.answer(nil)
        request = (change, member.now, answer)
    }

    /// Call it while this member does not lead.
    func pause() {
        request.take()?.answer(nil)
        (stage, status) = (nil, nil)
        notifier.reset()
    }

    /// Makes a cluster without data a standby.
    func becomeStandby() {
        var record: RegionRecord = RegionRecord()
        (record.phase, record.generation, record.epoch, record.hasData) = (.copying, 1, 0, false)
        log(record)
    }

    /// Takes the next step. It reads the store, so call it only between entries.
    func review(_ record: RegionRecord) {
        enterStage(of: record)
        let (source, own): (ClusterMap?, ClusterMap?) = member.node.inspect {
            ($0.sourceMap, $0.clusterMap)
        }
        let ids: [GroupNumber] = RegionPlanner.groups(of: record, source: source, own: own)
        func plan() -> RegionPlanner {
            RegionPlanner(
                record: record, cluster: member.clusterName, map: source,
                groups: ids.map { ($0, progress[$0]) })
        }
        if let held = plan().holding() { return log(held) }
        if let order = order(plan()) {
            if record.phase != .promoting || ids.dropFirst().allSatisfy({ progress[$0] != nil }) {
                follower.take(order)
            }
            progress[.directory] = follower.progress(of: order)
            // Until the directory has installed its copy, its map does not say which groups there are.
            if record.phase != .following || progress[.directory]?.isInstalled == true {
                for id in ids.dropFirst() { send(order, to: id) }
            }
        }
        let planner: RegionPlanner = plan()
        var problem: String? = planner.groups.lazy.compactMap(\.progress?.problem).first
        let proposed: RegionRecord? = next(planner, own, &problem)
        report(planner, problem: problem)
        if let next = request == nil ? proposed : answerRequest(planner, otherwise: proposed),
            next != record
        {
            log(next)
        }
    }

    private func enterStage(of record: RegionRecord) {
        var current: RegionRecord = record
        (current.cut, current.isFirstCut, current.lineage, current.format) = (
            0, false, Lineage(), nil
        )
        guard current != stage?.record else { return }
        if record.generation != stage?.record.generation { notifier.reset() }
        (stage, progress, completedAt) = ((current, member.now), [:], nil)

        monitor.client.reset()
        if record.phase != .copying {
            failures = (0, nil)
        } else if record.layout != nil {
            failures.count += 1
        }
    }

    private func order(_ planner: RegionPlanner) -> StandbyOrder? {
        let record: RegionRecord = planner.record
        let task: StandbyOrder.Task? =
            switch record.phase {
            case .primary: nil
            case .yielding, .superseded: .stop
            case .copying: record.layout == nil ? .stop : .copy
            case .following: .follow
            case .promoting: record.promotion.map { .promote($0) }
            }
        return task.map {
            StandbyOrder(
                generation: record.generation, task: $0,
                cut: $0 == .copy ? planner.copyCut : record.cut,
                source: record.hold == nil ? record.peer : RegionRecord.Peer(),
                wantedCut: $0 == .follow ? planner.wantedCut : nil)
        }
    }

    private func send(_ order: StandbyOrder, to group: GroupNumber) {
        guard let node = calls.table?[group]?.leader, asking.insert(group).inserted else { return }
        let asked: RegionRecord? = stage?.record
        calls.ask(.standby(order), of: group, on: node, timeout: 500) { [weak self] reply in
            self?.asking.remove(group)
            guard let self, asked == stage?.record, case .bytes(let bytes) = reply else { return }
            progress[group] = try? bytes.decoded()
        }
    }

    private func next(_ planner: RegionPlanner, _ map: ClusterMap?, _ problem: inout String?)
        -> RegionRecord?
    {
        let record: RegionRecord = planner.record
        guard record.phase == .copying || record.phase == .following else {
            // A superseded cluster asks only where its clients belong.
            if record.redirectsClients { _ = monitor.description(of: record.peer, after: 0) }
            guard record.isInCharge else { return nil }
            defer { problem = notifier.problem }
            return notifier.review(record)
        }
        if let hold = record.hold {
            problem =
                "\(hold): run kvcli region promote to use this data, or KV.REGION FOLLOW to replace it"
            return record.layout == nil ? nil : planner.startingOver()
        }
        let isComplete: Bool =
            planner.isCopyComplete
            || record.phase == .following && progress[.directory]?.frontier == .max
        if isComplete { completedAt = completedAt ?? member.now }
        var source: ClusterDescription? = monitor.description(
            of: record.peer, after: completedAt ?? stage?.since ?? 0)
        if let source, record.phase == .following, source.history == record.parent,
            source.record.phase == .primary || source.record.phase == .yielding,
            case let next = record.inheriting(from: source, as: planner.cluster), next != record
        {
            return next
        }
        if let theirs = source?.record, theirs.phase == .yielding,
            theirs.peer.cluster == planner.cluster, source?.history == record.parent,
            record.phase == .following, !planner.mustStartOver
        {
            return planner.hasEverything
                ? planner.promoting(isForced: false)
                : planner.advancingCut(nextPlan: follower.pending.nextPlan?.time)
        }
        let objection: String? = source.flatMap { monitor.problem(with: $0, record, map) }
        if objection != nil { source = nil }
        if planner.mustStartOver { failures.reason = problem }
        problem = objection ?? monitor.client.problem ?? problem
        guard record.phase == .following else {
            return continueCopy(planner, from: source, map, &problem)
        }
        if let next = planner.advancingCut(nextPlan: follower.pending.nextPlan?.time) {
            return next
        }
        // The old position is given up only when a new copy can be had.
        guard let source, planner.mustStartOver || source.history != record.parent else {
            return nil
        }
        return planner.startingOver()
    }

    private func continueCopy(
        _ planner: RegionPlanner, from source: ClusterDescription?, _ map: ClusterMap?,
        _ problem: inout String?
    ) -> RegionRecord? {
        let record: RegionRecord = planner.record
        guard let layout = record.layout else {
            problem = problem ?? failures.reason.map { "starting over: \($0)" }
            // The pause lets the members compact the abandoned copy, and spares the primary a snapshot after each failure.
            let pause: UInt64 = failures.count == 0 ? 0 : 250 << min(8, failures.count)
            guard let source, member.now >= (stage?.since ?? 0) + pause, progress[.directory] != nil
            else { return nil }
            return planner.copying(source, at: member.options.region.addresses(of: record.peer))
        }
        let hasChanged: Bool =
            source.map { $0.layout != layout || $0.record.epoch != record.peer.epoch } ?? false
        if hasChanged || planner.mustStartOver || member.now > monitor.client.lastContact + 60_000 {
            return planner.startingOver()
        }
        if layout.isSharded,
            map == nil || layout.groups.dropFirst().contains(where: { map?.group($0) == nil })
        {
            changes.propose(.prepareCopy(Array(layout.groups.dropFirst())))
            if member.node.inspect({ !$0.canBeSharded }) {
                problem =
                    "the primary is now sharded, but the old copy uses several databases: create the standby again in empty directories"
            }
            return nil
        }
        // The description is newer than all staged entries, so none of them adds a group.
        return source != nil && planner.isCopyComplete ? planner.following() : nil
    }

    private func answerRequest(_ planner: RegionPlanner, otherwise proposed: RegionRecord?)
        -> RegionRecord?
    {
        guard let (change, since, _) = request else { return nil }
        // A promotion first applies what has already arrived.
        if change == .promote, planner.record.phase == .following, member.now < since + 300 {
            return proposed
        }
        do throws(KVError) {
            let next: RegionRecord? = try planner.applying(change)
            guard next == planner.record || member.now >= since + 2500 else { return next }
            let late: KVError = KVError(
                "TRYAGAIN the groups are not ready for the change: check kvcli region status, and retry"
            )
            request.take()?.answer(next == planner.record ? .ok : .error(late))
        } catch {
            request.take()?.answer(.error(error))
        }
        return nil
    }

    private func log(_ record: RegionRecord) {
        guard !follower.steps.isBusy else { return }
        var settings: StandbySettings = StandbySettings()
        settings.cluster = member.status?.cluster?.high
        settings.replicaCount = replicaCount ?? min(3, max(1, member.status?.voters.count ?? 1))
        let stops: Bool = record.phase != .primary && !member.node.standby.isStandby
        var record: RegionRecord = record
        (record.owner, record.format) = (member.clusterName, RegionRecord.currentFormat)
        if record.phase == .promoting, record.notifiesPeer {
            // The clusters that inherit the old primary do not have this one's `--standby-of`.
            let addresses: [String] = member.options.region.addresses(of: record.peer)
            record.peer.addresses = Array(addresses.prefix(RegionCommands.maximumAddresses))
        }
        follower.steps.submit(stops ? .stop(.encoding(settings)) : .annotate) { $0.record = record }
    }

    private func report(_ planner: RegionPlanner, problem: String?) {
        var status: RegionStatus = RegionStatus(planner.record)
        let silent: GroupNumber? =
            member.now > (stage?.since ?? 0) + 5000
            ? planner.groups.first { $0.progress == nil }?.id : nil
        status.problem = problem ?? silent.map { "waiting for group \($0) of this cluster" }
        status.groups = planner.groups.map {
            RegionStatus.Group(
                group: $0.id, sourceIndex: $0.progress?.sourceIndex ?? 0,
                verifiedIndex: $0.progress?.verifiedIndex ?? 0,
                copiedBytes: $0.progress?.copiedBytes ?? 0)
        }
        if planner.record.hasLag {
            // A group's new leader does not know how far its predecessor had come.
            let isSame: Bool = self.status?.record.generation == planner.record.generation
            status.replicatedTime = max(
                planner.replicatedTime, member.node.inspect { $0.orderTime },
                isSame && !planner.record.isFirstCut ? self.status?.replicatedTime ?? 0 : 0)
        }
        if planner.record.redirectsClients {
            status.clients = monitor.clients(of: planner.record.peer)
        }
        // Operators wait for this state before they read.
        if planner.isInstalling { status.record.phase = .copying }
        self.status = status
    }
}
