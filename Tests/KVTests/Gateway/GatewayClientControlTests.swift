// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

@Suite struct `CLIENT LIST and KILL` {
    private let harness = GatewayHarness(ioThreads: 3)
    /// With the ids 1 to 4.
    private let clients: [GatewayHarness.Client]

    init() {
        let harness = harness
        clients = (1...4).map { harness.connect("10.0.0.\($0):400\($0)") }
        _ = clients[0].call("ACL SETUSER app on nopass +@all")
        _ = clients[1].call("SUBSCRIBE c")
        harness.pass(seconds: 5)
        _ = clients[2].call("AUTH app x", "CLIENT SETNAME worker", "CLIENT CAPA redirect")
        _ = clients[3].call("SELECT 2", "CLIENT SETINFO LIB-NAME lib", "MULTI")
    }

    @Test(arguments: [
        ("", [1, 2, 3, 4]), ("ID 4 2 99", [2, 4]), ("TYPE pubsub", [2]), ("TYPE replica", []),
        ("TYPE normal SKIPME yes", [3, 4]), ("USER app", [3]), ("ADDR 10.0.0.4:4004", [4]),
        ("IP 10.0.0.2", [2]), ("NAME worker", [3]), ("LIB-NAME lib", [4]), ("DB 2", [4]),
        ("FLAGS x", [4]), ("CAPA r", [3]), ("IDLE 5", [2]), ("MAXAGE 5", [1, 2, 3, 4]),
        ("MAXAGE 6", []), ("NOT-ID 1 2 NOT-DB 2", [3]), ("LADDR 1.2.3.4:5", []),
    ])
    func `list the matching connections of all threads by id`(filter: String, ids: [Int]) {
        let answer = clients[0].call("CLIENT LIST \(filter)")
        let listed = answer.split { " |\n".contains($0) }.filter { $0.hasPrefix("id=") }
        #expect(answer.hasPrefix("$") && listed == ids.map { "id=\($0)" })
    }

    @Test func `close the matching connections, except the caller's`() {
        #expect(clients[0].call("CLIENT KILL TYPE normal") == ":2")
        #expect(clients.map(\.isClosed) == [false, false, true, true])
        #expect(harness.statistics.connectionsEvicted == 0)
    }

    @Test func `close the caller after its reply, and run none of its later commands`() {
        #expect(clients[0].call("CLIENT KILL ID 1 SKIPME no", "SET k v") == ":1")
        #expect(clients[0].isClosed)
        #expect(harness.connect().call("GET k") == "$-1")
    }

