// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import RESP
internal import Raft

/// Delivers the messages of a ``ReplyBatch`` to the connections. It owns nothing.
package struct ReplyRouter {
    package let connections: ConnectionTable
    package let context: FrontEndContext
    package let meter: CommandMeter

    package init(connections: ConnectionTable, context: FrontEndContext, meter: CommandMeter) {
        self.connections = connections
        self.context = context
        self.meter = meter
    }

    @inline(__always)
    package func deliver(
        _ reply: ShortReply, _ payload: UnsafeRawBufferPointer, number: UInt32, to id: ConnectionID
    ) {
        guard let connection = connections[id] else { return }
        guard connection.awaited == nil, !connection.transaction.isInFlight else {
            return unsafe deliver(.reply(id, number: number, .short(reply)), payload)
        }
        meter.finish(number, on: connection)
        connection.scheduleFlush()
        connection.replies.complete(number) { unsafe Self.write(reply, payload, to: &$0) }
    }

    /// Delivers the reply of a group.
    package func complete(
        _ number: UInt32, with reply: Reply, _ payload: UnsafeRawBufferPointer, on id: ConnectionID
    ) {
        guard case .short(let short) = reply else {
            return unsafe deliver(.reply(id, number: number, reply), payload)
        }
        unsafe deliver(short, payload, number: number, to: id)
    }

    /// Static, so that a closure that calls it need not retain the router's references for every reply.
    @inline(__always)
    private static func write(
        _ reply: ShortReply, _ payload: UnsafeRawBufferPointer, to out: inout [UInt8]
    ) {
        switch reply {
        case .encoded(let range):
            unsafe out.append(contentsOf: UnsafeRawBufferPointer(rebasing: payload[range]))
        case .ok: ReplyWriter().ok(to: &out)
        case .integer(let value): ReplyWriter().integer(value, to: &out)
        }
    }

    @inline(never)
    package func deliver(_ message: ReplyBatch.Message, _ payload: UnsafeRawBufferPointer) {
        switch message {
        case .reply(let id, let number, let reply):
            guard let connection = connections[id] else { return }
            if connection.awaited?.number == number,
                case .publish(let scope) = connection.awaited?.effect,
                let output = reply.success
            {
                _ = connection.takeAwaited()
                return connection.publish(output, to: scope, as: number)
            }
            if connection.awaited?.number == number,
                case .define(let change) = connection.awaited?.effect, reply.success != nil
            {
                _ = connection.takeAwaited()
                return change.send(as: number, on: connection)
            }
            meter.finish(number, on: connection)
            connection.scheduleFlush()
            if connection.awaited?.number == number, let awaited = connection.takeAwaited() {
                unsafe complete(awaited, with: reply, payload, on: connection)
            } else {
                unsafe complete(number, with: reply, payload, on: connection)
            }
        case .event(let id, let event):
            if let connection = connections[id] { deliver(event, to: connection) }
        case .broadcast(let broadcast): deliver(broadcast)
        }
    }

    private func complete(
        _ number: UInt32, with reply: Reply, _ payload: UnsafeRawBufferPointer,
        on connection: Connection
    ) {
        var inserted: [InsertedReply]?
        if connection.transaction.isInFlight {
            if connection.transaction.finishWatch(number, with: reply) {
                connection.updateCounters()
                return connection.replies.complete(number) { ReplyWriter().ok(to: &$0) }
            }
            inserted = connection.transaction.takeInsertedReplies(for: number)
        }
        if let inserted, !inserted.isEmpty, let array = unsafe EncodedArray(reply, payload) {
            return connection.replies.complete(number, adopting: array.inserting(inserted))
        }
        let large: LargeValueOptions = context.options.largeValues
        switch reply {
        case .buffer(let bytes) where bytes.count > large.valueBytes:
            complete(number, with: ReplyPieces(encoded: bytes), on: connection)
        case .output(let output) where output.valueBytes > large.valueBytes:
            let writer: ReplyWriter = ReplyWriter(version: connection.replies.slot(number).version)
            let pieces: ReplyPieces = ReplyPieces(
                output, inserting: inserted ?? [], writer, stringBytes: large.stringBytes)
            complete(number, with: pieces, on: connection)
        case .buffer(let bytes): connection.replies.complete(number, adopting: bytes)
        case .lent(let value) where connection.replies.slot(number).isDiscarded:
            connection.returnLoan(value.id)
            connection.replies.complete(number) { _ in }
        case .lent(let value): connection.replies.complete(number, .lent(value))
        case .spooled where connection.replies.slot(number).isDiscarded:
            connection.replies.complete(number) { _ in }
        case .spooled(let spooled): connection.replies.complete(number, .spooled(spooled))
        case .short, .output, .failed, .refused, .revisions, .redirected:
            let slot = connection.replies.slot(number)
            connection.replies.complete(number) {
                unsafe write(reply, payload, inserted, for: slot, to: &$0)
            }
        }
    }

    private func complete(_ number: UInt32, with pieces: ReplyPieces, on connection: Connection) {
        guard connection.replies.slot(number).isDiscarded else {
            return connection.replies.complete(number, .pieces(pieces))
        }
        connection.replies.complete(number) { _ in }
    }

    @inline(__always)
    private func write(
        _ reply: Reply, _ payload: UnsafeRawBufferPointer, _ inserted: [InsertedReply]?,
        for slot: ReplyQueue.Slot, to out: inout [UInt8]
    ) {
        let writer = ReplyWriter(version: slot.version)
        switch reply {
        case .short(let reply): unsafe Self.write(reply, payload, to: &out)
        case .buffer(let bytes): out += bytes
        case .spooled(let spooled): unsafe write(spooled, payload, for: slot, to: &out)
        case .lent: preconditionFailure("a lent value cannot be part of another reply")
        case .output(let output):
            if case .error(let error) = output { countFailure(error.text, slot) }
            if let inserted {
                writer.append(output, inserting: inserted, to: &out)
            } else {
                writer.append(output, to: &out)
            }
        case .failed(let error):
            let isQuery = slot.kind != .write
            if !isQuery, error.isInDoubt {
                cover(.writeInDoubt)
                context.outbox.count { $0.writesInDoubt += 1 }
            }
            let text = Array(error.replyText(isQuery: isQuery).utf8)
            countFailure(text, slot)
            writer.error(text, to: &out)
        case .refused(let text):
            countFailure(text, slot)
            writer.error(text, to: &out)
        case .redirected:
            // A router takes all others.
            countFailure(KVError.notRouted.text, slot)
            writer.error(KVError.notRouted.text, to: &out)
        case .revisions(let revisions):
            for revision in revisions { writer.integer(Int64(bitPattern: revision), to: &out) }
        }
    }

    @inline(never)
    private func write(
        _ spooled: SpooledReply, _ payload: UnsafeRawBufferPointer, for slot: ReplyQueue.Slot,
        to out: inout [UInt8]
    ) {
        unsafe write(spooled.loaded, payload, nil, for: slot, to: &out)
    }

    private func countFailure(_ text: [UInt8], _ slot: ReplyQueue.Slot) {
        context.countError(text)
        meter.count(slot.stamp.call, as: .failed)
    }

    /// Applies the effect of a reply to its connection, and completes it.
    @inline(never)
    private func complete(
        _ awaited: AwaitedReply, with reply: Reply, _ payload: UnsafeRawBufferPointer,
        on connection: Connection
    ) {
        let number = awaited.number
        switch awaited.effect {
        case .insertIntoTransaction:
            let slot = connection.replies.slot(number)
            connection.transaction.insertReply {
                unsafe write(reply, payload, nil, for: slot, to: &$0)
            }
            return connection.replies.complete(number) {
                ReplyWriter().simpleString("QUEUED", to: &$0)
            }
        case .select(let database):
            if case .output(.array) = reply { connection.database = database }
            // It ran before, and its reply was too long to keep.
            if case .failed(.executed) = reply { connection.database = database }
        case .confirmSubscriptions(let confirmations):
            connection.subscriptions.changeConfirmed()
            // A group has not subscribed the connection, which already counts the channels.
            guard case .short = reply else {
                connection.beginClosing()
                break
            }
            return connection.replies.complete(number, adopting: confirmations)
        case .watchChanges:
            let isRefused = if case .short = reply { false } else { true }
            connection.subscriptions.watchConfirmed(!isRefused)
        case .track(let settings): if case .short = reply { connection.startTracking(settings) }
        case .blocking, .changeLoad, .export, .publish, .define: break
        }
        unsafe complete(number, with: reply, payload, on: connection)
    }

    @inline(never)
    private func deliver(_ event: ConnectionEvent, to connection: Connection) {
        connection.scheduleFlush()
        let writer = ReplyWriter(version: connection.version)
        switch event {
        case .message(let count, let text, let isOnlyForSentinelClients):
            guard connection.subscriptions.receivesMessages,
                !isOnlyForSentinelClients || connection.info.view.wantsAllSentinelEvents
            else { return }
            connection.replies.push {
                writer.beginPush(count, to: &$0)
                $0 += text
            }
        case .change(let change):
            guard connection.subscriptions.receivesChanges else { return }
            connection.replies.push {
                writer.append(change, clockLead: context.view.clockLead, to: &$0)
            }
        case .tracking(let event): connection.receive(event)
        case .raw(let bytes): connection.replies.push { $0 += bytes }
        case .pause(let isPaused): connection.input.isPaused = isPaused
        case .monitorLine(let line):
            if connection.calls.isMonitor { connection.replies.push { $0 += line } }
        case .memoryGranted:
            // More input may have completed the command meanwhile.
            if connection.input.parser != nil {
                connection.input.unread.reserve(connection.input.wantedCapacity)
            }
            connection.input.wantedCapacity = 0
        case .largeTurnGranted: connection.large?.isGranted = true
        // Only links carry them, and ``FrontEndLinks`` takes them out.
        case .replyPart: break
        case .close: connection.beginClosing()
        case .evict(let reason): connection.evict(reason)
        }
    }

    @inline(never)
    private func deliver(_ broadcast: Broadcast) {
        switch broadcast {
        case .recheckLogins(let time):
            for connection in connections.all where connection.login.since >= time {
                AccessControl.recheckLogin(of: connection, in: context.view)
            }
        case .view(let view):
            let old = context.view
            context.view = view
            meter.slowMicroseconds = view.observation.slowMicroseconds
            if view.observation.hasMonitors, !old.observation.hasMonitors {
                for connection in connections.all { connection.calls.needsObserver = true }
            }
            AccessControl.review(connections, from: old, in: context)
            if view.isSharded {
                context.links?.viewChanged(from: old)
                // Their databases, transactions and subscriptions belong to an unsharded cluster.
                if !old.isSharded {
                    for connection in connections.all { connection.beginClosing() }
                }
            }
            guard view.pause != old.pause else { return }
            for connection in connections.all where connection.input.isStalled {
                connection.input.isSuspended = false
                connection.scheduleFlush()
            }
        case .messagesLost:
            for connection in connections.all where connection.subscriptions.receivesMessages {
                connection.beginClosing()
            }
        case .closeAll: for connection in connections.all { connection.beginClosing() }
        case .primaryMoved:
            for connection in connections.all { Redirection.primaryMoved(connection) }
        case .survey(let number, let survey):
            ClientAdminCommands.run(survey, on: connections.candidates(for: survey.filter)) {
                [unowned context] in
                context.outbox.send(.surveyed(number: number, $0))
            }
        }
    }
}

extension ReplyWriter {
    /// Appends an event of `KV.WATCH`: its name, the revision, the key, the value and the expiry time.
    package func append(_ event: ChangeEvent, clockLead: Int64 = 0, to out: inout [UInt8]) {
        beginPush(6, to: &out)
        bulk("change", to: &out)
        bulk(event.name.description, to: &out)
        if let revision = event.revision { bulk(revision, to: &out) } else { null(to: &out) }
        for bytes in [event.change?.key, event.change?.value] {
            if let bytes { bulk(bytes, to: &out) } else { null(to: &out) }
        }
        if let deadline = event.change?.deadline {
            integer(deadline.shifted(by: -clockLead), to: &out)
        } else {
            null(to: &out)
        }
    }
}
