// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A coverage point that only runs with crashing commands can reach.
package enum CrashMark: Int, CaseIterable, Sendable {
    case diedAtCommand
    case haltNeededOperator
    case haltCouldNotSkip
    case haltAwaitedSnapshot
    case commandRetried
    case skippedByItself
    case skippedByOperator
    /// A member rebuilt its state, because it had executed a command that the group then skipped.
    case rebuiltAfterSkip

    init?(_ event: ContainmentEvent) {
        switch event.kind {
        case .halted(let halt):
            switch halt.resolution {
            case .needsOperator: self = .haltNeededOperator
            case .cannotSkip: self = .haltCouldNotSkip
            case .installingSnapshot: self = .haltAwaitedSnapshot
            case .noLeader, .waiting, .retrying, .skipping: return nil
            }
        case .retrying: self = .commandRetried
        case .rebuilding: self = .rebuiltAfterSkip
        case .skipped, .repeatRejected, .versionTooLow, .undecodable: return nil
        }
    }
}

extension NamedProfile {
    /// Like ``swarm``, with commands that crash all members or some of them.
    public static let crashing: NamedProfile = NamedProfile(
        "crashing", summary: "like swarm, with commands that crash all or some members"
    ) { seed in
        var profile: SimulationProfile = .swarm(seed: seed)
        profile.crashingCommands = 2 + Int(seed % 5)
        if seed % 4 == 0 { profile.valueFiles = .swarm(seed: seed) }
        // Allow more time to settle: when the faults end, several crashing commands may still be waiting for the
        // simulated operator to skip or fix them.
        profile.settlingTime = profile.settlingTime * 2
        return profile
    }
}
