// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `The slow log and command statistics` {
    private let harness = GatewayHarness(ioThreads: 2)

    /// Sends commands, and lets time pass before the node answers.
    private func run(_ line: String, on client: GatewayHarness.Client, milliseconds: Int64) {
        client.ask(line)
        harness.turn()
        harness.advance(milliseconds: milliseconds)
        harness.run()
        _ = client.answer
    }

    @Test func `has the commands of all threads that reach the threshold, the latest first`() {
        let (first, second) = (harness.connect("10.0.0.1:1"), harness.connect("10.0.0.2:2"))
        _ = second.call("CLIENT SETNAME app")
        run("set a 1", on: first, milliseconds: 10)
        run("SET b 2", on: first, milliseconds: 9)
        run("GET a", on: second, milliseconds: 25)
        #expect(
            first.call("SLOWLOG GET")
                == "*2|*6|:1|:1000|:25000|*2|$3|GET|$1|a|$10|10.0.0.2:2|$3|app"
                + "|*6|:0|:1000|:10000|*3|$3|SET|$1|a|$1|1|$10|10.0.0.1:1|$0|")
        #expect(first.call("COMMANDLOG LEN slow", "SLOWLOG RESET", "SLOWLOG LEN") == ":2|+OK|:0")
    }

    @Test func `shows TIME, whose words are not kept`() {
        let client = harness.connect()
        #expect(client.call("CONFIG SET slowlog-log-slower-than 0") == "+OK")
        _ = client.call("time")
        #expect(client.call("SLOWLOG GET 1").contains("|*1|$4|TIME|"))
    }

    @Test func `shortens long commands`() {
        let client = harness.connect()
        run("SET a " + String(repeating: "v", count: 20_000), on: client, milliseconds: 10)
        #expect(client.call("SLOWLOG GET 1").contains("v... (19872 more bytes)|"))
        run("DEL" + String(repeating: " k", count: 40), on: client, milliseconds: 10)
        #expect(client.call("SLOWLOG GET 1").contains("|k|$23|... (10 more arguments)|"))
        for name in ["del", "mget"] {
            run(name + String(repeating: " k", count: 5000), on: client, milliseconds: 10)
            let entry = client.call("SLOWLOG GET 1")
            #expect(entry.contains(name.uppercased()) && entry.contains("(4970 more arguments)"))
        }
    }

    @Test func `keeps an unusual command among many that were delayed with it`() {
        let client = harness.connect()
        let gets = String(repeating: "GET a\r\n", count: 200)
        run(gets + "KEYS *\r\n" + gets + "GET a", on: client, milliseconds: 50)
        #expect(client.call("SLOWLOG LEN") == ":17")
        #expect(client.call("SLOWLOG GET 1").contains("|KEYS|"))
        #expect(client.call("INFO commandstats").contains("cmdstat_get:calls=401,usec=20050000,"))
    }

    @Test func `does not count the wait of a blocking command`() {
        let client = harness.connect()
        #expect(client.call("BLPOP queue 1") == "")
        harness.pass(seconds: 2)
        #expect(client.call("SLOWLOG LEN") == "*-1|:0")
        #expect(client.call("INFO commandstats").contains("cmdstat_blpop:calls=1,usec=0,"))
    }

    @Test func `neither the slow log nor a monitor shows a password`() {
        let (client, monitor) = (harness.connect(), harness.connect())
        #expect(monitor.call("CONFIG SET slowlog-log-slower-than 0", "MONITOR") == "+OK|+OK")
        _ = client.call(
            "AUTH bob geheim", "HELLO 2 AUTH bob geheim", "ACL SETUSER bob >geheim",
            "ACL SETUSR bob >geheim", "CONFIG SET masterauth geheim", "KV.IDEM t AUTH geheim",
            "CONFIG SET timeout 1 requirepass geheim", "SENTINEL SET m auth-pass geheim",
            "sentinel set m quorum 2 AUTH-PASS geheim", "SENTINEL CONFIG SET sentinel-pass geheim",
            "COMMAND GETKEYS MIGRATE h 1 k 0 1 AUTH geheim", "COMMAND GETKEYSANDFLAGS AUTH geheim",
            "MIGRATE h 1 k 0 1 AUTH2 bob geheim", "ACL DRYRUN bob AUTH geheim",
            "CONFIG SET requirepass geheim")
        for text in [client.call("SLOWLOG GET -1"), monitor.answer] {
            #expect(text.contains("(redacted)") && !text.contains("geheim"))
        }
    }

    @Test func `counts calls, rejections, failures and error codes until RESETSTAT`() {
        let client = harness.connect()
        _ = client.call("SET a 1", "GET", "GET a", "CONFIG GET port", "PING", "NOSUCH", "LPOP a")
        _ = client.call("LLEN a")
        let text = client.call("INFO all")
        for part in [
            "cmdstat_get:calls=1,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0",
            "cmdstat_llen:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1",
            "cmdstat_config|get:calls=1,", "cmdstat_ping:calls=1,", "total_error_replies:4|",
            "errorstat_ERR:count=2|errorstat_WRONGTYPE:count=2",
        ] { #expect(text.contains(part)) }
        #expect(!client.call("INFO").contains("cmdstat_"))
        #expect(!client.call("CONFIG RESETSTAT", "INFO all").contains("cmdstat_get"))
    }

    @Test func `reports percentiles, histograms and spikes`() {
        let client = harness.connect()
        #expect(client.call("CONFIG SET latency-monitor-threshold 50") == "+OK")
        for milliseconds: Int64 in [1, 1, 1, 100] {
            run("GET a", on: client, milliseconds: milliseconds)
        }
        #expect(
            client.call("INFO latencystats")
                .contains("latency_percentiles_usec_get:p50=1024.000,p99=102400.000,p99.9="))
        #expect(
            client.call("LATENCY HISTOGRAM get")
                == "*2|$3|get|*4|$5|calls|:4|$14|histogram_usec|*4|:1024|:3|:131072|:4")
        #expect(client.call("LATENCY LATEST") == "*1|*4|$12|fast-command|:1000|:100|:100")
        #expect(client.call("LATENCY HISTORY fast-command") == "*1|*2|:1000|:100")
        #expect(client.call("LATENCY GRAPH fast-command").contains("# 100 ms"))
        #expect(client.call("LATENCY DOCTOR").contains("fast-command: 1 latency spikes"))
        #expect(client.call("LATENCY RESET", "LATENCY LATEST") == ":1|*0")
    }
}

