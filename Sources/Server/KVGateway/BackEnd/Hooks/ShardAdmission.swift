// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// Decides when a request that was routed to this group may start: it checks sessions, locks and definitions.
///
/// The commands of an unsharded cluster never wait for it.
package protocol ShardAdmission: AnyObject {
    /// False in the directory.
    var isDataGroup: Bool { get }
    /// True if there is no lock, and no request that waits for one.
    var isQuiet: Bool { get }
    /// When ``resume()`` has to be called, in milliseconds.
    var nextCheck: UInt64 { get }

    /// - Returns: nil if a routed request may start.
    func admit(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer,
        _ ticket: Ticket
    ) -> Step?
    /// - Returns: nil if a blocking pop that has been woken may start.
    func admit(_ blocked: BlockedCommand) -> Step?
    /// Proposes the users, functions and scripts that a command with scripts needs.
    /// - Returns: nil if the command may be proposed.
    func prepareScripts(of command: CommandID, _ bytes: UnsafeRawBufferPointer, for ticket: Ticket)
        -> Step?
    /// Lets a client's requests run again after one was turned away.
    func beginChain(of client: Client)
    /// Ends a client's hold on new transactions, or the wait of its blocking pop.
    func release(_ client: Client)
    /// Forgets a client's waiting request, because it has been refused.
    func withdraw(_ client: Client)
    /// Schedules the waiting clients if a lock may have been released.
    func resume()
}
