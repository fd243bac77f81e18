// SPDX-License-Identifier: Apache-2.0

// Replicates one SQLite database. To use it in your package, copy this file, add a system library
// named CSQLite for sqlite3.h, and run a `RaftNode<Durable<Database>>`.

import CSQLite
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

/// An error for which the statement is at fault, so that every member gets it.
struct SQLError: Error, CustomStringConvertible {
    let description: String
}

/// The replicated state: one SQLite database.
final class Database: DurableStateMachine {
    /// How long a statement may run. Pass the limits to the node as its `environment`.
    struct Limits {
        /// The steps of SQLite's virtual machine after which a command fails and is undone.
        ///
        /// A clock would stop the command on some members only. The steps are the same on all members
        /// if they have the same version and build options of SQLite. They also need the same limit.
        var commandSteps: Int = 50_000_000
        /// The time after which a query fails. A query changes nothing, so it can use the clock.
        var queryTime: Duration = .seconds(1)
    }

    private let limits: Limits
    private let connection: Connection
    /// It stays open, because closing any descriptor of a file would release SQLite's locks.
    private let file: FileHandle
    /// Exists while a snapshot reads the database file.
    private weak var snapshotReader: FileHandle?
    /// The commands that have succeeded in the open transaction.
    private var uncommitted: [Statement] = []

