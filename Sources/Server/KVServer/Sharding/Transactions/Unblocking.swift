// SPDX-License-Identifier: Apache-2.0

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

    static func start(
        on connection: Connection, withError: Bool, completion: @escaping (Bool) -> Void
    ) {
        guard let router = connection.router, let request = router.blockingRequest,
            request.isPermitted
        else { return completion(false) }
        let reply: UInt32 = request.reply
        router.unblocking = Unblocking(reply: reply, withError: withError, completion: completion)
        request.completion = { [unowned router] in router.complete(reply, with: $0) }
        router.events.repeatToGroups(.permissionsChanged(nil))
    }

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
