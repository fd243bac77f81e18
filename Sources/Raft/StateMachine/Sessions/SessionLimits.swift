// SPDX-License-Identifier: Apache-2.0

/// The limits of the replicated session table.
///
/// When the table is full, every member must refuse the same commands and evict the same sessions
/// at the same index. So these limits are replicated behavior, and all members must use the same
/// values.
package struct SessionLimits: Sendable, Hashable {
    /// The maximum number of client sessions. The least recently used one is evicted for a new one.
    package var sessions = 10_000
    /// How far a command's sequence number may be ahead of the acknowledged number in its session stamp.
    package var window: UInt64 = 1024
    /// The maximum size of a cached reply in bytes. For a longer reply, only the log index is kept.
    package var replyBytes = 4096
    /// The maximum size of all client sessions and their cached replies in bytes, as ``SessionTable`` counts it.
    package var totalBytes = 256 << 20
    /// The maximum number of idempotency tokens that are remembered to deduplicate retries.
    package var tokens = 100_000
    /// The maximum size of all idempotency tokens and their cached replies in bytes, as ``TokenTable`` counts it.
    package var tokenBytes = 64 << 20
    /// The minimum age in milliseconds at which a full table may evict an idempotency token before it expires.
    ///
    /// It is longer than a client waits before it retries.
    package var tokenAge: Int64 = 10_000
    /// The maximum number of expired idempotency tokens that are purged at the start of one log entry.
    package var tokenPurge = 1024
    /// The number of ended sessions whose highest executed sequence number is remembered.
    package var endedSessions = 65_536
    /// The shortest and the longest idle time after which a client session can be set to expire, in milliseconds.
    package var lifetimes: ClosedRange<Int64> = 1000...86_400_000
    /// The time after a change of leader during which no idle session expires, in milliseconds.
    ///
    /// Clients may have been unable to use their sessions while there was no leader.
    package var grace: Int64 = 5000
    /// The interval between scans for expired sessions, in milliseconds.
    package var sweepInterval: Int64 = 1000

    /// Creates the session table limits that members use in production.
    package init() {}
}
