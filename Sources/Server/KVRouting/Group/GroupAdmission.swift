// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
internal import Raft

/// Passes each routed request through a replica's checks of sessions, locks and definitions.
package final class GroupAdmission: ShardAdmission {
    package let sessions: SessionGate
    package let locks: LockQueue
    /// nil in the directory.
    package let definitions: DefinitionSync?

    package init(
        _ group: GroupNumber, _ backEnd: BackEnd, _ calls: GroupCalls, _ switchboard: Switchboard
    ) {
        sessions = SessionGate(backEnd.member, backEnd.writes, calls)
        locks = LockQueue(backEnd.member)
        definitions =
            group == .directory ? nil : DefinitionSync(backEnd.member, backEnd.writes, switchboard)
    }

    package var isDataGroup: Bool { definitions != nil }
    package var isQuiet: Bool { locks.isQuiet }
    package var nextCheck: UInt64 { locks.nextCheck }

    package func admit(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer,
        _ ticket: Ticket
    ) -> Step? {
        if details != nil || request.isTransactionStep,
            let step = unsafe sessions.admit(request, details, bytes, ticket)
        {
            return step
        }
        return unsafe locks.admit(request, details, bytes, ticket)
    }

    package func prepareScripts(
        of command: CommandID, _ bytes: UnsafeRawBufferPointer, for ticket: Ticket
    )
        -> Step?
    {
        unsafe definitions?.prepare(command, bytes, for: ticket)
    }

    package func admit(_ blocked: BlockedCommand) -> Step? { locks.admit(blocked) }
    package func beginChain(of client: Client) { locks.beginChain(of: client) }
    package func release(_ client: Client) { locks.release(client) }
    package func withdraw(_ client: Client) { locks.withdraw(client) }
    package func resume() { locks.resume() }
}
