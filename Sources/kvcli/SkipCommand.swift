// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// A halted replica, as `INFO raft` describes it.
struct HaltedReplica {
    let endpoint: String
    let group: Int
    let position: String
    let command: String
    let state: String
    let detail: String

    /// The halted replicas of one member.
    static func all(in report: EndpointReport) -> [HaltedReplica] {
        let prefix: String = "raft_halt_group"
        let groups: [Int] = report.raft.keys.filter { $0.hasPrefix(prefix) }
            .compactMap { Int($0.dropFirst(prefix.count)) }
        return groups.sorted().map { group in
            let pairs: [Substring] = report.raft["\(prefix)\(group)"]?.split(separator: ",") ?? []
            func field(_ name: String) -> String {
                String(pairs.first { $0.hasPrefix(name + "=") }?.dropFirst(name.count + 1) ?? "")
            }
            return HaltedReplica(
                endpoint: report.endpoint, group: group, position: field("position"),
                command: field("command"), state: field("state"),
                detail: report.raft["raft_halt_detail_group\(group)"] ?? "")
        }
    }

    var needsOperator: Bool { state == "needs_operator" }

    /// The command's offset in its entry, or -1 if the crashes were outside the entry's commands.
    var offset: Int { position.split(separator: ".").last.flatMap { Int($0) } ?? -1 }

    /// A phrase such as "EVAL at log position 12.0 of group 2".
    var subject: String {
        "\(command == "none" ? "the entry" : command) at log position \(position)"
            + (group == 0 ? "" : " of group \(group)")
    }
}

/// `kvcli skip-command`: explains a halt, and has the cluster skip the command that causes it.
struct SkipCommand: Equatable {
    static let options: [String] = ["--yes"]
    static let usage: String = "usage: skip-command [--yes]"

    let isConfirmed: Bool

    func run(_ arguments: Arguments) async throws(Complaint) -> ExitCode {
        let halts: [HaltedReplica] = try await Self.findHalts(arguments)
        guard let first = halts.first else {
            throw Complaint("no reachable member is halted; there is nothing to skip", .notFound)
        }
        // If members halt at different commands of one entry, the leader accepts only the last.
        guard let halt = halts.filter(\.needsOperator).max(by: { $0.offset < $1.offset }) else {
            throw Complaint(
                "cannot skip \(first.subject): \(first.detail)",
                first.state == "no_leader" ? .noLeader : .failure)
        }
        Console.show(Self.warning(halt), to: .standardError)
        if !isConfirmed {
            try StandardInput.confirm("Skip the command?", orAddYes: "to skip the command")
        }
        do throws(ClientError) {
            let words: [String] = ["KV.GROUP", "SKIP", "\(halt.group)", halt.position]
            _ = try await arguments.makeClient(at: [halt.endpoint]).call(words.map(\.word))
        } catch {
            throw Complaint(error, endpointCount: 1)
        }
        let result: JSON = .object([
            ("group", .integer(halt.group)), ("position", .string(halt.position)),
            ("command", .string(halt.command)),
        ])
        Console.show(arguments.format == .json ? result.outputLine : "skipped \(halt.subject)\n")
        if halts.contains(where: { $0.group != halt.group }) {
            Console.show(
                "Another group is halted too. Run the command again.\n", to: .standardError)
        }
        return .success
    }

    /// Asks the endpoints, and the other members that they know.
    private static func findHalts(_ arguments: Arguments) async throws(Complaint) -> [HaltedReplica]
    {
        var reports: [EndpointReport] = await EndpointReport.askAll(
            arguments.endpoints, for: .health, arguments)
        if reports.allSatisfy({ $0.failure != nil }),
            let error = (reports.first(where: \.isReachable) ?? reports.last)?.failure
        {
            throw Complaint(error, endpointCount: reports.count)
        }
        let answering: [String] = reports.filter { $0.failure == nil }.map(\.endpoint)
        let members: Value? = try? await arguments.makeClient(at: answering).call(
            "KV.MEMBER", "LIST")
        let others: [String] = (members?.clientAddresses ?? []).filter {
            !arguments.endpoints.contains($0)
        }
        reports += await EndpointReport.askAll(others, for: .health, arguments)
        return reports.flatMap(HaltedReplica.all)
    }

    private static func warning(_ halt: HaltedReplica) -> String {
        func paragraph(_ text: String) -> String { text.wrapped(to: 78).joined(separator: "\n") }
        let reasons: [String] = halt.detail.split(separator: "; ").map {
            "  - " + String($0).wrapped(to: 74).joined(separator: "\n    ")
        }
        let paragraphs: [String] = [
            paragraph(
                "The members keep crashing when they apply \(halt.subject). The cluster does not "
                    + "skip the command by itself, because:"),
            reasons.joined(separator: "\n"),
            paragraph(
                "If you skip the command, it fails on every member and the cluster goes on. If it "
                    + "has ever completed, you lose a write that may have been acknowledged, and "
                    + "later commands may get other results than their clients saw. This cannot be undone, "
                    + "and kvd 0.2.0 cannot read the log afterwards."
            ),
            paragraph(
                "To keep the command, bring back the missing members, or restart the members with "
                    + "more memory or a corrected kvd. A member tries it again after SIGTERM and a start."
            ),
        ]
        return paragraphs.joined(separator: "\n\n") + "\n\n"
    }
}
