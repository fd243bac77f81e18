// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import Raft

/// `kvd recover`, on a simulated disk.
@Suite struct `Disaster recovery from one member` {
    private typealias Loss = DisasterRecovery<Counter>.Loss

    /// Does what the command does.
    @discardableResult
    private static func recover(_ disk: MovingDisk) throws -> String {
        if let archive = try RecoveryArchive(in: disk).finish() { return archive }
        var recovery = try DisasterRecovery<Counter>(in: disk)
        return try recovery.commit()
    }

    private static func outcome(_ disk: StorageDisk) throws -> (total: Int64, loss: Loss?) {
        let disk = MovingDisk(disk)
        var recovery = try DisasterRecovery<Counter>(in: disk)
        _ = try recovery.commit()
        return (try StoredCounter.state(in: Backup.path, on: disk).total, recovery.loss)
    }

    private static func snapshotPath(_ index: UInt64) -> String {
        SnapshotStore.path(LogIndex(index))
    }

    @Test(.slow, arguments: [[], [5], [8]])
    func `interrupted at any point and run again, it loses nothing`(snapshots: [Int]) throws {
        let original = try StoredCounter.counting(to: 8, snapshots: snapshots).disk
        if let last = snapshots.last { try original.compact(toAmount: Int64(last)) }
        let files = original.files()
        var random = SplitMix64(seed: 2)
        let changes = try original.interruptEverywhere {
            try Self.recover($0)
        } check: { disk, isPowerCut in
            if disk.disk.durableImage(Backup.path) == nil {
                #expect(disk.disk.files().filter { files[$0.key] != nil } == files)
            }
            let archive = try Self.recover(disk)
            // Success means that the result is durable.
            disk.interrupt(CrashPolicy(.nothing), random: &random)
            #expect(try StoredCounter.state(in: Backup.path, on: disk).total == 36)
            #expect(try disk.list("").filter { !$0.hasPrefix("cluster-") } == [Backup.path])
            if !isPowerCut { #expect(disk.disk.files(in: archive) == files) }
        }
        #expect(changes > 15)
    }

    @Test(.slow) func `after an interruption, a member starts with all its data or not at all`()
        throws
    {
        let original = try StoredCounter.counting(to: 8, snapshots: [8]).disk
        try original.compact(toAmount: 8)
        var refusals = 0
        _ = try original.interruptEverywhere {
            try Self.recover($0)
        } check: { disk, _ in
            do {
                let log = try StoredCounter.start(on: disk)
                #expect(log.isWhole && log.lastIndex == LogIndex(8))
            } catch let error as RaftError {
                #expect(error.message.contains("If DisasterRecovery was interrupted, run it again"))
                refusals += 1
            } catch is Violation {
                #expect(try StoredCounter.state(in: Backup.path, on: disk).total == 36)
            }
        }
        #expect(refusals > 0)
    }

    @Test func `reading a damaged directory changes no file, and keeps others out`() throws {
        let disk = try StoredCounter.counting(to: 8, snapshots: [3, 6]).disk
        disk.flipBit(Self.snapshotPath(6), at: 60)
        disk.flipBit(Founding.path, at: 30)
        let files = disk.files()
        let first = try DisasterRecovery<Counter>(in: disk)
        let error = #expect(throws: RaftError.self) { try Self.recover(MovingDisk(disk)) }
        #expect(error?.code == .directoryLocked)
        #expect(first.origin.last.index == LogIndex(8))
        _ = consume first
        #expect(disk.files() == files)
        #expect(try Self.outcome(disk) == (36, nil))
    }

    @Test(arguments: [[], [4]])
    func `a damaged segment header costs no entry`(snapshots: [Int]) throws {
        let original = try StoredCounter.counting(to: 12, snapshots: snapshots).disk
        let paths = try original.list("wal").map { "wal/\($0)" }
        #expect(paths.count > 4)
        for path in paths {
            for isUnreadable in [false, true] where !isUnreadable || path == paths[0] {
                let disk = original.clone()
                if isUnreadable {
                    disk.makeUnreadable(path, 0..<1)
                } else {
                    disk.flipBit(path, at: 57)
                }
                let (total, loss) = try Self.outcome(disk)
                #expect(total == StoredCounter.total(12), "\(path)")
                #expect(loss == (path == paths.last ? .unknown : nil), "\(path)")
            }
        }
    }

    @Test(arguments: [-100, 20])
    func `every entry before a damaged batch is kept, and the loss is reported`(shift: Int) throws {
        let original = try StoredCounter.counting(to: 12, snapshots: [4]).disk
        for number in 1...12 {
            let disk = original.clone()
            let (path, offset) = try disk.place(ofAmount: Int64(number))
            disk.flipBit(path, at: offset + shift)
            let (total, loss) = try Self.outcome(disk)
            // The snapshot stands in for the first four.
            #expect(total == StoredCounter.total(number <= 4 ? 12 : number - 1), "entry \(number)")
            #expect(loss == (number <= 4 ? nil : .through(LogIndex(12))), "entry \(number)")
        }
    }

    @Test func `the entries of a batch before its damaged one are kept`() throws {
        var member = try StoredCounter()
        member.add(1, 20, 300)
        member.stop()
        let (path, offset) = try member.disk.place(ofAmount: 300)
        member.disk.flipBit(path, at: offset + 30)
        #expect(try Self.outcome(member.disk) == (21, .through(LogIndex(3))))
    }

    @Test func `a missing or shortened segment keeps what comes before it`() throws {
        let original = try StoredCounter.counting(to: 12).disk
        let (path, offset) = try original.place(ofAmount: 7)
        let (missing, short) = (original.clone(), original.clone())
        try missing.remove(path)
        short.cut(path, to: offset + 10)
        #expect(try Self.outcome(missing) == (StoredCounter.total(5), .through(LogIndex(12))))
        #expect(try Self.outcome(short) == (StoredCounter.total(6), .through(LogIndex(12))))
    }

    @Test(arguments: [false, true])
    func `overwritten entries are never joined to later ones`(isDamaged: Bool) throws {
        var member = try StoredCounter()
        member.add(1)
        member.add(20)
        member.add(300, term: 2, replacingFrom: 2)
        member.add(4000, term: 2)
        member.stop()
        let (path, offset) = try member.disk.place(ofAmount: 300)
        if isDamaged { member.disk.flipBit(path, at: offset - 100) }
        #expect(try Self.outcome(member.disk).total == (isDamaged ? 21 : 4301))
    }

    @Test(arguments: [false, true])
    func `a log that a received snapshot has superseded is ignored`(goesOn: Bool) throws {
        var member = try StoredCounter()
        member.add(1, 2, 3)
        member.add(4)
        try member.receiveSnapshot(at: LogEnd(term: Term(2), index: LogIndex(2)), total: 500)
        if goesOn {
            member.restart(after: 2)
            member.add(60, term: 3)
        }
        member.stop()
        #expect(try Self.outcome(member.disk) == (goesOn ? 560 : 500, nil))
    }

    @Test func `without a readable state it refuses, and does not recover an empty one`() throws {
        let disk = try StoredCounter.counting(to: 8, snapshots: [8]).disk
        try disk.compact(toAmount: 8)
        disk.flipBit(Self.snapshotPath(8), at: 60)
        let files = disk.files()
        let error = #expect(throws: RaftError.self) { try Self.outcome(disk) }
        #expect(error?.code == .logDamaged)
        #expect(disk.files() == files)
    }

    @Test func `the backup that an older release left in place of the snapshot is used`() throws {
        let disk = MovingDisk(try StoredCounter.counting(to: 8, snapshots: [8]).disk)
        try disk.disk.compact(toAmount: 8)
        try disk.rename(Self.snapshotPath(8), to: Backup.path)
        #expect(try Self.outcome(disk.disk) == (36, nil))
    }

    @Test func `a lost identity file costs nothing if there is a snapshot`() throws {
        let disk = try StoredCounter.counting(to: 8, snapshots: [5]).disk
        try disk.remove(Founding.path)
        #expect(try Self.outcome(disk) == (36, nil))
    }

    @Test func `another file named backup is not overwritten`() throws {
        let disk = try StoredCounter.counting(to: 2).disk
        try disk.write(disk.open(Backup.path, .create), at: 0, Array("notes".utf8))
        let files = disk.files()
        let error = #expect(throws: RaftError.self) { try Self.outcome(disk) }
        #expect(error?.code == .directoryUnusable)
        #expect(disk.files() == files)
    }

    @Test func `the archive of an earlier recovery is not overwritten`() throws {
        let disk = MovingDisk(try StoredCounter.counting(to: 2).disk)
        let earlier = "cluster-\(StoredCounter.identity.cluster)"
        for path in [earlier, "\(earlier)/wal"] { try disk.createDirectory(path) }
        #expect(try Self.recover(disk) == "\(earlier)-2")
        #expect(try Self.recover(disk) == "\(earlier)-2")
    }

    @Test func `a full disk leaves the member as it was`() throws {
        let disk = try StoredCounter.counting(to: 8).disk
        let files = disk.files()
        disk.fill(.growth)
        let error = #expect(throws: RaftError.self) { try Self.outcome(disk) }
        #expect(error?.code == .noSpace)
        #expect(disk.files() == files)
    }
}
