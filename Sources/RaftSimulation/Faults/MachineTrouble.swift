// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A plan to partition a leader while it reads its log; see ``Fault/fallReading(within:reading:)``.
struct PlannedFall {
    let until: MonotonicTime
    let reading: Interval
}

/// The faults of a member's machine. They persist across the incarnations of the process.
struct MachineTrouble {
    /// Data that a member has lost, and cannot get back by itself.
    enum Loss {
        /// Bytes in these files are damaged. The member may not have noticed yet.
        case damaged([String])
        /// The whole data directory is erased.
        case wiped(wasFounded: Bool)
    }

    struct PlannedCrash {
        let kind: CrashKind
        let downFor: Interval
        /// The latest time at which the crash happens.
        var time: MonotonicTime
        /// True once a log write has fixed the time of the crash, so that later writes do not move it.
        var isDue = false
    }

    var loss: Loss?
    /// The paths of all files that faults have ever damaged on this member. They are kept because, after newer damage,
    /// the member's error may name a file with old damage that was harmless.
    var damagedPaths: Set<String> = []
    /// The value files among `damagedPaths`.
    var damagedValues: [String] = []
    /// Whether the member has decided to skip a command that needs a damaged value of which there is no other copy.
    var hasLostValue: Bool = false
    var plannedCrash: PlannedCrash?
    /// The kind of crash that is planned for when the member's disk has performed a set number of operations; nil if
    /// none is. See ``SimulatedDisk/stop(after:)``.
    var crashBetweenOperations: CrashKind?

    mutating func noteDamage(to paths: [String]) {
        damagedPaths.formUnion(paths)
        switch loss {
        case nil: loss = .damaged(paths)
        case .damaged(let earlier)?: loss = .damaged(earlier + paths)
        case .wiped?: break
        }
    }

    var isWiped: Bool {
        if case .wiped? = loss { return true }
        return false
    }
}
