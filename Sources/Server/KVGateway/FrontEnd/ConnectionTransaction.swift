// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// A reply that is known before its transaction runs, such as that to `PING`.
struct InsertedReply {
    /// Its position in the reply to `EXEC`.
    let position: Int
    let bytes: [UInt8]
}

/// Owns the keys that a connection watches and the commands that it has queued since `MULTI`.
package struct ConnectionTransaction {
    /// True between `MULTI` and `EXEC`.
    package private(set) var isQueuing = false
    /// True if a `WATCH` has failed or a command was refused while queuing, so that `EXEC` must fail.
    package private(set) var isAborted = false
    /// The approximate memory that the transaction takes.
    private(set) var byteCount = 0
    /// The database that `SELECT` has chosen inside the transaction.
    package var database: UInt8?
    /// In a sharded cluster, the slot of the watched keys and of the commands so far.
    package var slot: UInt16?
    /// True if there are keys in other slots too.
    package var spansSlots: Bool = false
    /// In a sharded cluster, true if it changes functions, scripts or indexes, and so runs in the directory.
    package var changesDefinitions: Bool = false
    /// True while a command runs whose reply belongs into the reply to `EXEC`.
    var isCapturingReply = false

    private(set) var commands = Transaction()
    /// The commands up to the last large one, if there is any. ``commands`` then has only the bytes of the later ones.
    private(set) var large: LargeRequest?
    private(set) var watchedCount = 0
    var failedWatches: FailedWatches = FailedWatches()
    package var pendingWatches: PendingWatches = PendingWatches()
    private var reads: [TransactionRead] = []
    private var longestCommand = 0
    private var inserted: [InsertedReply] = []
    /// What is kept of transactions in flight, by the number of the reply to `EXEC`.
    private var pending: [UInt32: (inserted: [InsertedReply], byteCount: Int)] = [:]
    /// The size of the long transactions in flight. They may be waiting in the back end, so they still count as queued.
    private(set) var bytesInFlight = 0

    /// The longest transaction without a query that is answered outside the log.
    private static var longestRead: Int { 64 << 10 }
    /// An upper bound on what the log needs for a watched key besides its name.
    static var bytesPerWatchedKey: Int { 16 }

    /// True if keys are watched or commands queued.
    var isActive: Bool { isQueuing || byteCount > 0 }

    /// True if something is kept for the reply to an `EXEC` or a `WATCH`.
    var isInFlight: Bool { !pending.isEmpty || !pendingWatches.isEmpty }

    /// The number of queued commands; -1 outside `MULTI`.
    var queuedCount: Int { isQueuing ? commands.count + inserted.count : -1 }

    mutating func begin() { (isQueuing, isAborted) = (true, !failedWatches.isEmpty) }

    /// Makes `EXEC` fail, if commands are being queued.
    mutating func abort() { isAborted = isQueuing }

    /// Forgets the watched keys and the queued commands.
    mutating func end() {
        let kept = (pending, bytesInFlight, pendingWatches)
        self = ConnectionTransaction()
        (pending, bytesInFlight, pendingWatches) = kept
        pendingWatches.cancelAll()
    }

    /// Watches the keys of a `WATCH` whose reply has arrived, or remembers that it has failed.
    /// - Returns: True if the reply is that of a successful `WATCH`.
    mutating func finishWatch(_ number: UInt32, with reply: Reply) -> Bool {
        guard let (request, isCancelled) = pendingWatches.remove(number) else { return false }
        if case .revisions(let revisions) = reply {
            for (key, revision) in zip(request.keys, revisions) where !isCancelled {
                watch(key, in: request.database, revision: revision)
            }
            return true
        }
        if case .refused(let text) = reply, !FailedWatches.counts(text) { return false }
        if !isCancelled { failedWatches.add(request.keys, in: request.database) }
        return false
    }

    /// Makes the transaction depend on a key's revision. It must have no commands yet.
    mutating func watch(_ key: [UInt8], in database: UInt8, revision: UInt64) {
        unsafe key.withUnsafeBytes { unsafe commands.watch($0, in: database, revision: revision) }
        byteCount += key.count + Self.bytesPerWatchedKey
        watchedCount += 1
        failedWatches.remove(key, in: database)
    }

    /// Counts the memory of a queued command.
    mutating func charge(_ bytes: Int) { byteCount += bytes }

    /// Queues a command for the store.
    /// - Parameters:
    ///   - bytes: The command as it would stand in the log by itself.
    ///   - answerElements: See ``LogCommand/answerElements``.
    mutating func append(_ command: CommandID, _ bytes: [UInt8], answerElements: Int?) {
        commands.append(command, bytes)
        if let answerElements {
            let end = argumentBytes
            reads.append(
                TransactionRead(
                    command: command, arguments: end - bytes.count + LogCommand.headerBytes..<end,
                    elements: answerElements, minimumBytes: longestCommand))
        }
        longestCommand = max(longestCommand, bytes.count)
    }

    /// The size of the watched keys and the commands in the log.
    var argumentBytes: Int {
        commands.arguments.count + (large.map { $0.count - LogCommand.headerBytes } ?? 0)
    }

    /// Moves the queued commands into the request to which a large one is appended; nil outside `MULTI`.
    mutating func beginLargeCommand() -> LargeRequest? {
        guard isQueuing else { return nil }
        let request: LargeRequest = large ?? LargeRequest.forClient()
        request.storage += commands.takeArguments()
        large = request
        return request
    }

    /// Counts the command that ends ``large``.
    mutating func appendLarge(_ command: CommandID, argumentBytes count: Int, answerElements: Int?)
    {
        commands.note(command, grows: command.makesDataGrow)
        guard let answerElements else { return }
        reads.append(
            TransactionRead(
                command: command, arguments: argumentBytes - count..<argumentBytes,
                elements: answerElements, minimumBytes: longestCommand))
    }

    /// Writes the transaction in its log format.
    func write(to writer: inout ByteWriter) {
        guard let large else { return commands.write(to: &writer) }
        writer.write(Transaction.command.logged)
        writer.write(raw: large.storage[(large.start + LogCommand.headerBytes)...])
        writer.write(raw: commands.arguments)
    }

    /// Keeps a reply for the next position in the reply to `EXEC`.
    mutating func insertReply(_ write: (inout [UInt8]) -> Void) {
        var bytes: [UInt8] = []
        write(&bytes)
        inserted.append(InsertedReply(position: commands.count + inserted.count, bytes: bytes))
        byteCount += bytes.count
    }

    /// Describes the transaction to the back end.
    func logCommand(as identity: CommandIdentity, reading consistency: ReadConsistency) -> (
        command: LogCommand, details: LogDetails
    ) {
        var isRead =
            commands.onlyReads && database == nil
            && (commands.usesIndexes
                || inserted.isEmpty && argumentBytes <= Self.longestRead)
        if case .none = identity {} else { isRead = false }
        let command = LogCommand(
            id: Transaction.command,
            readConsistency: isRead ? consistency : nil,
            makesDataGrow: commands.makesDataGrow, expands: commands.expands,
            hasScripts: commands.hasScripts)
        let insertedBytes = inserted.reduce(0) { $0 + $1.bytes.count }
        return (command, LogDetails(identity, reads: reads, insertedBytes: insertedBytes))
    }

    /// Ends the transaction, and keeps its inserted replies until the reply with this number arrives.
    mutating func sent(as number: UInt32, assuredBytes: Int) {
        let counted = byteCount > assuredBytes ? byteCount : 0
        if !inserted.isEmpty || counted > 0 { pending[number] = (inserted, counted) }
        bytesInFlight += counted
        end()
    }

    /// Returns the replies to insert into a reply that has arrived, if it has any.
    @inline(__always)
    mutating func takeInsertedReplies(for number: UInt32) -> [InsertedReply]? {
        guard !pending.isEmpty, let kept = pending.removeValue(forKey: number) else { return nil }
        bytesInFlight -= kept.byteCount
        return kept.inserted
    }
}
