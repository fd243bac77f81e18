// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftAdmin
import Testing

@testable import kvcli

@Suite struct `kvcli's output` {
    private static let nested = Value.array([
        .integer(1), .null, .array([.bulk(Array("a\n".utf8)), .simpleString("OK")]),
        .map([Value.Entry(key: .bulk(Array("k".utf8)), value: .boolean(true))]),
    ])

    private func text(_ value: Value, _ style: ReplyFormatter.Style) -> String {
        String(decoding: ReplyFormatter.format(value, style), as: UTF8.self)
    }

    @Test func `people see types, quotes and numbered elements, as in redis-cli`() {
        #expect(
            text(Self.nested, .annotated) == """
                1) (integer) 1
                2) (nil)
                3) 1) "a\\n"
                   2) OK
                4) 1# "k" => (true)

                """)
        #expect(text(.error("ERR no"), .annotated) == "(error) ERR no\n")
        #expect(text(.array([]), .annotated) == "(empty array)\n")
        #expect(text(.double(1.5), .annotated) == "(double) 1.5\n")
        #expect(
            text(.bulk([0x22, 0x5C, 0x01, 0x7F, 0xFF]), .annotated) == #""\"\\\x01\x7f\xff""# + "\n"
        )
    }

    @Test func `more than nine elements stand below each other`() {
        let lines = text(.array((1...10).map { .integer($0) }), .annotated).split(separator: "\n")
        #expect(lines.first == " 1) (integer) 1" && lines.last == "10) (integer) 10")
    }

    @Test func `programs see bytes, an element a line`() {
        #expect(text(Self.nested, .raw) == "1\n\na\n\nOK\nk (true)\n")
        #expect(ReplyFormatter.format(.bulk([0xFF, 0]), .raw) == [0xFF, 0, 0x0A])
        #expect(text(.null, .raw) == "\n")
    }

    @Test func `a text of lines is not quoted, and gets no empty line at its end`() {
        #expect(text(.bulk(Array("a:1\r\nb:2\r\n".utf8)), .text) == "a:1\r\nb:2\r\n")
        #expect(text(.bulk(Array("a".utf8)), .text) == "a\n")
        for (line, isText) in [
            ("info raft", true), ("client list", true), ("client getname", false),
            ("get info", false),
        ] {
            let words = line.split(separator: " ").map { Array($0.utf8) }
            #expect(ReplyFormatter.isText(words) == isText)
        }
    }

    @Test func `JSON tells numbers from strings, and bytes that are no text from both`() {
        #expect(text(Self.nested, .json) == #"[1,null,["a\n","OK"],{"k":true}]"# + "\n")
        #expect(text(.error("ERR \"x\""), .json) == #"{"error":"ERR \"x\""}"# + "\n")
        #expect(text(.double(.infinity), .json) == "\"inf\"\n")
        #expect(text(.bulk(Array("\u{1}é\\".utf8)), .json) == #""\u0001é\\""# + "\n")
        for (bytes, encoded) in [
            ([0xFF], "/w=="), ([0xFF, 0xFE], "//4="), ([0xFF, 0xFE, 0], "//4A"),
            ([0xFF, 0xFE, 0, 1], "//4AAQ=="),
        ] as [([UInt8], String)] {
            #expect(text(.bulk(bytes), .json) == #"{"base64":"\#(encoded)"}"# + "\n")
        }
    }

    @Test func `a table has columns, with lines around them if wanted`() {
        let table = Table(header: ["A", "LONG"], rows: [["wide", "1"], ["-", ""]])
        #expect(table.text(isBoxed: false) == "A     LONG\nwide  1\n-\n")
        #expect(
            table.text(isBoxed: true) == """
                +------+------+
                | A    | LONG |
                +------+------+
                | wide | 1    |
                | -    |      |
                +------+------+

                """)
    }
}

