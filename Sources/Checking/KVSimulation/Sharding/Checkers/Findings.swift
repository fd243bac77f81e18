// SPDX-License-Identifier: Apache-2.0

internal import RaftSimulation

/// A situation that the seeds of `raftsim sharded` should reach.
enum NodeCoveragePoint: CaseIterable {
    case replicaAdded, replicaDeleted, replicaLost, diedChangingDirectory
    case nodeAdded, nodeRemoved, removalRefused, commandsBackToBack, commandWhileNodeDown,
        volumeCameBack
    case evictionDuringMove, diskFreed, replicaCameBack, deadNodeReplaced, backupAtOneTime
    case allClocksStepped, groupsHadDifferentTimes, groupRestartedAfterStep, permissionsRevoked
    case lockAborted, moveWaitedForLock, workersServed
    case shardedWithDatabases, databaseLeftDirectory, databaseMoved, databaseThawed,
        evictionInDatabase
    case commitAcrossDatabases, databaseLocked, coinsCounted, flushRepeated
    case writeDuringQuery, writeDuringShardedQuery, writeDuringLongRead
    /// A result was right for a state that an acknowledged write had replaced before the reply.
    case queryOfOldState, longReadOfOldState

    /// True if only runs with ``Hazard/longReads`` are expected to reach it.
    var needsLongReads: Bool {
        [
            .writeDuringQuery, .writeDuringShardedQuery, .writeDuringLongRead, .queryOfOldState,
            .longReadOfOldState,
        ].contains(self)
    }
}

/// Owns what one run has reached: features and coverage points.
final class Findings {
    /// Selects the coverage points that the run reports.
    var hasLongReads: Bool = false

    private var exercised: Set<Feature> = []
    private var counts: [NodeCoveragePoint: Int] = [:]

    /// Notes that a feature has had an effect that a checker has seen.
    func exercise(_ feature: Feature) { exercised.insert(feature) }

    func reach(_ point: NodeCoveragePoint) { counts[point, default: 0] += 1 }

    var result: ScriptResult {
        var result: ScriptResult = ScriptResult()
        result.points = NodeCoveragePoint.allCases.filter { $0.needsLongReads == hasLongReads }.map
        { ("\($0)", counts[$0, default: 0]) }
        guard !hasLongReads else { return result }
        result.features = Feature.allCases.map { ($0.rawValue, exercised.contains($0)) }
        return result
    }
}

extension SimulationReport {
    /// How often the run has reached a coverage point of cold values. A run without them has no counts.
    func count(of mark: ValueMark) -> Int { valueMarks.dropFirst(mark.rawValue).first ?? 0 }
}
