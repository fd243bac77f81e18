// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A leader is to fall while it reads; see ``Fault/fallReading(within:reading:)``.
struct PlannedFall {
    let until: MonotonicTime
    let reading: Interval
}

/// What is out of order on a member's machine, over all lives of the process.
struct MachineTrouble {
    /// What a member has lost that it can't get back by itself.
    enum Loss {
        /// Bytes in these files; it may not know yet.
        case damaged([String])
        /// All of its directory.
        case wiped(wasFounded: Bool)
    }

    struct PlannedCrash {
        let kind: CrashKind
        let downFor: Interval
        /// When it comes at the latest.
        var time: MonotonicTime
        /// Whether the log lane's work has made it a time to keep.
        var isDue = false
    }

    var loss: Loss?
    /// All files that were ever damaged: what did no harm for long may be found beside what does.
    var damagedPaths: Set<String> = []
    /// The value files among them.
    var damagedValues: [String] = []
    /// Whether it has decided to skip a command that needs a value of which there is no other copy.
    var hasLostValue: Bool = false
    var plannedCrash: PlannedCrash?
    /// How the member goes down when its disk stops, see ``SimulatedDisk/stop(after:)``.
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
