// SPDX-License-Identifier: Apache-2.0

import KVWeb
import Testing

@testable import Raft

@Suite struct `What a member tells by HTTP` {
    private let web = WebHarness()

    func report(leader: UInt64? = 1, isReadable: Bool = true) throws -> MemberReport {
        let one = try #require(MemberID(1))
        let two = try #require(MemberID(2))
        var progress = Progress(member: two, next: LogIndex(8), now: .zero)
        _ = progress.accepted(LogIndex(7))
        let status = NodeStatus(
            member: one, cluster: nil, role: .leader, isLearner: false, term: Term(3),
            leader: leader.flatMap { MemberID($0) }, commitIndex: LogIndex(7),
            appliedIndex: LogIndex(7),
            stateHash: nil, lastIndex: LogIndex(9), snapshotIndex: .zero, isTakingSnapshot: false,
            logBytes: 0,
            voters: [one, two], learners: [], diskSilence: nil, clusterTime: .zero,
            wallClockOffsetMilliseconds: -20, clockAlarm: nil, machineVersion: nil,
            followers: [FollowerStatus(progress, at: MonotonicTime(nanoseconds: 1_500_000_000))])
        var report = MemberReport(status: status)
        report.isReadable = isReadable
        report.members = [MemberAddresses(one), MemberAddresses(two, http: "10.0.0.2:8080")]
        report.writeTimes.add(.milliseconds(1), count: 2)
        report.writeTimes.add(.seconds(60))
        return report
    }

    @Test func `is ready only if it can answer commands`() throws {
        #expect(web.ask("GET /readyz", answeredBy: try report()) == "200 ok\n")
        let cutOff = web.ask("GET /readyz?verbose", answeredBy: try report(isReadable: false))
        #expect(cutOff.hasPrefix("503 [+]leader ok\n[-]read failed"))
        #expect(web.ask("GET /readyz", answeredBy: try report(leader: nil)).hasPrefix("503"))
        #expect(web.ask("GET /livez") == "200 ok\n")
    }

    @Test func `includes resident and cold values`() throws {
        var report: MemberReport = try report()
        #expect(!web.ask("GET /v1/cluster", answeredBy: report).contains("residentMemory"))
        report.residentMemory.limit = 1000
        report.residentMemory.values.usage.cachedBytes = 300
        report.residentMemory.values.usage.coldBytes = 7000
        report.residentMemory.values.usage.misses = 2
        report.residentMemory.values.loadTimes.add(.milliseconds(1), count: 2)
        let lines = web.ask("GET /metrics", answeredBy: report).split(separator: "\n")
        for line: Substring in [
            "kv_resident_memory_limit_bytes 1000", "kv_resident_value_bytes 300",
            "kv_cold_value_bytes 7000", "kv_value_misses_total 2",
            "kv_value_load_duration_seconds_sum 0.002",
        ] {
            #expect(lines.contains(line))
        }
        #expect(web.ask("GET /v1/cluster", answeredBy: report).contains(#""coldBytes":7000"#))
    }

    @Test func `are its figures, as Prometheus reads them`() throws {
        let lines = web.ask("GET /metrics", answeredBy: try report()).split(separator: "\n")
        for line in [
            "raft_term 3", "raft_follower_lag_entries{member=\"2\"} 2",
            "raft_follower_silent_seconds{member=\"2\"} 1.5", "raft_clock_offset_seconds -0.02",
            "kv_write_duration_seconds_bucket{le=\"0.0005\"} 0",
            "kv_write_duration_seconds_bucket{le=\"0.001\"} 2",
            "kv_write_duration_seconds_bucket{le=\"10\"} 2",
            "kv_write_duration_seconds_bucket{le=\"+Inf\"} 3",
            "kv_write_duration_seconds_sum 60.002",
        ] { #expect(lines.contains { $0 == line }, "\(line)") }
    }

    @Test func `is where the others are, and how far behind`() throws {
        let cluster = web.ask("GET /v1/cluster", answeredBy: try report())
        #expect(cluster.contains("\"role\":\"leader\",\"term\":3,\"leader\":1,\"healthy\":true"))
        #expect(
            cluster.contains(
                "\"http\":\"10.0.0.2:8080\",\"matchIndex\":7,\"lag\":2,\"silentMs\":1500"))
    }

