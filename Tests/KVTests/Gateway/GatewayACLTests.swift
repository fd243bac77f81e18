// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `ACL, as Redis has it` {
    let harness = GatewayHarness()
    let admin: GatewayHarness.Client

    init() { admin = harness.connect() }

    /// The SHA-256 of `secret`.
    private let hash = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"

    private static func lines(of record: AuditRecord) -> [String] {
        String(decoding: record.commands, as: UTF8.self).split(separator: "\n").map {
            "audit: user=\(String(decoding: record.user, as: UTF8.self)) client=\(record.client) "
                + (record.isRefused ? "refused: " : "") + $0
        }
    }

    @Test func `the log names the client, user and result of each command of one batch`() {
        var lines: [String] = []
        _ = admin.call("ACL SETUSER bob on nopass +@all -latency")
        let (first, second) = (harness.connect("h:1"), harness.connect("h:2"))
        let third = harness.connect("h:2")
        _ = third.call("AUTH bob x")
        harness.backEnd.audit = { lines += $0.flatMap(Self.lines) }
        first.ask("SLOWLOG RESET", "LATENCY RESET")
        second.ask("SLOWLOG RESET")
        third.ask("SLOWLOG RESET", "LATENCY RESET")
        harness.turn()
        #expect(
            lines == [
                "audit: user=default client=h:1 SLOWLOG RESET",
                "audit: user=default client=h:1 LATENCY RESET",
                "audit: user=default client=h:2 SLOWLOG RESET",
                "audit: user=bob client=h:2 SLOWLOG RESET",
                "audit: user=bob client=h:2 refused: LATENCY RESET",
            ])
    }

    @Test func `the log has no secret that was refused, and nothing of strangers`() {
        var lines: [String] = []
        harness.backEnd.audit = { lines += $0.flatMap(Self.lines) }
        _ = admin.call("CONFIG SET requirepass geheim", "ACL SETUSER bob x>geheim")
        let guarded = GatewayHarness { $0.password = PasswordHash(of: [1]) }
        guarded.backEnd.audit = { lines += $0.flatMap(Self.lines) }
        _ = guarded.connect().call("FLUSHALL")
        #expect(lines.count == 2 && !lines.joined().contains("geheim"))
    }

    @Test(arguments: [("-blpop", false), ("resetkeys ~other", false), ("-get", true)])
    func `a waiting client takes an element only if it is still permitted`(
        rule: String, isPermitted: Bool
    ) {
        let worker = harness.connect()
        _ = admin.call("ACL SETUSER bob on >pw ~* +@all")
        #expect(worker.call("AUTH bob pw", "BLPOP q 0") == "+OK")
        #expect(admin.call("ACL SETUSER bob \(rule)") == "+OK")
        #expect(admin.call("RPUSH q e") == ":1")
        #expect(worker.answer.hasPrefix(isPermitted ? "*2" : "-NOPERM"))
        #expect(admin.call("LLEN q") == (isPermitted ? ":0" : ":1"))
    }

    @Test func `passwords are hashes from the door on`() {
        admin.ask("ACL SETUSER bob on >secret")
        harness.turn()
        let logged = harness.writes[0].batch.stamped(stream: StreamID(rawValue: 1), first: 1)
            .flatMap(\.bytes)
        #expect(!String(decoding: logged, as: UTF8.self).contains("secret"))
        harness.run()
        let list = admin.call("ACL LIST")
        #expect(list.contains("|user bob on #\(hash) resetchannels -@all|"))
        #expect(list.hasSuffix("|user default on nopass ~* &* +@all"))
        #expect(admin.call("ACL SETUSER bob #\(hash) <secret") == "+OK")
        #expect(
            admin.call("ACL SETUSER bob <secret")
                == "-ERR Error in ACL SETUSER modifier '!…': The password you are trying to remove from the user does not exist"
        )
    }

    @Test(arguments: [
        ("+@all -client +client|id +client|info", "+@all -client +client|id +client|info"),
        ("-@all +acl +config -config|set", "-@all +acl +config -config|set"),
        ("+@all +get", "+@all"), ("+config|get +config", "-@all +config"),
        ("+@read -get +get", "-@all +@read"), ("allcommands -@all +select|0", "-@all +select|0"),
        ("+@string nocommands", "-@all"),
    ]) func `rules are told as short as they can be`(rules: String, told: String) {
        #expect(admin.call("ACL SETUSER bob \(rules)") == "+OK")
        #expect(admin.call("ACL GETUSER bob").contains("|commands|$\(told.count)|\(told)|"))
    }

    @Test(arguments: [
        ("+nothing", "'+nothing': Unknown command or category name in ACL"),
        ("+@nothing", "'+@nothing': Unknown command or category name in ACL"),
        ("+config|nothing", "'+config|nothing': Unknown command or category name in ACL"),
        ("+config|get|x", "'+config|get|x': Allowing first-arg of a subcommand is not supported"),
        ("+kv.setuser", "'+kv.setuser': Unknown command or category name in ACL"),
        ("nonsense", "'nonsense': Syntax error"), ("%X~a", "'%X~a': Syntax error"),
        ("?\("0123456789abcdef")", "'?…': Syntax error"),
        ("(+get +nothing)", "'(+get +nothing)': Unknown command or category name in ACL"),
    ]) func `what is no rule changes nothing`(rule: String, refusal: String) {
        #expect(
            admin.call("ACL SETUSER bob on \"\(rule)\"")
                == "-ERR Error in ACL SETUSER modifier \(refusal)")
        #expect(admin.call("ACL USERS") == "*1|$7|default")
    }

    @Test func `nobody but default can have the password of a member`() {
        #expect(admin.call("ACL SETUSER bob on FILEPASS +@all").hasPrefix("-ERR only 'default'"))
    }

    @Test func `it tells what somebody could do`() {
        #expect(admin.call("ACL SETUSER bob +get ~a") == "+OK")
        #expect(admin.call("ACL DRYRUN bob GET a") == "+OK")
        let no = "|This user has no permissions to"
        #expect(admin.call("ACL DRYRUN bob GET b").hasSuffix("\(no) access the 'b' key"))
        #expect(admin.call("ACL DRYRUN bob SET a 1").hasSuffix("\(no) run the 'set' command"))
        #expect(
            admin.call("ACL DRYRUN ann GET a", "ACL DRYRUN bob NO", "ACL DRYRUN bob GET")
                == "-ERR User 'ann' not found|-ERR Command 'NO' not found"
                + "|-ERR wrong number of arguments for 'get' command")
    }

    @Test func `it tells what was not allowed of late`() {
        let bob = harness.user("+get ~a")
        _ = bob.call("GET b", "GET b", "SET a 1", "AUTH bob wrong")
        let log = admin.call("ACL LOG")
        #expect(log.hasPrefix("*3|*14|$5|count|:1|$6|reason|$4|auth|"))
        #expect(
            log.contains("|$5|count|:2|$6|reason|$3|key|$7|context|$8|toplevel|$6|object|$1|b|"))
        #expect(admin.call("ACL LOG 1").hasPrefix("*1|"))
        #expect(admin.call("ACL LOG RESET", "ACL LOG") == "+OK|*0")
    }

    @Test func `it needs no file, and draws passwords that are as long as they should be`() {
        let harness = GatewayHarness {
            $0.process.randomHexadecimal = { String(repeating: "ab", count: $0) }
        }
        let admin = harness.connect()
        defer { withExtendedLifetime(harness) {} }
        #expect(admin.call("ACL SAVE").contains("it replicates users and stores"))
        #expect(
            admin.call("ACL GENPASS 5", "ACL GENPASS") == "$2|ab|$64|"
                + String(repeating: "ab", count: 32))
        #expect(admin.call("ACL GENPASS 5000").hasPrefix("-ERR ACL GENPASS argument must be"))
    }

    @Test func `every category has commands, and COMMAND tells them`() {
        #expect(admin.call("ACL CAT").hasPrefix("*24|$8|keyspace|"))
        #expect(admin.call("ACL CAT hash").contains("|$4|hget|"))
        #expect(!admin.call("ACL CAT dangerous").contains("kv.setuser"))
        #expect(admin.call("COMMAND INFO geoadd").contains("|+@write|+@geo|+@slow|"))
        for category in CommandCategories.names {
            #expect(!admin.call("ACL CAT \(category)").hasPrefix("*0"), "\(category)")
        }
    }

    @Test func `a line for the log tells what operators do, and no secrets`() {
        var lines: [String] = []
        harness.backEnd.audit = { lines += $0.flatMap(Self.lines) }
        let bob = harness.user("+@all ~*")
        _ = bob.call(
            "FLUSHALL", "CONFIG SET maxmemory 5", "KV.IDEM t FLUSHDB", "SET k v", "ACL LIST")
        _ = bob.call("ACL SETUSER bob -flushall")
        _ = bob.call("FLUSHALL", "ACL SETUSER bob > secret")
        let start = "audit: user=bob client=127.0.0.1:50000"
        #expect(
            lines == [
                "audit: user=default client=127.0.0.1:50000 ACL SETUSER bob on >… +@all ~*",
                "\(start) FLUSHALL", "\(start) CONFIG SET maxmemory 5", "\(start) FLUSHDB",
                "\(start) ACL SETUSER bob -flushall", "\(start) refused: FLUSHALL",
                "\(start) refused: ACL SETUSER bob …",
            ])
    }
}
