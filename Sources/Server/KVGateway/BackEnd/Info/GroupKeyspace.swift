// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import Raft

/// The figures of `INFO keyspace`, for one store or added up. The names are part of the node protocol.
package struct GroupKeyspace: Codable {
    private struct Database: Codable {
        let number: Int
        let keys: Int
        let expires: Int
        let hashesWithExpiry: Int
        /// In milliseconds. Nodes before release 0.5 do not send it.
        let averageTTL: Int?
    }

    private var databases: [Database] = []
    /// The number of hash slots and whole databases that the figures cover.
    package private(set) var coverage: Int = 0

    /// Health checks send `INFO`, so it marks the figures instead of failing.
    package static var incomplete: InfoLines.Fields { [("kvd_keyspace_incomplete", "1")] }

    package init() {}

    package init(of store: borrowing KVStore, at now: Int64) {
        for space in store.keyspace {
            databases.append(
                Database(
                    number: space.database, keys: space.keys, expires: space.keysWithDeadline,
                    hashesWithExpiry: store.fieldExpiryStatistics(in: UInt8(space.database)).hashes,
                    averageTTL: store.averageTTL(in: UInt8(space.database), at: now)))
        }
        coverage = store.slots.map { Self.coverage(of: $0.group, $0.owners) } ?? 0
    }

    package static func coverage(of group: GroupNumber, _ owners: SlotOwners) -> Int {
        owners.count(of: group) + owners.databases(of: group).count
    }

    package mutating func add(_ other: GroupKeyspace) {
        databases += other.databases
        coverage &+= other.coverage
    }

    package var infoLines: [(name: String, value: String)] {
        (0..<KVStore.databaseCount).compactMap { number in
            guard databases.contains(where: { $0.number == number }) else { return nil }
            func sum(_ field: (Database) -> Int) -> Int {
                databases.filter { $0.number == number }.map(field).reduce(0, &+)
            }
            let (keys, expires, hashes): (Int, Int, Int) = (
                sum(\.keys), sum(\.expires), sum(\.hashesWithExpiry)
            )
            let ttlSum: Double = databases.filter { $0.number == number }.reduce(0) {
                $0 + Double($1.averageTTL ?? 0) * Double($1.expires)
            }
            let ttl: Int = Int(max(0, min(ttlSum / Double(max(1, expires)), 9e18)))
            // Older exporters skip a line that has `subexpiry`.
            let suffix: String = hashes == 0 ? "" : ",subexpiry=\(hashes)"
            return keys == 0
                ? nil : ("db\(number)", "keys=\(keys),expires=\(expires),avg_ttl=\(ttl)" + suffix)
        }
    }
}
