// SPDX-License-Identifier: Apache-2.0

/// Decides when to write the ``PromiseFile``, which lets a member keep a lease promise after a restart with other settings.
///
/// Invariant: the file names at least the length of every promise that may still be running. So a longer promise is
/// recorded before it is made, and a shorter one only after the promises of the previous run have ended.
struct PromiseRecorder: Sendable {
    /// The earliest time of the next write of the lease promise file; nil if none is needed, or one is in progress.
    private(set) var deadline: MonotonicTime?
    /// The length of lease promises that is known to be recorded on disk.
    private var recorded: Interval = .seconds(0)
    private var isWriting: Bool = false
    /// How long each lease promise of this incarnation keeps the member from voting.
    let length: Interval

    init(length: Interval) { self.length = length }

    /// True if the member may send a leader lease promises, because their length is recorded on disk.
    var mayPromise: Bool { recorded >= length }

    /// Notes the length of lease promises that a recovery has read from disk. If it exceeds the current length, a
    /// rewrite is scheduled for when the earlier promises have ended.
    mutating func recovered(_ found: Interval, at now: MonotonicTime) {
        (recorded, isWriting) = (found, false)
        deadline = found > length ? now + found : nil
    }

    /// Schedules a write of the lease promise length if the one on disk is too short. Call it when the
    /// member uses leases.
    mutating func prepare() {
        if !mayPromise, !isWriting { deadline = deadline ?? .zero }
    }

    /// Returns true if the length of lease promises is to be written to disk now, and marks that write as in progress.
    @inline(__always)
    mutating func takeWrite(at now: MonotonicTime) -> Bool {
        guard let due = deadline, now >= due else { return false }
        assert(!isWriting, "only one write of the promise file may be in progress")
        (deadline, isWriting) = (nil, true)
        return true
    }

    mutating func written(hasSucceeded: Bool, at now: MonotonicTime) {
        isWriting = false
        if hasSucceeded { recorded = length } else { deadline = now + .seconds(1) }
    }
}
