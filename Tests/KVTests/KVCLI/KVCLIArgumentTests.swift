// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftAdmin
import Testing

@testable import kvcli

@Suite struct `kvcli's command line` {
    private func parse(
        _ words: String..., environment: [String: String] = [:]
    ) throws -> Arguments {
        try Arguments(parsing: words.map { Array($0.utf8) }, environment: environment)
    }

    private func command(_ words: String...) -> Arguments.Action {
        .command(words.map { Array($0.utf8) })
    }

    @Test func `nothing at all means commands from standard input, at the default port`() throws {
        let arguments = try parse()
        #expect(arguments.action == .prompt)
        #expect(arguments.endpoints == ["127.0.0.1:6379"])
        #expect(arguments.timeout == .seconds(5))
        #expect(arguments.consistency == .linearizable && arguments.format == .simple)
    }

    @Test func `what follows a command's name belongs to it`() throws {
        let arguments = try parse("-w", "json", "set", "-w", "--pipe", "ex", "10")
        #expect(arguments.action == command("set", "-w", "--pipe", "ex", "10"))
        #expect(arguments.format == .json)
        #expect(try parse("--", "--help").action == command("--help"))
        #expect(try parse("-").action == command("-"))
    }

    @Test func `bytes that are no text reach the command as they are`() throws {
        let words: [[UInt8]] = [Array("set".utf8), [0xFF, 0], [0xC3]]
        #expect(try Arguments(parsing: words, environment: [:]).action == .command(words))
    }

    @Test func `options have values behind them or behind an equals sign`() throws {
        let arguments = try parse(
            "--endpoints=a:1, b:2", "--write-out=table", "--consistency", "stale", "--timeout=0.5",
            "-x", "set", "k")
        #expect(arguments.endpoints == ["a:1", "b:2"])
        #expect(arguments.format == .table && arguments.consistency == .stale)
        #expect(arguments.timeout == .milliseconds(500))
        #expect(arguments.takesValueFromInput)
    }

