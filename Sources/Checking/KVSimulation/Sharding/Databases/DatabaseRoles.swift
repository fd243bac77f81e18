// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// The databases of each workload. Those that are flushed or swapped belong to one workload alone.
enum DatabaseRoles {
    /// The checked workloads, a watcher, the cache and the other features share this one.
    static var shared: UInt8 { 1 }
    /// One for each epoch of a pair of regions.
    static var ofEpochs: ClosedRange<UInt64> { 1...7 }
    static var ofCommandTable: UInt8 { 8 }
    /// The targets of the commands that are drawn from the command table.
    static let besideCommandTable: [UInt8] = [9, 10]
    static let ofCoins: [UInt8] = [12, 13]
    static let flushed: [UInt8] = [14, 15]

    /// Picks the slot of a database that probably has keys.
    static func slotToMove(_ profile: SimulationProfile, _ random: inout SplitMix64) -> UInt16 {
        let others: [UInt8] =
            profile.has(.commandTable)
            ? besideCommandTable + [ofCommandTable]
            : profile.has(.secondRegion) ? [shared, 2] : ofCoins + flushed
        return DatabaseSlot.of(random.isOne(in: 2) ? shared : random.one(of: others))
    }
}

extension [String] {
    static func select(_ database: UInt8) -> [String] { ["SELECT", "\(database)"] }

    /// The command that moves one hash slot or one database.
    static func move(_ slot: UInt16, to group: GroupNumber) -> [String] {
        let database: UInt8 = DatabaseSlot.database(of: slot)
        return database == 0
            ? ["KV.GROUP", "MOVE", "\(slot)", "\(slot)", "\(group)"]
            : ["KV.GROUP", "MOVEDB", "\(database)", "\(group)"]
    }
}
