// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KVClient {
    /// Runs commands in order, with few round trips. Each write takes effect once.
    ///
    /// A pipeline is not atomic. It continues after an error reply, and stops after any other
    /// failure. If a value cannot be encoded, no command runs. In a sharded cluster, only the
    /// commands that share a slot keep their order.
    /// - Parameter commands: The commands, such as `KV.incr("visits"), KV.get("name")`.
    /// - Returns: A tuple with the result of each command.
    public func pipeline<each Output>(_ commands: repeat KV.Command<each Output>) async
        -> (repeat Result<each Output, ClientError>)
    {
        var results = BatchResults(await pipeline(requests: requests(of: repeat each commands)))
        return (repeat results.next(for: each commands))
    }

    /// Runs any number of commands of one result type as a pipeline.
    /// - Parameter commands: The commands. Use ``KV/Command/map(_:)`` to give them one type.
    /// - Returns: The result of each command.
    public func pipeline<Output>(all commands: [KV.Command<Output>]) async
        -> [Result<Output, ClientError>]
    {
        zip(commands, await pipeline(requests: commands.map(\.request))).map { $0.output(of: $1) }
    }

    /// Runs commands as one atomic transaction, which takes effect once.
    ///
    /// As in Redis, a command that fails while it runs does not undo the others.
    /// - Parameter commands: The commands. Blocking commands do not wait in a transaction.
    /// - Returns: A tuple with the result of each command.
    /// - Throws: ``ClientError`` if the transaction was not executed, or its outcome is unknown.
    @discardableResult
    public func transaction<each Output>(_ commands: repeat KV.Command<each Output>)
        async throws(ClientError) -> (repeat Result<each Output, ClientError>)
    {
        var results = BatchResults(try await commit(requests(of: repeat each commands)) ?? [])
        return (repeat results.next(for: each commands))
    }

    /// Runs any number of commands of one result type as a transaction.
    /// - Parameter commands: The commands. Use ``KV/Command/map(_:)`` to give them one type.
    /// - Returns: The result of each command.
    /// - Throws: ``ClientError`` if the transaction was not executed, or its outcome is unknown.
    @discardableResult
    public func transaction<Output>(all commands: [KV.Command<Output>]) async throws(ClientError)
        -> [Result<Output, ClientError>]
    {
        var results = BatchResults(try await commit(commands.map(\.request)) ?? [])
        return commands.map { results.next(for: $0) }
    }

    private func pipeline(requests: [CommandBuilder]) async -> [CommandResult] {
        do throws(ClientError) {
            return await call(all: try Self.validated(requests))
        } catch {
            return requests.map { _ in .failure(error) }
        }
    }

    /// Runs a transaction.
    /// - Parameter checks: `KV.REVISION` commands that make it conditional.
    /// - Returns: The result of each request; nil if a check failed.
    func commit(_ requests: [CommandBuilder], if checks: [Command] = []) async throws(ClientError)
        -> [CommandResult]?
    {
        let commands = checks + (try Self.validated(requests))
        let budget = TimeBudget(options.timeout)
        guard try await sender.canUseTransactions(timeout: budget.left) else {
            throw .server(message: "NOPERM user \(options.user) may not run MULTI and EXEC")
        }
        let outcome = try await sender.transaction(commands, timeout: budget.left)
        if let results = outcome.results(of: commands, from: endpoint) {
            return Array(results.dropFirst(checks.count))
        }
        // The error of a refused command says more than EXECABORT.
        for reply in outcome.queued + [outcome.end] { _ = try reply.result(from: endpoint).get() }
        guard outcome.end == .null, !checks.isEmpty else {
            throw .outcomeUnknown(endpoint: endpoint, reason: "EXEC returned \(outcome.end)")
        }
        return nil
    }

    private static func validated(_ requests: [CommandBuilder]) throws(ClientError) -> [Command] {
        try requests.map { request throws(ClientError) in try request.validated() }
    }

    func requests<each Output>(of commands: repeat KV.Command<each Output>) -> [CommandBuilder] {
        var requests: [CommandBuilder] = []
        for command in repeat each commands { requests.append(command.request) }
        return requests
    }
}

/// Hands out the results of a batch in order, each decoded for its command.
struct BatchResults {
    private var results: ArraySlice<CommandResult>

    /// - Parameter results: One for each command.
    init(_ results: [CommandResult]) { self.results = results[...] }

    mutating func next<Output>(for command: KV.Command<Output>) -> Result<Output, ClientError> {
        command.output(of: results.removeFirst())
    }
}
