// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft

import class Foundation.FileHandle

struct Statement: Codable {
    let sql: String
    var arguments: [String] = []
}

struct Reply: Codable {
    var rows: [[String?]]?
    var error: String?
}

/// The replicated state: one SQLite database.
final class Database: DurableStateMachine {
    private let connection: Connection
    /// It stays open, because closing any descriptor of a file would release SQLite's locks.
    private let file: FileHandle
    /// Exists while a snapshot reads the database file.
    private weak var snapshotReader: FileHandle?

    init(directory: String, _: Void) throws {
        connection = try Connection(path: "\(directory)/main.db")
        connection.disableNondeterministicFunctions()
        // The Raft log is synced, so a transaction only has to be atomic.
        for setting in ["locking_mode=EXCLUSIVE", "journal_mode=WAL", "synchronous=NORMAL"] {
            try connection.run("PRAGMA \(setting)")
        }
        try connection.run(
            "CREATE TABLE IF NOT EXISTS raft_metadata (key INTEGER PRIMARY KEY, value)")
        file = try FileHandle(forReadingFrom: URL(filePath: "\(directory)/main.db"))
    }

    func beginTransaction() throws {
        // Without checkpoints, changes stay in SQLite's own log, and the file does not change.
        try connection.run("PRAGMA wal_autocheckpoint=\(snapshotReader == nil ? 1000 : 0)")
        try connection.run("BEGIN")
    }

    func apply(_ command: Statement, _: ApplyContext) throws -> Reply {
        var reply: Reply = Reply()
        try connection.run("SAVEPOINT command")
        do {
            reply.rows = try connection.runForClient(command)
        } catch let error as SQLError where error.isDeterministic {
            try connection.run("ROLLBACK TO command")
            reply.error = error.description
        }
        try connection.run("RELEASE command")
        return reply
    }

    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws {
        for (key, value) in metadata {
            try connection.run("DELETE FROM raft_metadata WHERE key = \(key)")
            guard let text = value.map({ Data($0).base64EncodedString() }) else { continue }
            try connection.run("INSERT INTO raft_metadata VALUES (\(key), ?)", [text])
        }
        try connection.run("COMMIT")
    }

    func metadata(for key: Int64) throws -> [UInt8]? {
        try connection.run("SELECT value FROM raft_metadata WHERE key = \(key)").first?[0].flatMap {
            Data(base64Encoded: $0)
        }.map(Array.init)
    }

    func snapshot() throws -> SnapshotParts {
        try connection.run("PRAGMA wal_checkpoint(TRUNCATE)")
        let reader: FileHandle = FileHandle(fileDescriptor: file.fileDescriptor)
        snapshotReader = reader
        try reader.seek(toOffset: 0)
        return { try reader.read(upToCount: 1 << 20).map(Array.init) }
    }

    static func restore(_ nextPart: SnapshotParts, into directory: String, _: Void) throws {
        let url: URL = URL(filePath: "\(directory)/main.db")
        try Data().write(to: url)
        let writer: FileHandle = try FileHandle(forWritingTo: url)
        while let part = try nextPart() { try writer.write(contentsOf: part) }
        try writer.close()
    }

    func select(_ statement: Statement) throws -> Reply {
        try connection.run("PRAGMA query_only=ON")
        defer { _ = try? connection.run("PRAGMA query_only=OFF") }
        return Reply(rows: try connection.runForClient(statement))
    }
}
