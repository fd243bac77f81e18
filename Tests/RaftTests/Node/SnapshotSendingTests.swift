// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Snapshots that members are sent` {
    @Test func `one that was no help is not sent for ever: another one is taken`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let peer = HearingReplica.ids[1]
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        let snapshot = Snapshot(last: last, byteCount: 100, checksum: 1)
        leader.replica.snapshots.newest = snapshot
        for isSecond in [false, true] {
            leader.replica.sendSnapshot(to: peer, at: leader.now)
            #expect(leader.replica.snapshots.isWanted == isSecond)
            let receipt = SnapshotReceipt(term: Term(1), snapshot: snapshot, byteCount: 100)
            leader.replica.receive(receipt, from: peer, at: leader.now)
        }
    }

    @Test func `the leader hears that all of one is there when it has been looked at`() throws {
        var member = try HearingReplica.started(isLeader: false)
        let last = LogEnd(term: Term(1), index: LogIndex(9))
        let snapshot = Snapshot(last: last, byteCount: 200, checksum: 1)
        func hear(at offset: Int, _ member: inout HearingReplica) throws {
            let bytes = [UInt8](repeating: 0, count: 100)
            let part = SnapshotPart(term: Term(1), snapshot: snapshot, offset: offset, bytes: bytes)
            try member.hear(.snapshotPart(part))
        }
        member.frames = []
        for offset in [0, 100] {
            try hear(at: offset, &member)
            member.replica.snapshotReceived(offset + 100, at: member.now)
        }
        try hear(at: 100, &member)
        member.replica.snapshotExamined(snapshot, at: member.now)
        member.pass(.milliseconds(1))
        var receipts: [Int] = []
        for frame in member.frames {
            if case .snapshotReceipt(let receipt) = try WireMessage.decode(frame.bytes).1 {
                receipts.append(receipt.byteCount)
            }
        }
        #expect(receipts == [100, 100, 200])
    }

    @Test func `one that has gone while it was sent is followed by the newest`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let peer = HearingReplica.ids[1]
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        let old = Snapshot(last: last, byteCount: 100, checksum: 1)
        let new = Snapshot(last: last, byteCount: 200, checksum: 2)
        leader.replica.snapshots.newest = old
        leader.replica.sendSnapshot(to: peer, at: leader.now)
        leader.replica.snapshots.newest = new
        leader.replica.snapshotRead(old, from: 0, [], for: peer, at: leader.now)
        let sent = leader.replica.snapshots.sending.map(\.snapshot)
        #expect(sent == [new])
    }

    @Test func `who has lost more than one stands for waits for another`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        leader.replica.snapshots.newest = Snapshot(last: last, byteCount: 100, checksum: 1)
        for needed in [UInt64(2), 1] {
            let request = SnapshotRequest(term: Term(1), needed: LogIndex(needed))
            leader.replica.receive(request, from: HearingReplica.ids[1], at: leader.now)
            #expect(leader.replica.snapshots.sending.count == (needed == 1 ? 1 : 0))
        }
    }

    @Test func `a log grows to the state that is asked for though nobody writes`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let request = SnapshotRequest(term: Term(1), needed: LogIndex(5))
        leader.replica.receive(request, from: HearingReplica.ids[1], at: leader.now)
        #expect(leader.replica.core.log.lastIndex == LogIndex(5))
    }

    @Test func `what comes behind a lost part is not taken`() {
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        let snapshot = Snapshot(last: last, byteCount: 300, checksum: 1)
        var receiving: Snapshots.Receiving?
        let taken = [0, 200, 100, 100, 200].map { offset in
            let part = SnapshotPart(
                term: Term(1), snapshot: snapshot, offset: offset,
                bytes: [UInt8](repeating: 0, count: 100))
            return Snapshots.Receiving.take(part, into: &receiving) != nil
        }
        #expect(taken == [true, false, true, false, true])
    }
}
