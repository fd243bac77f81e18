// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// The number of a Raft group in a sharded cluster. Data groups count from 1, and numbers are never reused.
package typealias GroupNumber = UInt16

extension GroupNumber {
    /// The group that every node belongs to. It holds the ``ClusterMap``, and all data until that has moved out.
    package static var directory: GroupNumber { 0 }
    /// Any other group, in a store's own record of its slots.
    static var elsewhere: GroupNumber { .max }
}

/// Consecutive slots.
package typealias SlotRange = ClosedRange<UInt16>

/// The slot that a request is for, and the epoch in which the sender believes that the group owns the slot.
///
/// A group refuses a request from any other epoch. So once it has refused one request, it refuses all later ones that
/// were routed by the same map, and a front end can send them again in their order.
package struct SlotRoute: Equatable, Sendable {
    /// The slot, plus 16,384 if the request has keys in other slots of the group too.
    package private(set) var code: UInt16
    package var definitions: DefinitionsStamp
    package let epoch: UInt32

    package init(slot: UInt16, epoch: UInt32, definitions: DefinitionsStamp = .none) {
        code = slot
        self.epoch = epoch
        self.definitions = definitions
    }

    /// The route of a request that is for no slot.
    package static var none: SlotRoute { SlotRoute(slot: .max, epoch: 0) }

    /// The slot of a request for all keys of a group. Its epoch is ``SlotOwners/digest(of:)``.
    package static var wholeGroup: UInt16 { .max - 1 }

    package var isRouted: Bool { code != .max }

    package var slot: UInt16 { spansSlots ? code & ~0x4000 : code }

    /// True if the group has to check the slot of every key.
    package var spansSlots: Bool { code & 0x4000 != 0 && code < Self.wholeGroup }

    /// The same route for a request with keys in several slots.
    package var spanning: SlotRoute {
        SlotRoute(slot: code | 1 << 14, epoch: epoch, definitions: definitions)
    }
}

