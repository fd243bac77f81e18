// SPDX-License-Identifier: Apache-2.0

/// Decides when to write the ``PromiseFile``, which lets a member keep a lease promise after a restart with other settings.
///
/// Invariant: the file names at least the length of every promise that may still be running. So a longer promise is
/// recorded before it is made, and a shorter one only after the promises of the previous run have ended.
struct PromiseRecorder: Sendable {
    /// The earliest time of the next write; nil if none is needed, or one is in progress.
    private(set) var deadline: MonotonicTime?
    /// The promise length that the file is known to record.
    private var recorded: Interval = .seconds(0)
    private var isWriting: Bool = false
    /// The length of the promises of this run.
    let length: Interval

    init(length: Interval) { self.length = length }

    /// True if the member may tell a leader of its promises.
    var mayPromise: Bool { recorded >= length }

    /// Records the promise length that a recovery has read from the file.
    mutating func recovered(_ found: Interval, at now: MonotonicTime) {
        (recorded, isWriting) = (found, false)
        deadline = found > length ? now + found : nil
    }

    /// Schedules a write if the file does not cover this run's promises yet. Call it when the member uses leases.
    mutating func prepare() {
        if !mayPromise, !isWriting { deadline = deadline ?? .zero }
    }

    /// - Returns: True if ``length`` is to be written now.
    @inline(__always)
    mutating func takeWrite(at now: MonotonicTime) -> Bool {
        guard let due = deadline, now >= due else { return false }
        (deadline, isWriting) = (nil, true)
        return true
    }

    mutating func written(hasSucceeded: Bool, at now: MonotonicTime) {
        isWriting = false
        if hasSucceeded { recorded = length } else { deadline = now + .seconds(1) }
    }
}
