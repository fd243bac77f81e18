// SPDX-License-Identifier: Apache-2.0

/// Maintains an upper bound on the entries that earlier runs or removed members have applied: ``CrashHistory/horizon``.
///
/// A killed run leaves no record of how far it applied the log, and a removed member cannot be asked. Both can only
/// have applied committed entries, so any read index that is obtained afterwards is an upper bound.
struct HorizonTracker: Sendable {
    private(set) var index: LogIndex?
    /// The id of the pending request for a read index, and when to send it again.
    private var request: (id: UInt64, due: MonotonicTime)?

    init(_ index: LogIndex?) { self.index = index }

    /// Discards the upper bound on applied entries, because this leader still replicates to a removed member, which may
    /// apply entries beyond the bound.
    /// - Returns: Whether ``index`` has changed.
    mutating func invalidate() -> Bool {
        request = nil
        return index.take() != nil
    }

    /// Returns the id for a read index request to send now, whose answer becomes the bound on applied entries; nil if
    /// that bound is known, or if the pending request is not yet due to be repeated.
    mutating func nextRequest(
        at now: MonotonicTime, retry: Interval, makeID: () -> UInt64
    ) -> UInt64? {
        guard index == nil, now >= request?.due ?? now else { return nil }
        request = (request?.id ?? makeID(), now + retry)
        return request?.id
    }

    /// Uses a read index as the new bound on what earlier runs have applied, if this tracker requested it.
    /// - Returns: Whether it answers this tracker's request.
    mutating func confirmed(_ id: UInt64, at readIndex: LogIndex) -> Bool {
        guard id == request?.id else { return false }
        (index, request) = (readIndex, nil)
        return true
    }
}
