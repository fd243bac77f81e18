// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

/// As Redis does with `requirepass`.
@Suite struct `A gateway with a password` {
    let harness = GatewayHarness { $0.password = PasswordHash(of: Array("open sesame".utf8)) }
    private let refusal = "-NOAUTH Authentication required."
    private let wrong = "-WRONGPASS invalid username-password pair or user is disabled."

    @Test func `serves nobody who has not said it`() {
        let client = harness.connect()
        #expect(
            client.call(
                "SET k v", "GET k", "PING", "INFO", "CONFIG GET port", "MULTI", "DISCARD",
                "UNWATCH",
                "KV.SNAPSHOT READ 1 0 1"
            )
                == Array(repeating: refusal, count: 9).joined(separator: "|"))
        #expect(client.call("HELLO 3").hasPrefix("-NOAUTH HELLO must be called"))
        #expect(client.call("AUTH \"open sesame\"", "GET k") == "+OK|$-1")
    }

    @Test(arguments: [
        "AUTH open", "AUTH \"\"", "AUTH \"open sesame!\"", "AUTH root \"open sesame\"",
        "HELLO 3 AUTH default open",
    ]) func `is not opened by anything else`(line: String) {
        let client = harness.connect()
        #expect(client.call(line, "GET k") == "\(wrong)|\(refusal)")
    }

    @Test func `takes either spelling of a password whose file has a trailing space`() {
        let harness = GatewayHarness {
            $0.password = PasswordHash(of: Array("sesame ".utf8))
            $0.passwordAlias = PasswordHash(of: Array("sesame".utf8))
        }
        #expect(
            harness.connect().call("AUTH \"sesame \"", "AUTH sesame", "AUTH sesam")
                == "+OK|+OK|\(wrong)")
    }

    @Test func `takes it with HELLO, and forgets it with RESET`() {
        let client = harness.connect()
        #expect(client.call("HELLO 3 AUTH default \"open sesame\"").contains("|proto|:3|"))
        #expect(client.call("GET k", "RESET", "GET k") == "_|+RESET|\(refusal)")
    }

    /// Strangers could otherwise have a member keep whatever they begin to send.
    @Test func `lends strangers next to no memory, and others what they need`() {
        let long = String(repeating: "x", count: 20_000)
        let stranger = harness.connect()
        stranger.send("*2\r\n$4\r\nAUTH\r\n$20000\r\n")
        harness.run()
        #expect(stranger.isClosed)
        let client = harness.connect()
        #expect(
            client.call("AUTH \"open sesame\"", "SET k \(long)", "STRLEN k") == "+OK|+OK|:20000")
    }

    @Test func `ACL gives a new one beside it, and takes it away, on all members`() {
        let admin = harness.connect()
        #expect(admin.call("AUTH \"open sesame\"", "ACL SETUSER default >new") == "+OK|+OK")
        let client = harness.connect()
        #expect(client.call("AUTH \"open sesame\"", "RESET", "AUTH new") == "+OK|+RESET|+OK")
        #expect(admin.call("ACL SETUSER default \"<open sesame\"") == "+OK")
        #expect(
            client.call("RESET", "AUTH \"open sesame\"", "GET k") == "+RESET|\(wrong)|\(refusal)")
        // As a member would be that was started without a password, or with another one.
        harness.restart { $0.password = nil }
        let other = harness.connect()
        #expect(other.call("GET k", "AUTH new") == "\(refusal)|+OK")
        #expect(other.call("ACL SETUSER default filepass") == "+OK")
        #expect(harness.connect().call("GET k") == "$-1")
    }

    @Test func `a new one that the member was given counts at once, the old one no more`() {
        var new = GatewayOptions()
        new.password = PasswordHash(of: Array("other".utf8))
        harness.backEnd.change(from: GatewayOptions(), to: new)
        harness.turn()
        let client = harness.connect()
        #expect(client.call("AUTH \"open sesame\"", "AUTH other", "GET k") == "\(wrong)|+OK|$-1")
    }

    @Test func `rules that say nothing of passwords leave them to the members`() {
        let admin = harness.connect()
        #expect(admin.call("AUTH \"open sesame\"", "ACL SETUSER default -flushall") == "+OK|+OK")
        harness.restart { $0.password = PasswordHash(of: Array("other".utf8)) }
        let client = harness.connect()
        #expect(client.call("AUTH \"open sesame\"", "AUTH other", "GET k") == "\(wrong)|+OK|$-1")
    }

    @Test func `a member that has not heard the latest lets nobody in for good`() {
        let admin = harness.connect()
        #expect(
            admin.call("AUTH \"open sesame\"", "ACL SETUSER default resetpass >new", "SET k v")
                == "+OK|+OK|+OK")
        harness.restart(isServing: false)
        let (old, new) = (harness.connect(), harness.connect())
        #expect(
            old.call("AUTH \"open sesame\"", "GET k").hasSuffix(
                "|-LOADING kvd is starting and has not caught up with a leader yet: retry, or use another member; not executed"
            ))
        #expect(new.call("AUTH new").hasPrefix("-LOADING"))
        harness.startServing()
        harness.run()
        #expect(old.isClosed)
        #expect(new.call("GET k", "AUTH new", "GET k") == "\(refusal)|+OK|$1|v")
    }

    @Test func `a connection from before the users were read gets no backup`() {
        let admin = harness.connect()
        #expect(admin.call("AUTH \"open sesame\"", "ACL SETUSER default >new") == "+OK|+OK")
        harness.restart(isServing: false) { $0.password = nil }
        let early = harness.connect()
        harness.backEnd.applied(harness.node.applier.machine, at: harness.node.applier.index)
        harness.turn()
        #expect(early.call("KV.SNAPSHOT").hasPrefix("-LOADING"))
        #expect(harness.connect().call("AUTH new", "KV.SNAPSHOT") == "+OK|+OK")
        harness.changeStatus { $0.commitIndex = $0.appliedIndex.next }
        #expect(harness.connect().call("AUTH new", "KV.SNAPSHOT").hasPrefix("+OK|-LOADING"))
    }

    @Test func `INFO is answered while the member loads its data`() {
        harness.restart(isServing: false) { $0.password = nil }
        let client = harness.connect()
        client.ask("INFO persistence")
        harness.turn()
        harness.fail(.unavailable)
        harness.turn()
        #expect(client.answer.contains("|loading:1|"))
    }

    @Test func `nor does one without a password of its own`() {
        let admin = harness.connect()
        #expect(admin.call("AUTH \"open sesame\"", "ACL SETUSER default >new") == "+OK|+OK")
        harness.restart(isServing: false) { $0.password = nil }
        let client = harness.connect()
        #expect(client.call("GET k").hasPrefix("-LOADING"))
        harness.startServing()
        #expect(client.call("GET k") == refusal)
    }
}
