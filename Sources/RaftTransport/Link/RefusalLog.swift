// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Remembers which connection refusals were reported, so that each reason is reported once and not at every retry.
package struct RefusalLog {
    /// The maximum number of distinct refusal reasons for each peer, and for all unknown dialers together.
    ///
    /// Further reasons are not reported, so that a dialer cannot flood the member's log.
    package static let capacity = 16

    private var told: [(peer: MemberID?, reason: String)] = []

    /// Creates a log in which no refusal has been reported yet.
    package init() {}

    /// Records a refusal reason for a peer, or for unknown dialers (`nil`), and returns whether to report it.
    /// - Complexity: O(n) in the recorded reasons, of which each peer has at most `capacity`.
    package mutating func isNews(_ reason: String, about peer: MemberID?) -> Bool {
        var count = 0
        for entry in told where entry.peer == peer {
            if entry.reason == reason { return false }
            count += 1
        }
        guard count < Self.capacity else { return false }
        told.append((peer, reason))
        return true
    }
}
