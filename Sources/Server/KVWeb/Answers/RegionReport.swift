// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
internal import SwiftRaftJSON

/// Presents a cluster's role among regions as metrics and as JSON.
struct RegionReport {
    let status: RegionStatus

    var json: JSON {
        .object([
            ("state", .string(status.record.phase.rawValue)),
            ("epoch", .integer(status.record.epoch)),
            ("lagMs", .integer(status.lag)), ("problem", .string(status.problem)),
        ])
    }

    func write(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_region_info", "The cluster's role among regions.",
            [([("state", status.record.phase.rawValue)], "1")])
        out.add(
            .gauge, "kv_region_epoch", "The epoch of the data. It rises with every promotion.",
            status.record.epoch)
        out.add(
            "kv_region_has_problem", "1 if kvcli region status reports a problem, else 0.",
            status.problem != nil)
        guard let lag = status.lag else { return }
        out.add(
            .gauge, "kv_standby_lag_seconds", "How far the standby's data is behind its primary.",
            nanoseconds: UInt64(clamping: min(lag, 1 << 43)) * 1_000_000)
    }
}
