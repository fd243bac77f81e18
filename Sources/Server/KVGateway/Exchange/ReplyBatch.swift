// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Everything that the back end sends to one front end at once.
package final class ReplyBatch: @unchecked Sendable {
    /// The index of the receiver in ``Gateway/frontEnds``.
    package let frontEnd: Int

    package var header = BatchSequence.Header()
    /// The order of everything in the batch.
    package var entries: [Entry] = []
    package var messages: [Message] = []
    /// The encoded replies that ``ShortReply/encoded(_:)`` refers to.
    package var payload: [UInt8] = []
    var load = MemberLoad()
    /// Cluster time in milliseconds when the batch was sent.
    var clusterTime: Int64 = 0

    /// One item of the batch: a short reply, or a placeholder for a message. It is a plain value, so that the common
    /// replies cost no reference counting.
    package enum Entry {
        case reply(ConnectionID, number: UInt32, ShortReply)
        /// The next of the ``ReplyBatch/messages``.
        case message
    }

    /// A reply, event or broadcast that is stored outside the entries because it may own memory.
    package enum Message {
        case reply(ConnectionID, number: UInt32, Reply)
        indirect case event(ConnectionID, ConnectionEvent)
        indirect case broadcast(Broadcast)
    }

    package init(frontEnd: Int) { self.frontEnd = frontEnd }
}

/// The state of the member's limits, which every reply batch repeats.
struct MemberLoad: Equatable {
    /// See ``DataLimit/mayBeExceeded``.
    var isOverDataLimit = false
    /// True while clients wait for memory.
    var isShortOfMemory = false
    /// True while clients wait for one of the ``LargeTurns``.
    var isLargeTurnAwaited: Bool = false
    /// The sum of ``FrontEndUsage/collectedBytes`` of the other front ends.
    var collectedElsewhere = 0

    var hasWaitingClients: Bool { isShortOfMemory || isLargeTurnAwaited }
}

/// An answer that owns no memory.
package enum ShortReply {
    /// RESP in the batch's payload. It is empty if the front end writes the reply, or if there is none.
    case encoded(Range<Int>)
    case ok
    case integer(Int64)
}

/// The answer to a ``Request``.
package enum Reply {
    case short(ShortReply)
    /// RESP in a buffer of its own, which the front end can adopt without copying.
    case buffer([UInt8])
    indirect case lent(LentBytes)
    indirect case spooled(SpooledReply)
    /// The output of a log command.
    case output(KVReply)
    indirect case failed(ProposalError)
    /// The text of an error.
    case refused([UInt8])
    case revisions([UInt64])
    /// The group does not serve the request's route, and has not executed it. A blocking read comes back as it has waited.
    case redirected([UInt8])

    /// True if the request was redirected or has met a lock, and can be sent again.
    @inline(__always)
    package var isTurnedAway: Bool {
        if case .output(let output) = self { return output.isLocked }
        if case .redirected = self { return true }
        return false
    }

    /// The output of a log command that has succeeded; nil for all other replies.
    package var success: KVReply? {
        switch self {
        case .short(.ok): .ok
        case .short(.integer(let value)): .integer(value)
        case .output(.error), .short, .buffer, .lent, .spooled, .failed, .refused, .revisions,
            .redirected:
            nil
        case .output(let output): output
        }
    }
}

/// A message for one connection that answers no request.
package enum ConnectionEvent {
    /// A Pub/Sub message: `count` bulk strings, which are the same in RESP2 and RESP3.
    case message(count: Int, [UInt8], isOnlyForSentinelClients: Bool)
    case change(ChangeEvent)
    case tracking(TrackingEvent)
    /// Bytes to send as they are: a part of the reply to `SYNC`.
    case raw([UInt8])
    /// Whether the front end has to stop sending requests, because too many wait in the back end.
    case pause(Bool)
    /// A line of `MONITOR` in RESP.
    case monitorLine([UInt8])
    /// The answer to ``Notice/wantsMemory(_:)``.
    case memoryGranted
    /// The answer to ``Notice/largeTurn(isWanted:)``.
    case largeTurnGranted
    case replyPart(ReplyPart)
    /// Close the connection after its replies.
    case close
    /// Close the connection at once.
    case evict(EvictionReason)
}

/// An event of `KV.WATCH`.
package struct ChangeEvent {
    package let name: StaticString
    /// The revision from which the watcher can resume.
    package var revision: String?
    package var change: Change?

    package init(name: StaticString, revision: String? = nil, change: Change? = nil) {
        self.name = name
        self.revision = revision
        self.change = change
    }

    /// An upper bound of its encoded size.
    package var byteCount: Int { 128 + (change?.key.count ?? 0) + (change?.value?.count ?? 0) }
}

/// A message for all front ends.
package enum Broadcast {
    case view(MemberView)
    /// The logins from this time on, in milliseconds, may have been checked against outdated users.
    case recheckLogins(since: UInt64)
    /// The member has installed a snapshot, so its subscribers have missed messages.
    case messagesLost
    /// Close every connection after its replies.
    case closeAll
    /// Another cluster has taken over from this one.
    case primaryMoved
    /// Asks for ``RequestBatch/Message/surveyed(number:_:)``.
    case survey(number: UInt64, ClientSurvey)
}

/// Some bytes of one string of a large reply, on their way to another node.
package struct ReplyPart: Sendable {
    /// The number of the reply.
    package let number: UInt32
    /// The position of the string among those of the reply. An encoded reply is one string.
    package let string: UInt32
    package let totalBytes: Int
    package let bytes: [UInt8]

    package init(number: UInt32, string: UInt32, totalBytes: Int, bytes: [UInt8]) {
        self.number = number
        self.string = string
        self.totalBytes = totalBytes
        self.bytes = bytes
    }
}
