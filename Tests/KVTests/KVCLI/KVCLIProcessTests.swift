// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

/// The program itself, as its users start it.
@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli as a process` {
    private func run(
        at server: ScriptedServer, _ arguments: String..., input: String? = nil
    ) async throws -> ProgramRun {
        try await ProgramRun.of(
            "kvcli", ["--endpoints", server.address.description] + arguments, input: input)
    }

    @Test(arguments: [
        ("+OK\r\n", ["set", "a", "1"], 0), ("-ERR no\r\n", ["set", "a", "1"], 1),
        ("-ERR no\r\n", ["get", "a"], 1), ("what?\r\n", ["get", "a"], 1),
        ("", ["get", "a"], 6), ("$9\r\nhalf", ["get", "a"], 6),
        ("$-1\r\n", ["get", "a"], 7), ("$0\r\n\r\n", ["get", "a"], 0),
        ("$-1\r\n", ["set", "a", "1", "nx"], 8), ("$-1\r\n", ["set", "a", "1", "nx", "get"], 0),
        (":0\r\n", ["setnx", "a", "1"], 8), (":1\r\n", ["setnx", "a", "1"], 0),
        ("-INDOUBT late\r\n", ["--timeout", "1", "incr", "a"], 9),
        ("", ["--timeout", "1", "incr", "a"], 9),
        ("-CLUSTERDOWN no leader; not executed\r\n", ["incr", "a"], 10),
    ]) func `the exit status tells a script what became of its command`(
        reply: String, command: [String], status: Int32
    ) async throws {
        let server = try ScriptedServer { _ in .replyAndClose(reply) }
        defer { server.stop() }
        let run = try await ProgramRun.of(
            "kvcli", ["--endpoints", server.address.description] + command)
        #expect(run.status == .exited(status))
        // What is neither a result nor an answer is a complaint, of one line.
        let isAnswered = [0, 7, 8].contains(status)
        #expect(run.output.isEmpty == !isAnswered)
        #expect(run.error.split(separator: "\n").count == (isAnswered ? 0 : 1))
        #expect(isAnswered || run.error.hasPrefix("kvcli: "))
    }

    @Test func `whom it can't reach, and what it can't read or write, has a status too`()
        async throws
    {
        let server = try ScriptedServer { _ in .reply("+OK\r\n") }
        defer { server.stop() }
        let listener = try TCP.listen(on: .loopback(port: 0))
        let closed = try TCP.localAddress(of: listener).description
        listener.close()
        let unreachable = try await ProgramRun.of("kvcli", ["--endpoints", closed, "get", "a"])
        #expect(unreachable.status == .exited(2))
        #expect(unreachable.error.contains(closed))
        #expect(try await run(at: server, input: "get \"a\n").status == .exited(3))
        #expect(try await run(at: server, "--bogus", "get", "a").status == .exited(128))
        #expect(server.commands.isEmpty)
    }

    @Test func `Ctrl-C has a status of its own`() async throws {
        let arrived = Gate()
        let server = try ScriptedServer { _ in
            arrived.open()
            return .silence
        }
        defer { server.stop() }
        let run = try await ProgramRun.of(
            "kvcli", ["--endpoints", server.address.description, "incr", "a"]
        ) { child in
            arrived.wait()
            try child.send(.interrupt)
        }
        #expect(run.status == .exited(5))
        #expect(run.error.contains("may still take effect"))
    }

    @Test func `a value is printed as it is, or as JSON`() async throws {
        let server = try ScriptedServer { _ in .reply("$3\r\na\"b\r\n") }
        defer { server.stop() }
        #expect(try await run(at: server, "get", "k").output == "a\"b\n")
        #expect(try await run(at: server, "-w", "json", "get", "k").output == "\"a\\\"b\"\n")
    }

    @Test func `the last argument may come from standard input, as it is`() async throws {
        let server = try ScriptedServer { _ in .reply("+OK\r\n") }
        defer { server.stop() }
        #expect(try await run(at: server, "-x", "set", "k", input: " a\n\n").output == "OK\n")
        #expect(server.commands.last?.suffix(3) == ["set", "k", " a\n\n"])
    }

    @Test func `a command has the time that --timeout gives it`() async throws {
        let server = try ScriptedServer { _ in .silence }
        defer { server.stop() }
        let run = try await run(at: server, "--timeout", "0.25", "get", "k")
        #expect(run.status == .exited(6))
        #expect(run.error.contains("within 250 ms"))
    }

    @Test func `who lacks a password is told how to give one`() async throws {
        let server = try ScriptedServer { _ in .reply("-NOAUTH Authentication required.\r\n") }
        defer { server.stop() }
        let run = try await run(at: server, "get", "k")
        #expect(run.error.contains("required. Give the password with --password-file"))
    }

    @Test func `stale reads are asked for`() async throws {
        let server = try ScriptedServer { _ in .reply("+OK\r\n") }
        defer { server.stop() }
        _ = try await run(at: server, "--consistency", "stale", "get", "k")
        #expect(server.commands == [["READONLY"], ["get", "k"]])
    }

    @Test
    func `a script goes on after an error reply, and its status is that of the first failure`()
        async throws
    {
        let server = try ScriptedServer {
            $0[0] == "get" ? .reply("$1\r\nv\r\n") : .reply("-ERR no\r\n")
        }
        defer { server.stop() }
        let run = try await run(at: server, input: "get a\n\nfoo\n\"\nget b\nquit\nget c\n")
        #expect(run.status == .exited(1))
        #expect(run.output == "v\nv\n")
        #expect(server.commands == [["get", "a"], ["foo"], ["get", "b"]])
    }

    @Test func `a script ends where what follows may not fit any more`() async throws {
        let server = try ScriptedServer {
            $0[0] == "get" ? .reply("$1\r\nv\r\n") : .reply("-CLUSTERDOWN x; not executed\r\n")
        }
        defer { server.stop() }
        let run = try await run(at: server, input: "get a\nexists b\nget c\n")
        #expect(run.status == .exited(10))
        #expect(run.output == "v\n")
    }
}

@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli --pipe` {
    private func load(_ input: String, into server: ScriptedServer) async throws -> ProgramRun {
        try await ProgramRun.of(
            "kvcli", ["--endpoints", server.address.description, "--pipe"], input: input)
    }

    @Test func `every command of a long input is carried out once, in order`() async throws {
        let server = try ScriptedServer { _ in .reply(":1\r\n") }
        defer { server.stop() }
        let keys = (0..<2500).map { "\($0)" }
        let run = try await load(keys.map { "get \($0)\n" }.joined(), into: server)
        #expect(run.status == .exited(0))
        #expect(run.output == "errors: 0, replies: 2500\n")
        #expect(server.commands == keys.map { ["get", $0] })
    }

    @Test
    func `commands may come in the bytes of Redis' protocol, and the last line without its end`()
        async throws
    {
        let server = try ScriptedServer { _ in .reply(":1\r\n") }
        defer { server.stop() }
        let run = try await load("*2\r\n$3\r\nget\r\n$4\r\na\r\nb\r\nget c", into: server)
        #expect(run.output == "errors: 0, replies: 2\n")
        #expect(server.commands == [["get", "a\r\nb"], ["get", "c"]])
    }

    @Test func `a wrong password is reported once, before anything is loaded`() async throws {
        let server = try ScriptedServer { _ in .reply("-WRONGPASS no\r\n") }
        defer { server.stop() }
        let run = try await ProgramRun.of(
            "kvcli", ["--endpoints", "redis://:p@\(server.address)", "--pipe"],
            input: "set a 1\nset b 2\n")
        #expect(run.status == .exited(1))
        #expect(run.error.split(separator: "\n").count == 1)
        #expect(server.commands == [["AUTH", "default", "p"]])
    }

    @Test func `it goes on after error replies and counts them`() async throws {
        let server = try ScriptedServer { $0[1] == "b" ? .reply("-ERR no\r\n") : .reply(":1\r\n") }
        defer { server.stop() }
        let run = try await load("get a\nget b\nget c\n", into: server)
        #expect(run.status == .exited(1))
        #expect(run.output == "errors: 1, replies: 3\n")
        #expect(run.error == "kvcli: line 2, get b: ERR no\n")
    }

    @Test(arguments: ["get \"c\n", "*1\r\n$3\r\nge", "*x\r\n"])
    func `what stands before a broken part of the input is carried out`(end: String) async throws {
        let server = try ScriptedServer { _ in .reply(":1\r\n") }
        defer { server.stop() }
        let run = try await load("get a\nget b\n" + end, into: server)
        #expect(run.status == .exited(3))
        #expect(run.output == "errors: 0, replies: 2\n")
        #expect(run.error.hasSuffix("Nothing from line 3 on was applied.\n"))
        #expect(server.commands == [["get", "a"], ["get", "b"]])
    }

    @Test func `after a command that can't be carried out no further group is sent`()
        async throws
    {
        let server = try ScriptedServer { words in
            words[1] == "7" ? .reply("-CLUSTERDOWN x; not executed\r\n") : .reply(":1\r\n")
        }
        defer { server.stop() }
        let run = try await load((0..<1500).map { "get \($0)\n" }.joined(), into: server)
        #expect(run.status == .exited(10))
        #expect(!server.commands.contains(["get", "1000"]))
    }
}
