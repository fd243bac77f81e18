// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Runs consecutive data commands in order, with few round trips.
///
/// Stamps alone do not keep pipelined writes in order: a member can refuse one write and accept
/// the next. So a group with writes is sent as one stamped transaction, and only one is in flight.
///
/// In database 0 of a sharded cluster each slot has one in flight, which needs no locks, so only the commands of
/// one slot keep their order. A command without keys, or with keys in several slots, waits for all
/// before it, and those after it wait for it.
struct CommandGroup: Sendable {
    let sender: CommandSender
    let database: Int
    let budget: TimeBudget

    /// The cluster keeps 4 KiB of a reply for a retry, which holds about this many integers.
    private static let maximumCount = 400
    private static let maximumBytes = 1 << 20

    /// The commands at the start that behave the same inside a transaction, as many as fit one.
    static func prefix(of commands: ArraySlice<Command>) -> [Command] {
        var bytes = 0
        return Array(
            commands.prefix(maximumCount).prefix { command in
                bytes += command.reduce(0) { $0 + $1.count + 8 }
                return bytes <= maximumBytes && canJoin(command)
            })
    }

    private static func canJoin(_ command: Command) -> Bool {
        switch CommandKind(of: command) {
        // Scripts of one transaction share one step limit.
        case .read, .write: BlockingCommand(command) == nil && command.name != "FUNCTION"
        case .query: command.name == "PING" || command.name == "ECHO"
        case .script, .other: false
        }
    }

    /// - Returns: The results of the commands up to where it stopped, at least one.
    func run(_ commands: [Command]) async -> [CommandResult] {
        guard commands.count > 1 else { return await oneByOne(commands) }
        guard sender.loop.status.protectsWrites,
            commands.contains(where: { CommandKind(of: $0) == .write })
        else { return await pipeline(commands) }
        do throws(ClientError) {
            guard try await sender.canUseTransactions(timeout: budget.left) else {
                // The first write shows whether the user may use stamps.
                return await oneByOne([commands[0]])
            }
        } catch {
            return [.failure(error)]
        }
        return await sender.loop.status.isSharded && database == 0
            ? bySlot(commands) : transaction(commands)
    }

    /// Runs the commands at the start that each use one slot, or several, or none.
    private func bySlot(_ commands: [Command]) async -> [CommandResult] {
        let spanning: [Command] = Array(commands.prefix(while: \.spansSlots))
        guard spanning.isEmpty else { return await oneByOne(spanning) }
        let hasKeys = commands[0].slot != nil
        let slots: [UInt16?] =
            commands.prefix { !$0.spansSlots && ($0.slot != nil) == hasKeys }.map(\.slot)
        let parts = Dictionary(grouping: slots.indices) { slots[$0] }.values.sorted {
            $0[0] < $1[0]
        }
        guard parts.count > 1 else {
            return await slots.count == commands.count
                ? transaction(commands) : run(Array(commands.prefix(slots.count)))
        }
        let skipped = ClientError.notSent("the batch stopped at another command")
        var results = [CommandResult](repeating: .failure(skipped), count: slots.count)
        await withTaskGroup(of: [(Int, CommandResult)].self) { tasks in
            func record(_ finished: [(Int, CommandResult)]) -> Bool {
                for (index, result) in finished { results[index] = result }
                return finished.allSatisfy(\.1.isAnswer)
            }
            for (number, part) in parts.enumerated() {
                // Leave half of the limit to other callers.
                if number > sender.loop.maximumCalls / 2, let finished = await tasks.next(),
                    !record(finished)
                {
                    break
                }
                let own = part.map { commands[$0] }
                tasks.addTask { Array(zip(part, await runAll(own))) }
            }
            for await finished in tasks { _ = record(finished) }
        }
        return results
    }

    /// Runs commands until all have results, or one has a result that is not an answer.
    private func runAll(_ commands: [Command]) async -> [CommandResult] {
        var results: [CommandResult] = []
        while results.count < commands.count, results.allSatisfy(\.isAnswer) {
            results += await run(Array(commands[results.count...]))
        }
        return results
    }

    private func transaction(_ commands: [Command]) async -> [CommandResult] {
        let outcome: TransactionOutcome
        do throws(ClientError) {
            outcome = try await sender.transaction(commands, timeout: budget.left)
        } catch {
            return commands.map { _ in .failure(error) }
        }
        if let results = outcome.results(of: commands, from: sender.endpoint) { return results }
        // The cluster has just become sharded, and is too old for transactions across groups.
        if outcome.queued.contains(where: { $0.errorReply?.code == "CROSSSLOT" }),
            Set(commands.map(\.slot)).count > 1
        {
            return await bySlot(commands)
        }
        // Nothing was executed. Each refused command runs alone, so that it fails by itself.
        let refused = commands.indices.filter { outcome.queued[$0].errorReply != nil }
        guard !refused.isEmpty else { return await oneByOne(commands) }
        var parts: [Range<Int>] = []
        for index in refused {
            parts += [(parts.last?.upperBound ?? 0)..<index, index..<index + 1]
        }
        parts.append((parts.last?.upperBound ?? 0)..<commands.count)
        var results: [CommandResult] = []
        for part in parts where !part.isEmpty {
            results += await run(Array(commands[part]))
            guard results.count == part.upperBound, results[part].allSatisfy(\.isAnswer) else {
                break
            }
        }
        return results
    }

    private func pipeline(_ commands: [Command]) async -> [CommandResult] {
        switch await sender.loop.send(ClientRequest(pipeline: commands), timeout: budget.left) {
        case .success(let replies):
            let endpoint = sender.endpoint
            return (replies.elements ?? []).map { $0.result(from: endpoint) }
        case .failure(let error): return commands.map { _ in .failure(error) }
        }
    }

    private func oneByOne(_ commands: [Command]) async -> [CommandResult] {
        var results: [CommandResult] = []
        for command in commands where results.last?.isAnswer ?? true {
            results.append(await sender.call(command, timeout: budget.left))
        }
        return results
    }
}

extension Result<Value, ClientError> {
    /// Whether the server has finished with the command, so that the next one may follow it.
    package var isAnswer: Bool {
        switch self {
        case .success: true
        case .failure(let error): error.isAnswer
        }
    }
}
