// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the front end's state for one connection with tracking on. It reports the connection's reads to the back end, and
/// keeps each invalidation behind the replies that it may concern.
package final class ConnectionTracking {
    var settings: TrackingSettings
    /// True if `CLIENT CACHING` applies to the next command or transaction.
    var hasCachingChoice = false
    var isRedirectBroken = false

    private var inFlight = ReadsInFlight()
    /// The reads of the current command or transaction.
    private var reads = ReadSet()
    private var redirects = RedirectQueue()
    /// The user whose permissions have filtered the broadcast keys so far.
    private var user: User?

    init(_ settings: TrackingSettings, user: User?) {
        self.settings = settings
        self.user = user
    }

    // MARK: Commands

    private var tracksReads: Bool {
        switch settings.mode {
        case .reads, .broadcast: true
        case .optIn: hasCachingChoice
        case .optOut: !hasCachingChoice
        }
    }

    func note(_ command: StartedCommand, _ arguments: RequestArguments, on connection: Connection) {
        guard command.id.kind != .gateway, command.isQueued || command.reply != nil else { return }
        let queuedBytes = reads.byteCount
        if tracksReads { reads.add(command.id, arguments) }
        guard !command.isQueued, let reply = command.reply else {
            return connection.transaction.charge(max(0, reads.byteCount - queuedBytes))
        }
        report(command, reply: reply, on: connection)
        guard !reads.isEmpty else { return }
        inFlight.add(reads, reply: reply, in: connection.replies)
        // The member cannot tell when these replies go out of date, so the client must not keep them.
        let isCutOff = connection.context.view.isCutOff
        if reads.isTooLarge || isCutOff {
            let isExact = !reads.isTooLarge && !reads.hasScripts
            send(isExact ? .keys(reads.keys) : .all, after: reply, on: connection)
        }
    }

    /// Call this after every command outside a transaction, and after the command that ends one.
    func endCommand(keepsCachingChoice: Bool) {
        reads = ReadSet()
        if !keepsCachingChoice { hasCachingChoice = false }
    }

    private func report(_ command: StartedCommand, reply: UInt32, on connection: Connection) {
        let context = connection.context
        var request = TrackedRequest(reply: reply)
        if settings.mode != .broadcast {
            request.keys = reads.keys
            request.tracksScriptReads = reads.hasScripts
        }
        let isWrite = connection.replies.slot(reply).kind == .write
        let isTraced: Bool = isWrite && (request.tracksScriptReads || settings.ignoresOwnWrites)
        // The directory's own commands touch no keys.
        if let routing = connection.routing { return routing.track(request, isTraced: isTraced) }
        if isTraced, let sent = connection.large?.sent, sent.reply == reply {
            request.fingerprint = sent.fingerprint
        } else if isTraced {
            let start = command.payloadStart + LogCommand.headerBytes
            request.fingerprint = unsafe context.outbox.payload.bytes.withUnsafeBytes {
                unsafe Fingerprint(UnsafeRawBufferPointer(rebasing: $0[start...]))
            }
        }
        guard !request.keys.isEmpty || request.fingerprint != nil else { return }
        connection.input.queued.add(reads.byteCount, to: context.outbox.sequence)
        connection.notify(.tracking(.request(request)))
    }

    // MARK: Invalidations

    /// Sends an invalidation from the back end to the client, now or after the replies that it may concern.
    func receive(_ invalidation: Invalidation, on connection: Connection) {
        guard let invalidation = permitted(invalidation, on: connection) else { return }
        guard let reply = inFlight.lastOwed(in: connection.replies) else {
            return send(invalidation, after: nil, on: connection)
        }
        // A flush is sent twice: a cut-off member may owe the reply for seconds. A blocking read may be owed for ever.
        guard case .keys(let keys) = invalidation, !connection.isBlocked else {
            send(invalidation, after: nil, on: connection)
            if isOwed(invalidation, on: connection) {
                hold(invalidation, after: reply, on: connection)
            }
            return
        }
        var (ready, held): ([[UInt8]], [[UInt8]]) = ([], [])
        for key in keys {
            if inFlight.isOwed(key, in: connection.replies) {
                held.append(key)
            } else {
                ready.append(key)
            }
        }
        if !ready.isEmpty { send(.keys(ready), after: nil, on: connection) }
        if !held.isEmpty { hold(.keys(held), after: reply, on: connection) }
    }

    /// Empties the client's cache, because an invalidation has waited long for a reply.
    func flushAhead(on connection: Connection) {
        // Flushes would pile up for a client that does not read.
        guard settings.redirect != nil || !connection.socket.isFull else { return }
        send(.all, after: nil, on: connection)
    }

    private func hold(_ invalidation: Invalidation, after reply: UInt32, on connection: Connection)
    {
        send(invalidation, after: reply, on: connection)
        guard !connection.isBlocked else { return }
        let context: FrontEndContext = connection.context
        context.heldInvalidations.add(connection.id, waitingFor: reply, at: context.now)
    }

    /// Hands the redirected invalidations to the back end whose replies have left the queue.
    /// - Returns: True if others still wait.
    func forwardRedirects(of connection: Connection) -> Bool {
        for invalidation in redirects.takeReady(in: connection.replies) {
            connection.notify(.tracking(.redirect(invalidation)))
        }
        return !redirects.isEmpty
    }

    private func isOwed(_ invalidation: Invalidation, on connection: Connection) -> Bool {
        guard case .keys(let keys) = invalidation else { return true }
        return keys.contains { inFlight.isOwed($0, in: connection.replies) }
    }

    /// Removes the broadcast keys that the user may not read; nil if none is left.
    private func permitted(_ invalidation: Invalidation, on connection: Connection) -> Invalidation?
    {
        guard settings.mode == .broadcast, case .keys(let keys) = invalidation else {
            return invalidation
        }
        // The client may have cached keys that it can no longer hear of.
        guard connection.login.user === user else {
            user = connection.login.user
            return .all
        }
        guard connection.login.isRestricted else { return invalidation }
        let readable = keys.filter { user?.mayRead($0) == true }
        return readable.isEmpty ? nil : .keys(readable)
    }

    /// - Parameter reply: The reply that has to precede the invalidation; nil to send it at once.
    private func send(_ invalidation: Invalidation, after reply: UInt32?, on connection: Connection)
    {
        connection.scheduleFlush()
        guard settings.redirect == nil else {
            if redirects.isEmpty { connection.context.redirecting.append(connection.id) }
            return redirects.append(invalidation, after: reply)
        }
        // RESP2 has no messages between replies.
        guard connection.version == .resp3 else { return }
        let (writer, isBroadcast) = (ReplyWriter(version: .resp3), settings.mode == .broadcast)
        if reply == nil {
            connection.replies.push { writer.append(invalidation, asOne: isBroadcast, to: &$0) }
        } else {
            connection.replies.answer(version: .resp3) {
                writer.append(invalidation, asOne: isBroadcast, to: &$0)
            }
        }
    }
}

