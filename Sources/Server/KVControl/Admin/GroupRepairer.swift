// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Carries out one `KV.GROUP REPAIR`: it checks that the group is lost, says what may be lost, and logs the repair.
struct GroupRepairer {
    private typealias Answer = (replica: ClusterMap.Replica, state: ReplicaState)

    let admin: GroupAdmin
    let map: ClusterMap
    let request: RepairRequest
    let ticket: Ticket

    func start() {
        guard let group = map.group(request.group) else {
            return ticket.refuse("ERR there is no data group \(request.group): see KV.GROUP LIST")
        }
        var (answers, room): ([Answer], NodeRoom) = ([], .unlimited)
        let all: Countdown = Countdown { decide(group, answers, room) }
        for replica in group.replicas where isReachable(replica.node) {
            all.enter()
            admin.calls.askState(of: group.id, on: replica.node) { state in
                if let state { answers.append((replica, state)) }
                all.leave()
            }
        }
        CapacitySurvey.ask(admin.presentNodes(of: map), admin.member, admin.calls) {
            room = $0
            all.leave()
        }
    }

    private func isReachable(_ node: MemberID) -> Bool {
        admin.calls.table?.place(of: node)?.isDown == false
            && !admin.health.unreachable().contains(node)
    }

    private func decide(_ group: ClusterMap.Group, _ answers: [Answer], _ room: NodeRoom) {
        let name: String = "group \(group.id)"
        let running: [Answer] = answers.filter { !$0.state.voters.isEmpty }.sorted {
            ($0.state.lastTerm, $0.state.lastIndex, $1.replica.node) > (
                $1.state.lastTerm, $1.state.lastIndex, $0.replica.node
            )
        }
        let voters: [MemberID] = running.first?.state.voters ?? []
        // A replica that is starting, or waiting for a snapshot, does not know the voters.
        let starting: [MemberID] = group.replicas.filter { replica in
            let isBeingRepaired: Bool =
                replica.state == .planned && replica.addedAt == 0 && group.repair != nil
            return (replica.state == .created || replica.state == .leaving || isBeingRepaired)
                && isReachable(replica.node)
                && !running.contains { $0.replica == replica }
        }.map(\.node)
        guard !running.contains(where: \.state.hasLeader),
            2 * running.count(where: { voters.contains($0.replica.member) }) <= voters.count
        else {
            return ticket.refuse(
                "ERR \(name) has a leader or a majority, so it needs no repair; not executed")
        }
        guard
            request.isForced
                || 2 * (running.count + starting.count) <= group.replicaCounts(without: []).all
                || starting.isEmpty
        else {
            return ticket.refuse(
                "ERR \(name) may yet get a majority, because the data on \(starting.named) has not been loaded yet. Wait, or add --force if the log there says that it is damaged; not executed"
            )
        }

        let survivors: [RepairSource.Survivor] = survivors(of: group, running)
        guard
            let first = request.parts.isEmpty ? survivors.first?.node : admin.member.status?.member
        else {
            return ticket.refuse(
                "ERR no replica of \(name) is running: start one, use a backup with --from-backup, or use a damaged replica with --force; not executed"
            )
        }
        let parts: [RepairPlan.Part] =
            request.parts.isEmpty
            ? [RepairPlan.Part(source: .survivors(survivors), slots: [])] : request.parts
        let placement: RepairPlacement = RepairPlacement(
            of: group.id, from: parts[0].source, on: first, in: map, absent: admin.health.absent,
            room: room)
        let nodes: [MemberID] = placement.nodes
        var notes: [String] = consequences(for: group, running, parts[0].source) + placement.notes
        if !starting.isEmpty {
            notes.append(
                "the data on \(starting.named) has not been loaded, although kvd is running there"
            )
            if request.parts.isEmpty, !running.isEmpty {
                notes.append(
                    "it may have newer writes: to use it, stop the nodes of the running replicas first"
                )
            }
        }
        guard request.isConfirmed || request.isDryRun else {
            return ticket.refuse(
                "CONFIRM a repair cannot be undone: \(notes.joined(separator: "; ")). Repeat the command with CONFIRM to proceed"
            )
        }
        let reply: KVReply = .map([
            "groups": .array(parts.indices.map { .number(Int(map.lastGroup) + 1 + $0) }),
            "nodes": .array(nodes.map { .number($0.rawValue) }),
            "slots": .array(
                map.owners.slots(of: group.id).map {
                    .array([.number($0.lowerBound), .number($0.upperBound)])
                }),
            "databases": .array(map.owners.databases(of: group.id).map { .number($0) }),
            "cluster": .text(admin.member.status?.cluster?.description ?? ""),
            "notes": .array(notes.map(KVReply.text)),
            "roomier_node": admin.calls.table?.place(of: placement.roomierNode).map {
                .text($0.clientAddress.text)
            } ?? .null,
        ])
        guard !request.isDryRun else { return ticket.send(.output(reply)) }
        let plan: RepairPlan = RepairPlan(
            for: group, in: map, on: nodes, parts: parts, era: admin.member.node.inspect { $0.era })
        let proceed: () -> Void = {
            admin.propose(.repair(plan), answering: reply, ticket) {
                ticket.refuse(
                    "ERR the cluster has changed meanwhile, or would have too many groups: check kvcli group status, and retry; not executed"
                )
            }
        }
        guard request.parts.isEmpty, !running.isEmpty else {
            return closeCompletedMove(otherwise: proceed)
        }
        // The survivor's memory may hold what its files have lost.
        admin.calls.ask(.save, of: group.id, on: first) { _ in
            closeCompletedMove(otherwise: proceed)
        }
    }

