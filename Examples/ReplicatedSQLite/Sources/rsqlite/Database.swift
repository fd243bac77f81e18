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
final class Database: ReadViewStateMachine {
    /// The limits for queries, which may differ between members. Pass them as the node's `environment`.
    struct Limits {
        /// The time after which a query fails. A query changes nothing, so it can use the clock.
        var queryTime: Duration = .seconds(30)
        /// The size of SQLite's write-ahead log above which a query fails while others are running.
        var walBytes: Int = 1 << 30
    }

    static let machineVersions: ClosedRange<MachineVersion> = 1...2

    /// Returns the limit at which a command fails and is undone. Version 1 has none.
    ///
    /// The limit decides a command's result, so it must be the same on all members and in every replay
    /// of the log. To change it, add a machine version.
    private static func commandLimit(in version: MachineVersion) -> Limit? {
        version >= 2 ? .steps(50_000_000) : nil
    }

    private let limits: Limits
    private let path: String
    private let connection: Connection
    /// The statements that have succeeded in the open transaction.
    private var uncommitted: [Statement] = []

    init(directory: String, _ limits: Limits) throws {
        (self.limits, path) = (limits, "\(directory)/main.db")
        connection = try Connection(path: path)
        connection.disableNondeterministicFunctions()
        // The Raft log is synced, so a transaction only has to be atomic.
        try connection.run("PRAGMA journal_mode=WAL")
        try connection.run("PRAGMA synchronous=NORMAL")
        // On macOS, a sync otherwise stops at the drive's cache.
        try connection.run("PRAGMA fullfsync=ON")
        try connection.run(
            "CREATE TABLE IF NOT EXISTS raft_metadata (key INTEGER PRIMARY KEY, value)")
    }

    func beginTransaction() throws { try connection.run("BEGIN") }

    func apply(_ command: Statement, _ context: ApplyContext) throws -> Reply {
        var reply: Reply = Reply()
        let limit: Limit? = Self.commandLimit(in: context.version)
        try connection.run("SAVEPOINT command")
        do {
            reply.rows = try change(command, limit: limit)
        } catch let error as SQLError {
            reply.error = error.description
            guard connection.isInTransaction else {
                // When SQLite interrupts a write, it rolls back the whole transaction. Members group
                // commands into transactions differently, so the earlier ones must run again.
                try connection.run("BEGIN")
                for earlier in uncommitted { try connection.runForClient(earlier, limit: nil) }
                return reply
            }
            try connection.run("ROLLBACK TO command")
        }
        try connection.run("RELEASE command")
        return reply
    }

    /// Runs a statement in the open transaction. If you add migrations or timers, use it for all their
    /// changes: when a later command is interrupted, only these statements run again.
    @discardableResult
    func change(_ statement: Statement) throws -> [[String?]] { try change(statement, limit: nil) }

    private func change(_ statement: Statement, limit: Limit?) throws -> [[String?]] {
        let rows: [[String?]] = try connection.runForClient(statement, limit: limit)
        uncommitted.append(statement)
        return rows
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
        // This syncs the files, so that a power cut does not leave them older than the snapshot.
        try connection.run("PRAGMA wal_checkpoint(PASSIVE)")
        return try DatabaseCopy(of: openReader(), at: "\(path).copy").nextPart
    }

    static func restore(_ nextPart: SnapshotParts, into directory: String, _: Limits) throws {
        let url: URL = URL(filePath: "\(directory)/main.db")
        try Data().write(to: url)
        let writer: FileHandle = try FileHandle(forWritingTo: url)
        while let part = try nextPart() { try writer.write(contentsOf: part) }
        try writer.close()
    }

    func makeReadView() throws -> ReadView {
        // SQLite reuses its log only at a moment without readers. If queries always overlapped, the
        // log would fill the disk.
        let size: Int? = try URL(filePath: "\(path)-wal").resourceValues(forKeys: [.fileSizeKey])
            .fileSize
        if let size, size > limits.walBytes,
            try connection.run("PRAGMA wal_checkpoint(TRUNCATE)").first?.first != "0"
        {
            throw SQLError(description: "the write-ahead log is too long; repeat the query later")
        }
        return ReadView(connection: try openReader(), limit: .time(limits.queryTime))
    }

    static func interrupt(_ view: ReadView) { sqlite3_interrupt(view.connection.handle) }

    /// Opens a connection that keeps seeing the state as of the last commit.
    private func openReader() throws -> Connection {
        let reader: Connection = try Connection(path: path, flags: SQLITE_OPEN_READONLY)
        try reader.run("BEGIN")
        // A transaction fixes its version of the database only at its first read.
        try reader.run("SELECT 1 FROM raft_metadata LIMIT 1")
        return reader
    }

    /// A fixed version of the database, for one thread at a time. Any thread may interrupt it.
    struct ReadView: @unchecked Sendable {
        fileprivate let connection: Connection
        fileprivate let limit: Limit

        func select(_ statement: Statement) throws -> Reply {
            Reply(rows: try connection.runForClient(statement, limit: limit))
        }
    }
}

/// Copies a reader's version of the database to a file, and then returns the parts of that file.
private final class DatabaseCopy {
    private let url: URL
    private let file: FileHandle
    /// SQLite's backup and its connections, until the file is complete.
    private var backup: (handle: OpaquePointer, source: Connection, target: Connection)?

    init(of source: Connection, at path: String) throws {
        url = URL(filePath: path)
        try Data().write(to: url)
        file = try FileHandle(forReadingFrom: url)
        let target: Connection = try Connection(path: path)
        try target.run("PRAGMA journal_mode=OFF")
        try target.run("PRAGMA synchronous=OFF")
        guard let handle = sqlite3_backup_init(target.handle, "main", source.handle, "main") else {
            throw RaftError(.inputOutput, String(cString: sqlite3_errmsg(target.handle)))
        }
        backup = (handle, source, target)
    }

    deinit {
        sqlite3_backup_finish(backup?.handle)
        try? FileManager.default.removeItem(at: url)
    }

    /// The parts are empty until the file is complete, so that commands can run between the steps.
    func nextPart() throws -> [UInt8]? {
        guard let backup else { return try file.read(upToCount: 1 << 20).map(Array.init) }
        if sqlite3_backup_step(backup.handle, 256) != SQLITE_OK {
            self.backup = nil
            try withExtendedLifetime(backup) {
                _ = try backup.target.check(sqlite3_backup_finish(backup.handle))
            }
        }
        return []
    }
}

/// A thin wrapper of SQLite's C API.
private final class Connection {
    private(set) var handle: OpaquePointer?

    init(path: String, flags: Int32 = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE) throws {
        try check(sqlite3_open_v2(path, &handle, flags, nil))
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
    func check(_ code: Int32, _ limit: Limit? = nil) throws -> Int32 {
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
    func runForClient(_ statement: Statement, limit: Limit?) throws -> [[String?]] {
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
