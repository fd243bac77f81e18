// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVCLISupport
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// The arguments of `kvcli archive`.
struct ArchiveCommand: Equatable {
    enum Destination: Equatable { case directory(String), file(String) }

    enum Action: Equatable {
        case list
        case search(CommandSearch, limit: Int)
        case verify
        case restore(RestorePoint, Destination, memoryBytes: Int)
    }

    let action: Action
    let url: String
    /// The start of a cluster id.
    let cluster: String
    let epoch: UInt64?
    private let values: [String: String]

    private static let common: [String] = [
        "--cluster", "--epoch", "--archive-endpoint", "--archive-region",
        "--archive-credentials-file", "--archive-ca-cert-file",
    ]
    private static let searching: [String] = ["--command", "--key", "--from", "--to", "--limit"]
    private static let restoring: [String] = [
        "--to-time", "--before", "--data-dir", "--output", "--resident-memory",
    ]
    static let options: [String] = common + searching + restoring
    static let usage: String = "usage: archive list|verify|restore URL"

    static let help: [(usage: String, summary: String)] = [
        ("archive list URL", "Show the times that an archive can restore."),
        ("  [--command NAME] [--key KEY]", "Find commands and their positions."),
        ("  [--from TIME] [--to TIME]", "Search only between these RFC 3339 times."),
        ("  [--limit N]", "Show the first N commands (default: 100)."),
        ("archive verify URL", "Read all objects, and report gaps and damage."),
        (
            "archive restore URL --data-dir DIR",
            "Create a data directory for a new cluster, by default with the newest state."
        ),
        ("  [--to-time TIME]", "Restore the writes before this time."),
        ("  [--before POSITION]", "Restore the writes before this command."),
        ("  [--output FILE]", "Write a backup file instead of a directory."),
        ("  [--resident-memory BYTES]", "Keep further values on disk (default: 1024mb)."),
        ("  [--cluster ID] [--epoch N]", "Choose a history. Also for list and verify."),
        (
            "  [--archive-endpoint URL]",
            "As for kvd. Also --archive-region, --archive-credentials-file and --archive-ca-cert-file."
        ),
    ]

    init(_ words: [String], _ values: [String: String]) throws(Complaint) {
        guard let own = ["list": Self.searching, "verify": [], "restore": Self.restoring][words[0]]
        else {
            throw Arguments.usage(Self.usage)
        }
        for name in values.keys.sorted() {
            guard (Self.common + own).contains(name) else {
                throw Arguments.usage("\(name) does not apply to archive \(words[0])")
            }
            guard values[name] != "" || name == "--key" else {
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
        default: action = try Self.restore(values)
        }
    }

    var storeSettings: ObjectStoreSettings {
        ObjectStoreSettings(
            endpoint: values["--archive-endpoint"], region: values["--archive-region"],
            credentialsFile: values["--archive-credentials-file"],
            caFile: values["--archive-ca-cert-file"],
            environment: Process.environment)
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
        guard let time = Timestamp(parsing: text) else {
            throw Arguments.usage(
                "invalid \(name) \"\(text)\": expected a time with its zone, such as 2026-11-21T12:00:00.250Z"
            )
        }
        return time.milliseconds
    }
}
