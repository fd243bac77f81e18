// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftNumerics
import Testing

@testable import KVStateMachine

@Suite struct ShardedDatabaseTests {
    private func slots(_ database: UInt8) -> SlotRange {
        DatabaseSlot.of(database)...DatabaseSlot.of(database)
    }

    private func command(_ database: UInt8, _ line: String) throws -> KVCommand {
        try KVCommand(line.words).withCall(at: 0) { KVCommand($0.moved(to: database)) }
    }

    private func digest(_ group: GroupBench, _ database: UInt8) -> UInt64 {
        group.leader.store.databases.read(database) { $0.digest }
    }

    /// A directory that had 300 keys in each of the databases 1 and 2 when it became sharded.
    private func filledDirectory() throws -> GroupBench {
        let directory = GroupBench()
        for database: UInt8 in [1, 2] {
            try directory.apply(
                command(
                    database,
                    "MSET " + (0..<300).map { "k\($0) \(database)" }.joined(separator: " ")))
        }
        try directory.apply(command(0, "SWAPDB 1 2"))
        try directory.require(KVCommand(DirectoryChange.enable(groups: 2, replicas: 1)))
        return directory
    }

    /// The databases 1 and 2 are in the groups 1 and 2.
    private func cluster() throws -> TransactionBench {
        let (bench, directory) = (try TransactionBench(), try GroupBench.directory())
        for database: UInt8 in [1, 2] {
            let (group, id) = (GroupNumber(database), UInt32(2 + database))
            try MoveBench(slots(database), from: directory, to: bench[group], id: id).finish()
            bench.owners.assign(slots(database), to: group, epoch: id)
        }
        return bench
    }

