// SPDX-License-Identifier: Apache-2.0

/// Owns the schedule for closing idle connections after `CONFIG SET timeout`.
struct IdleTimeout {
    /// The time of the next check in milliseconds.
    private(set) var nextCheck: UInt64 = 0

    private static var interval: UInt64 { 500 }

    /// Call this while the timeout is set. As in Redis, subscribers, monitors and blocked clients stay connected.
    mutating func closeIdle(_ connections: ConnectionTable, _ context: FrontEndContext) {
        guard context.now >= nextCheck else { return }
        nextCheck = context.now + Self.interval
        let limit: UInt64 = context.view.observation.idleSeconds * 1000
        // The HTTP server has timeouts of its own.
        for connection in connections.all where !connection.login.endsWithPassword {
            if connection.subscriptions.isActive || connection.calls.isMonitor { continue }
            if !connection.replies.isEmpty || connection.input.isStalled {
                connection.info.lastActiveAt = context.now
            } else if context.now > connection.info.lastActiveAt + limit {
                connection.beginClosing()
            }
        }
    }
}
