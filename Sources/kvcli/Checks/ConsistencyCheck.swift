// SPDX-License-Identifier: Apache-2.0

import KVClient
import Linearizability
import RESP
import Raft
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli check consistency`: runs single-key commands and transactions through all members at once. It checks the
/// commands for linearizability and the transactions for strict serializability.
struct ConsistencyCheck: Equatable {
    static let options = ["--seconds", "-c", "--history"]
    static let usage =
        "usage: check consistency [--seconds SECONDS] [-c CLIENTS-PER-MEMBER] [--history FILE]"

    private static let keyCount = 4
    /// More would take long to judge, and not find more.
    private static let mostOperations = 40_000

    var seconds = 5.0
    var clients = 3
    /// Where the history of the transactions is saved.
    var historyPath: String?

    init(_ values: [String: String] = [:]) throws(Complaint) {
        seconds = try Arguments.number("--seconds", in: values, 0.01...3600, seconds, .seconds)
        clients = Int(try Arguments.number("-c", in: values, 1...100, Double(clients)))
        historyPath = values["--history"]
    }

    /// What clients asked and were told, by one clock.
    private struct Record {
        var history = KeyValueHistory()
        var count = 0
        var unknown = 0
        /// Why the last command failed.
        var lastError: ClientError?
    }

    func run(_ members: [String], _ arguments: Arguments) async throws(Complaint) -> ExitCode {
        let file: HistoryFile? = try historyPath.map { path throws(Complaint) in
            try HistoryFile(creating: path, isEDN: path.hasSuffix(".edn"))
        }
        let record = Locked(Record())
        let prefix = "kvcli:check:\(SystemRandom.hexadecimal(byteCount: 4)):"
        let names: CheckKeys = await CheckKeys(prefix: prefix, asking: members, arguments)
        let keys: [String] = (0..<max(Self.keyCount, names.groupCount)).map { names["\($0)"] }
        let workload: TransactionWorkload = TransactionWorkload(
            names, options: arguments.clientOptions(.none))
        let clientCount: Int = members.count * clients
        Console.note("Running reads, writes and transactions for \(seconds) s...")
        let start = SystemClock.monotonicNanoseconds()
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<clientCount {
                let member: String = members[number % members.count]
                group.addTask { await load(member, number, keys, record, start, arguments) }
                group.addTask { await workload.run(client: number, at: member, seconds: seconds) }
            }
        }
        let result = record.withLock { $0 }
        // A write with an unknown outcome may still take effect, and would create its key again.
        if result.unknown > 0
            || workload.history.transactions.contains(where: { $0.outcome == .unknown })
        {
            try? await Task.sleep(for: .seconds(3))
        }
        let hasFinalReads: Bool = await workload.readLists(client: clientCount, at: members)
        await arguments.remove(keys + workload.keys)
        if Task.isCancelled || result.count == 0 {
            file?.remove()
            if Task.isCancelled { return .interrupted }
            throw Complaint(result.lastError ?? .cancelled, endpointCount: members.count)
        }
        let skipped: [String] =
            workload.skipped.map { "transactions with \($0.style): \($0.reason)" }
            + (hasFinalReads ? [] : ["the final read of the lists: a read failed"])
        let code: ExitCode = show(
            result, TransactionChecker.check(workload.history), skipped: skipped, members,
            arguments.format)
        try file?.write(workload.history)
        return code
    }

    /// Prints the verdicts of both workloads. A violation comes first.
    private func show(
        _ result: Record, _ report: TransactionReport, skipped: [String], _ members: [String],
        _ format: Arguments.Format
    ) -> ExitCode {
        let verdict: Verdict = KeyValueModel().check(result.history)
        let isConsistent: Bool? = report.isConsistent ? verdict.isConsistent : false
        let singleKeys: String = Self.text(
            verdict, members, clients: members.count * clients, count: result.count,
            unknown: result.unknown)
        let transactions: String = Self.text(report, members)
        let text: String =
            (report.isConsistent ? singleKeys + transactions : transactions + "\n" + singleKeys)
            + skipped.map { "Skipped \($0)".paragraph }.joined()
        if format == .json {
            let output: JSON = [
                "consistent": .bool(isConsistent), "operations": .integer(result.count),
                "unknown": .integer(result.unknown), "text": .string(text),
                "transactions": report.json, "skipped": .array(skipped.map { .string($0) }),
            ]
            Console.write(output.outputLine, to: .standardOutput)
        } else {
            Console.show(text)
        }
        return isConsistent == true ? .success : .failure
    }

    /// One client that does one thing after the other at a member.
    private func load(
        _ member: String, _ number: Int, _ keys: [String], _ record: Locked<Record>,
        _ start: UInt64, _ arguments: Arguments
    ) async {
        guard let client = try? arguments.makeClient(at: [member]) else { return }
        var random = SplitMix64(seed: SystemRandom.uint64())
        var writes = 0
        // The clock is read where the order is made, so that the two agree.
        let now = { (SystemClock.monotonicNanoseconds() - start) / 1000 }
        // A handful of answers would be consistent, whoever gave them.
        let hasTooFew = { record.withLock { $0.count < 200 && $0.lastError == nil } }
        while !Task.isCancelled, Double(now()) / 1e6 < seconds || hasTooFew() {
            let key = keys[Int(random.next() % UInt64(keys.count))].word
            let command: KeyValueCommand
            let words: [[UInt8]]
            switch random.next() % 10 {
            case 0..<5: (command, words) = (.get, [Array("GET".utf8), key])
            case 5..<9:
                // Each value is written once, so that a read tells whose it was.
                writes += 1
                let value = Array("\(number).\(writes)".utf8)
                (command, words) = (.set(value), [Array("SET".utf8), key, value])
            default: (command, words) = (.delete, [Array("DEL".utf8), key])
            }
            let id = record.withLock { record -> OperationID? in
                guard record.count < Self.mostOperations else { return nil }
                return record.history.call(client: number, .one(key, command), at: now())
            }
            guard let id else { break }
            do throws(ClientError) {
                let answer = try await client.call(words)
                record.withLock { record in
                    record.count += 1
                    record.history.return(id, KeyValueAnswer(answer), at: now())
                }
            } catch {
                record.withLock { record in
                    record.lastError = error
                    guard error.mayHaveTakenEffect else {
                        return record.history.certainlyNotExecuted(id)
                    }
                    record.unknown += 1
                    record.history.returnUnknown(id)
                }
                try? await Task.sleep(for: .milliseconds(50))
            }
        }
        await client.close()
    }

    /// The verdict on the transactions in words; empty if none ran.
    private static func text(_ report: TransactionReport, _ members: [String]) -> String {
        guard report.isConsistent else {
            return """
                \(report)

                Client n uses endpoint n modulo \(members.count) of: \(members.joined(separator: ", "))
                Times are nanoseconds since the start.
                Please report this, with the output of: kvcli debug bundle FILE

                """
        }
        guard report.committed > 0 else { return "" }
        return """
            \(report.committed.grouped) committed transactions show no violation of strict serializability.
            \(report.aborted.grouped) more aborted, and \(report.unknown.grouped) had an unknown outcome.

            """
    }

    /// The verdict in words.
    static func text(
        _ verdict: Verdict, _ members: [String], clients: Int, count: Int, unknown: Int
    ) -> String {
        let way = members.count == 1 ? "one member" : "\(members.count) members"
        let what = "\(count.grouped) reads and writes by \(clients) clients through \(way)"
        let doubt =
            unknown == 0
            ? "" : "\n\(unknown) more had an unknown outcome; the check allowed for either outcome."
        switch verdict {
        case .linearizable:
            return "consistent: \(what)\nare linearizable.\(doubt)\n"
        case .undecided(let steps):
            return
                "undecided: \(what)\ncould not be checked within \(steps.grouped) steps.\(doubt)\n"
                + "Try again with fewer clients (-c) or a shorter run (--seconds).\n"
        case .violation(let example):
            let misfit = example.misfit
            let member = members[misfit.client % members.count]
            return """
                NOT CONSISTENT: \(member) returned a result that is not linearizable.
                  Operation and result: \(misfit.text)
                  Value at that point:  \(example.state)
                Client n uses endpoint n modulo \(members.count) of: \(members.joined(separator: ", "))
                Times are microseconds since the start.

                \(example)
                \(doubt.dropFirst())
                Please report this, with the output of: kvcli debug bundle FILE

                """
        }
    }
}

extension Verdict {
    /// Nil if nobody knows.
    fileprivate var isConsistent: Bool? {
        switch self {
        case .linearizable: true
        case .violation: false
        case .undecided: nil
        }
    }
}

extension KeyValueAnswer {
    /// What a member has said to GET, SET or DEL.
    fileprivate init(_ reply: Value) {
        switch reply {
        case .null: self = .null
        case .integer(let number): self = .integer(number)
        case .bulk(let bytes): self = .value(bytes)
        case .simpleString: self = .ok
        case .error, .array, .map, .set, .push, .double, .boolean, .bigNumber, .verbatim:
            self = .unspecified
        }
    }
}