    @Test(arguments: GroupBench.Disturbance.allCases)
    func `a database moves whole while it changes`(_ disturbance: GroupBench.Disturbance) throws {
        let (source, target) = (try filledDirectory(), try GroupBench.dataGroup(1))
        (source.disturbance, target.disturbance) = (disturbance, disturbance)
        for database: UInt8 in [1, 2] {
            let move = try MoveBench(
                slots(database), from: source, to: target, id: 2 + UInt32(database))
            try move.finishPass {
                let n = move.chunks.count
                for line in [
                    "DEL k\(n)", "INCR k1\(n)0", "RPUSH list \(n)", "SET short\(n) 1 PX 20",
                ] { try source.run(command(database, line)) }
            }
            try move.freeze()
            try target.require(KVCommand(MoveStep.own(id: move.id, try move.release())))
            #expect(try target.run(command(database, "LPOP list")) == .bytes("1".bytes))
            #expect(try target.run(command(database, "EXISTS k1 k299")) == .integer(1))
            #expect(try source.run(command(database, "GET k299")).isRedirect)
        }
        #expect(
            source.leader.store.totalCount == 0 && target.leader.store.count == 0
                && target.stagedCount == 0)
        target.check()
    }

    @Test func `the frozen pass looks only at changed keys, and the revisions stay`() throws {
        let (source, target) = (try filledDirectory(), try GroupBench.dataGroup(1))
        let move = try MoveBench(slots(1), from: source, to: target)
        try move.finishPass()
        try source.run(command(1, "SET k7 new"))
        let (count, before) = (move.chunks.count, digest(source, 1))
        try move.finish()
        #expect(move.chunks.count == count + 1 && digest(target, 1) == before)
    }

    @Test func `the edits of several large collections share a chunk`() throws {
        let (source, target) = (try filledDirectory(), try GroupBench.dataGroup(1))
        let elements = Array(repeating: String(repeating: "x", count: 500), count: 200)
        for number in 0..<4 {
            try source.run(command(1, "RPUSH list\(number) " + elements.joined(separator: " ")))
        }
        let move = try MoveBench(slots(1), from: source, to: target)
        move.chunkBytes = 1 << 20
        try move.finishPass()
        for number in 0..<4 { try source.run(command(1, "RPUSH list\(number) new")) }
        let (count, before) = (move.chunks.count, digest(source, 1))
        try move.finish()
        #expect(move.chunks.count == count + 1 && digest(target, 1) == before)
    }

    @Test func `a flush ends the copy of a database`() throws {
        let source = try filledDirectory()
        let move = try MoveBench(slots(1), from: source, to: .dataGroup(1))
        try source.run(command(2, "FLUSHDB"))
        #expect(!move.export.hasFailed)
        try source.run(command(1, "FLUSHDB"))
        #expect(move.export.hasFailed)
    }

    @Test func `keys of the same name move, are copied and are swapped between groups`() throws {
        let bench = try cluster()
        try bench.run(command(0, "MSET a 1 b 2 c 3"))
        #expect(try bench.run(command(0, "MOVE a 1")) == .integer(1))
        #expect(try bench.run(command(1, "COPY a a DB 2")) == .integer(1))
        #expect(try bench.run(command(2, "MOVE a 1")) == .integer(0))
        #expect(try bench.run(command(0, "SWAPDB 0 2")) == .ok)
        #expect(try bench.one("GET a") == .bytes("1".bytes))
        #expect(try bench.run(command(0, "DBSIZE")) == .integer(1))
        #expect(
            try bench[2].run(command(2, "MGET a b c"))
                == .array([.null, .bytes("2".bytes), .bytes("3".bytes)]))
        #expect(!bench.hasOpenTransactions)
        bench.check()
    }

    @Test(arguments: [GroupBench.Disturbance.restore, .capture])
    func `keys keep the revisions that a swap gave them when their slots move`(
        _ disturbance: GroupBench.Disturbance
    ) throws {
        let (directory, keys) = (GroupBench(), ["swapped", "written"])
        for database: UInt8 in [0, 1] {
            try directory.apply(command(database, "MSET swapped \(database) written \(database)"))
        }
        try directory.apply(command(0, "SWAPDB 0 1"))
        try directory.apply(command(0, "SET written later"))
        try directory.require(KVCommand(DirectoryChange.enable(groups: 2, replicas: 1)))
        let revisions = keys.map(directory.revision)
        #expect(revisions == [3, 4])
        var source = directory
        for number: GroupNumber in [1, 2] {
            let target = try GroupBench.dataGroup(number)
            target.disturbance = disturbance
            try MoveBench(from: source, to: target, id: 2 + UInt32(number)).finish()
            #expect(keys.map(target.revision) == revisions)
            target.check()
            source = target
        }
    }

    @Test(
        arguments: [
            ["0 SWAPDB 0 2"], ["0 SWAPDB 0 2", "0 SWAPDB 0 2"], ["2 COPY KEY KEY DB 0 REPLACE"],
            ["0 DEL KEY", "2 MOVE KEY 0"], ["0 RENAME {a}twin KEY"], ["0 RENAME {c}twin KEY"],
            ["0 FLUSHDB", "2 COPY KEY KEY DB 0"],
            ["0 DEL {a}twin", "0 RESTORE KEY 0 DUMP REPLACE"],
        ], quickSample(["a", "b", "c"]))
    func `replacing a key with an equal value raises its revision`(lines: [String], key: String)
        throws
    {
        let bench = try cluster()
        try bench.run(command(0, "MSET \(key) v {a}twin v {c}twin v"))
        try bench[2].run(command(2, "SET \(key) v"))
        guard case .bytes(let dump) = try bench.one("DUMP \(key)") else { throw KVError.noKey }
        let placeholders: [[UInt8]: [UInt8]] = ["KEY".bytes: key.bytes, "DUMP".bytes: dump]
        let commands = try lines.map { line in
            let words = line.words.map { placeholders[$0] ?? $0 }
            return try KVCommand(Array(words[1...]), database: words[0][0] - UInt8(ascii: "0"))
        }
        let revision = bench[key].revision(of: key)
        try bench.run(KVCommand(atomically: commands))
        #expect(try bench.one("GET \(key)") == .bytes("v".bytes))
        #expect(bench[key].revision(of: key) > revision)
        #expect(try bench.run(.multi("SET a 1", "SET b 1", watching: [(key, revision)])) == .unmet)
        bench.check()
    }

    @Test func `a flush locks every key of its database, and takes effect once`() throws {
        let bench = try cluster()
        try bench.run(command(0, "MSET a 1 b 2 c 3"))
        var flush = try bench.attempt(command(0, "FLUSHDB"), as: .named("t"))
        try flush.prepare()
        #expect(try bench.one("SET {c}new 1").isLocked)
        #expect(try bench[2].run(command(2, "SET c 1")) == .ok)
        try flush.decide()
        try flush.complete()
        try bench.one("SET a 2")
        #expect(try bench.run(command(0, "FLUSHDB"), as: .named("t")) == .ok)
        #expect(try bench.run(command(0, "KEYS *")) == .array([.bytes("a".bytes)]))
    }

    @Test func `slots do not arrive in a group that has yet to commit a flush`() throws {
        let bench = try cluster()
        var flush = try bench.attempt(command(0, "FLUSHDB"))
        try flush.prepare()
        try flush.decide()
        try bench[3].apply(KVCommand(TransactionStep.commit(flush.commits[1])))
        try bench.one("SET a later")
        let move = try MoveBench("a".slots, from: bench[3], to: bench[2], id: 9)
        try move.freeze()
        let own = MoveStep.own(id: 9, try move.release())
        #expect(try bench[2].step(own) == .error(.slotsHaveTransactions))
        try flush.complete()
        #expect(try bench[2].step(own) == .ok)
        #expect(try bench[2].run("GET a") == .bytes("later".bytes))
    }
}
