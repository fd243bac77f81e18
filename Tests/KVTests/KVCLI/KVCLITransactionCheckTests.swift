// SPDX-License-Identifier: Apache-2.0

import Linearizability
import SwiftRaftPlatform
import Testing

@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli's transaction checks` {
    private static let append =
        #"{"client":0,"invoked":1,"completed":2,"outcome":"committed","ops":[["append","x",1]]}"#

    private func checkHistory(_ lines: [String], _ options: String...) async throws -> ProgramRun {
        let path = TemporaryDirectory().path
        defer { try? Files.unlink(path) }
        let file = try Files.open(path, [.write, .create])
        try Files.pwrite(file, Array(lines.joined(separator: "\n").utf8), at: 0)
        file.close()
        return try await ProgramRun.of("kvcli", ["check", "history", path] + options)
    }

    @Test func `check history converts a consistent history, and replaces no file`() async throws {
        let path = TemporaryDirectory().path
        defer { try? Files.unlink(path) }
        let run = try await checkHistory([Self.append], "--edn", path)
        #expect(run.status == .exited(0) && run.output.hasPrefix("consistent: "))
        #expect(try await checkHistory([Self.append], "--edn", path).status == .exited(6))
        #expect(try Files.readAll(path, limit: 1000).starts(with: "{:index 0".utf8))
    }

    @Test func `check history reports a lost write`() async throws {
        let read =
            #"{"client":1,"invoked":3,"completed":4,"outcome":"committed","ops":[["r","x",[]]]}"#
        let run = try await checkHistory([Self.append, read], "-w", "json")
        #expect(run.status == .exited(1))
        #expect(
            run.output.contains(
                #""lost_writes":1,"anomalies":[{"type":"lost-write","count":1,"transactions":[1,2],"#
            ))
    }

    @Test(arguments: [
        ([append, "{"], "line 2"), ([append, append], "line 2"), ([], "no transactions"),
    ])
    func `check history refuses a bad file`(lines: [String], message: String) async throws {
        let run = try await checkHistory(lines)
        #expect(run.status == .exited(3) && run.error.contains(message))
    }

    /// A server that refuses scripts, and acknowledges every fifth append without applying it.
    private func lossyServer() throws -> ScriptedServer {
        struct Store {
            var values: [String: [String]] = [:]
            var queue: [[String]]?
            var appends = 0

            mutating func run(_ words: [String]) -> String {
                func bulk(_ text: String) -> String { "$\(text.count)\r\n\(text)\r\n" }
                if words[0] == "EXEC", let commands = queue {
                    queue = nil
                    return "*\(commands.count)\r\n" + commands.map { run($0) }.joined()
                }
                if queue?.append(words) != nil { return "+QUEUED\r\n" }
                switch words[0] {
                case "MULTI": queue = []
                case "EVAL": return "-NOPERM no scripts\r\n"
                case "SET": values[words[1]] = [words[2]]
                case "GET": return values[words[1]]?.last.map(bulk) ?? "$-1\r\n"
                case "DEL": return values.removeValue(forKey: words[1]) == nil ? ":0\r\n" : ":1\r\n"
                case "LRANGE":
                    let list = values[words[1]] ?? []
                    return "*\(list.count)\r\n" + list.map(bulk).joined()
                case "RPUSH":
                    appends += 1
                    if appends % 5 != 0 { values[words[1], default: []].append(words[2]) }
                default: break
                }
                return "+OK\r\n"
            }
        }
        let store = Locked(Store())
        return try ScriptedServer { words in .reply(store.withLock { $0.run(words) }) }
    }

    @Test func `check consistency finds lost appends, says what it skipped and saves the history`()
        async throws
    {
        let server = try lossyServer()
        let path = TemporaryDirectory().path
        defer {
            server.stop()
            try? Files.unlink(path)
        }
        let run = try await ProgramRun.of(
            "kvcli",
            [
                "--endpoints", server.address.description, "check", "consistency", "--seconds",
                "0.3", "-c", "1",
                "--history", path,
            ])
        #expect(run.status == .exited(1) && run.output.hasPrefix("NOT CONSISTENT: the history"))
        #expect(run.output.hasSuffix("Skipped transactions with EVAL: NOPERM no scripts\n"))
        let history = try TransactionHistory(json: Files.readAll(path, limit: 1 << 26))
        #expect(TransactionChecker.check(history).lostWrites > 0)
    }
}
