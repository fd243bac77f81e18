// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

extension GatewayHarness.Client {
    /// The values of fields of `INFO`, separated by spaces.
    fileprivate func info(_ names: String...) -> String {
        let lines = call("INFO everything").split(separator: "|")
        return names.map { name in
            lines.first { $0.hasPrefix(name + ":") }?.dropFirst(name.count + 1) ?? "absent"
        }.joined(separator: " ")
    }
}

@Suite struct `The figures of INFO` {
    private let harness = GatewayHarness {
        $0.dataset.maximumBytes = 2000
        $0.process.residentBytes = { 10_650 }
    }
    private let value = String(repeating: "x", count: 1000)

    @Test func `used_memory is what maxmemory limits, and the process is in used_memory_rss`() {
        let client = harness.connect()
        #expect(client.call("SET k \(value)") == "+OK")
        #expect(client.info("used_memory", "used_memory_human", "maxmemory") == "1065 1.04K 2000")
        #expect(client.info("used_memory_rss", "mem_fragmentation_ratio") == "10650 10.00")
        #expect(client.call("MEMORY STATS").contains("|total.allocated|:1065|"))
        #expect(client.call("DEL k") == ":1")
        #expect(client.info("used_memory", "used_memory_peak") == "1 1065")
    }

    @Test func `peaks and the time above the limit are recorded although nobody asks`() {
        let client = harness.connect()
        #expect(client.call("SET k \(value)", "CONFIG SET maxmemory 500") == "+OK|+OK")
        harness.pass(seconds: 4)
        #expect(client.call("DEL k") == ":1")
        harness.pass(seconds: 1)
        #expect(client.info("used_memory_peak") == "1065")
        #expect(
            client.info("total_eviction_exceeded_time", "current_eviction_exceeded_time")
                == "4000 0")
    }

    @Test(arguments: [0, 2]) func `subscribers and watchers count until they stop`(threads: Int) {
        let harness = GatewayHarness(ioThreads: threads)
        let (client, subscriber, watcher) = (
            harness.connect(), harness.connect(), harness.connect()
        )
        func counts() -> String {
            client.info("pubsub_clients", "watching_clients", "total_watched_keys")
        }
        _ = (subscriber.call("SUBSCRIBE a b"), watcher.call("WATCH a b c"))
        #expect(counts() == "1 1 3")
        _ = (subscriber.call("UNSUBSCRIBE a"), watcher.call("MULTI", "SET a 1", "EXEC"))
        #expect(counts() == "1 0 0")
        _ = subscriber.call("QUIT")
        #expect(counts() == "0 0 0")
    }

    @Test func `a large buffer is reported while it exists, and for some seconds after`() throws {
        let (client, slow) = (harness.connect(), harness.connect())
        slow.send("*2\r\n$4\r\nECHO\r\n$100002\r\n" + String(repeating: value, count: 100))
        harness.pass(seconds: 20)
        #expect(try #require(Int(client.info("client_recent_max_input_buffer"))) >= 100_000)
        slow.send("xx\r\n")
        harness.pass(seconds: 20)
        #expect(try #require(Int(client.info("client_recent_max_input_buffer"))) < 1000)
    }

    @Test func `denied requests count by their reason until the statistics are reset`() {
        let (client, user) = (harness.connect(), harness.connect())
        #expect(client.call("ACL SETUSER u on >p ~a +get +publish") == "+OK")
        for line in ["AUTH u wrong", "AUTH u p", "GET b", "GET c", "PUBLISH c m"] {
            _ = user.call(line)
        }
        func counts() -> String {
            client.info(
                "acl_access_denied_auth", "acl_access_denied_cmd", "acl_access_denied_key",
                "acl_access_denied_channel")
        }
        #expect(counts() == "1 0 2 1")
        _ = client.call("CONFIG RESETSTAT")
        #expect(counts() == "0 0 0 0")
    }

    @Test func `a pipeline is one read and several commands`() {
        let client = harness.connect()
        client.send("PING\r\nPING\r\nPING\r\n")
        _ = client.call()
        #expect(
            client.call("CLIENT INFO").contains(
                " read-events=2 avg-pipeline-len-sum=3 avg-pipeline-len-cnt=1"))
        #expect(client.info("total_reads_processed", "avg_pipeline_length") == "3 1.66")
    }

    @Test func `a snapshot is counted and timed, and leaves no unsaved changes`() {
        let client = harness.connect()
        _ = client.call("SET a 1")
        #expect(client.info("rdb_changes_since_last_save") != "0")
        #expect(client.info("rdb_saves", "rdb_last_bgsave_time_sec") == "0 -1")
        harness.changeStatus { $0.isTakingSnapshot = true }
        harness.pass(seconds: 3)
        #expect(client.info("rdb_current_bgsave_time_sec") == "3")
        harness.changeStatus { ($0.isTakingSnapshot, $0.snapshotIndex) = (false, $0.appliedIndex) }
        #expect(
            client.info("rdb_saves", "rdb_last_bgsave_time_sec", "rdb_changes_since_last_save")
                == "1 3 0")
    }

    @Test func `avg_ttl falls with time, and survives the latest possible expiry`() {
        let client = harness.connect()
        _ = client.call("SET a 1 EX 10", "SET b 1 EX 30", "SET c 1")
        harness.advance(milliseconds: 5000)
        #expect(client.info("db0") == "keys=3,expires=2,avg_ttl=15000")
        #expect(client.call("DEL a", "PEXPIREAT b \(Int64.max - 1)") == ":1|:1")
        #expect(client.info("db0").hasPrefix("keys=2,expires=1,avg_ttl="))
    }
}
