// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Tracks whether peers call a member that does not run at its logged address. A moved member is called, and a copy is not.
package struct CallerWatch {
    /// When to report that nobody has called.
    private(set) var deadline: MonotonicTime?
    /// The last knock of each peer. Only looked up.
    private var knocks: [MemberID: (address: String, time: MonotonicTime)] = [:]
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

    /// The address at which a peer reaches this member; nil if it does not call, and empty if it calls without saying where.
    ///
    /// A knock can come from a copy with outdated addresses, so the real peer has to check the address.
    package func address(calledBy peer: MemberID, isConnected: Bool, at now: MonotonicTime)
        -> String?
    {
        isConnected ? "" : knocks[peer].flatMap { now - $0.time < .seconds(3) ? $0.address : nil }
    }
}

/// A call from a peer that does not run at its logged address.
package struct Knock: Sendable {
    package let peer: MemberID
    /// The address that it has dialed, if it names one.
    let address: String
}
