// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import Raft

/// Of a log with damage in it, what follows the damage counts, and how it ends.
@Suite struct `Storage: a damaged log still says what was promised` {
    /// A log of several segments with truncations, of a member that is not alone.
    private static func rig(seed: UInt64, segmentBytes: Int = 2048) throws -> StorageRig {
        var random = SplitMix64(seed: seed)
        var rig = StorageRig()
        rig.options.segmentBytes = segmentBytes
        rig.options.firstSegmentBytes = segmentBytes * 3 / 4
        let members = (1...3).map { Peer(id: StorageRig.member($0), address: "host\($0):1") }
        rig.founding = Founding(rig.identity, from: Origin(members: members))
        for _ in 0..<3 {
            try rig.start()
            for _ in 0..<6 { try rig.perform(rig.randomJobs(3, &random)) }
            try rig.log.mark()
            rig.disk.kill()
        }
        return rig
    }

    private static func recover(
        _ rig: StorageRig, from origin: Origin? = nil
    ) throws -> RecoveredLog {
        try WriteAheadLog.recover(
            in: rig.disk, founding: rig.founding, from: origin, salt: 7, options: rig.options,
            aroundDamage: true
        ).1
    }

    /// Whether all that a log says is what the member had written.
    private static func isTrue(_ recovered: RecoveredLog, _ rig: StorageRig) throws -> Bool {
        let base = recovered.terms.base.index
        var entries: [LogEntry] = []
        if base < recovered.lastIndex {
            entries = try rig.read(recovered, from: base.next, bytes: 1 << 20)
        }
        return recovered.lastIndex == rig.model.lastIndex
            && recovered.hardState == rig.model.hardState
            && entries == Array(rig.model.entries.dropFirst(Int(base.rawValue)))
    }

    @Test(.slow, arguments: 1...3)
    func `whatever byte is flipped, the log begins behind it and ends where it did`(seed: UInt64)
        throws
    {
        let rig = try Self.rig(seed: seed)
        let paths = try rig.disk.list("wal").map { "wal/\($0)" }
        var (mended, refused) = (0, 0)
        for path in paths {
            let size = rig.disk.visibleImage(path)?.count ?? 0
            for offset in stride(from: Int(seed), to: size, by: 61) {
                let copy = rig.cloned()
                copy.disk.flipBit(path, at: offset, bit: offset % 8)
                var strict = copy.cloned()
                guard (try? strict.recoverUnchecked()) == nil else { continue }
                guard let recovered = try? Self.recover(copy) else {
                    refused += 1
                    #expect(path == paths.last, "\(path), byte \(offset)")
                    continue
                }
                mended += 1
                #expect(try Self.isTrue(recovered, copy), "\(path), byte \(offset)")
                #expect(!recovered.damage.isEmpty)
                #expect(recovered.isWhole == (recovered.terms.base == .zero))
                // The next start finds the same, and a state that stands for what is missing makes up for it.
                #expect(try Self.recover(copy).terms.base == recovered.terms.base)
                let state = Origin(
                    last: recovered.terms.base, members: copy.founding.origin.members)
                #expect(try Self.recover(copy, from: state).isWhole)
                copy.disk.kill()
            }
        }
        #expect(mended > 10 * refused)
    }

    @Test func `a single member names the damage, not a gap that compaction has left`() throws {
        var rig = StorageRig()
        (rig.options.segmentBytes, rig.options.firstSegmentBytes) = (2048, 2048)
        let members = [Peer(id: rig.identity.member, address: "host:1")]
        rig.founding = Founding(rig.identity, from: Origin(members: members))
        try rig.start()
        for _ in 0..<80 { try rig.perform([rig.job(term: 1, appending: [100])]) }
        try rig.log.mark()
        rig.disk.kill()
        let paths = try rig.disk.list("wal").filter { $0.hasSuffix(".log") }.map { "wal/\($0)" }
        let damaged = paths[paths.count - 2]
        try rig.disk.remove(paths[1])
        rig.disk.flipBit(damaged, at: 512 + 150, bit: 0)
        let snapshot = Origin(last: LogEnd(term: Term(1), index: LogIndex(40)), members: members)
        let error = #expect(throws: RaftError.self) { try Self.recover(rig, from: snapshot) }
        #expect(error?.message.contains(damaged) == true)
    }

    /// Others may have committed it, counting on this member.
    @Test func `what is lost is missed though the member never knew it to be committed`() throws {
        var rig = StorageRig()
        let members = (1...3).map { Peer(id: StorageRig.member($0), address: "host\($0):1") }
        rig.founding = Founding(rig.identity, from: Origin(members: members))
        try rig.start()
        try rig.perform([rig.job(term: 1, appending: [100])])
        for _ in 0..<8 { try rig.perform([rig.job(appending: [100])]) }
        try rig.log.mark()
        rig.disk.kill()
        rig.disk.flipBit("wal/0000000000000001.log", at: 512 + 150, bit: 0)
        let recovered = try Self.recover(rig)
        #expect(!recovered.isWhole)
        #expect(recovered.lastIndex == LogIndex(9))
    }

