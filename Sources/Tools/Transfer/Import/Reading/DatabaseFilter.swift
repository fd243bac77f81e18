// SPDX-License-Identifier: Apache-2.0

import SwiftRaftAdmin

/// Reports the databases that a sharded cluster lacks before machine version 16.
final class DatabaseFilter {
    private let databases: Range<Int>
    /// Each is reported once, however many keys it has.
    private var reported: Set<Int> = []

    init(_ databases: Range<Int>) { self.databases = databases }

    func pass(_ item: ImportItem, into sink: ImportItem.Sink) throws {
        guard case .command(let command, let database) = item, !databases.contains(database) else {
            return try sink(item)
        }
        guard command[0].keyword != "FLUSHDB", reported.insert(database).inserted else { return }
        try sink(
            .unsupported(
                "database \(database): a sharded cluster has only database 0 until all nodes are upgraded"
            ))
    }
}
