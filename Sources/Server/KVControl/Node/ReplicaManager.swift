// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Owns this node's replicas of data groups: it creates, starts, stops and deletes them as the map says.
///
/// A member must never start again with an empty directory, because it would forget its votes. So a replica starts only
/// after the map has recorded its directory, and a recorded directory is never created again. An initial member may get
/// a second directory before that, if the volume with the first is not mounted. A tag tells which one the map has recorded.
final class ReplicaManager {
    private enum State: Equatable {
        /// The directory exists. The replica may start from this time on, in milliseconds.
        case stored(from: UInt64)
        case running, stopping
        /// The directory is being created or deleted.
        case changing
        /// There is no directory. The node looks for it, or tries to create it, again at this time.
        case missing(until: UInt64)
        case damaged
    }

    /// True once the process is shutting down.
    var isRetiring: Bool = false
    /// Called when a directory has been created or deleted.
    var onChange: () -> Void = {}
    /// nil once this node needs no snapshot of a backup any more.
    private var restoreServices: (any RestoreServices)?
    private unowned let services: any NodeServices
    private let member: MemberState
    private let switchboard: Switchboard
    private let changes: RecentChanges
    private var states: [ReplicaName: State] = [:]
    private var random: SplitMix64
    private let options: NodeOptions
    /// How often each replica has failed in a row, and when last. Only looked up.
    private var failures: [ReplicaName: (count: Int, at: UInt64)] = [:]
    /// The tags that this process has added to directories. Only looked up.
    private var tags: [ReplicaName: UInt64] = [:]
    /// True once this process has acted on a current map.
    private var hasReconciled: Bool = false

    private static var retryMilliseconds: UInt64 { 3000 }
    /// A replica counts as lost after so many failures in a row, each within ``recoveryMilliseconds`` of the last.
    private static var maximumFailures: Int { 3 }
    private static var recoveryMilliseconds: UInt64 { 600_000 }

    init(
        _ services: any NodeServices, _ member: MemberState, _ switchboard: Switchboard,
        _ changes: RecentChanges, _ options: NodeOptions, seed: UInt64
    ) {
        self.services = services
        self.member = member
        self.switchboard = switchboard
        self.changes = changes
        self.options = options
        restoreServices = options.restoreServices
        random = SplitMix64(seed: seed)
        for name in services.storedReplicas { states[name] = .stored(from: 0) }
    }

    /// - Parameter isCurrent: True if the map is at least as new as any that this node has acted on before it started.
    func reconcile(_ map: ClusterMap, isCurrent: Bool) {
        guard !isRetiring else { return }
        var listed: Set<ReplicaName> = []
        for group in map.groups {
            guard let replica = group.replica(on: switchboard.node) else { continue }
            let name: ReplicaName = ReplicaName(group: group.id, member: replica.member)
            listed.insert(name)
            reconcile(name, replica, of: group, isCurrent: isCurrent)
        }
        guard isCurrent else { return }
        hasReconciled = true
        if restoreServices != nil, map.initialGroupCount == 0,
            !map.groups.contains(where: { $0.isRestored && $0.leader == nil })
        {
            restoreServices.take()?.deleteRestoredSnapshots()
        }
        for name in states.keys.sorted() where !listed.contains(name) {
            // A directory that the map has never known is left alone: the map may be the one that is out of date.
            guard map.group(name.group)?.hasHad(name.member) ?? (name.group <= map.lastGroup) else {
                continue
            }
            if states[name] == .running || !mayBeNeeded(name, map) { remove(name) }
        }
    }

    /// An unlisted directory stays on disk while its group, or the replacement of a lost group, may lack a majority.
    private func mayBeNeeded(_ name: ReplicaName, _ map: ClusterMap) -> Bool {
        guard let group = map.group(name.group) else {
            return map.groups.contains { $0.repair != nil }
        }
        // Mounting a volume hides the directories that were created without it.
        if let replica = group.replica(on: switchboard.node), replica.state != .planned,
            case .missing = states[ReplicaName(group: name.group, member: replica.member)]
        {
            return true
        }
        return !group.hasMajority(without: [])
    }

