// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftLineEditor
import SwiftRaftPlatform

/// A person at a terminal who types commands, with what was typed on earlier days.
struct Keyboard {
    private var editor: LineEditor
    private let historyPath: String?
    private let sizeChanges: FileDescriptor

    /// How the terminal was before it was read key by key.
    private static let mode = Locked<KeyMode?>(nil)

    /// - Parameter sizeChanges: Can be read when the terminal has another size.
    /// - Returns: nil without a terminal on which the cursor can be moved.
    init?(_ environment: [String: String], sizeChanges: FileDescriptor) {
        let terminals = [FileDescriptor.standardInput, .standardOutput]
        guard terminals.allSatisfy(\.isTerminal),
            !["", "dumb"].contains(environment["TERM"] ?? "")
        else { return nil }
        self.sizeChanges = sizeChanges
        let home = environment["HOME"].map { $0 + "/.kvcli_history" }
        historyPath = environment["KVCLI_HISTORY"] ?? home
        let size = FileDescriptor.standardOutput.terminalSize
        editor = LineEditor(
            CommandTable.all, history: historyPath.map { History(file: $0) } ?? History(),
            columns: size.columns, rows: size.rows,
            hasColors: environment["NO_COLOR"] ?? "" == "")
    }

    /// The next text that is entered; nil if there will be none.
    mutating func next(_ prompt: String) -> String? {
        Self.listen()
        defer { Self.rest() }
        editor.begin(prompt)
        while true {
            let event = editor.next()
            guard Console.write(editor.takeOutput(), to: .standardOutput) else { return nil }
            switch event {
            case .entered(let text):
                for command in EnteredText(text).commands where editor.remember(command) {
                    if let historyPath { History.store(command, in: historyPath) }
                }
                // As long as keys are taken one by one, Ctrl-C is one of them.
                Interruption.awaitCommand()
                return text
            case .cancelled: editor.begin(prompt)
            case .ended: return nil
            case .suspended:
                Self.rest()
                Process.stop()
                Self.listen()
                editor.begin(prompt)
            case nil: guard readMore() else { return nil }
            }
        }
    }

    /// Waits for keys, or for a terminal of another size; false if there is no terminal any more.
    private mutating func readMore() -> Bool {
        do throws(SystemError) {
            let input = FileDescriptor.standardInput
            if try FileDescriptor.waitForInput(of: [sizeChanges, input]) == 0 {
                while try Signals.read(sizeChanges) != nil {}
                let size = FileDescriptor.standardOutput.terminalSize
                editor.resize(columns: size.columns, rows: size.rows)
                return true
            }
            var bytes: [UInt8] = []
            let result = try input.read(appendingTo: &bytes)
            editor.receive(bytes)
            return result != .endOfFile
        } catch {
            // The terminal is gone.
            return false
        }
    }

    private static func listen() {
        let mode = KeyMode(.standardInput)
        Self.mode.withLock { $0 = mode }
        // What is pasted comes between marks.
        Console.write("\u{1b}[?2004h", to: .standardOutput)
    }

    /// Leaves the terminal as it was found; harmless at any time.
    static func rest() {
        guard let mode = mode.withLock({ $0.take() }) else { return }
        // Restore the mode first, so that Ctrl-C raises a signal once bracketed paste is off.
        mode.end()
        Console.write("\u{1b}[?2004l", to: .standardOutput)
    }
}

// The history in a file that only its owner can read.
extension History {
    private static let maximumBytes = 16 << 20
    /// Longer lines are remembered as long as the program runs.
    private static let maximumLineBytes = 16 << 10

    /// What a file holds; nothing if it can't be read.
    init(file path: String) {
        let bytes = (try? Files.readAll(path, limit: Self.maximumBytes)) ?? []
        let lines = bytes.split(separator: UInt8(ascii: "\n"))
            .map { String(decoding: $0, as: UTF8.self) }
        self.init(lines)
        // Kept short here, as it only grows elsewhere.
        if lines.count > 2 * Self.maximumCount {
            Self.write(self.lines.joined(separator: "\n") + "\n", to: path, .truncate)
        }
    }

    /// Adds a command to a file; that it can't be done is no reason to bother anybody.
    static func store(_ command: String, in path: String) {
        var line = command
        if command.contains(where: \.isNewline) {
            let words = InlineArguments.split(Array(command.utf8)) ?? []
            line = words.map { ReplyFormatter.quoted($0) }.joined(separator: " ")
        }
        guard line.utf8.count <= maximumLineBytes else { return }
        write(line + "\n", to: path, .append)
    }

    private static func write(_ text: String, to path: String, _ flag: Files.OpenFlags) {
        guard let file = try? Files.open(path, [.write, .create, .secret, flag]) else { return }
        defer { file.close() }
        _ = try? file.write(Array(text.utf8))
    }
}
