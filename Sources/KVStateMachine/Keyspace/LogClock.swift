// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// How far the store has applied the log. All its databases share one.
final class LogClock {
    /// The time of the newest entry.
    @safe @exclusivity(unchecked) var time: ClusterTime = .zero
    /// See ``ClockLead``.
    @safe @exclusivity(unchecked) var lead: Int64 = 0
    /// The newest entry with a command, plus one for each later entry that has purged fields.
    ///
    /// It includes ``KVStore/revisionOffset``.
    @safe @exclusivity(unchecked) var index: LogIndex = .zero
    /// The machine version that was active at the newest entry with a command.
    @safe @exclusivity(unchecked) var version: MachineVersion = .first
    /// The active machine version according to the member. It is not part of the state, so logged commands must not use it.
    var reportedVersion: MachineVersion = .first
    /// Set while commands of a ``CallRound`` run.
    @safe @exclusivity(unchecked) var repeatable: RepeatableRun?

    func copy() -> LogClock {
        let copy: LogClock = LogClock()
        (copy.time, copy.lead, copy.index) = (time, lead, index)
        (copy.version, copy.reportedVersion) = (version, reportedVersion)
        return copy
    }
}
