// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft
import RaftSimulation

@main enum Check {
    static let limits: Database.Limits = Database.Limits(
        commandSteps: 5000, queryTime: .seconds(3600))
    /// Counts 10^14 rows.
    static let endless: String =
        "WITH d(n) AS (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) "
        + "SELECT count(*) FROM d" + String(repeating: ", d", count: 13)

    static func main() throws {
        try checkCommandLimit()
        try checkQueryLimit()
        let statements = [
            "CREATE TABLE t (id INTEGER PRIMARY KEY, value UNIQUE)",
            "CREATE TABLE w (id INTEGER PRIMARY KEY AUTOINCREMENT)",
            "INSERT INTO w VALUES (9223372036854775807), (NULL)",
            "INSERT INTO t (value) VALUES (#) RETURNING id",
            "INSERT OR FAIL INTO t (value) VALUES (100 + #), (#)",
            "INSERT OR ROLLBACK INTO t (value) VALUES (#)", "DELETE FROM t WHERE value = #",
            "INSERT INTO t (value) VALUES (random())",
            "INSERT INTO t VALUES (9223372036854775807, -1)", "SELECT last_insert_rowid()",
            "CREATE TEMP TABLE t (value)", "DROP TABLE raft_metadata", "COMMIT", "VACUUM",
            "not SQL", "", endless, "INSERT INTO t (value) \(endless)",
            "CREATE TABLE c AS \(endless)",
            // Whether these reach the limit depends on the rows.
            "SELECT count(*) FROM t a, t b WHERE a.id + b.id > #",
            "REPLACE INTO t (value) SELECT count(*) % 20 FROM t a, t b WHERE a.id + b.id > #",
        ]
        let failure = Conformance.failure(of: Database.self, environment: limits, commands: 1000) {
            random in
            Statement(
                sql: statements[Int(random.next(below: UInt64(statements.count)))].replacing(
                    "#", with: "\(random.next(below: 20))"))
        } state: {
            (try? $0.select(Statement(sql: "SELECT * FROM t")))?.rows
        }
        print(failure?.description ?? "passed")
    }

    /// A command that reaches its limit is undone, and the rest of its transaction is kept.
    static func checkCommandLimit() throws {
        let context: ApplyContext = ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: 0))
        try withDatabase(limits) { database in
            try database.beginTransaction()
            let errors: [String?] = try [
                "CREATE TABLE t (value)", "INSERT INTO t VALUES (1)",
                "INSERT INTO t SELECT 2 UNION ALL SELECT (\(endless))", endless,
                "INSERT INTO t VALUES (3)",
            ].map { try database.apply(Statement(sql: $0), context).error }
            try database.commit(metadata: [])
            let exceeded: String = "the statement exceeded its limit of 5000 steps"
            precondition(errors == [nil, nil, exceeded, exceeded, nil], "\(errors)")
            let reply: Reply = try database.select(Statement(sql: "SELECT value FROM t"))
            precondition(reply.rows == [["1"], ["3"]], "\(reply)")
        }
    }

    static func checkQueryLimit() throws {
        try withDatabase(Database.Limits(queryTime: .zero)) { database in
            do {
                _ = try database.select(Statement(sql: endless))
                preconditionFailure("the endless query has ended")
            } catch let error as SQLError {
                precondition(error.description.contains("exceeded its limit"), "\(error)")
            }
        }
    }

    static func withDatabase(_ limits: Database.Limits, _ body: (Database) throws -> Void) throws {
        let directory: URL = URL.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(at: directory) }
        try body(Database(directory: directory.path, limits))
    }
}
