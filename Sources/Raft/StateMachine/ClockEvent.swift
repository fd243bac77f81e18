// SPDX-License-Identifier: Apache-2.0

/// A change in the state of the clocks that an operator should know about.
public enum ClockEvent: Sendable, Hashable, CustomStringConvertible {
    /// This leader set cluster time from the members' wall clocks, after a restart of all members or as a correction.
    case setByWallClocks(ClusterTime)
    /// A problem with a clock was detected.
    case raised(ClockAlarm)
    /// The problem with a clock that was reported earlier has ended.
    case cleared

    /// The event as one line of text.
    public var description: String {
        switch self {
        case .setByWallClocks(let time): "cluster time was set to \(time) from the wall clocks"
        case .raised(let alarm): "clock alarm: \(alarm)"
        case .cleared: "clock alarm cleared"
        }
    }
}

/// A problem with a clock.
public enum ClockAlarm: Sendable, Hashable, CustomStringConvertible {
    /// When the whole cluster started, the wall clocks were ahead of the log by this many milliseconds, and
    /// ``ReplicaOptions/clockJumpLimit`` refused the jump. Cluster time continued from the last log entry.
    case jumpRefused(milliseconds: Int64)
    /// This machine's wall clock is ahead of cluster time by this many milliseconds, or behind if negative.
    case wallClockIsOff(milliseconds: Int64)

    /// The alarm's name in metrics and status output.
    public var name: String {
        switch self {
        case .jumpRefused: "jump_refused"
        case .wallClockIsOff: "wall_clock_is_off"
        }
    }

    /// What is wrong and what to do about it.
    public var description: String {
        switch self {
        case .jumpRefused(let milliseconds):
            "the wall clocks are \(milliseconds) ms ahead of the log, which exceeds the clock jump "
                + "limit, so cluster time was not moved; make the members' clocks agree, and run "
                + "RaftNode.correctClock"
        case .wallClockIsOff(let milliseconds):
            "this machine's wall clock is \(milliseconds.magnitude) ms "
                + (milliseconds < 0 ? "behind" : "ahead of")
                + " cluster time; check its time synchronization"
                + (milliseconds < 0
                    ? ""
                    : ". If the clock is right, run RaftNode.correctClock")
        }
    }
}
