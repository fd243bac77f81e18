// SPDX-License-Identifier: Apache-2.0

import SwiftRaftAdmin

/// Commands that an import sends as one transaction, unless they exceed the limits of a transaction across groups.
struct ImportBatch {
    struct Entry {
        var command: [[UInt8]]
        let database: Int
        /// False if the next command belongs to the same transaction of the source.
        var isBoundary: Bool = false
    }

    private(set) var entries: [Entry] = []

    /// These cannot be part of a transaction across groups, or would have it copy keys that they do not name.
    private static let solitaryNames: Set<String> = [
        "SCRIPT", "FUNCTION", "FLUSHALL", "FLUSHDB", "SWAPDB", "EVAL", "EVALSHA", "FCALL",
    ]

    /// True if a sharded cluster should get the command outside a transaction.
    static func runsAlone(_ command: [[UInt8]]) -> Bool {
        solitaryNames.contains(command[0].keyword) || BatchSize.bytes(of: command) > 8 << 20
    }

    /// True if any cluster should get the command outside a transaction, because members queue only 64 MiB in total.
    static func isTooLargeToQueue(_ command: [[UInt8]]) -> Bool {
        BatchSize.bytes(of: command) > 33 << 20
    }

    /// True if an error says that nothing was executed, and fewer commands or keys might be.
    static func needsSplit(after error: String) -> Bool {
        ["TOOLARGE", "CROSSSLOT", "across groups"].contains(where: error.contains)
    }

    mutating func add(_ command: [[UInt8]], database: Int) {
        entries.append(Entry(command: command, database: database))
    }

    mutating func markBoundary() {
        if let last = entries.indices.last { entries[last].isBoundary = true }
    }

    /// Divides the batch between the source's transactions, or else between commands, or else between independent keys.
    /// - Returns: nil for one command that cannot be divided.
    func halves() -> [ImportBatch]? {
        guard entries.count > 1 else { return entries.first.flatMap(Self.halves) }
        let middle: Int = entries.count / 2
        let boundaries: [Int] = entries.indices.dropFirst().filter { entries[$0 - 1].isBoundary }
        let cut: Int = boundaries.min { abs($0 - middle) < abs($1 - middle) } ?? middle
        return [entries[..<cut], entries[cut...]].map { ImportBatch(entries: Array($0)) }
    }

    private static func halves(of entry: Entry) -> [ImportBatch]? {
        let words: [[UInt8]] = entry.command
        guard let width = ["DEL": 1, "UNLINK": 1, "MSET": 2][words[0].keyword],
            words.count > 2 * width
        else { return nil }
        let cut: Int = 1 + (words.count - 1) / width / 2 * width
        return [words[1..<cut], words[cut...]].map {
            ImportBatch(entries: [Entry(command: [words[0]] + $0, database: entry.database)])
        }
    }
}
