// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The bytes of one file.
struct SimulatedFile {
    enum Change {
        case write(offset: Int, [UInt8])
        case truncate(Int)
    }

    /// The contents that survive a power failure.
    var durable: [UInt8] = []
    /// The contents that the process reads through the page cache.
    var visible: [UInt8] = []
    /// The unsynced changes, in order.
    var pending: [Change] = []
    /// The ranges in which reads fail until they are written again.
    var unreadable: [Range<Int>] = []
    /// The range of each write in the last sync that wrote data. Writes of only zeros do not count as data.
    private(set) var synced: [Range<Int>] = []
    /// The byte ranges of the writes that recovery can prove were durable, so that it must report damage to them
    /// instead of assuming a torn write. They were synced before the last sync, or before the file was renamed. See
    /// ``LogAtlas``.
    private(set) var vouched: [Range<Int>] = []

    mutating func change(_ change: Change) {
        Self.apply(change, to: &visible)
        if !unreadable.isEmpty { rewrite(change) }
        pending.append(change)
    }

    mutating func sync() {
        // Apply the pending changes instead of copying `visible`. After a failed sync or a lost write, `visible` holds
        // bytes that must never become durable.
        var written: [Range<Int>] = []
        for change in pending {
            Self.apply(change, to: &durable)
            // `reduce` is used instead of `contains` because a loop without an early exit can be vectorized.
            guard case .write(let offset, let bytes) = change, bytes.reduce(0, |) != 0
            else { continue }
            written.append(offset..<offset + bytes.count)
        }
        pending.removeAll(keepingCapacity: true)
        guard !written.isEmpty else { return }
        vouched += synced
        synced = written
    }

    /// Records that the file was renamed. From now on, recovery must report damage to everything synced so far, and may
    /// not mistake it for a torn write.
    mutating func named() {
        vouched += synced
        synced = []
    }

    /// Clears the unreadable ranges that a change overwrites completely or truncates away.
    private mutating func rewrite(_ change: Change) {
        switch change {
        case .write(let offset, let bytes):
            let written = offset..<offset + bytes.count
            unreadable.removeAll {
                written.lowerBound <= $0.lowerBound && $0.upperBound <= written.upperBound
            }
        case .truncate(let size): unreadable.removeAll { $0.lowerBound >= size }
        }
    }

    static func apply(_ change: Change, to bytes: inout [UInt8]) {
        switch change {
        case .truncate(let size):
            if size < bytes.count { bytes.removeLast(bytes.count - size) }
            extend(&bytes, to: size)
        case .write(let offset, let new):
            extend(&bytes, to: offset)
            let overlap = min(bytes.count, offset + new.count)
            bytes.replaceSubrange(offset..<overlap, with: new)
        }
    }

    static func extend(_ bytes: inout [UInt8], to size: Int) {
        guard bytes.count < size else { return }
        bytes.append(contentsOf: repeatElement(0, count: size - bytes.count))
    }
}

// Power failures.
extension SimulatedFile {
    /// Simulates a power failure, keeping the unsynced changes that the policy allows.
    /// - Returns: Whether anything was lost.
    mutating func settle(_ policy: CrashPolicy, _ random: inout SplitMix64) -> Bool {
        var isLost = false
        if !pending.isEmpty {
            let prefix = policy.survivors(of: pending.count, &random)
            var longest = durable.count
            for (slot, change) in pending.enumerated() {
                let survives =
                    switch policy.survival {
                    case .nothing, .prefix, .everything: slot < prefix
                    case .anySubset: random.next(below: 2) == 0
                    }
                if survives {
                    Self.apply(change, to: &durable)
                    continue
                }
                isLost = true
                guard case .write(let offset, let bytes) = change else { continue }
                longest = max(longest, offset + bytes.count)
                // If the crash policy keeps a prefix of the unsynced changes, only the first write after that prefix
                // was in progress, so only that write can be torn.
                guard policy.survival == .anySubset || slot == prefix else { continue }
                if let torn = policy.tornSectors {
                    tear(offset, bytes, torn, policy.sectorLength, &random)
                }
            }
            if policy.growsLengths, random.next(below: 2) == 0 {
                Self.extend(&durable, to: longest)
            }
            pending.removeAll(keepingCapacity: true)
        }
        visible = durable
        return isLost
    }

    /// Tears a write: each of its sectors is written, left unchanged or, if the policy allows, filled with garbage.
    private mutating func tear(
        _ offset: Int, _ bytes: [UInt8], _ torn: CrashPolicy.TornSector, _ length: Int,
        _ random: inout SplitMix64
    ) {
        var start = offset
        while start < offset + bytes.count {
            let end = min(start / length * length + length, offset + bytes.count)
            switch random.next(below: 3) {
            case 0:
                let part = Array(bytes[start - offset..<end - offset])
                Self.apply(.write(offset: start, part), to: &durable)
            case 1 where torn == .garbage:
                let block = SimulatedDisk.sectorLength
                let first = start / block * block
                let count = (end - first + block - 1) / block * block
                Self.apply(.write(offset: first, Self.garbage(count, &random)), to: &durable)
            default: break
            }
            start = end
        }
    }

    /// Returns `count` random bytes, which stand in for corrupted data.
    static func garbage(_ count: Int, _ random: inout SplitMix64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        while bytes.count < count {
            let word = random.next()
            for shift in stride(from: UInt64(0), to: 64, by: 8) where bytes.count < count {
                bytes.append(UInt8(truncatingIfNeeded: word >> shift))
            }
        }
        return bytes
    }
}
