// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// A node's part in a sharded cluster, on the directory's event loop: it follows the map, tells the other threads, and
/// owns the channels to the other nodes.
final class NodeAgent {
    let switchboard: Switchboard
    /// The directory's own service.
    let service: GroupService
    private unowned let services: any NodeServices
    private let backEnd: BackEnd
    private let options: NodeOptions
    let admin: GroupAdmin
    let regions: RegionService
    let maintenance: Maintenance
    let relay: MemberRelay
    private var clock: OrderClockDriver = OrderClockDriver()
    /// Until when a node of an unsharded cluster may have an answer to transmit, in milliseconds.
    private var answersUntil: UInt64 = 0
    private let changes: RecentChanges
    private let replicas: ReplicaManager
    private var coordinator: MapCoordinator
    private let health: NodeHealth
    private var presence: NodePresence = NodePresence()
    private let userFallback: UserFallback = UserFallback()
    private var keyEvents: KeyEventRelay
    private var channels: [MemberID: PeerChannel] = [:]
    private var random: SplitMix64
    /// The newest map that this process has seen.
    private var map: ClusterMap? { didSet { hasMap = map != nil } }
    /// Comparing the map with nil would copy it in every iteration.
    private var hasMap: Bool = false
    /// The entry that the map was read at.
    private var mapIndex: LogIndex = .zero
    private var mapChanges: Int = -1
    private var places: [MemberPlace] = []
    /// True if the table has to be built again.
    private var isOutdated: Bool = false
    private var memory: MemoryReporter
    let evictor: NodeEvictor
    /// When to look at the other nodes and the plan next, and when a channel is next due, in milliseconds.
    private var nextReview: UInt64
    private var nextTransmission: UInt64 = .max
    /// Slows the review of replicas and of the plan, but not that of the nodes, while the cluster is settled and healthy.
    private var planBackoff: IdleBackoff = IdleBackoff(after: 50, factor: 10)
    private var isSettled: Bool = false

    private static var reviewMilliseconds: UInt64 { 100 }

    init(_ backEnd: BackEnd, _ services: any NodeServices, _ options: NodeOptions, frontEnds: Int) {
        self.backEnd = backEnd
        self.services = services
        self.options = options
        random = SplitMix64(seed: options.seed)
        let wake: @Sendable (Int) -> Void = options.wakeFrontEnd
        switchboard = Switchboard(
            node: options.node, frontEnds: (0..<frontEnds).map { number in Inbox { wake(number) } },
            agent: Inbox(wake: options.wakeGateway))
        service = GroupService(
            .directory, backEnd, switchboard, seed: random.next(), wake: options.wakeGateway)
        changes = RecentChanges(service.calls, backEnd.member)
        replicas = ReplicaManager(
            services, backEnd.member, switchboard, changes, options, seed: random.next())
        memory = MemoryReporter(backEnd, switchboard)
        evictor = NodeEvictor(backEnd, service.calls, switchboard)
        health = NodeHealth(backEnd.member, service.calls)
        coordinator = MapCoordinator(
            backEnd.member, service.calls, changes, health, services, options)
        admin = GroupAdmin(backEnd.member, service.calls, switchboard, health, options)
        keyEvents = KeyEventRelay(backEnd.pubSub, service.calls, switchboard)
        nextReview = options.initialGroupCount > 1 ? 0 : .max
        regions = RegionService(backEnd, service, services, options)
        maintenance = Maintenance(backEnd, admin)
        relay = MemberRelay(
            NodeProbe(member: backEnd.member, calls: service.calls), backEnd.admin.control)
        backEnd.member.groups = admin
        backEnd.member.control = self
        (backEnd.admin.survey.calls, backEnd.fence.calls) = (service.calls, service.calls)
        backEnd.admin.idleTimes.calls = service.calls
        replicas.onChange = { [weak self] in self?.nextReview = 0 }
    }

    deinit { service.calls.discard() }

    /// False while nothing but ``GroupService/receive()`` has to be called.
    @inline(__always)
    var isActive: Bool {
        nextReview != .max || service.calls.nextTimeout != .max || answersUntil != 0
            || backEnd.member.now >= nextTransmission
    }

    /// True while a new cluster has yet to create its initial groups and give them their slots.
    var awaitsInitialGroups: Bool {
        guard options.initialGroupCount > 1, options.mayCreateGroups, !backEnd.member.isStandby,
            backEnd.member.node.inspect({ $0.statistics.keys }) == 0
        else {
            return false
        }
        guard let table = backEnd.view.routing else { return true }
        return table.map.initialGroupCount > 0
            || table.map.planNumber == 1 && !table.map.isSettled
                && table.map.owners.differences(from: table.map.goal).contains {
                    $0.source == .directory
                }
    }

