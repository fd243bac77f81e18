// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// A `CLIENT UNBLOCK` for a command that waits in the groups of a sharded cluster, until that command is answered.
///
/// The command is withdrawn as if it had lost its permission, and gets another reply in place of that error.
struct Unblocking {
    /// The number of the command's reply.
    let reply: UInt32
    let withError: Bool
    /// Called with false if the connection was not blocked, or has received an element first.
    let completion: (Bool) -> Void

    /// - Returns: The reply for the command. An element that it has already taken stays its reply.
    func finish(with reply: Reply) -> Reply {
        var isUnblocked: Bool = reply.isTurnedAway || reply.success?.isNull == true
        if case .refused(Array(ErrorText.permissionsChanged.utf8)) = reply { isUnblocked = true }
        completion(isUnblocked)
        guard isUnblocked else { return reply }
        return withError ? .refused(Array(ErrorText.unblocked.utf8)) : .output(.noArray)
    }
}

extension Reply {
    /// For a request that is no longer permitted.
    static var withdrawn: Reply { .refused(Array(ErrorText.permissionsChanged.utf8)) }
}
