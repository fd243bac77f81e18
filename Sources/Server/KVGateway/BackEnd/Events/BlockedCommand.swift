// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import Raft

/// Owns one blocking command, from its arrival until its reply.
package final class BlockedCommand {
    /// The state of a blocking command between its arrival and its reply.
    enum Stage {
        /// A read has yet to show whether there is an element.
        case checking
        /// There is nothing for the client.
        case waiting
        /// There may be something. The command is to be proposed, or answered if it only reads.
        case woken
        /// The command is being proposed or answered.
        case running
        /// The client has been told that it is its turn, and keeps its position while it runs the command across groups.
        case notified
    }

    package let ticket: Ticket
    let command: LogCommand
    let details: LogDetails?
    /// The command in its log format.
    var bytes: [UInt8]
    var keys: [AwaitedKey]
    /// The type that the keys must have.
    let type: DataType
    /// How many of a key's elements the command may take.
    let share: Int
    /// Its position in the order of arrival.
    let number: UInt64
    /// When it times out, in milliseconds on the monotonic clock; the maximum for never.
    var deadline: UInt64
    var stage = Stage.checking
    /// Set while a check waits for values from the disk: the consistency with which to repeat it.
    var pendingCheck: ReadConsistency?
    var lease: ValueLease?
    /// True once an element has been assigned to it, so that the commands behind it do not count against it.
    var wasChosen: Bool = false
    /// True if `CLIENT UNBLOCK … ERROR` has ended it.
    var endsWithError = false
    /// True once its user has lost a permission that it needs.
    var isRevoked: Bool = false
    /// The user that it was last checked for; nil on a link, where the group checks the version of the users.
    private var user: User?
    /// Equal for commands that wait for the same keys in any order; nil unless it has a ``turn``.
    var keySignature: Int?
    /// Set if the command has keys in other groups too, and only queues here.
    var turn: TurnRequest?
    /// The consumer of an `XREADGROUP`, until ``ConsumerHeartbeats`` has recorded it.
    var consumer: [UInt8]?

    init(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: [UInt8], _ request: BlockingRequest,
        _ ticket: Ticket,
        number: UInt64, now: UInt64
    ) {
        self.ticket = ticket
        self.command = command
        self.details = details
        self.bytes = bytes
        self.number = number
        keys = request.awaitedKeys(in: command.id.database)
        type = request.type
        share = request.share
        user = ticket.client.outbox.isLink ? nil : request.user
        consumer = request.consumer
        deadline = request.timeout == 0 ? .max : now + UInt64(request.timeout)
    }

    /// True for `XREAD`, which takes nothing.
    var isRead: Bool { command.id.kind == .read && turn == nil }

    /// The keys that it uses in this group.
    package var commandKeys: CommandKeys {
        guard turn == nil else {
            return CommandKeys(names: keys.map(\.key))
        }
        return unsafe bytes[LogCommand.headerBytes...].withUnsafeBytes {
            unsafe CommandKeys(of: command.id, $0)
        }
    }

    /// True if it has a session stamp, and so can be proposed only once.
    var isStamped: Bool { details != nil }

    /// - Parameter user: nil if the connection has no user any more.
    func recheck(as user: User?) {
        self.user = user
        let request: Request = Request(
            reply: ticket.reply, version: ticket.version, bytes: bytes.indices, body: .log(command))
        // A front end tells a group only of a command that it has withdrawn.
        guard let user, !ticket.client.outbox.isLink,
            unsafe bytes.withUnsafeBytes({ unsafe request.isPermitted(for: user, $0) })
        else { return isRevoked = true }
    }

    /// Takes a change of users that its front end may not have seen yet.
    func recheck(among users: UserTable) {
        guard let user else { return }
        let current: User? = users.user(named: user.name)
        if current !== user { recheck(as: current) }
    }

    /// True if it has to wait until an earlier command has its element, so that the clients get the elements in their order.
    ///
    /// A command across groups takes longer than others. Those with the same keys run as one batch.
    func mustFollow(_ earlier: BlockedCommand) -> Bool { keySignature != earlier.keySignature }

    /// Makes it a command that only queues here, for some of its keys.
    func queue(for turn: TurnRequest, at now: UInt64) {
        self.turn = turn
        keySignature = keys.reduce(0) { $0 + Int($1.key.slot) }
        keys = turn.keyIndexes.compactMap { keys.dropFirst(Int($0)).first }
        deadline = turn.milliseconds == 0 ? .max : now + UInt64(turn.milliseconds)
    }
}
