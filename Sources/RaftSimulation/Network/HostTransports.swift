// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Connects the members of the primary Raft group, which has one member on each host, to the simulated network.
final class HostTransports: GroupPart {
    func send(_ frame: Frame, from member: SimulatedMember) {
        member.host.sentFrames += 1
        if world.network.profile.isOrdered {
            return world.network.send(frame, from: member.position)
        }
        guard let to = ids.firstIndex(of: frame.peer) else { return }
        world.network.sendUnordered(frame, from: member.position, to: to)
    }

    func happen(_ event: NetworkEvent) {
        world.network.happen(event)
        takeReports()
    }

    /// Counts the coverage points that the network has reached, and delivers pending transport events to their members.
    func takeReports() {
        if !world.network.reached.isEmpty {
            for mark in world.network.reached { self.mark(mark) }
            world.network.reached.removeAll(keepingCapacity: true)
        }
        guard !world.network.reports.isEmpty else { return }
        // Simulated processes of another cluster have only a transport and no member, so their events are dropped.
        for report in world.network.reports
        where report.member < members.count && members[report.member].isUp {
            let member = members[report.member]
            group.loops.deliver(report.event, sent: report.sent, to: member)
        }
        world.network.reports.removeAll(keepingCapacity: true)
    }

    /// Starts a member's transport, which identifies itself to peers with `introduction`.
    func startTransport(of member: SimulatedMember, as introduction: Introduction) {
        guard world.network.profile.isOrdered else {
            world.network.startUnordered(member.position)
            for peer in members where peer !== member {
                planConnect(member, to: peer.position, soon: true)
            }
            return
        }
        world.network.start(member.position, as: introduction)
        takeReports()
    }

    /// Changes how a member identifies itself, once it knows its cluster, and reopens all of its connections.
    func introduce(_ member: SimulatedMember, as introduction: Introduction) {
        guard world.network.profile.isOrdered else {
            for peer in members where peer !== member {
                resetUnordered(member.position, peer.position)
                resetUnordered(peer.position, member.position)
            }
            return
        }
        world.network.introduce(member.position, as: introduction)
        takeReports()
    }

    /// Stops the transport of a member whose process has ended.
    /// - Parameter isSilent: Whether the machine is down too, so that peers are not told that the connections closed.
    func stopTransport(of member: SimulatedMember, silently isSilent: Bool) {
        guard world.network.profile.isOrdered else {
            for peer in world.network.stopUnordered(member.position) {
                tellDisconnected(at: peer, from: member.position)
            }
            for peer in members where peer !== member && peer.isUp {
                planConnect(peer, to: member.position, soon: false)
            }
            return
        }
        world.network.stop(member.position, silently: isSilent)
        takeReports()
    }

    /// Breaks the connections from one member to another.
    /// - Returns: False if `from` and `to` are the same member.
    func reset(_ from: Int, _ to: Int) -> Bool {
        guard from != to else { return false }
        if world.network.profile.isOrdered {
            world.network.reset(from, to)
        } else {
            resetUnordered(from, to)
        }
        return true
    }

    func connectUnordered(_ member: SimulatedMember, to peer: Int) {
        guard world.network.connectUnordered(member.position, peer) else {
            // Either the connection is already open, or the peer is unreachable and the dial must be retried.
            let link = world.network.links[world.network.link(member.position, peer)]
            if !link.isOpen { planConnect(member, to: peer, soon: false) }
            return
        }
        trace.add(.connected, member.id, at: now, UInt64(ids[peer].rawValue))
        group.copies.learnStart(of: ids[peer], by: member)
        group.loops.input(.transport(.connected(ids[peer], .control), sent: now), to: member)
        group.loops.input(.transport(.connected(ids[peer], .bulk), sent: now), to: member)
    }

    func disconnectUnordered(_ member: SimulatedMember, from peer: Int) {
        group.loops.deliver(.disconnected(ids[peer]), sent: now, to: member)
    }

    /// Schedules a member to dial a peer: within about 2 ms if `soon`, otherwise after a backoff of up to 100 ms.
    private func planConnect(_ member: SimulatedMember, to peer: Int, soon: Bool) {
        let longest: UInt64 = soon ? 2_000_000 : 100_000_000
        let delay = Interval(nanoseconds: 100_000 + world.network.random.next(below: longest))
        scheduler.heap.push(
            .connect(from: member.position, to: peer, life: member.life), at: now + delay)
    }

    private func resetUnordered(_ from: Int, _ to: Int) {
        guard world.network.closeUnordered(world.network.link(from, to)) else { return }
        tellDisconnected(at: to, from: from)
        if members[from].isUp { planConnect(members[from], to: to, soon: true) }
    }

    private func tellDisconnected(at member: Int, from: Int) {
        guard members[member].isUp else { return }
        let delay = Interval(nanoseconds: 50_000 + world.network.random.next(below: 1_000_000))
        scheduler.heap.push(
            .disconnected(at: member, from: from, life: members[member].life), at: now + delay)
    }
}
