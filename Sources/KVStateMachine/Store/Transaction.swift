// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import SwiftRaftLua

/// A `MULTI`/`EXEC` transaction with its watched keys, encoded as one log command.
///
/// Its arguments are the watched keys, followed by the commands. The first two bytes of each argument give its kind.
/// Command number 0 is followed by an 8-byte revision and a watched key. Any other command number is followed by that
/// command's arguments.
package struct Transaction: Sendable {
    private var items = ByteWriter()
    /// The number of commands.
    package private(set) var count = 0
    /// True if all commands are reads.
    package private(set) var onlyReads = true
    /// True if a command runs a script.
    package private(set) var hasScripts = false
    /// True if a command defines or reads an index.
    package private(set) var usesIndexes: Bool = false
    /// True if a command may make the data grow.
    package private(set) var makesDataGrow = false
    /// True if a command may add far more data than its own length.
    package private(set) var expands = false

    /// Creates an empty transaction.
    package init() {}

    /// The command that represents a transaction in the log: `EXEC`.
    package static let command: CommandID = {
        guard let command = CommandID(named: Array("exec".utf8)) else {
            preconditionFailure("there is no 'exec'")
        }
        return command
    }()

    /// The arguments in their log format.
    package var arguments: [UInt8] { items.bytes }

    /// Writes the transaction in its log format.
    package func write(to writer: inout ByteWriter) {
        writer.write(Self.command.logged)
        writer.write(raw: items.bytes)
    }

    /// Makes the transaction run only if `key` still has this revision. See ``Keyspace/revision(of:)``.
    ///
    /// Call this before adding any command.
    package mutating func watch(
        _ key: UnsafeRawBufferPointer, in database: UInt8, revision: UInt64
    ) {
        precondition(count == 0, "a key is watched after \(count) commands")
        unsafe items.write(upTo: 14 + key.count) { free in
            let length: UInt32 = UInt32(CommandCall.watchBytes + key.count)
            let id: UInt16 = UInt16(database) << CommandID.numberBits
            unsafe free.storeBytes(of: length.littleEndian, as: UInt32.self)
            unsafe free.storeBytes(of: id.littleEndian, toByteOffset: 4, as: UInt16.self)
            unsafe free.storeBytes(of: revision.littleEndian, toByteOffset: 6, as: UInt64.self)
            unsafe UnsafeMutableRawBufferPointer(rebasing: free[14...]).copyMemory(from: key)
            return 14 + key.count
        }
    }

    /// Adds a command.
    /// - Parameter bytes: The command in its log format. See ``KVCommand/encode(_:count:extent:at:to:argument:)``.
    package mutating func append(_ command: CommandID, _ bytes: [UInt8]) {
        items.write(counted: bytes)
        note(
            command,
            grows: command.makesDataGrow(
                with: KVCommand(checked: ByteReader(bytes)).arguments.first))
    }

    /// Removes the arguments so far, which the caller then keeps.
    package mutating func takeArguments() -> [UInt8] { exchange(&items.bytes, with: []) }

    /// Counts a command whose bytes the caller keeps.
    package mutating func note(_ command: CommandID, grows: Bool) {
        count += 1
        if command.kind != .read { onlyReads = false }
        if command.isScripting { hasScripts = true }
        if command.spec.usesIndexes { usesIndexes = true }
        if grows { makesDataGrow = true }
        if command.expands { expands = true }
    }
}

enum TransactionCommands: CommandFamily {
    static let all: [CommandSpec] = [
        CommandSpec(
            30, "exec", 1, [.write, .noscript], .transactions, since: "1.2.0",
            "Execute the commands queued since MULTI atomically", syntax: "", keys: .none,
            complexity: "That of the commands.", from: .transactions, .transaction
        )
        .loading(.transaction)
        .reporting(flags: "noscript loading stale skip_slowlog")
    ]
}

extension CommandCall {
    /// The size of the header before a watched key: the command number with the database, and the revision.
    fileprivate static let watchBytes = 2 + 8

    /// An argument of a transaction.
    enum Item {
        case watched(Key, database: UInt8, revision: UInt64)
        case command(CommandCall)

        /// - Returns: nil if the bytes are neither.
        fileprivate init?(_ bytes: ByteView, now: Int64) {
            guard bytes.count >= 2 else { return nil }
            let head = bytes.load(UInt16.self, at: 0)
            if let command = CommandID(logged: head) {
                let arguments = bytes.view(at: 2, count: bytes.count - 2)
                self = .command(CommandCall(command, arguments, now: now))
                return
            }
            let database = head >> CommandID.numberBits
            guard head == database << CommandID.numberBits, bytes.count >= watchBytes else {
                return nil
            }
            let key = Key(bytes.view(at: watchBytes, count: bytes.count - watchBytes))
            self = .watched(
                key, database: UInt8(database), revision: bytes.load(UInt64.self, at: 2))
        }
    }

