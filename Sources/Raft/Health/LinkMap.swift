// SPDX-License-Identifier: Apache-2.0

/// The state of the links between all members, from one member's own measurements and its peers' health reports.
struct LinkMap {
    let own: MemberID
    let peers: [PeerHealth]
    let configuration: Configuration

    /// Whether links that delay or drop long messages keep a member from reaching a majority.
    func isCutOff(_ member: MemberID) -> Bool {
        func isBlocked(_ id: MemberID) -> Bool {
            state(from: id, to: member) == .blocked || state(from: member, to: id) == .blocked
        }
        return peers.contains { isBlocked($0.id == member ? own : $0.id) }
            && !configuration.quorumSatisfies { id in
                id == member || !isBlocked(id) && state(from: id, to: member) != .silent
            }
    }

    /// Whether another voter could lead a majority of members that are not degraded, over links that meet a condition.
    func hasHealthyMajority(without member: MemberID, where isUsable: (LinkState) -> Bool) -> Bool {
        var healthy: [MemberID] =
            [own] + peers.filter { $0.report != nil && $0.report?.cause == nil }.map(\.id)
        healthy.removeAll { $0 == member }
        return healthy.contains { leader in
            configuration.mayKeepLeading(leader)
                && configuration.quorumSatisfies { id in
                    id == leader
                        || healthy.contains(id) && isUsable(state(from: id, to: leader))
                            && isUsable(state(from: leader, to: id))
                }
        }
    }

    /// The links between members that carry no messages, or only short ones, although the sending member is running.
    var missingLinks: [GroupHealth.Link] {
        if peers.allSatisfy({
            $0.link.isWorking && $0.report?.links.allSatisfy(\.state.isWorking) == true
        }) {
            return []
        }
        let members: [MemberID] = configuration.members.map(\.id)
        var missing: [GroupHealth.Link] = []
        for sender in members {
            let states: [LinkState] = members.map { state(from: sender, to: $0) }
            guard sender == own || states.contains(where: { $0.isWorking || $0 == .blocked }) else {
                continue
            }
            for (receiver, state) in zip(members, states)
            where state == .blocked || state == .silent {
                missing.append(GroupHealth.Link(sender: sender, receiver: receiver))
            }
        }
        return missing
    }

    private func state(from sender: MemberID, to receiver: MemberID) -> LinkState {
        if receiver == own { return peers.first { $0.id == sender }?.link ?? .unknown }
        guard let peer = peers.first(where: { $0.id == receiver }) else { return .unknown }
        if let report = peer.report { return report.state(from: sender) }
        // A peer sends health reports only once a message from this member has shown that it supports them. So if the
        // peer's other messages arrive but no report does, this member's messages do not reach the peer.
        return sender == own && peer.takesReports && peer.link.isWorking ? .silent : .unknown
    }
}
