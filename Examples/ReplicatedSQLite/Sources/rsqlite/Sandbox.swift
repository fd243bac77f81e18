// SPDX-License-Identifier: Apache-2.0

import CSQLite
import Foundation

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

    func runForClient(_ statement: Statement) throws -> [[String?]] {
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
            return try run(statement.sql, statement.arguments)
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