@Suite struct `A client that runs MONITOR` {
    private let harness = GatewayHarness(ioThreads: 2) { $0.maximumPushedBytes = 4096 }

    @Test func `sees other threads' commands, escaped, and those of scripts, until RESET`() {
        let (monitor, client) = (harness.connect(), harness.connect("10.0.0.1:1"))
        #expect(monitor.call("MONITOR") == "+OK")
        _ = client.call(#"SET a "\r\n\x1b\"""#, "CONFIG GET port")
        #expect(monitor.answer == #"+1000.000000 [0 10.0.0.1:1] "SET" "a" "\r\n\x1b\"""#)
        _ = client.call(#"EVAL "return redis.call('get', 'a')" 0"#)
        #expect(monitor.answer.hasSuffix(#"|+1000.000000 [0 lua] "get" "a""#))
        #expect(monitor.call("RESET") == "+RESET")
        _ = client.call("GET a")
        #expect(monitor.answer == "" && !harness.backEnd.view.observation.hasMonitors)
    }

    @Test func `is disconnected if it does not read`() {
        let (monitor, client) = (harness.connect(), harness.connect())
        _ = monitor.call("MONITOR")
        monitor.take(0)
        for _ in 0..<10 { _ = client.call("ECHO " + String(repeating: "x", count: 1000)) }
        #expect(monitor.isClosed && !client.isClosed)
    }

    @Test func `is disconnected when its user loses the permission`() {
        let (monitor, admin) = (harness.connect(), harness.connect())
        _ = admin.call("ACL SETUSER ops on nopass +monitor")
        #expect(monitor.call("AUTH ops x", "MONITOR") == "+OK|+OK")
        _ = admin.call("ACL SETUSER ops -monitor")
        #expect(monitor.isClosed)
    }
}
