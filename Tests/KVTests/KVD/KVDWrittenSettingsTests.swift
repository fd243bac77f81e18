// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform
import Testing

@testable import KVGateway
@testable import kvd

@Suite struct `Settings as people write them` {
    private let base = ["id": "1", "data-dir": "/x/a", "initial-cluster": "1=127.0.0.1:7379"]

    /// The options from a config file, and from flags for what it does not set.
    private func options(_ file: String, flags: [String] = []) throws(OptionsError) -> ServerOptions
    {
        var settings = try Settings(flags: flags, names: ServerOptions.names, home: "/h")
        try settings.add(file: file, path: "c", names: ServerOptions.names)
        let rest = base.map { "\($0.key) = \($0.value)" }.joined(separator: "\n")
        try settings.add(file: rest, path: "base", names: ServerOptions.names)
        return try ServerOptions(settings)
    }

    private func problem(_ file: String, flags: [String] = []) -> OptionsError? {
        do throws(OptionsError) { _ = try options(file, flags: flags) } catch { return error }
        return nil
    }

    @Test(arguments: [
        "data-dir = \"/h/b\"", "data-dir='/h/b'", "data-dir = /h/b # note", "data-dir = ~/b",
        "data-dir = \"~/b\"  # note", "data-dir /h/b", "data-dir: /h/b", "data-dir\t=\t/h/b \r\n",
        "data_dir = /h/b ; note", "export KVD_DATA_DIR=/h/b", "--data-dir=/h/b", "DataDir = /h/b;",
        "data-dir = \u{201C}/h/b\u{201D}", "data-dir = /h/b\u{A0}",
        "; note\rdata-dir = /h/b // note",
    ]) func `a path is the one that was meant`(line: String) throws {
        #expect(try options(line).dataDirectory == "/h/b")
    }

    @Test func `the file takes every parameter with the value that CONFIG GET shows`() throws {
        let harness = GatewayHarness { $0.process.port = 6379 }
        let words = harness.connect().call("CONFIG GET *").split(
            separator: "|", omittingEmptySubsequences: false)
        #expect(words.count > 100)
        for index in stride(from: 2, to: words.count, by: 4) {
            #expect(problem("\(words[index]) \"\(words[index + 2])\"") == nil)
        }
        #expect(try options("requirepass 'a #b'").password?.literal == "a #b".bytes)
    }

    @Test(arguments: [
        "proxy-address off", "tls-auth-clients no", "tls-optional false", "replicas 3",
        "standby-user default", "archive-retention 7d", "archive-verify-interval 1d",
    ])
    func `writing out a default changes nothing`(line: String) throws {
        #expect(try options(line) == options(""))
    }

    @Test(arguments: [
        "appendonly no", "save 60 1", "timeout -1", "notify-keyspace-events Q", "databases 64",
        "cluster-enabled yes",
    ])
    func `the file refuses what CONFIG SET refuses`(line: String) {
        #expect(problem(line)?.message.contains("in c:1") == true)
    }