    /// True while a cluster that was restored from a backup has yet to start its groups.
    var awaitsRestoredGroups: Bool {
        [backEnd.member.node.inspect { $0.clusterMap }, backEnd.view.routing?.map].contains { map in
            guard let map else { return false }
            return map.isFromOtherCluster(than: backEnd.member.status?.cluster)
                || map.groups.contains { $0.isRestored && $0.leader == nil }
        }
    }

    /// An open channel sends keep-alives even while the agent is not active.
    @inline(__always)
    var nextDeadline: MonotonicTime? {
        if isActive { return activeDeadline }
        guard nextTransmission != .max else { return nil }
        return MonotonicTime(nanoseconds: nextTransmission * 1_000_000)
    }

    private var activeDeadline: MonotonicTime? {
        let next: UInt64 = min(nextReview, nextTransmission)
        guard next != .max else { return service.nextDeadline }
        let own: MonotonicTime = MonotonicTime(nanoseconds: next * 1_000_000)
        return min(own, service.nextDeadline ?? own)
    }

    func nextSeed() -> UInt64 { random.next() }

    /// Has the local replicas hand over their leadership, and starts no further ones.
    func retire() {
        replicas.isRetiring = true
        (presence.isStopping, maintenance.isStopping) = (true, true)
        if map != nil { nextReview = 0 }
        for report in switchboard.reports.dropFirst() { switchboard.tell(report.group, .retire) }
    }

    // MARK: Following the directory

    func applied(_ store: borrowing KVStore, at index: LogIndex, isNext: Bool) {
        // A member that rebuilds its state applies old entries again.
        guard index >= mapIndex else { return }
        mapIndex = index
        // A copy of another history may have other definitions with the same version.
        if !isNext || backEnd.view.definitions?.isCurrent(in: store) != true {
            let definitions: Definitions = Definitions(
                of: store, at: index,
                after: isNext && !backEnd.member.isStandby ? backEnd.view.definitions : nil)
            switchboard.definitions.withLock { $0 = definitions }
            // The leaders of the groups look at the definitions when they get a table.
            if definitions.version != backEnd.view.definitions?.version { isOutdated = true }
            backEnd.member.changeView { $0.definitions = definitions }
        }
        let subscribers: SubscriberTable = store.subscribers
        switchboard.subscribers.withLock { $0 = subscribers }
        switchboard.directoryIndex.store(index.rawValue, ordering: .releasing)
        guard !isNext || store.shardChanges.map != mapChanges else { return }
        if map == nil {
            services.log("the cluster is sharded", isWarning: false, ["index": "\(index)"])
        }
        (map, mapChanges) = (store.clusterMap, store.shardChanges.map)
        (isOutdated, nextReview) = (true, 0)
        // At once, so that an operator's next command starts from it.
        admin.map = map
    }

    /// Continues the work whose time has come. Call it before the replies are sent.
    func resume() {
        for message in switchboard.agent.take() { receive(message) }
        if backEnd.member.now >= answersUntil { answersUntil = 0 }
        if hasMap, backEnd.view.supports(.regions) {
            clock.advance(switchboard.clock, backEnd.member)
        }
        if backEnd.member.now >= nextReview { review() }
        if isOutdated { publishTable() }
        service.resume()
    }

    private func receive(_ message: AgentMessage) {
        switch message {
        case .transmit(let bytes, let node):
            let seed: UInt64 = random.next()
            channels[node, default: PeerChannel(seed: seed)].send(bytes)
            nextTransmission = 0
        case .replicaChanged:
            isOutdated = true
            memory.hasNewReplicas = true
            if map != nil { nextReview = 0 }
        case .replicaStopped(let name, let error):
            replicas.stopped(name, error)
            (isOutdated, nextReview) = (true, 0)
        case .keyEvents(let events, let group, let node, let isLed):
            keyEvents.deliver(events, of: group, from: node, isLed: isLed, at: backEnd.member.now)
        case .denied(let user, let refusal): backEnd.logScriptRefusal(refusal, of: user)
        }
    }

