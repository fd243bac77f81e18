// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// The figures behind `INFO memory` and the subcommands of `MEMORY`, in bytes.
///
/// As in Redis, `used_memory` is what `maxmemory` limits. In kvd that is only the data, so no part of it is overhead.
package struct MemoryReport {
    let store: KVStore.Statistics
    private let upkeep: StoreUpkeep
    private let used: Int
    private let peak: (bytes: Int, time: Int64)
    private let resident: Int
    private let peakResident: Int
    private let clients: Int
    /// The values that clients are receiving without a copy, and those of them that the store has dropped.
    private let lent: (all: Int, orphaned: Int)
    private let scripts: (cached: Int, libraries: Int)
    private let limit: Int?

    /// Measures the member, and records a new peak.
    init(
        _ member: MemberState, _ store: borrowing KVStore, _ memory: ClientMemory,
        _ dataLimit: DataLimit
    ) {
        let (process, node): (ProcessDescription, NodeFigures) = (
            member.options.process, NodeFigures(member, store)
        )
        (self.store, upkeep) = (node.data, node.upkeep)
        used = member.usedMemory(store)
        member.diagnostics.trends.note(usedMemory: used, atSecond: member.clientTime / 1000)
        peak = member.diagnostics.trends.peak
        resident = process.residentBytes?() ?? node.data.allocatedBytes
        peakResident = member.diagnostics.trends.peakResident(
            current: resident, at: member.now, process.services.peakResidentBytes)
        (clients, lent) = (memory.heldBytes, (memory.loans.lentBytes, memory.loans.orphanedBytes))
        scripts = (store.scriptFigures.bytes, store.libraryFigures.bytes)
        limit = dataLimit.reported
    }

    /// The memory of the store's allocator: the slabs that are in use, and all that it holds.
    private var active: Int { store.allocatedBytes + upkeep.fragmentedBytes }
    private var held: Int { active + upkeep.idleBytes }

    /// Pairs of sizes that Redis reports as a ratio and a difference, with their names in `INFO` and `MEMORY STATS`.
    private var comparisons: [(info: String, stats: String, size: Int, base: Int)] {
        [
            ("allocator_frag", "allocator-fragmentation", active, store.allocatedBytes),
            ("allocator_rss", "allocator-rss", held, active),
            ("rss_overhead", "rss-overhead", resident, held),
            ("mem_fragmentation", "fragmentation", resident, used),
        ]
    }

    var infoLines: InfoLines {
        var lines: InfoLines = InfoLines()
        lines.add("used_memory", bytes: used)
        lines.add("used_memory_rss", bytes: resident)
        lines.add("used_memory_rss_peak", peakResident)
        lines.add("used_memory_peak", bytes: peak.bytes)
        lines.add("used_memory_peak_time", peak.time)
        lines.add("used_memory_peak_perc", 100 * used, over: peak.bytes, unit: "%")
        lines.addZeros("used_memory_overhead", "used_memory_startup", "mem_not_counted_for_evict")
        lines.add("used_memory_store", store.allocatedBytes)
        lines.add("used_memory_dataset", store.datasetBytes)
        lines.add("maxmemory", bytes: limit ?? 0)
        lines.add("used_memory_dataset_perc", "100.00%")
        lines.add("allocator_allocated", store.allocatedBytes)
        lines.add("allocator_active", active)
        lines.add("allocator_resident", held)
        for (name, _, size, base) in comparisons {
            lines.add(name + "_ratio", size, over: max(1, base))
            lines.add(name + "_bytes", size - base)
        }
        lines.add("mem_allocator", "kvd-slab")
        lines.add("mem_overhead_db_hashtable_rehashing", upkeep.resizingBytes)
        lines.add("active_defrag_running", flag: upkeep.isCompacting)
        lines.add("lazyfree_pending_objects", upkeep.deferredFreeCount)
        lines.add("used_memory_scripts", bytes: scripts.cached + scripts.libraries)
        lines.add("used_memory_scripts_eval", scripts.cached)
        lines.add("used_memory_functions", scripts.libraries)
        // The heap of a script ends with its call.
        lines.add("used_memory_lua", bytes: 0)
        lines.add("used_memory_vm_total", bytes: 0)
        lines.addZeros("used_memory_vm_eval", "used_memory_vm_functions")
        lines.add("mem_clients_normal", clients)
        lines.add("mem_clients_normal_shared", lent.all)
        lines.add("mem_clients_normal_unshared", lent.orphaned)
        // Replication and slot moves go through the Raft log, and have no buffers of their own.
        lines.addZeros(
            "allocator_muzzy", "mem_replication_backlog", "mem_total_replication_buffers",
            "mem_replica_full_sync_buffer", "mem_clients_slaves", "mem_aof_buffer",
            "mem_cluster_slot_migration_output_buffer", "mem_cluster_slot_migration_input_buffer",
            "mem_cluster_slot_migration_input_buffer_peak")
        return lines
    }

    func appendStatistics(
        of databases: [DatabaseFigures], with writer: ReplyWriter, to out: inout [UInt8]
    ) {
        let counts: KeyValuePairs<String, Int> = [
            "peak.allocated": peak.bytes, "total.allocated": used, "startup.allocated": 0,
            "replication.backlog": 0, "replica.fullsync.buffer": 0, "clients.slaves": 0,
            "clients.normal": clients, "clients.normal.shared": lent.all,
            "clients.normal.unshared": lent.orphaned, "aof.buffer": 0, "lua.caches": scripts.cached,
            "functions.caches": scripts.libraries, "script.VMs": 0,
            "overhead.db.hashtable.lut": upkeep.tableBytes,
            "overhead.db.hashtable.rehashing": upkeep.resizingBytes, "overhead.total": 0,
            "db.dict.rehashing.count": upkeep.resizingCount, "keys.count": store.keys,
            "keys.bytes-per-key": store.keys == 0 ? 0 : used / store.keys,
            "dataset.bytes": store.datasetBytes, "allocator.allocated": store.allocatedBytes,
            "allocator.active": active, "allocator.resident": held, "allocator.muzzy": 0,
        ]
        func append(_ name: String, _ count: Int) {
            writer.bulk(name, to: &out)
            writer.integer(Int64(count), to: &out)
        }
        func append(_ name: String, _ size: Int, over base: Int) {
            writer.bulk(name, to: &out)
            writer.double(Double(size) / Double(max(1, base)), to: &out)
        }
        writer.beginMap(counts.count + databases.count + 2 + 2 * comparisons.count, to: &out)
        for (name, count) in counts { append(name, count) }
        for database in databases {
            var (keys, ttls): (KVStore.Statistics, KVStore.Statistics) = (.init(), .init())
            (keys.keys, ttls.keysWithDeadline) = (database.keys, database.keysWithDeadline)
            writer.bulk("db.\(database.database)", to: &out)
            writer.beginMap(2, to: &out)
            append("overhead.hashtable.main", keys.datasetBytes)
            append("overhead.hashtable.expires", ttls.datasetBytes)
        }
        append("dataset.percentage", 100, over: 1)
        append("peak.percentage", 100 * used, over: peak.bytes)
        for (_, name, size, base) in comparisons {
            append(name == "fragmentation" ? name : name + ".ratio", size, over: base)
            append(name + ".bytes", size - base)
        }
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
        if let limit, used >= limit - limit / 10 {
            findings.append(
                "The data takes \(Self.text(of: used)) of the \(Self.text(of: limit)) that maxmemory allows.\n"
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

    /// Formats a size as Redis does: `512B`, `1.50K`.
    package static func text(of bytes: Int) -> String {
        for (shift, unit) in [(40, "T"), (30, "G"), (20, "M"), (10, "K")] where bytes >> shift > 0 {
            return decimal(UInt64(bytes), over: 1 << shift, places: 2) + unit
        }
        return "\(bytes)B"
    }
}
