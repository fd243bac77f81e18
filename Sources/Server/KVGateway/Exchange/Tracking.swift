// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// The options of `CLIENT TRACKING ON`.
package struct TrackingSettings {
    /// Which keys a connection gets invalidations for.
    package enum Mode {
        /// The keys that it has read.
        case reads
        /// The keys that it has read after `CLIENT CACHING YES`.
        case optIn
        /// The keys that it has read, except after `CLIENT CACHING NO`.
        case optOut
        /// All keys with one of its ``TrackingSettings/prefixes``.
        case broadcast
    }

    package var mode = Mode.reads
    /// Sorted. The empty prefix matches all keys.
    package var prefixes: [[UInt8]] = []
    /// The id of the client that receives the invalidations; nil for the connection itself.
    var redirect: UInt64?
    /// True if the connection's own writes cause no invalidations for it (`NOLOOP`).
    package var ignoresOwnWrites = false

    package init(mode: Mode = Mode.reads, prefixes: [[UInt8]] = [], ignoresOwnWrites: Bool = false)
    {
        self.mode = mode
        self.prefixes = prefixes
        self.ignoresOwnWrites = ignoresOwnWrites
    }

    /// The approximate memory of the prefixes in the front end and the back end.
    var byteCount: Int { prefixes.reduce(0) { $0 + $1.count + Invalidation.keyOverhead } }
}

/// What the back end has to know about one request of a tracking connection. It travels in the same batch as the request.
package struct TrackedRequest {
    /// The number of the request's reply.
    package var reply: UInt32
    /// The keys that the request reads.
    package var keys: [[UInt8]] = []
    /// Set if the back end has to find the request in the ``CommandTrace`` of its log entry.
    package var fingerprint: Fingerprint?
    /// True if the keys that its scripts read are to be tracked.
    package var tracksScriptReads = false

    package init(
        reply: UInt32, keys: [[UInt8]] = [], fingerprint: Fingerprint? = nil,
        tracksScriptReads: Bool = false
    ) {
        self.reply = reply
        self.keys = keys
        self.fingerprint = fingerprint
        self.tracksScriptReads = tracksScriptReads
    }
}

/// What a client has to remove from its cache.
package enum Invalidation {
    case keys([[UInt8]])
    case all

    /// The bytes that a key takes besides its name, in memory or in a message.
    static var keyOverhead: Int { 64 }

    var byteCount: Int {
        guard case .keys(let keys) = self else { return Self.keyOverhead }
        return keys.reduce(0) { $0 + $1.count + Self.keyOverhead }
    }
}

/// A ``Notice`` about client-side caching.
package enum TrackingNotice: Sendable {
    /// On a link: turns tracking on, or changes its settings. The directory's back end does the redirecting.
    case started(TrackingSettings)
    case request(TrackedRequest)
    /// The invalidation no longer has to wait for a reply, and can go to the client that receives the connection's
    /// invalidations.
    case redirect(Invalidation)
    case stopped
}

/// A ``ConnectionEvent`` about client-side caching.
package enum TrackingEvent {
    /// For a tracking connection.
    case invalidate(Invalidation)
    /// For the target of a `REDIRECT`.
    case redirected(Invalidation, isBroadcast: Bool)
    /// The target of the connection's `REDIRECT` has disconnected, so an invalidation was lost.
    case redirectBroken
}

/// The state of client-side caching on one member.
package struct TrackingStatistics: Sendable {
    /// Connections with tracking on.
    package internal(set) var clients = 0
    /// Keys in the tracking table.
    package internal(set) var keys = 0
    /// Pairs of a key and a client in the tracking table.
    package internal(set) var items = 0
    /// Distinct prefixes of broadcasting clients.
    package internal(set) var prefixes = 0
    /// The approximate memory of the tracking table.
    package internal(set) var tableBytes = 0
    /// Keys invalidated, counted once for each client.
    package internal(set) var invalidations: UInt64 = 0
    /// Keys removed from the tracking table because it was full.
    package internal(set) var evictions: UInt64 = 0
    /// Invalidations of a whole cache, counted once for each client.
    package internal(set) var flushes: UInt64 = 0

    package init() {}
}
