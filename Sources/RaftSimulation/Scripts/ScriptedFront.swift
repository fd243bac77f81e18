// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The front end of a group in a scripted run. The script supplies the servers, and has clients of its own.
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
    /// Drives a new cluster from start to end, with a schedule of faults.
    package typealias Script = @Sendable (SimulatedCluster<Machine>, [DatedFault]) -> ScriptResult

    /// Creates a workload whose program creates and deletes hosted groups by itself.
    package init(features: [String] = [], script: @escaping Script) {
        self.init(front: { _ in ScriptedFront() })
        self.script = script
        self.features = features
    }

    /// Why this workload cannot run a stored profile; nil if it can.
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

/// What a script reports about its run. Every run of a script has the same names in the same order.
package struct ScriptResult: Sendable {
    package var acknowledged: Int = 0
    /// Figures for the summary line.
    package var totals: [(name: String, count: Int)] = []
    /// The script's coverage points, which replace those of a single group.
    package var points: [(name: String, count: Int)] = []
    /// Whether each feature has had an effect in the run.
    package var features: [(name: String, isExercised: Bool)] = []

    package init() {}
}
