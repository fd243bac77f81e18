// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Passes each routed request through a replica's checks of sessions, locks and definitions.
final class GroupAdmission: ShardAdmission {
    let sessions: SessionGate
    let locks: LockQueue
    /// nil in the directory.
    let definitions: DefinitionSync?

    init(_ group: GroupNumber, _ backEnd: BackEnd, _ calls: GroupCalls, _ switchboard: Switchboard)
    {
        sessions = SessionGate(backEnd.member, backEnd.writes, calls)
        locks = LockQueue(backEnd.member)
        definitions =
            group == .directory ? nil : DefinitionSync(backEnd.member, backEnd.writes, switchboard)
    }

    var isDataGroup: Bool { definitions != nil }
    var isQuiet: Bool { locks.isQuiet }
    var nextCheck: UInt64 { locks.nextCheck }

    func admit(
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

    func prepareScripts(of command: CommandID, _ bytes: UnsafeRawBufferPointer, for ticket: Ticket)
        -> Step?
    {
        unsafe definitions?.prepare(command, bytes, for: ticket)
    }

    func admit(_ blocked: BlockedCommand) -> Step? { locks.admit(blocked) }
    func beginChain(of client: Client) { locks.beginChain(of: client) }
    func release(_ client: Client) { locks.release(client) }
    func withdraw(_ client: Client) { locks.withdraw(client) }
    func resume() { locks.resume() }
}
