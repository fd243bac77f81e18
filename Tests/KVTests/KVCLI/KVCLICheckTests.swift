// SPDX-License-Identifier: Apache-2.0

import Linearizability
import RESP
import Raft
import SwiftRaftPlatform
import Testing

@testable import kvcli

@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli check` {
    private func check(_ server: ScriptedServer) async throws -> ProgramRun {
        try await ProgramRun.of(
            "kvcli",
            [
                "--endpoints", server.address.description, "check", "consistency", "--seconds",
                "0.3", "-c", "1",
            ])
    }

    /// A server that keeps what it is told, and may read something else.
    private func store(
        reading: @escaping @Sendable (_ values: [String]) -> String?
    ) throws -> ScriptedServer {
        // Of each key all values that it had, and "" where it was deleted.
        let store = Locked([String: [String]]())
        return try ScriptedServer { words in
            store.withLock { store in
                let values = words.count > 1 ? store[words[1]] ?? [] : []
                switch words[0] {
                case "GET":
                    return .reply(reading(values).map { "$\($0.count)\r\n\($0)\r\n" } ?? "$-1\r\n")
                case "SET":
                    store[words[1]] = values + [words[2]]
                    return .reply("+OK\r\n")
                case "DEL":
                    store[words[1]] = values + [""]
                    return .reply(values.last ?? "" == "" ? ":0\r\n" : ":1\r\n")
                default: return .reply("+OK\r\n")
                }
            }
        }
    }

    @Test func `answers that one order explains are consistent`() async throws {
        let server = try store { $0.last == "" ? nil : $0.last }
        defer { server.stop() }
        let run = try await check(server)
        #expect(run.status == .exited(0))
        #expect(run.output.hasPrefix("consistent: "))
        #expect(server.commands.last?.first == "DEL")
    }

    @Test func `a stale read is found, with who gave it and what was true`() async throws {
        // Of every other write it has not heard.
        let server = try store { values in
            let seen = values.count % 2 == 0 ? values.dropLast() : values[...]
            return seen.last == "" ? nil : seen.last
        }
        defer { server.stop() }
        let run = try await check(server)
        #expect(run.status == .exited(1))
        #expect(
            run.output.hasPrefix("NOT CONSISTENT: \(server.address) returned a result that is not"))
        #expect(run.output.contains("Value at that point: "))
    }

    @Test func `a write of which nobody knows explains what is read later, or is not needed`() {
        let key = Array("k".utf8)
        for (read, isConsistent) in [("old", true), ("new", true), ("other", false)] {
            var history = KeyValueHistory()
            let old = history.call(client: 0, .one(key, .set(Array("old".utf8))), at: 1)
            history.return(old, .ok, at: 2)
            let new = history.call(client: 0, .one(key, .set(Array("new".utf8))), at: 3)
            history.returnUnknown(new)
            let get = history.call(client: 1, .one(key, .get), at: 4)
            history.return(get, .value(Array(read.utf8)), at: 5)
            let text = ConsistencyCheck.text(
                KeyValueModel().check(history), ["a:1", "b:2"], clients: 2, count: 2, unknown: 1)
            #expect(text.hasPrefix(isConsistent ? "consistent" : "NOT CONSISTENT: b:2 returned"))
            #expect(text.contains("1 more had an unknown outcome"))
        }
    }

    @Test func `a member that is far slower than all others is named`() {
        func laggard(_ times: [Double]) -> String? {
            PerformanceCheck.laggard(
                times.enumerated().map { number, time in
                    var member = PerformanceCheck.Member(endpoint: "")
                    (member.id, member.slowestWrite) = ("\(number + 1)", time)
                    return member
                })?.id
        }
        #expect(laggard([0.01, 0.25, 0.025]) == "2")
        // Two of them, all alike, too quick to matter, nobody to compare with.
        for times in [[0.25, 0.25, 0.01], [0.1, 0.1, 0.1], [0.001, 0.015, 0.001], [0.25]] {
            #expect(laggard(times) == nil)
        }
    }

    @Test func `what a write waits for most is the bottleneck`() {
        func members(
            _ disks: [Double], work: Double
        ) -> [PerformanceCheck.Member] {
            disks.enumerated().map { place, disk in
                PerformanceCheck.Member(
                    endpoint: "\(place)", isLeader: place == 0, disk: disk, work: work)
            }
        }
        // Any two disks are a majority, also without the leader's.
        #expect(PerformanceCheck.bottleneck(members([0.8, 0.1, 0.1], work: 0.3)).what == .network)
        #expect(PerformanceCheck.bottleneck(members([0.1, 0.9, 0.8], work: 0.3)).what == .disk)
        #expect(
            PerformanceCheck.bottleneck(members([0.1, 0.9, 0.1], work: 0.7)).what == .processor)
        #expect(PerformanceCheck.bottleneck(members([0.1, 0.9, 0.1], work: 0.2)).what == .network)
        #expect(PerformanceCheck.bottleneck(members([0.6], work: 0.1)).what == .disk)
    }

    @Test func `metrics are compared between two times`() {
        func metrics(_ sum: Int, _ fast: Int, _ all: Int) -> MemberMetrics {
            MemberMetrics(
                """
                # TYPE t histogram
                t_bucket{le="0.001"} \(fast)
                t_bucket{le="0.01"} \(all)
                t_bucket{le="+Inf"} \(all)
                t_sum \(sum)
                t_count \(all)
                """)
        }
        let change = metrics(9, 60, 200).since(metrics(5, 10, 100))
        #expect(change["t_sum"] == 4 && change["t_count"] == 100)
        #expect(change.quantile(0.5, of: "t") == 0.001 && change.quantile(0.99, of: "t") == 0.01)
        #expect(
            MemberWeb.members(
                in: #"{"id":2,"members":[{"id":1,"http":"a:1","lag":0},{"id":2,"http":"b:2"}]}"#
            ).map { "\($0)=\($1)" }
                == ["1=a:1", "2=b:2"])
    }
}

@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli bench` {
    @Test func `every request is sent and counted, and its keys are removed`() async throws {
        let server = try ScriptedServer { words in
            .reply(words[0] == "GET" ? "$3\r\nxxx\r\n" : "+OK\r\n")
        }
        defer { server.stop() }
        let run = try await ProgramRun.of(
            "kvcli",
            [
                "--endpoints", server.address.description, "-w", "json", "bench", "-c", "1", "-n",
                "100", "-r", "50", "-P", "7", "-t", "set,mixed",
            ])
        #expect(run.status == .exited(0))
        #expect(run.output.hasPrefix(#"[{"test":"set","requests":100,"clients":1,"bytes":3,"#))
        let names = server.commands.map { $0[0] }
        #expect(names.count { $0 == "SET" } == 110 && names.count { $0 == "GET" } == 90)
        let written = Set(server.commands.filter { $0[0] == "SET" }.map { $0[1] })
        let removed = Set(server.commands.filter { $0[0] == "UNLINK" }.joined())
        #expect(written.count > 20 && written.isSubset(of: removed))
    }

    @Test func `replies are counted however the bytes arrive`() throws {
        let bytes = Array(
            "+OK\r\n$3\r\na\r\n\r\n$-1\r\n:-5\r\n-ERR no\r\n$0\r\n\r\n_\r\n*2\r\n*0\r\n:1\r\n".utf8)
        for size in 1...bytes.count {
            var counter = ReplyCounter()
            let count = try stride(from: 0, to: bytes.count, by: size).reduce(0) { sum, start in
                let part = Array(bytes[start..<min(start + size, bytes.count)])
                return try sum + counter.count(part.span.bytes)
            }
            #expect(count == 8 && counter.errors == 1 && counter.firstError == "ERR no")
        }
    }

    @Test func `percentiles are rounded up by less than 3 %, and the maximum is exact`() {
        var result = Load.Result()
        for time in 1...10_001 as ClosedRange<UInt64> { result.record(1, after: time * 10_000) }
        for part in [0.1, 0.5, 0.99, 0.999] {
            let ratio = Double(result.nanoseconds(at: part)) / (part * 1e8)
            #expect(ratio >= 1 && ratio < 1.03, "\(part)")
        }
        #expect(result.nanoseconds(at: 1) == 100_010_000)
        for bound in [10_000, 200_000, 5_000_000, 50_000_000] as [UInt64] {
            #expect(result.latencies.count(through: bound) == bound / 10_000)
        }
    }

    @Test func `a histogram's default buckets include their upper bounds`() {
        var histogram = DurationHistogram()
        for bound in DurationHistogram.boundNanoseconds {
            histogram.add(Interval(nanoseconds: bound))
            histogram.add(Interval(nanoseconds: bound + 1), count: 2)
        }
        #expect(histogram.counts == [1] + Array(repeating: 3, count: 16) + [2])
    }
}

