// SPDX-License-Identifier: Apache-2.0

import CSQLite
import Foundation

struct SQLError: Error, CustomStringConvertible {
    var code: Int32 = SQLITE_ERROR
    let description: String

    /// Whether the statement is at fault, so that every member gets this error.
    var isDeterministic: Bool {
        [
            SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_TOOBIG, SQLITE_RANGE,
            SQLITE_AUTH,
        ].contains(code)
    }
}

/// A thin wrapper of SQLite's C API.
final class Connection {
    private(set) var handle: OpaquePointer?

    init(path: String) throws {
        try check(sqlite3_open(path, &handle))
        sqlite3_limit(handle, SQLITE_LIMIT_LENGTH, 256 << 20)
    }

    deinit { sqlite3_close(handle) }

    /// Runs one statement, and returns its rows as text.
    @discardableResult
    func run(_ sql: String, _ arguments: [String] = []) throws -> [[String?]] {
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
        var byteCount: Int = 0
        while try check(sqlite3_step(statement)) == SQLITE_ROW {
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
    private func check(_ code: Int32) throws -> Int32 {
        if [SQLITE_OK, SQLITE_ROW, SQLITE_DONE].contains(code) { return code }
        throw SQLError(code: code, description: String(cString: sqlite3_errmsg(handle)))
    }
}