@Suite struct `kvcli endpoint` {
    private func report(_ endpoint: String, leader: Int? = 1, hash: String? = nil) -> EndpointReport
    {
        var report = EndpointReport(endpoint: endpoint)
        report.answersPing = true
        report.raft = ["raft_id": "1", "raft_leader_id": "\(leader ?? 0)"]
        report.hash = hash.map { (7, $0) }
        return report
    }

    private func unreachable(_ endpoint: String) -> EndpointReport {
        var report = EndpointReport(endpoint: endpoint)
        report.failure = .cannotConnect(endpoint: endpoint, reason: "refused")
        return report
    }

    @Test func `hashes are compared within each group`() {
        var (first, second) = (report("a", hash: "x"), report("b", hash: "x"))
        (first.groupHashes, second.groupHashes) = ([(1, 7, "y")], [(1, 7, "y"), (2, 7, "z")])
        #expect(EndpointCommand.hash.exitCode(for: [first, second]) == .success)
        first.groupHashes.append((2, 7, "other"))
        #expect(EndpointCommand.hash.exitCode(for: [first, second]) == .failure)
    }

    @Test func `the exit status tells health, no leader and nobody there apart`() {
        for command in [EndpointCommand.status, .health] {
            #expect(command.exitCode(for: [report("a"), report("b")]) == .success)
            #expect(command.exitCode(for: [report("a"), unreachable("b")]) == .failure)
            #expect(command.exitCode(for: [report("a"), report("b", leader: nil)]) == .failure)
            #expect(
                command.exitCode(for: [report("a", leader: nil), unreachable("b")]) == .noLeader)
            #expect(command.exitCode(for: [unreachable("a"), unreachable("b")]) == .cannotConnect)
        }
    }

    @Test func `where nobody knows a leader, the status says what is left to do`() {
        for leader in [nil, 1] {
            let reports = [report("a", leader: leader), unreachable("b")]
            let complaints = EndpointCommand.status.complaints(about: reports)
            #expect(complaints.contains { $0.contains("kvd recover") } == (leader == nil))
        }
    }

    @Test func `members with different states at one index are told of`() {
        let same = [report("a", hash: "f0"), report("b", hash: "f0")]
        #expect(EndpointCommand.hash.complaints(about: same) == [])
        #expect(EndpointCommand.hash.exitCode(for: same) == .success)
        let other = same + [report("c", hash: "f1")]
        #expect(
            EndpointCommand.hash.complaints(about: other)
                == ["c and a have different states at index 7: one of them is corrupt"])
        #expect(EndpointCommand.hash.exitCode(for: other) == .failure)
    }

    @Test func `the fields of INFO are read line by line`() {
        let reply = Value.bulk(
            Array("# Raft\r\nraft_id:1\r\nraft_voters:1,2:x\r\n\r\nnone\r\n".utf8))
        #expect(reply.infoFields == ["raft_id": "1", "raft_voters": "1,2:x"])
        #expect(Value.error("ERR raft:1").infoFields == [:])
    }

    @Test func `status as JSON has the promised fields`() {
        var full = report("a:1")
        full.raft = [
            "raft_id": "1", "raft_role": "leader", "raft_term": "2", "raft_leader_id": "1",
            "raft_commit_index": "5", "raft_applied_index": "4", "raft_last_index": "6",
            "raft_snapshot_index": "3", "raft_cluster_id": "c",
        ]
        full.keys = 9
        full.version = "0.1.0"
        #expect(
            EndpointCommand.status.render([full], .json)
                == #"[{"endpoint":"a:1","id":1,"role":"leader","term":2,"leader":1,"commitIndex":5,"#
                + #""appliedIndex":4,"lastIndex":6,"snapshotIndex":3,"keys":9,"healthy":true,"#
                + #""version":"0.1.0","clusterId":"c"}]"# + "\n")
        #expect(
            EndpointCommand.health.render([unreachable("b")], .json).contains("\"healthy\":false"))
    }
}
