// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import SwiftRaftRDB

/// What an import makes of its input.
enum ImportItem: Equatable {
    case command([[UInt8]], database: Int)
    /// Something that kvd cannot hold, as a noun phrase.
    case unsupported(String)

    typealias Sink = (ImportItem) throws -> Void

    static let databases: Range<Int> = 0..<16
    /// The largest transaction that the newest machine version accepts.
    static let maximumTransactionBytes: Int = KVStore.maximumCommandBytes(
        in: KVStore.machineVersions.upperBound)
    /// The largest command that leaves space for its key and the rest of its transaction.
    static let maximumCommandBytes: Int = maximumTransactionBytes - (256 << 10)
    static let limits: RDBLimits = RDBLimits(
        stringBytes: KVStore.largestValueBytes, packedBytes: maximumTransactionBytes,
        entryFields: 500_000,
        filterBytes: BloomHeader.maximumBytes)

    /// Returns the command that loads a script or function library, unless the code is too long for kvd.
    static func load(_ code: [UInt8], isLibrary: Bool) -> ImportItem {
        guard code.count <= 256 << 10 else {
            return .unsupported(
                "a \(isLibrary ? "function library" : "script") of more than 256 KiB")
        }
        let name: [String] = isLibrary ? ["FUNCTION", "LOAD", "REPLACE"] : ["SCRIPT", "LOAD"]
        return .command(name.map(\.word) + [code], database: 0)
    }
}
