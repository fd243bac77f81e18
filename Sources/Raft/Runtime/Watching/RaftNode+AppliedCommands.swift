// SPDX-License-Identifier: Apache-2.0

// The entry points to `AppliedCommands`.
extension RaftNode where Machine: ~Copyable {
    /// Returns the commands that this member executes from now on.
    ///
    /// The sequence includes every command that is proposed on any member after this call returns,
    /// and none that was acknowledged before the call. So it omits the commands that a restart
    /// replays, even if they are recorded. To get those too, use ``recordedCommands(timeout:)``.
    /// - Parameter timeout: How long to wait for the starting position, as for a linearizable read.
    /// - Throws: ``ReadError``.
    public func appliedCommands(
        timeout: Duration? = nil
    ) async throws(ReadError) -> AppliedCommands<Machine> {
        try await readAndFollow(timeout: timeout) { _ in }.commands
    }

    /// Returns the commands from the oldest one in this member's history, and then those that follow.
    ///
    /// With ``NodeConfiguration/recordsCommandsFromStart``, the history includes the commands that
    /// the member replayed at its start. It lacks those that a snapshot covered or that were
    /// evicted. ``AppliedCommands/position`` tells you where the sequence starts.
    /// - Parameter timeout: How long to wait for the member to catch up, as for a linearizable read.
    /// - Throws: ``ReadError``.
    public func recordedCommands(
        timeout: Duration? = nil
    ) async throws(ReadError) -> AppliedCommands<Machine> {
        // After the read, the member has loaded its state and has started recording.
        let latest = try await appliedCommands(timeout: timeout).position
        return AppliedCommands(position: lane.history.floor ?? latest, history: lane.history)
    }

    /// Returns the commands that this member executes, or has executed, after a position.
    ///
    /// If the member has not reached the position yet, the sequence waits. If the member no longer
    /// has the commands after it, the sequence throws ``AppliedCommandsError``. To resume after a
    /// restart, set ``NodeConfiguration/recordsCommandsFromStart``.
    /// - Parameter position: The last position that you have processed, from any member of the
    ///   same cluster.
    public func appliedCommands(after position: CommandPosition) -> AppliedCommands<Machine> {
        lane.request(.recordCommands)
        return AppliedCommands(position: position, history: lane.history)
    }

    /// Reads the state, and returns the commands that follow exactly that state.
    ///
    /// Every command is either reflected in the value or delivered by the sequence, never both.
    /// Use this method to build a view of the state, and again after an ``AppliedCommandsError``.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - timeout: How long to wait, as for any read.
    ///   - body: Computes the value. It runs on the node's event loop, so it must return quickly.
    /// - Throws: ``ReadError``.
    public func readAndFollow<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) async throws(ReadError) -> (value: Value, commands: AppliedCommands<Machine>) {
        // Requests are handled in order, so the recording of commands starts no later than the read is served.
        lane.request(.recordCommands)
        let (value, index) = try await read(consistency, timeout: timeout) { [lane] machine in
            (body(machine), lane.applier.durable?.replayEnd ?? lane.applier.index)
        }
        let position = CommandPosition(endOf: index)
        return (value, AppliedCommands(position: position, history: lane.history))
    }
}
