// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import SwiftRaftAdmin
import SwiftRaftNumerics

/// Adds up the memory that an import needs on each node, and compares it with the cluster's limits.
struct CapacityCheck {
    private struct Usage {
        var datasetBytes: Int = 0
        var keyBytes: Int = 0
        /// The data before the batch, plus the batch. A member counts a command's whole length before it admits it.
        var reservedBytes: Int = 0
        var peakBytes: Int = 0
        var peakKeyBytes: Int = 0

        /// - Parameter share: The fraction of the command's data that goes to this node.
        mutating func add(_ growth: ScratchStore.Growth, sentBytes: Int, share: Double) {
            func part(_ bytes: Int) -> Int { Int(share * Double(bytes)) }
            datasetBytes += part(growth.datasetBytes)
            keyBytes += part(growth.keyBytes)
            reservedBytes += max(part(growth.datasetBytes), part(sentBytes))
            peakBytes = max(peakBytes, reservedBytes + ownBytes)
            peakKeyBytes = max(peakKeyBytes, keyBytes + ownBytes)
        }
    }

    private let limits: TargetLimits
    /// In the order of the nodes in `limits`.
    private var usage: [Usage]
    private var batch: BatchSize = BatchSize()
    private var largestBatch: (bytes: Int, command: String) = (0, "")

    /// For the key of ``ImportLock``, and the header of a transaction.
    private static let ownBytes: Int = 256

    init(_ limits: TargetLimits) {
        self.limits = limits
        usage = limits.nodes.map { _ in Usage() }
    }

    mutating func add(_ command: [[UInt8]], database: Int, growth: ScratchStore.Growth) {
        if !ImportBatch.isTooLargeToQueue(command) { batch.add(command, database: database) }
        if batch.queuedBytes > largestBatch.bytes {
            largestBatch = (batch.queuedBytes, command.summary)
        }
        let use: SlotUse = usage.count > 1 ? SlotUse(command, database: database) : .none
        for (index, node) in limits.nodes.enumerated() {
            let share: Double = node.groups.map { Self.share(of: use, in: $0) } ?? 1
            usage[index].add(growth, sentBytes: BatchSize.bytes(of: command), share: share)
            if use == .flushes, command[0].keyword == "FLUSHALL" {
                (usage[index].datasetBytes, usage[index].keyBytes) = (0, 0)
            }
        }
        guard batch.isFull || ImportLock.isAffected(by: command) else { return }
        batch = BatchSize()
        for index in usage.indices { usage[index].reservedBytes = usage[index].datasetBytes }
    }

    /// The fraction of a command's data that goes to some groups. Keys in several slots count as spread evenly.
    private static func share(of use: SlotUse, in groups: [GroupList.Group]) -> Double {
        guard case .slot(let slot) = use else {
            return Double(groups.flatMap(\.slots).reduce(0) { $0 + $1.count })
                / Double(KeySlot.count)
        }
        let database: Int = Int(DatabaseSlot.database(of: slot))
        return groups.contains {
            $0.databases.contains(database) || $0.slots.contains { $0 ~= Int(slot) }
        } ? 1 : 0
    }

    /// What does not fit, and the option of kvd to raise; nil if everything fits.
    var shortage: (reason: String, option: String)? {
        func text(_ needed: Int, _ purpose: String, _ holder: String, _ limit: Int) -> String {
            "the import needs \(needed.counting("byte")) \(purpose), but \(holder) allows \(limit.grouped)"
        }
        for (node, used) in zip(limits.nodes, usage) {
            if used.peakBytes > node.datasetBytes {
                return (
                    text(used.peakBytes, "for data", node.name, node.datasetBytes), "--max-memory"
                )
            }
            if used.peakKeyBytes > node.keyBytes {
                return (
                    text(used.peakKeyBytes, "for keys", node.name, node.keyBytes),
                    "--resident-memory"
                )
            }
        }
        guard largestBatch.bytes > limits.queuedBytes else { return nil }
        return (
            text(
                largestBatch.bytes, "to queue \(largestBatch.command)", "a member",
                limits.queuedBytes),
            "--client-memory to four times the need"
        )
    }
}