    @Test func `parameters apply at the start, and at a reload if they have changed`() throws {
        var (old, new) = (GatewayOptions(), GatewayOptions())
        old.parameters = try options("timeout 2m\nslowlog-max-len 5").parameters
        new.parameters = try options("slowlog-max-len 5").parameters
        let harness = GatewayHarness { $0.parameters = old.parameters }
        let client = harness.connect()
        #expect(
            client.call("CONFIG GET timeout", "CONFIG SET slowlog-max-len 7").hasSuffix("|120|+OK"))
        harness.backEnd.change(from: old, to: new)
        #expect(client.call("CONFIG GET timeout").hasSuffix("|0"))
        #expect(client.call("CONFIG GET slowlog-max-len").hasSuffix("|7"))
    }

    @Test func `quotes protect a path, and so does a shell`() throws {
        #expect(try options("data-dir = \"/x/b # c\" # note").dataDirectory == "/x/b # c")
        #expect(try options("data-dir = '/x/$b'").dataDirectory == "/x/$b")
        #expect(try options("data-dir = /x/b#c d").dataDirectory == "/x/b#c d")
        #expect(try options("", flags: ["--data-dir", "/x/b # c"]).dataDirectory == "/x/b # c")
        #expect(try options("", flags: ["--data-dir=~/b\r"]).dataDirectory == "/h/b")
    }

    @Test func `a variable may have quotes, a comment and a carriage return`() throws {
        var settings = try Settings(flags: [], names: ServerOptions.names)
        try settings.add(
            environment: ["KVD_DATA_DIR": "\"/x/b\"\r", "KVD_ID": "2 # second"],
            names: ServerOptions.names)
        #expect(settings["data-dir"]?.value == "/x/b")
        #expect(settings["id"]?.value == "2")
    }

    @Test func `a literal path that holds data stays in use, with a warning`() throws {
        let meant = "/tmp/kvd-test-\(Process.processID)-\(SystemRandom.uint64())"
        let literal = meant + " # note"
        try Files.makeDirectory(literal)
        defer { try? Files.removeDirectory(literal) }
        #expect(try options("data-dir = \(literal)").dataDirectory == meant)
        try Files.open(literal + "/identity", [.create, .write]).close()
        defer { try? Files.unlink(literal + "/identity") }
        let options = try options("data-dir = \(literal)")
        #expect(options.dataDirectory == literal)
        #expect(options.warnings.first?.description.hasSuffix("intended=\(meant)") == true)
    }

    @Test(
        arguments: [
            ("4gb", 4 << 30), ("4 GB", 4 << 30), ("4GiB", 4 << 30), ("1.5g", 1_500_000_000),
            ("1kb", 1024),
            ("\"512mb\" # half", 512 << 20), ("1_000_000", 1_000_000), ("1,000,000", 1_000_000),
            ("1tb", 1 << 40), ("0", nil),
        ] as [(String, Int?)]) func `a size takes the units of Redis and of Kubernetes`(
            text: String, bytes: Int?
        ) throws
    {
        #expect(try options("maxmemory \(text)").maximumMemory == bytes)
    }

    @Test func `a duration may have a unit`() throws {
        #expect(try options("election-timeout = 1.5s").electionTimeout == .milliseconds(1500))
        #expect(try options("election-timeout = 400 ms").electionTimeout == .milliseconds(400))
        #expect(try options("clock-jump-limit = 12h").clockJumpLimit == .seconds(12 * 3600))
    }

    @Test func `yes and no have their usual synonyms`() throws {
        #expect(try options("leases yes").usesLeases && options("leases").usesLeases)
        #expect(
            try !options("leases = Off").usesLeases
                && !options("", flags: ["--leases", "no"]).usesLeases)
        #expect(try options("loglevel WARN").logLevel == .warning)
    }

    @Test(arguments: [
        "1=127.0.0.1:1, 2=b:2", "1=127.0.0.1:1,2=b:2,", "1 = 127.0.0.1:1 ; 2 = b:2",
        "1=127.0.0.1:1 2=b:2",
        "[\"1=127.0.0.1:1\", \"2=b:2\"]", "\"1=127.0.0.1:1\",\"2=b:2\"",
        "1=http://127.0.0.1:1,2=tcp://b:2/",
    ]) func `a list has the same members in every style`(list: String) throws {
        #expect(
            try options("initial-cluster = \(list)")
                == options("initial-cluster = 1=127.0.0.1:1,2=b:2"))
    }

    @Test func `an address may be a URL`() throws {
        #expect(
            try options("client-address = redis://127.0.0.1:1/0").clientAddress
                == .loopback(port: 1))
        #expect(
            try options("advertise-client-address = redis://a:1").advertisedClientAddress == "a:1")
        #expect(
            try options("http-names = a.example, https://b.example:8443/").httpNames == [
                "a.example", "b.example",
            ])
    }

    @Test(arguments: [
        ("data-dir = \"/x/b", "no closing quote"), ("data-dir = /x/b\"", "stray quote"),
        ("data-dir = $HOME/b", "does not expand"), ("data-dir = /x/${USER}", "does not expand"),
        ("data-dir = ~kvd/b", "~USER"), ("data-dir = file:///x", "is a URL"),
        ("data-dir == /x", "separator"),
        ("data-dir = /x/b# note", "comment"), ("data-dir = # none", "the value is empty"),
        ("data-dir = /x/\u{FFFD}", "UTF-8"), ("max-memory = 1,5gb", "ambiguous"),
        ("max-memory = 1.500mb", "ambiguous"), ("max-clients = 10.000", "ambiguous"),
        ("election-timeout = 5", "100 to 60000 milliseconds"), ("[kvd]", "sections"),
        ("port 6380", "use client-address"), ("max-client = 5", "did you mean max-clients?"),
        ("initial-cluster = 1=a:1,\n  2=b:2", "write it on one line"),
        ("client-address = 6379", "write HOST:PORT"), ("client-address = *:6379", "0.0.0.0"),
        ("client-address = 127.0.0.010:1", "leading zeros"),
        ("client-address = rediss://a:1", "means TLS"),
        ("advertise-client-address = redis://a:1/3", "unsupported URL"),
    ]) func `what is ambiguous is refused with its cause`(file: String, cause: String) {
        #expect(
            problem(file)?.message.contains(cause) == true,
            "\(problem(file)?.message ?? "accepted")")
        #expect(problem(file)?.isTemporary == false)
    }

    @Test(arguments: [
        "masterauth hunter2", "requirepass hunter2\npassword-file /x",
        "client-address = redis://u:hunter2@a:1",
    ])
    func `an error does not repeat a password`(file: String) throws {
        let message = try #require(problem(file)).message
        #expect(message.contains("password-file") && !message.contains("hunter2"))
    }

    @Test func `a flag is not taken for the value of another`() {
        #expect(
            problem("", flags: ["--data-dir", "--leases"])?.message == "--data-dir needs a value")
    }

    @Test func `a failed lookup is not a bad configuration`() {
        // An empty label fails in the resolver, without a query.
        #expect(problem("client-address = a..b:1")?.isTemporary == true)
    }
}
