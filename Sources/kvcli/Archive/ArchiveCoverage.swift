// SPDX-License-Identifier: Apache-2.0

import KVArchive
import SwiftRaftJSON
import SwiftRaftPlatform

/// The times that a history can restore, as `list`, `verify` and `prune` show them.
struct ArchiveCoverage {
    let hasEnded: Bool
    private let ranges: [(from: String, to: String)]
    private let laggingGroups: [Int]

    init(_ archive: ArchivedHistory) {
        (hasEnded, laggingGroups) = (archive.hasEnded, archive.laggingGroups)
        ranges = archive.ranges.map { ($0.lowerBound.timeText, $0.upperBound.timeText) }
    }

    var text: String {
        var lines: [String] =
            ranges.isEmpty
            ? ["nothing can be restored"] : ranges.map { "restorable from \($0) to \($1)" }
        lines += laggingGroups.map {
            "later times cannot be restored, because the archive of group \($0) ends there"
        }
        if hasEnded {
            lines.append(
                "ended when the cluster stopped being the primary; later writes are not here")
        }
        return lines.map { "  \($0)\n" }.joined()
    }

    var fields: [(String, JSON)] {
        [
            ("ended", .bool(hasEnded)),
            (
                "ranges",
                .array(ranges.map { .object([("from", .string($0)), ("to", .string($1))]) })
            ),
            ("restorableUntil", .string(ranges.last?.to)),
            ("laggingGroups", .array(laggingGroups.map { .integer($0) })),
        ]
    }
}
