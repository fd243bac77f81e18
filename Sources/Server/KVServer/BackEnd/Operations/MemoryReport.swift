// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// The figures behind `MEMORY STATS`, `MEMORY DOCTOR` and `MEMORY MALLOC-STATS`, in bytes.
struct MemoryReport {
    private let store: KVStore.Statistics
    private let resident: Int
    private let peak: Int
    private let clients: Int
    private let limit: Int?

    init(_ store: KVStore.Statistics, _ process: ProcessDescription, clients: Int, limit: Int?) {
        self.store = store
        self.clients = clients
        self.limit = limit
        resident = process.residentBytes?() ?? store.allocatedBytes
        peak = max(resident, process.services.usage?().peakResidentBytes ?? 0)
    }

    /// The fields that `INFO memory` has in addition to the byte counts of the store and the clients.
    var infoLines: [(name: String, value: String)] {
        [
            ("used_memory", String(resident)), ("used_memory_human", Self.text(of: resident)),
            ("used_memory_rss", String(resident)),
            ("used_memory_rss_human", Self.text(of: resident)),
            ("used_memory_peak", String(peak)), ("used_memory_peak_human", Self.text(of: peak)),
            ("used_memory_overhead", String(overhead)),
            ("maxmemory_human", Self.text(of: limit ?? 0)),
        ]
    }

    func appendStatistics(with writer: ReplyWriter, to out: inout [UInt8]) {
        let counts: KeyValuePairs<String, Int> = [
            "peak.allocated": peak, "total.allocated": resident, "clients.normal": clients,
            "overhead.total": overhead, "keys.count": store.keys,
            "keys.bytes-per-key": store.keys == 0 ? 0 : store.allocatedBytes / store.keys,
            "dataset.bytes": store.datasetBytes, "allocator.allocated": store.allocatedBytes,
        ]
        writer.beginMap(counts.count + 2, to: &out)
        for (name, count) in counts {
            writer.bulk(name, to: &out)
            writer.integer(Int64(count), to: &out)
        }
        writer.bulk("dataset.percentage", to: &out)
        writer.double(100 * Double(store.datasetBytes) / Double(max(1, resident)), to: &out)
        writer.bulk("peak.percentage", to: &out)
        writer.double(100 * Double(resident) / Double(max(1, peak)), to: &out)
    }

    var allocatorText: String {
        """
        Resident: \(resident) bytes
        Allocated by the store: \(store.allocatedBytes) bytes
        Held for clients: \(clients) bytes
        Code, log cache and free memory: \(max(0, resident - store.allocatedBytes - clients)) bytes

        """
    }

    var advice: String {
        var findings: [String] = []
        if let limit, store.datasetBytes >= limit - limit / 10 {
            findings.append(
                "The data takes \(Self.text(of: store.datasetBytes)) of the \(Self.text(of: limit)) that maxmemory allows.\n"
                    + "Delete keys, set TTLs or raise the limit.\n")
        }
        if clients > max(64 << 20, store.allocatedBytes / 2) {
            findings.append(
                "Clients hold \(Self.text(of: clients)).\nCLIENT LIST shows each client's buffers.\n"
            )
        }
        let unaccounted: Int = resident - store.allocatedBytes - clients
        if unaccounted > max(256 << 20, store.allocatedBytes) {
            findings.append(
                "\(Self.text(of: unaccounted)) of the process are neither data nor client buffers.\n"
                    + "MEMORY PURGE returns free memory to the system.\n")
        }
        return findings.isEmpty
            ? "This member has no detectable memory problem.\n" : findings.joined(separator: "\n")
    }

    private var overhead: Int { max(0, resident - store.datasetBytes) }

    /// Formats a size as Redis does: `512B`, `1.50K`.
    static func text(of bytes: Int) -> String {
        for (shift, unit) in [(40, "T"), (30, "G"), (20, "M"), (10, "K")] where bytes >> shift > 0 {
            return decimal(UInt64(bytes), over: 1 << shift, places: 2) + unit
        }
        return "\(bytes)B"
    }
}
