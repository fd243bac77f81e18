// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftPlatform

/// Keeps two imports from writing at once, which would add the elements of each list twice.
///
/// The lock is a key in database 0 that exists while data is copied. Every transaction of an import
/// depends on that key's revision, so an import that has lost the key writes nothing more. Neither
/// does a transaction of a killed import that arrives late. A sharded cluster gets some commands outside
/// transactions. The key is checked before each, so such an import can still write one of them.
enum ImportLock {
    static let key = "kvcli:import:unfinished"
    /// Why the data must not have that key.
    static let nameConflict: String = "kvcli uses this key to mark an unfinished import"
    /// One example of each command that the lock uses.
    static let commands: [[String]] = [
        ["SET", key, ""], ["GET", key], ["DEL", key], ["KV.REVISION", key],
    ]

    static func isHeld(in target: ImportTarget) throws -> Bool {
        try target.call(["EXISTS", key]).integer == 1
    }

    /// Takes the lock, or throws ``ImportError/lockLost``.
    static func acquire(in target: ImportTarget) throws {
        target.lockRevision = 0
        try setKey(in: target)
    }

    /// Whether a command deletes or moves a whole database, and the lock with it.
    static func isAffected(by command: [[UInt8]]) -> Bool {
        ["FLUSHALL", "FLUSHDB", "SWAPDB"].contains(command[0].keyword)
    }

    /// Adds a command while the lock is held. The lock survives a command that deletes or moves a whole database.
    static func add(_ command: [[UInt8]], database: Int, to target: ImportTarget) throws {
        guard isAffected(by: command) else {
            return try target.add(command, database: database)
        }
        guard !target.isSharded else {
            try release(in: target)
            try target.add(command, database: database)
            return try acquire(in: target)
        }
        try target.add(["DEL".word, key.word], database: 0)
        try target.add(command, database: database)
        try setKey(in: target)
    }

    private static func setKey(in target: ImportTarget) throws {
        let owner = SystemRandom.hexadecimal(byteCount: 16)
        try target.add(["SET", key, owner].map(\.word), database: 0)
        try target.commit()
        target.lockRevision = try target.call(["KV.REVISION", key]).integer
        guard try target.call(["GET", key]).text == owner else { throw ImportError.lockLost }
    }

    /// Removes the key. The import's later transactions fail while another import holds the lock.
    static func release(in target: ImportTarget) throws {
        try target.add(["DEL".word, key.word], database: 0)
        try target.commit()
        target.lockRevision = 0
    }
}
