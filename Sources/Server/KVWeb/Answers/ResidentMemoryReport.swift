// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
package import Raft
internal import SwiftRaftJSON

/// The figures of `--resident-memory`, for the metrics and the dashboard.
package struct ResidentMemoryReport: Sendable {
    /// nil if the member keeps all data in memory.
    package var limit: Int?
    /// The limit on keys, which another member may have set; nil if there is none.
    package var keyLimit: Int?
    package var values: ValueStatistics = ValueStatistics()

    /// The `residentMemory` of `GET /v1/cluster`; nil without a limit.
    func json(keyBytes: Int) -> JSON? {
        guard let limit else { return nil }
        let fields: [(name: String, value: JSON)] = [
            ("limit", .integer(limit)), ("keyBytes", .integer(keyBytes)),
            ("keyLimit", .integer(keyLimit)), ("valueBytes", .integer(values.usage.cachedBytes)),
            ("coldBytes", .integer(values.usage.coldBytes)),
            ("fileBytes", .integer(values.fileBytes)), ("hits", .integer(values.usage.hits)),
            ("misses", .integer(values.usage.misses)), ("loads", .integer(values.loadTimes.count)),
            ("loadNs", .integer(values.loadTimes.nanoseconds)),
        ]
        return .object(fields)
    }

    func writeMetrics(keyBytes: Int, to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_resident_memory_limit_bytes",
            "The resident-memory limit, in bytes; 0 if there is none.", limit ?? 0)
        out.add(
            .gauge, "kv_resident_key_bytes",
            "Memory of the keys as counted against their limit, in bytes.", keyBytes)
        out.add(
            .gauge, "kv_resident_key_limit_bytes",
            "The limit on the memory of keys, in bytes; 0 if there is none.", keyLimit ?? 0)
        out.add(
            .gauge, "kv_resident_value_bytes",
            "Memory of the values that can move to disk, in bytes.",
            values.usage.cachedBytes)
        out.add(
            .gauge, "kv_cold_value_bytes", "Size of the values that are only on disk, in bytes.",
            values.usage.coldBytes)
        out.add(
            .counter, "kv_value_hits_total", "Commands that found their values in memory.",
            values.usage.hits)
        out.add(
            .counter, "kv_value_misses_total", "Commands that needed a value from disk.",
            values.usage.misses)
        out.add(
            "kv_value_load_duration_seconds", "Time to load a value in the background.",
            DurationTotals().adding(values.loadTimes))
        out.add(
            .counter, "kv_value_blocking_loads_total",
            "Values that were read while the event loop waited.", values.blockingLoads)
        out.add(
            .gauge, "kv_value_file_bytes", "Size of the value files, in bytes.", values.fileBytes)
        out.add(
            .gauge, "kv_value_file_live_bytes",
            "The part of the value files that is in use, in bytes.",
            values.liveBytes)
        out.add(
            .counter, "kv_value_written_bytes_total", "Bytes appended to value files.",
            values.writtenBytes)
        out.add(
            .counter, "kv_value_compacted_bytes_total", "Bytes that compaction has copied.",
            values.compactedBytes)
    }
}
