// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation

@main enum Check {
    static func main() {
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
            "not SQL", "",
        ]
        let failure = Conformance.failure(of: Database.self, commands: 1000) { random in
            Statement(
                sql: statements[Int(random.next(below: UInt64(statements.count)))].replacing(
                    "#", with: "\(random.next(below: 20))"))
        } state: {
            (try? $0.select(Statement(sql: "SELECT * FROM t")))?.rows
        }
        print(failure?.description ?? "passed")
    }
}
