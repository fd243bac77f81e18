// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Answers `KV.GROUP`, and passes the other requests that concern all groups to their handlers.
final class GroupAdmin {
    /// nil unless the cluster is sharded.
    var map: ClusterMap?
    /// The groups whose local replicas have yet to catch up after the start of this process.
    var startingGroups: [GroupNumber] = []

    let member: MemberState
    let calls: GroupCalls
    let health: NodeHealth
    private let switchboard: Switchboard
    private let options: NodeOptions
    private let definitions: DefinitionPublisher

    init(
        _ member: MemberState, _ calls: GroupCalls, _ switchboard: Switchboard,
        _ health: NodeHealth,
        _ options: NodeOptions
    ) {
        (self.member, self.calls, self.switchboard) = (member, calls, switchboard)
        (self.health, self.options) = (health, options)
        definitions = DefinitionPublisher(member, calls)
    }

    /// The latest reports of this node's replicas.
    var reports: [GroupReport] { switchboard.reports }

    /// Brings the map, the member's status and the nodes' health up to date.
    /// - Parameter body: Gets false if the directory has no leader, so that they may be out of date.
    func refresh(then body: @escaping (GroupAdmin, Bool) -> Void) {
        let finish: (Bool) -> Void = { [weak self] isCurrent in
            self?.member.node.status { [weak self] status in
                guard let self else { return }
                member.learn(status)
                if let map { health.update(map, member.locate?() ?? []) }
                body(self, isCurrent)
            }
        }
        member.node.readOnce(.linearizable, timeout: .seconds(1)) { _ in
            finish(true)
        } failure: {
            finish(false)
        }
    }

    func start(_ request: GroupRequest, _ ticket: Ticket) {
        guard !member.isStandby || request.isForStandby else {
            return ticket.refuse(
                "READONLY this cluster is a standby, and follows the primary's groups and slots; not executed"
            )
        }
        switch request {
        case .list: refresh { admin, _ in admin.report.list(ticket) }
        case .status:
            TransactionSurvey.run(calls) { [weak self] rows in
                self?.refresh { admin, _ in
                    ticket.send(.output(admin.report.status(transactions: rows)))
                }
            }
        case .pause(let milliseconds):
            refresh { admin, _ in
                guard admin.map != nil else { return ticket.refuse(Self.notSharded) }
                let change: DirectoryChange =
                    admin.member.view.supports(.release4Commands)
                    ? .pauseFor(milliseconds: UInt32(clamping: milliseconds))
                    : .pause(until: admin.member.clusterTime + milliseconds)
                admin.propose(change, answering: .ok, ticket) {}
            }
        case .change(let change, let options): measure(for: change, options, ticket)
        case .publish(let scope, let reply):
            definitions.publish(to: scope, answering: reply, ticket)
        case .snapshot(let milliseconds, let nodes):
            withMap(for: "snapshot", ticket) {
                BackupCoordinator($0.member, $0.calls, milliseconds) { result in
                    switch result {
                    case .success(let snapshots):
                        ticket.send(.output(.array(snapshots.map(\.reply))))
                    case .failure(let error): ticket.refuse(error.text)
                    }
                }.start($1, on: nodes)
            }
        case .repair(let request):
            let advice: String =
                ". If dead nodes block the upgrade, recover the whole cluster as the manual describes"
            withMap(for: "repair", advice: advice, ticket) {
                GroupRepairer(admin: $0, map: $1, request: request, ticket: ticket).start()
            }
        case .upload(let token, let offset, let bytes):
            guard map != nil, let services = options.repairServices else {
                return ticket.refuse(Self.notSharded)
            }
            services.upload(token, at: offset, bytes) { error in
                if let error {
                    ticket.refuse("ERR \(error.message)")
                } else {
                    ticket.send(.output(.ok))
                }
            }
        }
    }

    /// Calls `body` once this node's replicas have taken the settings of this iteration, or have been given 200 ms for that.
    func awaitLocalReplicas(then body: @escaping () -> Void) {
        calls.after(milliseconds: 1) { [weak self] in
            guard let self else { return }
            let all: Countdown = Countdown(body)
            for report in reports {
                calls.ask(
                    .applied(0), of: report.group, on: switchboard.node, timeout: 200, in: all)
            }
            all.leave()
        }
    }

    private var hasDatabases: Bool { member.view.supports(.shardedDatabases) }

    private var report: ClusterReport {
        ClusterReport(
            map: map, member: member, calls: calls, health: health,
            replaceAfter: options.replaceAfter, replicas: reports)
    }

    /// Runs a subcommand that needs the current map and ``StoreFeature/selfHealing``.
    private func withMap(
        for name: String, advice: String = "", _ ticket: Ticket,
        _ body: @escaping (GroupAdmin, ClusterMap) -> Void
    ) {
        refresh { admin, isCurrent in
            guard isCurrent else { return ticket.refuse(Self.noLeader) }
            guard let map = admin.map else { return ticket.refuse(Self.notSharded) }
            guard admin.member.view.supports(.selfHealing) else {
                return ticket.refuse(
                    ErrorText.notInForce("kv.group " + name, StoreFeature.selfHealing.version)
                        + advice)
            }
            body(admin, map)
        }
    }

