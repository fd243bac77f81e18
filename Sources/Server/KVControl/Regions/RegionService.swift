// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import RESP
internal import Raft

/// A node's part in log shipping, on the directory's event loop: it routes requests, runs the ``RegionCoordinator`` while the
/// member leads, and keeps the latest status for operators.
final class RegionService {
    typealias Answer = (KVReply?) -> Void

    private unowned let backEnd: BackEnd
    private unowned let service: GroupService
    private unowned let services: any NodeServices
    private let member: MemberState
    private let router: ShipmentRouter
    private let coordinator: RegionCoordinator
    private let redirector: ClientRedirector
    let checker: NodeChecker
    /// The leader's latest status; nil if the cluster has never been part of a pair of regions.
    private var known: RegionStatus?
    /// When the next round is scheduled, and when a problem may be logged again, in milliseconds.
    private var nextRound: UInt64 = .max
    private var nextWarning: UInt64 = 0
    private var isReviewing: Bool = false
    private var hasIgnoredOption: Bool = false

    init(
        _ backEnd: BackEnd, _ service: GroupService, _ services: any NodeServices,
        _ options: NodeOptions
    ) {
        (self.backEnd, self.service, self.services, member) = (
            backEnd, service, services, backEnd.member
        )
        router = ShipmentRouter(member, service.calls)
        coordinator = RegionCoordinator(
            member, service.calls, service.follower, replicaCount: options.replicaCount)
        (redirector, checker) = (ClientRedirector(backEnd), NodeChecker(member, service.calls))
    }

    /// The record in this member's state; nil if there has never been one.
    var record: RegionRecord? { service.follower.steps.note.record }

    /// True while a new cluster has yet to become the standby that `--standby-of` asks for.
    var awaitsRole: Bool {
        !member.options.region.primaryAddresses.isEmpty && member.options.region.mayBecomeStandby
            && !hasIgnoredOption && record == nil
            && member.node.inspect { $0.statistics.keys == 0 && !$0.isSharded }
    }

    var status: RegionStatus? {
        guard var status = known else { return nil }
        status.record.peer.addresses = member.options.region.addresses(of: status.record.peer)
        status.lag = status.replicatedTime.map { max(0, member.logTime - $0) }
        return status
    }

    /// Call it with every status of the member.
    func observe() {
        notePhase()
        guard backEnd.hasCaughtUp else { return }
        if record != nil || awaitsRole { return schedule(in: 0) }
        guard !member.options.region.primaryAddresses.isEmpty,
            !exchange(&hasIgnoredOption, with: true)
        else { return }
        services.log(
            "ignoring --standby-of because this cluster was created as a primary; create a standby in empty directories",
            isWarning: true, [:])
    }

    func start(_ request: RegionRequest, _ ticket: Ticket) {
        switch request {
        case .status:
            askLeader(nil) { [weak self] reply in
                guard let self else { return }
                learn(reply)
                // A member that is loading a snapshot has no record.
                guard known != nil || member.status?.leader != nil else {
                    return ticket.send(.output(Self.unanswered))
                }
                ticket.send(
                    .output(
                        (status ?? RegionStatus(RegionRecord())).reply(cluster: member.clusterName))
                )
            }
        case .change(let change): askLeader(change) { ticket.send(.output($0 ?? Self.unanswered)) }
        case .check(let request): checker.survey(request) { ticket.send(.output($0)) }
        case .ship(let request):
            ship(request) { reply in
                guard case .bytes(let bytes) = reply else { return ticket.send(.output(reply)) }
                ticket.answer(byteCount: bytes.count + 16) { $0.bulk(bytes, to: &$1) }
            }
        }
    }

