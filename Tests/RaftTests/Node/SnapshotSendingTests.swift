// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Snapshots that members take` {
    private let whole = CapturedPart(isFirst: true, bytes: { [] }, progress: .done)

    private func apply(_ member: inout HearingReplica) {
        for entry in member.replica.takeCommitted(maximumBytes: 1 << 20) {
            member.replica.applied(entry, own: nil, deadline: nil, at: member.now)
        }
    }

    @Test func `have the members of their last entry, not those that are yet to be committed`()
        throws
    {
        var member = try HearingReplica.started(isLeader: false)
        var writer = ByteWriter()
        member.replica.core.configuration.write(to: &writer)
        try member.hear(member.append([(.configuration, writer.bytes)], commit: 1))
        apply(&member)
        member.replica.addToSnapshot(whole)
        var indexes: [LogIndex] = []
        for job in member.replica.takeOutput().readerJobs {
            if case .snapshot(.write(.begin(let origin, _))) = job {
                indexes.append(origin.step.index)
            }
        }
        #expect(indexes == [.zero])
    }

    @Test(arguments: [true, false])
    func `are tried at once on a full disk when another member has room again`(isFull: Bool) throws
    {
        var member = try HearingReplica.started(isLeader: false)
        apply(&member)
        member.replica.disks.isFull = isFull
        var isTried: [Bool] = []
        for isOtherFull in [false, true, false] {
            var header = member.header
            header.isFull = isOtherFull
            try member.hear(member.append([], commit: 1).encoded(header))
            isTried.append(member.replica.isTakingSnapshot)
        }
        #expect(isTried == [false, false, isFull])
    }

    @Test func `are not tried again for that if one of all that is applied is under way`() throws {
        var member = try HearingReplica.started(isLeader: false)
        apply(&member)
        member.replica.disks.isFull = true
        member.replica.addToSnapshot(whole)
        for isOtherFull in [true, false] {
            var header = member.header
            header.isFull = isOtherFull
            try member.hear(member.append([], commit: 1).encoded(header))
        }
        #expect(!member.replica.snapshots.local.isRequested)
    }

    @Test func `of the same entry leave the one before, and its log`() throws {
        var member = try HearingReplica.started(isLeader: false)
        apply(&member)
        let snapshot = Snapshot(last: member.replica.core.logEnd, byteCount: 100, checksum: 1)
        for _ in 0..<2 {
            member.replica.addToSnapshot(whole)
            member.replica.snapshotFinished(snapshot, at: member.now)
        }
        #expect(member.replica.snapshots.local.newest == snapshot)
        #expect(member.replica.snapshots.local.previous == .zero)
    }

    /// The uncommitted entries may differ from the leader's.
    @Test func `are received by a follower whose longer log is not committed`() throws {
        var member = try HearingReplica.started(isLeader: false)
        try member.hear(member.append([(.tick, [])], commit: 1))
        let snapshot = Snapshot(last: member.replica.core.logEnd, byteCount: 100, checksum: 1)
        try member.hear(member.append([(.tick, [])], commit: 1))
        let part = SnapshotPart(term: Term(1), snapshot: snapshot, offset: 0, bytes: [1, 2, 3])
        try member.receive(.snapshotPart(part), from: HearingReplica.ids[1])
        var written: [[UInt8]] = []
        for case .snapshot(.receive(let bytes, _)) in member.replica.takeOutput().readerJobs {
            written.append(bytes)
        }
        #expect(written == [part.bytes])
    }

    @Test func `leave the log that follows the one before`() throws {
        var member = try HearingReplica.started(isLeader: false)
        var isCompacted: [Bool] = []
        for _ in 0..<2 {
            for _ in 0..<10 {
                let next = member.replica.core.log.lastIndex.next
                try member.hear(member.append([(.tick, [])], commit: next.rawValue))
            }
            apply(&member)
            member.replica.addToSnapshot(whole)
            let snapshot = Snapshot(last: member.replica.core.logEnd, byteCount: 100, checksum: 1)
            member.replica.snapshotFinished(snapshot, at: member.now)
            isCompacted.append(member.replica.core.log.base.index > .zero)
        }
        #expect(isCompacted == [false, true])
    }
}

@Suite struct `Snapshots that members are sent` {
    @Test func `who is mended asks its leader again and again`() {
        var now = MonotonicTime.zero + .seconds(1)
        var mending = Mending(HearingReplica.founding, needing: LogIndex(5), in: Term(1), at: now)
        let leader = HearingReplica.ids[1]
        for _ in 0..<3 {
            mending.heard(Heartbeat(term: Term(1), commit: .zero, round: 0), from: leader, at: now)
            let receivers = mending.request(at: now)?.receivers
            #expect(receivers == [leader])
            now = now + .seconds(1)
        }
    }

    @Test func `who asks for one and is no member is told so`() throws {
        var member = try HearingReplica.started(isLeader: false)
        let stranger = try #require(MemberID(4))
        let request = SnapshotRequest(term: Term(1), needed: LogIndex(1))
        try member.hear(.snapshotRequest(request), from: stranger)
        var dismissed: [MemberID] = []
        for frame in member.frames {
            if case .membership(.dismissal) = try WireMessage.decode(frame.bytes).1 {
                dismissed.append(frame.peer)
            }
        }
        #expect(dismissed == [stranger])
    }

