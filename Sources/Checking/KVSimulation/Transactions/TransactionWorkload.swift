// SPDX-License-Identifier: Apache-2.0

import Linearizability
import RESP
import Raft

/// Runs list-append and register transactions, and owns their history, which it checks for strict serializability.
final class TransactionWorkload {
    /// One command of a transaction.
    private struct Operation {
        let key: String
        /// The value to append or write; nil for a read.
        var value: Int?

        var isList: Bool { key.hasPrefix("list") }

        var command: [String] {
            guard let value else { return isList ? ["LRANGE", key, "0", "-1"] : ["GET", key] }
            return [isList ? "RPUSH" : "SET", key, "\(value)"]
        }

        var write: RecordedTransaction.Step? {
            value.map { isList ? .append(key: key, value: $0) : .write(key: key, value: $0) }
        }

        /// - Returns: nil if the command cannot have this reply.
        func step(_ reply: Value) -> RecordedTransaction.Step? {
            guard reply.errorCode == nil else { return nil }
            if let write { return write }
            if isList {
                let values = reply.texts.compactMap { Int($0) }
                return values.count == reply.elements?.count
                    ? .readList(key: key, values: values) : nil
            }
            let value = reply.text.flatMap { Int($0) }
            return value != nil || reply == .null ? .read(key: key, value: value) : nil
        }
    }

    private static let property = "transactions are strictly serializable"

    /// Keys are replaced after this many transactions, so that lists stay short.
    private static let transactionsPerGeneration = 48
    /// Runs commands that are given as their length followed by their words.
    private static let script = """
        local replies, i = {}, 1
        while i <= #ARGV do
          replies[#replies + 1] = redis.call(unpack(ARGV, i + 1, i + ARGV[i]))
          i = i + ARGV[i] + 1
        end
        return replies
        """

    private let violations: Violations
    private let database: UInt8
    private let hashTags: [String]
    private let declaresKeys: Bool
    private var history = TransactionHistory()
    private var lastValue = 0
    private var startedCount = 0

    /// - Parameter hashTags: The ends of the keys, which take them in turn.
    init(
        _ violations: Violations, database: UInt8 = 4, hashTags: [String] = [""],
        declaresKeys: Bool = true
    ) {
        self.declaresKeys = declaresKeys
        self.violations = violations
        self.database = database
        self.hashTags = hashTags
    }

    private func keys(of generation: Int) -> [String] {
        ["list0", "list1", "list2", "register0", "register1"].enumerated().map {
            "\($1).\(generation)\(hashTags[($0 + generation) % hashTags.count])"
        }
    }