@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvcli's help for others` {
    @Test func `a bundle tells of the cluster, not of passwords, and replaces no file`()
        async throws
    {
        let server = try ScriptedServer { words in .reply("$\(words[0].count)\r\n\(words[0])\r\n") }
        defer { server.stop() }
        // An HTTP port that refuses connections; the bundle notes that and goes on.
        let web = try ScriptedServer { _ in .reply("") }
        web.stop()
        let path = TemporaryDirectory().path
        defer { try? Files.unlink(path) }
        func run() async throws -> ProgramRun {
            try await ProgramRun.of(
                "kvcli",
                [
                    "--endpoints", server.address.description, "debug", "bundle", path, "--http",
                    web.address.description,
                ], environment: ["KVCLI_PASSWORD": "geheim"])
        }
        #expect(try await run().status == .exited(0))
        let text = String(decoding: try Files.readAll(path, limit: 1 << 20), as: UTF8.self)
        #expect(text.contains("==== \(server.address) INFO everything\nINFO\n"))
        #expect(!text.contains("geheim"))
        let again = try await run()
        #expect(again.status == .exited(6) && again.error.contains("EEXIST"))
    }

    @Test(arguments: [
        ("kvcli xgroup cr", "create createconsumer"), ("kvcli endpoint he", "health"),
        ("kvcli --timeout 5 hincrbyf", "hincrbyfloat"), ("kvcli --end", "--endpoints"),
        ("kvcli get x", ""),
    ]) func `bash completes commands`(line: String, choices: String) async throws {
        let words = line.split(separator: " ")
        let script = """
            \(ShellCompletion.bash.script)
            COMP_WORDS=(\(line)); COMP_CWORD=\(words.count - 1); _kvcli; echo "${COMPREPLY[@]}"
            """
        let output = try await withCheckedThrowingContinuation { continuation in
            Thread.spawn(name: "bash") {
                continuation.resume(
                    with: Result {
                        let child = try Process.spawn(
                            "/bin/bash", arguments: ["-c", script], standardOutput: .pipe)
                        return try ProgramRun(of: child).output
                    })
            }
        }
        #expect(output == choices + "\n")
    }
}