    /// Takes the next argument of a transaction.
    mutating func item() -> Item {
        guard let item = Item(next(), now: now) else {
            preconditionFailure("an item of a transaction that is neither a key nor a command")
        }
        return item
    }

    /// True if the arguments form a valid transaction. Their length prefixes must already have been validated.
    func isSoundTransaction() -> Bool {
        guard command.kind == .transaction else { return false }
        var rest = self
        var isBeforeCommands = true
        while !rest.isEmpty {
            switch Item(rest.next(), now: now) {
            case .watched(let key, _, _):
                guard isBeforeCommands, key.bytes.count <= KVStore.maximumKeyBytes else {
                    return false
                }
            case .command(let call):
                isBeforeCommands = false
                guard call.command.kind != .transaction,
                    call.command.spec.number != SlotEnvelope.number, call.isSound()
                else { return false }
            case nil: return false
            }
        }
        return true
    }
}

/// The progress of a transaction that runs in slices.
struct TransactionProgress {
    enum Scope {
        case whole
        /// One group's part of a transaction across groups, which cannot be undone by itself.
        case part
        /// A part of a transaction that is certain to commit. See ``DataLimits/areLifted``.
        case decided
        /// A part that is always undone: see ``TrialRun``.
        case trial
    }

    /// Where in the arguments the next item begins.
    private var position = 0
    private var replies: [KVReply] = []
    /// The size of the replies so far, including those that were refused or dropped.
    private var size: ReplyBudget = ReplyBudget()
    /// The progress of the command at `position`, if it runs in parts.
    private var keys: KeysProgress?
    private var work: (any StoreWork)?
    private let scope: Scope
    /// True once a write has got `REPLYGONE`, which says that the transaction has run and only replies are missing.
    private var hasDroppedReply: Bool = false
    private var hasBegun: Bool = false
    /// The ``KVStore/latestScriptTime`` before the first command.
    private var scriptTime: Int64 = 0
    private var savepoint: TransactionSavepoint?
    /// Set when the commands have ended. An error undoes them.
    private var outcome: KVReply?
    /// The size of the data after the commands of a trial, before they were undone.
    private(set) var finalBytes: Int = 0

    init(_ scope: Scope = .whole) { self.scope = scope }

    /// The number of argument bytes that count as one step, as outside a transaction. They may be dozens of short
    /// elements.
    private static let argumentBytesPerStep = 128

    /// Executes the next commands, unless a watched key has changed.
    ///
    /// A command that fails does not stop the others, unless it has hit one of kvd's limits.
    /// - Parameter steps: The approximate number of commands to run. A long command counts as several.
    /// - Returns: The reply if the transaction has finished, otherwise nil.
    mutating func executePart(
        of call: CommandCall, _ steps: Int, on store: inout KVStore
    ) -> KVReply? {
        if !exchange(&hasBegun, with: true) {
            (store.scripting.transactionSteps, store.scripting.growth) = (0, ScriptGrowth())
            scriptTime = store.latestScriptTime
            if scope == .whole || scope == .trial, store.semantics.has(.scriptRollback) {
                savepoint = TransactionSavepoint(for: call, isPart: scope == .trial, in: store)
            }
        } else if position == 0, store.semantics.lacks(.scriptRollback) {
            store.scripting.transactionSteps = 0
        }
        if scope != .whole { setRunningPart(true, in: &store) }
        defer { if scope != .whole { setRunningPart(false, in: &store) } }
        guard let reply = outcome ?? executeItems(of: call, steps, on: &store) else { return nil }
        store.scripting.transactionSteps = nil
        if scope == .trial, outcome == nil { finalBytes = store.databases.datasetBytes }
        let isUndone: Bool = if case .error = reply { true } else { scope == .trial }
        var left: Int = max(1, steps)
        guard savepoint?.end(undoing: isUndone, &left, in: &store) ?? true else {
            outcome = reply
            return nil
        }
        if store.latestScriptTime != scriptTime, scope == .whole {
            store.spendScriptTime(since: scriptTime)
        }
        return reply
    }

    private func setRunningPart(_ isRunning: Bool, in store: inout KVStore) {
        store.sharding?.isRunningPart = isRunning
        guard scope == .decided, store.semantics.has(.atomicLimits) else { return }
        (store.limits.areLifted, store.databases.first.sortLimit.isLifted) = (isRunning, isRunning)
    }

