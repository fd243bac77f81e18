// SPDX-License-Identifier: Apache-2.0

public import RESP
internal import SwiftRaftPlatform

/// A client for a kvd cluster. Give it the endpoints of the members, and use it from any task.
///
/// ```swift
/// let client = try KVClient(endpoints: ["10.0.0.1:6379", "10.0.0.2:6379", "10.0.0.3:6379"])
/// let visits = try await client.incr("visits")
/// await client.close()
/// ```
///
/// Each typed command is a method with the name of its Redis command; see ``KVCommandExecutor``.
///
/// Calls share a few connections and are pipelined on them. If a call gets no reply, the client
/// retries it, on another member if necessary, until it has a reply or its timeout expires. A retry
/// never applies a write twice: each write carries a sequence number in the client's session, and
/// the cluster recognizes it on any member. If a call fails, ``ClientError/mayHaveTakenEffect``
/// tells you whether the write may have been applied.
///
/// The same code works with a sharded cluster: the client learns the slots and sends each command
/// to the node that leads its group. A command or transaction can use keys of several groups.
///
/// Concurrent calls run in no particular order. If order matters, await one call before you make
/// the next, or use a pipeline.
///
/// You can call all methods from any task or thread. The client runs its I/O on its own thread,
/// which ends when you call ``close()`` or release the last reference.
public final class KVClient: Sendable {
    let sender: CommandSender
    let dedicated: DedicatedConnections
    let options: Options

    /// Creates a client. It connects when you make the first call.
    /// - Parameters:
    ///   - endpoints: Members in order of preference; the client discovers the others from them.
    ///     Write each as `HOST`, `HOST:PORT`, or `redis[s]://[USER:PASSWORD@]HOST[:PORT][/DATABASE]`. The
    ///     default port is 6379. A host name stands for all its addresses, and is resolved again
    ///     for each new connection.
    ///   - options: Timeouts, credentials, TLS and other settings.
    /// - Throws: ``ClientError/cannotConnect(endpoint:reason:)`` if an endpoint is malformed, an
    ///   option is out of range, the TLS files cannot be loaded, or the system
    ///   cannot create an event loop.
    public convenience init(
        endpoints: [String], options: Options = Options()
    ) throws(ClientError) {
        try self.init(endpoints: endpoints, options: options, listener: nil)
    }

    /// Creates a client that also receives push messages.
    /// - Parameter listener: Called on the client's thread; as long as it blocks, nothing more is read.
    package init(
        endpoints: [String], options: Options, listener: (@Sendable (Value) -> Void)?
    ) throws(ClientError) {
        if let problem = options.problem {
            throw .cannotConnect(endpoint: "", reason: "invalid option: \(problem)")
        }
        var options = options
        let list: EndpointList
        do throws(EndpointList.Invalid) {
            list = try EndpointList(parsing: endpoints)
            try list.configure(&options)
        } catch {
            throw .cannotConnect(endpoint: "", reason: error.reason)
        }
        let tls: TLSContext?
        do throws(TLSError) { tls = try options.tls?.context() } catch {
            throw .cannotConnect(endpoint: list.addresses[0], reason: "\(error)")
        }
        sender = CommandSender(try ClientLoop.start(list.addresses, options, tls, listener))
        dedicated = DedicatedConnections(options, tls)
        self.options = options
    }

    deinit { beginClosing() }

    /// The endpoint that the next call is likely to go to.
    package var endpoint: String { sender.endpoint }

    /// Whether the cluster is sharded. Unless that is known, this makes a round trip; if the round
    /// trip fails, the result is false.
    package func isSharded() async -> Bool {
        if !sender.loop.status.isSharded { _ = try? await call("KV.FORWARD") }
        return sender.loop.status.isSharded
    }

    /// Sends a command and waits for its reply.
    ///
    /// A blocking command such as `BLPOP` waits on a dedicated connection for as long as its own
    /// timeout argument says. Commands that change the state of a connection, such as `SELECT` and
    /// `MULTI`, are refused: send them with ``call(all:timeout:)``.
    ///
    /// If you cancel the task, the call ends, and the error says whether the command may take effect.
    /// - Parameters:
    ///   - arguments: The command's name and its arguments, as Redis takes them.
    ///   - timeout: The limit for the call with all its retries; nil for ``Options/timeout``.
    /// - Returns: The reply, which is never an error.
    /// - Throws: ``ClientError``. An error reply is thrown as ``ClientError/server(message:)``.
    public func call(
        _ arguments: [[UInt8]], timeout: Duration? = nil
    ) async throws(ClientError) -> Value {
        if arguments.isEmpty { throw .notSent("a command needs a name") }
        guard let blocking = BlockingCommand(arguments) else {
            return try await sender.call(arguments, timeout: timeout).get()
        }
        let own = try dedicated.take(beside: sender.loop)
        defer { dedicated.release(own, isReusable: true) }
        return try await own.wait(for: blocking, timeout: timeout).get()
    }

