// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Tracks whether peers call a member that does not run at its logged address. A moved member is called, and a copy is not.
struct CallerWatch {
    /// When to report that nobody has called.
    private(set) var deadline: MonotonicTime?
    /// The last knock of each peer. Only looked up.
    private var knocks: [MemberID: MonotonicTime] = [:]
    private var hasBegun: Bool = false

    /// Starts the wait, unless it has been started or a peer has called.
    /// - Returns: Whether it has started now.
    mutating func begin() -> Bool { !exchange(&hasBegun, with: true) }

    mutating func postpone(at now: MonotonicTime) { deadline = now + .seconds(30) }

    mutating func end() { (hasBegun, deadline) = (true, nil) }

    mutating func knocked(by peer: MemberID, at now: MonotonicTime) {
        knocks[peer] = now
        end()
    }

    func hasKnocked(_ peer: MemberID, at now: MonotonicTime) -> Bool {
        knocks[peer].map { now - $0 < .seconds(3) } ?? false
    }
}
