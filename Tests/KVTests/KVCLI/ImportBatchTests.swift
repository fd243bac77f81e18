// SPDX-License-Identifier: Apache-2.0

import SwiftRaftAdmin
import Testing

@testable import SwiftRaftTransfer

@Suite struct ImportBatchTests {
    /// Semicolons separate the source's transactions, and commas their commands.
    @Test(
        arguments: [
            ("A;B,C,D", ["A", "B,C,D"]), ("A,B,C,D", ["A,B", "C,D"]),
            ("MSET a 1 b 2 c 3", ["MSET a 1", "MSET b 2 c 3"]), ("DEL a b", ["DEL a", "DEL b"]),
            ("DEL a", []), ("RENAME a b", []),
        ] as [(String, [String])])
    func `a batch that is too large is divided where the least atomicity is lost`(
        text: String, expected: [String]
    ) {
        var batch = ImportBatch()
        for transaction in text.split(separator: ";") {
            for line in transaction.split(separator: ",") {
                batch.add(line.split(separator: " ").map(\.word), database: 0)
            }
            batch.markBoundary()
        }
        let found: [String] = (batch.halves() ?? []).map { half in
            half.entries.map { $0.command.map(\.text).joined(separator: " ") }.joined(
                separator: ",")
        }
        #expect(found == expected)
    }
}
