// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP

/// A request and what was gathered for it so far. A class, as it is large.
final class WebExchange {
    let head: HTTPRequestHead
    /// What is asked for; nil if that can't be told or is refused.
    var route: WebRoute?
    /// The database of a request about keys.
    var database: Int?

    /// What comes behind the value in the command that sets it.
    var tail: [UInt8] = []
    /// A value whose length was not said, as far as it has come.
    var collected: [UInt8] = []

    /// The keys that were found so far.
    var listing = KeyListing()

    /// What is told of changes of keys.
    var events = EventReader()

    /// How far a backup has come.
    var backup: BackupProgress?

    /// The operation that computes the response to an edit or a query.
    var run: OperationRun?

    /// What a reply of the gateway is about.
    enum Awaited {
        /// Whether the client is who it says.
        case signIn
        /// Whether the connection is back in its initial state.
        case reset
        /// Whether the client may ask at all.
        case permit
        /// Whether it may use a command, which lacks its arguments: any other complaint says that it may.
        case right
        /// Whether one has begun.
        case transaction
        /// Whether the request's database is selected.
        case database
        /// All replies of one round of the operation.
        case round
        case lifetime
        case revision
        case value
        case keys
        /// Without end.
        case events
        /// The next bytes of a backup.
        case snapshotPart
        /// Whether the key has the revision that it must have; then a reply of `OK` and that to the change follow.
        case condition
        case stored
        case removed
    }

    /// The longest value whose length is not said before: as much as may be held for any connection.
    static let maximumCollectedBytes = 64 << 10

    init(_ head: HTTPRequestHead) { self.head = head }

    /// Whether its body is sent to the gateway as it comes.
    var isStreamed: Bool {
        if case .length = head.body { return route?.takesValue ?? false }
        return false
    }
}

extension WebExchange {
    /// The state of the request's `MULTI`.
    enum Transaction {
        case none, begun
        /// A command after `MULTI` was refused, so `EXEC` may not have run.
        case mayBeOpen
    }

    /// How far it has come. Apart from the rest, as every part of a reply looks at it.
    struct Progress {
        /// The replies that the gateway owes, the next first.
        var awaited: [Awaited] = []
        /// Whether all of the request has come.
        var isWhole = false
        /// Whether the response has begun.
        var isAnswered = false
        /// Whether the value that the gateway sends is the response's body.
        var isSendingValue = false
        /// Whether the connection ends with it.
        var closes = false
        var transaction: Transaction = .none
        /// In how many milliseconds the key expires.
        var lifetime: Int64?
        /// Which revision it has.
        var revision: Int64?

        /// That between two requests: nothing is owed.
        static var over: Progress { Progress(isWhole: true, isAnswered: true) }
    }
}