    private func review() {
        if nextReview == 0 {
            planBackoff.noteActivity()
            isSettled = map?.isSettled == true
        }
        nextReview = backEnd.member.now + Self.reviewMilliseconds
        guard let map else { return createInitialGroups() }
        let found: [MemberPlace] = backEnd.member.locate?() ?? []
        for place in places
        where !place.isDown && found.first(where: { $0.id == place.id })?.isDown != false {
            update(place.id) { channel, output in
                channel.reset(into: &output)
                output.wasReset = true
            }
        }
        if found != places { (places, isOutdated) = (found, true) }
        switchboard.machineVersion.withLock { $0 = backEnd.view.machineVersion }
        let supportsHealing: Bool = backEnd.view.supports(.selfHealing)
        if backEnd.view.routing?.supportsHealing != supportsHealing { isOutdated = true }
        let supportsDatabases: Bool = backEnd.view.supports(.shardedDatabases)
        if backEnd.view.routing?.supportsDatabases != supportsDatabases { isOutdated = true }
        if backEnd.view.routing?.isCurrent != backEnd.hasCaughtUp { isOutdated = true }
        if backEnd.view.routing?.isStandby != backEnd.member.isStandby { isOutdated = true }
        memory.review(map, places)
        evictor.advance()
        if let cluster = backEnd.member.status?.cluster, map.isFromOtherCluster(than: cluster) {
            if backEnd.hasCaughtUp, backEnd.view.isLeader {
                changes.propose(.restore(cluster: cluster.high))
            }
            return
        }
        health.update(map, places)
        let reviewsPlan: Bool = planBackoff.isDue(
            isIdle: isSettled && !isOutdated && health.absent.isEmpty)
        if reviewsPlan { replicas.reconcile(map, isCurrent: backEnd.hasCaughtUp) }
        if userFallback.needsReview(newestVersion: switchboard.newestUsersVersion, backEnd.member) {
            userFallback.review(switchboard.reports, map, backEnd.member)
        }
        let isOffline: Bool = presence.review(map, backEnd, switchboard, health)
        admin.startingGroups = presence.startingGroups
        maintenance.review()
        guard backEnd.hasCaughtUp, !backEnd.view.isRetiring else { return }
        if map.node(options.node)?.zone != options.zone {
            changes.propose(.node(options.node, zone: options.zone))
        }
        if supportsHealing, let node = map.node(options.node), (node.isOffline == true) != isOffline
        {
            changes.propose(.nodeOffline(node.id, isOffline))
        }
        if reviewsPlan, backEnd.view.isLeader { coordinator.review(map, places) }
    }

    private func createInitialGroups() {
        guard backEnd.hasCaughtUp, let status = backEnd.member.status else { return }
        guard awaitsInitialGroups else {
            if options.initialGroupCount > 1 {
                services.log(
                    "ignoring --groups because the cluster already exists; use kvcli group add",
                    isWarning: true, [:])
            }
            return nextReview = .max
        }
        guard backEnd.view.isLeader, backEnd.view.supports(.sharding) else { return }
        let replicas: Int = options.replicaCount ?? min(3, status.voters.count)
        changes.propose(
            .enable(
                groups: options.initialGroupCount, replicas: replicas, cluster: status.cluster?.high
            ))
    }

    private func publishTable() {
        isOutdated = false
        guard let map else { return }
        let table: RoutingTable = RoutingTable(
            node: options.node, map: map, places: places, reports: switchboard.reports,
            supportsHealing: backEnd.view.supports(.selfHealing),
            supportsDatabases: backEnd.view.supports(.shardedDatabases),
            isCurrent: backEnd.hasCaughtUp, isStandby: backEnd.member.isStandby)
        let now: UInt64 = backEnd.member.now
        backEnd.member.changeView { view in
            view.setRouting(table, at: now)
        }
        for report in switchboard.reports {
            // A follower does nothing with it, except to send its blocked clients away when it is leaving.
            let isLeaving: Bool =
                map.group(report.group)?.replica(on: options.node)?.state == .leaving
            switchboard.tell(
                report.group, .table(table), isUrgent: report.leader == options.node || isLeaving)
        }
    }

    /// Passes the settings of the directory's back end on to the groups.
    func shareSettings() {
        guard let table = backEnd.view.routing else { return }
        keyEvents.update(table, at: backEnd.member.now)
        memory.shareSettings()
    }

    // MARK: Other nodes

    func receive(packet: [UInt8], from node: MemberID) {
        let now: UInt64 = backEnd.member.now
        update(node) { $0.receive(packet, at: now, into: &$1) }
        nextTransmission = 0
    }

    /// Sends what the channels have for the other nodes.
    func transmit() {
        for message in switchboard.agent.take() { receive(message) }
        let now: UInt64 = backEnd.member.now
        guard now >= nextTransmission else { return }
        nextTransmission = .max
        for node in channels.keys.sorted() {
            update(node) { $0.flush(at: now, into: &$1) }
            nextTransmission = min(nextTransmission, channels[node]?.deadline ?? .max)
        }
    }

    var hasWork: Bool { isOutdated }

    private func update(
        _ node: MemberID, _ body: (inout PeerChannel, inout PeerChannel.Output) -> Void
    ) {
        var output: PeerChannel.Output = PeerChannel.Output()
        let seed: UInt64 = random.next()
        body(&channels[node, default: PeerChannel(seed: seed)], &output)
        for packet in output.packets { services.send(packet: packet, to: node) }
        if output.wasReset { switchboard.announceLoss(of: node) }
        if !output.messages.isEmpty { answersUntil = backEnd.member.now + GroupCalls.timeout }
        for bytes in output.messages {
            do throws(DecodingFailure) {
                switchboard.deliver(try NodeMessage(bytes, clock: switchboard.clock))
            } catch {
                services.log(
                    "received a damaged message", isWarning: true,
                    ["node": "\(node)", "error": "\(error)"])
                return update(node) { $0.reset(into: &$1) }
            }
        }
    }
}
