// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Tracks whether peers connect to a member that advertises another address than the one in the Raft configuration.
///
/// Peers dial only the addresses in their configuration. So they connect to a member that was moved properly, but never
/// to a process that merely runs on a copy of the member's data directory.
package struct CallerWatch {
    /// When to report that no peer has connected to this member, which does not run at its logged address.
    private(set) var deadline: MonotonicTime?
    /// For each peer, the address at which it dials this member according to its last ``Knock``, and when that arrived.
    /// The dictionary is never iterated, so its order does not matter.
    private var knocks: [MemberID: (address: String, time: MonotonicTime)] = [:]
    /// The address that each peer's log has for this member, as the peer stated when it last refused a handshake for a
    /// wrong address. The dictionary is never iterated, so its order does not matter.
    private var loggedAddresses: [MemberID: String] = [:]
    private var hasBegun: Bool = false

    package init() {}

    /// Starts to wait for a peer to connect, unless the wait has already started or a peer has connected.
    /// - Returns: Whether this call has started the wait.
    mutating func begin() -> Bool { !exchange(&hasBegun, with: true) }

    mutating func postpone(at now: MonotonicTime) { deadline = now + .seconds(30) }

    mutating func end() { (hasBegun, deadline) = (true, nil) }

    package mutating func note(_ knock: Knock, at now: MonotonicTime) {
        knocks[knock.peer] = (knock.address, now)
        end()
    }

    /// Records the address that a peer's log has for this member. Only the peer's later connections can show that the
    /// address leads to this process.
    /// - Returns: Whether the address is new. The caller must then close the inbound connections from the peer, and
    ///   all inbound connections whose dialer is not identified yet.
    package mutating func note(loggedAddress address: String, of peer: MemberID) -> Bool {
        guard loggedAddresses.updateValue(address, forKey: peer) != address else { return false }
        knocks[peer] = nil
        return true
    }

    /// The address at which a peer reaches this member. It is nil if the peer is not connected and has sent no recent
    /// ``Knock``, and empty if the address is not known.
    ///
    /// The result may be outdated: a connection can be left over from before a move, and a knock can come from a
    /// process that runs on an old copy of the peer's data directory. So this member claims the returned address in its
    /// hello, and the peer compares it with its current log.
    package func address(calledBy peer: MemberID, isConnected: Bool, at now: MonotonicTime)
        -> String?
    {
        let logged: String = loggedAddresses[peer] ?? ""
        if isConnected { return logged }
        guard let knock = knocks[peer], now - knock.time < .seconds(3) else { return nil }
        return knock.address.isEmpty ? logged : knock.address
    }
}

/// A handshake that opens no connection, and only names the address that the peer has dialed to reach this member.
///
/// A peer sends it if it does not advertise the address that its Raft configuration has for it.
package struct Knock: Sendable {
    package let peer: MemberID
    /// The address that the peer has dialed to reach this member; empty if the peer did not state it.
    let address: String
}
