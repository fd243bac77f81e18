// SPDX-License-Identifier: Apache-2.0

import KVClient
import Raft
import SwiftRaftJSON
import SwiftRaftPlatform
import SwiftRaftTransfer

/// `kvcli region`: the roles of a primary and its standby.
struct RegionCommand: Equatable {
    enum Kind: String, CaseIterable {
        case status, `switch`, promote, rejoin

        fileprivate var options: [String] {
            switch self {
            case .status: []
            case .switch: primaryOptions + ["--max-lag", "--force", "--check"]
            case .promote: primaryOptions + ["--yes"]
            case .rejoin:
                primaryOptions + [
                    "--dry-run", "--merge", "--prefer", "--prefix", "--output", "--memory",
                    "--no-wait", "--old-cluster",
                ]
            }
        }
    }

    static let options: [String] = Kind.allCases.flatMap(\.options)
    private static let primaryOptions: [String] = [
        "", "-user", "-password-file", "-cacert", "-cert", "-key",
    ].map { "--primary" + $0 }

    private let kind: Kind
    private let values: [String: String]
    private let maximumLag: Int
    private var rejoin: Rejoin.Options = Rejoin.Options()

    init(_ word: String, _ values: [String: String]) throws(Complaint) {
        guard let kind = Kind(rawValue: word) else {
            throw Arguments.usage(
                "unknown region command \"\(word)\": expected status, switch, promote or rejoin")
        }
        if let name = values.keys.sorted().first(where: { !kind.options.contains($0) }) {
            throw Arguments.usage("\(name) does not apply to region \(word)")
        }
        for name in ["--prefer", "--prefix"] where values[name] != nil && values["--merge"] == nil {
            throw Arguments.usage("\(name) requires --merge")
        }
        guard values["--force"] == nil || values["--check"] == nil else {
            throw Arguments.usage("--force and --check exclude each other")
        }
        if let side = values["--prefer"], side != "newest", side != "primary" {
            throw Arguments.usage("invalid --prefer \"\(side)\": expected newest or primary")
        }
        let prefixes: [[UInt8]] =
            values["--prefix"]?.utf8.dropLast().split(
                separator: 0, omittingEmptySubsequences: false
            ).map { Array($0) } ?? []
        guard values["--output"] != "", !prefixes.contains([]) else {
            throw Arguments.usage("--output and --prefix must not be empty")
        }
        (self.kind, self.values) = (kind, values)
        maximumLag = Int(
            try Arguments.number("--max-lag", in: values, 0.001...3600, 2, .seconds) * 1000)
        (rejoin.isDryRun, rejoin.merges) = (values["--dry-run"] != nil, values["--merge"] != nil)
        (rejoin.prefersNewest, rejoin.prefixes) = (values["--prefer"] == "newest", prefixes)
        rejoin.output = values["--output"] ?? rejoin.output
        rejoin.memoryBytes = Int(
            try Arguments.number(
                "--memory", in: values, 1e6...1e13, Double(rejoin.memoryBytes), .bytes))
    }

    static let usage: String = "usage: region status|switch|promote|rejoin"

    func run(_ arguments: Arguments) async throws(Complaint) -> ExitCode {
        do {
            let link: RegionLink = RegionLink(
                kind == .rejoin ? "the old primary" : "the cluster", try arguments.servers(),
                timeout: arguments.timeout)
            let status: ReplyFields = try link.status()
            let console: RegionConsole = RegionConsole(
                format: arguments.format, timeout: arguments.timeout)
            switch kind {
            case .status:
                try console.finish(
                    RegionStatusText(status).text(isBoxed: arguments.format == .table),
                    RegionStatusText(status).json)
            case .switch:
                try await RegionSwitch(
                    standby: link, primary: primary(status, arguments), maximumLag: maximumLag,
                    isForced: values["--force"] != nil, onlyChecks: values["--check"] != nil,
                    console: console
                ).run()
            case .promote:
                try await RegionPromotion(
                    standby: link, primary: primary(status, arguments),
                    isConfirmed: values["--yes"] != nil, console: console
                ).run()
            case .rejoin:
                try await RegionRejoin(
                    old: link, new: primary(status, arguments), options: rejoin,
                    newCluster: values["--primary"] == nil ? status.text("peer_cluster") : nil,
                    waits: values["--no-wait"] == nil, oldCluster: values["--old-cluster"],
                    console: console
                ).run()
            }
            return .success
        } catch {
            throw Complaint.known(error)
                ?? Complaint(
                    "region \(kind) has failed: \(error)",
                    error is SystemError ? .inputOutput : .failure)
        }
    }

    /// The other cluster, with this one's login and TLS unless the options say otherwise.
    private func primary(_ status: ReplyFields, _ own: Arguments) async throws -> RegionLink {
        let words: [String] = Self.primaryOptions.flatMap { name in
            values[name].map {
                [name == "--primary" ? "--endpoints" : name.replacing("primary-", with: ""), $0]
            } ?? []
        }
        var other: Arguments = try Arguments(parsing: words.map(\.word), environment: [:])
        if values["--primary"] == nil { other.endpoints = RegionStatusText(status).peerAddresses }
        if values["--primary-user"] == nil, other.user == "default" { other.user = own.user }
        other.password = other.password ?? own.password
        if var tls = own.tls {
            tls.authorities = other.tls?.authorities ?? tls.authorities
            (tls.certificate, tls.key) = (
                other.tls?.certificate ?? tls.certificate, other.tls?.key ?? tls.key
            )
            other.tls = tls
        }
        // A lost primary must not delay a promotion for long.
        if kind == .promote { other.endpoints = Array(other.endpoints.prefix(2)) }
        other.timeout = kind == .promote ? .seconds(1) : own.timeout
        return RegionLink(
            kind == .rejoin ? "the new primary" : "the primary",
            try await other.withAcceptedPassword().servers(), timeout: other.timeout)
    }
}

/// The output and the waits of the region commands.
struct RegionConsole {
    let format: Arguments.Format
    let timeout: Duration

    /// Writes a paragraph to standard error.
    func say(_ text: String) { Console.show(text.paragraph, to: .standardError) }

    func finish(_ text: String, _ json: JSON) throws {
        try Console.showResult(format == .json ? json.outputLine : text)
    }

    /// Polls for the timeout, but at least for `minimum`.
    /// - Returns: False if the condition was never met.
    func wait(atLeast minimum: Duration = .seconds(30), until isMet: () throws -> Bool) throws
        -> Bool
    {
        let end: ContinuousClock.Instant = .now + max(timeout, minimum)
        while try !isMet() {
            guard .now < end, !Task.isCancelled else { return false }
            Thread.pause(milliseconds: 10)
        }
        return true
    }
}
