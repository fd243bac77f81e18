// SPDX-License-Identifier: Apache-2.0

import KVShipping
import RESP
import SwiftRaftPlatform
import SwiftRaftTransfer

/// Finds out what a standby lacks to do the primary's job, from the replies of both clusters to `KV.REGION CHECK`.
struct RegionReadiness {
    /// What would fail after a change of roles.
    private(set) var missing: [String] = []
    /// What could not be checked.
    private(set) var unchecked: [String] = []

    /// - Parameters:
    ///   - own: The standby's description.
    ///   - primary: nil if it cannot be reached.
    ///   - testsLink: True if the primary is to follow the standby.
    ///   - time: How long the nodes may take for their tests.
    init(
        standby: RegionLink, _ own: ClusterDescription, primary: RegionLink?, testsLink: Bool,
        time: Duration
    ) throws {
        let token: String = SystemRandom.hexadecimal(byteCount: 16)
        let peer: [String] = testsLink ? [own.cluster] + own.addresses : []
        let end: ContinuousClock.Instant = .now + time
        var (ours, theirs): ([ReplyFields]?, [ReplyFields]?)
        while true {
            ours = try Self.ask(standby, [token])
            theirs = try primary.flatMap { try Self.ask($0, [token] + peer) }
            let isPending: Bool =
                (ours ?? []).contains { $0.text("archive") == "pending" }
                || (theirs ?? []).contains { $0.text("link") == "pending" }
            guard isPending, .now < end, !Task.isCancelled else { break }
            Thread.pause(milliseconds: 200)
        }
        let nodes: [ReplyFields] = answered(ours, of: "the standby")
        let sources: [ReplyFields] = primary == nil ? [] : answered(theirs, of: "the primary")
        checkArchive(
            of: nodes,
            isNeeded: sources.isEmpty
                ? own.record.lineage.primaryHasArchive
                : sources.contains { $0.text("archive") != "off" })
        checkPasswords(of: nodes, sources)
        checkPorts(of: nodes, sources, isSharded: own.layout.isSharded)
        for source in sources where ["failed", "pending"].contains(source.text("link")) {
            missing.append(
                "Reverse link: \(Self.names([source])) of the primary cannot follow this cluster (\(Self.reason(source, "link"))). Check its --standby options."
            )
        }
    }

    /// A list with one wrapped item for each finding.
    static func list(_ findings: [String]) -> String {
        findings.map { "- " + $0.wrapped(to: 78).joined(separator: "\n  ") + "\n" }.joined()
    }

    /// - Returns: nil if the cluster runs release 0.3.0, which has no such command.
    private static func ask(_ link: RegionLink, _ words: [String]) throws -> [ReplyFields]? {
        do {
            return try link.region(["CHECK"] + words).elements?.map(ReplyFields.init)
        } catch let error as Complaint where error.message.contains("unknown subcommand") {
            return nil
        }
    }

    private mutating func answered(_ rows: [ReplyFields]?, of cluster: String) -> [ReplyFields] {
        guard let rows else {
            unchecked.append(
                "The archive, the logins and the reverse link were not checked, because \(cluster) runs a release before 0.4.0."
            )
            return []
        }
        let silent: [ReplyFields] = rows.filter { $0.text("password").isEmpty }
        if !silent.isEmpty {
            unchecked.append("No answer has come from \(Self.names(silent)) of \(cluster).")
        }
        return rows.filter { !$0.text("password").isEmpty }
    }

    private mutating func checkArchive(of nodes: [ReplyFields], isNeeded: Bool) {
        if isNeeded {
            note(nodes.filter { $0.text("archive") == "off" }) {
                "Archive: the primary has one, but --archive is not set on \($0). The continuous backup would end."
            }
        }
        for node in nodes where ["failed", "pending"].contains(node.text("archive")) {
            note([node]) { "Archive: it does not work on \($0) (\(Self.reason(node, "archive")))." }
        }
    }

    /// All users are shipped. Only the password file of `default` belongs to each node.
    private mutating func checkPasswords(of nodes: [ReplyFields], _ sources: [ReplyFields]) {
        let withFile: [ReplyFields] = nodes.filter { $0.text("password") != "replicated" }
        let passwords: [String] = sources.map { $0.text("password") }
        guard !passwords.isEmpty else {
            if withFile.contains(where: { $0.text("password") != "none" }) {
                unchecked.append(
                    "Logins: clients of the user default need the password in this cluster's --password-file. It could not be compared with the primary's."
                )
            }
            return
        }
        note(withFile.filter { !passwords.contains($0.text("password")) }) {
            "Logins: the password of the user default is not the primary's on \($0), so clients would get WRONGPASS or another login error. Use the same --password-file in both regions, or set the password with ACL SETUSER on the primary."
        }
    }

    private mutating func checkPorts(
        of nodes: [ReplyFields], _ sources: [ReplyFields], isSharded: Bool
    ) {
        // Without sharding, the client port serves every kind of client.
        let ports: [(field: String, name: String)] = [
            ("proxy_port", "a proxy port (--proxy-address)"),
            ("sentinel_port", "an advertised Sentinel port (--advertise-sentinel-address)"),
        ]
        for (field, name) in [("tls", "TLS (--tls-cert-file)")] + (isSharded ? ports : [])
        where sources.contains(where: { $0.number(field) == 1 }) {
            note(nodes.filter { $0.number(field) == 0 }) {
                "Connections: the primary has \(name), which is missing on \($0)."
            }
        }
    }

    private mutating func note(_ nodes: [ReplyFields], _ text: (String) -> String) {
        if !nodes.isEmpty { missing.append(text(Self.names(nodes) + " of the standby")) }
    }

    private static func names(_ nodes: [ReplyFields]) -> String {
        (nodes.count == 1 ? "node " : "nodes ")
            + nodes.map { "\($0.number("node") ?? 0)" }.joined(separator: ", ")
    }

    private static func reason(_ node: ReplyFields, _ test: String) -> String {
        node.text(test) == "pending" ? "no answer in time" : node.text(test + "_problem")
    }
}
