// SPDX-License-Identifier: Apache-2.0

/// Keeps a leader from resigning because of a fault of the whole network that has just ended.
///
/// Blocked links are probed less and less often. So after the fault, the links between the followers may be found to
/// work before the leader's links are, and the leader would wrongly conclude that it alone is cut off.
struct LinkRetest: Sendable {
    /// When bad links cut the leader off from a majority while no other member was able to lead.
    private var strandedSince: MonotonicTime?
    /// When a cut-off leader stops waiting for new link probes, and may resign. It is set only once while the leader is
    /// cut off, which bounds the delay.
    private var end: MonotonicTime?

    /// Returns true while a cut-off leader should wait for the next probes of its links before it resigns.
    mutating func isPending(isCutOff: Bool, hasSuccessor: Bool, _ clock: HealthClock) -> Bool {
        if !isCutOff {
            self = LinkRetest()
        } else if !hasSuccessor {
            strandedSince = strandedSince ?? clock.now
        } else if let since = strandedSince.take(), end == nil, clock.now - since > clock.limit {
            // Delay the leader's resignation long enough to learn of a link that works again. Such a link is probed
            // within 3 × `clock.limit`, and the health report with the result takes less than another `clock.limit`.
            end = clock.now + clock.limit * 4
        }
        return end.map { clock.now < $0 } ?? false
    }
}
