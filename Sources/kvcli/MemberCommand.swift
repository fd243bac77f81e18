// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON

/// `kvcli member …`: who is a member, and changes of that.
struct MemberCommand: Equatable {
    enum Verb: String, CaseIterable {
        case list, add, remove, promote, demote, move

        /// What follows it.
        var usage: String {
            switch self {
            case .list: ""
            case .add: " HOST:PORT [learner]"
            case .remove, .promote, .demote: " ID"
            case .move: " ID HOST:PORT"
            }
        }
    }

    let verb: Verb
    let words: [String]

    /// - Parameter words: What stands behind `member`.
    init(_ words: [String]) throws(Complaint) {
        let usages = Verb.allCases.map { $0.rawValue + $0.usage }.joined(separator: ", ")
        guard let first = words.first, let verb = Verb(rawValue: first) else {
            throw Arguments.usage("member needs one of: \(usages), can-stop [ID]")
        }
        self.verb = verb
        self.words = Array(words.dropFirst())
        guard isComplete else { throw Arguments.usage("usage: member \(first)\(verb.usage)") }
    }

    private var isComplete: Bool {
        switch verb {
        case .list: words.isEmpty
        case .add: words.count == 1 || words.count == 2 && words[1] == "learner"
        case .remove, .promote, .demote: words.count == 1 && isID(words[0])
        case .move: words.count == 2 && isID(words[0])
        }
    }

    private func isID(_ word: String) -> Bool { UInt16(word) ?? 0 > 0 }

    /// What the server is asked.
    var request: [String] { ["KV.MEMBER", verb.rawValue.uppercased()] + words }

    /// What is to be told of the answer; nil if it is none.
    func render(_ reply: Value, _ format: Arguments.Format) -> String? {
        guard let parts = reply.elements else { return nil }
        if verb == .list { return renderList(parts.map(\.fields), format) }
        guard let index = parts.first?.integer else { return nil }
        if format == .json {
            return JSON.object([("index", .integer(index))]).outputLine
        }
        let text =
            switch verb {
            case .list: ""
            case .add:
                "added a member at \(words[0]). Start it on that machine with\n"
                    + "  kvd --data-dir DIR --peer-address \(words[0]) --join HOST:PORT\n"
                    + "where HOST:PORT is the peer address of any existing member"
            case .remove: "removed member \(words[0]); if its process is running, it exits"
            case .promote: "member \(words[0]) becomes a voter as soon as it has caught up"
            case .demote: "member \(words[0]) is now a learner"
            case .move: "the peer address of member \(words[0]) is now \(words[1])"
            }
        return text + "\n"
    }

    private func renderList(_ rows: [[String: String]], _ format: Arguments.Format) -> String {
        let names = ["id", "role", "leads", "peer", "client"]
        if format == .json {
            let objects = rows.map { row in
                JSON.object([
                    ("id", .integer(Int64(row["id"] ?? "") ?? 0)),
                    ("role", .string(row["role"] ?? "")),
                    ("leads", .bool(row["leads"] == "1")),
                    ("peer", .string(row["peer"] ?? "")),
                    ("client", .string(row["client"] ?? "")),
                ])
            }
            return JSON.array(objects).outputLine
        }
        let cells = rows.map { row in
            names.map { name in
                name == "leads" ? (row[name] == "1" ? "yes" : "no") : row[name] ?? ""
            }
        }
        return Table(header: names.map { $0.uppercased() }, rows: cells)
            .text(isBoxed: format == .table)
    }
}
