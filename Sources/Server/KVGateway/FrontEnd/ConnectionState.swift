// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// A connection's input that has not become requests yet, and the reasons for which it waits.
package struct ConnectionInput {
    var unread = UnreadBytes()
    /// The progress inside a command that has arrived in part.
    var parser: RequestParser?
    /// The bytes of its requests that are in the queue to the back end.
    var queued = UnacknowledgedBytes()
    /// See ``RequestOutbox/awaitAcknowledgement(for:mark:)``.
    var waitMark: UInt64 = 0
    /// True if ``unread`` starts with a command that has to wait.
    package var isStalled = false
    /// True once the client has sent an administrative command behind which its writes may wait.
    var holdsWrites: Bool = false
    /// True if the next command depends on a reply.
    var awaitsReply = false
    /// True if the back end has asked for no more requests.
    var isPaused = false
    var hasEnded = false
    /// See ``FrontEnd/abandonQueries(of:)``.
    package var isAbandoned: Bool = false
    /// True while the next command waits for the end of `CLIENT PAUSE`.
    var isSuspended = false
    /// The buffer size that a long command needs, while the back end has not granted it; otherwise 0.
    var wantedCapacity = 0
    /// How much of a command that was too large is still discarded before the connection is closed.
    var refusedBytes: Int = 0

    /// The bytes of waiting or incomplete commands, including those that are only announced.
    var byteCount: Int { max(unread.count, parser?.announcedBytes ?? 0) }

    mutating func discard() {
        unread.removeAll()
        parser = nil
        isStalled = false
    }
}

/// What the front end knows about a connection's socket.
package struct SocketState {
    /// True if the connection is in the ``FlushQueue``.
    var isScheduled = false
    /// True if the socket takes no output for now.
    var isFull = false
    /// True if the ``OverflowMonitor`` lists the connection.
    var isWatched: Bool = false
    var isEvicted = false
    /// See ``ConnectionSink/endOutput(of:)``.
    var hasEndedOutput: Bool = false
    /// Set once the socket is gone: until when the remaining writes may run, in milliseconds.
    package var lingersUntil: UInt64?
    /// True if `CLIENT KILL` has evicted the connection, rather than a lack of memory.
    var isKilled = false
    /// What the sink was last told to wait for.
    var interest = ConnectionInterest(reads: true, writes: false)
    /// What the back end was last told.
    var backlog = Backlog()
    var readCount: Int = 0
    var receivedBytes = 0
    var sentBytes = 0
    var movedBytes: Int { receivedBytes + sentBytes }
    /// ``movedBytes`` and the time in milliseconds when the client last made progress; see ``SlowClientMonitor``.
    var progress = (bytes: 0, at: UInt64(0))
}

/// The user of a connection.
package struct Login {
    /// nil until the client has authenticated, if it has to.
    private(set) var user: User?
    /// The password that the client gave; nil if it needed none.
    private(set) var password: PasswordHash?
    /// True if the user's commands have to be checked.
    private(set) var isRestricted: Bool
    /// See ``FrontEnd/Kind/http``.
    package var endsWithPassword = false

    /// When the client logged in, in milliseconds on the monotonic clock.
    var since: UInt64

    init(_ user: User?, since: UInt64) {
        (self.user, self.since) = (user, since)
        isRestricted = !(user?.mayDoEverything ?? false)
    }

    var isAuthenticated: Bool { user != nil }

    /// Use ``Connection/logIn(as:password:)``, which also updates the ``LoginIndex``.
    mutating func change(to user: User?, password: PasswordHash?) {
        self.user = user
        self.password = password
        isRestricted = !(user?.mayDoEverything ?? false)
    }

    /// True if the client could log in again in the same way.
    func isStillValid(in view: MemberView) -> Bool {
        guard let rules = user?.rules else { return false }
        return password.map { rules.accept($0, view.password) } ?? (view.anonymousUser != nil)
    }
}

/// The server's end of a connection, as `CLIENT LIST` shows it.
package struct SocketDescription {
    /// `HOST:PORT`; empty if it is unknown.
    let localAddress: String
    let descriptor: Int32

    package init(localAddress: String = "", descriptor: Int32 = -1) {
        self.localAddress = localAddress
        self.descriptor = descriptor
    }
}

/// What `CLIENT LIST` and the audit log say about a connection.
package struct ClientInfo {
    package let id: UInt64
    let address: String
    var socket = SocketDescription()
    /// Milliseconds on the monotonic clock.
    let connectedAt: UInt64
    var lastActiveAt: UInt64
    var name = ""
    var libraryName = ""
    var libraryVersion = ""
    var lastCommand: CommandID?
    package var commandCount: UInt64 = 0
    /// How often the parser has started one or more of its commands.
    var pipelineCount: UInt64 = 0
    var roles: CountedRoles = CountedRoles()
    /// Set by `CLIENT NO-EVICT`, `NO-TOUCH` and `CAPA redirect`. They are shown, and have no other effect.
    var isNoEvict = false
    var isNoTouch = false
    var acceptsRedirects = false
    /// The number of commands that the front end has refused.
    package var refusalCount = 0
    /// Whether ``FailedWatches`` counts the error of the last refusal.
    var lastRefusalFailsWatch: Bool = false
    package var view = ClientView()

    init(id: UInt64, address: String, connectedAt: UInt64) {
        self.id = id
        self.address = address
        self.connectedAt = connectedAt
        lastActiveAt = connectedAt
    }
}

/// Limits the rate of a connection's idempotency tokens, so that it leaves free space for other clients' tokens.
struct TokenQuota {
    private var since: UInt64 = 0
    private var count = 0

    /// No token is evicted within this many milliseconds. One connection may use half of the table.
    private static let interval = UInt64(CommandToken.minimumRetentionMilliseconds)
    private static let share = CommandToken.capacity / 2

    mutating func hasToken(at now: UInt64) -> Bool {
        if now - since >= Self.interval { (since, count) = (now, 0) }
        return count < Self.share
    }

    mutating func useToken() { count += 1 }
}

/// An owed reply that changes the state of its connection when it arrives. Later commands wait for it.
package struct AwaitedReply {
    let number: UInt32
    let effect: Effect

    /// The change that an awaited reply makes to its connection.
    package enum Effect {
        /// An admin command after `MULTI`: the reply becomes part of the reply to `EXEC`.
        case insertIntoTransaction
        /// `EXEC` of a transaction with `SELECT`: the database changes if the transaction runs.
        case select(UInt8)
        /// A change of subscriptions, with the confirmations to send once the back end has made it.
        case confirmSubscriptions([UInt8])
        case watchChanges
        /// `CLIENT TRACKING ON`: the settings apply unless the back end refuses them.
        case track(TrackingSettings)
        /// `SYNC`: no other reply may come between the parts of the file.
        case export
        /// A change of the ``MemberLoad`` or of the connections, which later commands have to see.
        case changeLoad
        /// A change of users, functions or scripts in a sharded cluster, which has to spread before the client is told.
        case publish(DefinitionScope)
        /// The groups' part of a command. If it succeeds, the directory's part follows.
        case define(any FollowUpRequest)
        /// A blocking command, with the approximate size of its keys in the back end.
        case blocking(byteCount: Int)

        var byteCount: Int {
            switch self {
            case .blocking(let byteCount): byteCount
            case .track(let settings): settings.byteCount
            case .define(let change): change.byteCount
            case .export, .publish: 0
            case .insertIntoTransaction, .select, .confirmSubscriptions, .watchChanges, .changeLoad:
                0
            }
        }
    }
}
