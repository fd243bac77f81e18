// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP
package import Raft

/// The result of trying to start a command or a request.
package enum Step {
    /// It has been answered, or its reply is owed.
    case done
    /// Nothing was done. It has to be tried again later.
    case wait
}

/// Owns the state of one client connection, and is how commands reply and send requests.
package final class Connection {
    package let id: ConnectionID
    package let context: FrontEndContext
    package var info: ClientInfo
    package var login: Login
    package var input = ConnectionInput()
    @safe @exclusivity(unchecked) package var replies = ReplyQueue()
    @safe @exclusivity(unchecked) package var calls = CallState()
    package var socket = SocketState()
    /// The protocol of the replies to the following commands.
    package var version = ProtocolVersion.resp2
    package var database: UInt8 = 0
    package var consistency = ReadConsistency.linearizable
    package var transaction = ConnectionTransaction()
    package var subscriptions = Subscriptions()
    var tokens = TokenQuota()
    package var modes = ConnectionModes()
    var redirection: Redirection = .none
    var exportOptions: ExportOptions = ExportOptions()
    /// The number of the reply to the latest `INFO`.
    var lastInfoReply: UInt32?
    /// nil unless the cluster is sharded.
    package var routing: (any ConnectionRouting)?
    /// nil unless the connection waits for its client to read, or has input that was read ahead.
    @safe @exclusivity(unchecked) var overflow: ConnectionOverflow?
    /// nil unless the connection has, or waits for, one of the ``LargeTurns``.
    @safe @exclusivity(unchecked) var large: LargeInput?
    /// The reply that has an effect on this connection, if one is owed.
    package private(set) var awaited: AwaitedReply?
    /// True if the connection takes no more commands, and closes when its replies are sent.
    package private(set) var isClosing = false
    /// The bytes that are counted for it in the front end's ``FrontEndUsage``.
    private var usage = FrontEndUsage()

    init(_ id: ConnectionID, _ info: ClientInfo, _ context: FrontEndContext) {
        self.id = id
        self.info = info
        self.context = context
        login = Login(context.view.anonymousUser, since: context.loginTime)
        calls.needsObserver = context.view.observation.hasMonitors
    }

    /// True while a blocking command waits for a key.
    package var isBlocked: Bool {
        if case .blocking = awaited?.effect { true } else { false }
    }

    /// True if the client has had all its replies, and is not in the middle of a command or a transaction.
    var isBetweenCommands: Bool {
        replies.isSettled && input.unread.isEmpty && readAheadBytes == 0 && !transaction.isActive
            && large?.isReceiving != true
    }

    /// True if a command waits to be started or answered.
    var hasWaitingCommands: Bool { input.isStalled || !replies.isSettled }

    /// False while the parser has all the input that it may hold.
    @inline(__always)
    var acceptsInput: Bool {
        input.wantedCapacity == 0
            && !(input.isStalled && input.unread.count >= context.options.maximumUnreadBytes)
    }

    /// See ``ConnectionOverflow/inputBytes``.
    @inline(__always)
    var readAheadBytes: Int { overflow?.inputBytes ?? 0 }

    /// See ``ConnectionOverflow/excused``.
    @inline(__always)
    package var excused: ExcusedBytes { overflow?.excused ?? ExcusedBytes() }

    /// The unsent bytes that hold the connection's commands back.
    package var limitedOutputBytes: Int { replies.outputBytes - excused.total }

    // MARK: Replying

    /// Answers the current command now. The reply is sent after the earlier ones.
    @inline(__always)
    @discardableResult
    package func answer(_ body: (ReplyWriter, inout [UInt8]) -> Void) -> Step {
        scheduleFlush()
        let writer = ReplyWriter(version: version)
        calls.note(.answered)
        if transaction.isCapturingReply {
            transaction.insertReply { body(writer, &$0) }
        } else {
            replies.answer(version: version) { body(writer, &$0) }
        }
        return .done
    }

    func answerOK() -> Step { answer { $0.ok(to: &$1) } }

    /// Answers the current command with an error.
    @discardableResult
    func refuse(_ text: [UInt8]) -> Step {
        context.countError(text)
        calls.note(.failed)
        info.refusalCount &+= 1
        info.lastRefusalFailsWatch = FailedWatches.counts(text)
        return answer { $0.error(text, to: &$1) }
    }

    @discardableResult
    package func refuse(_ text: String) -> Step { refuse(Array(text.utf8)) }

    package func refuse(_ error: KVError) -> Step { refuse(error.text) }

    /// Has the next flush look at the connection, and lends it an output buffer.
    @inline(__always)
    package func scheduleFlush() {
        if socket.isScheduled { return }
        socket.isScheduled = true
        context.flushQueue.add(id.index)
        if replies.needsMemory, let buffer = context.flushQueue.takeBuffer() {
            replies.lend(buffer)
        }
    }

    // MARK: Requests

    /// Sends the current command to the back end.
    /// - Parameter start: Where its bytes begin in the outbox's payload, which they end.
    /// - Returns: The number of its reply.
    @inline(__always)
    @discardableResult
    func send(
        _ body: Request.Body, _ details: RequestDetails? = nil, from start: Int,
        _ kind: ReplyQueue.Kind, ownedBytes: Int = 0
    )
        -> UInt32
    {
        let end = context.outbox.payload.bytes.count
        let number = replies.owe(
            ReplyQueue.Slot(
                version: version, kind: kind, context.meter.stamp(calls.current),
                position: context.meter.position(of: start), count: end &- start))
        if end &- start > RequestHistory.longestRequest {
            CallObserver.summarize(from: start, kind, reply: number, on: self)
        }
        let request = Request(
            reply: number, version: version, bytes: start..<end, body: body, ownedBytes: ownedBytes)
        if let routing, routing.take(request, details) { return number }
        input.queued.add(request.byteCount, to: context.outbox.sequence)
        if let details {
            context.outbox.send(.request(slot: id.index, request, details))
        } else {
            context.outbox.send(request, slot: id.index)
        }
        return number
    }

    /// Has the back end send a reply again, once the change of definitions that it confirms has spread.
    func publish(_ output: KVReply, to scope: DefinitionScope, as number: UInt32) {
        expect(number, .changeLoad)
        let request: Request = Request(reply: number, version: version, bytes: 0..<0, body: .other)
        context.outbox.send(
            .request(slot: id.index, request, .other(.admin(.groups(.publish(scope, output))))))
    }

    /// Sends a request without payload.
    /// - Parameters:
    ///   - byteCount: The size of the request's own arrays.
    ///   - effect: What its reply does to the connection. Only one such request may be pending.
    func send(
        _ request: OtherRequest, _ kind: ReplyQueue.Kind = .read, byteCount: Int = 0,
        then effect: AwaitedReply.Effect? = nil
    ) -> Step {
        let start = context.outbox.payload.bytes.count
        let number = send(.other, .other(request), from: start, kind, ownedBytes: byteCount)
        if let effect { expect(number, effect) }
        return .done
    }

    package func notify(_ notice: Notice) {
        context.outbox.send(.notice(slot: id.index, notice))
        routing?.repeatToGroups(notice)
    }

    func returnLoan(_ loan: UInt64) {
        if routing?.endLoan(loan) != true { notify(.loanReturned(loan)) }
    }

    /// Gives up the awaited reply, for which the client gets nothing.
    package func cancel(_ number: UInt32) {
        _ = takeAwaited()
        replies.complete(number) { _ in }
    }

    /// Sends a notice that a client can cause at any rate. It counts against the connection's share of the queue.
    func log(_ notice: Notice, byteCount: Int) {
        chargeQueue(byteCount + 384)
        notify(notice)
    }

    /// Counts something other than a request against the connection's share of the queue to the back end.
    func chargeQueue(_ byteCount: Int) {
        input.queued.add(byteCount + 128, to: context.outbox.sequence)
    }

    package func expect(_ number: UInt32, _ effect: AwaitedReply.Effect) {
        assert(awaited == nil, "a connection awaits two replies")
        awaited = AwaitedReply(number: number, effect: effect)
        input.awaitsReply = true
        // A flush reports that a long request has ended, and a blocked connection has no reply to flush.
        if socket.backlog.hasLongRequest, isBlocked { scheduleFlush() }
    }

    /// Ends the wait for ``awaited``.
    func takeAwaited() -> AwaitedReply? {
        input.awaitsReply = false
        if modes.subscriptionChange != nil { modes.subscriptionChange = nil }
        return awaited.take()
    }

    // MARK: Memory

    /// True if the connection may hold `bytes` more bytes in a transaction, subscriptions or the keys that it waits
    /// for.
    func canCollect(_ bytes: Int) -> Bool {
        context.canCollect(bytes) && transaction.byteCount + bytes <= KVStore.maximumCommandBytes
    }

    /// The memory that the front end held for the connection at the last ``updateUsage()``.
    var heldBytes: Int { usage.heldBytes + usage.readAheadBytes }

    /// Updates the connection's share of the front end's ``FrontEndUsage``.
    @inline(__always)
    func updateUsage() {
        let collected =
            transaction.byteCount + transaction.bytesInFlight + subscriptions.byteCount
            + transaction.pendingWatches.byteCount + modes.byteCount
            + (awaited?.effect.byteCount ?? 0)
        charge(
            FrontEndUsage(
                heldBytes: input.unread.heldBytes + replies.heldBytes + collected
                    + (routing?.byteCount ?? 0),
                collectedBytes: collected, readAheadBytes: readAheadBytes))
    }

    @inline(__always)
    private func charge(_ new: FrontEndUsage) {
        guard new != usage else { return }
        context.outbox.usage.heldBytes += new.heldBytes - usage.heldBytes
        context.outbox.usage.collectedBytes += new.collectedBytes - usage.collectedBytes
        context.outbox.usage.readAheadBytes += new.readAheadBytes - usage.readAheadBytes
        if new.heldBytes + new.readAheadBytes > heldBytes
            || new.collectedBytes != usage.collectedBytes
        {
            updateCounters()
        }
        usage = new
    }

    @inline(never)
    func updateCounters() {
        context.counters.largestInput.raise(to: input.unread.heldBytes + readAheadBytes)
        context.counters.largestOutput.raise(to: replies.ownBytes)
        info.roles.update(
            subscribes: subscriptions.isActive, watchedKeys: transaction.watchedCount,
            in: context.counters)
    }

    // MARK: Ending

    /// Takes no more commands, and closes the connection once the replies that it is owed have been sent.
    package func beginClosing() {
        scheduleFlush()
        guard !isClosing else { return input.refusedBytes = 0 }
        isClosing = true
        input.discard()
        overflow?.discardInput()
        if awaited != nil || subscriptions.isActive { notify(.closing) }
        endSubscriptions()
    }

    /// Begins to close if the client has ended its input and no complete command is left.
    ///
    /// A blocking or paused command does not wait for such a client, which has probably gone.
    func closeIfInputIsExhausted() {
        guard input.hasEnded else { return }
        if !input.isStalled && readAheadBytes == 0 || isBlocked || input.isSuspended {
            beginClosing()
        }
    }

    /// Keeps a connection whose socket is broken while it may have writes that only kvd has held back.
    /// - Returns: False if it can be removed now.
    func linger() -> Bool {
        guard socket.lingersUntil == nil else { return true }
        guard !socket.isEvicted, waitsForAdminCommand || routing?.holdsWrites == true else {
            return false
        }
        (socket.lingersUntil, input.hasEnded) = (context.now + 10_000, true)
        overflow.take()?.release()
        closeIfInputIsExhausted()
        scheduleFlush()
        return true
    }

    private var waitsForAdminCommand: Bool {
        input.holdsWrites && !isBlocked
            && (input.isStalled || replies.owesAdminReply && replies.logCommandCount > 0)
    }

    /// Closes the connection in the next flush, and drops its replies.
    func evict(_ reason: EvictionReason) {
        guard !socket.isEvicted else { return }
        warn("disconnecting a client", reason: reason)
        if reason.isForUnreadOutput { context.counters.outputDisconnections.add(1) }
        beginClosing()
        socket.isEvicted = true
    }

    /// Closes the connection like ``evict(_:)``, for `CLIENT KILL`.
    func kill() {
        beginClosing()
        (socket.isEvicted, socket.isKilled) = (true, true)
    }

    func endSubscriptions() {
        guard subscriptions.isActive else { return }
        for notice in subscriptions.endAll() { notify(notice) }
    }

    /// Releases everything that the connection holds in the front end and the back end.
    func releaseAll() {
        endSubscriptions()
        overflow.take()?.release()
        charge(FrontEndUsage())
    }
}