    /// The error of the last command, if that command has hit one of kvd's limits.
    private func limitError(of command: CommandID, in store: inout KVStore) -> KVError? {
        if let error = store.scripting.limitError.take() { return error }
        guard let reply = replies.last else { return nil }
        // The part may batch the transactions of several clients. Fail it, because run one by one they get all their
        // replies.
        if hasDroppedReply, reply.isError, scope != .whole, store.semantics.has(.transactionBatches)
        {
            return .replyTooLarge
        }
        if hasDroppedReply, command.kind == .read { return nil }
        // Version 16 goes by the text, and a script can return any text.
        if command.isScript, store.semantics.lacks(.atomicLimits),
            reply != .error(.transactionOutOfSteps(.largeScripts))
        {
            return nil
        }
        return reply.limitError(under: store.semantics)
    }

    /// Executes a transaction without a pause.
    static func executeAll(of call: CommandCall, on store: inout KVStore) -> KVReply {
        var progress: TransactionProgress = TransactionProgress()
        guard let reply = progress.executePart(of: call, .max, on: &store) else {
            preconditionFailure("a transaction of more than \(Int.max) steps")
        }
        return reply
    }

    private mutating func executeItems(
        of call: CommandCall, _ steps: Int, on store: inout KVStore
    ) -> KVReply? {
        var left = steps
        var call = call
        call.position = position
        while !call.isEmpty {
            guard left > 0 else { return nil }
            switch call.item() {
            case .watched(let key, let database, let revision):
                guard store.revision(of: key, in: database) == revision else { return .unmet }
                left -= 1
            case .command(var its):
                its.isInTransaction = true
                store.clock.place.item = UInt32(truncatingIfNeeded: call.position)
                let workspace: Workspace? = store.sharding?.workspace
                guard
                    workspace?.admit(&its, isStarting: work == nil && keys == nil, in: &store)
                        ?? true
                else { return .null }
                left -= 1 + its.arguments.count / Self.argumentBytesPerStep
                if size.isTooLarge(store.semantics), its.command.kind == .read {
                    let refusal: KVReply = .error(.replyTooLarge)
                    _ = workspace?.finish(with: refusal)
                    replies.append(store.semantics.worded(refusal))
                } else {
                    guard let reply = execute(&its, steps, on: &store) else { return nil }
                    left -= store.lookups.takeHandledSteps()
                    left -= reply.valueBytes / CommandCall.bytesPerStep
                    store.clock.repeatable?.didRun(its, reply: reply)
                    add(workspace?.finish(with: reply) ?? reply, to: its.command, store.semantics)
                }
                if savepoint != nil || workspace != nil && store.semantics.has(.scriptRollback),
                    let error = limitError(of: its.command, in: &store)
                {
                    workspace?.fail(with: error.afterRollback)
                    return .error(
                        scope == .trial ? error.afterRollback : error.afterTransactionRollback)
                }
            }
            position = call.position
        }
        return .array(replies)
    }

    private mutating func execute(
        _ call: inout CommandCall, _ steps: Int, on store: inout KVStore
    ) -> KVReply? {
        if var work = work.take() {
            var left = call.command.isScripting ? steps : store.sliceLength(atMost: steps)
            let reply = store.isReady(for: work, left) ? work.proceed(&left, on: &store) : nil
            if reply == nil { self.work = work }
            return reply
        }
        guard keys != nil || call.command.isLong(call.arguments.count, steps: steps) else {
            guard store.isReady(for: call) else { return nil }
            let reply = store.execute(&call, isInTransaction: true, steps: steps)
            work = store.unfinished.take()
            return work == nil ? reply : nil
        }
        var progress = keys.take() ?? KeysProgress()
        let reply = progress.executePart(of: call, steps, on: &store, isInTransaction: true)
        keys = reply == nil ? progress : nil
        return reply
    }

    private mutating func add(_ reply: KVReply, to command: CommandID, _ semantics: Semantics) {
        assert(
            command.canMeetLimit(.current) || reply.limitError(under: .current) == nil,
            "'\(command.name)' is declared unlimited, but has replied \(reply)")
        // The slicing decides whether an oversized read is refused before it is copied or only here. Both must count
        // alike.
        let isRefused = command.kind == .read && reply.isTooLarge
        let bytes = isRefused ? KVStore.maximumReplyBytes + 1 : reply.valueBytes
        size.add(bytes, long: reply.longBytes)
        guard size.isTooLarge(semantics), command.kind == .read || bytes > 0 else {
            return replies.append(command.isScripting ? reply : semantics.worded(reply))
        }
        if command.kind != .read { hasDroppedReply = true }
        // A read can be reported as refused, because it has changed nothing. A write has run, and only loses its reply.
        replies.append(
            semantics.worded(.error(command.kind == .read ? .replyTooLarge : .replyGone)))
    }
}
