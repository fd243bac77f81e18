// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The client-facing side of a Raft group in a run that a test script drives. The script supplies
/// the servers, and has clients of its own.
package final class ScriptedFront<Machine: StateMachine & ~Copyable>: SimulatedFront<Machine> {
    private final class Placeholder: SimulatedUser {
        func take(_ event: UserEvent, _ turn: inout UserTurn) {}
    }

    package var serverFactory: (MemberID, MonotonicTime) -> SimulatedServer<Machine>? = { _, _ in
        nil
    }
    /// Called for each entry when it is committed, after the reference state machine has applied it.
    package var onCommit: (LogEntry) -> Void = { _ in }

    package override func makeServer(on member: MemberID, at now: MonotonicTime) -> SimulatedServer<
        Machine
    > { serverFactory(member, now) ?? SimulatedServer() }

    package override func makeUser(_ number: Int, _ profile: ClientProfile) -> any SimulatedUser {
        Placeholder()
    }

    override func committed(_ entry: LogEntry, _ outputs: [AppliedCommand<Machine.Output>]) {
        onCommit(entry)
    }
}

extension SimulationWorkload where Machine: ~Copyable {
    /// A test script that drives a new simulated cluster from start to end, with a schedule of faults.
    package typealias Script = @Sendable (SimulatedCluster<Machine>, [DatedFault]) -> ScriptResult

    /// Creates a workload that a script drives. The program under test creates and deletes the additional Raft groups
    /// on the hosts by itself.
    package init(features: [String] = [], script: @escaping Script) {
        self.init(front: { _ in ScriptedFront() })
        self.script = script
        self.features = features
    }

    /// Returns why this workload cannot run the profile of a stored case, or nil if it can.
    func problem(with profile: SimulationProfile) -> String? {
        guard profile.features.first == features.first else {
            return profile.features.first.map { "the case is for '\($0)'" }
                ?? "the case is for a simulator of one group"
        }
        if let unknown = profile.features.first(where: { !features.contains($0) }) {
            return "unknown feature '\(unknown)'"
        }
        guard script != nil, profile.hostedGroups > 0 || profile.crashingCommands > 0 else {
            return nil
        }
        return "this simulator does not support hostedGroups or crashingCommands"
    }
}

/// What a scripted workload reports about its run. Every run of a script lists the same totals, coverage points and
/// features in the same order.
package struct ScriptResult: Sendable {
    package var acknowledged: Int = 0
    /// Named counts that the command line adds up over all seeds and prints in its summary line.
    package var totals: [(name: String, count: Int)] = []
    /// How often each of the script's coverage points was reached. The coverage report lists them instead of the
    /// simulator's built-in points, which describe a single Raft group.
    package var points: [(name: String, count: Int)] = []
    /// For each optional feature of the script, whether it has had an effect in the run.
    package var features: [(name: String, isExercised: Bool)] = []

    package init() {}
}
