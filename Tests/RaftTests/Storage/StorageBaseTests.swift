// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation
import Testing

/// A log may begin after any entry, if the member's origin stands for what came before.
@Suite struct `Storage: logs that begin later` {
    /// A log of 40 entries in several segments.
    private static func rig() throws -> StorageRig {
        var rig = StorageRig()
        try rig.start()
        for _ in 0..<40 { try rig.perform([rig.job(term: 3, appending: [200])]) }
        rig.log.close()
        rig.disk.kill()
        return rig
    }

    private static func founding(at index: UInt64) -> Founding {
        let last = LogEnd(term: Term(3), index: LogIndex(index))
        let members = StorageRig.founding.origin.members
        return Founding(StorageRig.founding.identity, from: Origin(last: last, members: members))
    }

    @Test func `without its first segments a log says that those entries are compacted`() throws {
        var rig = try Self.rig()
        for number in 1...3 { try rig.disk.remove("wal/000000000000000\(number).log") }
        rig.founding = Self.founding(at: 30)
        let recovered = try rig.recoverUnchecked()
        let base = recovered.terms.base
        #expect(base.index > .zero && base.index < LogIndex(30) && base.term == Term(3))
        #expect(recovered.lastIndex == LogIndex(40))
        #expect(recovered.terms.term(at: base.index.previous) == .compacted)
        #expect(recovered.terms.term(at: base.index.next) == .term(Term(3)))
        #expect(
            recovered.map.readJob(from: base.index, through: LogIndex(40), maximumBytes: 1) == nil)
        let read = try rig.read(recovered, from: base.index.next, bytes: 1 << 20)
        #expect(read == Array(rig.model.entries.suffix(read.count)))
        #expect(read.count == LogIndex(40) - base.index)
    }

    @Test func `segments may be missing only where the origin stands for their entries`() throws {
        var rig = try Self.rig()
        for number in 1...3 { try rig.disk.remove("wal/000000000000000\(number).log") }
        for index in [UInt64(0), 1] {
            rig.founding = Self.founding(at: index)
            let error = #expect(throws: RaftError.self) { try rig.recoverUnchecked() }
            #expect(error?.code == .logDamaged)
            #expect(error?.message.contains("it is missing") == true)
        }
    }

    @Test func `a log that does not lead to the member's state is left behind, but for its votes`()
        throws
    {
        for last in [
            LogEnd(term: Term(3), index: LogIndex(41)), LogEnd(term: Term(2), index: LogIndex(40)),
            LogEnd(term: Term(5), index: LogIndex(90)),
        ] {
            var rig = try Self.rig()
            let members = rig.founding.origin.members
            rig.founding = Founding(rig.identity, from: Origin(last: last, members: members))
            // The old files may be there for a while.
            for _ in 0..<2 {
                let recovered = try rig.recoverUnchecked()
                #expect(recovered.terms.base == last && recovered.lastIndex == last.index)
                #expect(recovered.commit == last.index && recovered.tail.isEmpty)
                #expect(recovered.hardState.term == max(Term(3), last.term))
            }
        }
    }

    @Test func `an empty log begins after its origin, and goes on there`() throws {
        var rig = StorageRig()
        rig.founding = Self.founding(at: 7)
        let recovered = try rig.recoverUnchecked()
        #expect(recovered.lastIndex == LogIndex(7) && recovered.lastTerm == Term(3))
        #expect(recovered.commit == LogIndex(7) && recovered.hardState.term == Term(3))
        var (log, _) = try WriteAheadLog.recover(in: rig.disk, founding: rig.founding, salt: 99)
        let entry = StorageRig.entry(LogIndex(8), Term(4), size: 10, tag: 1)
        _ = try log.perform([
            LogJob(
                sequence: 1, hardState: HardState(term: Term(4)), entries: [entry], commit: .zero)
        ])
        log.close()
        rig.disk.kill()
        #expect(try rig.recoverUnchecked().tail == [entry])
    }
}