    @Test func `answer only when a blocked client can no longer take an element`() {
        let harness = GatewayHarness(ioThreads: 3)
        let clients = (1...7).map { _ in harness.connect() }
        #expect(clients[6].call("BLPOP q 0") == "")
        clients[0].ask("CLIENT KILL ID 4", "CLIENT KILL ID 7")
        var received = ""
        harness.turn {
            received += clients[0].received
            if received == ":1\r\n:1\r\n" { #expect(harness.connectionCount == 5) }
        }
        #expect(received == ":1\r\n:1\r\n")
    }

    @Test(arguments: [0, 3], [false, true])
    func `remove the clients before the caller's next command`(ioThreads: Int, isBlocked: Bool) {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let clients = (1...4).map { _ in harness.connect() }
        if isBlocked { #expect(clients[3].call("BLPOP q 0") == "") }
        let answer = clients[0].call("CLIENT KILL ID 4", "INFO clients", "RPUSH q e", "LLEN q")
        #expect(answer.hasPrefix(":1|") && answer.hasSuffix("|:1|:1"))
        #expect(answer.contains("connected_clients:3") && clients[3].isClosed)
    }

    @Test func `find the named clients on all threads, and apply the other filters to them`() {
        #expect(clients[0].call("CLIENT KILL ID 4 USER app") == ":0")
        #expect(clients[0].call("CLIENT KILL ID 4 2") == ":2")
        #expect(clients.map(\.isClosed) == [false, true, false, true])
    }

    @Test func `accept the old form with an address`() {
        #expect(clients[0].call("CLIENT KILL 10.0.0.2:4002") == "+OK")
        #expect(clients[0].call("CLIENT KILL 10.0.0.2:4002") == "-ERR No such client")
    }

    @Test func `do not undo a write that is in the log`() {
        let victim = harness.connect()
        victim.ask("SET k v")
        harness.turn()
        clients[0].ask("CLIENT KILL ID 5")
        harness.turn()
        #expect(victim.isClosed && victim.answer == "")
        #expect(clients[0].call("GET k") == ":1|$1|v")
    }

    @Test(arguments: [
        ("KILL ID 0", "client-id should be greater than 0"), ("KILL ID 2 TYPE", "syntax error"),
        ("KILL TYPE x", "Unknown client type 'x'"), ("KILL USER x", "No such user 'x'"),
        ("KILL MAXAGE 0", "maxage should be greater than 0"), ("KILL SKIPME x", "syntax error"),
        ("KILL COLOR red", "syntax error"), ("LIST ID x", "Invalid client ID"),
        ("KILL", "wrong number of arguments for 'client|kill' command"),
    ])
    func `refuse invalid filters and close nothing`(command: String, error: String) {
        #expect(clients[0].call("CLIENT \(command)") == "-ERR \(error)")
        #expect(harness.connectionCount == 4)
    }

    @Test func `close nothing from a transaction`() {
        #expect(clients[3].call("CLIENT KILL ID 2", "EXEC").contains("|-EXECABORT"))
        #expect(harness.connectionCount == 4)
    }

    @Test func `are dangerous commands, unlike tracking`() {
        _ = clients[0].call("ACL SETUSER app -@dangerous")
        for command in ["KILL ID 2", "PAUSE 1", "UNPAUSE", "LIST"] {
            #expect(clients[2].call("CLIENT \(command)").hasPrefix("-NOPERM"))
        }
        #expect(clients[2].call("CLIENT TRACKING ON", "CLIENT REPLY ON") == "+OK|+OK")
    }
}

@Suite struct `A script that asks about a new subcommand of CLIENT` {
    @Test(arguments: [
        ("+@all -@dangerous", ":1", "$-1"), ("+eval +@connection", "$-1", ":1"),
        ("+eval +client|kill", ":1", ":1"),
    ])
    func `gets the old answer under an old machine version`(rules: String, old: String, new: String)
        throws
    {
        for (version, answer) in [
            (StoreFeature.memoryEstimates.version, old), (StoreFeature.redis8Commands.version, new),
        ] {
            let harness = GatewayHarness()
            try harness.node.applier.begin(
                at: Origin(members: [], versions: Versions(machine: version)))
            let client = harness.connect()
            #expect(client.call("ACL SETUSER app on nopass \(rules)") == "+OK")
            #expect(
                client.call("AUTH app x", "EVAL \"return redis.acl_check_cmd('client','kill')\" 0")
                    == "+OK|" + answer)
        }
    }

    @Test func `needs machine version 11 for these subcommands, and for no others`() {
        let subcommands = CommandID.all.flatMap { command in
            command.spec.subcommands.filter { $0.feature == .redis8Scripting }.map {
                "\(command.name)|\($0.name)"
            }
        }
        let later = """
            client|caching client|capa client|getredir client|kill client|pause client|reply client|tracking \
            client|trackinginfo client|unpause cluster|help command|help config|help function|dump \
            function|help function|restore memory|doctor memory|help memory|malloc-stats memory|purge \
            memory|stats object|freq object|help pubsub|shardchannels pubsub|shardnumsub xgroup|help xinfo|help
            """
        #expect(subcommands.sorted().joined(separator: " ") == later)
    }
}

@Suite struct `CLIENT PAUSE` {
    @Test(arguments: [0, 3])
    func `suspends writes until the time is over`(ioThreads: Int) {
        let harness = GatewayHarness(ioThreads: ioThreads)
        let (admin, writer, queuer) = (harness.connect(), harness.connect(), harness.connect())
        _ = queuer.call("MULTI", "INCR n")
        #expect(admin.call("CLIENT PAUSE 2000 WRITE", "CLIENT PAUSE 1 WRITE") == "+OK|+OK")
        #expect(harness.gateway.nextDeadline?.nanoseconds == 2_000_000_000)
        #expect(writer.call("GET k", "SET k v", "GET k") == "$-1")
        #expect(queuer.call("EXEC") == "")
        #expect(admin.call("EVAL_RO \"return 1\" 0") == ":1")
        harness.pass(seconds: 1)
        #expect(writer.answer == "")
        harness.pass(seconds: 1)
        #expect(writer.answer == "+OK|$1|v")
        #expect(queuer.answer == "*1|:1")
    }

