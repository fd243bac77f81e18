// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Tracks whether peers call a member that does not run at its logged address. A moved member is called, and a copy is not.
package struct CallerWatch {
    /// When to report that no peer has called.
    private(set) var deadline: MonotonicTime?
    /// The last knock of each peer. It is never iterated, so its order does not matter.
    private var knocks: [MemberID: (address: String, time: MonotonicTime)] = [:]
    /// The address for this member that each peer named in its last refusal. It is never iterated either.
    private var loggedAddresses: [MemberID: String] = [:]
    private var hasBegun: Bool = false

    package init() {}

    /// Starts the wait, unless it has been started or a peer has called.
    /// - Returns: Whether it has started now.
    mutating func begin() -> Bool { !exchange(&hasBegun, with: true) }

    mutating func postpone(at now: MonotonicTime) { deadline = now + .seconds(30) }

    mutating func end() { (hasBegun, deadline) = (true, nil) }

    package mutating func note(_ knock: Knock, at now: MonotonicTime) {
        knocks[knock.peer] = (knock.address, now)
        end()
    }

    /// Records the address that a peer has for this member. Only the peer's later calls can show that it leads to this process.
    /// - Returns: Whether the address is new. The caller must then close the peer's connections, and those that are not identified yet.
    package mutating func note(loggedAddress address: String, of peer: MemberID) -> Bool {
        guard loggedAddresses.updateValue(address, forKey: peer) != address else { return false }
        knocks[peer] = nil
        return true
    }

    /// The address at which a peer reaches this member; nil if it does not call, and empty if the address is not known.
    ///
    /// A connection can be left over from before a move, and a knock can come from a copy with outdated addresses.
    /// So the member claims this address in its hello, where the peer compares it with its current log.
    package func address(calledBy peer: MemberID, isConnected: Bool, at now: MonotonicTime)
        -> String?
    {
        let logged: String = loggedAddresses[peer] ?? ""
        if isConnected { return logged }
        guard let knock = knocks[peer], now - knock.time < .seconds(3) else { return nil }
        return knock.address.isEmpty ? logged : knock.address
    }
}

/// A call from a peer that does not run at its logged address.
package struct Knock: Sendable {
    package let peer: MemberID
    /// The address that the peer has dialed; empty if the knock names none.
    let address: String
}
