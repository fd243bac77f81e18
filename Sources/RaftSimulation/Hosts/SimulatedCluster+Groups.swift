// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulatedCluster where Machine: ~Copyable {
    /// The additional Raft groups that share the processes of this cluster's members, as they do in a `RaftHost`. See
    /// ``SimulationProfile/hostedGroups``.
    ///
    /// Use each element to call and inspect the members of one group. All groups share virtual time, the trace and the
    /// first failure. A ``CallID`` is valid only in the group that returned it.
    ///
    /// The ids in a fault and in ``start(_:)`` always name hosts: convert a member's id with ``host(of:)``. If you call
    /// ``inject(_:)`` on a group, the leader means that group's leader, and a disk error or damage hits that group's
    /// member. A scheduled fault chooses the group at random.
    public var hostedGroups: [SimulatedCluster] { world.groups.dropFirst().compactMap(view) }

    /// Returns the host of a member, which is the id of the primary group's member in the same process.
    public func host(of id: MemberID) -> MemberID { member(id).host.id }

    func view(of group: SimulatedGroup) -> SimulatedCluster? {
        (group.machines as? Machines<Machine>).map { SimulatedCluster(group, $0, seed: seed) }
    }

    /// Adds a Raft group that shares the given hosts' processes. Its initial members have the ids 1, 2 and so on, and
    /// no data directories yet.
    /// - Parameters:
    ///   - time: The cluster time in their invitations.
    ///   - adjust: Changes the options that the group takes from the primary group.
    package func addGroup(
        _ id: GroupID, on hosts: [MemberID], startingAt time: ClusterTime = .zero,
        adjust: (inout ReplicaOptions) -> Void = { _ in }
    ) throws(RaftError) -> SimulatedCluster {
        var profile: SimulationProfile = world.profile
        adjust(&profile.options)
        (profile.members, profile.spares) = (hosts.count, 0)
        let peers: [Peer] = zip(profile.ids, hosts).map { Peer(id: $0, address: "\($1)") }
        var node: NodeConfiguration = NodeConfiguration(member: peers[0].id, initialMembers: peers)
        node.options = profile.options
        profile.options = try RaftHost.adapt(node, to: id).options
        let random: SplitMix64 = SplitMix64(seed: seed).split("group", id.rawValue)
        let docket: Docket = Docket(of: id, reportingTo: world.scheduler.docket)
        let machines: Machines<Machine> = Machines(
            members: profile.ids, environment: machines.environment, workload: machines.workload,
            profile: profile, random: random.split("front"), docket: docket)
        let group: SimulatedGroup = SimulatedGroup(
            in: world, profile, peers: peers,
            on: hosts.map { world.primary.resolve(.member($0)).host }, machines, docket,
            random: random)
        group.checks.logs.startTime = time
        world.add(group)
        if world.primary.clients.haveStarted { group.clients.startClients() }
        return SimulatedCluster(group, machines, seed: seed)
    }
}
