// SPDX-License-Identifier: Apache-2.0

import KVWeb
import Raft
import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import kvd

@Suite struct `kvd's options` {
    private let minimal = ["--id", "1", "--data-dir", "d", "--initial-cluster", "1=127.0.0.1:7379"]

    private func options(
        _ flags: [String], _ environment: [String: String] = [:]
    ) throws -> ServerOptions {
        guard case .serve(let options) = try Invocation(flags, environment: environment) else {
            throw OptionsError("not a server")
        }
        return options
    }

    /// What is wrong, as the user reads it.
    private func problem(_ flags: [String], _ environment: [String: String] = [:]) -> String? {
        do throws(OptionsError) {
            _ = try Invocation(flags, environment: environment)
            return nil
        } catch {
            return error.message
        }
    }

    @Test func `defaults are those of the documentation`() throws {
        let options = try options(minimal)
        #expect(options.clientAddress.description == "127.0.0.1:6379")
        #expect(options.peerAddress.description == "127.0.0.1:7379")
        #expect(options.maximumClients == 10_000)
        #expect(options.logLevel == .info)
        #expect(options.logFormat == .text)
    }

    @Test func `a member that runs takes over what it can, and names the rest`() throws {
        let old = try options(minimal + ["--leases", "--io-threads", "7"])
        let new = try options(minimal + ["--max-memory", "1gi", "--log-level", "debug"])
        let change = SettingsChange(from: old, to: new)
        #expect(change.options.maximumMemory == 1 << 30 && !change.options.usesLeases)
        #expect(
            change.record.description
                == "reloaded settings changed=max-memory,leases,log-level needs_restart=io-threads"
        )
        try withFile("secret") { file in
            let guarded = try options(minimal + ["--password-file", file])
            #expect(SettingsChange(from: new, to: guarded).options.password != nil)
            #expect(SettingsChange(from: guarded, to: new).options.password != nil)
        }
        let again = SettingsChange(from: new, to: new)
        #expect(again.record.description == "reloaded settings changed=none")
    }

    private func withFile(_ text: String, _ body: (String) throws -> Void) throws {
        let path = "/tmp/kvd-test-\(Process.processID)-\(SystemRandom.uint64()).secret"
        let file = try Files.open(path, [.create, .write])
        defer { try? Files.unlink(path) }
        _ = try file.write(Array(text.utf8))
        file.close()
        try body(path)
    }

    @Test func `others reach a member only with a secret and a password, or if told so`() throws {
        let open = [
            "--id=1", "--data-dir=d", "--initial-cluster=1=0.0.0.0:7379",
            "--client-address=0.0.0.0:6379",
        ]
        #expect(problem(open)?.contains("--cluster-secret-file") == true)
        #expect(problem(open + ["--insecure"]) == nil)
        #expect(problem(open + ["--insecure=false"]) != nil)
        #expect(problem(open, ["KVD_INSECURE": "true"]) == nil)
        try withFile("sixteen letters or more\n") { path in
            let known = open + ["--cluster-secret-file", path]
            #expect(problem(known)?.contains("--password-file") == true)
            let options = try options(known + ["--password-file", path])
            #expect(options.password?.literal == Array("sixteen letters or more".utf8))
            #expect(
                options.clusterSecret == (try ClusterSecret(Array("sixteen letters or more".utf8))))
        }
    }

    @Test func `everything is encrypted or nothing, and certificates do instead of a password`()
        throws
    {
        let files = [
            "--tls-cert-file=a.crt", "--tls-key-file=a.key", "--tls-ca-cert-file=ca.crt",
        ]
        #expect(try options(minimal).tls == nil)
        let tls = try #require(try options(minimal + files).tls)
        #expect(
            tls.files == TLSFiles(certificate: "a.crt", key: "a.key", authorities: "ca.crt"))
        #expect(tls.clients == .no)
        #expect(
            problem(minimal + files.dropLast())?.contains("--tls-ca-cert-file is missing") == true)
        #expect(problem(minimal + ["--tls-auth-clients=yes"])?.contains("--tls-cert-file") == true)

        let open = minimal + files + ["--client-address=0.0.0.0:6379"]
        #expect(problem(open)?.contains("--tls-auth-clients yes") == true)
        #expect(problem(open + ["--tls-auth-clients=optional"]) != nil)
        #expect(problem(open + ["--tls-auth-clients=yes"]) == nil)
        #expect(problem(open + ["--tls-auth-clients=yes", "--tls-optional"]) != nil)
    }

    @Test func `the members of a local cluster are told how to encrypt`() throws {
        let flags = [
            "--tls-cert-file=a.crt", "--tls-key-file=a.key", "--tls-ca-cert-file=ca.crt",
            "--tls-crl-file=revoked.pem", "--tls-auth-clients=yes",
        ]
        guard
            case .localCluster(let cluster) = try Invocation(
                ["local-cluster"] + flags, environment: [:])
        else { throw OptionsError("no local cluster") }
        let tls = try #require(cluster.tls)
        #expect(try options(minimal + tls.flags).tls == tls)
    }

    @Test func `a secret that could be guessed, and no password, are refused`() throws {
        try withFile("short\n") { path in
            let message = problem(minimal + ["--cluster-secret-file", path])
            #expect(message?.hasPrefix("--cluster-secret-file: ") == true)
            #expect(message?.contains("at least 16 bytes, not 5") == true)
        }
        try withFile("\n") { path in
            #expect(
                problem(minimal + ["--password-file", path])
                    == "--password-file: \(path) is empty; write the password into it")
        }
    }

    @Test func `--clock-jump-limit is in days, and unset unless it is given`() throws {
        #expect(try options(minimal).clockJumpLimit == nil)
        #expect(
            try options(minimal + ["--clock-jump-limit", "1"]).clockJumpLimit == .seconds(86_400))
    }

    @Test func `sizes are in bytes, or in thousands or 1024s of them`() throws {
        #expect(try options(minimal).maximumMemory == nil)
        #expect(try options(minimal).clientMemory == 256 << 20)
        #expect(try options(minimal + ["--snapshot-log", "2mi"]).snapshotLogBytes == 2 << 20)
        for (text, bytes) in [
            ("7", 7), ("64k", 64_000), ("5M", 5_000_000), ("2g", 2_000_000_000), ("64Ki", 64 << 10),
            ("512mi", 512 << 20), ("4gi", 4 << 30),
        ] {
            #expect(try options(minimal + ["--max-memory", text]).maximumMemory == bytes)
        }
        for text in ["", "k", "-1", "1.5", "1x", "99999999999999999999"] {
            #expect(
                problem(minimal + ["--max-memory", text])
                    == "--max-memory: invalid size \"\(text)\": expected bytes or a size such as 512mb or 4gi"
            )
        }
        #expect(
            problem(minimal + ["--client-memory", "1m"])
                == "--client-memory: 1m is out of range: expected 16777216 to 1099511627776 bytes")
    }

    @Test func `the file that --config names is read, and must be there`() throws {
        let path = "/tmp/kvd-test-\(Process.processID)-\(SystemRandom.uint64()).conf"
        let file = try Files.open(path, [.create, .write])
        defer { try? Files.unlink(path) }
        _ = try file.write(Array("id = 1\nmax-clients = 7\n".utf8))
        file.close()
        #expect(try options(minimal + ["--config", path]).maximumClients == 7)
        #expect(try options(minimal, ["KVD_CONFIG": path]).maximumClients == 7)
        #expect(problem(minimal + ["--config", "/nonexistent"])?.contains("/nonexistent") == true)
    }

    @Test func `members listen at their entry in the list unless told otherwise`() throws {
        let flags = [
            "--id=2", "--data-dir=d", "--initial-cluster=1=127.0.0.1:1,2=127.0.0.1:2",
        ]
        #expect(try options(flags).peerAddress.port == 2)
        #expect(try options(flags + ["--peer-address", "127.0.0.1:9"]).peerAddress.port == 9)
        #expect(try options(flags).initialMembers.map(\.address) == ["127.0.0.1:1", "127.0.0.1:2"])
    }

    @Test func `a flag counts before the environment, that before the file`() throws {
        var settings = try Settings(flags: ["--id", "1"], names: ServerOptions.names)
        try settings.add(
            environment: ["KVD_ID": "2", "KVD_DATA_DIR": "e"], names: ServerOptions.names)
        try settings.add(
            file: "# a comment\n\nid = 3\n data-dir=f \nlog-level = debug\n", path: "c",
            names: ServerOptions.names)
        #expect(settings["id"] == Setting(value: "1", source: .flag("id")))
        #expect(
            settings["data-dir"] == Setting(value: "e", source: .environment("KVD_DATA_DIR")))
        #expect(
            settings["log-level"]
                == Setting(value: "debug", source: .file("c", line: 5, name: "log-level")))
    }

    @Test(arguments: [
        (["--bogus"], "unknown flag --bogus"), (["--bogus=1"], "unknown flag --bogus"),
        (["run"], "unknown command \"run\""), (["--id"], "--id needs a value"),
        (["--id", "1", "--id", "2"], "--id is given twice"),
        (["--id", "1", "x"], "argument \"x\""),
        ([], "--id is missing"), (["--id", "0"], "--id: \"0\" is not a number from 1 to 65535"),
        (["--id", "x"], "--id: \"x\" is not a number"),
        (["--id", "1"], "--data-dir is missing"),
        (["--id", "1", "--data-dir", ""], "--data-dir: the value is empty"),
        (["--id", "1", "--data-dir", "d"], "--initial-cluster is missing"),
        (["local-cluster", "--nodes", "0"], "--nodes: \"0\" is not a number from 1 to 9"),
        (["local-cluster", "--client-port", "65535"], "--client-port: \"65535\""),
        (["local-cluster", "--peer-port", "6380"], "too close"),
        (["local-cluster", "--id", "1"], "unknown flag --id"),
    ]) func `what is wrong is named`(flags: [String], problem: String) {
        #expect(self.problem(flags)?.contains(problem) == true)
    }

    @Test(arguments: [
        ("2=127.0.0.1:1", "this member (--id 1) is not in the list"),
        (",", "the value is empty"),
        ("1=127.0.0.1", "\"127.0.0.1\" has no port"),
        ("1=127.0.0.1:99999", "is not a number from 0 to 65535"),
        ("x=127.0.0.1:1", "\"x=127.0.0.1:1\""),
        ("1=a:1,1=b:1", "member 1 is listed twice"),
        ("1=a:1,2=a:1", "two members have the address"),
        ((1...10).map { "\($0)=a:\($0)" }.joined(separator: ","), "the maximum is 9"),
    ]) func `a bad list of members is refused`(list: String, problem: String) {
        let message = self.problem(["--id", "1", "--data-dir", "d", "--initial-cluster", list])
        #expect(message?.hasPrefix("--initial-cluster: ") == true)
        #expect(message?.contains(problem) == true)
    }

    @Test func `a bad value says where it stands`() throws {
        #expect(
            problem(minimal + ["--log-level", "loud"])
                == "--log-level: invalid value \"loud\": expected one of debug, info, warning, error"
        )
        #expect(
            problem(minimal, ["KVD_CLIENT_ADDRESS": "nowhere"])?
                .hasPrefix("environment variable KVD_CLIENT_ADDRESS: ") == true)
        var settings = try Settings(flags: minimal, names: ServerOptions.names)
        try settings.add(
            file: "max-clients = 0", path: "kvd.conf", names: ServerOptions.names)
        #expect(
            throws: OptionsError(
                "max-clients in kvd.conf:1: \"0\" is not a number from 1 to 1000000")
        ) { try ServerOptions(settings) }
    }

    @Test(arguments: [
        ("id", "c:1: id needs a value; write id = VALUE"),
        ("\nbogus = 1", "c:2: unknown setting \"bogus\"; see kvd --help"),
        ("id = 1\nid = 2", "c:2: id is already set on line 1"),
    ]) func `a bad line of the file is named`(text: String, problem: String) throws {
        var settings = try Settings(flags: [], names: ServerOptions.names)
        #expect(throws: OptionsError(problem)) {
            try settings.add(file: text, path: "c", names: ServerOptions.names)
        }
    }

    @Test func `variables that Kubernetes sets for services are ignored`() throws {
        let services = [
            "KVD_PORT": "tcp://10.0.0.1:6379", "KVD_SERVICE_HOST": "h", "KVD_PORT_6379_TCP": "x",
            "KVD_CLIENTS_PORT": "tcp://10.0.0.2:6379", "KVD_CLIENTS_SERVICE_HOST": "10.0.0.2",
            "KVD_CLIENTS_SERVICE_PORT": "6379", "KVD_CLIENTS_SERVICE_PORT_REDIS": "6379",
            "KVD_CLIENTS_PORT_6379_TCP_PROTO": "tcp", "KVD_READ_ONLY_PORT_53_UDP_ADDR": "10.0.0.3",
            Settings.lifelineVariable: "3", "PATH": "/bin",
        ]
        #expect(try options(minimal, services) == options(minimal))
        #expect(try options(minimal, ["KVD_PORT": "6380"]).warnings.count == 1)
    }

    @Test(arguments: [
        ("KVD_BOGUS", "see kvd --help"), ("KVD_CLIENT_PORT", "see kvd --help"),
        ("KVD_DATADIR", "did you mean KVD_DATA_DIR?"),
        ("KVD_MAX_MEMROY", "did you mean KVD_MAX_MEMORY?"),
        ("KVD_PASSWORD", "use KVD_PASSWORD_FILE"),
    ]) func `a misspelled variable stops the start`(variable: String, advice: String) {
        #expect(
            problem(minimal, [variable: "6379"])
                == "unknown environment variable \(variable); \(advice)")
    }

    @Test func `help and version come before anything that is wrong`() throws {
        #expect(try Invocation(["--bogus", "--version"], environment: [:]) == .version)
        guard case .help(let text) = try Invocation(["--help", "-x"], environment: [:]) else {
            Issue.record("no help")
            return
        }
        for name in ServerOptions.names + LocalClusterOptions.names {
            #expect(text.contains("--\(name) "))
        }
    }

    @Test(
        arguments: [
            (0, "1970-01-01T00:00:00.000Z"), (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (1_700_000_000_123, "2023-11-14T22:13:20.123Z"), (-1, "1969-12-31T23:59:59.999Z"),
            (4_107_542_399_999, "2100-02-28T23:59:59.999Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
        ] as [(Int64, String)]) func `a point in time in a log`(milliseconds: Int64, text: String)
    {
        #expect(Timestamp(milliseconds: milliseconds).description == text)
    }

    @Test func `a log line has a fixed message and escaped fields`() {
        let record = LogRecord(
            "it failed",
            ["index": LogIndex(7), "path": "a \"b\"\n\u{1B}[2J\u{202E}", "id": "12", "none": nil])
        #expect(record.description == #"it failed index=7 path="a \"b\"\n\u001b[2J\u202e" id=12"#)
        #expect(
            record.jsonMembers
                == #""message":"it failed","index":7,"path":"a \"b\"\n\u001b[2J\u202e","id":"12""#)
    }

    @Test func `normal events are not warnings`() {
        let normal: [NodeEvent] = [
            .stateMissing(after: .zero), .removed(since: .zero), .diskAnswers(after: .seconds(1)),
        ]
        #expect(normal.allSatisfy { $0.level == .info } && NodeEvent.diskFull.level == .warning)
    }

    @Test func `help fits 80 columns`() {
        #expect(Help.text.split(separator: "\n").filter { $0.count > 80 } == [])
    }

    @Test func `a table has columns`() {
        #expect(
            TextTable.lines([["a", "bbb", ""], ["cc", "d", "e"]]) == ["  a   bbb", "  cc  d    e"])
    }
}
