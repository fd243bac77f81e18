// SPDX-License-Identifier: Apache-2.0

internal import KVClient
internal import KVGateway
internal import Raft
internal import RaftSimulation

extension NamedProfile {
    /// Adds the named coverage points that `raftsim coverage` expects of this profile.
    ///
    /// Each branch that handles an unknown outcome belongs to one profile, which reaches it within 100 seeds. A stored
    /// case can name any other point.
    var requiringPoints: NamedProfile {
        var profile: NamedProfile = self
        profile.requiredPoints =
            switch name {
            case "swarm":
                Self.libraryDoubts.map(\.rawValue) + Self.clientDoubts.map(\.rawValue)
            case "crashing": [RaftCoveragePoint.skipInDoubt.rawValue]
            case "upkeep":
                Self.retention.map(\.rawValue) + [RaftCoveragePoint.repairedAfterSnapshot.rawValue]
            case "doubts":
                ServerCoveragePoint.allCases.filter {
                    ![.nextRoundBegan, .lockMetDuringUpgrade].contains($0)
                }.map(\.rawValue)
                    + [ClientCoveragePoint.clientScriptInDoubt.rawValue]
            case "commands": [ServerCoveragePoint.nextRoundBegan.rawValue]
            case _: []
            }
        return profile
    }

    private static var libraryDoubts: [RaftCoveragePoint] {
        Array(RaftCoveragePoint.allCases.prefix { $0 != .skipInDoubt })
    }

    private static var clientDoubts: [ClientCoveragePoint] {
        ClientCoveragePoint.allCases.filter { $0 != .clientScriptInDoubt }
    }

    private static var retention: [SimulatorCoveragePoint] {
        Array(SimulatorCoveragePoint.allCases.drop { $0 != .heldEntriesShipped })
    }
}
