// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Writes the metrics of scrubs and repairs, for all replicas of a node together.
struct DiskMetrics {
    let replicas: [DiskHealth]

    func write(to out: inout MetricsWriter) {
        func sum(_ figure: (DiskHealth) -> Int) -> Int { replicas.reduce(0) { $0 + figure($1) } }
        out.add(
            .gauge, "raft_scrub_age_seconds",
            "Time since the last full scrub of the replica for which that is longest.",
            nanoseconds: replicas.map(\.scrubAge.nanoseconds).max() ?? 0)
        out.add(
            "raft_scrub_running", "1 if a full scrub is running, else 0.",
            replicas.contains { $0.scrubPercent != nil })
        out.add(
            .counter, "raft_scrub_read_bytes_total", "Bytes that scrubs have read.",
            sum(\.scrubbedBytes))
        out.add(
            .counter, "raft_damage_found_total",
            "Damaged values, snapshots and log segments that were found.", sum(\.foundCount))
        out.add(
            .counter, "raft_damage_repaired_total", "Findings of damage that were repaired.",
            sum(\.repairedCount))
        out.add(
            .gauge, "raft_damage_unrepaired", "Findings of damage that are not repaired yet.",
            sum { $0.repairingCount + $0.unrepairedCount })
        out.add(
            .counter, "raft_repair_sent_bytes_total",
            "Bytes of values sent to repair other members.", sum(\.sentBytes))
    }
}
