// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Adds up the memory that an import needs in each group, and compares it with the cluster's limits.
struct CapacityCheck {
    private struct Usage {
        var datasetBytes: Int = 0
        var keyBytes: Int = 0
        /// The data before the batch, plus the batch. A member counts a command's whole length before it admits it.
        var reservedBytes: Int = 0
        var peakBytes: Int = 0
        var peakKeyBytes: Int = 0
    }

    private let limits: TargetLimits
    /// In the order of the groups in `limits`.
    private var usage: [Usage]
    private var batch: BatchSize = BatchSize()
    private var largestBatch: (bytes: Int, command: String) = (0, "")

    /// For the key of ``ImportLock``, and the header of a transaction.
    private static let ownBytes: Int = 256

    init(_ limits: TargetLimits) {
        self.limits = limits
        usage = limits.groups.map { _ in Usage() }
    }

    mutating func add(_ command: [[UInt8]], database: Int, growth: ScratchStore.Growth) {
        batch.add(command, database: database)
        if batch.queuedBytes > largestBatch.bytes {
            largestBatch = (batch.queuedBytes, command.summary)
        }
        let use: SlotUse = usage.count > 1 ? SlotUse(command) : .slot(0)
        if case .slot(let slot) = use {
            let owner: Int = limits.groups.firstIndex { $0.slots.contains { $0 ~= Int(slot) } } ?? 0
            Self.add(growth, sentBytes: BatchSize.bytes(of: command), to: &usage[owner])
        } else if use == .flushes {
            for index in usage.indices {
                (usage[index].datasetBytes, usage[index].keyBytes) = (0, 0)
            }
        }
        guard batch.isFull || ImportLock.isAffected(by: command) else { return }
        batch = BatchSize()
        for index in usage.indices { usage[index].reservedBytes = usage[index].datasetBytes }
    }

    private static func add(_ growth: ScratchStore.Growth, sentBytes: Int, to usage: inout Usage) {
        usage.datasetBytes += growth.datasetBytes
        usage.keyBytes += growth.keyBytes
        usage.reservedBytes += max(growth.datasetBytes, sentBytes)
        usage.peakBytes = max(usage.peakBytes, usage.reservedBytes + ownBytes)
        usage.peakKeyBytes = max(usage.peakKeyBytes, usage.keyBytes + ownBytes)
    }

    /// What does not fit, and the option of kvd to raise; nil if everything fits.
    var shortage: (reason: String, option: String)? {
        func text(_ needed: Int, _ purpose: String, _ holder: String, _ limit: Int) -> String {
            "the import needs \(needed.counting("byte")) \(purpose), but \(holder) allows \(limit.grouped)"
        }
        for (group, used) in zip(limits.groups, usage) {
            if used.peakBytes > group.datasetBytes {
                return (
                    text(used.peakBytes, "for data", group.name, group.datasetBytes), "--max-memory"
                )
            }
            if used.peakKeyBytes > group.keyBytes {
                return (
                    text(used.peakKeyBytes, "for keys", group.name, group.keyBytes),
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