    init(directory: String, _ limits: Limits) throws {
        self.limits = limits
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
        let limit: Limit = .steps(limits.commandSteps)
        try connection.run("SAVEPOINT command")
        do {
            reply.rows = try connection.runForClient(command, limit: limit)
            uncommitted.append(command)
        } catch let error as SQLError {
            reply.error = error.description
            guard connection.isInTransaction else {
                // When SQLite interrupts a write, it rolls back the whole transaction. Members group
                // commands into transactions differently, so the earlier ones must run again.
                try connection.run("BEGIN")
                for earlier in uncommitted { try connection.runForClient(earlier, limit: limit) }
                return reply
            }
            try connection.run("ROLLBACK TO command")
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
        uncommitted = []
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

    static func restore(_ nextPart: SnapshotParts, into directory: String, _: Limits) throws {
        let url: URL = URL(filePath: "\(directory)/main.db")
        try Data().write(to: url)
        let writer: FileHandle = try FileHandle(forWritingTo: url)
        while let part = try nextPart() { try writer.write(contentsOf: part) }
        try writer.close()
    }

    func select(_ statement: Statement) throws -> Reply {
        try connection.run("PRAGMA query_only=ON")
        defer { _ = try? connection.run("PRAGMA query_only=OFF") }
        return Reply(rows: try connection.runForClient(statement, limit: .time(limits.queryTime)))
    }
}

/// A thin wrapper of SQLite's C API.
private final class Connection {
    private var handle: OpaquePointer?

    init(path: String) throws {
        try check(sqlite3_open(path, &handle))
        sqlite3_limit(handle, SQLITE_LIMIT_LENGTH, 256 << 20)
    }

    deinit { sqlite3_close(handle) }

    var isInTransaction: Bool { sqlite3_get_autocommit(handle) == 0 }

    /// Runs one statement, and returns its rows as text.
    @discardableResult
    func run(_ sql: String, _ arguments: [String] = [], limit: Limit? = nil) throws -> [[String?]] {
        var (statement, rows): (OpaquePointer?, [[String?]]) = (nil, [])
        defer { sqlite3_finalize(statement) }
        try sql.withCString { text in
            var rest: UnsafePointer<CChar>?
            try check(sqlite3_prepare_v2(handle, text, -1, &statement, &rest))
            guard statement != nil, let rest, String(cString: rest).allSatisfy(\.isWhitespace)
            else { throw SQLError(description: "expected one statement") }
        }
        let copies: sqlite3_destructor_type = unsafeBitCast(-1, to: sqlite3_destructor_type.self)
        for (number, text) in zip(Int32(1)..., arguments) {
            try check(sqlite3_bind_text(statement, number, text, Int32(text.utf8.count), copies))
        }
        // Start only now: preparing a statement may load the schema, which takes steps on some
        // members only.
        let meter: Meter? = limit.map { Meter($0, on: handle) }
        defer { meter?.stop() }
        var byteCount: Int = 0
        while try check(sqlite3_step(statement), limit) == SQLITE_ROW {
            let row: [String?] = (0..<sqlite3_column_count(statement)).map {
                sqlite3_column_text(statement, $0).map { String(cString: $0) }
            }
            byteCount = row.reduce(byteCount) { $0 + 32 + ($1?.utf8.count ?? 0) }
            guard byteCount <= 256 << 20 else { throw SQLError(description: "too many rows") }
            rows.append(row)
        }
        return rows
    }

    @discardableResult
    private func check(_ code: Int32, _ limit: Limit? = nil) throws -> Int32 {
        if [SQLITE_OK, SQLITE_ROW, SQLITE_DONE].contains(code) { return code }
        if code == SQLITE_INTERRUPT, let limit {
            throw SQLError(description: "the statement exceeded its limit of \(limit)")
        }
        let message: String = String(cString: sqlite3_errmsg(handle))
        switch code {
        case SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_TOOBIG, SQLITE_RANGE,
            SQLITE_AUTH:
            throw SQLError(description: message)
        // The member rebuilds its database, and sends its clients to other members.
        case SQLITE_CORRUPT, SQLITE_NOTADB: throw RaftError(.logDamaged, message)
        // A fault of this member, such as a full disk, must not count against a command.
        default: throw RaftError(.inputOutput, message)
        }
    }
}

private enum Limit: CustomStringConvertible {
    case steps(Int)
    case time(Duration)

    var description: String {
        switch self {
        case .steps(let count): "\(count) steps"
        case .time(let duration): "\(duration)"
        }
    }
}

/// Interrupts the running statement at its limit, through SQLite's progress handler.
private final class Meter {
    private static let stepsPerCheck: Int32 = 1000
    private let limit: Limit
    private let handle: OpaquePointer?
    private let start: ContinuousClock.Instant = .now
    private var steps: Int = 0

    init(_ limit: Limit, on handle: OpaquePointer?) {
        (self.limit, self.handle) = (limit, handle)
        let handler: @convention(c) (UnsafeMutableRawPointer?) -> Int32 = { pointer in
            guard let pointer else { return 0 }
            return Unmanaged<Meter>.fromOpaque(pointer).takeUnretainedValue().advance() ? 0 : 1
        }
        sqlite3_progress_handler(
            handle, Self.stepsPerCheck, handler, Unmanaged.passUnretained(self).toOpaque())
    }

    func stop() { withExtendedLifetime(self) { sqlite3_progress_handler(handle, 0, nil, nil) } }

    /// Counts the steps since the last call, and returns whether the statement may go on.
    private func advance() -> Bool {
        steps += Int(Self.stepsPerCheck)
        switch limit {
        case .steps(let count): return steps <= count
        case .time(let duration): return start.duration(to: .now) <= duration
        }
    }
}

// Keeps clients' SQL from making the members differ, or from ending the library's transaction.
extension Connection {
    func disableNondeterministicFunctions() {
        let names: String = """
            random randomblob changes total_changes last_insert_rowid sqlite_version date time \
            datetime julianday unixepoch strftime timediff current_date current_time current_timestamp
            """
        let refuse:
            @convention(c) (OpaquePointer?, Int32, UnsafeMutablePointer<OpaquePointer?>?) -> Void =
                { call, _, _ in
                    sqlite3_result_error(
                        call, "not deterministic: pass the value as an argument", -1)
                }
        for name in names.components(separatedBy: " ") {
            sqlite3_create_function(handle, name, -1, SQLITE_UTF8, nil, refuse, nil, nil)
        }
    }

    @discardableResult
    func runForClient(_ statement: Statement, limit: Limit) throws -> [[String?]] {
        // `OR ROLLBACK` would undo the other commands of the transaction. An exhausted
        // `AUTOINCREMENT` would look like a full disk, and stop all members.
        if let word = ["ROLLBACK", "AUTOINCREMENT"].first(where: {
            statement.sql.uppercased().contains($0)
        }) {
            throw SQLError(description: "\(word) is not allowed")
        }
        sqlite3_set_authorizer(
            handle, { _, action, a, b, schema, _ in authorize(action, [a, b], schema) }, nil)
        defer { sqlite3_set_authorizer(handle, nil, nil) }
        // After the highest rowid, SQLite would choose random ones.
        var highest: Int64 = 0
        let rows: [[String?]] = try withUnsafeMutablePointer(to: &highest) {
            sqlite3_update_hook(
                handle, { if $4 == .max { $0?.storeBytes(of: $4, as: Int64.self) } }, $0)
            defer { sqlite3_update_hook(handle, nil, nil) }
            return try run(statement.sql, statement.arguments, limit: limit)
        }
        guard highest == 0 else { throw SQLError(description: "the rowid is too large") }
        return rows
    }
}

private func authorize(
    _ action: Int32, _ objects: [UnsafePointer<CChar>?], _ schema: UnsafePointer<CChar>?
) -> Int32 {
    let names: [String] = objects.compactMap { $0.map { String(cString: $0).lowercased() } }
    let isDenied: Bool =
        [
            SQLITE_TRANSACTION, SQLITE_SAVEPOINT, SQLITE_PRAGMA, SQLITE_ATTACH, SQLITE_RECURSIVE,
            SQLITE_ANALYZE, SQLITE_CREATE_VTABLE,
        ].contains(action)
        || names.contains(where: ["raft_metadata", "dbstat", "sqlite_stmt"].contains)
        || action == SQLITE_INSERT && schema.map { String(cString: $0) } == "temp"

    return isDenied ? SQLITE_DENY : SQLITE_OK
}