    /// - Parameter answer: Gets bytes or an error.
    func ship(_ request: ShipRequest, _ answer: @escaping (KVReply) -> Void) {
        guard member.view.supports(.regions) else { return answer(Self.notInForce) }
        switch request {
        case .describe:
            withCurrentState(answer) { service, store in .bytes(.encoding(service.describe(store)))
            }
        case .promoted(let notice):
            askLeader(.promoted(notice)) { answer($0 == .ok ? .bytes([]) : $0 ?? Self.unanswered) }
        case .read(let cluster, let group, let node, let read, let hold):
            guard cluster == member.clusterName else {
                return answer(
                    .error(
                        KVError(
                            "ERR the address leads to cluster \(member.clusterName), which is not the expected primary"
                        )))
            }
            router.read(read, of: group, on: node, reporting: hold) { [weak self] reply in
                if let reply { answer(reply) } else { self?.refuse(group, answer) }
            }
        }
    }

    /// Answers another node, if this member leads.
    /// - Parameter change: nil to ask for the status.
    func lead(_ change: RegionChange?, _ answer: @escaping Answer) {
        member.node.readOnce(.linearizable, timeout: .milliseconds(500)) { [weak self] _ in
            guard let self, member.view.isLeader, backEnd.hasCaughtUp, !awaitsRole else {
                return answer(nil)
            }
            if let change { coordinator.start(change, answer) }
            if change != nil || record != nil { review() }
            if change == nil { answer(coordinator.status.map { .bytes(.encoding($0)) }) }
        } failure: {
            answer(nil)
        }
    }

    /// Lets the coordinator act at once, because a step of the directory has just been applied.
    func stepEnded() { if member.view.isLeader { review() } }

    private static var unanswered: KVReply {
        .error(
            KVError(
                "TRYAGAIN the directory's leader has not answered: check kvcli region status, and retry"
            ))
    }
    private static var notInForce: KVReply {
        .error(KVError(ErrorText.notInForce("kv.ship", StoreFeature.regions.version)))
    }

    private func askLeader(_ change: RegionChange?, _ answer: @escaping Answer) {
        guard member.view.supports(.regions) else { return answer(Self.notInForce) }
        let version: MachineVersion = StoreFeature.release4Commands.version
        if case .forgetCluster = change, !member.view.supports(version) {
            return answer(.error(KVError(ErrorText.notInForce("kv.region forget ID", version))))
        }
        guard let leader = member.status?.leader else { return answer(nil) }
        service.calls.ask(
            .region(change), of: .directory, on: leader,
            timeout: change == nil ? 1000 : GroupCalls.timeout, completion: answer)
    }

    private func refuse(_ group: GroupNumber, _ answer: @escaping (KVReply) -> Void) {
        withCurrentState(answer) { _, store in
            let exists: Bool = group == .directory || store.clusterMap?.group(group) != nil
            return .error(
                KVError(
                    exists
                        ? "CLUSTERDOWN group \(group) of the primary has not answered"
                        : "GONE the primary has removed group \(group)"))
        }
    }

    private func withCurrentState(
        _ answer: @escaping (KVReply) -> Void,
        _ body: @escaping (RegionService, borrowing KVStore) -> KVReply
    ) {
        member.node.readOnce(.linearizable, timeout: .seconds(1)) { [weak self] store in
            if let self { answer(body(self, store)) }
        } failure: {
            answer(.error(KVError("CLUSTERDOWN the cluster has no leader")))
        }
    }

    private func describe(_ store: borrowing KVStore) -> ClusterDescription {
        var description: ClusterDescription = ClusterDescription(
            cluster: member.clusterName, record: record ?? RegionRecord(),
            layout: GroupLayout(store.clusterMap),
            machineVersion: member.view.machineVersion.rawValue, addresses: member.clientAddresses)
        description.clients = member.view.successor?.layout ?? ClientLayout(of: member)
        description.hasArchive = member.options.region.testArchive != nil
        return description
    }

    private func schedule(in milliseconds: UInt64) {
        let time: UInt64 = member.now + milliseconds
        guard time < nextRound else { return }
        nextRound = time
        service.calls.after(milliseconds: milliseconds) { [weak self] in
            guard let self, nextRound == time else { return }
            nextRound = .max
            runRound()
        }
    }

