// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftAdmin
import SwiftRaftPlatform
import Testing

@testable import kvcli

@Suite struct `kvcli's standard input` {
    /// Each command as its line number and its words.
    private func commands(_ bytes: [UInt8]) throws -> [String] {
        let path = TemporaryDirectory().path
        defer { try? Files.unlink(path) }
        let file = try Files.open(path, [.write, .create])
        try Files.pwrite(file, bytes, at: 0)
        file.close()
        let descriptor = try Files.open(path)
        defer { descriptor.close() }
        var input = StandardInput(descriptor)
        var commands: [String] = []
        while let command = try input.nextCommand() {
            commands.append("\(input.line) " + command.map(\.text).joined(separator: " "))
        }
        return commands
    }

    @Test(arguments: [
        Array("set a é\n\nget a\n".utf8), Array("set a é\r\n\r\nget a".utf8),
        Array("\u{feff}set a é \r\n \r\n\u{feff}get\ta\r\n".utf8),
        "\u{feff}set a é\r\n\r\nget a\r\n".utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] },
    ])
    func `a file gives the same commands however an editor has saved it`(bytes: [UInt8]) throws {
        #expect(try commands(bytes) == ["1 set a é", "3 get a"])
    }

    @Test func `lines are counted through RESP, and may be long`() throws {
        let value = String(repeating: "x", count: 200_000)
        let text = "\u{feff}*2\r\n$3\r\nget\r\n$1\r\na\r\nset a \(value)\n"
        #expect(try commands(Array(text.utf8)) == ["1 get a", "6 set a \(value)"])
    }

    @Test(arguments: ["del a\rdel b\r", "*1\n$4\nping\n", "get \"a\n"])
    func `what would be misread is refused`(text: String) {
        #expect(throws: Complaint.self) { try commands(Array(text.utf8)) }
    }

    @Test func `a stop inside a transaction is reported at its MULTI`() {
        var progress = LoadProgress()
        progress.record(["multi".word], at: 4, isError: false)
        #expect(
            progress.report(stoppedAt: 6, doubtEnd: 7, database: 2)
                == "stopped at line 4 (MULTI), in database 2. All earlier lines were executed."
                + " The outcome of lines 4 to 7 is unknown. No later command was sent.")
        progress.record(["exec".word], at: 7, isError: true)
        #expect(progress.report(stoppedAt: 8).hasSuffix("Nothing from line 8 on was applied."))
    }

    @Test func `terminal escape codes are shown as text`() async throws {
        let reply = "-ERR \u{1b}[2J\u{9b}\u{7}é\r\n"
        let server = try ScriptedServer { _ in .reply(reply) }
        defer { server.stop() }
        for arguments in [
            ["get", "\u{1b}]0;x"], ["--pipe"], ["member", "list"],
        ] {
            let run = try await ProgramRun.of(
                "kvcli", ["--endpoints", server.address.description] + arguments,
                input: "get \u{1b}]0;x\n")
            #expect((run.output + run.error).contains(#"\x1b[2J\xc2\x9b\x07é"#), "\(arguments)")
            #expect(!(run.output + run.error).contains("\u{1b}"))
        }
        #expect(ReplyFormatter.format(.simpleString("\u{1b}c"), .annotated).text == "\\x1bc\n")
    }

    @Test func `a password file with a byte-order mark is tried as it is, then cleaned`()
        async throws
    {
        let path = TemporaryDirectory().path
        defer { try? Files.unlink(path) }
        let file = try Files.open(path, [.write, .create, .secret])
        try Files.pwrite(file, Array("\u{feff}secret \r\n".utf8), at: 0)
        file.close()
        for password in ["secret", "\u{feff}secret "] {
            let server = try ScriptedServer {
                $0[0] == "AUTH" && $0[2] != password
                    ? .reply("-WRONGPASS no\r\n") : .reply("+OK\r\n")
            }
            defer { server.stop() }
            let run = try await ProgramRun.of(
                "kvcli",
                ["--endpoints", "redis://\(server.address)", "--password-file", path, "get", "k"])
            #expect(run.output == "OK\n")
        }
    }
}
