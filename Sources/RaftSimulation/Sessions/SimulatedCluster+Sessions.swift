// SPDX-License-Identifier: Apache-2.0

public import Raft

// Direct calls for sessions, for tests that drive the cluster themselves.
extension SimulatedCluster where Machine: ~Copyable {
    /// Opens, renews or closes a session through a member.
    /// - Parameters:
    ///   - operation: The operation to perform.
    ///   - id: The member that receives the operation.
    public func operate(_ operation: SessionOperation, on id: MemberID) -> CallID {
        CallID(rawValue: group.sessions.operate(operation, on: member(id), for: .hand))
    }

    /// Proposes a command in a session on a member.
    /// - Parameters:
    ///   - command: The command. It must be the same in every attempt with this stamp.
    ///   - stamp: The command's identity in its session. See `ClientSession`.
    ///   - id: The member that receives the command.
    public func propose(
        _ command: Machine.Command, as stamp: SessionStamp, on id: MemberID
    ) -> CallID {
        var batch = ProposalBatch()
        batch.append(as: stamp) { Machine.write(command: command, to: &$0) }
        group.recorder?.asks([command])
        let calls = group.requests.propose(batch, on: member(id)) { _ in .hand }
        return CallID(rawValue: calls.lowerBound)
    }

    /// Returns a command's outcome, or `nil` if the member that received it has not applied it.
    public func result(of call: CallID) -> CommandOutcome<Machine.Output>? {
        machines.results[call.rawValue]
    }
}
