// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
package import Raft

/// Everything that a front end sends to the back end at once.
package final class RequestBatch: @unchecked Sendable {
    /// False if the batch has only statistics and acknowledgements, which can wait until the back end wakes up anyway.
    package var isUrgent = false

    /// For a batch on a link, the receiver sets this to the link's index in its ``ClientTable``.
    package var frontEnd: Int
    package var header = BatchSequence.Header()
    /// The order of everything in the batch.
    package var entries: [Entry] = []
    package var messages: [Message] = []
    /// The encoded commands that the requests refer to.
    package var payload = ByteWriter()
    /// What the front end has counted since its previous batch.
    var statistics = GatewayStatistics()
    var commands = CommandReport()
    var audited: [AuditRecord] = []
    var usage = FrontEndUsage()
    /// On a link: the directory's log index of the ``Definitions`` that the front end has seen.
    package var directoryIndex: UInt64 = 0

    /// The number of requests in the payload, including those that went to a group instead.
    var requestCount: Int { max(entries.count, Int(statistics.commandsProcessed)) }

    /// One item of the batch: a request, or a placeholder for a message. It is a plain value, so that the common
    /// requests cost no reference counting.
    package enum Entry {
        case request(slot: UInt32, Request)
        /// The next of the ``RequestBatch/messages``.
        case message
    }

    /// A request with details, a notice or the result of a survey, stored outside the entries because it may own
    /// memory.
    package enum Message {
        case request(slot: UInt32, Request, RequestDetails)
        case notice(slot: UInt32, Notice)
        /// A front end's result of a ``ClientSurvey``.
        case surveyed(number: UInt64, [SurveyedClient])
    }

    package init(frontEnd: Int) { self.frontEnd = frontEnd }
}

/// The memory that one front end holds for its clients.
struct FrontEndUsage: Equatable {
    var heldBytes = 0
    /// The part that is in queued transactions, watched keys, keys of blocked clients, and subscriptions.
    var collectedBytes = 0
    /// Input that was read ahead. The ``OverflowPool`` limits it, so it is not part of ``heldBytes``.
    var readAheadBytes: Int = 0
}

/// A message about a connection that gets no reply, and does not wait behind the connection's requests.
package enum Notice {
    case connected(generation: UInt32, clientID: UInt64)
    /// The connection accepts no more commands. It wants no more events, and stops waiting for keys.
    case closing
    /// The client has closed its side of the connection while it is owed replies.
    case inputEnded
    case disconnected
    case backlog(Backlog)
    /// The front end needs this number of bytes for the rest of a long command.
    case wantsMemory(Int)
    /// The connection wants one of the ``LargeTurns``, or has finished with it.
    case largeTurn(isWanted: Bool)
    indirect case requestPart(RequestPart)
    /// The front end has finished sending a ``LentBytes``.
    case loanReturned(UInt64)
    /// The client knows nothing of slots, so it wants the keyspace events of all groups.
    case forwards
    /// Lists a subscription whose messages come from a group.
    case subscribed(Topic, [[UInt8]])
    /// Adds names to the connection's ``OtherRequest/subscribe(_:_:)``, which is in the same batch.
    case subscribesAlso([[UInt8]])
    case unsubscribed(Topic, [[UInt8]])
    case stoppedWatching
    indirect case tracking(TrackingNotice)
    /// The connection's user now has other permissions, or none if it is nil. Waiting requests have to be checked again.
    case permissionsChanged(User?)
    /// An entry for `ACL LOG`. The refusal is nil for a failed authentication.
    case denied(Refusal?, RefusalLog.Context, user: [UInt8], client: String)
    /// A line for the clients that run `MONITOR`, without its time.
    case monitored([UInt8])
    case stoppedMonitoring
    /// The following requests begin a new ``RequestChain``.
    case chain
    /// The same for those that run under a `PipelineLock`, with the number of their chain.
    case lockedChain(UInt64)
    /// Has the requests turned away that are neither answered nor in the log.
    case breakChain
    /// Ends what a ``GroupOperation`` has left: its position among the blocked clients, or its hold on transactions.
    case operationEnded
}

/// What a front end still holds for a connection after it has written to the socket. Usually that is nothing.
package struct Backlog: Equatable {
    /// Bytes of replies that are ready to be sent, without lent values.
    package var unsentBytes = 0
    /// The same, plus replies that wait for earlier ones.
    package var replyBytes = 0
    /// True while the front end buffers more input than every connection is assured of.
    var hasLongRequest = false
    /// True once the client has received a long reply completely.
    var hasTakenLongReply = false
    package var excused: ExcusedBytes = ExcusedBytes()

    package init(unsentBytes: Int = 0, replyBytes: Int = 0, excused: ExcusedBytes = ExcusedBytes())
    {
        self.unsentBytes = unsentBytes
        self.replyBytes = replyBytes
        self.excused = excused
    }
}

/// The unsent replies that do not hold a connection's commands back, because its client writes before it reads.
package struct ExcusedBytes: Equatable {
    /// A part of ``Backlog/unsentBytes``.
    package var own: Int = 0
    /// Bytes of lent values.
    package var lent: Int = 0

    package init(own: Int = 0, lent: Int = 0) {
        self.own = own
        self.lent = lent
    }

    var total: Int { own + lent }
}