/// Owns the invalidations of one connection that go to another connection, until the earlier replies have been written.
private struct RedirectQueue {
    /// Those that wait only for the next flush.
    private var ready: [Invalidation] = []
    private var waiting = Queue<(invalidation: Invalidation, reply: UInt32)>()
    private var waitingBytes = 0

    /// The size above which one flush replaces all invalidations that wait for a reply.
    private static var maximumBytes: Int { 64 << 10 }

    var isEmpty: Bool { ready.isEmpty && waiting.isEmpty }

    /// - Parameter reply: Not earlier than that of a previous call; nil if no reply has to precede the invalidation.
    mutating func append(_ invalidation: Invalidation, after reply: UInt32?) {
        guard let reply else { return ready.append(invalidation) }
        var invalidation = invalidation
        if waitingBytes + invalidation.byteCount > Self.maximumBytes {
            (waiting, waitingBytes, invalidation) = (Queue(), 0, .all)
        }
        waiting.append((invalidation, reply))
        waitingBytes += invalidation.byteCount
    }

    mutating func takeReady(in replies: ReplyQueue) -> [Invalidation] {
        while let first = waiting.first, !replies.isOwed(first.reply) {
            waiting.removeFirst(1)
            waitingBytes -= first.invalidation.byteCount
            ready.append(first.invalidation)
        }
        defer { ready = [] }
        return ready
    }
}
