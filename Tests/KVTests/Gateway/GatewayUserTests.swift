// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

extension GatewayHarness {
    /// A client who has said that he is somebody whom he has just made, with some rules.
    func user(_ rules: String, _ name: String = "bob") -> Client {
        #expect(connect().call("ACL SETUSER \(name) on >secret \(rules)") == "+OK")
        let client = connect()
        #expect(client.call("AUTH \(name) secret") == "+OK")
        return client
    }
}

@Suite struct `Users at the gateway` {
    let harness = GatewayHarness()
    let admin: GatewayHarness.Client
    private let wrong = "-WRONGPASS invalid username-password pair or user is disabled."

    init() { admin = harness.connect() }

    @Test func `a new one may do nothing, nor come in before he is on`() {
        #expect(admin.call("ACL SETUSER bob >secret") == "+OK")
        let client = harness.connect()
        #expect(client.call("AUTH bob secret", "ACL WHOAMI") == "\(wrong)|$7|default")
        #expect(admin.call("ACL SETUSER bob on") == "+OK")
        #expect(client.call("AUTH bob else", "HELLO 2 AUTH bob else") == "\(wrong)|\(wrong)")
        #expect(
            client.call("AUTH bob secret", "GET k", "ACL WHOAMI", "NOTHING")
                == "+OK|-NOPERM User bob has no permissions to run the 'get' command"
                + "|-NOPERM User bob has no permissions to run the 'acl|whoami' command"
                + "|-ERR unknown command 'NOTHING', with args beginning with: ")
    }

    @Test(arguments: [
        ("+get ~a*", "GET ab", ""), ("+get ~a*", "GET b", "keys"), ("+get ~a*", "SET ab 1", "set"),
        ("+@read ~*", "GET b", ""), ("+@all -@read ~*", "GET b", "get"),
        ("+@all -get ~*", "get b", "get"), ("+@write -@string +set ~*", "INCR k", "incr"),
        ("+@write -@string +set ~*", "SET k v", ""), ("+@all ~a", "MGET a b", "keys"),
        ("+@all ~a", "XREADGROUP GROUP g streams STREAMS b 0", "keys"),
        ("+@all ~a", "XREAD COUNT 1 STREAMS a b 0 0", "keys"), ("+@all ~a", "DEL a", ""),
        ("+@all ~a", "BLPOP a b 1", "keys"), ("+@all ~a", "WATCH b", "keys"),
        ("+@all ~a", "KV.REVISION b", "keys"), ("+@all ~a", "KV.WATCH PREFIX a", "keys"),
        ("+@all ~a*", "KV.WATCH PREFIX ab PREFIX b", "keys"), ("+@all ~a", "ZUNION 2 a b", "keys"),
        ("+@all ~a", "EVAL x 1 b", "keys"), ("+@all ~a", "SORT a STORE b", "keys"),
        ("+@all ~a", "GEOSEARCHSTORE a b FROMLONLAT 1 1 BYRADIUS 1 m", "keys"),
        ("+@all ~a", "KV.IDEM t SET b 1", "keys"), ("+set ~a", "KV.IDEM t SET a 1", ""),
        ("+@all %R~a", "GET a", ""), ("+@all %R~a", "SET a 1", "keys"),
        ("+@all %W~a", "SET a 1", ""), ("+@all %W~a", "SET a 1 GET", "keys"),
        ("+@all %W~a", "LPOP a", "keys"), ("+@all %R~a %W~b", "COPY a b", ""),
        ("+@all %R~a %W~b", "COPY b a", "keys"), ("+@all %R~a", "BITFIELD a GET u4 0", ""),
        ("+@all %W~a", "STRLEN a", ""), ("+@all ~b", "STRLEN a", "keys"),
        ("+client|id", "CLIENT ID", ""), ("+client|id", "CLIENT LIST", "client|list"),
        ("+@all -client|list", "CLIENT LIST", "client|list"), ("+select|0", "SELECT 0", ""),
        ("+select|0", "SELECT 1", "select"), ("+@all -@dangerous ~*", "FLUSHALL", "flushall"),
        ("+@all -@admin", "KV.MEMBER REMOVE 1", "kv.member"), ("+@all", "PUBLISH c x", "channels"),
        ("+@all &c*", "PUBLISH c x", ""), ("+@all &c*", "SUBSCRIBE d", "channels"),
        ("+@all &c*", "SPUBLISH c x", ""), ("+@all &c*", "SPUBLISH d x", "channels"),
        ("+@all &c*", "SSUBSCRIBE c", ""), ("+@all &c*", "SSUBSCRIBE c d", "channels"),
        ("+@all &c*", "PSUBSCRIBE c", "channels"), ("+@all &c*", "PSUBSCRIBE c*", ""),
        ("-@all (+get ~a) (+set ~b)", "GET a", ""),
        ("-@all (+get ~a) (+set ~b)", "SET a 1", "keys"),
        ("", "READONLY", ""), ("", "PING", "ping"),
    ]) func `each may do what his rules say`(rules: String, line: String, refusal: String) {
        let answer = harness.user(rules).call(line)
        let texts = ["keys": "access a key", "channels": "access a channel"]
        if refusal.isEmpty {
            #expect(!answer.contains("NOPERM"))
        } else {
            let text = texts[refusal] ?? "run the '\(refusal)' command"
            #expect(answer.hasPrefix("-NOPERM ") && answer.contains("o permissions to \(text)"))
        }
    }

    @Test func `SORT by other keys is for those who may read all`() {
        #expect(
            harness.user("+sort ~a").call("SORT a BY v*", "SORT a GET v*", "SORT a")
                == "-ERR BY option of SORT denied due to insufficient ACL permissions."
                + "|-ERR GET option of SORT denied due to insufficient ACL permissions.|*0")
        #expect(harness.user("+sort ~a %R~*", "ann").call("SORT a BY v*") == "*0")
        let answer = harness.user("+sort ~a (+get ~*)", "eve").call("SORT a BY v*")
        #expect(answer.contains("insufficient ACL permissions"))
    }

    @Test func `who is changed obeys at once, who is deleted goes, whoever has his name then`() {
        let bob = harness.user("+get ~*")
        #expect(bob.call("GET k") == "$-1")
        #expect(admin.call("ACL SETUSER bob -get") == "+OK")
        #expect(bob.call("GET k").hasPrefix("-NOPERM"))
        // Both are in one entry of the log.
        admin.ask("ACL DELUSER bob nobody", "ACL SETUSER bob on >other +@all ~*")
        harness.run()
        #expect(admin.answer == ":1|+OK")
        #expect(bob.isClosed)
        #expect(admin.call("ACL DELUSER default") == "-ERR The 'default' user cannot be removed")
    }

    @Test func `who deletes himself is told so before he goes`() {
        let bob = harness.user("+acl")
        #expect(bob.call("ACL DELUSER bob") == ":1")
        #expect(bob.isClosed)
    }

    @Test func `what waits for EXEC is looked at when it is said, and dropped when rules change`() {
        let bob = harness.user("+@all ~a")
        #expect(
            bob.call("MULTI", "SET b 1", "EXEC").hasSuffix(
                "EXECABORT Transaction discarded because of previous errors."))
        #expect(bob.call("MULTI", "SET a 1") == "+OK|+QUEUED")
        #expect(admin.call("ACL SETUSER bob -set") == "+OK")
        #expect(bob.call("EXEC").hasPrefix("-EXECABORT"))
        #expect(admin.call("EXISTS a b") == ":0")
    }

    @Test func `who may not listen any more goes`() {
        let bob = harness.user("+@all &a* ~k*")
        let ann = harness.user("+@all ~k*", "ann")
        #expect(bob.call("SUBSCRIBE ab").contains("subscribe"))
        #expect(ann.call("KV.WATCH PREFIX k").hasPrefix("+OK"))
        #expect(admin.call("ACL SETUSER bob &c", "ACL SETUSER ann ~j*") == "+OK|+OK")
        #expect(!bob.isClosed && !ann.isClosed)
        #expect(
            admin.call("ACL SETUSER bob resetchannels &c", "ACL SETUSER ann resetkeys ~j*")
                == "+OK|+OK")
        #expect(bob.isClosed && ann.isClosed)
    }

    @Test func `scripts go by the rights of whoever runs them`() {
        let bob = harness.user("+eval +get +multi +exec ~a")
        let read = "EVAL \"return redis.call('GET', ARGV[1])\" 0"
        let refusal = "The user executing the script can't access at least one of the keys"
        #expect(bob.call("\(read) a") == "$-1")
        #expect(bob.call("\(read) b").contains(refusal))
        #expect(bob.call("MULTI", "\(read) b", "EXEC").contains(refusal))
        #expect(
            bob.call("EVAL \"return redis.call('SET', 'a', 1)\" 0")
                .contains("The user executing the script can't run this command or subcommand"))
        #expect(admin.call("\(read) b") == "$-1")
        #expect(admin.call("ACL LOG 1").contains("|command|$7|context|$3|lua|$6|object|$3|set|"))
        // The log decides who may do what: here he is gone before his script comes.
        admin.ask("ACL DELUSER bob")
        bob.ask("EVAL \"return 1\" 0")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [2])
        harness.run()
        #expect(bob.answer == "-NOPERM the user was deleted; not executed")
    }

    @Test func `nobody can lock everybody out`() {
        for line in [
            "ACL SETUSER default off", "ACL SETUSER default -acl", "ACL SETUSER default reset",
            "ACL SETUSER default resetpass",
        ] {
            #expect(admin.call(line).hasPrefix("-ERR nobody would be left"))
        }
        #expect(
            admin.call("ACL SETUSER ann on >secret +acl", "ACL SETUSER default off") == "+OK|+OK")
        #expect(harness.connect().call("PING") == "-NOAUTH Authentication required.")
        let ann = harness.connect()
        #expect(ann.call("AUTH ann secret", "ACL DELUSER ann").contains("nobody would be left"))
    }

    @Test func `until all members know of users, there are none`() {
        harness.machineVersion = 5
        #expect(admin.call("ACL SETUSER bob").hasPrefix("-ERR 'acl' requires machine version 6"))
        #expect(harness.writes.isEmpty)
    }
}