    /// The best first. If an earlier repair has failed, its survivors are tried in turn.
    private func survivors(of group: ClusterMap.Group, _ running: [Answer]) -> [RepairSource
        .Survivor]
    {
        let stopped: [ClusterMap.Replica] = group.replicas.filter { replica in
            request.isForced && replica.state != .planned
                && !running.contains { $0.replica == replica }
        }
        var survivors: [RepairSource.Survivor] = (running.map(\.replica) + stopped).map {
            RepairSource.Survivor(node: $0.node, group: group.id, member: $0.member)
        }
        if running.isEmpty, case .survivors(let earlier) = group.repair?.source {
            survivors = Array(earlier.dropFirst()) + earlier.prefix(1)
        }
        for index in survivors.indices { survivors[index].mayBeDamaged = request.isForced }
        return survivors.filter { isReachable($0.node) }
    }

    private func consequences(
        for group: ClusterMap.Group, _ running: [Answer], _ source: RepairSource
    ) -> [String] {
        var notes: [String] = []
        let best: String? = running.first.map {
            "the replica on node \($0.replica.node), with about \($0.state.keyCount) keys and a log that ends at index \($0.state.lastIndex)"
        }
        switch source {
        case .survivors(let survivors):
            notes.append(
                "the data comes from "
                    + (best ?? "the replica on node \(survivors.prefix(1).map(\.node).list())"))
            notes.append(
                "writes that only the other replicas have are lost, even acknowledged ones")
            notes.append("writes whose outcome no client was told may take effect")
            if request.isForced {
                notes.append("if its files are damaged, all writes after the damage are lost")
            }
        case .upload:
            notes.append("all writes to the keys of group \(group.id) since the backup are lost")
        case .nothing: notes.append("all keys of group \(group.id) are lost")
        }
        if !request.parts.isEmpty, let best { notes.append("\(best), is not used") }
        if let move = map.move(involving: group.id) {
            notes.append(
                "the keys of \(move.slots.name) were moving, and are lost if the data is from before the move"
            )
        }
        let missing: [MemberID] = group.replicas.filter { $0.state == .lost && group.repair == nil }
            .map(\.node).filter(isReachable)
        if !missing.isEmpty {
            notes.append(
                "the replica on \(missing.named) is missing or cannot start: check that its volume is mounted"
            )
        }
        let unreachable: [MemberID] = group.replicas.map(\.node).filter { !isReachable($0) }
        if !unreachable.isEmpty {
            notes.append(
                "\(unreachable.named) must be stopped: a node that is only cut off goes on acknowledging writes"
            )
        }
        return notes + [
            "all old replicas of group \(group.id) are deleted, also those that return later"
        ]
    }

    /// The target of the lost group's move may own slots that the map still lists under the lost group.
    private func closeCompletedMove(otherwise proceed: @escaping () -> Void) {
        guard let move = map.move(involving: request.group), move.source == request.group else {
            return proceed()
        }
        let failure: String =
            "ERR group \(move.target) was receiving slots from group \(move.source), and does not answer: restart or repair it first; not executed"
        guard let node = admin.calls.node(of: move.target) else { return ticket.refuse(failure) }
        // This step changes nothing in a running group. After it, the replica has applied all earlier entries.
        admin.calls.call(
            move.target, on: node, KVCommand(MoveStep.initialize(group: move.target, secret: 0))
        ) { reply in
            admin.calls.askState(of: move.target, on: node) { state in
                guard reply == .ok, let slots = state?.slots else { return ticket.refuse(failure) }
                guard
                    let run = (slots.owners.runs + slots.owners.databaseRuns).first(where: {
                        $0.group == move.target && $0.epoch == move.id
                    })
                else { return proceed() }
                admin.calls.change(.finishMove(id: move.id, .moved(run.slots))) { reply in
                    if reply == .ok {
                        admin.start(.repair(request), ticket)
                    } else {
                        ticket.refuse(GroupAdmin.noLeader)
                    }
                }
            }
        }
    }
}
