// SPDX-License-Identifier: Apache-2.0

/// What a member has verified of its files, and what it has found and repaired, since it started.
///
/// A *finding* is one damaged value, snapshot file or log segment, or one report of damage by a ``DurableStateMachine``.
public struct DiskHealth: Hashable, Sendable {
    /// The part of the current scrub (a check of all files for damage) that is done, in percent, or `nil` if none is
    /// running or requested.
    public var scrubPercent: Int?
    /// The number of full scrubs that have finished.
    public var scrubCount: Int = 0
    /// The time since the last full scrub finished, also before a restart.
    ///
    /// If there has been none, it is the time since the member first started with scrubs enabled.
    public var scrubAge: Interval = Interval(nanoseconds: 0)
    /// The number of bytes that scrubs have read.
    public var scrubbedBytes: Int = 0
    /// The number of findings.
    public var foundCount: Int = 0
    /// The number of damaged values and files that were repaired, or that the member no longer needs.
    public var repairedCount: Int = 0
    /// The number of damaged values and files whose repair is in progress.
    public var repairingCount: Int = 0
    /// The number of damaged values and files whose repair has failed so far. The member keeps trying.
    public var unrepairedCount: Int = 0
    /// The size of the values that this member has sent to repair others, in bytes.
    public var sentBytes: Int = 0
    /// The size of the values that this member has received from others for repairs, in bytes.
    public var receivedBytes: Int = 0

    /// Creates figures that are all zero.
    public init() {}
}
