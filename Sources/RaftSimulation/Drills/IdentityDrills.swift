// SPDX-License-Identifier: Apache-2.0

import Raft

/// Drills in which processes start that could be mistaken for the cluster.
struct IdentityDrills {
    let group: SimulatedGroup

    /// Starts a transport with a running member's identity at another address, and lets it connect to the others.
    func startClone(_ random: inout SplitMix64) {
        let network: SimulatedNetwork = group.world.network
        guard network.profile.isOrdered,
            let original = random.pick(group.members.filter(\.isServing)),
            let cluster = original.replica?.cluster
        else { return }
        let place: Int = network.stranger(original.position)
        network.start(place, as: Introduction(cluster: cluster, member: original.id), isClone: true)
        group.scheduler.run(for: .milliseconds(300))
        network.stop(place, silently: false)
    }

    /// Wipes and restarts all initial members, while a member that joined later connects to them.
    ///
    /// The ``LossLedger`` fails the run if one of them serves.
    func wipeInitialMembers() {
        let initial: ArraySlice<SimulatedMember> = group.members.prefix(group.profile.members)
        guard group.failure == nil, group.world.hosting == nil, initial.allSatisfy(\.isServing),
            group.members.dropFirst(initial.count).contains(where: {
                $0.isServing && group.isMember($0)
            })
        else { return }
        for member in initial {
            group.supervisor.crash(member, .kill)
            group.supervisor.wipe(member)
        }
        for member in initial { group.supervisor.start(member) }
        group.scheduler.run(for: .seconds(5))
    }
}
