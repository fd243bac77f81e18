// SPDX-License-Identifier: Apache-2.0

/// Keeps a leader from resigning because of a fault of the whole network that has just ended.
///
/// Probes back off on blocked links. So the links between the others may be found to work again before the leader's are.
struct LinkRetest: Sendable {
    /// When the leader became cut off with no other member able to lead.
    private var strandedSince: MonotonicTime?
    /// The end of the wait for new probes. It is set only once while the leader is cut off, which bounds the delay.
    private var end: MonotonicTime?

    /// - Returns: True while the leader should wait for the next probes of its links.
    mutating func isPending(isCutOff: Bool, hasSuccessor: Bool, _ clock: HealthClock) -> Bool {
        if !isCutOff {
            self = LinkRetest()
        } else if !hasSuccessor {
            strandedSince = strandedSince ?? clock.now
        } else if let since = strandedSince.take(), end == nil, clock.now - since > clock.limit {
            // A link that works again is probed within three times `limit`, and its report takes less than one more.
            end = clock.now + clock.limit * 4
        }
        return end.map { clock.now < $0 } ?? false
    }
}
