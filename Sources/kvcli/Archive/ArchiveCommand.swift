// SPDX-License-Identifier: Apache-2.0

import KVArchive
import SwiftRaftAdmin
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// The arguments of `kvcli archive`.
struct ArchiveCommand: Equatable {
    enum Destination: Equatable { case directory(String), file(String) }

    enum Action: Equatable {
        case list
        case search(CommandSearch, limit: Int)
        case verify
        /// The retention is in milliseconds.
        case prune(retention: Int64?, isDryRun: Bool)
        case restore(RestorePoint, Destination, memoryBytes: Int)
    }

    let action: Action
    let url: String
    /// The start of a cluster id.
    let cluster: String
    let epoch: UInt64?
    /// How long a failing request is repeated.
    private let retryMilliseconds: Int
    private let values: [String: String]

    private static let common: [String] = [
        "--cluster", "--epoch", "--archive-endpoint", "--archive-region",
        "--archive-credentials-file", "--archive-ca-cert-file", "--archive-proxy", "--archive-sse",
        "--archive-sse-kms-key-id", "--retry-for",
    ]
    private static let searching: [String] = ["--command", "--key", "--from", "--to", "--limit"]
    private static let restoring: [String] = [
        "--to-time", "--before", "--data-dir", "--output", "--resident-memory",
    ]
    private static let pruning: [String] = ["--retention", "--archive-retention", "--dry-run"]
    static let options: [String] = common + searching + restoring + pruning
    static let usage: String = "usage: archive list|verify|restore|prune URL"

    static let help: [(usage: String, summary: String)] = [
        ("archive list URL", "Show the times that an archive can restore."),
        ("  [--command NAME] [--key KEY]", "Find commands and their positions."),
        ("  [--from TIME] [--to TIME]", "Search only between these times."),
        ("  [--limit N]", "Show the first N commands (default: 100)."),
        ("archive verify URL", "Read all objects, and report gaps and damage."),
        (
            "archive restore URL --data-dir DIR",
            "Create a data directory for a new cluster, by default with the newest state. Run it again to resume."
        ),
        (
            "  [--to-time TIME]",
            "Restore the writes before this time: in Unix seconds, or with its zone."
        ),
        ("  [--before POSITION]", "Restore the writes before this command."),
        ("  [--output FILE]", "Write a backup file instead of a directory."),
        ("  [--resident-memory BYTES]", "Keep further values on disk (default: 1024mb)."),
        ("  [--cluster ID] [--epoch N]", "Choose a history. Also for list, verify and prune."),
        (
            "  [--retry-for SECONDS]",
            "Repeat a failing request for this long (default: 60; 0 for list)."
        ),
        (
            "  [--archive-endpoint URL]",
            "As for kvd. Also --archive-region, --archive-credentials-file, --archive-ca-cert-file, --archive-proxy and the two --archive-sse options."
        ),
        ("archive prune URL", "Delete expired objects, also from a full store."),
        ("  [--retention DURATION]", "Also delete what only restores to older times need."),
        ("  [--dry-run]", "Only show what would be deleted."),
    ]

    init(_ words: [String], _ values: [String: String]) throws(Complaint) {
        let options: [String: [String]] = [
            "list": Self.searching, "verify": [], "restore": Self.restoring, "prune": Self.pruning,
        ]
        guard let own = options[words[0]] else {
            throw Arguments.usage(Self.usage)
        }
        for name in values.keys.sorted() {
            guard (Self.common + own).contains(name) else {
                throw Arguments.usage("\(name) does not apply to archive \(words[0])")
            }
            guard values[name] != "" || ["--key", "--dry-run"].contains(name) else {
                throw Arguments.usage("\(name) needs a value")
            }
        }
        (url, self.values, cluster) = (words[1], values, values["--cluster"]?.lowercased() ?? "")
        epoch =
            values["--epoch"] == nil
            ? nil : UInt64(try Arguments.number("--epoch", in: values, 1...1e9, 1))
        switch words[0] {
        case "list":
            action = own.contains(where: values.keys.contains) ? try Self.search(values) : .list
        case "verify": action = .verify
        case "prune": action = try Self.prune(values)
        default: action = try Self.restore(values)
        }
        retryMilliseconds = Int(
            1000
                * (try Arguments.number(
                    "--retry-for", in: values, 0...86_400, action == .list ? 0 : 60, .seconds)))
    }