    func stopped(_ name: ReplicaName, _ error: RaftError?) {
        let wasAsked: Bool = states[name] == .stopping || error?.code == .removed
        states[name] =
            error?.code == .logDamaged
            ? .damaged : .stored(from: member.now + Self.retryMilliseconds)
        guard let error, !wasAsked else { return }
        log("a replica has stopped", name, error)
        // A new replica would need a newer program too.
        guard error.code != .unsupportedMachineVersion else { return }
        let earlier: Int? = failures[name].map {
            member.now - $0.at < Self.recoveryMilliseconds ? $0.count : 0
        }
        failures[name] = ((earlier ?? 0) + 1, member.now)
    }

    private func reconcile(
        _ name: ReplicaName, _ replica: ClusterMap.Replica, of group: ClusterMap.Group,
        isCurrent: Bool
    ) {
        func report(_ state: ClusterMap.Replica.State) {
            guard isCurrent, state != replica.state else { return }
            changes.propose(.replicaState(group: name.group, member: name.member, state))
        }
        switch (replica.state, states[name]) {
        case (.planned, nil)
        where isCurrent && !hasReconciled
            && !(replica.addedAt == 0 && needsInitialMembers(group)):
            // An earlier process may have created it on a volume that is not mounted. A member must not have two directories.
            states[name] = .missing(until: .max)
        case (.planned, nil): if isCurrent { create(name, replica, of: group) }
        case (.planned, .missing(.max)): report(.lost)
        case (.planned, .missing(let time)): if member.now >= time { states[name] = nil }
        case (.planned, .stored(let time)):
            guard replica.addedAt == 0, member.view.supports(.replicaTags) else {
                return report(.created)
            }
            if isCurrent, member.now >= time { reportTag(of: name) }
        case (.planned, _): break
        case (_, .stored(let time)):
            if failures[name]?.count ?? 0 >= Self.maximumFailures { report(.lost) }
            // A node runs one member of a group at a time.
            let isFree: Bool = !states.contains {
                $0.key.group == name.group && ($0.value == .running || $0.value == .stopping)
            }
            if isFree, member.now >= time {
                guard isRecorded(name, as: replica) else { return report(.lost) }
                start(
                    name,
                    restoredWith: (group.isRestored || group.repair != nil) && replica.addedAt == 0
                        ? group.initialMembers : [])
            }
        case (_, nil), (_, .missing): if isCurrent, !find(name) { report(.lost) }
        case (_, .damaged): report(.lost)
        case (_, .running), (_, .stopping), (_, .changing): break
        }
    }

    /// True if no other group could take this one's place, should it never start. A standby's groups have the primary's numbers.
    private func needsInitialMembers(_ group: ClusterMap.Group) -> Bool {
        group.isRestored || group.repair != nil || member.isStandby && group.leader == nil
    }

    /// Tags a directory, and then has the map record it with that tag.
    private func reportTag(of name: ReplicaName) {
        if let tag = tags[name] {
            changes.propose(.replicaCreated(group: name.group, member: name.member, tag: tag))
            return
        }
        let tag: UInt64 = random.next()
        states[name] = .changing
        services.tagReplica(name, with: tag) { [weak self] error in
            guard let self else { return }
            states[name] = .stored(from: error == nil ? 0 : member.now + Self.retryMilliseconds)
            if error == nil {
                tags[name] = tag
            } else {
                log("cannot tag a replica; will try again", name, error)
            }
            onChange()
        }
    }

    /// False if a directory is not the one that the map has recorded. It is checked again after a while.
    private func isRecorded(_ name: ReplicaName, as replica: ClusterMap.Replica) -> Bool {
        guard let tag = replica.tag, !services.hasReplica(name, taggedWith: tag) else {
            return true
        }
        if states[name] == .stored(from: 0) {
            services.log(
                "a replica's directory is not the one that the cluster has recorded; check that the right volume is mounted",
                isWarning: true,
                ["group": "\(name.group)", "missing": "\(options.folder)/\(name.path(ofTag: tag))"])
        }
        states[name] = .stored(from: member.now + 1000)
        return false
    }

    /// Looks now and then for a directory that the map has recorded.
    private func find(_ name: ReplicaName) -> Bool {
        if case .missing(let time) = states[name], member.now < time { return false }
        let isFound: Bool = services.hasReplica(name)
        if isFound || states[name] == nil {
            services.log(
                isFound
                    ? "a replica's directory is back"
                    : "a replica's directory is missing; check that its volume is mounted",
                isWarning: !isFound,
                ["group": "\(name.group)", "path": "\(options.folder)/\(name.directory)"])
        }
        states[name] = isFound ? .stored(from: 0) : .missing(until: member.now + 1000)
        return isFound
    }

