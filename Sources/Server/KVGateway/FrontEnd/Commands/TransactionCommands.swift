// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// Handles `MULTI`, `EXEC`, `WATCH` and `KV.REVISION` on a connection's ``ConnectionTransaction``. It owns nothing.
///
/// The commands wait in the front end from `MULTI` on, and go into the log as one.
package enum TransactionCommands {
    static func multi(on connection: Connection) -> Step {
        if connection.transaction.isQueuing { return connection.refuse(ErrorText.multiInMulti) }
        // The watched keys come first.
        guard connection.transaction.pendingWatches.isEmpty else { return .wait }
        connection.transaction.begin()
        return connection.answerOK()
    }

    @inline(never)
    static func exec(on connection: Connection, as identity: CommandIdentity) -> Step {
        guard connection.transaction.isQueuing else {
            return connection.refuse(ErrorText.withoutMulti("EXEC"))
        }
        if connection.transaction.isAborted {
            let isGuarded: Bool = connection.transaction.failedWatches.isEmpty
            end(on: connection)
            return connection.refuse(
                isGuarded ? ErrorText.transactionDiscarded : ErrorText.watchFailed)
        }
        let transaction = connection.transaction
        let (command, details) = transaction.logCommand(
            as: identity, reading: connection.consistency)
        let kind: ReplyQueue.Kind = transaction.commands.onlyReads ? .logRead : .write
        let number: UInt32
        if let large = transaction.large,
            transaction.argumentBytes > connection.context.options.largeValues.commandBytes
        {
            guard connection.replies.isSettled else { return .wait }
            large.storage += transaction.commands.arguments
            number = connection.send(
                large: large, command, details, kind,
                then: transaction.database.map { .select($0) } ?? .changeLoad)
        } else {
            let start = connection.context.outbox.payload.bytes.count
            transaction.write(to: &connection.context.outbox.payload)
            number = connection.send(.log(command), .log(details), from: start, kind)
            if let database = transaction.database { connection.expect(number, .select(database)) }
        }
        connection.transaction.sent(
            as: number, assuredBytes: connection.context.options.assuredBytes)
        connection.updateUsage()
        return .done
    }

    static func discard(on connection: Connection) -> Step {
        guard connection.transaction.isQueuing else {
            return connection.refuse(ErrorText.withoutMulti("DISCARD"))
        }
        end(on: connection)
        return connection.answerOK()
    }

    static func unwatch(on connection: Connection) -> Step {
        end(on: connection)
        return connection.answerOK()
    }

    /// `WATCH key [key …]` reads the keys' revisions, which the store compares when it applies `EXEC`.
    static func watch(_ arguments: RequestArguments, on connection: Connection) -> Step {
        if connection.transaction.isQueuing { return connection.refuse(ErrorText.watchInMulti) }
        let keys = arguments.all(from: 1)
        guard keys.allSatisfy({ $0.count <= KVStore.maximumKeyBytes }) else {
            return connection.refuse(.tooLarge(limit: KVStore.maximumKeyBytes))
        }
        let byteCount = keys.reduce(0) { $0 + $1.count + ConnectionTransaction.bytesPerWatchedKey }
        let pendingBytes: Int = connection.transaction.pendingWatches.byteCount
        guard connection.canCollect(byteCount + pendingBytes) else {
            return pendingBytes > 0 ? .wait : connection.refuse(ErrorText.tooMuchCollected)
        }
        let database = connection.database
        defer { connection.updateUsage() }
        connection.transaction.pendingWatches.add(
            keys, in: database, byteCount: byteCount, as: connection.replies.mark.number)
        return connection.send(
            .revisions(database: database, keys: keys, .linearizable), byteCount: byteCount)
    }

    /// `KV.REVISION key`, for clients that keep no connection between reading a key and changing it.
    static func revision(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count == 2 else { return connection.refuse(ErrorText.revisionWithoutMulti) }
        let key = arguments.bytes(at: 1)
        return connection.send(
            .revisions(database: connection.database, keys: [key], connection.consistency),
            byteCount: key.count)
    }

    /// Refuses a command before it has started. That aborts the transaction which it belongs to or would end.
    package static func reject(_ id: CommandID?, _ text: [UInt8], on connection: Connection) -> Step
    {
        connection.calls.note(.rejected)
        if id?.kind == .transaction {
            end(on: connection)
            return connection.refuse(ErrorText.transactionDiscarded(because: text))
        }
        connection.transaction.abort()
        return connection.refuse(text)
    }

    package static func reject(_ id: CommandID, _ text: String, on connection: Connection) -> Step {
        reject(id, Array(text.utf8), on: connection)
    }

    /// Ends the transaction if a refused command is an `EXEC` inside `KV.IDEM` or `KV.ONCE`, as a refused plain `EXEC` does.
    /// Remembers the keys of a refused `WATCH`.
    @inline(never)
    static func noteRefusal(of arguments: RequestArguments, on connection: Connection) {
        if !connection.transaction.isQueuing, connection.info.lastRefusalFailsWatch,
            arguments.matches(0, "WATCH")
        {
            connection.transaction.failedWatches.add(
                arguments.all(from: 1), in: connection.database)
        }
        if connection.transaction.isQueuing, CommandCommands.unwrapped(arguments).matches(0, "EXEC")
        {
            end(on: connection)
        }
    }

    /// These commands are never queued, so they must work when the memory for queued commands is used up.
    private static func mayEndTransaction(_ id: CommandID) -> Bool {
        guard case .gateway(let own) = id.spec.action else { return false }
        return [.once, .idem, .discard, .reset, .quit].contains(own)
    }

    /// Queues a command after `MULTI`.
    /// - Returns: nil if it is one of those that run at once.
    @inline(never)
    static func queue(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step?
    {
        guard id.kind != .transaction else { return nil }
        var id = id
        id.database = connection.transaction.database ?? id.database
        // This includes the overhead of an inserted reply.
        let overhead: Int = 48 + (DataCommands.caller(of: id, on: connection)?.name.count ?? 0)
        let isShared: Bool = connection.large?.command?.shared != nil
        // A command in a `LargeRequest` counts as the longest one that cannot go there. So where a command is refused,
        // every longer one is refused too.
        let sharedBytes: Int = overhead + connection.context.options.largeValues.stringBytes
        let copiedBytes: Int = (0..<(isShared ? 0 : arguments.count)).reduce(overhead) {
            unsafe $0 + 4 + arguments[$1].count
        }
        let byteCount: Int = isShared ? sharedBytes : copiedBytes
        if connection.transaction.large != nil, !mayEndTransaction(id),
            connection.transaction.argumentBytes + copiedBytes > LargeRequest.maximumBytes
        {
            return reject(
                id, KVError.commandExceeds(LargeRequest.maximumBytes).text, on: connection)
        }
        guard connection.canCollect(byteCount) || mayEndTransaction(id) else {
            if connection.transaction.bytesInFlight > 0 { return .wait }
            if arguments.byteCount > connection.context.options.largeValues.stringBytes,
                id.mayBeShared, connection.canCollect(sharedBytes),
                connection.context.view.supportsLargeValues, connection.large?.command == nil
            {
                connection.announceLargeCommand()
                return .wait
            }
            return reject(id, ErrorText.tooMuchCollected, on: connection)
        }
        // A script that stays alone in its transaction may be about to free memory, so `EXEC` decides.
        if id.kind == .write, connection.context.load.isOverDataLimit,
            id.makesDataGrow(with: arguments.all(from: 1).first),
            !id.isScript || connection.transaction.commands.count > 0,
            connection.routing?.isTransactionGroupFull != false
        {
            return reject(id, ErrorText.outOfMemory, on: connection)
        }
        if ContainerCommands.handles(id, arguments, on: connection) {
            let step = capture(on: connection) {
                ContainerCommands.run(id, arguments, on: connection)
            }
            guard case .done = step else { return .wait }
        } else if case .gateway(let own) = id.spec.action {
            switch own {
            case .multi, .discard, .watch, .reset, .quit, .browser: return nil
            case .once, .idem:
                // They may carry EXEC, and nothing else.
                let step = Dispatcher.runOwn(id, arguments, on: connection)
                if case .done = step { connection.transaction.abort() }
                return step
            case .client where !ClientCommands.isAllowedInTransaction(arguments):
                return reject(id, ErrorText.notInTransaction, on: connection)
            case .operations(.save), .operations(.monitor):
                return reject(id, ErrorText.notInTransaction, on: connection)
            case .ping, .echo, .time, .client, .command, .config, .pubsub, .info, .operations:
                let step = capture(on: connection) {
                    Dispatcher.runOwn(id, arguments, on: connection)
                }
                guard case .done = step else { return .wait }
            case .unwatch:
                // It has no effect: EXEC compares the revisions first.
                _ = capture(on: connection) { connection.answerOK() }
            case .select: queueSelect(arguments, from: id.database, on: connection)
            case .revision:
                if let error = expectRevision(id, arguments, on: connection) {
                    return reject(id, error, on: connection)
                }
            case .session, .hello, .auth, .readonly, .readwrite, .hash, .age, .snapshot, .scrub,
                .clock,
                .region, .ship,
                .replconf, .sync, .psync,
                .moveLeader, .member, .group, .forward, .acl, .sentinel, .cluster, .role,
                .subscribe,
                .unsubscribe,
                .psubscribe, .punsubscribe, .ssubscribe, .sunsubscribe, .follow:
                return reject(id, ErrorText.notInTransaction, on: connection)
            }
        } else if let step = connection.routing?.runAhead(id, arguments) {
            guard case .done = step else { return .wait }
        } else if let limit = queueForStore(id, arguments, on: connection) {
            return reject(id, limit.text, on: connection)
        }
        connection.transaction.charge(byteCount)
        connection.updateUsage()
        // An admin command gets its QUEUED when the back end has answered.
        guard connection.awaited == nil else { return .done }
        return connection.answer { $0.simpleString("QUEUED", to: &$1) }
    }

    /// - Returns: The error of a limit that Redis does not have. The other commands must not run without this one.
    private static func queueForStore(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection
    ) -> KVError? {
        var encoded = ByteWriter()
        do throws(KVError) {
            if connection.large != nil, try LargeCommands.queue(id, on: connection) { return nil }
            let command = try DataCommands.encode(
                id, arguments, on: connection, to: &encoded)
            connection.transaction.append(
                command.id, encoded.bytes, answerElements: command.answerElements)
        } catch {
            if error.isLimit { return error }
            // As in Redis, where a command checks its arguments only when it runs.
            _ = capture(on: connection) { connection.refuse(error) }
        }
        return nil
    }

    /// `SELECT` applies to the following commands of the transaction, and to the connection if the transaction runs.
    private static func queueSelect(
        _ arguments: RequestArguments, from current: UInt8, on connection: Connection
    ) {
        let database = connection.database
        connection.database = current
        _ = capture(on: connection) { ConnectionCommands.select(arguments, on: connection) }
        connection.transaction.database = connection.database
        connection.database = database
    }

    /// `KV.REVISION key revision` makes the transaction do nothing if the key has another revision.
    /// - Returns: The error, if the command is invalid.
    private static func expectRevision(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection
    ) -> [UInt8]? {
        guard arguments.count == 3 else { return KVError.wrongArity(id).text }
        guard let revision = arguments.unsigned(at: 2) else { return KVError.notAnInteger.text }
        let key = arguments.bytes(at: 1)
        guard key.count <= KVStore.maximumKeyBytes else {
            return KVError.tooLarge(limit: KVStore.maximumKeyBytes).text
        }
        guard connection.transaction.commands.count == 0 else {
            return Array(ErrorText.revisionTooLate.utf8)
        }
        connection.transaction.watch(key, in: id.database, revision: revision)
        _ = capture(on: connection) { connection.answerOK() }
        return nil
    }

    /// Runs a command now, and keeps its reply for the reply to `EXEC`.
    package static func capture(on connection: Connection, _ run: () -> Step) -> Step {
        connection.transaction.isCapturingReply = true
        defer { connection.transaction.isCapturingReply = false }
        return run()
    }

    package static func end(on connection: Connection) {
        connection.transaction.end()
        connection.updateUsage()
    }
}
