// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

extension Conformance {
    /// Checks that a durable state machine is deterministic, and survives restarts, crashes and snapshots.
    ///
    /// The check goes through all machine versions with their migrations, and fires the timers that become due. It leaves
    /// out the commands that need a later version than the active one.
    ///
    /// It runs in temporary directories. A crash is a copy of the files that is taken between two calls, so the check
    /// cannot tell whether a crash or a power cut within a commit is safe.
    /// - Parameters:
    ///   - machine: The state machine's type.
    ///   - environment: The value passed to each instance.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands.
    ///   - next: Generates a command. Cover all kinds of command, also invalid ones.
    ///   - state: Reads the whole state, without the metadata.
    /// - Returns: The first violation, or `nil` if there is none.
    /// - Throws: Nothing. An error of `state` is a violation.
    public static func failure<Machine: DurableStateMachine>(
        of machine: Machine.Type, environment: Machine.Environment, seed: UInt64 = 1,
        commands count: Int = 300,
        _ next: (inout SplitMix64) -> Machine.Command,
        state: @escaping (Machine) throws -> some Equatable
    ) -> SimulationFailure? {
        var random: SplitMix64 = SplitMix64(seed: seed)
        let commands: [Machine.Command] = (0..<max(0, count)).map { _ in next(&random) }
        do {
            let root: String = try FileTree.makeTemporary()
            defer { FileTree.discard(root) }
            try DurableExamination(in: root, environment, commands, random, state).run()
            return nil
        } catch {
            return error as? SimulationFailure
                ?? SimulationFailure(
                    "a state machine throws only for a fault of its member", found: "\(error)",
                    expected: "no error",
                    cause:
                        "An error of apply stops each member twice before the group skips the command. An error of a snapshot lets the log grow, and any other error stops the member at every start.",
                    fix:
                        "Return the error of an invalid command in its output. Allow the deletion of absent metadata, reads during a snapshot, and any directory that a crash leaves behind."
                )
        }
    }

    /// Checks a durable state machine without an environment.
    /// - Parameters:
    ///   - machine: The state machine's type.
    ///   - seed: The seed for all random choices.
    ///   - count: The number of commands.
    ///   - next: Generates a command. Cover all kinds of command, also invalid ones.
    ///   - state: Reads the whole state, without the metadata.
    /// - Returns: The first violation, or `nil` if there is none.
    /// - Throws: Nothing. An error of `state` is a violation.
    public static func failure<Machine: DurableStateMachine>(
        of machine: Machine.Type, seed: UInt64 = 1, commands count: Int = 300,
        _ next: (inout SplitMix64) -> Machine.Command,
        state: @escaping (Machine) throws -> some Equatable
    ) -> SimulationFailure? where Machine.Environment == Void {
        failure(of: machine, environment: (), seed: seed, commands: count, next, state: state)
    }
}
