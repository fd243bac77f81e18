// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform
import Testing

@testable import kvcli

/// What `KV.WATCH` sends of a key.
private func change(_ event: String, _ revision: String?, _ key: String?, _ value: String?)
    -> String
{
    let parts = ["change", event, revision, key, value, nil]
    return ">6\r\n"
        + parts.map { $0.map { "$\($0.utf8.count)\r\n\($0)\r\n" } ?? "_\r\n" }.joined()
}

@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli watch` {
    /// Runs it until its output ends as given, then presses Ctrl-C.
    private func watch(
        at servers: [ScriptedServer], _ arguments: [String], until end: String
    ) async throws -> (output: String, run: ProgramRun) {
        let output = Locked("")
        let endpoints = servers.map { $0.address.description }.joined(separator: ",")
        let run = try await ProgramRun.of(
            "kvcli", ["--endpoints", endpoints, "watch"] + arguments,
            environment: ["PATH": "/usr/bin:/bin"]
        ) { child in
            let shown = try text(from: try #require(child.standardOutput)) { $0.hasSuffix(end) }
            output.withLock { $0 = shown }
            try child.send(.interrupt)
        }
        return (output.withLock { $0 }, run)
    }

    @Test func `when a member dies, another one goes on behind the last change`() async throws {
        let first = try ScriptedServer { words in
            switch words[0] {
            case "KV.WATCH": .reply("+OK\r\n" + change("set", "7.1", "cart:1", "a b"))
            case "KV.AGE": .close
            default: .reply("+OK\r\n")
            }
        }
        defer { first.stop() }
        let second = try ScriptedServer { words in
            words[0] == "KV.WATCH"
                ? .reply("+OK\r\n" + change("deleted", "8", "cart:1", nil)) : .reply("+OK\r\n")
        }
        defer { second.stop() }
        let (output, run) = try await watch(
            at: [first, second], ["cart:", "--since", "5"], until: "deleted  \"cart:1\"\n")
        #expect(
            output == """
                7.1               set      "cart:1" "a b"
                8                 deleted  "cart:1"

                """)
        #expect(run.status == .exited(0))
        #expect(first.commands.contains(["KV.WATCH", "PREFIX", "cart:", "SINCE", "5"]))
        #expect(second.commands.contains(["KV.WATCH", "PREFIX", "cart:", "SINCE", "7.1"]))
    }

    @Test func `it begins with what happens next, and starts a program for each change`()
        async throws
    {
        let server = try ScriptedServer { words in
            guard words[0] == "KV.WATCH" else { return .reply("+OK\r\n") }
            return .reply(
                "+OK\r\n" + change("ready", "3", nil, nil) + change("set", "4", "k", "v"))
        }
        defer { server.stop() }
        let (output, _) = try await watch(
            at: [server],
            ["cart:", "--exec", "sh", "-c", "echo $KVCLI_EVENT $KVCLI_KEY=$KVCLI_VALUE"],
            until: "v\n")
        #expect(output == "set k=v\n")
        #expect(server.commands.contains(["KV.WATCH", "PREFIX", "cart:", "SINCE", "NOW"]))
    }

    @Test func `whoever was away for too long is told so, and sees all keys`() async throws {
        let server = try ScriptedServer { words in
            words[0] == "KV.WATCH"
                ? .reply(
                    "+OK\r\n" + change("begin", nil, nil, nil) + change("key", nil, "k", "v")
                        + change("ready", "9", nil, nil)) : .reply("+OK\r\n")
        }
        defer { server.stop() }
        let (output, run) = try await watch(
            at: [server], ["-w", "json", "--since", "1"], until: "}\n")
        #expect(
            output
                == #"{"event":"key","revision":null,"key":"k","value":"v","expires":null}"# + "\n")
        #expect(run.error.contains("no longer in the history"))
    }

    @Test func `a subscription is confirmed by a message, which is its reply`() throws {
        var connection = Connection()
        _ = connection.send([Array("SUBSCRIBE".utf8), Array("a".utf8)])
        let confirmation = ">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"
        connection.receive(Array((confirmation + ">3\r\n+message\r\n+a\r\n+hello\r\n").utf8))
        guard case .reply(let reply) = try connection.nextEvent() else {
            Issue.record("no reply")
            return
        }
        #expect(reply.elements?.first?.text == "subscribe")
        guard case .push(let message) = try connection.nextEvent() else {
            Issue.record("no message")
            return
        }
        #expect(message.elements?.last?.text == "hello")
        #expect(connection.outstanding == 0)
    }
}