    @Test func `TLS is asked for as with redis-cli`() throws {
        #expect(try parse("ping").tls == nil)
        #expect(try parse("--tls", "ping").tls == .init())
        let arguments = try parse(
            "--tls", "--cacert", "ca.crt", "--cert", "a.crt", "--key", "a.key", "ping")
        #expect(
            arguments.tls
                == .init(authorities: "ca.crt", certificate: "a.crt", key: "a.key"))
        #expect(try parse("--cacert", "ca.crt", "ping").tls == .init(authorities: "ca.crt"))
    }

    @Test func `an option counts before the environment`() throws {
        let environment = ["KVCLI_ENDPOINTS": "a:1,b:2"]
        #expect(try parse("ping", environment: environment).endpoints == ["a:1", "b:2"])
        #expect(try parse("--endpoints", "c:3", environment: environment).endpoints == ["c:3"])
        #expect(
            try parse(environment: ["KVCLI_ENDPOINTS": ""]).endpoints
                == [Arguments.defaultEndpoint])
    }

    @Test func `kvcli's own commands take options on any side`() throws {
        for words in [["-w", "json", "endpoint", "hash"], ["endpoint", "hash", "-w", "json"]] {
            let arguments = try Arguments(
                parsing: words.map { Array($0.utf8) }, environment: [:])
            #expect(arguments.action == .endpoint(.hash))
            #expect(arguments.format == .json)
        }
        #expect(try parse("endpoint", "--help").action == .help)
        #expect(try parse("move-leader", "-w", "json").action == .moveLeader(nil))
        #expect(try parse("move-leader", "2").action == .moveLeader("2"))
    }

    @Test func `backups are saved, looked at and restored`() throws {
        #expect(try parse("snapshot", "save", "f").action == .snapshot(.save("f")))
        #expect(
            try parse("snapshot", "save", "f/", "--keep", "7").action
                == .snapshot(.save("f/", keeping: 7)))
        #expect(
            try parse("snapshot", "status", "-w", "json", "f").action == .snapshot(.status("f")))
        for words in [["f", "--data-dir", "d"], ["--data-dir=d", "f"]] {
            let arguments = try Arguments(
                parsing: (["snapshot", "restore"] + words).map { Array($0.utf8) }, environment: [:])
            #expect(arguments.action == .snapshot(.restore("f", directory: "d")))
        }
    }

    @Test func `what is watched, from where and what for, is told behind watch`() throws {
        #expect(
            try parse("watch", "p", "--since", "7.1", "--exec", "sh", "-w").action
                == .watch(WatchCommand(prefix: "p", since: "7.1", program: ["sh", "-w"])))
        // At a prompt it is that of Redis.
        var typed = try parse()
        try typed.takeCommand(from: [Array("watch".utf8), Array("k".utf8)], isAtPrompt: true)
        #expect(typed.action == command("watch", "k"))
    }

    @Test func `bench is told what to do as redis-benchmark is`() throws {
        let arguments = try parse(
            "bench", "-c", "9", "-n", "8", "-d", "7", "-P", "6", "-r", "5", "-t", "GET,mixed")
        guard case .bench(let bench) = arguments.action else { throw Complaint("", .failure) }
        #expect([bench.clients, bench.requests, bench.bytes] == [9, 8, 7])
        #expect([bench.pipeline, bench.keys] == [6, 5] && bench.tests == [.get, .mixed])
    }

    @Test func `numbers may have units, and endpoints may be URLs`() throws {
        let arguments = try parse(
            "--timeout", "500ms", "--endpoints", "rediss://ann:p@a, b:2,", "bench", "-d", "1 KB",
            "-n", "1.5k")
        guard case .bench(let bench) = arguments.action else { throw Complaint("", .failure) }
        #expect(bench.bytes == 1024 && bench.requests == 1500)
        #expect(
            arguments.timeout == .milliseconds(500) && arguments.endpoints == ["a:6379", "b:2"])
        #expect(arguments.tls != nil && arguments.user == "ann")
        #expect(throws: Complaint.self) { try parse("bench", "-n", "1.5") }
    }

    @Test func `help, version and bulk loads are asked for in the usual ways`() throws {
        #expect(try parse("help").action == .help)
        #expect(try parse("help", "set").action == .explain(["set"]))
        #expect(try parse("--help", "get").action == .help)
        #expect(try parse("--version").action == .version)
        #expect(try parse("--pipe").action == .pipe)
    }

    @Test(arguments: [
        (["--bogus"], "unknown option --bogus"), (["--pipe=1"], "unknown option --pipe"),
        (["-p", "6379"], "name the server with --endpoints HOST:PORT"),
        (["--timeout"], "--timeout needs a value"),
        (["--timeout", "0", "get"], "invalid --timeout \"0\""),
        (["--timeout", "86401"], "expected seconds from"),
        (["-w", "xml"], "expected one of: simple, table, json"),
        (["--endpoints", "http://a:1"], "--endpoints: invalid endpoint"),
        (["--endpoints", String(repeating: "a:1,", count: 64) + "a:1"], "has 65 entries"),
        (["-x"], "-x needs a command"), (["--pipe", "get"], "from standard input"),
        (["endpoint"], "one of: status, health, hash"),
        (["endpoint", "x"], "unknown endpoint command \"x\""),
        (["endpoint", "hash", "1"], "takes no argument \"1\""),
        (["-x", "endpoint", "hash"], "-x does not apply"),
        (["snapshot"], "one of: save FILE, status FILE, restore FILE --data-dir DIR"),
        (["snapshot", "save"], "one of: save FILE"),
        (["snapshot", "x", "f"], "unknown snapshot command"),
        (["snapshot", "restore", "f"], "needs --data-dir"),
        (["snapshot", "save", "f", "--data-dir", "d"], "does not apply to snapshot save"),
        (
            ["snapshot", "save", "f", "--keep", "7"],
            "--keep applies only to: snapshot save FOLDER/"
        ),
        (["--data-dir", "d", "get", "k"], "applies only to snapshot restore"),
        (["move-leader", "127.0.0.1:6380"], "invalid member ID"),
        (["move-leader", "1", "2"], "at most one member ID"),
        (["watch", "a", "b"], "watch [PREFIX]"),
        (["bench", "-c", "0"], "a whole number from 1"),
        (["bench", "-t", "x"], "unknown test \"x\""),
        (["-c", "5", "bench"], "unknown option -c"),
    ]) func `what is wrong is named, and is bad usage`(words: [String], problem: String) {
        let complaint = #expect(throws: Complaint.self) {
            try Arguments(parsing: words.map { Array($0.utf8) }, environment: [:])
        }
        #expect(complaint?.code == .badUsage)
        #expect(complaint?.message.contains(problem) == true)
        #expect(complaint?.message.hasSuffix("See: kvcli --help") == true)
    }
}
