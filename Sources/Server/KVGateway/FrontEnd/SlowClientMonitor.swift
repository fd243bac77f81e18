// SPDX-License-Identifier: Apache-2.0

/// Owns the schedule for finding clients that keep memory which others wait for, and evicts them.
struct SlowClientMonitor {
    /// The time of the last check in milliseconds.
    private var lastCheck: UInt64?

    private static var interval: UInt64 { 250 }

    var nextCheck: UInt64 { (lastCheck ?? 0) + Self.interval }

    /// Call this while clients wait for memory, or for one of the ``LargeTurns``.
    mutating func evictStalled(_ connections: ConnectionTable, _ context: FrontEndContext) {
        let now = context.now
        let gap = lastCheck.map { now - $0 } ?? .max
        guard gap >= Self.interval else { return }
        lastCheck = now
        for connection in connections.all {
            // After a gap, nothing is known about the client's progress.
            if gap > 10 * Self.interval || Self.makesProgress(connection) {
                connection.socket.progress = (connection.socket.movedBytes, now)
            } else if Self.holdsUpOthers(connection),
                now - connection.socket.progress.at >= context.options.maximumIdleMilliseconds
            {
                connection.evict(.stalled)
            }
        }
    }

    /// True unless the member waits for the client, and the client would need more than 16 minutes at its current pace.
    private static func makesProgress(_ connection: Connection) -> Bool {
        let input = connection.input
        let owesInput = input.parser != nil && !input.isStalled && input.wantedCapacity == 0
        let largeBytes: Int = connection.large?.bytesAwaitingInput(of: connection) ?? 0
        guard connection.replies.hasOutput || owesInput || largeBytes > 0 else { return true }
        let moved = connection.socket.movedBytes - connection.socket.progress.bytes
        return moved >= (connection.replies.pendingBytes + input.byteCount + largeBytes) / 32
    }

    private static func holdsUpOthers(_ connection: Connection) -> Bool {
        let load: MemberLoad = connection.context.load
        return load.isShortOfMemory && exceedsAssuredMemory(connection)
            || load.isLargeTurnAwaited && connection.large?.isGranted == true
    }

    private static func exceedsAssuredMemory(_ connection: Connection) -> Bool {
        connection.replies.ownBytes > connection.context.options.assuredBytes
            || connection.socket.backlog.hasLongRequest || connection.input.isPaused
    }
}