    private func runRound() {
        guard member.view.isLeader else {
            coordinator.pause()
            if let record, record.phase == .primary, record.formerPrimaries.isEmpty {
                return update(RegionStatus(record))
            }
            return askLeader(nil) { [weak self] reply in
                guard let self else { return }
                learn(reply)
                // Installing the new primary's copy disconnects subscribers, so they must hear of the switch before.
                if record?.phase == .yielding { schedule(in: 10) }
                if record?.phase == .copying { schedule(in: 100) }
            }
        }
        guard !exchange(&isReviewing, with: true) else { return }
        // A read runs between entries.
        member.node.readOnce(.stale) { [weak self] _ in
            self?.isReviewing = false
            self?.review()
        } failure: { [weak self] in
            self?.isReviewing = false
            self?.schedule(in: 100)
        }
    }

    private func review() {
        guard member.view.supports(.regions) else { return }
        if awaitsRole {
            coordinator.becomeStandby()
        } else {
            coordinator.review(record ?? RegionRecord())
        }
        if record != nil, let status = coordinator.status { update(status) }
        guard let record, !coordinator.hasRequest else {
            return awaitsRole || coordinator.hasRequest ? schedule(in: 10) : ()
        }
        switch record.phase {
        case .primary: if !record.formerPrimaries.isEmpty { schedule(in: 100) }
        case .superseded, .copying: schedule(in: 100)
        case .yielding, .promoting: schedule(in: 10)
        case .following: schedule(in: service.calls.table == nil ? 50 : 20)
        }
    }

    private func learn(_ reply: KVReply?) {
        if let status = reply?.decoded(as: RegionStatus.self) { return update(status) }
        guard let record else { return }
        var status: RegionStatus =
            known?.record.phase == record.phase
            ? known ?? RegionStatus(record) : RegionStatus(record)
        status.problem = "this cluster has no leader"
        if record.hasLag {
            status.replicatedTime = status.replicatedTime ?? member.node.inspect { $0.orderTime }
        }
        known = status
    }

    private func notePhase() {
        let isSuperseded: Bool = record?.phase == .superseded
        if isSuperseded != member.view.isSuperseded {
            member.changeView { $0.isSuperseded = isSuperseded }
        }
        redirector.follow(record)
    }

    private func update(_ reported: RegionStatus) {
        var status: RegionStatus = reported
        status.problem = status.problem ?? status.record.unwatchedProblem
        redirector.learn(status)
        notePhase()
        if status.record.phase != known?.record.phase {
            services.log(
                "region role", isWarning: status.record.phase == .superseded,
                [
                    "state": status.record.phase.rawValue, "epoch": "\(status.record.epoch)",
                    "peer": status.record.peer.cluster ?? "unknown",
                ])
            nextWarning = 0
            // Watchers and subscribers would wait in silence.
            if status.record.phase == .superseded { backEnd.clients.broadcast(.closeAll) }
        }
        if let problem = status.problem, member.now >= nextWarning {
            nextWarning = member.now + 30_000
            services.log(
                "replication between regions has a problem", isWarning: true, ["error": problem])
        }
        known = status
    }
}

extension RegionStatus {
    /// Names and values in turn.
    fileprivate func reply(cluster: String) -> KVReply {
        let rows: [KVReply] = groups.map {
            .array([
                .number($0.group), .number($0.sourceIndex), .number($0.verifiedIndex),
                .number($0.copiedBytes),
            ])
        }
        let fields: KeyValuePairs<String, KVReply?> = [
            "cluster": .text(cluster), "state": .text(record.phase.rawValue),
            "epoch": .number(record.epoch),
            "has_data": .integer(record.hasData ? 1 : 0),
            "peer_cluster": record.peer.cluster.map(KVReply.text),
            "peer_addresses": .array(record.peer.addresses.map(KVReply.text)),
            "replicated_time": replicatedTime.map(KVReply.integer),
            "lag_ms": lag.map(KVReply.integer),
            "problem": problem.map(KVReply.text), "groups": .array(rows),
            "former_primaries": .array(
                record.formerPrimaries.map {
                    .array(([$0.cluster ?? ""] + $0.addresses).map(KVReply.text))
                }),
        ]
        return .array(fields.flatMap { [.text($0), $1 ?? .null] })
    }
}
