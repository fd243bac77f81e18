// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Turns changes of the leader and of the members' health into the Pub/Sub events of Redis Sentinel.
///
/// The events are not replicated. Like a Sentinel, each member reports its own view to its own subscribers.
package struct SentinelEvents {
    /// One Sentinel event: a Pub/Sub channel and the message to publish on it.
    package struct Event: Equatable {
        let channel: String
        let message: String
    }

    /// The most recent leader; nil until there was one.
    private(set) var master: MemberPlace?
    /// The members as of the previous update.
    private var members: [MemberPlace] = []
    /// True between `+odown` and the next leader.
    private var isMasterLost = false

    /// Returns the events that lead from the previous view to this one.
    mutating func update(to topology: Topology) -> [Event] {
        defer { members = topology.members }
        guard let old = master else {
            master = topology.leader
            return []
        }
        var events = topology.members.flatMap { changes(of: $0, master: old, in: topology) }
        guard let leader = topology.leader else {
            if !isMasterLost, topology.members.contains(where: { $0.id == old.id && $0.isDown }) {
                isMasterLost = true
                let quorum = " #quorum \(topology.quorum)/\(topology.quorum)"
                events.append(Event(channel: "+odown", message: Self.master(old) + quorum))
            }
            return events
        }
        if leader.clientAddress != old.clientAddress {
            let addresses = "\(old.clientAddress.words) \(leader.clientAddress.words)"
            events.append(
                Event(channel: "+switch-master", message: "\(Topology.masterName) \(addresses)"))
            // The old master is now a replica, and may be one that is down.
            for demoted in topology.members where demoted.id == old.id && old.id != leader.id {
                let replica = Self.replica(demoted, of: leader)
                events.append(Event(channel: "+slave", message: replica))
                if demoted.isDown { events.append(Event(channel: "+sdown", message: replica)) }
            }
        } else if isMasterLost {
            events.append(Event(channel: "-odown", message: Self.master(leader)))
        }
        master = leader
        isMasterLost = false
        return events
    }

    /// The events for a member that was added, went down or came back. It is a data node and a Sentinel at once.
    private func changes(
        of member: MemberPlace, master: MemberPlace, in topology: Topology
    ) -> [Event] {
        let before = members.first { $0.id == member.id }
        guard before?.isDown != member.isDown else { return [] }
        let node = member.id == master.id ? Self.master(master) : Self.replica(member, of: master)
        let sentinel =
            "sentinel \(topology.name(of: member.id)) \(member.replicaAddress.words)"
            + Self.suffix(master)
        var events: [Event] = []
        if before == nil {
            events += [
                Event(channel: "+slave", message: node),
                Event(channel: "+sentinel", message: sentinel),
            ]
        }
        if member.isDown != before?.isDown ?? false {
            let channel = member.isDown ? "+sdown" : "-sdown"
            events += [node, sentinel].map { Event(channel: channel, message: $0) }
        }
        return events
    }

    private static func master(_ master: MemberPlace) -> String {
        "master \(Topology.masterName) \(master.clientAddress.words)"
    }

    private static func replica(_ replica: MemberPlace, of master: MemberPlace) -> String {
        "slave \(replica.replicaAddress.name) \(replica.replicaAddress.words)" + suffix(master)
    }

    private static func suffix(_ master: MemberPlace) -> String {
        " @ \(Topology.masterName) \(master.clientAddress.words)"
    }
}