    static let noLeader: String =
        "CLUSTERDOWN the directory has no leader: check that a majority of the nodes is reachable; not executed"
    private static let notSharded: String =
        "ERR the cluster has only one group: add groups with kvcli group add"

    /// What a plan is made from, besides the map.
    private struct Measurements {
        var usage: SlotUsage?
        var room: NodeRoom = .unlimited
    }

    /// The nodes that are neither unreachable nor offline.
    func presentNodes(of map: ClusterMap) -> [MemberID] {
        map.nodes.map(\.id).filter { !health.absent.contains($0) }
    }

    private func measure(
        for change: GroupRequest.Change, _ options: GroupRequest.Options, _ ticket: Ticket
    ) {
        let finish: (Measurements) -> Void = { [weak self] measured in
            self?.refresh { $0.plan(change, options, measured, isCurrent: $1, ticket) }
        }
        if case .cancel = change { return finish(Measurements()) }
        guard calls.table != nil, member.view.supports(.selfHealing) else {
            return finish(Measurements())
        }
        // The map may not be current yet, so ask every node that is connected.
        let nodes: [MemberID] = (member.locate?() ?? []).filter { !$0.isDown }.map(\.id)
        CapacitySurvey.ask(nodes, member, calls) { [weak calls] room in
            guard change.needsUsage(hasLimits: room.hasLimits), let calls, let table = calls.table
            else { return finish(Measurements(room: room)) }
            SlotUsage.gather(measuresSlots: true, table, calls) { usage in
                // Equal numbers of slots could undo the balance that the operator asks for.
                if !usage.unmeasured.isEmpty, case .rebalance = change {
                    return ticket.refuse(
                        "TRYAGAIN a group has not reported its size: check kvcli group list, and retry; not executed"
                    )
                }
                finish(Measurements(usage: usage, room: room))
            }
        }
    }

    private func plan(
        _ change: GroupRequest.Change, _ options: GroupRequest.Options, _ measured: Measurements,
        isCurrent: Bool, _ ticket: Ticket
    ) {
        guard isCurrent else { return ticket.refuse(Self.noLeader) }
        do throws(KVError) {
            guard let map, map.initialGroupCount == 0 else {
                return try enable(change, options, ticket)
            }
            var planner: ClusterPlanner = ClusterPlanner(map, absent: health.absent)
            (planner.usage, planner.room) = (measured.usage?.ifComplete, measured.room)
            if let count = options.replicaCount { try planner.setReplicaCount(count) }
            switch change {
            case .add(let count): try planner.addGroups(count)
            case .remove(let group): try planner.remove(group)
            case .move(let slots, let group):
                guard slots.database == 0 || hasDatabases else {
                    throw KVError(
                        ErrorText.notInForce(
                            "kv.group movedb", StoreFeature.shardedDatabases.version))
                }
                try planner.move(slots, to: group)
            case .rebalance: try planner.rebalance(movesSlots: !member.isStandby)
            case .drain(let node, let isDraining): try planner.drain(node, isDraining)
            case .cancel: planner.cancel()
            }
            if hasDatabases, !member.isStandby,
                change.balancesSlots || !map.goal.hasAssignedDatabases
            {
                planner.placeDatabases()
            }
            let excess: MemoryExcess = MemoryExcess(
                of: planner.plan, in: map, measured.room, measured.usage)
            let steps: KVReply = .array(
                (planner.plan.steps(from: map) + excess.steps).map(KVReply.text))
            guard !options.isDryRun else { return ticket.send(.output(steps)) }
            guard options.isConfirmed || !excess.needsConfirmation else {
                return ticket.refuse(excess.confirmation)
            }
            propose(.plan(planner.plan), answering: steps, ticket) { [weak self] in
                // Unless another plan came first, the same plan would be made and refused again.
                guard self?.map?.planNumber != map.planNumber else {
                    return ticket.refuse(
                        "ERR the directory has refused the plan: check KV.GROUP STATUS; not executed"
                    )
                }
                self?.refresh { $0.plan(change, options, measured, isCurrent: $1, ticket) }
            }
        } catch {
            ticket.refuse(error.text)
        }
    }

