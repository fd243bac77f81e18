// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftPlatform

/// Commands read one after the other: from a terminal with an editor and a history, from a pipe without a word.
struct Prompt {
    private let arguments: Arguments
    private let runner: Runner
    private var sequence: CommandSequence
    private let isInteractive: Bool

    /// What took longer than this is told how long.
    private static let slowNanoseconds: UInt64 = 500_000_000

    init(_ arguments: Arguments) throws(Complaint) {
        self.arguments = arguments
        isInteractive =
            FileDescriptor.standardInput.isTerminal && FileDescriptor.standardOutput.isTerminal
        // A person thinks between two commands: a session would have to be kept alive for hours.
        runner = try Runner(arguments, isInteractive ? .token : .session)
        sequence = runner.makeSequence()
    }

    /// The prompt: the endpoint, and as in redis-cli the database and an open transaction.
    private var text: String {
        let database = sequence.database == 0 ? "" : "[\(sequence.database)]"
        return "\(runner.endpoint)\(database)\(sequence.isInTransaction ? "(TX)" : "")> "
    }

    /// Ends the client.
    func close() async { await runner.close() }

    /// Runs until the input ends or says `quit`; the status of the first command that failed.
    ///
    /// A person may go on after any failure. A script goes on after an error reply only: when
    /// it is not known what happened, the commands that follow may not fit any more.
    mutating func run(sizeChanges: FileDescriptor) async throws(Complaint) -> ExitCode {
        if var keyboard = Keyboard(Process.environment, sizeChanges: sizeChanges) {
            Interruption.awaitCommand()
            while let entered = keyboard.next(text) {
                for command in EnteredText(entered).commands {
                    guard let code = await runTyped(command) else { return .success }
                    guard [.success, .failure, .notFound, .conditionFailed].contains(code) else {
                        break
                    }
                }
            }
            return .success
        }
        guard isInteractive else { return await runScript() }
        var input = StandardInput()
        repeat {
            Console.show(text)
            guard let line = try input.nextLine() else {
                Console.write("\n", to: .standardOutput)
                break
            }
            // What a person saw and could react to is no failure of the whole.
            guard await runTyped(line.text) != nil else { break }
        } while true
        return .success
    }

    private mutating func runScript() async -> ExitCode {
        var input = StandardInput()
        var progress = LoadProgress()
        var code = ExitCode.success
        func expectSignal(at line: Int, doubtEnd: Int?) {
            Interruption.setFarewell(
                progress.report(stoppedAt: line, doubtEnd: doubtEnd, database: sequence.database))
        }
        while true {
            var isRead = false
            do throws(Complaint) {
                guard let text = try input.nextLine() else { break }
                isRead = true
                let words = try StandardInput.words(of: text)
                if words.isEmpty { continue }
                expectSignal(at: input.line, doubtEnd: input.line)
                guard let result = try await run(words, line: input.line) else { break }
                progress.record(words, at: input.line, isError: result == .failure)
                expectSignal(at: input.line + 1, doubtEnd: nil)
                if code == .success, result == .failure { code = result }
            } catch {
                Console.complain("line \(input.line): \(error.message)")
                // A transaction must not be executed without one of its lines.
                let maySkip = error.code == .invalidInput && isRead && !sequence.isInTransaction
                if maySkip {
                    if code == .success { code = error.code }
                    continue
                }
                let isInDoubt = error.code == .outcomeUnknown || error.isAfterExecution
                Console.complain(
                    progress.report(
                        stoppedAt: input.line, doubtEnd: isInDoubt ? input.line : nil,
                        database: sequence.database))
                return error.code
            }
        }
        guard let start = progress.transactionStart else { return code }
        Console.complain("line \(start): MULTI has no EXEC, so the transaction was not applied")
        return .invalidInput
    }

    /// Runs what a person has typed, until it is done or Ctrl-C is pressed; nil if it was the last.
    private mutating func runTyped(_ line: String) async -> ExitCode? {
        let prompt = self
        let (result, sequence) = await Interruption.endsOnly {
            var prompt = prompt
            let result: Result<ExitCode?, Complaint>
            do throws(Complaint) {
                result = .success(try await prompt.run(try StandardInput.words(of: line.word)))
            } catch {
                result = .failure(error)
            }
            return (result, prompt.sequence)
        }
        self.sequence = sequence
        switch result {
        case .success(let code): return code
        case .failure(let complaint):
            Console.complain(complaint.message)
            return complaint.code
        }
    }

    /// Runs one line; nil if it was the last.
    private mutating func run(_ words: [[UInt8]], line: Int? = nil) async throws(Complaint)
        -> ExitCode?
    {
        guard let first = words.first else { return .success }
        if ["quit", "exit"].contains(first.text.lowercased()) {
            return nil
        }
        var next = arguments
        next.take(sequence.login)
        try next.takeCommand(from: words[...], isAtPrompt: true)
        guard case .command(let command) = next.action else {
            do throws(Complaint) { return try await KVCLI.run(next) } catch {
                guard error.code == .failure, let line else { throw error }
                Console.complain("line \(line): \(error.message)")
                return .failure
            }
        }
        guard isInteractive else {
            return try await runner.run(command: command, in: &sequence, line: line)
        }
        let start = SystemClock.monotonicNanoseconds()
        let code = try await runner.run(command: command, in: &sequence)
        let time = SystemClock.monotonicNanoseconds() - start
        if time > Self.slowNanoseconds, !Task.isCancelled {
            let seconds = BenchCommand.rounded(Double(time) / 1e9, 2)
            Console.write("(\(seconds)s)\n", to: .standardOutput)
        }
        return code
    }
}
