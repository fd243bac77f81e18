// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The data for a timeline of a simulated run: roles, messages, disk jobs, client calls and faults.
///
/// A recording is a plain value, independent of the run that produced it. All times are measured
/// from the start of the simulation. See ``SimulatedCluster/record(_:)`` and
/// ``html(title:replayCommand:)``.
public struct SimulationRecording: Sendable {
    /// Limits on the size of a recording. The most recent items of each kind are kept.
    public struct Limits: Hashable, Sendable {
        /// The maximum number of messages between members that a recording keeps.
        public var messages = 60_000
        /// The maximum number of samples of the members' log positions that a recording keeps.
        public var samples = 60_000
        /// The maximum number of client calls that a recording keeps.
        public var calls = 20_000
        /// The maximum number of disk jobs that a recording keeps.
        public var diskJobs = 20_000
        /// The maximum number of member state changes, of faults and of notable events that a
        /// recording keeps, each counted separately.
        public var others = 10_000
        /// The period to keep before the end of the recording, or `nil` to keep all of it.
        public var window: Interval?

        /// Creates limits that fit a one-minute run into a page of a few megabytes.
        public init() {}

        /// Creates the default limits, keeping only the end of the run.
        /// - Parameter window: The period to keep before the end of the recording.
        public init(window: Interval) { self.window = window }
    }

    /// A summary of the older items that a recording dropped from one of its lists because of its size limits.
    public struct Omission: Hashable, Sendable {
        /// The name of the recording's list from which items were dropped, such as `messages`.
        public let what: String
        /// The number of items that were dropped from the recording's list.
        public let count: Int
        /// The time from which the recording's list is complete. Only earlier items were dropped.
        public let before: Interval
    }

    /// A property violation and its time.
    public struct Failure: Hashable, Sendable {
        /// The time at which the violation was detected.
        public let time: Interval
        /// The property, with the actual and expected results.
        public let failure: SimulationFailure
    }

    /// The seed of the run.
    public let seed: UInt64
    /// The ids of all members, in order.
    public let members: [MemberID]
    /// The time at which the recording starts. Earlier items are omitted.
    public let begin: Interval
    /// The time at which the recording ends.
    public let end: Interval
    /// The number of events in the whole run.
    public let events: Int
    /// The number of calls answered in the whole run.
    public let acknowledged: Int
    /// The number of faults injected in the whole run.
    public let faultCount: Int
    /// The hash of the whole run's trace.
    public let traceHash: UInt64

    /// The periods that the members spent in each Raft role or lifecycle state, ordered by start time.
    public internal(set) var states: [StateSpan] = []
    /// The samples of the members' log positions, in time order.
    public internal(set) var progress: [Progress] = []
    /// The messages between members, in the order in which they were sent.
    public internal(set) var messages: [Message] = []
    /// The disk jobs, ordered by start time.
    public internal(set) var diskJobs: [DiskJob] = []
    /// The client calls, in the order in which they were made.
    public internal(set) var calls: [Call] = []
    /// The faults, ordered by start time.
    public internal(set) var faults: [FaultSpan] = []
    /// The notable events, such as starts, crashes and elections, in time order.
    public internal(set) var notes: [Note] = []
    /// Summaries of the older items that were dropped because of the recording's size limits.
    public internal(set) var omissions: [Omission] = []
    /// The property violation, if any.
    public internal(set) var failure: Failure?
}
