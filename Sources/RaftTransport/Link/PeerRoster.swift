// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Decides which peer addresses a member dials, and which connections to close when a peer's address changes. It does
/// no I/O.
package struct PeerRoster: Sendable {
    /// What to do with the connections to a peer.
    package enum Step: Sendable {
        case dial(Peer)
        case hangUp(MemberID)
        /// The peer has connected, so a pending attempt to dial it can be made at once.
        case retry(MemberID)
    }

    /// The other members, with their logged addresses.
    private var members: [Peer] = []
    /// The addresses that are dialed. A connected peer is dialed back at the address that it has advertised.
    private var targets: [Peer] = []
    /// Connected peers that are not in the configuration. They are dialed back for as long as they stay connected.
    private var guests: [MemberID] = []

    /// The maximum number of unknown peers of the same cluster that are dialed back at a time.
    private static var maximumGuests: Int { 16 }

    package init() {}

    /// Replaces the list of other members.
    ///
    /// Afterwards, close the connections that ``ends(from:at:after:)`` names, and call ``align(isConnected:)``.
    /// - Returns: The members whose address has changed.
    package mutating func update(_ wanted: [Peer]) -> [Peer] {
        let former: [Peer] = exchange(&members, with: wanted)
        return wanted.filter { new in former.contains { $0.id == new.id && $0 != new } }
    }

    /// Whether an inbound connection must be closed, because it may come from the process at a moved member's old
    /// address.
    /// - Parameter peer: Nil if the connection is still in its handshake. Any move then closes it, because that
    ///   handshake is checked against the old addresses.
    package static func ends(from peer: MemberID?, at address: String, after moves: [Peer]) -> Bool
    {
        moves.contains { peer == nil || $0.id == peer && $0.address != address }
    }

    /// Returns the steps that bring the outbound connections in line with the configuration: dial every member, and
    /// stop dialing any other peer unless it still has a connection to this member.
    package mutating func align(isConnected: (MemberID) -> Bool) -> [Step] {
        var steps: [Step] = []
        for target in targets where !members.contains(target) {
            if !isConnected(target.id) {
                steps.append(hangUp(target.id))
            } else if !guests.contains(target.id) {
                // This peer, or its address, is no longer in the configuration. It may still need messages from this
                // member, so keep dialing it while it stays connected.
                guests.append(target.id)
            }
        }
        guests.removeAll { guest in members.contains { $0.id == guest } }
        for member in members where !targets.contains(where: { $0.id == member.id }) {
            steps.append(dial(member))
        }
        return steps
    }

    /// Dials back a peer that has connected, even if it is not a member.
    /// - Parameter address: The address that the peer has advertised. It may be empty or invalid.
    package mutating func welcome(_ id: MemberID, at address: String) -> [Step] {
        let named: Peer? = PeerTarget.isValid(address) ? Peer(id: id, address: address) : nil
        if let target = targets.first(where: { $0.id == id }) {
            guard let named, named != target else { return [.retry(id)] }
            return [hangUp(id), dial(named)]
        }
        guard let named, guests.count < Self.maximumGuests else { return [] }
        guests.append(id)
        return [dial(named)]
    }

    /// Handles the end of a peer's last inbound connection. A peer outside the configuration is no longer dialed, and
    /// a member is dialed at its logged address.
    package mutating func leave(_ id: MemberID) -> [Step] {
        if let index = guests.firstIndex(of: id) {
            guests.remove(at: index)
            return [hangUp(id)]
        }
        guard let member = members.first(where: { $0.id == id }),
            targets.contains(where: { $0.id == id && $0 != member })
        else { return [] }
        return [hangUp(id), dial(member)]
    }

    private mutating func dial(_ peer: Peer) -> Step {
        targets.append(peer)
        return .dial(peer)
    }

    private mutating func hangUp(_ id: MemberID) -> Step {
        targets.removeAll { $0.id == id }
        return .hangUp(id)
    }
}
