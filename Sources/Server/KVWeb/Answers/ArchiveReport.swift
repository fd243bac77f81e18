// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON

/// The figures of `--archive`. The lag and the restorable time are the cluster's; the rest is for the groups that this node leads.
package struct ArchiveReport: Sendable {
    /// In milliseconds.
    package var lag: UInt64 = 0
    package var snapshotAge: UInt64 = 0
    package var uploadInterval: UInt64 = 0
    /// The newest time to which the cluster can be restored, in milliseconds since the Unix epoch.
    package var restorableTime: UInt64?
    package var errors: Int = 0
    package var gaps: Int = 0
    package var damagedObjects: Int = 0
    package var problem: String?

    package init() {}

    /// The `archive` of `GET /v1/cluster`.
    var json: JSON {
        .object([
            ("lagMs", .integer(lag)), ("snapshotAgeMs", .integer(snapshotAge)),
            ("uploadIntervalMs", .integer(uploadInterval)),
            ("restorableTimeMs", .integer(restorableTime)),
            ("gaps", .integer(gaps)),
            ("damagedObjects", .integer(damagedObjects)), ("problem", .string(problem)),
        ])
    }

    func writeMetrics(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_archive_lag_seconds",
            "Age of the oldest write that the archive may be unable to restore.",
            nanoseconds: lag &* 1_000_000)
        out.add(
            .gauge, "kv_archive_restorable_timestamp_seconds",
            "The newest time to which the cluster can be restored.",
            nanoseconds: (restorableTime ?? 0) &* 1_000_000)
        out.add(
            .gauge, "kv_archive_upload_interval_seconds", "The time between uploads of the log.",
            nanoseconds: uploadInterval &* 1_000_000)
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
