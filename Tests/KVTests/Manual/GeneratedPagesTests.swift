// SPDX-License-Identifier: Apache-2.0

import Foundation
import KVStateMachine
import Testing

@testable import kvcli
@testable import kvd

/// Keeps the generated parts of the manual and of the client equal to the code.
///
/// `KVD_UPDATE_DOCS=1 swift test --filter GeneratedPagesTests` rewrites them.
@Suite struct GeneratedPagesTests {
    private static let reference = URL(filePath: #filePath)
        .appending(path: "../../../../docs/reference").standardized
    private static let marker = "<!-- Everything below is generated: see CONTRIBUTING.md. -->\n"

    @Test func `the command reference lists every command of the command table`() throws {
        let listed = CommandSpec.all.filter(\.isListed)
        var titles = Self.sections
        // A new data type gets a section under the name of its group.
        for spec in listed where !titles.contains(where: { $0.group == spec.group }) {
            titles.append((spec.group.rawValue, spec.group))
        }
        let sections = titles.map { title, group in
            let rows = listed.filter { $0.group == group }.map(Self.row).sorted()
            return """
                ## \(title)

                | Command | Description | Flags |
                | --- | --- | --- |
                \(rows.joined(separator: "\n"))

                """
        }
        try check("commands.md", endsWith: sections.joined(separator: "\n"))
    }

    @Test func `the client knows the kind and the first key of every command of the store`() throws
    {
        let commands = CommandID.all.filter {
            $0.spec.isListed && [.read, .write].contains($0.kind)
        }
        var text =
            "    private static let rows: [(kind: CommandKind, firstKey: Int?, names: String)] = [\n"
        for kind in ["read", "script", "write"] {
            for firstKey in [nil] + (1...8).map(Optional.init) {
                var lines: [String] = []
                let names = commands.filter {
                    ($0.isScript ? "script" : "\($0.kind)") == kind && Self.firstKey($0) == firstKey
                }.map { $0.name.uppercased() }
                for name in names.sorted() {
                    let fits = lines.last.map { $0.count + name.count < 88 } ?? false
                    lines.append(fits ? lines.removeLast() + " " + name : name)
                }
                guard !lines.isEmpty else { continue }
                let head = ".\(kind), \(firstKey.map(String.init) ?? "nil"),"
                let body = [head, "\"\"\""] + lines + ["\"\"\""]
                text += "        (\n" + body.map { "            \($0)\n" }.joined() + "        ),\n"
            }
        }
        try check(
            "../../Sources/KVClient/Core/StoreCommands.swift", endsWith: text + "    ]\n}\n",
            after: "generated from the command table: see CONTRIBUTING.md.\n")
    }

    private static func firstKey(_ command: CommandID) -> Int? {
        switch command.spec.keySpecs.first?.search {
        case .range(let first, _, _): first
        case .counted(let index, _): index + 1
        case .after, .streams, .unknown, nil: nil
        }
    }

    @Test func `the options page shows the help of kvd`() throws {
        try check("options.md", endsWith: "```text\n\(kvd.Help.text)```\n")
    }

    @Test func `the kvcli page shows the help of kvcli`() throws {
        try check("kvcli.md", endsWith: "```text\n\(kvcli.Help.text)```\n")
    }

    @Test func `no command is listed as unsupported that the store has`() throws {
        let text = try Self.read("redis-compatibility.md")
        let section = try #require(text.split(separator: "## Unsupported commands").last)
        let rows = section.split(separator: "\n## ")[0].split(separator: "\n")
            .filter { $0.hasPrefix("| `") }
        let names = rows.flatMap { (row: Substring) -> [Substring] in
            row.dropFirst(2).prefix { $0 != "|" }.split { "`, ".contains($0) }
        }
        #expect(names.contains("MIGRATE") && names.contains("DEBUG"))
        for name in names { #expect(CommandID(named: Array(name.utf8)) == nil, "\(name)") }
    }

    private static let sections: [(title: String, group: CommandSpec.Group)] = [
        ("Strings, bitmaps and HyperLogLogs", .string), ("Keys", .generic), ("Hashes", .hash),
        ("Lists", .list), ("Sets", .set), ("Sorted sets and geospatial indexes", .sortedSet),
        ("Streams", .stream), ("JSON", .json), ("Bloom filters", .bloom), ("Pub/Sub", .pubsub),
        ("Transactions", .transactions),
        ("Scripts and functions", .scripting), ("Connection", .connection), ("Server", .server),
        ("Cluster", .cluster),
    ]

    /// A command's row. A command with many forms continues in further rows.
    private static func row(_ spec: CommandSpec) -> String {
        let forms = spec.forms.map { "`\($0.usage)`" }
        let perRow = forms.count > 14 ? (forms.count + 1) / 2 : forms.count
        return stride(from: 0, to: forms.count, by: perRow).map { first in
            let cells = [
                forms.dropFirst(first).prefix(perRow).joined(separator: "<br>"),
                first == 0 ? "\(spec.summary)" : "(continued)",
                spec.flags.words.map { "\($0)" }.joined(separator: " "),
            ]
            .map { $0.replacing("|", with: "\\|") }
            return "| " + cells.joined(separator: " | ") + " |"
        }
        .joined(separator: "\n")
    }

    private static func read(_ page: String) throws -> String {
        String(decoding: try Data(contentsOf: reference.appending(path: page)), as: UTF8.self)
    }

    /// Compares what follows the marker of a page with `generated`, or replaces it.
    private func check(_ page: String, endsWith generated: String, after marker: String = marker)
        throws
    {
        let text = try Self.read(page)
        let marker = try #require(text.firstRange(of: marker), "\(page) has no marker")
        let expected = String(text[..<marker.upperBound]) + "\n" + generated
        if ProcessInfo.processInfo.environment["KVD_UPDATE_DOCS"] == "1" {
            try Data(expected.utf8).write(to: Self.reference.appending(path: page))
        } else if text != expected {
            Issue.record(
                "\(page) is out of date: run KVD_UPDATE_DOCS=1 swift test --filter GeneratedPagesTests"
            )
        }
    }
}
