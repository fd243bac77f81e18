// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the list of a front end's connections that have a ``ConnectionOverflow``, and ends the waits that cannot end
/// otherwise.
final class OverflowMonitor {
    private let pool: OverflowPool
    private let frontEnd: Int
    /// Some may have ended, or have no overflow any more.
    private var watched: [ConnectionID] = []
    /// The connections whose parser takes the next chunk of their input.
    private var ready: [ConnectionID] = []
    /// In milliseconds.
    private var lastCheck: UInt64 = 0

    private static var interval: UInt64 { 50 }

    init(_ pool: OverflowPool, frontEnd: Int) {
        self.pool = pool
        self.frontEnd = frontEnd
    }

    var hasWork: Bool { !ready.isEmpty }

    var nextCheck: UInt64 { watched.isEmpty ? .max : lastCheck + Self.interval }

    /// Begins, updates or ends a connection's overflow, after its output has been offered to its socket.
    @inline(__always)
    func update(_ connection: Connection) {
        if connection.overflow != nil || connection.socket.isFull || !connection.acceptsInput {
            review(connection)
        }
    }

    @inline(never)
    private func review(_ connection: Connection) {
        guard Self.needsOverflow(connection) else {
            connection.overflow.take()?.release()
            return
        }
        let overflow: ConnectionOverflow =
            connection.overflow ?? ConnectionOverflow(connection, pool)
        connection.overflow = overflow
        if !exchange(&connection.socket.isWatched, with: true) { watched.append(connection.id) }
        overflow.update(connection)
    }

    private static func needsOverflow(_ connection: Connection) -> Bool {
        // The HTTP server has limits and timeouts of its own.
        if connection.login.endsWithPassword { return false }
        if connection.readAheadBytes > 0 { return true }
        guard connection.socket.isFull else {
            return connection.isBlocked && !connection.acceptsInput
        }
        return connection.overflow != nil || connection.hasWaitingCommands
            || !connection.acceptsInput || connection.isClosing
    }

    /// Has the next flush parse more of the input that was read ahead, if the parser takes it.
    func scheduleParsing(of connection: Connection, _ overflow: ConnectionOverflow) {
        guard overflow.inputBytes > 0, connection.acceptsInput, !overflow.awaitsParsing else {
            return
        }
        overflow.awaitsParsing = true
        ready.append(connection.id)
    }

    /// Call it at the start of every flush.
    @inline(__always)
    func run(_ connections: ConnectionTable, _ parser: CommandParser, at now: UInt64) {
        if hasWork { parseChunks(connections, parser) }
        if now >= nextCheck { check(connections, at: now) }
    }

    /// Parses one chunk per connection, so that other connections are served in between.
    private func parseChunks(_ connections: ConnectionTable, _ parser: CommandParser) {
        for id in exchange(&ready, with: []) {
            guard let connection = connections[id], let overflow = connection.overflow else {
                continue
            }
            overflow.awaitsParsing = false
            connection.scheduleFlush()
            guard connection.acceptsInput, let chunk = overflow.takeChunk() else { continue }
            connection.info.lastActiveAt = connection.context.now
            unsafe chunk.withUnsafeBytes { unsafe parser.parse($0, of: connection) }
            connection.closeIfInputIsExhausted()
        }
    }

    private func check(_ connections: ConnectionTable, at now: UInt64) {
        let gap: UInt64 = now - exchange(&lastCheck, with: now)
        let listed: [Connection] = watched.compactMap { connections[$0] }
        for connection in listed { connection.socket.isWatched = connection.overflow != nil }
        watched = listed.filter(\.socket.isWatched).map(\.id)
        var largest: (connection: Connection, byteCount: Int, mayEvict: Bool)?
        var hasOverdue: Bool = false
        for connection in listed {
            guard let overflow = connection.overflow else { continue }
            connection.scheduleFlush()
            let timeout: UInt64 = connection.context.options.deadlockMilliseconds
            let stall: UInt64 = overflow.stall(at: now)
            // After a long gap, nothing is known about the clients' progress.
            guard gap < timeout / 2, !connection.isClosing else { continue }
            let hasStopped: Bool = stall >= timeout / 2
            if stall >= timeout { report(connection, overflow) }
            let isUnread: Bool = hasStopped && connection.socket.isFull && !connection.acceptsInput
            // A socket becomes writable only when much of its buffer is free. A write shows slower progress too.
            if hasStopped { connection.socket.isFull = false }
            guard isUnread || overflow.inputBytes > 0 else { continue }
            guard connection.login.isAuthenticated else {
                if stall >= timeout { connection.evict(.unauthenticated) }
                continue
            }
            if stall >= timeout { hasOverdue = true }
            // A client that reads slowly is a candidate too, because its input can keep another client deadlocked.
            // One that has stopped gets the whole timeout.
            let byteCount: Int = connection.heldBytes
            if byteCount > largest?.byteCount ?? 0 {
                largest = (connection, byteCount, !hasStopped || stall >= timeout)
            }
        }
        let isChosen: Bool = pool.nominate(
            largest?.byteCount ?? 0, hasOverdue: hasOverdue, frontEnd: frontEnd)
        guard let largest, isChosen, largest.mayEvict, pool.isInputFull else { return }
        largest.connection.evict(.largestPipeline)
    }

    /// Logs that commands wait. Their client may expect their effect on another connection, and so never read.
    private func report(_ connection: Connection, _ overflow: ConnectionOverflow) {
        guard connection.socket.isFull, connection.hasWaitingCommands, !connection.isBlocked,
            connection.login.isAuthenticated, !exchange(&overflow.isReported, with: true)
        else { return }
        connection.warn("a client's commands wait until it reads its replies")
    }
}