    @Test func `is no groups, unless the cluster is sharded`() throws {
        #expect(web.ask("GET /v1/groups", answeredBy: try report()) == "200 {\"sharded\":false}\n")
        #expect(!web.ask("GET /metrics", answeredBy: try report()).contains("group="))
    }

    @Test func `is not ready while the cluster creates its groups`() throws {
        var report: MemberReport = try report()
        report.isCreatingGroups = true
        #expect(
            web.ask("GET /readyz", answeredBy: report)
                == "503 not ready: the cluster is creating its groups\n")
    }

    @Test func `is when to retry a request for a moving slot`() {
        var session: WebSession = WebSession(maximumValueBytes: 100)
        Array("DELETE /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8).withUnsafeBytes {
            session.received($0, WebSite())
        }
        _ = Array("+OK\r\n-TRYAGAIN slot 15495 is moving\r\n".utf8).withUnsafeBytes {
            session.replied($0)
        }
        var response: String = ""
        _ = session.send {
            response += String(decoding: $0, as: UTF8.self)
            return $0.count
        }
        #expect(response.hasPrefix("HTTP/1.1 503") && response.contains("Retry-After: 1\r\n"))
        #expect(response.contains("\"error\":\"TRYAGAIN\"") && response.contains("not executed"))
    }

    @Test func `is its keys with a prefix, page by page`() {
        for key in ["a%2F1", "a%2F2", "b", "a%2F%C3%A4"] {
            _ = web.ask("PUT /v1/kv/\(key)", body: "1")
        }
        let all = web.ask("GET /v1/kv?prefix=a/")
        #expect(all.contains("{\"key\":\"a/1\",\"path\":\"/v1/kv/a%2F1\"}"))
        #expect(all.contains("/v1/kv/a%2F%C3%A4") && !all.contains("\"b\""))
        #expect(all.hasSuffix("\"next\":null}\n"))
        #expect(!web.ask("GET /v1/kv?limit=1").hasSuffix("\"next\":null}\n"))
        #expect(web.ask("GET /v1/kv?prefix=*") == "200 {\"keys\":[],\"next\":null}\n")
        #expect(web.ask("GET /v1/kv?limit=0").hasPrefix("400"))
    }

    @Test func `is a long listing in chunks, key by key`() {
        let client = web.gateway.connect()
        let tail = String(repeating: "\u{1}", count: 10_000)
        for number in 0..<3 { #expect(client.call("SET \(number)\(tail) 1") == "+OK") }
        let lines = web.ask("GET /v1/kv").dropFirst(4).split(separator: "\r\n")
        let chunks = stride(from: 1, to: lines.count, by: 2).map { lines[$0] }
        let lengths = stride(from: 0, to: lines.count, by: 2).map { Int(lines[$0], radix: 16) }
        #expect(lengths == chunks.map(\.utf8.count) + [0] && chunks.count == 3)
        #expect(chunks.first?.hasPrefix("{\"keys\":[{\"key\":\"") == true)
        #expect(chunks.last?.hasSuffix("%01\"}],\"next\":null}\n") == true)
        #expect(chunks.allSatisfy { $0.contains("\\u0001\\u0001") })
        #expect(web.ask("HEAD /v1/kv") == "200" && web.ask("GET /livez") == "200 ok\n")
    }

    @Test(arguments: [
        "/", "/dashboard.css", "/dashboard.js", "/cluster.js", "/score.js", "/groups.js",
        "/keys.js",
        "/members.js", "/changes.js", "/words.js",
    ])
    func `is a page that needs nothing from elsewhere`(path: String) {
        let page = web.ask("GET \(path)")
        #expect(page.hasPrefix("200 "))
        #expect(
            !page.contains("http://") && !page.contains("https://") && !page.contains("src=\"//"))
    }
}

extension WebHarness {
    /// Sends a request that the member's shell answers.
    func ask(_ line: String, answeredBy report: MemberReport) -> String {
        #expect(ask(line).isEmpty)
        return answer(report)
    }
}
