// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftPlatform

/// Sends single commands through a loop, each in the form that makes its reply unambiguous.
final class CommandSender: Sendable {
    let loop: ClientLoop
    /// Whether the user may run `MULTI` and `EXEC`; nil until the server was asked.
    private let mayUseTransactions = Locked<Bool?>(nil)

    /// A longer wait is split into several, so that the client notices a member that hangs or
    /// is cut off, and keeps its session alive.
    private static let longestWaitMilliseconds = 10_000

    init(_ loop: ClientLoop) { self.loop = loop }

    /// The endpoint that the next call is likely to go to.
    var endpoint: String {
        let status = loop.status
        return status.endpoints[status.preferred]
    }

    /// Whether the user may run `MULTI` and `EXEC`. This must be known beforehand: the commands
    /// sent after a refused `MULTI` would run one by one, without their stamp.
    func canUseTransactions(timeout: Duration?) async throws(ClientError) -> Bool {
        if let known = mayUseTransactions.withLock({ $0 }) { return known }
        let replies = try await loop.send(ClientRequest(transaction: []), timeout: timeout).get()
        let isAllowed = replies == .array([.simpleString("OK"), .array([])])
        mayUseTransactions.withLock { $0 = isAllowed }
        return isAllowed
    }

    /// Whether the server has refused `MULTI` or `EXEC` to the user.
    var isDeniedTransactions: Bool { mayUseTransactions.withLock { $0 == false } }

    /// Forgets what is known of the user's rights.
    func forgetRights() { mayUseTransactions.withLock { $0 = nil } }

    /// Sends any command that does not block.
    ///
    /// A script runs in a transaction of its own. Its reply is then an element of `EXEC`'s array,
    /// where no text can be mistaken for an error of the server.
    func call(_ command: Command, timeout: Duration?) async -> CommandResult {
        let request = ClientRequest(command)
        if request.isFlush, loop.status.protectsWrites {
            return await flush(request, TimeBudget(timeout))
        }
        guard request.isBareScript, request.canBeStamped else {
            return await loop.send(request, timeout: timeout)
        }
        let budget = TimeBudget(timeout)
        do throws(ClientError) {
            guard try await canUseTransactions(timeout: timeout) else {
                return await loop.send(request, timeout: budget.left)
            }
            let outcome = try await transaction([command], timeout: budget.left)
            return outcome.queued[0].errorReply.map { .failure(.server(message: $0.text)) }
                ?? outcome.results(of: [command], from: endpoint)?.first
                ?? outcome.result(from: endpoint)
        } catch {
            return .failure(error)
        }
    }

    /// Sends a flush to a sharded cluster in a transaction, which the cluster accepts only if it can recognize a retry.
    private func flush(_ request: ClientRequest, _ budget: TimeBudget) async -> CommandResult {
        do throws(ClientError) {
            if !loop.status.isSharded,
                case .failure(let error) = await loop.send(
                    ClientRequest(Command(words: "KV.FORWARD")), timeout: budget.left),
                !error.isAnswer
            {
                throw error
            }
            if loop.status.isSharded, try await canUseTransactions(timeout: budget.left) {
                let outcome: TransactionOutcome = try await transaction(
                    [request.last], timeout: budget.left)
                if outcome.queued[0].errorReply == nil {
                    return outcome.results(of: [request.last], from: endpoint)?.first
                        ?? outcome.result(from: endpoint)
                }
            }
        } catch {
            return .failure(error)
        }
        return await loop.send(request, timeout: budget.left)
    }

    /// Sends `MULTI`, the commands and `end` as one request.
    func transaction(
        _ commands: [Command], end: Command = Command(words: "EXEC"), timeout: Duration?
    ) async throws(ClientError) -> TransactionOutcome {
        let request = ClientRequest(transaction: commands, end: end)
        let replies = try await loop.send(request, timeout: timeout).get().elements ?? []
        return TransactionOutcome(
            queued: Array(replies.dropFirst().dropLast()), end: replies.last ?? .null)
    }

    /// Sends a blocking command, and waits for as long as it says. The loop must be exclusive.
    /// - Parameter timeout: The caller's own limit for the whole call, if it has set one.
    func wait(for command: BlockingCommand, timeout: Duration?) async -> CommandResult {
        let wait = TimeBudget(command.milliseconds.map { .milliseconds($0) })
        let budget = TimeBudget(timeout)
        var command = command
        var longest = Self.longestWaitMilliseconds
        for stream in command.streamsReadFromEnd {
            let request =
                Command(words: "XREVRANGE") + [stream.key] + Command(words: "+", "-", "COUNT", "1")
            switch await loop.send(ClientRequest(request), timeout: timeout) {
            case .success(let entries):
                let id = entries.elements?.first?.elements?.first?.text
                command.read(from: id ?? "0-0", at: stream.index)
            // With `$`, entries that arrive between two waits would be missed.
            case .failure(.server): longest = Duration.seconds(Int32.max).milliseconds
            case .failure(let error): return .failure(error)
            }
        }
        while true {
            let milliseconds = min(
                longest, wait.left?.milliseconds ?? .max, budget.left?.milliseconds ?? .max)
            let request = ClientRequest(command, waiting: max(1, milliseconds))
            // Nil comes early if another client took the element first, or if the member stops.
            let result = await loop.send(request, timeout: timeout.map { min($0, .seconds(5)) })
            guard result == .success(.null), !wait.isSpent else { return result }
            if budget.isSpent, let timeout {
                return .failure(.timeout(endpoint: endpoint, milliseconds: timeout.milliseconds))
            }
        }
    }
}

/// The time that is left for several requests.
struct TimeBudget {
    private let end: UInt64?

    /// - Parameter limit: Nil for no limit.
    init(_ limit: Duration?) {
        end = limit.map { SystemClock.monotonicNanoseconds() + $0.nanoseconds }
    }

    var left: Duration? {
        end.map { .nanoseconds($0 - min($0, SystemClock.monotonicNanoseconds())) }
    }

    var isSpent: Bool { left == .zero }
}

/// The server's replies to a transaction.
struct TransactionOutcome {
    /// For each command `QUEUED`, or the error that it was refused with.
    let queued: [Value]
    /// The reply to `EXEC` or `DISCARD`.
    let end: Value

    /// The result of `EXEC` or `DISCARD` itself.
    func result(from endpoint: String) -> CommandResult { end.result(from: endpoint) }

    /// The result of each command; nil if the transaction was not executed.
    func results(of commands: [Command], from endpoint: String) -> [CommandResult]? {
        if end.errorReply?.code == "REPLYGONE" {
            return commands.map { _ in result(from: endpoint) }
        }
        guard let replies = end.elements, replies.count == commands.count else { return nil }
        return zip(commands, replies).map { command, reply in
            guard let error = reply.errorReply else { return .success(reply) }
            let isLost = error.code == "REPLYGONE" && CommandKind(of: command) != .script
            return .failure(
                isLost ? ClientError(error, from: endpoint) : .server(message: error.text))
        }
    }
}

extension Value {
    /// The reply as a result. It must not be that of a script.
    func result(from endpoint: String) -> CommandResult {
        ClientError(reply: self, from: endpoint).map { .failure($0) } ?? .success(self)
    }
}