    /// A transaction, which a second one may follow at once.
    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        let (user, followsUp) = (context.user, random.isOne(in: 2))
        let later = SplitMix64(seed: random.next())
        return draw(user, at: context.now, &random) { [self] now in
            var random = later
            return followsUp ? draw(user, at: now, &random) { _ in nil } : nil
        }
    }

    /// A command without `MULTI`.
    /// - Returns: The call, and the tag by which a cluster client routes it.
    func callWithOneKey(_ context: CallContext, _ random: inout SplitMix64) -> (
        tag: String, call: ClientCall
    ) {
        let only: Operation = operation(
            on: random.one(of: nextKeys()), isRead: !random.isOne(in: 3))
        let tag: String = only.key.firstIndex(of: "{").map { String(only.key[$0...]) } ?? only.key
        let begun: RecordedTransaction = begin(context.user, at: context.now)
        return (tag, execute([only.command], [only], begun, split: { .array([$0]) }))
    }

    /// `MGET` or `MSET`.
    func callWithRegisters(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        let isRead: Bool = random.isOne(in: 2)
        let operations: [Operation] = nextKeys().suffix(2).shuffled(using: &random).map {
            operation(on: $0, isRead: isRead)
        }
        let command: [String] =
            [isRead ? "MGET" : "MSET"] + operations.flatMap { $0.command.dropFirst() }
        return execute(
            [command], operations, begin(context.user, at: context.now),
            split: { isRead ? $0 : .array([$0, $0]) })
    }

    private func nextKeys() -> [String] {
        defer { startedCount += 1 }
        return keys(of: startedCount / Self.transactionsPerGeneration)
    }

    private func operation(on key: String, isRead: Bool) -> Operation {
        lastValue += 1
        return Operation(key: key, value: isRead ? nil : lastValue)
    }

    private func begin(_ user: Int, at now: MonotonicTime) -> RecordedTransaction {
        RecordedTransaction(
            client: user, invoked: Int(now.nanoseconds), completed: nil, outcome: .unknown,
            steps: [])
    }

    private func draw(
        _ user: Int, at now: MonotonicTime, _ random: inout SplitMix64,
        then next: @escaping (MonotonicTime) -> ClientCall?
    ) -> ClientCall {
        let keys: [String] = nextKeys()
        let kind = random.next(below: 4)
        let operations = (0..<random.number(in: 2...4)).map { _ in
            let isRead = kind == 0 || random.isOne(in: 3)
            return operation(on: random.one(of: keys), isRead: isRead)
        }
        let begun: RecordedTransaction = begin(user, at: now)
        let multi = ClientCall.transaction(operations.map(\.command))
        switch kind {
        case 0, 1: return execute(multi, operations, begun, then: next)
        case 2:
            let words = operations.flatMap { ["\($0.command.count)"] + $0.command }
            let declared: [String] = declaresKeys ? operations.map(\.key) : []
            let eval = ["EVAL", Self.script, "\(declared.count)"] + declared + words
            return execute([eval], operations, begun, then: next)
        case _:
            let watched = Array(keys.shuffled(using: &random).prefix(random.number(in: 2...3)))
            return watch(watched, begun) { [self] in execute(multi, operations, $0, then: next) }
        }
    }

    /// Watches keys and reads them. The reads are part of the transaction that follows.
    private func watch(
        _ keys: [String], _ begun: RecordedTransaction,
        then next: @escaping (RecordedTransaction) -> ClientCall
    ) -> ClientCall {
        let reads = keys.map { Operation(key: $0) }
        let commands = [["WATCH"] + keys] + reads.map(\.command)
        return ClientCall(database: database, commands: commands) { [self] result in
            guard result.isComplete else { return nil }
            guard result.replies.allSatisfy({ $0.outcome == .reply($0) }) else {
                return ClientCall(database: database, commands: [["UNWATCH"]])
            }
            var transaction = begun
            transaction.steps = steps(of: reads, .array(Array(result.replies.dropFirst())))
            return next(transaction)
        }
    }

    /// - Parameter split: Turns the last reply into an array with a reply for each operation.
    private func execute(
        _ commands: [[String]], _ operations: [Operation], _ begun: RecordedTransaction,
        split: @escaping (Value) -> Value = { $0 },
        then next: @escaping (MonotonicTime) -> ClientCall? = { _ in nil }
    ) -> ClientCall {
        ClientCall(database: database, commands: commands) { [self] result in
            var transaction = begun
            transaction.completed = Int(result.now.nanoseconds)
            var outcome: CallResult.Outcome = result.outcome
            if case .reply(let reply) = outcome { outcome = .reply(split(reply)) }
            switch outcome {
            case .unknown:
                transaction.completed = nil
                transaction.steps = operations.compactMap(\.write)
            case .notExecuted, .reply(.null):
                transaction.outcome = .aborted
                transaction.steps = operations.compactMap(\.write)
            case .reply(let replies):
                transaction.outcome = .committed
                transaction.steps += steps(of: operations, replies)
            }
            history.transactions.append(transaction)
            guard case .reply = result.outcome else { return nil }
            return next(result.now)
        }
    }

    private func steps(of operations: [Operation], _ replies: Value) -> [RecordedTransaction.Step] {
        let steps = zip(operations, replies.elements ?? []).compactMap { $0.step($1) }
        if steps.count != operations.count || steps.count != replies.elements?.count {
            violations.report(
                Self.property, found: "\(replies) to \(operations.map(\.command))",
                expected: "a valid reply to each command")
        }
        return steps
    }

    /// Adds a transaction that reads every key.
    func inspect(called: MonotonicTime, now: MonotonicTime, _ query: StoreQuery) {
        let generations = 0...startedCount / Self.transactionsPerGeneration
        let reads = generations.flatMap(keys).map { Operation(key: $0) }
        let replies = reads.map { query(database, $0.command) }
        history.transactions.append(
            RecordedTransaction(
                client: Workloads.userCount, invoked: Int(called.nanoseconds),
                completed: Int(now.nanoseconds), outcome: .committed,
                steps: steps(of: reads, .array(replies))))
    }

    func check() {
        let report = TransactionChecker.check(history)
        guard !report.isConsistent else { return }
        violations.report(
            Self.property, found: "\(report)",
            expected: "a serial order that is consistent with real time")
    }
}
