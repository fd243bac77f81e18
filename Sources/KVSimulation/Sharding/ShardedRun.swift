// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// One randomized run of a sharded cluster: clients, an operator and faults, then healing and the final checks.
package enum ShardedRun {
    /// The time for which faults are injected and the plan changes.
    private static var duration: Interval { .seconds(10) }

    /// Runs `raftsim sharded`.
    /// - Returns: The exit code.
    package static func main(_ arguments: [String]) -> Int32 {
        SeedCommand(name: "raftsim sharded") { run(seed: $0, trace: $1) }.run(arguments)
    }

    /// - Parameter trace: Receives a line for every fault, call, step of a move and event of a member.
    static func run(seed: UInt64, trace: ((String) -> Void)? = nil) -> SeedOutcome {
        var random: SplitMix64 = SplitMix64(seed: seed).split("sharded")
        let cluster: ShardedCluster = ShardedCluster(
            .draw(&random), random: random.split("cluster"))
        let scheduler: Scheduler = cluster.scheduler
        scheduler.trace = trace
        scheduler.log("\(cluster.settings)")
        let isCalm: Bool = random.isOne(in: 10)
        let workloads: ShardedWorkloads = ShardedWorkloads(
            cluster, isCalm: isCalm, random: random.split("clients"))
        let faults: ClusterFaults = ClusterFaults(
            cluster, isCalm: isCalm, random: random.split("faults"))
        let admin: ClusterOperator = ClusterOperator(
            cluster, faults, random: random.split("operator"))
        let lateSteps: LateSteps = LateSteps(cluster, random: random.split("steps"))
        lateSteps.isActive = random.isOne(in: 2)
        cluster.groups.onChange = {
            [unowned workloads, unowned faults, unowned lateSteps] old, new in
            lateSteps.observe(old, new)
            if let move = new.outgoing, move != old?.outgoing { workloads.prefer(move.slots) }
            if new.outgoing != old?.outgoing || new.incoming?.stage != old?.incoming?.stage {
                faults.aim(at: new.group)
            }
        }

        cluster.startAll()
        workloads.start()
        faults.start()
        admin.start()
        for _ in 0..<10 {
            scheduler.run(for: Interval(nanoseconds: duration.nanoseconds / 10))
            if random.isOne(in: 2) { workloads.interruptWatcher() }
        }
        scheduler.log("all faults end")
        (admin.isActive, lateSteps.isActive) = (false, false)
        faults.heal()
        workloads.stop()
        // Commands that were in doubt, and timeouts of connections, end within this time.
        scheduler.run(for: .seconds(4))
        if SettlementChecker(cluster: cluster).settle() { workloads.finish() }
        cluster.groups.onChange = nil
        return withExtendedLifetime((admin, lateSteps)) {
            SeedOutcome(
                failure: scheduler.violations.first, traceHash: scheduler.traceHash,
                counts: [
                    ("events", scheduler.eventCount),
                    ("virtual_seconds", Int(scheduler.now.nanoseconds / 1_000_000_000)),
                    ("calls", workloads.answeredCount), ("faults", faults.count),
                    ("moves", cluster.groups.releasedCount),
                    ("aborted_moves", cluster.groups.abortedCount),
                ])
        }
    }
}
