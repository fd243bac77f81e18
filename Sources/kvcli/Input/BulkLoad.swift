// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform

/// `kvcli --pipe`: runs the commands on standard input in order, many in each round trip.
struct BulkLoad {
    private struct Batch {
        var commands: [[[UInt8]]] = []
        /// The line at which each command begins.
        var lines: [Int] = []
        var byteCount = 0

        var isFull: Bool { commands.count >= 1200 || byteCount >= 8 << 20 }
    }

    private let runner: Runner
    private let endpointCount: Int
    private let hasPassword: Bool
    private var sequence: CommandSequence
    private var input = StandardInput()
    private var progress = LoadProgress()
    private var replies = 0
    private var errors = 0
    private var code = ExitCode.success
    private var hasAdvised = false

    init(_ arguments: Arguments) throws(Complaint) {
        runner = try Runner(arguments, .session)
        sequence = runner.makeSequence()
        endpointCount = arguments.endpoints.count
        hasPassword = arguments.password != nil
    }

    /// Runs until the input ends, and counts replies and errors as redis-cli does.
    ///
    /// It goes on after an error reply. It stops if a command gets no answer or the input is
    /// malformed, because the commands that follow may depend on it.
    mutating func run() async throws(Complaint) -> ExitCode {
        // Otherwise a wrong password would be reported for every line.
        if hasPassword, case .failure(let error)? = await sequence.run([["PING".word]]).first {
            let isUnreachable: Bool = if case .cannotConnect = error { true } else { false }
            if isUnreachable || error.description.hasPrefix("WRONGPASS") {
                throw Complaint(error, endpointCount: endpointCount)
            }
        }
        while await runNextBatch() {}
        await runner.close()
        try Console.showResult("errors: \(errors), replies: \(replies)\n")
        return code
    }

    /// - Returns: Whether to go on.
    private mutating func runNextBatch() async -> Bool {
        var batch = Batch()
        var hasEnded = false
        var malformed: Complaint?
        do throws(Complaint) {
            hasEnded = try fill(&batch)
        } catch {
            malformed = error
        }
        guard await run(batch) else { return false }
        if let malformed {
            Console.complain("line \(input.line): \(malformed.message)")
            stop(report(stoppedAt: input.line), malformed.code)
        } else if hasEnded, let start = progress.transactionStart {
            Console.complain("line \(start): MULTI has no EXEC before the end of the input")
            stop(report(stoppedAt: start), .invalidInput)
        }
        return malformed == nil && !hasEnded
    }

    /// - Returns: Whether the input has ended.
    private mutating func fill(_ batch: inout Batch) throws(Complaint) -> Bool {
        repeat {
            guard let command = try input.nextCommand() else { return true }
            batch.commands.append(command)
            batch.lines.append(input.line)
            batch.byteCount += command.reduce(0) { $0 + $1.count }
        } while !batch.isFull && input.isReady
        return false
    }

    /// - Returns: Whether every command was answered.
    private mutating func run(_ batch: Batch) async -> Bool {
        guard let first = batch.lines.first, let last = batch.lines.last else { return true }
        Interruption.setFarewell(report(stoppedAt: first, doubtEnd: last))
        let results = await sequence.run(batch.commands)
        let answered = results.prefix(while: \.isAnswer).count
        reportAnswers(Array(results[..<answered]), of: batch)
        advise()
        if answered == batch.commands.count {
            Interruption.setFarewell(report(stoppedAt: last + 1))
            return true
        }
        if answered == results.count {
            Console.complain("line \(batch.lines[answered]): unexpected command after QUIT")
            stop(report(stoppedAt: batch.lines[answered]), .invalidInput)
        } else {
            reportFailure(results[answered...], of: batch)
        }
        return false
    }

