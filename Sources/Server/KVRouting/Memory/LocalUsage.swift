// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Counts the keys of a node's own replicas once, also while two of them hold the same slots.
///
/// That happens when the target of a move has applied it and the source has not.
struct LocalUsage {
    private struct Replica {
        var measured: ReplicaUsage
        /// The slots and databases that it owns; nil while it starts.
        var owners: SlotOwners?
        /// What it has gained of slots that another replica holds too.
        var duplicate: MemorySize = MemorySize()
        /// Since when it has been behind without applying an entry, in milliseconds.
        var stalledSince: UInt64?
        var isStuck: Bool = false
    }

    /// Only looked up, or sorted.
    private var replicas: [GroupNumber: Replica] = [:]
    /// The pairs of replicas that own a slot in different epochs.
    private var overlaps: [(older: GroupNumber, newer: GroupNumber)] = []

    private static var stuckMilliseconds: UInt64 { 60_000 }

    var groups: [GroupNumber] { replicas.keys.sorted() }

    /// What a replica counts with.
    subscript(group: GroupNumber) -> ReplicaUsage? {
        guard let replica = replicas[group] else { return nil }
        var usage: ReplicaUsage = replica.measured
        if replica.isStuck {
            usage.role = .stuck
        } else if usage.role == .starting {
            return ReplicaUsage(group: group)
        } else if replica.duplicate != MemorySize() {
            (usage.size, usage.layout) = ((usage.size - replica.duplicate).atLeastZero, nil)
        }
        return usage
    }

    /// - Returns: True if the figures of other replicas may have changed too.
    mutating func record(_ usage: ReplicaUsage, owners: SlotOwners) -> Bool {
        let group: GroupNumber = usage.group
        var replica: Replica = replicas[group] ?? Replica(measured: usage)
        let growth: MemorySize =
            usage.size - (replica.owners == nil ? MemorySize() : replica.measured.size)
        let owners: SlotOwners? = usage.role == .starting ? nil : owners
        let hasMoved: Bool = owners != replica.owners
        if usage.index != replica.measured.index {
            (replica.stalledSince, replica.isStuck) = (nil, false)
        }
        (replica.measured, replica.owners) = (usage, owners)
        if hasMoved { findOverlaps(of: group, owners) }
        if overlaps.contains(where: { $0.older == group }) {
            replica.duplicate = (replica.duplicate + growth).atLeastZero
        } else if hasMoved {
            replica.duplicate = replica.duplicate + growth.atLeastZero
        }
        replicas[group] = replica
        if hasMoved { endDuplicates() }
        return hasMoved
    }

    mutating func remove(_ group: GroupNumber) {
        replicas[group] = nil
        findOverlaps(of: group, nil)
        endDuplicates()
    }

    /// Finds the replicas that are stuck. They will not free anything soon, so all of their keys count.
    /// - Returns: True if any figure may have changed.
    mutating func review(at now: UInt64, newest: [GroupNumber: ReplicaUsage]) -> Bool {
        var hasChanged: Bool = false
        for group in groups {
            guard let replica = replicas[group] else { continue }
            let isBehind: Bool =
                replica.measured.role == .starting
                || replica.measured.index < newest[group]?.index ?? 0
                || overlaps.contains { $0.older == group }
            guard isBehind || replica.stalledSince != nil else { continue }
            let since: UInt64 = replica.stalledSince ?? now
            let isStuck: Bool = isBehind && now >= since + Self.stuckMilliseconds
            replicas[group]?.stalledSince = isBehind ? since : nil
            replicas[group]?.isStuck = isStuck
            hasChanged = hasChanged || isStuck != replica.isStuck
        }
        if hasChanged { endDuplicates() }
        return hasChanged
    }

    private mutating func endDuplicates() {
        let sharing: [GroupNumber] = overlaps.filter { replicas[$0.older]?.isStuck != true }.flatMap
        { [$0.older, $0.newer] }
        for group in groups where !sharing.contains(group) {
            replicas[group]?.duplicate = MemorySize()
        }
    }

    private mutating func findOverlaps(of group: GroupNumber, _ owners: SlotOwners?) {
        overlaps.removeAll { $0.older == group || $0.newer == group }
        guard let owners else { return }
        let runs: [SlotOwners.Run] = (owners.runs + owners.databaseRuns).filter {
            $0.group == group
        }
        for other in groups where other != group {
            guard let theirs = replicas[other]?.owners else { continue }
            for run in runs {
                var slot: UInt16 = run.slots.lowerBound
                while slot <= run.slots.upperBound {
                    let its: SlotOwners.Run = theirs[slot]
                    let pair: (GroupNumber, GroupNumber) =
                        its.epoch < run.epoch ? (other, group) : (group, other)
                    if its.group == other, !overlaps.contains(where: { $0 == pair }) {
                        overlaps.append(pair)
                    }
                    slot = its.slots.upperBound + 1
                }
            }
        }
    }
}
