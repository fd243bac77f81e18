// SPDX-License-Identifier: Apache-2.0

import KVClient
import Linearizability
import RESP

/// Sends transactions as Redis commands on one connection, and interprets the replies.
struct TransactionSender {
    typealias Step = RecordedTransaction.Step

    /// How a transaction is made atomic.
    enum Style: String, CaseIterable {
        case multi = "MULTI"
        /// `WATCH` and the reads, then the writes in `MULTI`.
        case watch = "WATCH"
        case script = "EVAL"
    }

    struct Attempt {
        var outcome: RecordedTransaction.Outcome
        /// The steps in the order in which they ran. The reads have results if the transaction committed.
        var steps: [Step]
        /// Why the attempt failed. The connection may then still be in a transaction.
        var error: ClientError?
    }

    private static let script: String = """
        local replies = {}
        for i, key in ipairs(KEYS) do
          local command, value = ARGV[2 * i - 1], ARGV[2 * i]
          if command == 'LRANGE' then replies[i] = redis.call(command, key, 0, -1)
          elseif command == 'GET' then replies[i] = redis.call(command, key)
          else replies[i] = redis.call(command, key, value) end
        end
        return replies
        """

    let client: KVClient
    /// The store's keys for the names in the history.
    let names: CheckKeys

    /// - Parameter style: Nil sends a single step as a plain command.
    func run(_ planned: [Step], as style: Style?) async -> Attempt {
        let watched: [Step] = style == .watch ? planned.filter(\.isRead) : []
        let queued: [Step] = style == .watch ? planned.filter { !$0.isRead } : planned
        var attempt: Attempt = Attempt(outcome: .aborted, steps: watched + queued)
        do throws(ClientError) {
            var replies: [Value] = []
            if !watched.isEmpty { _ = try await call(["WATCH"] + watched.map { names[$0.key] }) }
            for step in watched { replies.append(try await call(command(step))) }
            if style == .multi || style == .watch {
                _ = try await call(["MULTI"])
                for step in queued { _ = try await call(command(step)) }
            }
            attempt.outcome = .unknown
            switch (style, try await call(finalCommand(queued, style))) {
            case (nil, let reply): replies.append(reply)
            case (.watch, .null): return Attempt(outcome: .aborted, steps: attempt.steps)
            case (_, .array(let results)) where results.count == queued.count: replies += results
            case (_, _): throw .server(message: "the reply does not have one result per command")
            }
            for case .error(let message) in replies { throw .server(message: message) }
            return Attempt(
                outcome: .committed, steps: zip(attempt.steps, replies).map(Self.completed))
        } catch {
            attempt.error = error
            // After an error reply, some of the commands may have run.
            if !error.mayHaveTakenEffect, !error.isAnswer { attempt.outcome = .aborted }
            return attempt
        }
    }

    private func call(_ words: [String]) async throws(ClientError) -> Value {
        try await client.call(words.map(\.word))
    }

    private func command(_ step: Step) -> [String] {
        switch step {
        case .append(let key, let value): ["RPUSH", names[key], "\(value)"]
        case .readList(let key, _): ["LRANGE", names[key], "0", "-1"]
        case .write(let key, let value): ["SET", names[key], "\(value)"]
        case .read(let key, _): ["GET", names[key]]
        }
    }

    /// The command that makes the steps take effect.
    private func finalCommand(_ steps: [Step], _ style: Style?) -> [String] {
        let commands: [[String]] = steps.map(command)
        switch style {
        case nil: return commands[0]
        case .multi, .watch: return ["EXEC"]
        case .script:
            let arguments: [String] = commands.flatMap { [$0[0], $0.last ?? ""] }
            return ["EVAL", Self.script, "\(steps.count)"] + commands.map { $0[1] } + arguments
        }
    }

    /// The step with the result of its read. A reply that is not a number becomes -1, which no transaction writes.
    private static func completed(_ step: Step, _ reply: Value) -> Step {
        func number(_ value: Value) -> Int {
            guard case .bulk(let bytes) = value else { return -1 }
            return Int(bytes.text) ?? -1
        }
        switch step {
        case .append, .write: return step
        case .read(let key, _): return .read(key: key, value: reply == .null ? nil : number(reply))
        case .readList(let key, _):
            guard case .array(let elements) = reply else {
                return .readList(key: key, values: [-1])
            }
            return .readList(key: key, values: elements.map(number))
        }
    }
}

extension RecordedTransaction.Step {
    var isRead: Bool {
        switch self {
        case .read, .readList: true
        case .append, .write: false
        }
    }
}
