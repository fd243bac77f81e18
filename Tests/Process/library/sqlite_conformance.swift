// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft
import RaftSimulation

/// The test compiles these checks with an adapter whose limit for commands is 5,000 steps.
@main enum Check {
    static let limits: Database.Limits = Database.Limits(queryTime: .seconds(3600))
    /// Counts 10^14 rows.
    static let endless: String =
        "WITH d(n) AS (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) "
        + "SELECT count(*) FROM d" + String(repeating: ", d", count: 13)
    /// Counts 10^4 rows, which exceeds the limit but ends in machine version 1 too.
    static let long: String = endless.replacing(", d", with: "", maxReplacements: 10)

    static func main() throws {
        try checkCommandLimit()
        try checkFirstVersionHasNoLimit()
        try checkQueryLimit()
        try checkSnapshotBesideOlderView()
        try checkInterrupt()
        try checkLogLimit()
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
            "not SQL", "", long, "INSERT INTO t (value) \(long)",
            "CREATE TABLE c AS \(long)",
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
            (try? $0.makeReadView().select(Statement(sql: "SELECT * FROM t")))?.rows
        }
        print(failure?.description ?? "passed")
    }

    /// A command that reaches its limit is undone, and the rest of its transaction is kept.
    static func checkCommandLimit() throws {
        try withDatabase(limits) { database in
            try database.beginTransaction()
            let errors: [String?] = try [
                "CREATE TABLE t (value)", "INSERT INTO t VALUES (1)",
                "INSERT INTO t SELECT 2 UNION ALL SELECT (\(endless))", endless,
                "INSERT INTO t VALUES (3)",
            ].map { try database.apply(Statement(sql: $0), context(in: 2)).error }
            try database.commit(metadata: [])
            let exceeded: String = "the statement exceeded its limit of 5000 steps"
            precondition(errors == [nil, nil, exceeded, exceeded, nil], "\(errors)")
            try expect(["1", "3"], in: database.makeReadView())
        }
    }

    /// A log that was written without a limit is replayed without one.
    static func checkFirstVersionHasNoLimit() throws {
        let command: Statement = Statement(sql: "CREATE TABLE t AS \(long)")
        try withDatabase(limits) { database in
            try database.beginTransaction()
            let errors: [String?] = try [2, 1].map {
                try database.apply(command, context(in: $0)).error
            }
            precondition(errors[0] != nil && errors[1] == nil, "\(errors)")
            // This makes the adapter run the earlier command again, under the later version.
            _ = try database.apply(Statement(sql: "INSERT INTO t \(endless)"), context(in: 2))
            try database.commit(metadata: [])
            try expect(["10000"], in: database.makeReadView())
        }
    }

    /// An open view keeps SQLite from moving later transactions into the database file.
    static func checkSnapshotBesideOlderView() throws {
        try withDatabase(limits) { database in
            try commit("CREATE TABLE t AS SELECT 1", to: database)
            let view: Database.ReadView = try database.makeReadView()
            try commit("INSERT INTO t VALUES (2)", to: database)
            let parts: SnapshotParts = try database.snapshot()
            try commit("INSERT INTO t VALUES (3)", to: database)
            try withDatabase(limits, restoring: parts) {
                try expect(["1", "2"], in: $0.makeReadView())
            }
            try expect(["1"], in: view)
        }
    }

    static func checkInterrupt() throws {
        try withDatabase(limits) { database in
            let view: Database.ReadView = try database.makeReadView()
            let ended: DispatchSemaphore = DispatchSemaphore(value: 0)
            Thread.detachNewThread {
                precondition((try? view.select(Statement(sql: endless))) == nil)
                ended.signal()
            }
            let hasEnded: Bool = (0..<3000).contains { _ in
                Database.interrupt(view)
                return ended.wait(timeout: .now() + .milliseconds(10)) == .success
            }
            precondition(hasEnded, "the interrupted query goes on")
        }
    }

    /// Overlapping queries cannot make the write-ahead log grow without end.
    static func checkLogLimit() throws {
        try withDatabase(Database.Limits(walBytes: 100_000)) { database in
            try commit("CREATE TABLE t AS SELECT 1", to: database)
            var view: Database.ReadView? = try database.makeReadView()
            try commit("CREATE TABLE large AS SELECT zeroblob(200000)", to: database)
            withExtendedLifetime(view) {
                precondition((try? database.makeReadView()) == nil, "a second view has opened")
            }
            view = nil
            try expect(["1"], in: database.makeReadView())
        }
    }

    static func checkQueryLimit() throws {
        try withDatabase(Database.Limits(queryTime: .zero)) { database in
            do {
                _ = try database.makeReadView().select(Statement(sql: endless))
                preconditionFailure("the endless query has ended")
            } catch let error as SQLError {
                precondition(error.description.contains("exceeded its limit"), "\(error)")
            }
        }
    }

    static func context(in version: MachineVersion) -> ApplyContext {
        ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: 0), version: version)
    }

    static func commit(_ sql: String, to database: Database) throws {
        try database.beginTransaction()
        let reply: Reply = try database.apply(Statement(sql: sql), context(in: 2))
        precondition(reply.error == nil, "\(reply)")
        try database.commit(metadata: [])
    }

    static func expect(_ values: [String], in view: Database.ReadView) throws {
        let reply: Reply = try view.select(Statement(sql: "SELECT * FROM t"))
        precondition(reply.rows == values.map { [$0] }, "\(reply) instead of \(values)")
    }

    static func withDatabase(
        _ limits: Database.Limits, restoring parts: SnapshotParts? = nil,
        _ body: (Database) throws -> Void
    ) throws {
        let directory: URL = URL.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(at: directory) }
        if let parts { try Database.restore(parts, into: directory.path, limits) }
        try body(Database(directory: directory.path, limits))
    }
}
