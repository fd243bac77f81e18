// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVGateway
@testable import kvd

@Suite struct `The lines of the audit log` {
    private func record(_ command: String, by user: String = "ann") -> AuditRecord {
        AuditRecord(
            userName: Array(user.utf8), client: "h:1", isRefused: false,
            commands: Array("\(command)\n".utf8))
    }

    private func pieces(_ records: [AuditRecord], as format: Log.Format) -> [String] {
        var pieces: [String] = []
        AuditLines.format(records, as: format) {
            pieces.append(String(decoding: $0, as: UTF8.self))
        }
        return pieces
    }

    @Test(arguments: Log.Format.allCases)
    func `have the format of other log lines`(format: Log.Format) {
        let calls: [(user: String, command: String)] = [
            ("ann", "SAVE"), ("ann", "ACL SETUSER a >…"), ("bob", #"A"\x1"#),
        ]
        let lines: [Substring] = pieces(calls.map { record($0.command, by: $0.user) }, as: format)
            .joined().split(separator: "\n")
        #expect(lines.count == calls.count)
        for (line, (user, command)) in zip(lines, calls) {
            let expected: LogRecord = LogRecord(
                "audit", ["user": user, "client": "h:1", "result": "accepted", "command": command])
            #expect(
                line.hasSuffix(format == .text ? " info \(expected)" : expected.jsonMembers + "}"))
        }
    }

    @Test func `of one batch are written in a few pieces that a pipe keeps whole`() {
        let commands = Array(repeating: "SLOWLOG RESET", count: 100).joined(separator: "\n")
        let all: [String] = pieces([record(commands)], as: .text)
        #expect(all.joined().split(separator: "\n").count == 100)
        #expect(all.count == 3 && all.allSatisfy { $0.utf8.count <= 4096 && $0.hasSuffix("\n") })
    }
}