    @Test(arguments: [0, 3])
    func `suspends all commands, also of new connections, until UNPAUSE`(ioThreads: Int) {
        let harness = GatewayHarness(ioThreads: ioThreads)
        #expect(harness.connect().call("CLIENT PAUSE 60000") == "+OK")
        let late = harness.connect()
        #expect(late.call("PING") == "")
        #expect(harness.connect().call("CLIENT UNPAUSE") == "+OK")
        #expect(late.answer == "+PONG")
    }

    @Test func `suspends GEORADIUS only if it stores`() {
        let harness = GatewayHarness()
        #expect(harness.connect().call("CLIENT PAUSE 60000 WRITE") == "+OK")
        let search = "GEORADIUS g 1 1 5 km"
        #expect(harness.connect().call(search, search + " STORE d") == "*0")
    }

    @Test func `drops the suspended command of a client that has gone`() {
        let harness = GatewayHarness()
        let (admin, gone) = (harness.connect(), harness.connect())
        #expect(admin.call("CLIENT PAUSE 60000 WRITE") == "+OK")
        #expect(gone.call("INCR n") == "")
        gone.endInput()
        harness.run()
        #expect(gone.isClosed)
        #expect(admin.call("CLIENT UNPAUSE", "GET n") == "+OK|$-1")
    }

    @Test(arguments: ["x", "-1", "1 READ", "9223372036854775807"])
    func `refuses invalid arguments`(arguments: String) {
        let harness = GatewayHarness()
        let answer = harness.connect().call("CLIENT PAUSE \(arguments)", "PING")
        #expect(answer.hasPrefix("-ERR ") && answer.hasSuffix("|+PONG"))
    }
}

@Suite struct `CLIENT REPLY` {
    private let harness = GatewayHarness()

    @Test func `OFF drops all replies until ON, and keeps those of earlier commands`() {
        let client = harness.connect()
        client.ask("INCR n", "CLIENT REPLY OFF", "INCR n", "PING", "NOSUCH", "INCR n")
        harness.turn()
        #expect(harness.node.writes.map(\.batch.count) == [3])
        #expect(client.call("CLIENT REPLY ON", "GET n") == ":1|+OK|$1|3")
    }

    @Test func `SKIP drops the reply to the next command only`() {
        let client = harness.connect()
        #expect(client.call("CLIENT REPLY SKIP", "ECHO a", "ECHO b") == "$1|b")
        #expect(client.call("CLIENT REPLY SKIP", "INCR n", "INCR n") == ":2")
        // The second WATCH waits for the first, and is started again.
        #expect(client.call("WATCH a", "CLIENT REPLY SKIP", "WATCH b", "PING") == "+OK|+PONG")
    }

    @Test func `OFF returns a long value to the store unsent`() {
        let client = harness.connect()
        _ = client.call("SETRANGE long 1000000 x")
        let reads = Array(repeating: "GET long\r\n", count: 20).joined()
        client.send("CLIENT REPLY OFF\r\n" + reads)
        #expect(client.call("CLIENT REPLY ON") == "+OK")
    }

    @Test func `OFF does not drop pushed messages, and ends with RESET`() {
        let client = harness.connect()
        #expect(client.call("CLIENT REPLY OFF", "SUBSCRIBE c") == "*3|$9|subscribe|$1|c|:1")
        _ = harness.connect().call("PUBLISH c m")
        #expect(client.call("RESET", "PING") == "*3|$7|message|$1|c|$1|m|+RESET|+PONG")
    }
}