    private func create(
        _ name: ReplicaName, _ replica: ClusterMap.Replica, of group: ClusterMap.Group
    ) {
        guard let cluster = member.status?.cluster else { return }
        if group.isRestored, replica.addedAt == 0 { return restore(name) }
        if let source = group.repair?.source, source != .nothing, replica.addedAt == 0 {
            return repair(name, from: source)
        }
        var reader: ByteReader = ByteReader(replica.invitation)
        let origin: ReplicaOrigin
        if replica.addedAt == 0 {
            origin = .initial(
                ClusterID(high: cluster.high, low: cluster.low &+ UInt64(group.id)),
                members: group.initialMembers, time: ClusterTime(milliseconds: group.createdAt),
                group.initialVersion)
        } else {
            guard let invitation = try? Invitation(from: &reader) else { return }
            origin = .invited(invitation)
        }
        states[name] = .changing
        services.createReplica(name, from: origin) { [weak self] in self?.finishCreating(name, $0) }
    }

    /// A restored group must never start empty.
    private func restore(_ name: ReplicaName) {
        guard let restoreServices else {
            let text: String =
                "the data directory has no snapshot of the group; restore the whole backup with kvcli snapshot restore"
            return finishCreating(name, RaftError(.directoryUnusable, text))
        }
        states[name] = .changing
        restoreServices.restoreReplica(name) { [weak self] in self?.finishCreating(name, $0) }
    }

    private func repair(_ name: ReplicaName, from source: RepairSource) {
        let finish: (RaftError?) -> Void = { [weak self] error in
            guard let self else { return }
            guard error?.code == .logDamaged || error?.code == .directoryUnusable else {
                return finishCreating(name, error)
            }
            states[name] = .missing(until: .max)
            log("cannot repair a group", name, error)
        }
        if case .upload(let token) = source {
            states[name] = .changing
            options.repairServices?.restoreReplica(name, fromUpload: token, completion: finish)
        } else if case .survivors(let survivors) = source, let survivor = survivors.first {
            let old: ReplicaName = ReplicaName(group: survivor.group, member: survivor.member)
            guard states[old] != .running, states[old] != .stopping else { return }
            states[name] = .changing
            options.repairServices?.recoverReplica(
                name, from: old, mayBeDamaged: survivor.mayBeDamaged, completion: finish)
        }
    }

    private func finishCreating(_ name: ReplicaName, _ error: RaftError?) {
        states[name] =
            error == nil ? .stored(from: 0) : .missing(until: member.now + Self.retryMilliseconds)
        log(
            error == nil ? "created a replica" : "cannot create a replica; will try again", name,
            error)
        onChange()
    }

    private func start(_ name: ReplicaName, restoredWith members: [Peer]) {
        states[name] = .running
        var options: GatewayOptions = member.options
        options.machineVersion = StoreFeature.sharding.version
        options.divideBuffers(among: states.count)
        options.dataset = DatasetOptions()
        services.startReplica(
            GroupLaunch(
                name: name, options: options, switchboard: switchboard, seed: random.next(),
                restoredMembers: members))
    }

    private func remove(_ name: ReplicaName) {
        (failures[name], tags[name]) = (nil, nil)
        switch states[name] {
        case .running:
            states[name] = .stopping
            services.stopReplica(name)
        case .stored, .damaged:
            states[name] = .changing
            services.deleteReplica(name) { [weak self] error in
                self?.states[name] = nil
                self?.log(
                    error == nil ? "deleted a replica" : "cannot delete a replica", name, error)
                self?.onChange()
            }
        case .missing: states[name] = nil
        case .stopping, .changing, nil: break
        }
    }

    private func log(_ message: String, _ name: ReplicaName, _ error: RaftError?) {
        let (group, id): (String, String) = ("\(name.group)", "\(name.member)")
        if let error {
            services.log(
                message, isWarning: true, ["group": group, "member": id, "error": error.message])
        } else {
            services.log(message, isWarning: false, ["group": group, "member": id])
        }
    }
}

extension ClusterMap.Group {
    fileprivate var initialMembers: [Peer] {
        initialNodes.enumerated().compactMap { index, node in
            MemberID(UInt64(index + 1)).map { Peer(id: $0, address: "\(node)") }
        }
    }
}
