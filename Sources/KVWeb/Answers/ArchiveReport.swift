// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

/// The figures of `--archive`, for the groups that this node leads.
package struct ArchiveReport: Sendable {
    /// In milliseconds.
    package var lag: UInt64 = 0
    package var snapshotAge: UInt64 = 0
    package var errors: Int = 0
    package var gaps: Int = 0
    package var damagedObjects: Int = 0
    package var problem: String?

    package init() {}

    /// The `archive` of `GET /v1/cluster`.
    var json: JSON {
        .object([
            ("lagMs", .integer(lag)), ("snapshotAgeMs", .integer(snapshotAge)),
            ("gaps", .integer(gaps)),
            ("damagedObjects", .integer(damagedObjects)), ("problem", .string(problem)),
        ])
    }

    func writeMetrics(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_archive_lag_seconds", "How far the archive is behind the log.",
            nanoseconds: lag &* 1_000_000)
        out.add(
            .gauge, "kv_archive_snapshot_age_seconds", "Age of the newest archived snapshot.",
            nanoseconds: snapshotAge &* 1_000_000)
        out.add(.counter, "kv_archive_errors_total", "Failed operations on the archive.", errors)
        out.add(.gauge, "kv_archive_gaps", "Periods that the archive cannot restore.", gaps)
        out.add(
            .gauge, "kv_archive_damaged_objects", "Damaged or missing objects in the archive.",
            damagedObjects)
    }
}
