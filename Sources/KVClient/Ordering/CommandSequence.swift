// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Runs commands as one Redis connection would, and keeps doing so when a member dies.
///
/// Only one request is in flight at a time, so nothing overtakes a retry. The client restores
/// settings such as `SELECT` on each new connection, and holds a transaction until its `EXEC`.
package struct CommandSequence: Sendable {
    /// The selected database.
    package private(set) var database: Int
    /// The user and password of the last successful `AUTH` or `HELLO … AUTH`.
    package private(set) var login: (user: String, password: [UInt8])?
    /// Whether `QUIT` has ended the sequence.
    package private(set) var hasQuit = false

    private let sender: CommandSender
    private var transaction = PendingTransaction()
    /// True while the connection itself holds `WATCH` or `MULTI`, because the server does not offer
    /// what ``PendingTransaction`` needs. Commands then go out unchanged, one by one.
    private var isOnConnection = false
    /// Settings that a transaction has changed, to be repeated so that the client records them.
    private var settings: [Command] = []

    private static let ok = CommandResult.success(.simpleString("OK"))

    /// - Parameter client: It must be exclusive, unless the commands need no connection of their own.
    package init(_ client: KVClient) { self.init(client.sender) }

    init(_ sender: CommandSender) { (self.sender, database) = (sender, sender.loop.database) }

    /// Whether `MULTI` waits for its `EXEC` or `DISCARD`.
    package var isInTransaction: Bool { transaction.isOpen }

    /// Whether writes carry stamps, as far as the replies so far show.
    package var protectsWrites: Bool { sender.loop.status.protectsWrites }

    /// Whether the server has refused `MULTI` or `EXEC` to the user.
    package var isDeniedTransactions: Bool { sender.isDeniedTransactions }

    /// Runs commands in order. It goes on after an error reply, and stops after any other failure
    /// and after `QUIT`.
    /// - Parameter timeout: For all commands together; nil gives each request the client's timeout.
    /// - Returns: The results of the commands that it has tried. It has not sent the others.
    package mutating func run(_ commands: [Command], timeout: Duration? = nil) async
        -> [CommandResult]
    {
        let budget = TimeBudget(timeout)
        var results: [CommandResult] = []
        while results.count < commands.count, !hasQuit {
            var next = await repeatSettings(budget)
            if next.isEmpty { next = await step(commands[results.count...], budget) }
            results += next
            guard next.allSatisfy(\.isAnswer) else { return results }
        }
        // So that `database` is up to date. A failure is reported with the next command.
        _ = await repeatSettings(budget)
        return results
    }

    /// - Returns: Nothing, or the failure that keeps the next command from being sent.
    private mutating func repeatSettings(_ budget: TimeBudget) async -> [CommandResult] {
        while let command = settings.first {
            let result = await send(command, budget)
            if case .failure(let error) = result, !error.isAnswer { return [result] }
            settings.removeFirst()
        }
        return []
    }

    /// Runs one or more commands from the start.
    private mutating func step(_ commands: ArraySlice<Command>, _ budget: TimeBudget) async
        -> [CommandResult]
    {
        let command = commands[commands.startIndex]
        if let refusal = Self.refusal(of: command) { return [refusal] }
        if command.name == "QUIT" {
            hasQuit = true
            return [Self.ok]
        }
        if isOnConnection { return [await sendUnchanged(command, budget)] }
        if isInTransaction, !Self.isBare(command, "RESET") {
            return await continueTransaction(commands, budget)
        }
        let group = CommandGroup.prefix(of: commands)
        if !group.isEmpty {
            return await CommandGroup(sender: sender, database: database, budget: budget).run(group)
        }
        if Self.isBare(command, "MULTI") { return [await openTransaction(command, budget)] }
        if Self.isBare(command, "EXEC") || Self.isBare(command, "DISCARD") {
            return [.failure(.server(message: "ERR \(command.name) without MULTI"))]
        }
        if command.name == "WATCH", command.count > 1 { return [await watch(command, budget)] }
        return [await send(command, budget)]
    }

    /// Refuses commands that do not get exactly one reply.
    private static func refusal(of command: Command) -> CommandResult? {
        switch command.name {
        case "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "KV.WATCH", "MONITOR", "SYNC", "PSYNC": break
        case "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE":
            guard command.count > 2 else { return nil }
        case "CLIENT" where command.word(at: 1) == "REPLY" && command.word(at: 2) != "ON": break
        default: return nil
        }
        let name = command.name == "CLIENT" ? "CLIENT REPLY" : command.name
        let message = "ERR \(name) is not supported here: each command needs exactly one reply"
        return .failure(.server(message: message + "; not executed"))
    }

    private static func isBare(_ command: Command, _ name: String) -> Bool {
        command.count == 1 && command.name == name
    }

    /// Sends one command outside a transaction, and records what it changes.
    private mutating func send(_ command: Command, _ budget: TimeBudget) async -> CommandResult {
        if let blocking = BlockingCommand(command) {
            return await sender.wait(for: blocking, timeout: budget.left)
        }
        let result =
            isOnConnection
            ? await sender.loop.send(ClientRequest(command), timeout: budget.left)
            : await sender.call(command, timeout: budget.left)
        if case .success = result { record(command) }
        return result
    }

    private mutating func record(_ command: Command) {
        switch command.name {
        case "SELECT": database = Int(command.word(at: 1)) ?? database
        case "AUTH": logIn(command.dropFirst())
        case "HELLO":
            guard let start = command.indices.first(where: { command.word(at: $0) == "AUTH" })
            else { return }
            logIn(command.dropFirst(start + 1).prefix(2))
        case "UNWATCH": endTransaction()
        case "RESET":
            self = CommandSequence(sender)
            database = 0
            sender.forgetRights()
        default: break
        }
    }

    private mutating func logIn(_ words: ArraySlice<[UInt8]>) {
        guard let first = words.first, let password = words.last else { return }
        login = (words.count == 2 ? String(decoding: first, as: UTF8.self) : "default", password)
        sender.forgetRights()
    }

    // MARK: Transactions

    private mutating func watch(_ command: Command, _ budget: TimeBudget) async -> CommandResult {
        let keys = command.dropFirst()
        let request = ClientRequest(pipeline: keys.map { Command(words: "KV.REVISION") + [$0] })
        do throws(ClientError) {
            let replies = try await sender.loop.send(request, timeout: budget.left).get()
            let revisions = (replies.elements ?? []).compactMap(\.integer)
            if revisions.count == keys.count,
                try await sender.canUseTransactions(timeout: budget.left)
            {
                for (key, revision) in zip(keys, revisions) {
                    transaction.watch(key, in: database, at: revision)
                }
                return Self.ok
            }
        } catch {
            return .failure(error)
        }
        return await sendUnchanged(command, budget)
    }

    private mutating func openTransaction(_ command: Command, _ budget: TimeBudget) async
        -> CommandResult
    {
        do throws(ClientError) {
            guard try await sender.canUseTransactions(timeout: budget.left) else {
                return await sendUnchanged(command, budget)
            }
        } catch {
            return .failure(error)
        }
        transaction.open()
        return Self.ok
    }

    private mutating func continueTransaction(
        _ commands: ArraySlice<Command>, _ budget: TimeBudget
    ) async -> [CommandResult] {
        let added = Array(commands.prefix { Self.isQueued($0) })
        let next = commands.dropFirst(added.count).first
        if let next, next.carried.name == "EXEC" {
            let results = await transaction.commit(
                added, by: next, in: database, with: sender, timeout: budget.left)
            endTransaction(results.last)
            return results
        }
        guard added.isEmpty, let next else {
            return await transaction.queue(added, with: sender, timeout: budget.left)
        }
        switch next.name {
        case "MULTI": return [.failure(.server(message: "ERR MULTI calls can not be nested"))]
        case "WATCH": return [.failure(.server(message: "ERR WATCH inside MULTI is not allowed"))]
        default:
            endTransaction()
            return [Self.ok]
        }
    }

    /// Whether a command after `MULTI` becomes part of the transaction.
    private static func isQueued(_ command: Command) -> Bool {
        switch command.carried.name {
        case "EXEC": false
        case "QUIT": command.name != "QUIT"
        case "MULTI", "DISCARD", "RESET": command.count > 1
        case "WATCH": command.count == 1 || command.name != "WATCH"
        default: refusal(of: command) == nil
        }
    }

    /// Sends a command while the connection holds the transaction, or to make it hold one.
    private mutating func sendUnchanged(_ command: Command, _ budget: TimeBudget) async
        -> CommandResult
    {
        let name = command.carried.name
        let result =
            isInTransaction && name != "RESET"
            ? await sender.loop.send(ClientRequest(command), timeout: budget.left)
            : await send(command, budget)
        switch result {
        case .success(.simpleString("QUEUED")) where isInTransaction: transaction.record(command)
        case _ where name == "EXEC" && isInTransaction: endTransaction(result)
        case .success where name == "DISCARD": endTransaction()
        case .success where name == "MULTI" || name == "WATCH":
            isOnConnection = true
            if name == "MULTI" { transaction.open() }
        // The connection is lost, and with it the transaction.
        case .failure(.connectionLost), .failure(.outcomeUnknown), .failure(.timeout):
            if isOnConnection { endTransaction() }
        case .success, .failure: break
        }
        return result
    }

    /// - Parameter exec: The result of `EXEC`, if that has ended the transaction.
    private mutating func endTransaction(_ exec: CommandResult? = nil) {
        let changes = (transaction.commands ?? []).filter {
            $0.name == "SELECT" || $0.name == "CLIENT" && $0.word(at: 1).hasPrefix("SET")
        }
        transaction = PendingTransaction()
        isOnConnection = false
        switch exec {
        case .success(.array)?, .failure(.replyGone)?: settings = changes
        // The transaction may have selected another database on this connection.
        case .failure(let error)? where !error.isAnswer && !changes.isEmpty:
            settings = [Command(words: "SELECT", "\(database)")]
        case .success?, .failure?, nil: break
        }
    }
}
