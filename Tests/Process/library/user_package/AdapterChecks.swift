// SPDX-License-Identifier: Apache-2.0

import Foundation
import GRDB
import Raft
import RaftSimulation
import StockAPI

/// Checks the adapter and the state machine of the article on GRDB, without a node.
@main enum AdapterChecks {
    static func main() throws {
        try withStock(checkRefusedCommandIsUndoneAlone)
        try withStock(checkSnapshotBesideOlderView)
        try withStock(checkInterrupt)
        try withStock(checkFullDiskIsMembersFault)
        try withStock(checkQueryReportsDamage)
        let failure: SimulationFailure? = Conformance.failure(of: Stock.self) { random in
            let item: String = "item \(random.next(below: 5))"
            let count: UInt32 = UInt32(random.next(below: 10))
            return random.next(below: 3) == 0
                ? .add(item: item, count: count)
                : .lend(item: item, count: count, seconds: UInt16(random.next(below: 3)))
        } state: {
            try rows(in: $0.makeReadView())
        }
        print(failure?.description ?? "passed")
    }

    static func checkRefusedCommandIsUndoneAlone(_ stock: Stock) throws {
        try commit(
            .add(item: "a", count: 1), .lend(item: "a", count: 2, seconds: 1),
            .add(item: "b", count: 1), to: stock)
        try expect(["a 1", "b 1"], in: stock.makeReadView())
    }

    /// An open view keeps SQLite from moving later transactions into the database file.
    static func checkSnapshotBesideOlderView(_ stock: Stock) throws {
        let view: DatabaseSnapshot = try stock.makeReadView()
        try commit(.add(item: "a", count: 1), to: stock)
        let parts: SnapshotParts = try stock.snapshot()
        try commit(.add(item: "b", count: 1), to: stock)
        try withDirectory {
            try Stock.restore(parts, into: $0, ())
            try expect(["a 1"], in: Stock(directory: $0, ()).makeReadView())
        }
        try expect([], in: view)
    }

    static func checkInterrupt(_ stock: Stock) throws {
        let endless: String =
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
        let view: DatabaseSnapshot = try stock.makeReadView()
        let ended: DispatchSemaphore = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            precondition((try? view.query { try Int.fetchOne($0, sql: endless) }) == nil)
            ended.signal()
        }
        let hasEnded: Bool = (0..<3000).contains { _ in
            interrupt(view, of: Stock.self)
            return ended.wait(timeout: .now() + .milliseconds(10)) == .success
        }
        precondition(hasEnded, "the interrupted query goes on")
    }

    /// Calls the method as the node does, through the protocol.
    static func interrupt<Machine: ReadViewStateMachine>(
        _ view: Machine.ReadView, of _: Machine.Type
    ) {
        Machine.interrupt(view)
    }

    static func checkFullDiskIsMembersFault(_ stock: Stock) throws {
        try stock.withDatabase { try $0.execute(sql: "PRAGMA max_page_count = 1") }
        expectError(.inputOutput) {
            try commit(.add(item: String(repeating: "a", count: 100_000), count: 1), to: stock)
        }
    }

    static func checkQueryReportsDamage(_ stock: Stock) throws {
        let offset: Int? = try stock.withDatabase { db in
            try db.checkpoint(.truncate)
            return try Int.fetchOne(
                db,
                sql: """
                    SELECT (rootpage - 1) * page_size FROM sqlite_master, pragma_page_size
                    WHERE name = 'stock'
                    """)
        }
        let file: Foundation.FileHandle = try .init(forWritingTo: URL(filePath: stock.pool.path))
        try file.seek(toOffset: UInt64(offset ?? 0))
        try file.write(contentsOf: Data(count: 512))
        let view: DatabaseSnapshot = try stock.makeReadView()
        expectError(.logDamaged) { _ = try rows(in: view) }
    }

    static func expectError(_ code: RaftError.Code, _ body: () throws -> Void) {
        do { try body() } catch {
            return precondition((error as? RaftError)?.code == code, "\(error) instead of \(code)")
        }
        preconditionFailure("no error instead of \(code)")
    }

    static func expect(_ expected: [String], in view: DatabaseSnapshot) throws {
        let found: [String] = try rows(in: view)
        precondition(found == expected, "\(found) instead of \(expected)")
    }

    static func rows(in view: DatabaseSnapshot) throws -> [String] {
        try view.query { db in
            try ["stock", "loans"].filter { try db.tableExists($0) }.flatMap {
                try Row.fetchAll(db, sql: "SELECT * FROM \($0) ORDER BY rowid")
            }.map { $0.databaseValues.map { "\($0.storage.value ?? "")" }.joined(separator: " ") }
        }
    }

    static func commit(_ commands: StockCommand..., to stock: Stock) throws {
        let context: ApplyContext = ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: 0), version: 2)
        try stock.beginTransaction()
        for command in commands { _ = try stock.apply(command, context) }
        try stock.commit(metadata: [])
    }

    static func withStock(_ body: (Stock) throws -> Void) throws {
        try withDirectory {
            let stock: Stock = try Stock(directory: $0, ())
            try stock.beginTransaction()
            try stock.migrate(to: 1)
            try stock.migrate(to: 2)
            try stock.commit(metadata: [])
            try body(stock)
        }
    }

    static func withDirectory(_ body: (String) throws -> Void) throws {
        let directory: URL = URL.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(at: directory) }
        try body(directory.path)
    }
}
