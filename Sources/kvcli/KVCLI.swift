// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftPlatform

/// The command line client.
@main struct KVCLI {
    // Not async: the main thread would then let every signal through, whatever is blocked.
    static func main() {
        do throws(Complaint) {
            let arguments = try Arguments(
                parsing: commandLine, environment: Process.environment)
            let signals = try signals([.interrupt, .terminate, .hangup])
            let sizeChanges = try Self.signals([.windowChange])
            Task.detached {
                do throws(Complaint) {
                    Process.exit(try await run(arguments, sizeChanges).rawValue)
                } catch {
                    end(error)
                }
            }
            while true {
                _ = try? signals.wait(for: .read, timeoutMilliseconds: -1)
                let signal = try? Signals.read(signals)
                if signal == .interrupt, Interruption.take() {
                    Console.write("\n", to: .standardError)
                    continue
                }
                if signal == .interrupt || signal == .terminate, ImportCommand.tellToSwitch() {
                    continue
                }
                Keyboard.rest()
                if let signal, signal != .interrupt {
                    Interruption.exit(128 + signal.rawValue, saying: nil)
                }
                Console.write("\n", to: .standardError)
                Interruption.exit(
                    ExitCode.interrupted.rawValue,
                    saying: "interrupted; a command that was in flight may still take effect")
            }
        } catch {
            end(error)
        }
    }

    private static func end(_ complaint: Complaint) -> Never {
        Console.complain(complaint.message)
        Process.exit(complaint.code.rawValue)
    }

    private static func run(
        _ arguments: Arguments, _ sizeChanges: FileDescriptor
    ) async throws(Complaint) -> ExitCode {
        // Else each connection would complain of a file that is missing.
        _ = try arguments.tlsContext()
        let arguments = await arguments.withAcceptedPassword()
        guard arguments.action == .prompt else { return try await run(arguments) }
        var prompt = try Prompt(arguments)
        let code = try await prompt.run(sizeChanges: sizeChanges)
        await prompt.close()
        return code
    }

    /// Carries out what the command line, or a line at a prompt, asks for.
    static func run(_ arguments: Arguments) async throws(Complaint) -> ExitCode {
        switch arguments.action {
        case .prompt, .help: Console.write(Help.text, to: .standardOutput)
        case .explain(let words):
            guard let text = CommandTable.all.help(for: words) else {
                throw Complaint(
                    "unknown command \(words.joined(separator: " ")). See: kvcli help",
                    .invalidInput)
            }
            Console.write(text, to: .standardOutput)
        case .version: Console.write(Help.version, to: .standardOutput)
        case .pipe:
            var load = try BulkLoad(arguments)
            return try await load.run()
        case .endpoint(let command):
            return try await Runner(arguments, .none).run(endpointCommand: command)
        case .snapshot(let command): return try await run(command, arguments)
        case .member(let command): return try await Runner(arguments, .none).run(command)
        case .canStop(let command): return try await command.run(arguments)
        case .group(let command): return try await GroupRunner(arguments).run(command)
        case .clock(let command):
            return try await command.run(try await Runner(arguments, .none).everybody(), arguments)
        case .skip(let command): return try await command.run(arguments)
        case .region(let command): return try await command.run(arguments)
        case .moveLeader(let successor):
            return try await Runner(arguments, .none).moveLeader(to: successor)
        case .command(var command):
            if arguments.takesValueFromInput {
                var input = StandardInput()
                command.append(try input.all())
            }
            let runner = try Runner(arguments, .token)
            var sequence = runner.makeSequence()
            return try await runner.run(command: command, in: &sequence)
        case .bench(let command):
            return try await stoppable { () throws(Complaint) in
                try await command.run(arguments)
                return Task.isCancelled ? .interrupted : .success
            }
        case .checkPerformance(let check):
            return try await stoppable { () throws(Complaint) in
                try await check.run(try await arguments.loadTarget(), arguments)
            }
        case .checkConsistency(let check):
            return try await stoppable { () throws(Complaint) in
                try await check.run(try await Runner(arguments, .none).everybody(), arguments)
            }
        case .checkDisk:
            return try await stoppable { () throws(Complaint) in
                try await DiskCheck.run(try await Runner(arguments, .none).everybody(), arguments)
            }
        case .archive(let command): return try ArchiveRunner.run(command, arguments.format)
        case .checkHistory(let check): return try check.run(arguments)
        case .bundle(let bundle):
            try await bundle.write(try await Runner(arguments, .none).everybody(), arguments)
        case .importData(let command): try await command.run(arguments)
        case .exportData(let command): try await command.run(arguments)
        case .completion(let shell): Console.write(shell.script, to: .standardOutput)
        case .watch(let command):
            return try await stoppable { () throws(Complaint) in
                try await command.run(arguments)
                return .success
            }
        }
        return .success
    }

    /// Runs what Ctrl-C ends in an orderly way.
    private static func stoppable(
        _ body: @escaping @Sendable () async throws(Complaint) -> ExitCode
    ) async throws(Complaint) -> ExitCode {
        try await Interruption.endsOnly { () -> Result<ExitCode, Complaint> in
            do throws(Complaint) { return .success(try await body()) } catch {
                return .failure(error)
            }
        }.get()
    }

    private static func run(
        _ command: SnapshotCommand, _ arguments: Arguments
    ) async throws(Complaint) -> ExitCode {
        let backup: BackupFile
        var advice = ""
        switch command {
        case .save(let path, let count):
            if let folder = BackupFolder(path) {
                let saved = try await folder.save(keeping: count, arguments)
                (backup, advice) = (saved.backup, "Saved as \(saved.file)\n")
            } else {
                backup = try await SnapshotSaver.save(to: path, arguments)
            }
        case .status(let path): backup = try SnapshotCommand.look(at: BackupFolder.backup(at: path))
        case .merge(let inputs, let path):
            backup = try await BackupMerge.run(
                try inputs.map(BackupFolder.backup), into: path, timeout: arguments.timeout)
        case .restore(let path, let directory):
            backup = try SnapshotCommand.restore(
                BackupFolder.backup(at: path), into: directory)
            advice = """
                Restored to \(directory).
                Restore the same backup on every member of the new cluster, then start them:
                  kvd --data-dir \(directory) --id … --initial-cluster …

                """
        }
        try Console.showResult(backup.render(arguments.format))
        Console.show(advice, to: .standardError)
        return .success
    }

    /// The arguments as bytes, without the program's name: a value need not be UTF-8.
    private static var commandLine: [[UInt8]] {
        (1..<max(1, Int(CommandLine.argc))).compactMap { index in
            guard let text = CommandLine.unsafeArgv[index] else { return nil }
            return (0...).prefix { text[$0] != 0 }.map { UInt8(bitPattern: text[$0]) }
        }
    }

    /// Readable when one of the signals has come, which do nothing else then.
    private static func signals(_ signals: [Signal]) throws(Complaint) -> FileDescriptor {
        do throws(SystemError) {
            return try Signals.signalFD(for: signals)
        } catch {
            throw Complaint("cannot install the signal handler: \(error)", .failure)
        }
    }
}
