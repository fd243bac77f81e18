// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The program that hosts run for the additional Raft groups of ``SimulationProfile/hostedGroups``.
///
/// It starts every stored replica, and restarts those that stop.
enum FixedGroups {
    /// Creates the additional Raft groups that share the hosts' processes, each on up to three consecutive hosts.
    static func create<Machine: StateMachine & ~Copyable>(
        in cluster: SimulatedCluster<Machine>, omitting omittedCalls: [ClientCall]
    ) {
        let world: World = cluster.world
        let hosts: [SimulatedHost] = Array(world.hosts.prefix(world.profile.members))
        for number in 0..<world.profile.hostedGroups {
            let placement: [MemberID] = (0..<min(3, hosts.count)).map {
                hosts[(number + $0) % hosts.count].id
            }
            do throws(RaftError) {
                let group: SimulatedGroup = try cluster.addGroup(
                    GroupID(UInt64(number + 1)), on: placement
                ).group
                group.clients.create(omitting: omittedCalls)
                for member in group.members { try createDirectory(of: member) }
            } catch {
                world.primary.fail(
                    "a hosted group can be created", found: error.message,
                    expected: "a valid profile")
            }
        }
        world.hosting?.onStart = { [unowned world] process in
            for member in world.members(on: process.host).dropFirst() { run(member, in: process) }
        }
    }

    private static func createDirectory(of member: SimulatedMember) throws(RaftError) {
        let id: GroupID = member.group.profile.options.group
        member.disk = try member.host.volume.open("\(id.rawValue)")
        try Invitation(
            initialMember: member.id, of: member.group.peers, group: id,
            cluster: ClusterID(high: 1, low: id.rawValue),
            machineVersion: member.group.programs.lowerBound
        ).accept(in: member.disk)
        try member.host.volume.sync()
    }

    private static func run(_ member: SimulatedMember, in process: HostProcess) {
        guard !member.isLost else { return }
        // `start` throws only if the process is shutting down, so the error can be ignored.
        try? process.start(member) { [unowned process] _ in
            process.after(.milliseconds(100)) { [unowned process] in run(member, in: process) }
        }
    }
}
