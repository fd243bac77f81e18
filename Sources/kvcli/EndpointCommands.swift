// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

/// `kvcli endpoint …`: questions to every endpoint by itself.
enum EndpointCommand: String, CaseIterable {
    case status, health, hash

    /// What to ask besides `INFO raft`.
    var questions: [[String]] {
        switch self {
        case .status: [["DBSIZE"], ["INFO", "server"]]
        case .health: []
        case .hash: [["KV.HASH"]]
        }
    }

    /// The reports as text.
    func render(_ reports: [EndpointReport], _ format: Arguments.Format) -> String {
        switch format {
        case .json: JSON.array(reports.map(json)).outputLine
        case .simple, .table: table(reports).text(isBoxed: format == .table)
        }
    }

    private func table(_ reports: [EndpointReport]) -> Table {
        guard reports.contains(where: { !$0.groupHashes.isEmpty }) else {
            return Table(header: header, rows: reports.map(row))
        }
        let rows: [[String]] = reports.flatMap { report -> [[String]] in
            [row(report) + ["0"]]
                + report.groupHashes.map {
                    [report.endpoint, "\($0.appliedIndex)", $0.text, "\($0.group)"]
                }
        }
        return Table(header: header + ["GROUP"], rows: rows)
    }

    /// What is wrong and not in the output yet, one line each.
    func complaints(about reports: [EndpointReport]) -> [String] {
        switch self {
        case .health: silentDegradedMembers(in: reports)
        case .status: reports.compactMap { $0.problem(named: true) } + remedy(for: reports)
        case .hash:
            reports.compactMap { report in
                report.failure == nil
                    ? report.hashError.map { "\(report.endpoint): \($0)" }
                    : report.problem(named: true)
            } + disagreements(in: reports)
        }
    }

    /// The exit status: 2 if no endpoint can be reached, 10 if those that can know no leader, 1 if
    /// anything else is wrong.
    func exitCode(for reports: [EndpointReport]) -> ExitCode {
        if reports.allSatisfy({ !$0.isReachable }) { return .cannotConnect }
        if self == .hash {
            return complaints(about: reports).isEmpty ? .success : .failure
        }
        if reports.allSatisfy(\.isHealthy) { return .success }
        let isLeaderless = reports.allSatisfy { $0.leader == nil }
        return isLeaderless && reports.contains { !$0.raft.isEmpty } ? .noLeader : .failure
    }

    /// A member with a bad link may be unable to reply, so the other members have to name the cause.
    private func silentDegradedMembers(in reports: [EndpointReport]) -> [String] {
        guard reports.contains(where: { $0.failure != nil }) else { return [] }
        var named: Set<String> = Set(reports.compactMap { $0.raft["raft_id"] })
        return reports.flatMap { report in
            report.degradedMembers.filter { named.insert($0.id).inserted }.map {
                "\(report.endpoint) reports that member \($0.id) is degraded: \($0.cause)"
            }
        }
    }

    /// What to do when nobody knows a leader.
    private func remedy(for reports: [EndpointReport]) -> [String] {
        guard exitCode(for: reports) == .noLeader else { return [] }
        return [
            "no leader: a majority of the members must be up and connected",
            "if the majority is lost permanently, see: kvd recover --help",
        ]
    }

    /// Members that have another state at the same index: the worst that can be said of a cluster.
    private func disagreements(in reports: [EndpointReport]) -> [String] {
        var first: [String: (endpoint: String, text: String)] = [:]
        var complaints: [String] = []
        for report in reports {
            guard let hash = report.hash else { continue }
            for (group, index, text) in [(0, hash.appliedIndex, hash.text)] + report.groupHashes {
                let position: String = "index \(index)" + (group == 0 ? "" : " of group \(group)")
                let other: (endpoint: String, text: String) =
                    first[position] ?? (report.endpoint, text)
                first[position] = other
                guard other.text != text else { continue }
                complaints.append(
                    "\(report.endpoint) and \(other.endpoint) have different states at \(position): one of them is corrupt"
                )
            }
        }
        return complaints
    }

    private var header: [String] {
        switch self {
        case .status:
            ["ENDPOINT", "ID", "ROLE", "TERM", "LEADER", "APPLIED", "KEYS", "OK", "VERSION"]
        case .health: ["ENDPOINT", "OK", "TOOK", "PROBLEM"]
        case .hash: ["ENDPOINT", "APPLIED", "HASH"]
        }
    }

    private func row(_ report: EndpointReport) -> [String] {
        let health = report.isHealthy ? "yes" : "no"
        let texts: [String?] =
            switch self {
            case .status:
                [
                    report.raft["raft_id"], report.raft["raft_role"], report.raft["raft_term"],
                    report.leader.map { "\($0)" }, report.raft["raft_applied_index"],
                    report.keys.map { "\($0)" }, health,
                    report.version,
                ]
            case .health:
                [health, report.milliseconds.map { "\($0) ms" }, report.problem(named: false)]
            case .hash: [report.hash.map { "\($0.appliedIndex)" }, report.hash?.text]
            }
        return [report.endpoint] + texts.map { $0 ?? "-" }
    }

    private func json(_ report: EndpointReport) -> JSON {
        func number(_ field: String) -> JSON { .integer(report.number(field)) }
        var members: [(String, JSON)] =
            switch self {
            case .status:
                [
                    ("id", number("raft_id")), ("role", .string(report.raft["raft_role"])),
                    ("term", number("raft_term")),
                    ("leader", .integer(report.leader)),
                    ("commitIndex", number("raft_commit_index")),
                    ("appliedIndex", number("raft_applied_index")),
                    ("lastIndex", number("raft_last_index")),
                    ("snapshotIndex", number("raft_snapshot_index")),
                    ("keys", .integer(report.keys)),
                    ("healthy", .bool(report.isHealthy)), ("version", .string(report.version)),
                    ("clusterId", .string(report.raft["raft_cluster_id"])),
                ]
            case .health:
                [
                    ("healthy", .bool(report.isHealthy)),
                    ("milliseconds", .integer(report.milliseconds)),
                    ("problem", .string(report.problem(named: false))),
                ]
            case .hash:
                [
                    ("appliedIndex", .integer(report.hash?.appliedIndex)),
                    ("hash", .string(report.hash?.text)),
                ]
            }
        let groups: [JSON] = report.groupHashes.map {
            [
                "group": .integer($0.group), "appliedIndex": .integer($0.appliedIndex),
                "hash": .string($0.text),
            ]
        }
        if !groups.isEmpty { members.append(("groups", .array(groups))) }
        return .object([("endpoint", .string(report.endpoint))] + members)
    }
}