    var storeSettings: ObjectStoreSettings {
        var settings: ObjectStoreSettings = ObjectStoreSettings(
            endpoint: values["--archive-endpoint"], region: values["--archive-region"],
            credentialsFile: values["--archive-credentials-file"],
            caFile: values["--archive-ca-cert-file"],
            environment: Process.environment)
        (settings.proxy, settings.encryption, settings.kmsKeyID) = (
            values["--archive-proxy"], values["--archive-sse"], values["--archive-sse-kms-key-id"]
        )
        settings.retryPeriod = RetryPeriod(milliseconds: retryMilliseconds) {
            [retryMilliseconds] text in
            Console.complain("warning: \(text); retrying for up to \(retryMilliseconds / 1000) s")
        }
        return settings
    }

    private static func prune(_ values: [String: String]) throws(Complaint) -> Action {
        let names: [String] = ["--retention", "--archive-retention"].filter(values.keys.contains)
        let isDryRun: Bool = values["--dry-run"] != nil
        guard let name = names.first, let text = values[name] else {
            return .prune(retention: nil, isDryRun: isDryRun)
        }
        guard names.count == 1 else {
            throw Arguments.usage("give either --retention or --archive-retention")
        }
        // A deletion cannot be undone, so it does not guess what `6` or `6M` means.
        guard !["", "M"].contains(text.filter(\.isLetter)) else {
            throw Arguments.usage(
                "ambiguous \(name) \"\(text)\": use the unit s, m (minutes), h, d or w, such as 7d")
        }
        let seconds: Double = try Arguments.number(name, in: values, 1...315_360_000, 0, .seconds)
        return .prune(retention: Int64(1000 * seconds), isDryRun: isDryRun)
    }

    private static func search(_ values: [String: String]) throws(Complaint) -> Action {
        let (from, to): (Int64, Int64) = (
            try time("--from", in: values) ?? .min, try time("--to", in: values) ?? .max
        )
        guard from <= to else { throw Arguments.usage("--from is later than --to") }
        guard
            let search = CommandSearch(
                name: values["--command"], key: values["--key"].map { Array($0.utf8) },
                times: from...to)
        else {
            throw Arguments.usage(
                "invalid --command \"\(values["--command"] ?? "")\": expected a name such as FLUSHALL"
            )
        }
        return .search(
            search, limit: Int(try Arguments.number("--limit", in: values, 1...1e6, 100)))
    }

    private static func restore(_ values: [String: String]) throws(Complaint) -> Action {
        var point: RestorePoint =
            try time("--to-time", in: values).map(RestorePoint.time) ?? .latest
        if let text = values["--before"] {
            guard point == .latest else {
                throw Arguments.usage("give either --to-time or --before")
            }
            guard let position = ArchivePosition(text) else {
                throw Arguments.usage(
                    "invalid --before \"\(text)\": expected a position from archive list, such as 0:1234.0"
                )
            }
            point = .before(position)
        }
        let memory: Int = Int(
            try Arguments.number(
                "--resident-memory", in: values, 1_048_576...1e13, 1_073_741_824, .bytes))
        switch (values["--data-dir"], values["--output"]) {
        case (let path?, nil): return .restore(point, .directory(path), memoryBytes: memory)
        case (nil, let path?): return .restore(point, .file(path), memoryBytes: memory)
        default:
            throw Arguments.usage("archive restore needs either --data-dir DIR or --output FILE")
        }
    }

    private static func time(_ name: String, in values: [String: String]) throws(Complaint)
        -> Int64?
    {
        guard let text = values[name] else { return nil }
        guard let time = Timestamp(input: text) else {
            throw Arguments.usage(
                "invalid \(name) \"\(text)\": expected Unix seconds, or a time with its zone, such as 2026-11-21T12:00:00.250Z"
            )
        }
        return time.milliseconds
    }
}
