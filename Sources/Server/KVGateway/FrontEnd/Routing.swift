// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP
package import Raft

/// Connects one front end to the groups of a sharded cluster.
package protocol FrontEndLinks: AnyObject {
    /// True if the next iteration must follow without sleeping.
    var hasWork: Bool { get }
    /// When ``receive()`` has to be called, in milliseconds.
    var nextCheck: UInt64 { get }

    func makeRouting(for connection: Connection, _ kind: FrontEnd.Kind) -> any ConnectionRouting

    /// Follows a new view, which may route or authorize differently.
    func viewChanged(from old: MemberView)

    /// Processes what has arrived, and sends the requests again whose time has come.
    func receive()

    /// Sends the batches.
    /// - Parameter isFlushed: True if the connections have reported their backlog, so replies can be acknowledged.
    func send(isFlushed: Bool)
}

/// Sends one connection's requests to the groups of a sharded cluster.
///
/// The usual handlers run every command. ``prepare(_:_:as:)`` chooses the target before them, and ``take(_:_:)`` gets
/// the request that they make.
package protocol ConnectionRouting: AnyObject {
    /// The target of the command that is being started.
    var target: RequestTarget { get set }
    /// True if the client is never sent to another node: it knows nothing of slots, or has sent `KV.FORWARD`.
    var forwards: Bool { get set }
    /// Set by `KV.GROUP SELECT`.
    var selectedGroup: GroupNumber? { get set }
    /// True if a log command for the directory may be unanswered.
    var hasDirectoryCommand: Bool { get set }
    /// True if no request for a group is unanswered.
    var isIdle: Bool { get }
    var hasLongRequest: Bool { get }
    /// True if writes of the client may wait in the front end because of routing.
    var holdsWrites: Bool { get }
    /// The approximate memory of the kept requests and events.
    var byteCount: Int { get }

    // MARK: Requests

    /// - Returns: nil if the command's handler is to run.
    func prepare(_ id: CommandID, _ arguments: RequestArguments, as identity: CommandIdentity)
        -> Step?

    /// Sends a request whose bytes end the outbox's payload to ``target``.
    /// - Returns: False if the caller has to send it to the member's own back end.
    func take(_ request: Request, _ details: RequestDetails?) -> Bool

    /// Repeats a notice to the groups, if it concerns them.
    func repeatToGroups(_ notice: Notice)

    /// - Returns: False if the value was lent by the member's own back end.
    func endLoan(_ loan: UInt64) -> Bool

    /// Call it after the connection's output has been written.
    func flushed()

    // MARK: Commands that differ in a sharded cluster

    /// What the lifetime of a new session needs in addition.
    var sessionAllowance: Interval { get }
    /// True if the keys of the transaction are in one group, which is above a node's memory limit.
    var isTransactionGroupFull: Bool { get }

    /// Runs a command after `MULTI` at once, and keeps its reply for the reply to `EXEC`.
    /// - Returns: nil if the command has to be queued.
    func runAhead(_ id: CommandID, _ arguments: RequestArguments) -> Step?

    /// `CLUSTER`
    /// - Returns: nil if the subcommand is the same without sharding.
    func cluster(_ arguments: RequestArguments) -> Step?

    /// `KV.WATCH`
    /// - Parameter revision: The argument of `SINCE`, or nil.
    func watchChanges(prefix: [UInt8], since revision: String?) -> Step

    /// `CLIENT UNBLOCK` for this connection.
    /// - Parameter completion: Called with false if the connection was not blocked, or has received an element first.
    func unblock(withError: Bool, completion: @escaping (Bool) -> Void)

    /// `CLIENT TRACKING ON`
    func startTracking(_ settings: TrackingSettings)

    /// Tells a group what the request that has just been sent reads.
    func track(_ tracked: TrackedRequest, isTraced: Bool)
}

/// The second request of a command, which is sent if the first one succeeds.
package protocol FollowUpRequest: AnyObject {
    var byteCount: Int { get }

    /// - Parameter number: The reply that the client is still owed.
    func send(as number: UInt32, on connection: Connection)
}

/// Where a request goes in a sharded cluster.
package enum RequestTarget: Equatable {
    /// To this node's back end of the directory, as in an unsharded cluster.
    case directory
    /// The same, for a change of users, functions or scripts. Its reply waits until the change has spread.
    case definitions(DefinitionScope)
    /// To the directory, but in order with the requests for keys: a `PUBLISH` within a pipeline.
    case message
    case slot(UInt16)
    /// To the groups of its keys, which are in several slots.
    case keys
    /// To all groups, or for a cluster client to those that this node leads.
    case allGroups
    /// To the groups that the connection has written to.
    case writtenGroups
    /// To this node's replica of a group.
    case replica(GroupNumber)
}
