// SPDX-License-Identifier: Apache-2.0

/// Owns the list of a front end's connections whose invalidations wait for a reply, and limits the effect of that wait.
///
/// A reply can take seconds, for example that of a script whose proposal was lost. The client may meanwhile have the
/// invalidated key in its cache from an earlier read. So the client gets a flush for each interval that the wait lasts.
struct HeldInvalidations {
    private struct Hold {
        /// The reply that an invalidation waited for at the last check.
        var earlier: UInt32?
        /// The reply that the latest invalidation waits for.
        var latest: UInt32
    }

    /// When ``check(at:_:)`` has work, in milliseconds; nil if no invalidation waits.
    private(set) var nextCheck: UInt64?
    private var holds: [ConnectionID: Hold] = [:]

    private static var interval: UInt64 { 250 }

    mutating func add(_ connection: ConnectionID, waitingFor reply: UInt32, at now: UInt64) {
        holds[connection, default: Hold(latest: reply)].latest = reply
        nextCheck = nextCheck ?? now + Self.interval
    }

    /// - Returns: The connections with an invalidation that has waited since the previous check.
    mutating func check(at now: UInt64, _ connections: ConnectionTable) -> [Connection] {
        var overdue: [Connection] = []
        for (id, hold) in holds {  // unordered: the result is sorted
            guard let connection = connections[id], connection.replies.isOwed(hold.latest) else {
                holds[id] = nil
                continue
            }
            if hold.earlier.map(connection.replies.isOwed) == true { overdue.append(connection) }
            holds[id]?.earlier = hold.latest
        }
        nextCheck = holds.isEmpty ? nil : now + Self.interval
        return overdue.sorted { $0.id.index < $1.id.index }
    }
}