    /// Takes a change while the cluster has no data groups.
    private func enable(
        _ change: GroupRequest.Change, _ options: GroupRequest.Options, _ ticket: Ticket
    )
        throws(KVError)
    {
        guard map == nil else {
            throw KVError("TRYAGAIN the first groups are being planned: retry; not executed")
        }
        guard case .add(let count) = change else {
            // One group is always balanced.
            if case .rebalance = change, options.replicaCount == nil {
                return ticket.send(.output(.array([])))
            }
            if case .drain = change {
                throw KVError("ERR the cluster is not sharded: use kvcli member remove")
            }
            throw KVError(Self.notSharded)
        }
        guard member.view.supports(.sharding) else {
            throw KVError(ErrorText.notInForce("kv.group", StoreFeature.sharding.version))
        }
        guard 1..<ClusterMap.maximumGroups ~= count else {
            throw KVError(
                "ERR cannot add \(count) groups: a cluster has 1 to \(ClusterMap.maximumGroups)")
        }
        guard hasDatabases || member.node.inspect({ $0.keyspace.allSatisfy { $0.database == 0 } })
        else {
            throw .otherDatabasesInUse
        }
        let nodeCount: Int = member.status?.configuration?.members.count ?? 1
        let replicas: Int = options.replicaCount ?? min(3, nodeCount)
        try ClusterPlanner.check(replicaCount: replicas, nodeCount: nodeCount)
        let steps: KVReply = .array([
            .text("create \(count + 1) groups with \(replicas) replicas each"),
            .text("move all slots to them"),
        ])
        guard !options.isDryRun else { return ticket.send(.output(steps)) }
        guard options.isConfirmed else { throw KVError(confirmation) }
        let cluster: UInt64? = member.status?.cluster?.high
        propose(
            .enable(groups: count + 1, replicas: replicas, cluster: cluster), answering: steps,
            ticket
        ) {
            ticket.refuse("ERR the cluster has just been sharded by another command; not executed")
        }
    }

    private var confirmation: String {
        var losses: [String] = [
            "in Redis Cluster mode, commands, transactions and scripts with keys in different slots",
            "in database 0, scripts that use keys outside the slots of their declared keys, or list, count or flush all keys",
            "in database 0, SORT patterns without the hash tag of the sorted key",
            "scripts that use another database than their own",
            "commands that copy more than 4 MiB between groups, such as RENAME of a large key",
            "searches inside MULTI and scripts, and SCAN of database 0 inside MULTI",
            "transactions that use keys and change functions or indexes",
        ]
        if !hasDatabases {
            losses.append(
                "until all members are upgraded, also databases 1 to 15, Sentinel clients, SYNC and backups over HTTP"
            )
        }
        let memory: String =
            member.node.inspect { $0.keyspace.contains { $0.database != 0 } }
            ? " Each of the databases 1 to 15 takes twice its memory while it moves." : ""
        return "CONFIRM sharding cannot be undone, and closes all client connections once."
            + " Clients then have to use the proxy port, Sentinel or Redis Cluster mode.\(memory)"
            + " These stop working: \(losses.joined(separator: "; "))."
            + " Repeat the command with CONFIRM to proceed"
    }

    /// - Parameter whenOutdated: Called if another change came first.
    func propose(
        _ change: DirectoryChange, answering answer: KVReply, _ ticket: Ticket,
        whenOutdated: @escaping () -> Void
    ) {
        calls.change(change) { reply in
            switch reply {
            case .ok: ticket.send(.output(answer))
            case .error(.outdatedStep): whenOutdated()
            case let reply?: ticket.send(.output(reply))
            case nil:
                cover(.planChangeInDoubt)
                ticket.refuse(
                    "INDOUBT the change may or may not take effect: check KV.GROUP STATUS")
            }
        }
    }

    /// The clients that wait in a blocking command at this node's replicas of data groups.
    var blockedCount: Int {
        switchboard.reports.filter { $0.group != .directory }.reduce(0) { $0 + $1.blockedCount }
    }

    /// The sum over this node's replicas, for `INFO`; nil unless the cluster is sharded.
    func statistics(ofLeadersOnly: Bool) -> KVStore.Statistics? {
        guard map != nil else { return nil }
        var sum: KVStore.Statistics = KVStore.Statistics()
        for report in ofLeadersOnly ? ledReports : reports {
            sum.keys += report.statistics.keys
            sum.keysWithDeadline += report.statistics.keysWithDeadline
            sum.payloadBytes += report.statistics.payloadBytes
            sum.keyBytes += report.statistics.keyBytes
            sum.allocatedBytes += report.statistics.allocatedBytes
            sum.expired += report.statistics.expired
            sum.evicted += report.statistics.evicted
        }
        return sum
    }

    /// The keys of the groups that this node leads; nil unless the cluster is sharded.
    var ledDatabases: [DatabaseFigures]? {
        map == nil
            ? nil : ledReports.flatMap(\.databases).totals
    }

    var ledReports: [GroupReport] { reports.filter { $0.leader == switchboard.node } }

    /// What this node's `--max-memory` counts, or would count; nil unless the cluster is sharded.
    var usedMemory: Int? {
        guard map != nil else { return nil }
        let node: MemberID = switchboard.node
        return switchboard.memory.read { $0.level(.data, on: node)?.used }
            ?? statistics(ofLeadersOnly: false)?.datasetBytes
    }

    var counters: ReplicaCounters { switchboard.counters }

    /// For `CONFIG RESETSTAT`.
    func resetStatistics() { switchboard.resetLookups() }
}

extension GroupRequest {
    /// True if it changes only where the replicas run.
    fileprivate var isForStandby: Bool {
        switch self {
        case .list, .status, .publish, .change(.drain, _), .change(.rebalance, _): true
        case .change, .pause, .snapshot, .repair, .upload: false
        }
    }
}
