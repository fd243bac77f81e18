// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import SwiftRaftNumerics

/// The size and the load of every hash slot, and of the databases 1 to 15.
struct SlotUsage {
    struct Database {
        var bytes: Int = 0
        var requestsPerMinute: Int = 0
    }

    var bytes: [Int] = Array(repeating: 0, count: KeySlot.count)
    var requestsPerMinute: [Int] = Array(repeating: 0, count: KeySlot.count)
    /// By number. Element 0 is not used.
    var databases: [Database] = Array(repeating: Database(), count: KVStore.databaseCount)
    /// The groups that have not reported the sizes of their slots.
    var unmeasured: [GroupNumber] = []

    /// nil if the size of a group is unknown.
    var ifComplete: SlotUsage? { unmeasured.isEmpty ? self : nil }
    var withoutLoad: SlotUsage {
        SlotUsage(bytes: bytes, databases: databases.map { Database(bytes: $0.bytes) })
    }

    /// The size of each group if the slots had these owners. Only looked up.
    func sizes(under owners: SlotOwners) -> [GroupNumber: Double] {
        var sizes: [GroupNumber: Double] = owners.runs.reduce(into: [:]) { sizes, run in
            sizes[run.group, default: 0] += run.slots.reduce(0) { $0 + Double(bytes[Int($1)]) }
        }
        for run in owners.databaseRuns {
            sizes[run.group, default: 0] += Double(databases[Int(run.slots.database)].bytes)
        }
        return sizes
    }

    /// For each slot in use: its number in 2 bytes, its size in 8 and its load in 4.
    ///
    /// The databases come last, because release 0.3.0 stops reading there.
    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        for slot in 0..<KeySlot.count where bytes[slot] > 0 || requestsPerMinute[slot] > 0 {
            writer.write(UInt16(slot))
            writer.write(UInt64(bytes[slot]))
            writer.write(UInt32(clamping: requestsPerMinute[slot]))
        }
        for (slot, database) in zip(DatabaseSlot.all, databases.dropFirst())
        where database.bytes > 0 || database.requestsPerMinute > 0 {
            writer.write(slot)
            writer.write(UInt64(database.bytes))
            writer.write(UInt32(clamping: database.requestsPerMinute))
        }
        return writer.bytes
    }

    /// Adds the usage of one replica. Replicas have the same keys, but get different requests.
    mutating func add(_ encoded: [UInt8]) {
        var reader: ByteReader = ByteReader(encoded)
        while let slot = try? reader.read(UInt16.self),
            let size = try? reader.read(UInt64.self), let load = try? reader.read(UInt32.self)
        {
            if slot < KeySlot.count {
                bytes[Int(slot)] = max(bytes[Int(slot)], Int(min(size, 1 << 48)))
                requestsPerMinute[Int(slot)] += Int(load)
            } else if DatabaseSlot.all.contains(slot) {
                let number: Int = Int(DatabaseSlot.database(of: slot))
                databases[number].bytes = max(databases[number].bytes, Int(min(size, 1 << 48)))
                databases[number].requestsPerMinute += Int(load)
            }
        }
    }

    /// Asks the replicas of all groups that have slots or databases.
    /// - Parameter measuresSlots: False to spread each group's size evenly over its slots, which reads no keys.
    static func gather(
        measuresSlots: Bool, _ table: RoutingTable, _ calls: GroupCalls,
        completion: @escaping (SlotUsage) -> Void
    ) {
        let groups: [RoutingTable.Group] = table.groups.filter { table.mayHaveKeys($0.id) }
        var usage: SlotUsage = SlotUsage(unmeasured: groups.map(\.id))
        let all: Countdown = Countdown { completion(usage) }
        for group in groups {
            let measuring: MemberID? =
                group.replicas.first { $0 == group.leader } ?? group.replicas.first
            for node in group.replicas
            where node == measuring || table.map.node(node)?.isOffline != true {
                let sizes: GroupQuestion.Sizes =
                    node != measuring ? .none : measuresSlots ? .slots : .total
                calls.ask(.usage(sizes), of: group.id, on: node, in: all) { reply in
                    guard case .bytes(let bytes) = reply else { return }
                    usage.add(bytes)
                    if node == measuring { usage.unmeasured.removeAll { $0 == group.id } }
                }
            }
        }
        all.leave()
    }

    /// Assumes that what each unmeasured group has of database 0 is spread evenly over its slots.
    mutating func spread(_ room: NodeRoom, over owners: SlotOwners) {
        for run in owners.databaseRuns where unmeasured.contains(run.group) {
            databases[Int(run.slots.database)].bytes = Int(
                room.size(ofDatabase: run.slots.database))
        }
        var counts: [GroupNumber: Int] = [:]
        for run in owners.runs { counts[run.group, default: 0] += run.slots.count }
        for run in owners.runs where unmeasured.contains(run.group) {
            let share: Double =
                (room.slotBytes(of: run.group, by: owners) ?? 0) / Double(counts[run.group] ?? 1)
            for slot in run.slots { bytes[Int(slot)] = Int(max(0, min(share, 0x1p48))) }
        }
    }
}