    @Test func `one that is asked for again is verified, not replaced`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let peer = HearingReplica.ids[1]
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        let snapshot = Snapshot(last: last, byteCount: 100, checksum: 1)
        leader.pretendSnapshot(snapshot)
        var verified: [Snapshot] = []
        for expected in [[], [snapshot]] {
            let request = SnapshotRequest(term: Term(1), needed: last.index)
            try leader.receive(.snapshotRequest(request), from: peer)
            for case .snapshot(.verify(let its)) in leader.replica.takeOutput().readerJobs {
                verified.append(its)
            }
            #expect(verified == expected)
            let receipt = SnapshotReceipt(term: Term(1), snapshot: snapshot, byteCount: 100)
            try leader.receive(.snapshotReceipt(receipt), from: peer)
        }
        let isTaking = leader.replica.isTakingSnapshot
        #expect(!isTaking)
    }

    @Test func `a member under repair does not ask again while it verifies one`() {
        var now = MonotonicTime.zero + .seconds(1)
        var mending = Mending(HearingReplica.founding, needing: LogIndex(5), in: Term(1), at: now)
        let leader = HearingReplica.ids[1]
        mending.heard(Heartbeat(term: Term(1), commit: .zero, round: 0), from: leader, at: now)
        let last = LogEnd(term: Term(1), index: LogIndex(5))
        let snapshot = Snapshot(last: last, byteCount: 1, checksum: 1)
        let part = SnapshotPart(term: Term(1), snapshot: snapshot, offset: 0, bytes: [0])
        _ = mending.take(part, from: leader, at: now)
        _ = mending.receiver.wrote(through: 1)
        now = now + .seconds(1)
        let duringVerification = mending.request(at: now)
        #expect(duringVerification == nil && mending.deadline > now)
        mending.receiver.reset()
        let afterRejection = mending.request(at: mending.deadline)
        #expect(afterRejection != nil)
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
        #expect(receipts == [100, 200])
    }

    @Test func `one that has gone while it was sent is followed by the newest`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let peer = HearingReplica.ids[1]
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        let old = Snapshot(last: last, byteCount: 100, checksum: 1)
        let new = Snapshot(last: last, byteCount: 200, checksum: 2)
        leader.pretendSnapshot(old)
        leader.sendSnapshot(to: peer)
        leader.pretendSnapshot(new)
        leader.replica.snapshotRead(old, from: 0, [], for: peer, at: leader.now)
        let sent = leader.replica.snapshots.sender.snapshot(for: peer)
        #expect(sent == new)
    }

    @Test func `who has all of one is asked where its log goes on`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let peer = HearingReplica.ids[1]
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        let snapshot = Snapshot(last: last, byteCount: 100, checksum: 1)
        leader.pretendSnapshot(snapshot)
        leader.sendSnapshot(to: peer)
        let receipt = SnapshotReceipt(term: Term(1), snapshot: snapshot, byteCount: 100)
        try leader.hear(.snapshotReceipt(receipt))
        let mode = leader.replica.core.leadership?.progress[0].mode
        #expect(mode == .probe(isAwaitingReply: true))
    }

    @Test func `a part of which nothing is heard is sent again`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        leader.pretendSnapshot(Snapshot(last: last, byteCount: 100, checksum: 1))
        leader.sendSnapshot(to: HearingReplica.ids[1])
        let later = Moment(monotonic: leader.now.monotonic + .seconds(1), wall: leader.now.wall)
        leader.retransmitSnapshots(at: later)
        var offsets: [Int] = []
        for job in leader.replica.takeOutput().readerJobs {
            if case .snapshot(.read(_, let offset, _, _)) = job { offsets.append(offset) }
        }
        #expect(offsets == [0, 0])
    }

    @Test func `who has lost more than one stands for waits for another`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let last = LogEnd(term: Term(1), index: LogIndex(1))
        leader.pretendSnapshot(Snapshot(last: last, byteCount: 100, checksum: 1))
        for needed in [UInt64(2), 1] {
            let request = SnapshotRequest(term: Term(1), needed: LogIndex(needed))
            try leader.receive(.snapshotRequest(request), from: HearingReplica.ids[1])
            #expect(leader.replica.snapshots.sender.isSending == (needed == 1))
        }
    }

    @Test func `a log grows to the state that is asked for though nobody writes`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        let request = SnapshotRequest(term: Term(1), needed: LogIndex(5))
        try leader.receive(.snapshotRequest(request), from: HearingReplica.ids[1])
        #expect(leader.replica.core.log.lastIndex == LogIndex(5))
    }
}

extension HearingReplica {
    /// Takes a message without ending the iteration.
    fileprivate mutating func receive(_ message: WireMessage, from peer: MemberID) throws {
        let frame = Frame(peer: peer, channel: message.channel, bytes: message.encoded(header))
        try replica.receive(frame, at: now)
    }

    fileprivate mutating func sendSnapshot(to peer: MemberID) {
        SnapshotSendHandler.start(
            to: peer, &replica.snapshots, at: now.monotonic, into: &replica.output)
    }

    fileprivate mutating func retransmitSnapshots(at time: Moment) {
        SnapshotSendHandler.retransmit(
            &replica.snapshots.sender, at: time.monotonic, into: &replica.output)
    }

    /// Makes a snapshot the newest, without a file.
    mutating func pretendSnapshot(_ snapshot: Snapshot) {
        replica.snapshots.local = LocalSnapshots(
            newest: snapshot, logBytes: 0, minimumLogBytes: replica.options.snapshotLogBytes)
    }
}