    private mutating func reportAnswers(_ results: [CommandResult], of batch: Batch) {
        var lost: [Int] = []
        for (index, result) in results.enumerated() {
            let (command, line) = (batch.commands[index], batch.lines[index])
            let wasQueuing = progress.transactionStart != nil
            replies += 1
            switch result {
            case .success(let reply):
                progress.record(command, at: line, isError: false)
                if wasQueuing, progress.transactionStart == nil { warn(of: reply, at: line) }
            case .failure(.replyGone):
                progress.record(command, at: line, isError: false)
                lost.append(line)
            case .failure(let error):
                progress.record(command, at: line, isError: true)
                reportError(error, of: command, at: line)
            }
        }
        guard let first = lost.first, let last = lost.last else { return }
        Console.complain(
            "\(LoadProgress.name(of: first...last)): applied, but replies were lost in a failover,"
                + " so errors among them are not reported")
    }

    private mutating func reportError(_ error: ClientError, of command: [[UInt8]], at line: Int) {
        errors += 1
        if code == .success { code = .failure }
        // The argument of AUTH is a password.
        let shown = command.prefix(command[0].text.uppercased() == "AUTH" ? 1 : 2)
        let words = shown.map { $0.count > 40 ? $0.prefix(37).map { $0 }.text + "..." : $0.text }
        let message = Complaint(error, endpointCount: endpointCount).message
        Console.complain(
            "line \(line), \(words.joined(separator: " ").replacing("\n", with: "\\n")): \(message)"
        )
    }

    /// Shows what went wrong inside a transaction. redis-cli does not count that as an error.
    private func warn(of reply: Value, at line: Int) {
        if reply == .null {
            Console.complain(
                "line \(line): the transaction was aborted because a watched key changed")
        }
        for (index, element) in (reply.elements ?? []).enumerated() {
            guard let text = element.errorText else { continue }
            Console.complain("line \(line), command \(index + 1) of the transaction: \(text)")
        }
    }

    /// Reports the results from the first one that is not an answer.
    private mutating func reportFailure(_ results: ArraySlice<CommandResult>, of batch: Batch) {
        var failures: [(lines: ClosedRange<Int>, error: ClientError)] = []
        for (index, result) in zip(results.indices, results) {
            let line = batch.lines[index]
            if result.isAnswer { replies += 1 }
            guard case .failure(let error) = result else { continue }
            errors += 1
            if let last = failures.last, results[index - 1] == result {
                failures[failures.count - 1].lines = last.lines.lowerBound...line
            } else {
                failures.append((line...line, error))
            }
        }
        for failure in failures {
            Console.complain("\(LoadProgress.name(of: failure.lines)): \(failure.error)")
        }
        let (first, last) = (batch.lines[results.startIndex], batch.lines[results.endIndex - 1])
        let isInDoubt = failures.contains { $0.error.mayHaveTakenEffect }
        let code =
            isInDoubt ? .outcomeUnknown : failures.first.map { ExitCode($0.error) } ?? .failure
        // Only commands without stamps can be executed behind one that has failed.
        guard results.contains(where: \.isAnswer) || isInDoubt && failures.count > 1 else {
            return stop(report(stoppedAt: first, doubtEnd: isInDoubt ? last : nil), code)
        }
        stop(
            "stopped after line \(last). All lines up to there were executed, except those listed"
                + " above. No later command was sent.", code)
    }

    private mutating func advise() {
        guard !hasAdvised, sequence.isDeniedTransactions, sequence.protectsWrites else { return }
        hasAdvised = true
        Console.note(
            "kvcli: loading one write at a time; allow the user +multi +exec to load faster")
    }

    private func report(stoppedAt line: Int, doubtEnd: Int? = nil) -> String {
        progress.report(stoppedAt: line, doubtEnd: doubtEnd, database: sequence.database)
    }

    private mutating func stop(_ report: String, _ code: ExitCode) {
        self.code = code
        Interruption.setFarewell(report)
        Console.complain(report)
        guard code == .outcomeUnknown, !sequence.protectsWrites else { return }
        Console.complain(
            "writes could not be retried: safe retries need a kvd server and a user with +kv.session +kv.once"
        )
    }
}
