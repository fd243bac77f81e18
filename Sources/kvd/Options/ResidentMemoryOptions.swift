// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft

/// `--resident-memory` and `--value-cache`, and the sizes of the buffers that follow from them.
///
/// The transport's queues need no size of their own, because the append messages and forwarded commands in flight bound them.
struct ResidentMemoryOptions: Equatable {
    /// The limit on the resident memory of the process, in bytes.
    let limit: Int
    /// The most memory for cached values; nil for all that is free.
    let cacheBytes: Int?
    /// Whether the eviction policy applies at the limit on keys.
    let evictsKeys: Bool

    static let names: [String] = ["resident-memory", "value-cache"]
    private static let smallestLimit: Int = 64 << 20

    /// - Returns: nil if there is no limit.
    init?(_ settings: Settings) throws(OptionsError) {
        let setting: Setting? = settings["resident-memory"]
        // As for --max-memory, 0 means no limit.
        guard let setting, case let limit = try setting.bytes(in: 0...(1 << 50)), limit > 0 else {
            if let evicts = settings["evict-at-key-limit"], try evicts.truth() {
                throw evicts.error("needs --resident-memory; without it, there is no limit on keys")
            }
            guard let cache = settings["value-cache"] else { return nil }
            throw cache.error("needs --resident-memory; without it, all values stay in memory")
        }
        guard limit >= Self.smallestLimit else {
            throw setting.error("\(setting.value) is too small: expected at least 64mi")
        }
        self.limit = limit
        cacheBytes = try settings["value-cache"]?.bytes(in: 0...limit)
        evictsKeys = try settings["evict-at-key-limit"]?.truth() ?? false
    }

    /// The flags that give another process the same options.
    var flags: [String] {
        ["--resident-memory", "\(limit)"] + (cacheBytes.map { ["--value-cache", "\($0)"] } ?? [])
    }

    /// What is left when the keys have their half, and the program its 24 MiB. It is scarce only near the smallest limit.
    private var spareBytes: Int { limit / 2 - 24 << 20 }

    /// The free memory that malloc may keep in each arena.
    var idleBytes: Int { min(64 << 20, limit / 16, spareBytes / 5) }

    /// Reduces a gateway's buffers, and sets its limit on keys.
    func fit(_ gateway: inout GatewayOptions) {
        gateway.maximumInFlightBytes = min(gateway.maximumInFlightBytes, limit / 32)
        gateway.historyBytes = min(gateway.historyBytes, limit / 64)
        gateway.dataset.maximumKeyBytes = limit / 2
        gateway.dataset.evictsAtKeyLimit = evictsKeys
    }

    /// Keeps the replies in files that would take a noticeable part of the limit.
    func spooler(in directory: String) -> ReplySpooler {
        ReplySpooler(
            in: POSIXFileSystem(directory: directory), thresholdBytes: max(2 << 20, limit / 32))
    }

    /// Reduces the log buffers of a member.
    /// - Parameter count: The number of members that share the memory.
    func fit(_ options: inout ReplicaOptions, among count: Int) {
        func reduce(_ bytes: inout Int, toPart divisor: Int) {
            bytes = min(bytes, max(512 << 10, limit / divisor / count))
        }
        options.windowBytes = min(options.windowBytes, spareBytes / 8)
        reduce(&options.windowBytes, toPart: 32)
        reduce(&options.unappliedBytes, toPart: 16)
        reduce(&options.core.unwrittenBytes, toPart: 32)
        reduce(&options.core.inflightBytes, toPart: 64)
        reduce(&options.forwardBytes, toPart: 64)
    }
}