    /// Where one can't be read, the rest of its page can't either.
    @Test(arguments: quickSample(1...10))
    func `whichever sector can't be read, no promise is forgotten`(seed: UInt64) throws {
        let rig = try Self.rig(seed: seed, segmentBytes: 16384)
        var mended = 0
        for path in try rig.disk.list("wal").map({ "wal/\($0)" }) {
            let size = rig.disk.visibleImage(path)?.count ?? 0
            for sector in stride(from: 0, to: size, by: 512) {
                let copy = rig.cloned()
                copy.disk.makeUnreadable(path, sector..<sector + 512)
                guard let recovered = try? Self.recover(copy) else { continue }
                mended += 1
                #expect(try Self.isTrue(recovered, copy), "\(path), byte \(sector)")
                copy.disk.kill()
            }
        }
        #expect(mended > 0)
    }

    // Seed 3503: the member said that its log could not be read, as if for good, and the next start mended it.
    @Test func `a repair that fails is told as that, and not as the damage that it was for`() throws
    {
        let rig = try Self.rig(seed: 1, segmentBytes: 16384)
        let path = "wal/\(try #require(try rig.disk.list("wal").first))"
        rig.disk.makeUnreadable(path, 512..<1024)
        rig.disk.fail(.create, with: .inputOutput)
        var writer = LogWriter(
            fileSystem: rig.disk, member: rig.identity.member,
            restore: Applier<Counter>.restoration(()))
        let request = LogWriter.RecoveryRequest(
            founding: rig.founding, salt: 1, options: rig.options)
        writer.run([.recover(request)]) { _ in }
        let message = writer.failure?.message
        #expect(message?.contains("create") == true, "\(message ?? "it starts")")
    }

    /// The last four bytes are the checksum.
    @Test(arguments: [nil, 20, 2])
    func `the snapshot before the newest goes only if the newest is whole`(damageFromEnd: Int?)
        throws
    {
        let isDamaged = damageFromEnd != nil
        let disk = StorageDisk()
        var store = SnapshotStore(fileSystem: disk, identity: StorageRig.founding.identity)
        var newest: Snapshot?
        for index in [UInt64(5), 9] {
            let last = LogEnd(term: Term(1), index: LogIndex(index))
            try store.begin(Origin(last: last, members: StorageRig.founding.origin.members))
            try store.append([UInt8](repeating: 7, count: 100))
            newest = try store.finish()?.0
        }
        let snapshot = try #require(newest)
        if let damageFromEnd {
            let file = try disk.open(SnapshotStore.path(snapshot.last.index), .update)
            try disk.write(file, at: snapshot.byteCount - damageFromEnd, [0xFF])
            disk.close(file)
        }
        let read = Result {
            try SnapshotStore.open(
                SnapshotStore.path(snapshot.last.index), in: disk,
                identity: StorageRig.founding.identity)
        }
        #expect((try? read.get().snapshot) == (isDamaged ? nil : snapshot))
        if isDamaged {
            #expect(throws: RaftError.self) { try store.keepOnly(snapshot) }
        } else {
            try store.keepOnly(snapshot)
        }
        #expect(try SnapshotStore.indexes(in: disk).count == (isDamaged ? 2 : 1))
    }

    @Test func `a snapshot that was received outlasts a power cut as soon as it counts`() throws {
        let identity = StorageRig.founding.identity
        var sender = SnapshotStore(fileSystem: StorageDisk(), identity: identity)
        let last = LogEnd(term: Term(1), index: LogIndex(9))
        try sender.begin(Origin(last: last, members: StorageRig.founding.origin.members))
        try sender.append([UInt8](repeating: 7, count: 100))
        let snapshot = try #require(try sender.finish()?.0)
        let disk = StorageDisk()
        let receiver = SnapshotStore(fileSystem: disk, identity: identity)
        try receiver.receive(sender.read(snapshot, from: 0, count: snapshot.byteCount), at: 0)
        try receiver.adopt(snapshot)
        var random = SplitMix64(seed: 1)
        disk.crash(CrashPolicy(.nothing), random: &random)
        let state = try SnapshotStore.open(
            SnapshotStore.path(last.index), in: disk, identity: identity)
        #expect(state.snapshot == snapshot)
    }

    @Test func `who is alone has nobody to ask, and is told of the damage`() throws {
        var rig = StorageRig()
        try rig.start()
        for _ in 0..<9 { try rig.perform([rig.job(term: 1, appending: [300])]) }
        rig.disk.kill()
        rig.disk.flipBit("wal/0000000000000001.log", at: 700)
        let error = #expect(throws: RaftError.self) { try Self.recover(rig) }
        #expect(error?.message.contains("wal/0000000000000001.log is damaged at byte 512") == true)
    }
}
