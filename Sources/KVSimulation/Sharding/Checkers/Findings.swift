// SPDX-License-Identifier: Apache-2.0

internal import RaftSimulation

/// A fault of kvd that is not fixed yet. A run that shows it counts as an expected failure.
///
/// The profile with the same name makes it a real failure, which you can replay and shrink. `raftsim sharded coverage`
/// fails if no seed shows it, so delete the case together with the fault.
enum KnownFault: String, CaseIterable {
    case diskStaysFull = "disk-stays-full"
}

/// A situation that the seeds of `raftsim sharded` should reach.
enum NodeCoveragePoint: CaseIterable {
    case replicaAdded, replicaDeleted, replicaLost, diedChangingDirectory
    case nodeAdded, nodeRemoved, removalRefused, commandsBackToBack, commandWhileNodeDown,
        volumeCameBack
    case evictionDuringMove, diskFreed, replicaCameBack, deadNodeReplaced, backupAtOneTime
}

/// Owns what one run has reached: features, coverage points and known faults.
final class Findings {
    /// Runs the checks that need no settled cluster.
    var beforeEnding: (() -> Void)?

    private let profile: SimulationProfile
    private let scheduler: Scheduler
    private var exercised: Set<Feature> = []
    private var counts: [NodeCoveragePoint: Int] = [:]
    private var faults: Set<KnownFault> = []

    init(_ profile: SimulationProfile, _ scheduler: Scheduler) {
        self.profile = profile
        self.scheduler = scheduler
    }

    /// Notes that a feature has had an effect that a checker has seen.
    func exercise(_ feature: Feature) { exercised.insert(feature) }

    func reach(_ point: NodeCoveragePoint) { counts[point, default: 0] += 1 }

    /// Reports a violated property.
    /// - Parameter fault: The known fault that explains it, if any.
    func report(_ property: String, found: String, expected: String, as fault: KnownFault?) {
        guard !scheduler.isOver else { return }
        guard let fault, !profile.features.contains(fault.rawValue) else {
            return scheduler.fail(
                SimulationFailure(property: property, found: found, expected: expected))
        }
        scheduler.log("expected failure \(fault.rawValue): \(found)")
        faults.insert(fault)
        endRun()
    }

    /// Ends a run whose cluster cannot be expected to settle.
    func endRun() {
        beforeEnding.take()?()
        scheduler.stop()
    }

    var result: ScriptResult {
        var result: ScriptResult = ScriptResult()
        result.points = NodeCoveragePoint.allCases.map { ("\($0)", counts[$0, default: 0]) }
        result.features = Feature.allCases.map { ($0.rawValue, exercised.contains($0)) }
        result.expectedFailures = KnownFault.allCases.map {
            ($0.rawValue, faults.contains($0))
        }
        return result
    }
}
