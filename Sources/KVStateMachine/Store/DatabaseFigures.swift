// SPDX-License-Identifier: Apache-2.0

/// The key counts and the size of one database in one store.
package struct DatabaseFigures: Equatable, Sendable {
    package let database: Int
    package var keys: Int = 0
    package var keysWithDeadline: Int = 0
    package var datasetBytes: Int = 0
}

extension [DatabaseFigures] {
    /// The sums for each database that has keys, in order.
    package var totals: [DatabaseFigures] {
        var sums: [DatabaseFigures] = (0..<KVStore.databaseCount).map {
            DatabaseFigures(database: $0)
        }
        for part in self {
            sums[part.database].keys += part.keys
            sums[part.database].keysWithDeadline += part.keysWithDeadline
            sums[part.database].datasetBytes += part.datasetBytes
        }
        return sums.filter { $0.keys > 0 }
    }
}