/// The owner and epoch of every hash slot and every ``DatabaseSlot``.
package struct SlotOwners: Codable, Equatable, Sendable {
    /// Consecutive slots with the same owner and epoch.
    package struct Run: Codable, Equatable, Sendable {
        package let slots: SlotRange
        package let group: GroupNumber
        /// The id of the last move that has frozen these slots, or 1 if none has.
        package let epoch: UInt32
    }

    /// The hash slots in order, without gaps.
    package private(set) var runs: [Run]
    /// One run for each of the databases 1 to 15; nil while the directory has them all.
    private var databases: [Run]?

    /// True once a database has been given to a group, even to the directory.
    package var hasAssignedDatabases: Bool { databases != nil }

    /// One run for each of the databases 1 to 15.
    package var databaseRuns: [Run] { DatabaseSlot.all.map { self[$0] } }

    /// Gives all hash slots to one group.
    package init(_ group: GroupNumber) { runs = [Run(slots: KeySlot.all, group: group, epoch: 1)] }

    package subscript(slot: UInt16) -> Run {
        if DatabaseSlot.database(of: slot) != 0 {
            return databases?[Int(slot - DatabaseSlot.all.lowerBound)]
                ?? Run(slots: slot...slot, group: .directory, epoch: 1)
        }
        var (low, high): (Int, Int) = (0, runs.count - 1)
        while low < high {
            let middle: Int = (low + high) / 2
            if runs[middle].slots.upperBound < slot { low = middle + 1 } else { high = middle }
        }
        return runs[low]
    }

    package mutating func assign(_ slots: SlotRange, to group: GroupNumber, epoch: UInt32 = 1) {
        guard slots.database == 0 else {
            databases = databaseRuns.map {
                slots.contains($0.slots) ? Run(slots: $0.slots, group: group, epoch: epoch) : $0
            }
            return
        }
        var changed: [Run] = []
        func add(_ slots: SlotRange, _ group: GroupNumber, _ epoch: UInt32) {
            var first: UInt16 = slots.lowerBound
            if let last = changed.last, last.group == group, last.epoch == epoch {
                first = changed.removeLast().slots.lowerBound
            }
            changed.append(Run(slots: first...slots.upperBound, group: group, epoch: epoch))
        }
        for run in runs where run.slots.lowerBound < slots.lowerBound {
            add(run.slots.clamped(to: 0...slots.lowerBound - 1), run.group, run.epoch)
        }
        add(slots, group, epoch)
        for run in runs where run.slots.upperBound > slots.upperBound {
            add(run.slots.clamped(to: slots.upperBound + 1 ... .max), run.group, run.epoch)
        }
        runs = changed
    }

    /// The hash slots of a group, in as few ranges as possible.
    package func slots(of group: GroupNumber) -> [SlotRange] {
        var ranges: [SlotRange] = []
        for run in runs where run.group == group {
            let continues: Bool = ranges.last.map { $0.upperBound + 1 } == run.slots.lowerBound
            let first: UInt16 = (continues ? ranges.removeLast() : run.slots).lowerBound
            ranges.append(first...run.slots.upperBound)
        }
        return ranges
    }

    /// The numbers of the databases from 1 to 15 that a group owns.
    package func databases(of group: GroupNumber) -> [UInt8] {
        databaseRuns.filter { $0.group == group }.map(\.slots.database)
    }

    /// The hash slots of a group, and then the slots of its databases.
    package func holdings(of group: GroupNumber) -> [SlotRange] {
        slots(of: group) + databaseRuns.filter { $0.group == group }.map(\.slots)
    }

    /// True if a group has a hash slot or a database.
    package func includes(_ group: GroupNumber) -> Bool {
        runs.contains { $0.group == group } || DatabaseSlot.all.contains { self[$0].group == group }
    }

    /// The number of a group's hash slots.
    package func count(of group: GroupNumber) -> Int {
        runs.reduce(0) { $0 + ($1.group == group ? $1.slots.count : 0) }
    }

    package func areAll(_ slots: SlotRange, of group: GroupNumber) -> Bool {
        guard slots.database == 0 else {
            return slots.count == 1 && self[slots.lowerBound].group == group
        }
        return slots.upperBound <= KeySlot.all.upperBound
            && runs.allSatisfy { $0.group == group || !$0.slots.overlaps(slots) }
    }

    /// The ranges of hash slots that have another owner in `other`, and then such databases.
    package func differences(from other: SlotOwners)
        -> [(slots: SlotRange, source: GroupNumber, target: GroupNumber)]
    {
        var found: [(slots: SlotRange, source: GroupNumber, target: GroupNumber)] = []
        var slot: UInt16 = 0
        while slot <= KeySlot.all.upperBound {
            let (own, its): (Run, Run) = (self[slot], other[slot])
            let end: UInt16 = min(own.slots.upperBound, its.slots.upperBound)
            if own.group != its.group {
                if let last = found.last, last.slots.upperBound + 1 == slot,
                    last.source == own.group, last.target == its.group
                {
                    slot = found.removeLast().slots.lowerBound
                }
                found.append((slot...end, own.group, its.group))
            }
            slot = end + 1
        }
        for slot in DatabaseSlot.all where self[slot].group != other[slot].group {
            found.append((slot...slot, self[slot].group, other[slot].group))
        }
        return found
    }

    /// A checksum of a group's hash slots and their epochs. It does not depend on how they are divided into runs.
    package func digest(of group: GroupNumber) -> UInt32 {
        func mixed(_ number: UInt64) -> UInt64 {
            ValueDigest.folded(number ^ 0x9E37_79B9_7F4A_7C15, 0xD6E8_FEB8_6659_FD93)
        }
        var sum: UInt64 = 0
        for run in runs where run.group == group {
            let span: UInt64 =
                mixed(UInt64(run.slots.upperBound) + 1) &- mixed(UInt64(run.slots.lowerBound))
            sum &+= span &* (mixed(UInt64(run.epoch) << 16) | 1)
        }
        return UInt32(truncatingIfNeeded: sum >> 32)
    }

    /// A number that changes when a group gains or loses keys of a database.
    package func digest(of group: GroupNumber, in database: UInt8) -> UInt32 {
        guard database != 0 else { return digest(of: group) }
        let run: Run = self[DatabaseSlot.of(database)]
        return run.group == group ? run.epoch : 0
    }

    /// False if decoded runs leave a gap, overlap or exceed the last slot.
    var isSound: Bool {
        runs.first?.slots.lowerBound == 0 && runs.last?.slots.upperBound == KeySlot.all.upperBound
            && (databases?.elementsEqual(DatabaseSlot.all) { $0.slots == $1...$1 } ?? true)
            && zip(runs, runs.dropFirst()).allSatisfy {
                Int($0.slots.upperBound) + 1 == $1.slots.lowerBound
            }
    }
}
