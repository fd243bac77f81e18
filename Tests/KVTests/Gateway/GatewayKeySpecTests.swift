// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine

/// `Tests/Process/compatibility/command_table.py` compares every command with a real Redis.
@Suite struct `Keys and flags in COMMAND` {
    private let harness = GatewayHarness()

    @Test(arguments: [
        ("EVAL s 2 a b c", "a b"), ("LMPOP 2 a b LEFT", "a b"), ("BZMPOP 0 1 a MIN", "a"),
        ("ZUNIONSTORE d 2 a b WEIGHTS 1 2", "d a b"), ("XINFO STREAM a", "a"),
        ("SORT a BY STORE GET x STORE b STORE c", "a c"), ("BLPOP a b 0", "a b"), ("EVAL s 0", ""),
        ("KV.IDEM t INCR a", "a"), ("KV.IDEM t PX 9 MSET a 1 b 2", "a b"),
        ("KV.ONCE 1 2 ACK 1 INCR a", "a"),
    ])
    func `GETKEYS names exactly the keys`(command: String, keys: String) {
        let names = keys.split(separator: " ")
        #expect(
            harness.connect().call("COMMAND GETKEYS \(command)")
                == (["*\(names.count)"] + names.map { "$1|\($0)" }).joined(separator: "|"))
    }

    @Test(arguments: ["3", "0", "-1", "x", "9223372036854775807"])
    func `a wrong number of keys is refused`(count: String) {
        #expect(
            harness.connect().call("COMMAND GETKEYS ZUNION \(count) a b")
                == "-ERR Invalid arguments specified for command")
    }

    @Test(arguments: ["KV.IDEM t", "KV.IDEM t PX 9", "KV.ONCE 1 2 ACK 1"])
    func `a wrapper without a command is refused`(line: String) {
        #expect(harness.connect().call("COMMAND GETKEYS \(line)").hasPrefix("-ERR Invalid "))
    }

    @Test func `GETKEYS takes as many keys as the command does`() {
        let keys = String(repeating: " k", count: 1500)
        #expect(harness.connect().call("COMMAND GETKEYS ZUNION 1500\(keys)").hasPrefix("*1500|"))
    }

    @Test func `the flags of a key depend on the options`() {
        let client = harness.connect()
        #expect(client.call("COMMAND GETKEYSANDFLAGS SET a GET") == "*1|*2|$1|a|*2|+OW|+update")
        #expect(client.call("COMMAND GETKEYSANDFLAGS SET a 1 GET").hasSuffix("+RW|+access|+update"))
    }

    @Test func `a command whose keys move says so`() {
        for spec in CommandSpec.all where spec.keys.areCounted || spec.keys.areInStreams {
            let flags = CommandDescription.named(spec.name.description)?.flags ?? []
            #expect(flags.contains("movablekeys"), "\(spec.name)")
        }
    }

    @Test func `an error does not refer to a HELP that is missing`() {
        let client = harness.connect()
        #expect(client.call("KV.SNAPSHOT HELP").hasSuffix("KV.SNAPSHOT supports READ"))
        #expect(client.call("SENTINEL FOO").contains("SENTINEL supports MASTERS, "))
        #expect(client.call("CLIENT FOO").hasSuffix("Try CLIENT HELP."))
    }

    @Test func `LIST filters by category or pattern`() {
        let client = harness.connect()
        #expect(client.call("COMMAND LIST FILTERBY PATTERN config?g*") == "*1|$10|config|get")
        #expect(client.call("COMMAND LIST FILTERBY ACLCAT hyperloglog").hasPrefix("*3|$5|pfadd|"))
    }
}

@Suite struct `ACL rules written for Redis` {
    private let harness = GatewayHarness()

    @Test(arguments: [
        "+@all -debug -shutdown", "+@all -client|import-source -config|rewrite",
        "-@all +get +hotkeys|get",
        "-@all +get +debug|sleep +@json +ft.search", "+@all -sentinel|failover",
    ])
    func `may name commands that kvd lacks, and are shown as given`(rules: String) {
        let client = harness.connect()
        #expect(client.call("ACL SETUSER app on nopass ~* \(rules)") == "+OK")
        #expect(client.call("ACL GETUSER app").contains("|\(rules)|"))
        #expect(client.call("AUTH app x", "GET a") == "+OK|$-1")
    }

    @Test func `allowing such a subcommand allows no other`() {
        let client = harness.connect()
        #expect(client.call("ACL SETUSER app on nopass +client|import-source") == "+OK")
        #expect(client.call("AUTH app x", "CLIENT LIST").hasPrefix("+OK|-NOPERM "))
    }

    @Test(arguments: ["-debgu", "-client|kil", "-sentinel|masters", "-kv.nothing"])
    func `a rule that would silently forbid nothing is still refused`(rule: String) {
        #expect(
            harness.connect().call("ACL SETUSER app \(rule)")
                .hasSuffix("Unknown command or category name in ACL"))
    }

    @Test func `no command that kvd has is listed as unsupported`() {
        for command in CommandDescription.allWithSubcommands {
            #expect(!UnsupportedCommands.contains(command.name), "\(command.name)")
        }
    }
}