    /// Sends a command given as text and waits for its reply.
    /// - Parameters:
    ///   - words: The command's name and its arguments.
    ///   - timeout: The limit for the call with all its retries; nil for ``Options/timeout``.
    /// - Returns: The reply, which is never an error.
    /// - Throws: ``ClientError``. An error reply is thrown as ``ClientError/server(message:)``.
    public func call(
        _ words: String..., timeout: Duration? = nil
    ) async throws(ClientError) -> Value {
        try await call(words.map { Array($0.utf8) }, timeout: timeout)
    }

    /// Runs commands in order, with the results that they would have on one new Redis connection.
    ///
    /// The batch can contain transactions, `WATCH`, `SELECT` and blocking commands. The state that
    /// they set ends with the batch, so a batch that leaves `MULTI` or `WATCH` open is refused as a
    /// whole. Each write is applied once and in order, also if a member dies.
    ///
    /// The batch goes on after an error reply. After any other failure it stops, and the commands
    /// that were not sent fail with ``ClientError/notExecuted(endpoint:message:)``.
    ///
    /// In database 0 of a sharded cluster, commands that share no slot may run in any order. Some may therefore
    /// be executed after an earlier one has failed; the results say which.
    ///
    /// Without write protection, consecutive commands are pipelined and are not retried. If a member
    /// refuses one of them, those after it may still be executed; the results say which.
    /// - Parameters:
    ///   - commands: The commands, each a name and its arguments.
    ///   - timeout: The limit for the whole batch; nil gives each round trip ``Options/timeout``.
    /// - Returns: For each command its reply, or why there is none.
    public func call(
        all commands: [[[UInt8]]], timeout: Duration? = nil
    ) async -> [Result<Value, ClientError>] {
        var results: [CommandResult] = []
        var skipped = ClientError.notSent("the batch stopped at an earlier command")
        do throws(ClientError) {
            let needs = BatchNeeds(commands)
            if let refusal = needs.refusal { throw .notSent(refusal) }
            let own = needs.needsOwnConnection ? try dedicated.take(beside: sender.loop) : nil
            var sequence = CommandSequence(own ?? sender)
            results = await sequence.run(commands, timeout: timeout)
            if let own {
                let isChanged = commands.contains { ConnectionState.isMeant(by: $0) }
                dedicated.release(own, isReusable: !isChanged)
            }
            if Task.isCancelled { throw .cancelled }
        } catch {
            skipped = error
        }
        return results + commands[results.count...].map { _ in .failure(skipped) }
    }

    /// Closes the client's session and connections. Pending calls and later calls fail.
    ///
    /// This takes half a second at most.
    public func close() async {
        beginClosing()
        await whenClosed()
    }

    /// Runs the client as a service: returns when the client is closed, and closes it when the
    /// task is cancelled.
    public func run() async {
        await withTaskCancellationHandler {
            await whenClosed()
        } onCancel: {
            beginClosing()
        }
    }

    private func beginClosing() {
        dedicated.close()
        sender.loop.close()
    }

    private func whenClosed() async {
        await sender.loop.whenClosed()
        for loop in dedicated.close() { await loop.whenClosed() }
    }

    /// Creates a client, passes it to a closure, and closes it afterwards.
    /// - Parameters:
    ///   - endpoints: Members in order of preference, as for ``init(endpoints:options:)``.
    ///   - options: Timeouts, credentials, TLS and other settings.
    ///   - body: The code that uses the client.
    /// - Returns: What `body` returns.
    /// - Throws: What ``init(endpoints:options:)`` or `body` throws.
    nonisolated(nonsending) public static func with<Success>(
        endpoints: [String], options: Options = Options(),
        _ body: nonisolated(nonsending) (KVClient) async throws -> Success
    ) async throws -> Success {
        let client = try KVClient(endpoints: endpoints, options: options)
        do {
            let success = try await body(client)
            await client.close()
            return success
        } catch {
            await client.close()
            throw error
        }
    }
}
