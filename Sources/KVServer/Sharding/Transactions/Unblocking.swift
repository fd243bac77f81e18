// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Runs `CLIENT UNBLOCK` for a command that waits in the groups of a sharded cluster. It owns nothing.
///
/// The command is withdrawn as if it had lost its permission, and gets another reply in place of that error.
enum Unblocking {
    /// - Returns: False if the connection is not waiting.
    static func unblock(_ connection: Connection, withError: Bool) -> Bool {
        guard let router = connection.router, let request = router.blockingRequest,
            request.isPermitted
        else { return false }
        request.unblockReply =
            withError ? .refused(Array(ErrorText.unblocked.utf8)) : .output(.noArray)
        request.completion = { [unowned router, unowned request] in
            router.complete(request.reply, with: reply(to: request, for: $0))
        }
        router.events.repeatToGroups(.permissionsChanged(nil))
        return true
    }

    /// The reply for a blocking command that may have been unblocked. An element that it has already taken stays its reply.
    static func reply(to request: RoutedRequest, for reply: Reply) -> Reply {
        guard let unblocked = request.unblockReply else { return reply }
        if case .refused(Array(ErrorText.permissionsChanged.utf8)) = reply { return unblocked }
        return reply.isTurnedAway || reply.success?.isNull == true ? unblocked : reply
    }
}

extension Reply {
    /// For a request that is no longer permitted.
    static var withdrawn: Reply { .refused(Array(ErrorText.permissionsChanged.utf8)) }
}
